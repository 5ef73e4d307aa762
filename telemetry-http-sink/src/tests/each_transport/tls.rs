//! Tests for certificate validation and failed TLS handshakes.

use std::fs;

use telemetry_testkit::{Authority, Flaw};

use super::*;
use crate::Reached;

const UNKNOWN_CA: &str = "refused: the certificate is not signed by a trusted authority. Fix: add your private CA to the \
                       endpoint's CA file, or configure the server to send its full chain";

/// Sends a report to `collector` while trusting only `ca`, and asserts the result.
#[track_caller]
fn check_trusting(ca: &Authority, collector: &Collector, expected: &str) {
    let before = collector.received().len();
    let result = attempt(&endpoint(&collector.url()).ca_file(ca.file()));
    assert_eq!(result, expected);

    let expected_reports = if expected.starts_with("sent") { 1 } else { 0 };
    assert_eq!(collector.received().len() - before, expected_reports, "{expected}");
}

#[test]
fn invalid_server_certificates_prevent_sending() {
    let fix = "correct the URL, or add its host to the certificate's subjectAltName as DNS:NAME or IP:ADDRESS";
    let other_name = |names| format!("refused: the certificate is for {names}, not 127.0.0.1. Fix: {fix}");
    let ca = Authority::new().unwrap();

    for (flaw, expected) in [
        (Flaw::None, "sent: HTTP 200"),
        (Flaw::Expired, "refused: the certificate has expired. Fix: renew it"),
        (Flaw::NotYetValid, "refused: the certificate is not valid yet. Fix: check the clocks on both machines"),
        (Flaw::WrongName, &other_name("elsewhere.example")),
        (Flaw::NoName, &other_name("no host name")),
        (Flaw::SelfSigned, UNKNOWN_CA),
        (Flaw::MissingIntermediate, UNKNOWN_CA),
        (Flaw::TooLongChain, "refused: the certificate or its chain is invalid. Fix: issue a new server certificate"),
        (
            Flaw::OfAuthority,
            "refused: the certificate is a CA certificate (expected basicConstraints=CA:FALSE). Fix: issue a new \
             server certificate",
        ),
    ] {
        let collector = Collector::encrypted(ca.certificate(flaw).unwrap()).unwrap();
        check_trusting(&ca, &collector, expected);
    }
}

#[test]
fn recreated_ca_with_the_same_name_is_not_trusted() {
    let old = Authority::new().unwrap();
    let collector = Collector::encrypted(old.again().unwrap().certificate(Flaw::None).unwrap()).unwrap();
    let endpoint = endpoint(&collector.url()).ca_file(old.file());
    let result = attempt(&endpoint);
    assert!(
        result.contains("not signed by a trusted authority, but by a different one with the same name. "),
        "{result}"
    );
    assert!(result.contains(&endpoint.diagnose("Acme").unwrap_err().cause), "{result}");
}

#[test]
fn error_explains_that_the_server_requires_a_client_certificate() {
    let ca = Authority::new().unwrap();
    let certificate = ca.certificate(Flaw::None).unwrap().requiring_client_certificates(&ca).unwrap();
    let collector = Collector::encrypted(certificate).unwrap();
    let endpoint = endpoint(&collector.url()).ca_file(ca.file());

    assert_eq!(endpoint.reach_with(Client::new(&endpoint).unwrap()).unwrap(), Reached::WantsCertificate);
    let result = attempt(&endpoint);
    assert!(result.contains("a client certificate, which telemetry doesn't support"), "{result}");
    assert!(collector.received().is_empty());
}

#[test]
fn optional_client_certificate_is_not_blamed_for_other_errors() {
    let ca = Authority::new().unwrap();
    let certificate = ca.certificate(Flaw::None).unwrap().with_optional_client_certificates(&ca).unwrap();
    let collector = Collector::encrypted(certificate).unwrap();
    let endpoint = endpoint(&collector.url()).ca_file(ca.file());

    for (status, expected) in [
        (401, "refused: HTTP 401. Fix: put a valid token in the endpoint's header file"),
        (429, "busy: HTTP 429. Fix: check the server's log"),
        (502, "busy: HTTP 502. Fix: check the server's log"),
        // A server that requires a certificate can respond in the same way.
        (
            400,
            "refused: HTTP 400; the server asks for a client certificate, which telemetry doesn't support. Fix: if it \
             is required, make it optional; otherwise, check the server's log",
        ),
    ] {
        collector.answering_with(vec![Answer::status(status)]);
        assert_eq!(attempt(&endpoint), expected);
    }
}

#[test]
fn ca_file_is_reloaded_for_each_report() {
    let old = Authority::new().unwrap();
    let new = Authority::new().unwrap();
    let collector = Collector::encrypted(old.certificate(Flaw::None).unwrap()).unwrap();
    check_trusting(&old, &collector, "sent: HTTP 200");

    collector.use_certificate(new.certificate(Flaw::None).unwrap());
    check_trusting(&old, &collector, UNKNOWN_CA);

    fs::copy(new.file(), old.file()).unwrap();
    check_trusting(&old, &collector, "sent: HTTP 200");

    fs::write(old.file(), "hello").unwrap();
    let name = old.file().display();
    check_trusting(&old, &collector, &format!("not opened: the CA file {name} contains no PEM certificates"));
}

#[test]
fn failed_tls_handshake_never_falls_back_to_plaintext() {
    let ca = Authority::new().unwrap();
    let check = |steps: Vec<Step>, deadlines: Deadlines, expected: &str| {
        let listener = Listener::scripted(steps).unwrap();
        let address = endpoint(&listener.url().replace("http", "https")).ca_file(ca.file());
        assert_eq!(attempt_within(deadlines, &address), expected);
        assert!(!has_received_the_report(&listener), "{expected}");
    };

    let http = Step::Send(b"HTTP/1.1 200 OK\r\n\r\n".to_vec());
    check(
        vec![Step::ReadSome, http],
        LONG_DEADLINES,
        "refused: the server doesn't use TLS on this port. Fix: correct the port or enable TLS on the server",
    );

    let alert = Step::Send(b"\x15\x03\x03\0\x02\x02\x28".to_vec());
    let refused = "refused: the server offers no supported cipher, curve or key type (expected AES-GCM or ChaCha20; \
                   ECDHE with X25519, P-256 or P-384; and an RSA, P-256 or P-384 key). Fix: change the server's TLS settings";
    check(vec![Step::ReadSome, alert], LONG_DEADLINES, refused);

    let internal_error = Step::Send(b"\x15\x03\x03\0\x02\x02\x50".to_vec());
    let transient = "unreachable: the server rejected the TLS handshake. Fix: check the server's log";
    check(vec![Step::ReadSome, internal_error], LONG_DEADLINES, transient);

    check(vec![Step::ReadSome], LONG_DEADLINES, &broken_handshake("the server closed the connection"));
    check(vec![Step::ReadSome, Step::Wait], MEDIUM_CONNECTION, &broken_handshake("timed out"));
}
