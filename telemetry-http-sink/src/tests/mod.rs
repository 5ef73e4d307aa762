//! Tests the sink over real sockets. `cargo test --workspace` covers both transports, because the agent enables the
//! `own-reqwest` feature.
#![allow(clippy::duplicate_mod, reason = "each transport has its own copy of the same tests")]

mod every_client;
mod host;
#[cfg(feature = "reqwest")]
mod host_client;
mod secrets;
mod startup;

#[path = "."]
mod with_hyper {
    use super::*;

    const TRANSPORT: ClientChoice = ClientChoice::Hyper;
    mod each_transport;
}

#[cfg(feature = "own-reqwest")]
#[path = "."]
mod with_reqwest {
    use super::*;

    const TRANSPORT: ClientChoice = ClientChoice::OwnReqwest;
    mod each_transport;

    #[test]
    fn built_in_reqwest_client_is_the_default_transport() {
        assert!(HttpEndpoint::parse("https://telemetry.example.com").unwrap().client_choice == TRANSPORT);
    }
}

use std::time::Duration;

use telemetry_core::{DeliverError, Identifier};
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;

use crate::client::Client;
use crate::client_choice::ClientChoice;
use crate::cloud_event::CloudEvent;
use crate::response::Attempt;
use crate::{Explanation, HttpEndpoint, HttpSink};

const BODY: &str = "{\n  \"uptime\": \"00:01:11\"\n}";

/// The timeout for steps that should finish. It is below the operating system's own 30 s connect timeout.
const LONG_TIMEOUT: Duration = Duration::from_secs(20);
/// The timeout for steps that are expected to hang. It is short, because the test has to wait for it. If an earlier
/// step must finish first, such as the TCP connection, a busy machine needs [`MEDIUM_TIMEOUT`] instead.
const SHORT_TIMEOUT: Duration = Duration::from_millis(300);
const MEDIUM_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Clone, Copy)]
struct Deadlines {
    /// The connect timeout, which the sink enforces.
    connection: Duration,
    /// The timeout for the whole attempt, which the core enforces in production.
    attempt: Duration,
}

const LONG_DEADLINES: Deadlines = Deadlines { connection: LONG_TIMEOUT, attempt: LONG_TIMEOUT };
const MEDIUM_CONNECTION: Deadlines = Deadlines { connection: MEDIUM_TIMEOUT, attempt: LONG_TIMEOUT };
const SHORT_CONNECTION: Deadlines = Deadlines { connection: SHORT_TIMEOUT, attempt: LONG_TIMEOUT };
const SHORT_ATTEMPT: Deadlines = Deadlines { connection: LONG_TIMEOUT, attempt: SHORT_TIMEOUT };
/// Cancels the attempt, but leaves it time to connect first.
const CONNECTED_ATTEMPT: Deadlines = Deadlines { connection: LONG_TIMEOUT, attempt: MEDIUM_TIMEOUT };

const NOT_HTTP: &str = "the response is not valid HTTP/1.1, or its headers are too large";

/// The fix that is suggested when a connection fails.
const CONNECT_FIX: &str = ". Fix: start the server, open the firewall or correct the URL";

/// What [`attempt`] returns if the whole attempt times out, as when the core cancels it.
const CANCELLED: &str = "cut off";

fn endpoint_with(transport: ClientChoice, url: &str) -> HttpEndpoint {
    let mut endpoint = HttpEndpoint::parse(url).unwrap();
    endpoint.client_choice = transport;
    endpoint
}

/// Returns a host's client builder that ignores this machine's proxy variables and root certificates.
#[cfg(feature = "reqwest")]
fn client_builder() -> reqwest::ClientBuilder {
    // `reqwest` requires the host to install a crypto provider.
    #[allow(deprecated, reason = "tests need no post-quantum key exchange, which `ring` lacks")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    reqwest::Client::builder().no_proxy().tls_certs_only([])
}

/// Sends a report once, and returns the result as text.
fn attempt(endpoint: &HttpEndpoint) -> String {
    attempt_within(LONG_DEADLINES, endpoint)
}

fn attempt_within(deadlines: Deadlines, endpoint: &HttpEndpoint) -> String {
    let mut client = Client::new(endpoint);
    if let Ok(client) = &mut client {
        client.connector.timeout = deadlines.connection;
    }
    attempt_by(client, deadlines.attempt, BODY)
}

fn attempt_by(client: Result<Client, Explanation>, deadline: Duration, body: &str) -> String {
    let client = match client {
        Ok(client) => client,
        Err(error) => return format!("not opened: {error}"),
    };
    let sink = HttpSink::new(client);
    let event = CloudEvent { data: body, id: Identifier::from(7), product: "Acme Server", data_schema: "urn:acme" };

    let runtime = runtime();
    let response = runtime.block_on(async { timeout(deadline, sink.client.post(&event)).await });
    runtime.shutdown_background();
    let Ok(response) = response else { return CANCELLED.to_owned() };

    match sink.classify(response, Attempt::First) {
        Ok(receipt) => format!("sent: {receipt}"),
        Err(DeliverError::Unreachable(reason)) => format!("unreachable: {reason}"),
        Err(DeliverError::Unanswered(reason)) => format!("unanswered: {reason}"),
        Err(DeliverError::Refused(reason)) => format!("refused: {reason}"),
        Err(DeliverError::Gone(reason)) => format!("gone: {reason}"),
        Err(DeliverError::TooLarge(reason)) => format!("too large: {reason}"),
        Err(DeliverError::Busy { reason, retry_after: None }) => format!("busy: {reason}"),
        Err(DeliverError::Busy { reason, retry_after: Some(wait) }) => {
            format!("busy for {} s: {reason}", wait.as_secs())
        }
        Err(other) => format!("{other:?}"),
    }
}

/// Runs `test` with a client for a working receiver, whose name resolves only after a silent name server's 5 s.
pub(crate) fn with_silent_name_server(transport: ClientChoice, test: impl AsyncFnOnce(Client)) {
    let ca = telemetry_testkit::Authority::new().unwrap();
    let certificate = ca.certificate(telemetry_testkit::Flaw::None).unwrap();
    let collector = telemetry_testkit::Collector::encrypted(certificate).unwrap();

    let mut endpoint = endpoint_with(transport, &collector.url()).ca_file(ca.file());
    endpoint.url.set_host(Some("db.example.com")).unwrap();
    let mut client = Client::new(&endpoint).unwrap();
    client.connector.lookup = |_| {
        Box::pin(async {
            tokio::time::advance(Duration::from_millis(5100)).await;
            // A timeout takes effect only if the lookup is still pending when it is next polled.
            tokio::task::yield_now().await;
            Ok(vec![[127, 0, 0, 1].into()])
        })
    };

    with_frozen_clock(test(client));
}

/// Runs `test` with a clock that moves only when the test advances it.
pub(crate) fn with_frozen_clock(test: impl Future<Output = ()>) {
    runtime().block_on(async {
        // A blocking task keeps the paused clock from skipping ahead while the test waits for a socket.
        tokio::time::pause();
        let (_running, ended) = std::sync::mpsc::channel::<()>();
        tokio::task::spawn_blocking(move || ended.recv_timeout(Duration::from_mins(2)));

        test.await;
    });
}

/// Creates a single-threaded runtime, like the one on the telemetry thread.
fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}
