//! Health checks and the per-minute activity log.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use tokio::time;

use crate::ingest::statistics::Statistics;
use crate::ingest::writer::{Writer, with_deadline};

const LOG_INTERVAL: Duration = Duration::from_mins(1);

/// Builds the routes for `/livez`, which always succeeds, and `/readyz`, which succeeds if reports can be stored.
pub(super) fn probes(writer: Writer) -> Router {
    liveness().merge(Router::new().route("/readyz", get(readiness)).with_state(writer))
}

/// Builds just the `/livez` route, which doesn't need the database.
pub(super) fn liveness() -> Router {
    Router::new().route("/livez", get(async || "ok\n"))
}

/// Logs a summary every minute, unless there were no requests.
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
