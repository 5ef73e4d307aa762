//! Tests for `HttpEndpoint::diagnose`, which checks an endpoint without sending a report.
#![allow(clippy::unwrap_used, reason = "tests")]

use telemetry_http_sink::{HttpEndpoint, HttpProxy, Reached};
use telemetry_testkit::system_errors::connection_refused;
use telemetry_testkit::{Authority, Collector, Flaw, Listener, ReservedPort, Step};

const UNKNOWN_AUTHORITY: &str = "the certificate is not signed by a trusted authority";

#[track_caller]
fn error_of(endpoint: &HttpEndpoint) -> String {
    endpoint.diagnose("Acme").unwrap_err().to_string()
}

#[test]
fn diagnose_reports_connection_dns_and_tls_errors() {
    // Set a CA file, because this machine may have no root certificates.
    let ca = Authority::new().unwrap();
    let closed = ReservedPort::new().unwrap();
    let plain = Step::Send(b"HTTP/1.1 400 Bad Request\r\n\r\n".to_vec());
    let plain = Listener::scripted(vec![Step::ReadSome, plain]).unwrap();
    let encrypted = |url: String| url.replace("http:", "https:");
    let refused = connection_refused().to_string();

    for (url, expected) in [
        (closed.url(), refused.as_str()),
        (encrypted(closed.url()), refused.as_str()),
        // A label longer than 63 characters is invalid, so the lookup fails without a DNS query.
        (format!("https://{}.invalid/v1", "a".repeat(64)), "can't resolve the host name ("),
        (encrypted(plain.url()), "the server doesn't use TLS on this port"),
    ] {
        let error = error_of(&HttpEndpoint::parse(&url).unwrap().ca_file(ca.file()));
        assert!(error.starts_with(expected), "{url}: {error}");
    }
}

#[test]
fn diagnose_uses_the_configured_ca_and_header_files() {
    let known = Authority::new().unwrap();
    let other = Authority::new().unwrap();
    let collector = Collector::encrypted(known.certificate(Flaw::None).unwrap()).unwrap();
    let endpoint = HttpEndpoint::parse(&collector.url()).unwrap();

    assert_eq!(endpoint.clone().ca_file(known.file()).diagnose("Acme").unwrap().reached, Reached::Encrypted);

    let error = error_of(&endpoint.clone().ca_file(other.file()));
    assert!(error.starts_with(UNKNOWN_AUTHORITY), "{error}");

    let unnamed = Collector::encrypted(known.certificate(Flaw::NoName).unwrap()).unwrap();
    let error = error_of(&HttpEndpoint::parse(&unnamed.url()).unwrap().ca_file(known.file()));
    assert!(error.starts_with("the certificate ") && !error.starts_with(UNKNOWN_AUTHORITY), "{error}");

    let error = error_of(&endpoint.ca_file(known.file()).header_file("/nowhere"));
    assert!(error.starts_with("can't read the header file /nowhere"), "{error}");

    let methods: Vec<_> = collector.received().into_iter().map(|request| request.method).collect();
    assert_eq!(methods, ["GET"]);
}

#[test]
fn diagnose_names_an_unreachable_proxy_without_its_password() {
    let ca = Authority::new().unwrap();
    let closed = ReservedPort::new().unwrap();
    let proxy = HttpProxy::parse(&closed.url().replace("//", "//acme:s3cret@")).unwrap();
    let endpoint = HttpEndpoint::parse("https://telemetry.example.com/v1").unwrap().ca_file(ca.file());

    let error = error_of(&endpoint.proxy(proxy));

    let fix = "start the server, open the firewall or correct the URL";
    let refused = connection_refused();
    assert_eq!(error, format!("through the proxy {}: {refused}. Fix: {fix}", closed.url()));
}

#[test]
fn diagnose_returns_the_cause_and_fix_separately() {
    let ca = Authority::new().unwrap();
    let expired = Collector::encrypted(ca.certificate(Flaw::Expired).unwrap()).unwrap();
    let endpoint = HttpEndpoint::parse(&expired.url()).unwrap().ca_file(ca.file());

    let explanation = endpoint.diagnose("Acme").unwrap_err();

    assert_eq!(explanation.cause, "the certificate has expired");
    assert_eq!(explanation.fix, Some("renew it"));
}

#[test]
fn diagnose_fails_only_if_its_request_fails_permanently() {
    const HTTP2_SETTINGS: [u8; 9] = [0, 0, 0, 4, 0, 0, 0, 0, 0];
    let diagnose = |response| {
        let server = Listener::scripted(vec![Step::ReadSome, response, Step::ReadToEnd]).unwrap();
        HttpEndpoint::parse(&server.url()).unwrap().diagnose("Acme")
    };

    assert!(diagnose(Step::Send(HTTP2_SETTINGS.to_vec())).unwrap_err().cause.contains("not valid HTTP/1.1"));
    assert_eq!(diagnose(Step::HalfClose).unwrap().status, None);
}
