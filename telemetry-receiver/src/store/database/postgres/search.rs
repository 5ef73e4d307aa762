//! Finds the first writable server in a URL, or reports why each one is unusable.

use std::time::Duration;

use sqlx::postgres::{PgConnectOptions, PgConnection, PgSslMode};
use sqlx::{Connection, Row};
use tokio::task::JoinHandle;
use tokio::time;

use super::url::{Server, Servers};
use crate::store::database::error::Problem;

/// The timeout for opening a connection. It is short because clients must get a response within 5 seconds.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Finds this role's commits that have been waiting for a synchronous standby for longer than the pool's timeout.
///
/// They are ignored if `synchronous_commit` has since been lowered: they stay stuck, but new commits won't.
const STALLED_COMMITS: &str = "SELECT 1 FROM pg_stat_activity
    WHERE usename = session_user AND wait_event = 'SyncRep' AND query_start < now() - INTERVAL '3 seconds'
        AND current_setting('synchronous_commit') NOT IN ('local', 'off')";

const STALLED: &str =
    "commits are waiting for a synchronous standby. Fix: start the standby or change synchronous_standby_names";

pub(super) struct SearchOutcome {
    /// The first primary, or else the first read-only server.
    pub(super) found: Option<FoundServer>,
    /// The reason why no server accepts writes, or `None` if one does.
    pub(super) problem: Option<Problem>,
}

/// A server that accepted a connection.
pub(super) struct FoundServer {
    /// The server's index in the URL's host list.
    pub(super) index: usize,
    pub(super) options: PgConnectOptions,
    pub(super) status: Status,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Writable,
    /// A primary whose synchronous standby is down. Every new commit would tie up a connection until the standby
    /// returns, even if the client disconnects.
    Stalled,
    ReadOnly,
}

/// Probes all servers concurrently, and evaluates the results in URL order.
pub(super) async fn run(servers: &Servers) -> SearchOutcome {
    let probes: Vec<_> = servers.all.iter().map(Probe::start).collect();
    let mut probes = probes.into_iter().enumerate();
    let mut standby = None;
    let mut problems = Vec::new();

    while let Some((index, mut probe)) = probes.next() {
        match probe.finish().await {
            Ok((status @ (Status::Writable | Status::Stalled), options)) => {
                let problem =
                    (status == Status::Stalled).then(|| Problem::Outage(format!("{}: {STALLED}", probe.name)));
                // Check the other servers in the background, so that an unresponsive one doesn't delay ingestion.
                tokio::spawn(warn_of_other_primaries(probe.name, probes.map(|(_, probe)| probe).collect()));
                return SearchOutcome { found: Some(FoundServer { index, options, status }), problem };
            }
            Ok((status @ Status::ReadOnly, options)) => {
                standby.get_or_insert(FoundServer { index, options, status });
                problems.push((probe.name, Problem::Outage("the server is read-only".to_owned())));
            }
            Err(problem) => problems.push((probe.name, problem)),
        }
    }
    SearchOutcome { found: standby, problem: Some(combine(&problems)) }
}

pub(super) async fn is_writable(connection: &mut PgConnection) -> sqlx::Result<bool> {
    // A raw statement is one message, so PgBouncer can't spread it over several connections.
    let row = sqlx::raw_sql("SHOW transaction_read_only").fetch_one(connection).await?;
    Ok(row.try_get::<String, _>(0)? == "off")
}

/// An in-flight connection attempt to one server.
struct Probe {
    name: String,
    task: JoinHandle<Result<sqlx::Result<(Status, PgConnectOptions)>, time::error::Elapsed>>,
}

impl Probe {
    fn start(server: &Server) -> Self {
        let task = tokio::spawn(time::timeout(CONNECT_TIMEOUT, query_status(server.options())));
        Self { name: server.name.clone(), task }
    }

    /// Returns the server's status, and the options that it has accepted.
    async fn finish(&mut self) -> Result<(Status, PgConnectOptions), Problem> {
        match (&mut self.task).await {
            Ok(Ok(status)) => status.map_err(|cause| Problem::new(&cause)),
            _ => Err(Problem::Outage("timed out waiting for the server to respond".to_owned())),
        }
    }
}

async fn query_status(mut options: PgConnectOptions) -> sqlx::Result<(Status, PgConnectOptions)> {
    let mut connection = match PgConnection::connect_with(&options).await {
        // With `sslmode=allow`, `psql` tries TLS once the server has rejected an unencrypted connection. `sqlx` never does.
        Err(sqlx::Error::Database(_)) if matches!(options.get_ssl_mode(), PgSslMode::Allow) => {
            options = options.ssl_mode(PgSslMode::Prefer);
            PgConnection::connect_with(&options).await?
        }
        result => result?,
    };

    let status = if is_writable(&mut connection).await? {
        // An administrator may have revoked access to the view, which must not stop all writes.
        let stalled = sqlx::raw_sql(STALLED_COMMITS).fetch_all(&mut connection).await.unwrap_or_default();
        if stalled.is_empty() { Status::Writable } else { Status::Stalled }
    } else {
        Status::ReadOnly
    };

    let _ = connection.close().await;
    Ok((status, options))
}

async fn warn_of_other_primaries(first: String, others: Vec<Probe>) {
    for mut other in others {
        if matches!(other.finish().await, Ok((Status::Writable | Status::Stalled, _))) {
            tracing::warn!(
                "Two database servers are writable: using {first}, which comes before {} in the URL. \
                Fix: if one is a former primary, stop it or make it a standby",
                other.name
            );
        }
    }
}

/// Joins the servers' problems into one. It takes the first one's kind, which decides whether to retry or exit.
fn combine(problems: &[(String, Problem)]) -> Problem {
    let causes: Vec<_> = problems.iter().map(|(name, problem)| format!("{name}: {problem}")).collect();
    let message = causes.join("; ");

    match problems.first() {
        Some((_, Problem::Outage(_))) => Problem::Outage(message),
        Some((_, Problem::Configuration(_))) => Problem::Configuration(message),
        _ => Problem::Other(message),
    }
}
