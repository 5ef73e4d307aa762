//! Sends a request with a `reqwest` client, either the host's or the sink's own.

use std::io;

use hyper::Response;
use reqwest::{Body, Client};
use telemetry_http_client::cause;

use super::Request;
use crate::connector::Connector;
use crate::failure::{SendFailure, Step};

pub(super) async fn send(
    client: &Client,
    connector: &Connector,
    request: Request,
) -> Result<Response<Body>, SendFailure> {
    let Request { method, url, headers, body } = request;

    match client.request(method, url).headers(headers).body(body).send().await {
        Ok(response) => Ok(Response::from(response)),
        // Convert to an `io::Error`, because `SendFailure` doesn't recognize `reqwest`'s own timeout type.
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
        // `reqwest` reports both TCP and TLS failures as connect errors.
        Step::Handshake
    } else {
        Step::Connect
    }
}
