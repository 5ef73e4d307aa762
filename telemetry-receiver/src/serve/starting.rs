//! Responds to requests while the database is being opened, which can take minutes during a schema migration.
//!
//! If `/livez` didn't respond, Kubernetes would keep killing the process and the migration would never finish.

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
use crate::ingest::response::Refusal;
use crate::ingest::writer::NotStored;

/// The delay before responding with 503. A normal startup is faster, so early requests just wait in the backlog.
const NORMAL_START: Duration = Duration::from_secs(2);

const NOT_READY: &str = "the receiver is still opening its database, which takes longer after an upgrade; retry later";

/// Responds with 200 on `/livez` and 503 on every other route, until the future is dropped.
pub(super) async fn respond(for_reports: &Server, for_dashboard: &Server, stopped: watch::Receiver<bool>) -> ! {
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

/// Adds `Connection: close`. A kept-alive connection would stay on this router and get 503s even after startup.
async fn close_connection(mut response: Response) -> Response {
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    response
}
