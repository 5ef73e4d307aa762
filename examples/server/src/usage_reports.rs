//! Usage reports, and the settings page where users can view them or turn them off.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::IntoResponse;
use axum::routing::any;
use usage_telemetry::http::HttpEndpoint;
use usage_telemetry::page::{Page, StoredChoice};
use usage_telemetry::{Builder, Label, Product, Section, Setup};

use crate::http;
use crate::imports::IMPORTS;

/// This server's plugins.
#[derive(Section)]
#[section(reason = "Shows which plugins to maintain")]
struct Plugins {
    /// Enabled plugins.
    enabled: BTreeSet<Plugin>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Label)]
enum Plugin {
    Rss,
    Search,
}

/// Configures telemetry to store its data in `directory`. Without an endpoint, reports are logged but not sent.
fn telemetry(directory: &Path, endpoint: Option<&str>) -> Builder {
    let product = Product::new("Orbit", "Example Ltd", "https://orbit.example/telemetry");
    let url = endpoint.unwrap_or_default();
    let mut telemetry = Setup::new(product, env!("CARGO_PKG_VERSION")).data_dir(directory).endpoint(url).builder();

    // Reports use the same client settings as the server's other requests. If the URL is invalid, the log says so.
    if let Ok(endpoint) = HttpEndpoint::parse(url) {
        telemetry = telemetry.setting(endpoint.client(http::client()));
    }

    let plugins = || Ok(Plugins { enabled: BTreeSet::from([Plugin::Rss, Plugin::Search]) });
    telemetry.counters(&IMPORTS).values(plugins)
}

/// Starts telemetry. The on/off setting is stored in the same directory.
pub fn start(directory: &Path, endpoint: Option<&str>) -> Arc<Page> {
    let choice = StoredChoice::new(directory.join("telemetry-choice"));
    Arc::new(Page::start(telemetry(directory, endpoint), choice))
}

/// Returns the settings page's route, to pass to `Router::merge`.
pub fn routes<S: Clone + Send + Sync + 'static>(page: &Arc<Page>) -> Router<S> {
    Router::new().route("/usage-reports", any(respond)).with_state(Arc::clone(page))
}

async fn respond(State(page): State<Arc<Page>>, method: Method, headers: HeaderMap, form: String) -> impl IntoResponse {
    let header = |name: &str| headers.get(name)?.to_str().ok();
    let response = page.respond(method.as_str(), header, form).await;
    let status = StatusCode::from_u16(response.status).unwrap_or_default();
    (status, response.headers, response.body)
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};
    use std::net::TcpListener;
    use std::sync::mpsc::{Receiver, channel};
    use std::time::Duration;

    use usage_telemetry::EnvVars;
    use usage_telemetry::testing::assert_fields_file;

    use super::*;

    /// Returns the URL of an endpoint, and a channel for the request line and the headers of its first request.
    fn listen() -> (String, Receiver<Vec<String>>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/v1/reports", listener.local_addr().unwrap());
        let (sender, receiver) = channel();

        std::thread::spawn(move || {
            let (connection, _) = listener.accept().unwrap();
            let lines = BufReader::new(connection).lines().map(Result::unwrap);
            sender.send(lines.take_while(|line| !line.is_empty()).collect())
        });
        (url, receiver)
    }

    #[test]
    fn reports_are_posted_with_the_servers_own_client() {
        tracing_subscriber::fmt().with_test_writer().init();
        let (url, receiver) = listen();
        let directory = tempfile::tempdir().unwrap();

        let not_opted_out = EnvVars::from([("DO_NOT_TRACK", "0")]);
        let running = telemetry(directory.path(), Some(&url)).env_vars(not_opted_out).start();
        let _pending = running.report_now();

        let head = receiver.recv_timeout(Duration::from_mins(1)).expect("no report was posted");
        assert!(head.iter().any(|header| header == "from: support@orbit.example"), "{head:?}");
    }

    #[test]
    fn telemetry_is_configured_without_errors() {
        telemetry(Path::new("data"), Some("https://telemetry.example.com/v1/reports")).check().unwrap();
    }

    #[test]
    fn the_list_of_fields_is_current() {
        assert_fields_file(&telemetry(Path::new("data"), None), "telemetry-fields.json");
    }
}
