//! Sends reports with an async client, `reqwest` 0.12, on the server's own runtime.

use std::error::Error;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use reqwest::redirect::Policy;
use reqwest::{ClientBuilder, Url};
use telemetry_core::testing::{PRODUCT, without_waits};
use telemetry_core::{Builder, DeliverError, Destination, EnvVars, Outcome, Telemetry};
use tokio::runtime::Handle;

fn with_reqwest(telemetry: Builder, client: ClientBuilder, endpoint: &str) -> Result<Builder, Box<dyn Error>> {
    let url = Url::parse(endpoint)?;
    let destination = destination(&url).ok_or("expected an HTTPS URL, or an HTTP URL on this machine")?;
    let client = client.timeout(Duration::from_secs(8)).redirect(Policy::none()).build()?;
    let runtime = Handle::current();

    Ok(telemetry.send_to(destination, move |body, key| {
        let request = client.post(url.clone()).header("Content-Type", "application/json");
        let request = request.header("Idempotency-Key", key.to_string()).body(body.to_owned());
        let response = runtime.block_on(runtime.spawn(async { request.send().await }))?;

        match response.map_err(reqwest::Error::without_url)?.status().as_u16() {
            200..=299 => Ok(()),
            status @ (408 | 429 | 500..) => Err(format!("HTTP {status}").into()),
            status => Err(DeliverError::Refused(format!("HTTP {status}").into()).into()),
        }
    }))
}

fn destination(url: &Url) -> Option<Destination> {
    let (host, port) = (url.host_str()?, url.port_or_known_default()?);
    match url.scheme() {
        "https" => Some(Destination::new("https", host, port)),
        "http" => Some(Destination::new("http", host, port)).filter(Destination::is_loopback),
        _ => None,
    }
}

const REPORT: &str = "{\n  \"version\": \"2.1.0\"\n}";

/// Starts an endpoint that always writes `response`. Returns its URL, and a channel with the body of each request.
fn endpoint(response: &'static str) -> (String, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/v1/reports?token=secret", listener.local_addr().unwrap());
    let (sender, bodies) = channel();

    std::thread::spawn(move || {
        for connection in listener.incoming() {
            let mut connection = BufReader::new(connection.unwrap());
            let _headers = (&mut connection).lines().find(|line| line.as_ref().unwrap().is_empty());
            let mut body = vec![0; REPORT.len()];
            connection.read_exact(&mut body).unwrap();

            sender.send(String::from_utf8(body).unwrap()).unwrap();
            connection.get_mut().write_all(response.as_bytes()).unwrap();
        }
    });
    (url, bodies)
}

fn host(url: &str) -> Builder {
    let not_opted_out = EnvVars::from([("DO_NOT_TRACK", "0")]);
    let telemetry = Telemetry::builder(PRODUCT).version("2.1.0").env_vars(not_opted_out).log_to(|_| Ok(()));
    with_reqwest(without_waits(telemetry), ClientBuilder::new().no_proxy(), url).unwrap()
}

/// Makes one report, and returns its outcome and the bodies that arrived.
async fn report(response: &'static str) -> (Outcome, Vec<String>) {
    let (url, bodies) = endpoint(response);
    let telemetry = host(&url).start();

    let outcome = telemetry.report_now().await;
    (outcome, bodies.try_iter().collect())
}

#[tokio::test]
async fn a_report_is_sent_on_a_single_threaded_runtime() {
    let (outcome, bodies) = report("HTTP/1.0 202 Accepted\r\n\r\n").await;

    assert!(outcome.is_delivered(), "{outcome}");
    assert_eq!(bodies, [REPORT]);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_transient_errors_are_retried_and_none_shows_the_url() {
    let attempts_by_response = [
        ("HTTP/1.0 400 Bad Request\r\n\r\n", 1),
        ("HTTP/1.0 307 Temporary Redirect\r\nLocation: /elsewhere\r\n\r\n", 1),
        ("HTTP/1.0 503 Service Unavailable\r\n\r\n", 3),
        ("", 3),
    ];

    for (response, attempts) in attempts_by_response {
        let (outcome, bodies) = report(response).await;

        assert!(!outcome.is_delivered(), "{outcome}");
        assert_eq!(bodies.len(), attempts, "{outcome}");
        assert!(!outcome.to_string().contains("secret"), "{outcome}");
    }
}

#[test]
fn a_runtime_that_has_shut_down_causes_an_error_and_no_panic() {
    let (url, _bodies) = endpoint("");
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let telemetry = runtime.block_on(async { host(&url).start() });
    drop(runtime);

    let outcome = telemetry.report_now().wait(Duration::from_secs(60)).unwrap();
    assert!(outcome.to_string().contains("cancelled"), "{outcome}");
}
