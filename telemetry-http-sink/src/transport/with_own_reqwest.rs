//! The `reqwest` client that the sink builds for each request.
//!
//! Other crates of the program can turn on any feature of `reqwest`. So this client turns off each behaviour that a feature
//! would add, and the endpoint gets the same request in every build.

use std::error::Error;
use std::net::SocketAddr;

use hyper::Response;
use reqwest::{Body, Client};
use rustls::RootCertStore;
use telemetry_http_client::{MOST_HEADERS, Tls, cause};
use tokio::time::Instant;

use super::{Request, build_with_limits, failed_step, failure, send_with};
use crate::connector::Connector;
use crate::failure::{Failure, Step};

pub(super) async fn send(connector: &Connector, request: Request) -> Result<Response<Body>, Failure> {
    // The sink resolves the name itself. `reqwest` would look up `localhost`, and report a silent resolver as a silent server.
    let deadline = connector.deadline();
    let addresses = connector.addresses(deadline).await?;
    let client = build(connector, &addresses, deadline).map_err(|error| connector.failure(Step::Connect, &*error))?;

    match send_with(&client, request).await {
        Ok(response) => Ok(response),
        Err(error) => Err(explain(connector, &error, &addresses, deadline).await),
    }
}

fn build(connector: &Connector, addresses: &[SocketAddr], deadline: Instant) -> Result<Client, Box<dyn Error>> {
    let url = &connector.endpoint.url;
    let tls = match &connector.tls {
        Some(tls) => tls.config(),
        // Without a configuration, `reqwest` needs the certificates of the system even for `http`.
        None => Tls::new(url, RootCertStore::empty().into())?.config(),
    };

    let builder = Client::builder()
        .tls_backend_preconfigured(tls)
        .resolve_to_addrs(url.host_str().unwrap_or_default(), addresses)
        .no_proxy()
        .http1_only()
        .http1_max_headers(MOST_HEADERS)
        .no_brotli()
        .no_deflate()
        .no_gzip()
        .no_zstd();
    Ok(build_with_limits(builder, deadline.saturating_duration_since(Instant::now()))?)
}

/// Finds the step that failed. To `reqwest`, TCP and the TLS handshake are one step.
async fn explain(
    connector: &Connector,
    error: &reqwest::Error,
    addresses: &[SocketAddr],
    deadline: Instant,
) -> Failure {
    let step = failed_step(error);
    if step != Step::Connect || error.is_timeout() {
        return failure(connector, step, error);
    }

    // The type of these errors is private, and each of their texts begins like "tcp connect error".
    let is_of_tcp = cause::chain(error).any(|cause| cause.to_string().starts_with("tcp "));
    if !is_of_tcp {
        return failure(connector, Step::Handshake, error);
    }

    // With IPv4 and IPv6 addresses, `reqwest` keeps the error that came last. On a machine without IPv6, "network is
    // unreachable" would then hide that the server is down. So the preferred address is asked for its error.
    if let [preferred, _, ..] = addresses {
        if let Err(failure) = connector.tcp_to(&[*preferred], deadline).await {
            return failure;
        }
    }
    failure(connector, Step::Connect, error)
}
