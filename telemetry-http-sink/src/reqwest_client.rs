//! Builds `reqwest` clients that follow the sink's rules for redirects, retries, timeouts and response headers.

use std::sync::Arc;
use std::time::Duration;

use reqwest::{Client, ClientBuilder, redirect, retry};
use telemetry_http_client::cause;

/// The host's client (with its proxy, certificates and tracing), or the error from building it. The error is deferred
/// until the client is used, so that it can't prevent the host from starting.
#[derive(Clone)]
pub(crate) struct HostClient(Arc<Result<Client, ClientBuildError>>);

#[derive(Debug, thiserror::Error)]
#[error("can't build the application's HTTP client: {0}")]
pub(crate) struct ClientBuildError(String);

impl HostClient {
    pub(crate) fn new(builder: ClientBuilder, connect_timeout: Duration) -> Self {
        let client = build_with_limits(builder, connect_timeout).map_err(|error| {
            ClientBuildError(cause::chain(&error).last().map(ToString::to_string).unwrap_or_default())
        });
        Self(Arc::new(client))
    }

    pub(crate) fn get(&self) -> Result<&Client, &ClientBuildError> {
        self.0.as_ref().as_ref()
    }
}

impl PartialEq for HostClient {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for HostClient {}

/// Builds a client with the settings that the sink guarantees for every report, overriding the host's.
pub(crate) fn build_with_limits(builder: ClientBuilder, connect_timeout: Duration) -> reqwest::Result<Client> {
    builder
        .redirect(redirect::Policy::none())
        .referer(false)
        .retry(retry::never())
        .connect_timeout(connect_timeout)
        .pool_max_idle_per_host(0)
        // Tolerate the same malformed headers as `Connection::over`.
        .http1_allow_obsolete_multiline_headers_in_responses(true)
        .http1_allow_spaces_after_header_name_in_responses(true)
        .http1_ignore_invalid_headers_in_responses(true)
        .build()
}
