//! A remote sink that sends reports to an HTTP endpoint, with one POST request per attempt.
//!
//! Add an [`HttpEndpoint`] to the builder of the host, the program that embeds telemetry. Without one, the sink sends nothing.
//!
//! # The HTTP client
//!
//! The sink uses either `reqwest` or `hyper`, the library that `reqwest` is built on. Both send the same request.
//!
//! | feature | client |
//! |---|---|
//! | none | `hyper`, so that linking the sink never affects the host's own TLS |
//! | `reqwest` | the host's `reqwest` client, if the host passes it to `HttpEndpoint::client` |
//! | `own-reqwest` | a `reqwest` client that the sink builds; `hyper` behind a [proxy](HttpEndpoint::proxy), or if that client can't be built |
//!
//! `own-reqwest` is meant for binaries such as `telemetry-agent`, not for libraries. It enables `rustls-no-provider` for every
//! `reqwest` client in the program, so `reqwest::Client::new()` panics until a `rustls` `CryptoProvider` is installed.
//!
//! # Certificates
//!
//! The sink trusts the first of these that is set: the [CA file](HttpEndpoint::ca_file), the environment variables
//! `SSL_CERT_FILE` and `SSL_CERT_DIR`, or the system's root certificates. If the system has no certificate file, the
//! `webpki-roots` feature provides Mozilla's roots. If there are no usable certificates, a warning is logged at startup.
//!
//! # The request
//!
//! The request body is exactly the text that was logged. The headers are `Content-Type: application/json`, a `User-Agent` with the
//! name and version of this crate, and an `Idempotency-Key`. All attempts for a report use the same key, because a report
//! can arrive twice if a response is lost. The sink doesn't follow redirects, and uses a proxy only if one is configured.
//!
//! A request is also a [CloudEvents](https://cloudevents.io) event in binary mode, which tells the receiver which catalogue
//! the report uses. Apart from the key, these headers depend only on the build and on the excluded fields:
//!
//! | header | value |
//! |---|---|
//! | `ce-specversion` | `1.0` |
//! | `ce-type` | `telemetry.report` |
//! | `ce-source` | the product's name, such as `urn:telemetry-product:KurrentDB` |
//! | `ce-id` | the idempotency key |
//! | `ce-dataschema` | the `$id` of the host's report schema |
//!
//! There is no `ce-time`: the receiver knows when a report arrived.
//!
//! # The response
//!
//! The status code determines whether the report was accepted and whether to retry. A JSON body can add details, such as
//! `{"error": "…", "dropped": [{"field": "…", "reason": "…"}], "droppedCount": 7}`. The outcome then includes the error
//! and the dropped fields.
//!
//! To confirm what it received, a receiver can add the header `Telemetry-Receipt: sha256=` to a successful response, followed
//! by the body's SHA-256 as 64 hexadecimal digits. The outcome then shows whether it matches. Other values are ignored.

mod check;
mod client;
mod client_choice;
mod cloud_event;
mod connector;
mod endpoint;
mod failure;
mod header_file;
mod headers;
mod proxy;
mod redaction;
#[cfg(feature = "reqwest")]
mod reqwest_client;
mod response;
mod response_body;
#[cfg(test)]
mod tests;
mod transport;

pub use check::{Diagnosis, Reached, ReceiverAnswer};
pub use endpoint::{HttpEndpoint, InvalidEndpoint, ParseEndpointError};
pub use proxy::{HttpProxy, ParseProxyError, UrlError};
pub use telemetry_http_client::Explanation;

use std::{fmt, mem};

use client::Client;
use cloud_event::CloudEvent;
use failure::{SendFailure, Step};
use response::{Attempt, EndpointResponse, RESPONSE_TIMEOUT, RequestContext};
use telemetry_core::{
    DeliverError, Delivery, Destination, Line, OpenError, Receipt, Remote, RemoteSink, Sink, SinkContext, register_sink,
};
use telemetry_http_client::check_tls;
use tokio::time::Instant;

/// The sink that posts reports to an [`HttpEndpoint`].
pub struct HttpSink {
    client: Client,
    attempt: Attempt,
}

register_sink!(HttpSink);

impl Sink for HttpSink {
    type Channel = Remote;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        let Some(endpoint) = cx.setting::<HttpEndpoint>() else {
            return Ok(None);
        };
        Ok(Some(Self::new(Client::new(endpoint).map_err(OpenError::new)?)))
    }
}

impl RemoteSink for HttpSink {
    fn destination(cx: &SinkContext) -> Option<Destination> {
        cx.setting().map(HttpEndpoint::destination)
    }

    fn check(cx: &SinkContext) -> Result<(), OpenError> {
        let Some(endpoint) = cx.setting::<HttpEndpoint>() else {
            return match cx.setting() {
                Some(InvalidEndpoint(error)) => Err(OpenError::new(format_args!("the endpoint is invalid: {error}"))),
                None => Ok(()),
            };
        };

        if endpoint.needs_own_tls() {
            check_tls().map_err(|error| OpenError::new(Explanation::from(error)))?;
        }
        Ok(())
    }

    fn obstacle(cx: &SinkContext) -> Option<Line> {
        // Creating a client loads the certificates and the header file, but doesn't connect.
        Client::new(cx.setting()?).err().map(Line::new)
    }

    async fn deliver(&mut self, delivery: Delivery<Remote>) -> Result<Receipt, DeliverError> {
        // Each report opens its own sink, so the next call is a retry, even if the core cancels this one.
        let attempt = mem::replace(&mut self.attempt, Attempt::Retry);
        let deadline = Instant::now() + RESPONSE_TIMEOUT;
        let response = self.client.post(&CloudEvent::new(&delivery)).await;

        // A TLS server responds to a plaintext request with 400, or closes the connection.
        let may_need_tls = match &response {
            Ok(response) => response.is_bad_request(),
            Err(failure) => failure.step == Step::Request,
        };
        if may_need_tls && self.client.connector.speaks_tls(deadline).await {
            return Err(DeliverError::Refused(Line::new(
                "the server uses TLS on this port. Fix: use https:// in the endpoint URL",
            )));
        }

        self.classify(response, attempt)
    }
}

impl HttpSink {
    fn new(client: Client) -> Self {
        Self { client, attempt: Attempt::First }
    }

    fn classify(
        &self,
        response: Result<EndpointResponse, SendFailure>,
        attempt: Attempt,
    ) -> Result<Receipt, DeliverError> {
        let endpoint = self.client.endpoint();
        let response = response.map_err(|failure| failure.into_deliver_error(endpoint.proxy_in_use()))?;

        let wants_certificate = self.client.connector.wants_certificate();
        response.classify(RequestContext {
            url: &endpoint.url,
            secrets: &self.client.secrets,
            attempt,
            wants_certificate,
        })
    }
}

impl fmt::Debug for HttpSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "HttpSink({})", self.client.endpoint().destination())
    }
}

/// Compiles the README's examples.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
