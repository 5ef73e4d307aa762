//! Tests for `HttpEndpoint::ask`, which probes an endpoint with a `GET` request.

use telemetry_testkit::{Authority, Flaw};

use super::*;
use crate::{ReachError, ReceiverAnswer};

fn receiver_response(status: u16) -> Answer {
    Answer::status(status).with_header("telemetry-receiver", "1")
}

#[test]
fn ask_falls_back_to_v1_reports_after_a_404() {
    let collector = Collector::start().unwrap();
    collector.answering_with(vec![receiver_response(404), receiver_response(200)]);

    let answer = endpoint(&format!("{}/usage?key=secret", collector.url())).ask_as("Acme");
    assert_eq!(answer, Ok(ReceiverAnswer::Ready));

    let requests = collector.received();
    let paths: Vec<_> = requests.iter().map(|request| format!("{} {}", request.method, request.path)).collect();
    assert_eq!(paths, ["GET /usage?key=secret", "GET /v1/reports"]);

    let mut names: Vec<_> = requests[0].headers.iter().map(|(name, _)| name.as_str()).collect();
    names.sort_unstable();
    assert_eq!(names, ["accept", "ce-source", "content-type", "host", "user-agent"]);
}

#[test]
fn ask_returns_unknown_if_the_server_closes_the_connection() {
    let closing = Listener::scripted(vec![Step::ReadSome]).unwrap();
    assert_eq!(endpoint(&closing.url()).ask(), Ok(ReceiverAnswer::Unknown));
}

#[test]
fn ask_fails_on_connection_and_certificate_errors() {
    let closed = ReservedPort::new().unwrap();
    let error = endpoint(&closed.url()).ask().unwrap_err();
    assert!(matches!(error, ReachError::Unconnected(_)), "{error:?}");

    let ca = Authority::new().unwrap();
    let expired = Collector::encrypted(ca.certificate(Flaw::Expired).unwrap()).unwrap();
    let error = endpoint(&expired.url()).ca_file(ca.file()).ask().unwrap_err();
    assert!(matches!(error, ReachError::Untrusted(_)), "{error:?}");
}
