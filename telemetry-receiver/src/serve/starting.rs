//! Responds to requests while the database is being opened. That can take minutes if its tables are upgraded.
//!
//! Without a response at `/livez`, Kubernetes would end the process, and the upgrade would begin again for ever.

use std::convert::Infallible;
use std::future;
use std::time::Duration;

use axum::http::HeaderValue;
use axum::http::header::CONNECTION;
use axum::middleware;
use axum::response::Response;
use tokio::sync::watch;
use tokio::time;

use super::monitoring;
use super::server::Server;
use crate::ingest::answer::Refusal;
use crate::ingest::writer::NotStored;

/// A normal start takes less time than this. Its first requests wait in the system's queue, and are not refused.
const NORMAL_START: Duration = Duration::from_secs(2);

const NOT_READY: &str = "the receiver is still opening its database, which takes longer after an upgrade; retry later";

/// Says at `/livez` that the process works, and asks all other clients to come back, until the future is dropped.
pub(super) async fn respond(
    for_reports: &Server,
    for_dashboard: &Server,
    stopped: watch::Receiver<bool>,
) -> Infallible {
    time::sleep(NORMAL_START).await;

    let router = monitoring::liveness()
        .fallback(async || Refusal::from(NotStored::Failed(NOT_READY)))
        .layer(middleware::map_response(close_connection));
    tokio::join!(
        for_reports.accept_connections(router.clone(), stopped.clone()),
        for_dashboard.accept_connections(router, stopped)
    );
    future::pending().await
}

/// Tells the client to close its connection. A connection keeps its router, so it would be refused after the start, too.
async fn close_connection(mut response: Response) -> Response {
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    response
}
