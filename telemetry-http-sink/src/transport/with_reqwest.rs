//! Sends a request with a `reqwest` client: that of the host, or the sink's own.

use std::io;

use hyper::Response;
use reqwest::{Body, Client};
use telemetry_http_client::cause;

use super::Request;
use crate::connector::Connector;
use crate::failure::{Failure, Step};

pub(super) async fn send(client: &Client, connector: &Connector, request: Request) -> Result<Response<Body>, Failure> {
    let Request { method, url, headers, body } = request;

    match client.request(method, url).headers(headers).body(body).send().await {
        Ok(response) => Ok(Response::from(response)),
        // `reqwest` has its own type for a timeout, which `Failure` would not recognize.
        Err(error) if error.is_timeout() => {
            Err(connector.failure(failed_step(&error), &io::Error::from(io::ErrorKind::TimedOut)))
        }
        Err(error) => Err(connector.failure(failed_step(&error), &error)),
    }
}

fn failed_step(error: &reqwest::Error) -> Step {
    if error.is_dns() {
        Step::Lookup
    } else if !error.is_connect() {
        Step::Request
    } else if cause::find::<rustls::Error>(error).is_some() {
        // To `reqwest`, TCP and the TLS handshake are one step.
        Step::Handshake
    } else {
        Step::Connect
    }
}
