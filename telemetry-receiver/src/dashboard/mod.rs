//! The dashboard's pages and downloads.
//!
//! A request passes through three layers, each of which uses only the previous one:
//!
//! | layer | takes | returns |
//! |---|---|---|
//! | [`query`] | the database, and the filters of the URL | numbers |
//! | [`page`] | numbers | plain structs with every text and link of a page |
//! | [`html`] | these structs | HTML and SVG |
//!
//! [`download`] builds CSV, JSON and Excel files from the same queries, and [`audience`] restricts public dashboards.

mod audience;
mod download;
mod error;
mod format;
mod html;
mod names;
mod page;
mod query;
mod url_parameters;

use std::path::PathBuf;
use std::sync::Arc;

use axum::extract::{self, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use axum::http::{HeaderValue, StatusCode, Uri};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router, middleware};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::percent_decode_str;
use serde_json::json;
use sha2::{Digest, Sha256};
use tokio::sync::Semaphore;

pub(crate) use self::audience::Audience;
use self::error::PageError;
use self::page::field::FieldPage;
use self::page::home::HomePage;
use self::page::setup::FirstSteps;
use self::query::Query;
pub(crate) use self::query::timeline::latest_count;
pub(crate) use self::query::totals::by_version::ByVersionCache;
use crate::catalogue::Catalogue;
use crate::catalogue::filter::counted_field;
use crate::files::live::Live;
use crate::store::database::Store;

/// Kept low to leave enough database connections for storing reports.
const MAX_CONCURRENT_REQUESTS: usize = 2;

/// The paths that serve the overview. All but the first are kept for backward compatibility.
const HOME_PATHS: [&str; 7] = ["", "installations", "releases", "unused", "flags", "counts", "numbers"];

/// The state shared by the dashboard's request handlers.
pub(crate) struct Dashboard {
    pub(crate) catalogue: Arc<Live<Catalogue>>,
    pub(crate) store: Store,
    /// The custom catalogue file, to which operators add fields.
    pub(crate) catalogue_file: Option<PathBuf>,
    pub(crate) audience: Audience,
    /// The base URL of the ingest listener, such as `http://0.0.0.0:8480`.
    pub(crate) url: String,
    pub(crate) token_file: Option<PathBuf>,
    pub(crate) by_version: ByVersionCache,
}

pub(crate) fn router(dashboard: Dashboard) -> Router {
    let state = Arc::new((dashboard, Semaphore::new(MAX_CONCURRENT_REQUESTS)));
    let wrong_listener = "this is the dashboard's address. Fix: send reports to the --listen address\n";

    Router::new()
        .route("/", get(respond))
        .route("/{*path}", get(respond))
        .method_not_allowed_fallback(async move || (StatusCode::METHOD_NOT_ALLOWED, wrong_listener))
        .with_state(state)
        .layer(middleware::map_response(add_headers))
}

/// Adds a version header, so that senders can detect when they are pointed at the dashboard by mistake.
pub(crate) async fn add_version(mut response: Response) -> Response {
    response.headers_mut().insert("telemetry-dashboard", HeaderValue::from_static(env!("CARGO_PKG_VERSION")));
    response
}

/// Adds security headers that block scripts, framing and foreign styles, because pages contain untrusted report text.
async fn add_headers(mut response: Response) -> Response {
    let style_hash = STANDARD.encode(Sha256::digest(html::STYLE));
    let policy = format!(
        "default-src 'none'; style-src 'sha256-{style_hash}'; img-src 'self'; base-uri 'none'; form-action 'none'; \
         frame-ancestors 'none'"
    );

    let headers = response.headers_mut();
    if let Ok(policy) = HeaderValue::try_from(policy) {
        headers.insert(CONTENT_SECURITY_POLICY, policy);
    }
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    headers.insert("x-content-type-options", HeaderValue::from_static("nosniff"));
    headers.insert("referrer-policy", HeaderValue::from_static("no-referrer"));
    response
}

/// Dispatches a request to its page or download. Routing is manual because field paths can contain any character.
async fn respond(
    State(state): State<Arc<(Dashboard, Semaphore)>>,
    uri: Uri,
    extract::Query(parameters): extract::Query<Vec<(String, String)>>,
) -> Response {
    let (dashboard, permits) = &*state;
    let _permit = permits.acquire().await;

    let path = percent_decode_str(uri.path().trim_start_matches('/')).decode_utf8_lossy();
    let response = match path.strip_prefix("api/v1/") {
        Some(file) => dashboard.download(file, &parameters).await,
        None if HOME_PATHS.contains(&&*path) => dashboard.home_page(&parameters).await,
        None if path == "badge.svg" => dashboard.badge().await,
        None if path == "icon.svg" => Ok(svg(html::images::ICON.to_owned())),
        None => dashboard.field_page(&path, &parameters).await,
    };
    response.unwrap_or_else(|error| error_response(&error, uri.path()))
}

/// Renders an error as JSON for API paths, and as HTML otherwise.
fn error_response(error: &PageError, path: &str) -> Response {
    if path.starts_with("/api/") {
        return (error.status, Json(json!({ "error": error.text }))).into_response();
    }

    let depth = path.matches('/').count().saturating_sub(1);
    let home = if depth == 0 { "./".to_owned() } else { "../".repeat(depth) };
    (error.status, Html(html::error(&error.text, &home).into_string())).into_response()
}

impl Dashboard {
    async fn home_page(&self, parameters: &[(String, String)]) -> Result<Response, PageError> {
        let catalogue = self.catalogue.current();
        let markup = match Query::open(&self.store, self.audience, &catalogue, parameters).await? {
            Some(query) => html::home(&HomePage::read(&query, &self.by_version, self.catalogue_file.as_deref()).await?),
            None => html::first_steps(&FirstSteps::read(self, &catalogue).await?),
        };
        Ok(Html(markup.into_string()).into_response())
    }

    async fn field_page(&self, path: &str, parameters: &[(String, String)]) -> Result<Response, PageError> {
        let catalogue = self.catalogue.current();
        let field = path.strip_prefix("fields/").and_then(|path| counted_field(&catalogue, path));
        let field = field.ok_or(PageError::NOT_FOUND)?;

        let query =
            Query::open(&self.store, self.audience, &catalogue, parameters).await?.ok_or(PageError::NO_REPORT)?;
        let page = FieldPage::read(&query, &self.by_version, field).await?;
        Ok(Html(html::field(&page).into_string()).into_response())
    }

    async fn download(&self, file: &str, parameters: &[(String, String)]) -> Result<Response, PageError> {
        let (name, extension) = file.rsplit_once('.').ok_or(PageError::NOT_FOUND)?;
        let catalogue = self.catalogue.current();

        let query =
            Query::open(&self.store, self.audience, &catalogue, parameters).await?.ok_or(PageError::NO_REPORT)?;
        download::respond(&query, name, extension).await
    }

    async fn badge(&self) -> Result<Response, PageError> {
        let latest = latest_count(&self.store).await?;
        let noun = format::plural(latest.noun, latest.installations);
        let count = self.audience.count(latest.installations).to_string();
        Ok(svg(html::images::badge(&noun, &count).into_string()))
    }
}

fn svg(text: String) -> Response {
    ([(CONTENT_TYPE, "image/svg+xml")], text).into_response()
}
