//! Sends a request with `reqwest`: with a client that the sink builds, or with that of the host.

#[cfg(feature = "own-reqwest")]
mod own_client;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use hyper::Response;
use reqwest::{Body, Client, ClientBuilder, redirect, retry};
use telemetry_core::OpenError;
use telemetry_http_client::cause;

use super::Request;
use crate::connector::Connector;
use crate::failure::{Failure, Step};

/// Where the `reqwest` client comes from.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum ReqwestClient {
    /// The sink builds it, with the same addresses and TLS configuration as for `hyper`.
    #[cfg(feature = "own-reqwest")]
    Own,
    OfHost(HostClient),
}

impl ReqwestClient {
    pub(super) async fn send(&self, connector: &Connector, request: Request) -> Result<Response<Body>, Failure> {
        match self {
            #[cfg(feature = "own-reqwest")]
            Self::Own => own_client::send(connector, request).await,
            Self::OfHost(client) => {
                let client = client.get().map_err(|error| connector.failure(Step::Connect, error))?;
                send_with(client, request).await.map_err(|error| failure(connector, failed_step(&error), &error))
            }
        }
    }
}

/// The host's client, with its proxy, certificates and tracing, or why it can't be built. The error waits for the first report,
/// so that it does not stop the host's start.
#[derive(Clone)]
pub(crate) struct HostClient(Arc<Result<Client, OpenError>>);

impl PartialEq for HostClient {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for HostClient {}

impl HostClient {
    pub(crate) fn new(builder: ClientBuilder, connect_timeout: Duration) -> Self {
        let client = build_with_limits(builder, connect_timeout).map_err(|error| {
            let cause = cause::chain(&error).last().map(ToString::to_string).unwrap_or_default();
            OpenError::new(format_args!("the host's HTTP client can't be built: {cause}"))
        });
        Self(Arc::new(client))
    }

    pub(crate) fn get(&self) -> Result<&Client, &OpenError> {
        self.0.as_ref().as_ref()
    }
}

/// These limits are promised for every report, so they overrule the host's settings.
fn build_with_limits(builder: ClientBuilder, connect_timeout: Duration) -> reqwest::Result<Client> {
    builder
        .redirect(redirect::Policy::none())
        .referer(false)
        .retry(retry::never())
        .connect_timeout(connect_timeout)
        .pool_max_idle_per_host(0)
        .build()
}

async fn send_with(client: &Client, request: Request) -> reqwest::Result<Response<Body>> {
    let Request { method, url, headers, body } = request;
    let response = client.request(method, url).headers(headers).body(body).send().await?;
    Ok(Response::from(response))
}

fn failed_step(error: &reqwest::Error) -> Step {
    if error.is_dns() {
        Step::Lookup
    } else if error.is_connect() {
        Step::Connect
    } else {
        Step::Request
    }
}

fn failure(connector: &Connector, step: Step, error: &reqwest::Error) -> Failure {
    // `reqwest` has its own type for a timeout, which `Failure` would not recognize.
    if error.is_timeout() {
        return connector.failure(step, &io::Error::from(io::ErrorKind::TimedOut));
    }
    connector.failure(step, error)
}
