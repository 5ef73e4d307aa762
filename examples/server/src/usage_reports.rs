//! Usage reports, and the page on which users see them and switch them off.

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

/// Plug-ins of this server.
#[derive(Section)]
#[section(reason = "Shows which plug-ins to maintain")]
struct Plugins {
    /// Enabled plug-ins.
    enabled: BTreeSet<Plugin>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Label)]
enum Plugin {
    Rss,
    Search,
}

/// Telemetry with its data in `directory`. Without an endpoint, reports are only logged and recorded.
fn telemetry(directory: &Path, endpoint: Option<&str>) -> Builder {
    let product = Product::new("Orbit", "Example Ltd", "https://orbit.example/telemetry");
    let url = endpoint.unwrap_or_default();
    let mut telemetry = Setup::new(product, env!("CARGO_PKG_VERSION")).data_dir(directory).endpoint(url).builder();

    // Reports take the same way as the server's other requests. If the URL is invalid, the log says so.
    if let Ok(endpoint) = HttpEndpoint::parse(url) {
        telemetry = telemetry.setting(endpoint.client(http::client()));
    }

    let plugins = || Ok(Plugins { enabled: BTreeSet::from([Plugin::Rss, Plugin::Search]) });
    telemetry.counters(&IMPORTS).values(plugins)
}

/// Starts telemetry, with the users' choice in the same directory.
pub fn start(directory: &Path, endpoint: Option<&str>) -> Arc<Page> {
    let choice = StoredChoice::new(directory.join("telemetry-choice"));
    Arc::new(Page::start(telemetry(directory, endpoint), choice))
}

/// The page, for `Router::merge`.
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
    use usage_telemetry::PublishedCatalogue;

    use super::*;

    #[test]
    fn telemetry_is_configured_without_errors() {
        telemetry(Path::new("data"), Some("https://telemetry.example.com/v1/reports")).check().unwrap();
    }

    /// `UPDATE_FIELDS=1 cargo test` writes the list.
    #[test]
    fn the_list_of_fields_is_current() {
        let (catalogue, file) = (telemetry(Path::new("data"), None).catalogue(), "telemetry-fields.json");
        if std::env::var_os("UPDATE_FIELDS").is_some() {
            std::fs::write(file, catalogue.json()).unwrap();
        }
        let released: PublishedCatalogue = std::fs::read_to_string(file).unwrap().parse().unwrap();
        let changes: Vec<_> = catalogue.diff(&released).iter().map(ToString::to_string).collect();
        assert!(changes.is_empty(), "run `UPDATE_FIELDS=1 cargo test`, and commit the list:\n{}", changes.join("\n"));
    }
}
