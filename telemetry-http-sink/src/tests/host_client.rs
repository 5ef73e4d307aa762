//! Tests for sending through a `reqwest` client that the host supplies.

use std::fs;

use telemetry_testkit::{Authority, Collector, Flaw, Listener, ReservedPort, Step};

use super::host::report;
use super::{attempt, client_builder};
use crate::{HttpEndpoint, HttpProxy, Reached, ReceiverAnswer};

fn endpoint(url: &str, builder: reqwest::ClientBuilder) -> HttpEndpoint {
    HttpEndpoint::parse(url).unwrap().client(builder)
}

#[test]
fn host_client_sends_the_same_request_as_the_built_in_client() {
    let collector = Collector::start().unwrap();

    let by_own_client = report(HttpEndpoint::parse(&collector.url()).unwrap());
    let by_host = report(endpoint(&collector.url(), client_builder().user_agent("of the host")));
    assert_eq!(by_host.outcome, by_own_client.outcome);

    let [mut own_request, mut hosts_request] = <[_; 2]>::try_from(collector.received()).unwrap();
    assert_eq!(String::from_utf8(hosts_request.body).unwrap(), by_host.logged);

    // Ignore the idempotency key, which differs for each report.
    for headers in [&mut own_request.headers, &mut hosts_request.headers] {
        headers.retain(|(name, _)| !matches!(name.as_str(), "idempotency-key" | "ce-id"));
        headers.sort();
    }
    assert_eq!(hosts_request.headers, own_request.headers);
}

#[test]
fn unencrypted_reports_bypass_the_host_client_proxy() {
    let collector = Collector::start().unwrap();
    let proxy = Listener::start().unwrap();
    let builder = client_builder().proxy(reqwest::Proxy::all(proxy.url()).unwrap());

    let outcome = report(endpoint(&collector.url(), builder)).outcome;

    assert!(outcome.ends_with("HTTP 200"), "{outcome}");
    assert_eq!(proxy.connections(), 0);
}

#[test]
fn host_client_errors_match_the_built_in_client() {
    let closed = ReservedPort::new().unwrap();
    let closing = Listener::scripted(vec![Step::ReadSome]).unwrap();
    let greeting = Step::Send(b"220 mail.example.com ready\r\n".to_vec());
    let other_protocol = Listener::scripted(vec![Step::ReadSome, greeting]).unwrap();

    for url in [closed.url(), closing.url(), other_protocol.url()] {
        let by_own_client = report(HttpEndpoint::parse(&url).unwrap());
        let by_host = report(endpoint(&url, client_builder()));
        assert_eq!(by_host.outcome, by_own_client.outcome);
    }

    let ca = Authority::new().unwrap();
    let expired = Collector::encrypted(ca.certificate(Flaw::Expired).unwrap()).unwrap();
    let trusted = reqwest::Certificate::from_pem(&fs::read(ca.file()).unwrap()).unwrap();
    let outcome = report(endpoint(&expired.url(), client_builder().tls_certs_only([trusted]))).outcome;
    assert!(outcome.ends_with(": the certificate has expired. Fix: renew it"), "{outcome}");
}

#[test]
fn sink_opens_no_connections_of_its_own_with_a_host_client() {
    let listener = Listener::start().unwrap();
    let endpoint = endpoint(&listener.url().replace("http:", "https:"), client_builder());

    let diagnosis = endpoint.diagnose("Acme").unwrap();
    assert_eq!(diagnosis.reached, Reached::HostClient);
    assert_eq!(diagnosis.answer, ReceiverAnswer::Unknown);

    let proxied = endpoint.proxy(HttpProxy::parse(&listener.url()).unwrap());
    assert!(report(proxied).outcome.ends_with("the application's HTTP client. Fix: configure them on that client"));
    assert_eq!(listener.connections(), 0);
}

#[test]
fn host_client_reports_dns_failures() {
    use reqwest::dns::{Name, Resolve, Resolving};

    struct Unknown;
    impl Resolve for Unknown {
        fn resolve(&self, _: Name) -> Resolving {
            Box::pin(async { Err("no such name".into()) })
        }
    }

    let builder = client_builder().dns_resolver(std::sync::Arc::new(Unknown));

    let result = attempt(&endpoint("https://telemetry.example.com", builder));
    assert!(result.starts_with("unreachable: can't resolve the host name (no such name). "), "{result}");
}
