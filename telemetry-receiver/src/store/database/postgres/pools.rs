//! PostgreSQL connection pools that fail over to the first writable server in the URL.
//!
//! An `sqlx` pool supports only one server, reads certificates and `.pgpass` only once, and reports most failures as
//! timeouts. So whenever a pool fails, a [search] opens a fresh connection to each server. It either finds working
//! connection options for the pools, or the real cause of the failure.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use sqlx::postgres::{PgConnection, PgPoolOptions};
use sqlx::{Connection, PgPool, Postgres, Transaction};
use tokio::time;

use super::Servers;
use super::search::{self, CONNECT_TIMEOUT, FoundServer, Status, is_writable};
use crate::store::database::READ_CONNECTIONS;
use crate::store::database::driver::Access;
use crate::store::database::error::Problem;
use crate::store::database::statement::with_timeout;

/// The size of the write pool. The total of all pools is documented in the manual.
const WRITE_CONNECTIONS: u32 = 4;

/// How long to wait for connections to close. Timing out loses no data.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Pools {
    pub(crate) reading: PgPool,
    pub(crate) writing: PgPool,
    /// The single-connection pool for the advisory lock. It must point to the same server as the other pools.
    pub(crate) locking: PgPool,
    servers: Servers,
    state: SharedState,
    /// The result of the last search. It is locked while a search runs.
    last_search: tokio::sync::Mutex<Result<(), Problem>>,
}

/// Creates the pools, which connect lazily.
pub(crate) fn pools(servers: &Servers) -> Pools {
    let primary = servers.first_primary.get().map(|&index| Primary { index, since: Instant::now() });
    let needs_search = primary.is_none() && servers.all.len() > 1;
    let state = SharedState(Arc::new(Mutex::new(State { needs_search, primary, uses_standby: false })));

    let options = servers.all[primary.map_or(0, |primary| primary.index)].options();
    let pool = |access, connections| {
        pool_options(&state, access).max_connections(connections).connect_lazy_with(options.clone())
    };
    Pools {
        reading: pool(Access::Read, READ_CONNECTIONS),
        writing: pool(Access::Write, WRITE_CONNECTIONS),
        locking: pool(Access::Write, 1),
        servers: servers.clone(),
        state,
        last_search: Ok(()).into(),
    }
}

impl Pools {
    /// Begins a read-only transaction with this statement.
    pub(crate) async fn begin_reading(&self, statement: &'static str) -> sqlx::Result<Transaction<'static, Postgres>> {
        let uses_standby = self.state.lock().uses_standby;
        if self.needs_search() && !uses_standby {
            // Reading may work even though no server is writable.
            let _ = self.search().await;
        }
        self.begin(&self.reading, statement).await
    }

    /// Begins a transaction in `pool`, first searching for the primary if necessary.
    pub(crate) async fn begin_on_primary(
        &self,
        pool: &PgPool,
        statement: &'static str,
    ) -> sqlx::Result<Transaction<'static, Postgres>> {
        if self.needs_search() {
            self.search().await?;
        }
        self.begin(pool, statement).await
    }

    /// Closes the pools, with a timeout: they would otherwise wait indefinitely for an unresponsive server.
    pub(crate) async fn close(&self) {
        let close = async { tokio::join!(self.reading.close(), self.writing.close()) };
        let _ = time::timeout(CLOSE_TIMEOUT, close).await;
    }

    async fn begin(&self, pool: &PgPool, statement: &'static str) -> sqlx::Result<Transaction<'static, Postgres>> {
        match with_timeout(pool.begin_with(statement)).await {
            Err(cause) if !matches!(Problem::new(&cause), Problem::Locked) => {
                self.search().await?;
                with_timeout(pool.begin_with(statement)).await
            }
            result => result,
        }
    }

    fn needs_search(&self) -> bool {
        self.state.lock().needs_search
    }

    /// Points the pools at the first writable server, or returns the reason why there is none.
    async fn search(&self) -> Result<(), Problem> {
        // Concurrent callers share one search, so that they don't open a connection each.
        let Ok(mut result) = self.last_search.try_lock() else { return self.last_search.lock().await.clone() };

        let outcome = search::run(&self.servers).await;
        if let Some(found) = outcome.found {
            self.switch_to(&found);
        }
        *result = outcome.problem.map_or(Ok(()), Err);
        result.clone()
    }

    fn switch_to(&self, found: &FoundServer) {
        let mut state = self.state.lock();
        let is_standby = found.status == Status::ReadOnly;
        // Never fall back from a primary to a standby: it may lag, and a rollup must read its own writes.
        if is_standby && state.primary.is_some() {
            return;
        }

        for pool in [&self.reading, &self.writing, &self.locking] {
            pool.set_connect_options(found.options.clone());
        }
        state.needs_search = found.status != Status::Writable;
        state.uses_standby = is_standby;
        if found.status == Status::Writable {
            self.servers.first_primary.get_or_init(|| found.index);
        }

        if !is_standby && state.primary.is_none_or(|primary| primary.index != found.index) {
            state.primary = Some(Primary { index: found.index, since: Instant::now() });
        }
    }
}

/// Failover state, shared between the pools and their callbacks.
#[derive(Debug)]
struct State {
    /// Whether a search must succeed before the next write. Connection failures don't set this: if the server is at its
    /// connection limit, the search would fail even though existing connections still work.
    needs_search: bool,
    primary: Option<Primary>,
    /// Whether the pools point to a standby because no primary has been found yet. Reads still work.
    uses_standby: bool,
}

/// The most recently discovered primary.
#[derive(Clone, Copy, Debug)]
struct Primary {
    /// The server's index in the URL's host list.
    index: usize,
    /// When the pools switched to this server. Older connections may point to a different one.
    since: Instant,
}

#[derive(Clone, Debug)]
struct SharedState(Arc<Mutex<State>>);

impl SharedState {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn pool_options(state: &SharedState, access: Access) -> PgPoolOptions {
    let for_acquire = state.clone();
    let for_release = state.clone();

    PgPoolOptions::new()
        .acquire_timeout(CONNECT_TIMEOUT)
        .acquire_slow_threshold(Duration::MAX)
        // The check in `before_acquire` makes this redundant.
        .test_before_acquire(false)
        .before_acquire(move |connection, metadata| {
            Box::pin(is_reusable(connection, metadata.age, for_acquire.clone()))
        })
        .after_release(move |connection, _| Box::pin(ping(connection, access, for_release.clone())))
}

/// Returns whether an idle connection is still connected to the primary.
async fn is_reusable(connection: &mut PgConnection, age: Duration, state: SharedState) -> sqlx::Result<bool> {
    if state.lock().primary.is_some_and(|primary| age > primary.since.elapsed()) {
        return Ok(false);
    }

    // Don't return the error, which the pool would log: closed connections are normal after a server restart.
    let Ok(is_writable) = is_writable(connection).await else { return Ok(false) };
    if !is_writable {
        state.lock().needs_search = true;
    }
    Ok(is_writable)
}

/// Checks that a connection is alive. The pool's built-in ping has no timeout, so an unresponsive server would tie up
/// the pool slot indefinitely.
async fn ping(connection: &mut PgConnection, access: Access, state: SharedState) -> sqlx::Result<bool> {
    let Ok(result) = time::timeout(CONNECT_TIMEOUT, connection.ping()).await else {
        // A commit may be stuck on the server, so request a search to check whether new commits would hang too. A slow
        // read is no evidence of that.
        if access != Access::Read {
            state.lock().needs_search = true;
        }
        return Err(Problem::Outage("closing a connection that doesn't respond".to_owned()).into());
    };
    Ok(result.is_ok())
}
