//! Tests for the `GET` request with which `HttpEndpoint::diagnose` probes an endpoint.

use telemetry_testkit::system_errors::connection_refused;
use telemetry_testkit::{Authority, Flaw};

use super::*;
use crate::ReceiverAnswer;

fn receiver_response(status: u16) -> Answer {
    Answer::status(status).with_header("telemetry-receiver", "1")
}

#[test]
fn diagnose_falls_back_to_v1_reports_after_a_404() {
    let collector = Collector::start().unwrap();
    collector.answering_with(vec![receiver_response(404), receiver_response(200)]);

    let diagnosis = endpoint(&format!("{}/usage?key=secret", collector.url())).diagnose("Acme").unwrap();
    assert_eq!(diagnosis.answer, ReceiverAnswer::Ready);

    let requests = collector.received();
    let paths: Vec<_> = requests.iter().map(|request| format!("{} {}", request.method, request.path)).collect();
    assert_eq!(paths, ["GET /usage?key=secret", "GET /v1/reports"]);

    let mut names: Vec<_> = requests[0].headers.iter().map(|(name, _)| name.as_str()).collect();
    names.sort_unstable();
    assert_eq!(names, ["accept", "ce-source", "content-type", "host", "user-agent"]);
}

#[test]
fn diagnose_returns_unknown_if_the_server_closes_the_connection() {
    let closing = Listener::scripted(vec![Step::ReadSome]).unwrap();
    assert_eq!(endpoint(&closing.url()).diagnose("Acme").unwrap().answer, ReceiverAnswer::Unknown);
}

#[test]
fn diagnose_fails_on_connection_and_certificate_errors() {
    let closed = ReservedPort::new().unwrap();
    let error = endpoint(&closed.url()).diagnose("Acme").unwrap_err();
    assert!(error.cause.starts_with(&connection_refused().to_string()), "{error}");

    let ca = Authority::new().unwrap();
    let expired = Collector::encrypted(ca.certificate(Flaw::Expired).unwrap()).unwrap();
    let error = endpoint(&expired.url()).ca_file(ca.file()).diagnose("Acme").unwrap_err();
    assert_eq!(error.cause, "the certificate has expired");
}
