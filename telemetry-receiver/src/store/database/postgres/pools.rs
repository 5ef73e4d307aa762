//! Connection pools for PostgreSQL. If the URL lists several servers, they follow the writable one.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use sqlx::postgres::{PgConnectOptions, PgConnection, PgPoolOptions};
use sqlx::{Connection, PgPool, Postgres, Row, Transaction};
use tokio::task::JoinSet;
use tokio::time;

use super::Servers;
use crate::store::database::error::Problem;
use crate::store::database::statement::limited;

/// The time for a new connection. It is short, because senders get a response within 5 seconds.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The maximum number of connections of each pool.
const CONNECTIONS: u32 = 4;

#[derive(Debug)]
pub(crate) struct Pools {
    pub(crate) reading: PgPool,
    pub(crate) writing: PgPool,
    servers: Servers,
    /// Whether it is unknown which server can be written: at the start, and after one was away or read-only.
    needs_search: Arc<AtomicBool>,
}

/// Creates the pools. They connect when they are first used.
pub(crate) fn pools(servers: &Servers) -> Pools {
    let needs_search = Arc::new(AtomicBool::new(true));
    Pools {
        reading: pool(&servers.all[0], Arc::clone(&needs_search)),
        writing: pool(&servers.all[0], Arc::clone(&needs_search)),
        servers: servers.clone(),
        needs_search,
    }
}

impl Pools {
    /// Begins a transaction in one of the two pools, with this statement.
    pub(crate) async fn begin(
        &self,
        pool: &PgPool,
        statement: &'static str,
    ) -> sqlx::Result<Transaction<'static, Postgres>> {
        if self.servers.all.len() > 1 && self.needs_search.load(Relaxed) {
            self.find_writable_server().await;
        }

        let result = limited(pool.begin_with(statement)).await;
        if result.as_ref().is_err_and(|cause| matches!(Problem::new(cause), Problem::Outage(_))) {
            self.needs_search.store(true, Relaxed);
        }
        result
    }

    /// Asks all servers at once, and lets new connections lead to the first that can be written.
    async fn find_writable_server(&self) {
        let mut attempts = JoinSet::new();
        for server in &self.servers.all {
            attempts.spawn(if_writable(server.clone()));
        }

        while let Some(attempt) = attempts.join_next().await {
            if let Ok(Some(server)) = attempt {
                self.reading.set_connect_options(server.clone());
                self.writing.set_connect_options(server);
                self.needs_search.store(false, Relaxed);
                return;
            }
        }
    }
}

fn pool(server: &PgConnectOptions, needs_search: Arc<AtomicBool>) -> PgPool {
    PgPoolOptions::new()
        .max_connections(CONNECTIONS)
        .acquire_timeout(CONNECT_TIMEOUT)
        .acquire_slow_threshold(Duration::MAX)
        // The check in `before_acquire` makes this redundant.
        .test_before_acquire(false)
        // A server that has become read-only was replaced by another one, to which a new connection leads.
        .before_acquire(move |connection, _| {
            let needs_search = Arc::clone(&needs_search);
            Box::pin(async move {
                let is_writable = is_writable(connection).await;
                if !is_writable {
                    needs_search.store(true, Relaxed);
                }
                Ok(is_writable)
            })
        })
        .after_release(|connection, _| Box::pin(ping(connection)))
        .connect_lazy_with(server.clone())
}

/// Returns the server if it responds in time and can be written.
async fn if_writable(server: PgConnectOptions) -> Option<PgConnectOptions> {
    let ask = async {
        match PgConnection::connect_with(&server).await {
            Ok(mut connection) => is_writable(&mut connection).await,
            Err(_) => false,
        }
    };
    let is_writable = time::timeout(CONNECT_TIMEOUT, ask).await.unwrap_or(false);
    is_writable.then_some(server)
}

async fn is_writable(connection: &mut PgConnection) -> bool {
    // A raw statement is one message, so PgBouncer can't spread it over several connections.
    let row = sqlx::raw_sql("SHOW transaction_read_only").fetch_one(connection).await;
    row.and_then(|row| row.try_get::<String, _>(0)).is_ok_and(|read_only| read_only == "off")
}

/// Checks that a connection still works. The pool's own ping has no time limit, so a server that does not respond would
/// keep the connection's place for ever.
async fn ping(connection: &mut PgConnection) -> sqlx::Result<bool> {
    time::timeout(CONNECT_TIMEOUT, connection.ping()).await.map_err(|_| sqlx::Error::PoolTimedOut)??;
    Ok(true)
}
