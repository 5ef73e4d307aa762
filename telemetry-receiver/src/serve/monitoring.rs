//! What the receiver tells its operator: health checks, metrics, and a line in the log each minute.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use tokio::time;

use crate::dashboard;
use crate::ingest::statistics::{Statistics, Stored};
use crate::ingest::writer::{Writer, with_deadline};
use crate::store::database::Store;
use crate::store::database::error::UNAVAILABLE;
use crate::values::day::Day;

const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// `/livez` says `ok` while the process works, and `/readyz` while reports can be stored.
pub(super) fn probes(writer: Writer) -> Router {
    liveness().merge(Router::new().route("/readyz", get(readiness)).with_state(writer))
}

/// `/livez` alone, which needs no database.
pub(super) fn liveness() -> Router {
    Router::new().route("/livez", get(async || "ok\n"))
}

/// `/metrics`, in the text format of Prometheus.
pub(super) fn metrics(store: Store, statistics: Arc<Statistics>) -> Router {
    Router::new().route("/metrics", get(read_metrics)).with_state((store, statistics))
}

/// Logs what has happened in each minute in which anything has.
pub(super) async fn log_each_minute(statistics: Arc<Statistics>) {
    let mut logged = statistics.counts();
    loop {
        time::sleep(LOG_INTERVAL).await;

        let counts = statistics.counts();
        if let Some(line) = counts.describe_since(&logged) {
            tracing::info!("Reports in the last minute: {line}");
        }
        logged = counts;
    }
}

async fn readiness(State(writer): State<Writer>) -> Response {
    match with_deadline(writer.probe()).await {
        Ok(()) => "ok\n".into_response(),
        Err(cause) => (StatusCode::SERVICE_UNAVAILABLE, format!("{cause}\n")).into_response(),
    }
}

async fn read_metrics(State((store, statistics)): State<(Store, Arc<Statistics>)>) -> Response {
    match read_stored(&store).await {
        Ok(stored) => {
            let text = statistics.counts().metrics(&stored);
            ([(CONTENT_TYPE, "text/plain; version=0.0.4")], text).into_response()
        }
        Err(_) => (StatusCode::SERVICE_UNAVAILABLE, format!("{UNAVAILABLE}\n")).into_response(),
    }
}

async fn read_stored(store: &Store) -> sqlx::Result<Stored> {
    let latest = dashboard::latest_count(store).await?;

    let mut snapshot = store.snapshot().await?;
    let last_report = snapshot.newest_report().await?;
    let last_counted_day = snapshot.last_counted_day(Day::today()).await?;

    Ok(Stored { last_report, last_counted_day, installations: latest.installations, first_time: latest.first_time })
}
