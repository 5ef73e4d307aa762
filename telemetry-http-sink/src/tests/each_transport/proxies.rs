//! Tests of proxies and header files.

use std::fs;
use std::net::SocketAddr;

use telemetry_testkit::{Authority, Flaw, Proxy};
use tempfile::NamedTempFile;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};

use super::*;
use crate::HttpProxy;

fn encrypted() -> (Authority, Collector) {
    let ca = Authority::new().unwrap();
    let collector = Collector::encrypted(ca.certificate(Flaw::None).unwrap()).unwrap();
    (ca, collector)
}

/// Sends a report through a scripted proxy, and asserts the result and what the proxy received.
#[track_caller]
fn check(steps: Vec<Step>, deadlines: Deadlines, expected: &str) {
    let (ca, collector) = encrypted();
    let collector_address = collector.url().replace("https://", "");
    let headers = NamedTempFile::new().unwrap();
    fs::write(&headers, "Authorization: Bearer of the endpoint\n").unwrap();

    let proxy = Listener::scripted(steps).unwrap();
    let proxy_with_login = HttpProxy::parse(&proxy.url().replace("//", "//acme:s3cret%40home@")).unwrap();
    let endpoint = endpoint(&collector.url()).ca_file(ca.file()).header_file(headers.path());

    let result = attempt_within(deadlines, &endpoint.proxy(proxy_with_login));
    assert_eq!(result, expected.replace("PROXY", &proxy.url()).replace("ENDPOINT", &collector_address));
    assert!(!has_received_the_report(&proxy), "{expected}");
    assert_eq!(collector.connections(), 0, "{expected}");

    // Compare only the `CONNECT` request. Anything after it is TLS traffic for the endpoint.
    let request = String::from_utf8_lossy_owned(proxy.first_bytes().concat());
    let expected_request = format!(
        "CONNECT {collector_address} HTTP/1.1\r\nhost: {collector_address}\r\n{USER_AGENT}\r\n{PROXY_AUTHORIZATION}\r\n\r\n"
    );
    assert!(request.is_empty() || request.starts_with(&expected_request), "{request} instead of {expected_request}");
}

const USER_AGENT: &str = concat!("user-agent: telemetry-http-sink/", env!("CARGO_PKG_VERSION"));
/// The credentials are `acme:s3cret@home` in base64.
const PROXY_AUTHORIZATION: &str = "proxy-authorization: Basic YWNtZTpzM2NyZXRAaG9tZQ==";

#[test]
fn proxy_errors_do_not_leak_the_password() {
    check(
        vec![Step::Read, Step::Wait],
        MEDIUM_CONNECTION,
        "unreachable: through the proxy PROXY: timed out. Fix: check the proxy's log",
    );

    let closing = [hostile::answer("HTTP/1.1 200 OK\r\n\r\n"), vec![Step::ReadSome]].concat();
    let closed = "unreachable: through the proxy PROXY: the server closed the connection. Fix: check the";
    check(closing, LONG_DEADLINES, &format!("{closed} server's log"));
    check(vec![Step::Read], LONG_DEADLINES, &format!("{closed} proxy's log"));
}

#[test]
fn rejected_tunnels_are_reported_as_proxy_errors() {
    for (status, expected) in [
        (
            "407",
            "refused: PROXY: the proxy rejected the credentials (HTTP 407). Fix: correct the user name and password \
             in the proxy URL",
        ),
        (
            "403",
            "refused: PROXY: the proxy doesn't allow connections to ENDPOINT (HTTP 403). Fix: add the endpoint to the \
             proxy's allowlist",
        ),
        (
            "405",
            "refused: PROXY: the proxy refused to open a tunnel to ENDPOINT (HTTP 405). Fix: check that the proxy URL \
             points to an HTTP proxy",
        ),
        ("503", "unreachable: PROXY: the proxy can't reach ENDPOINT (HTTP 503). Fix: check the proxy's log"),
    ] {
        check(hostile::status(status, ""), LONG_DEADLINES, &expected.replace("PROXY", "through the proxy PROXY"));
    }
}

#[test]
fn password_is_blamed_only_if_the_proxy_offers_basic_authentication() {
    let unsupported = "doesn't offer Basic authentication, the only kind that telemetry supports (HTTP 407). Fix: enable \
                       Basic authentication on the proxy, or let it allow the endpoint without a login";
    let rejected = "rejected the credentials (HTTP 407). Fix: correct the user name and password in the proxy URL";

    for (challenges, expected) in [
        ("Negotiate, NTLM", unsupported),
        ("Digest realm=\"basic\"", unsupported),
        ("NTLM, BASIC realm=\"corp\"", rejected),
        ("NTLM\r\nProxy-Authenticate: Basic realm=\"corp\"", rejected),
    ] {
        let response = hostile::status("407", &format!("Proxy-Authenticate: {challenges}\r\n"));
        check(response, LONG_DEADLINES, &format!("refused: through the proxy PROXY: the proxy {expected}"));
    }
}

#[test]
fn proxy_is_used_only_for_https_endpoints() {
    let (ca, encrypted_collector) = encrypted();
    let unencrypted_collector = Collector::start().unwrap();
    let proxy = Proxy::start().unwrap();

    for collector in [&unencrypted_collector, &encrypted_collector] {
        let endpoint = endpoint(&collector.url()).ca_file(ca.file());
        assert_eq!(attempt(&endpoint.proxy(HttpProxy::parse(&proxy.url()).unwrap())), "sent: HTTP 200");

        let request = collector.received().remove(0);
        assert_eq!(request.body, BODY.as_bytes());
        assert_eq!(request.header("proxy-authorization"), None);
    }

    // The unencrypted report went straight to its collector.
    let encrypted_address = encrypted_collector.url().replace("https://", "");
    assert_eq!(proxy.asked(), [format!("CONNECT {encrypted_address} HTTP/1.1")]);
}

#[test]
fn report_arrives_through_a_proxy_that_needs_five_seconds() {
    let (ca, collector) = encrypted();
    let proxy = Proxy::start().unwrap();
    let proxy_address = proxy.url().replace("http://", "").parse::<SocketAddr>().unwrap();

    with_frozen_clock(async {
        let slow_proxy = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let slow_proxy_url = HttpProxy::parse(&slow_proxy.local_addr().unwrap().to_string()).unwrap();
        tokio::spawn(async move {
            let (mut stream, _) = slow_proxy.accept().await?;
            tokio::time::advance(Duration::from_secs(5)).await;
            copy_bidirectional(&mut stream, &mut TcpStream::connect(proxy_address).await?).await
        });
        let endpoint = endpoint(&collector.url()).ca_file(ca.file()).proxy(slow_proxy_url);

        let response = Client::new(&endpoint).unwrap().get(endpoint.url).await;

        assert_eq!(response.unwrap().status(), 200);
    });
}

#[test]
fn header_file_is_reloaded_for_each_report() {
    let collector = Collector::start().unwrap();
    let file = NamedTempFile::new().unwrap();
    let endpoint = endpoint(&collector.url()).header_file(file.path());

    for token in ["Bearer one", "Bearer two"] {
        fs::write(&file, format!("Authorization: {token}\nX-Tenant: acme\n")).unwrap();
        assert_eq!(attempt(&endpoint), "sent: HTTP 200");
        let request = collector.received().pop().unwrap();
        assert_eq!(request.header("authorization"), Some(token));
        assert_eq!(request.header("x-tenant"), Some("acme"));
    }

    fs::write(&file, "s3cret").unwrap();
    let invalid = "expected a header on line 1, such as `Authorization: Bearer TOKEN`";
    assert_eq!(attempt(&endpoint), format!("not opened: invalid header file {}: {invalid}", file.path().display()));
    assert_eq!(collector.received().len(), 2);
}

#[test]
fn debug_hides_secrets() {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, "Authorization: Bearer s3cret\n").unwrap();
    let proxy = HttpProxy::parse("http://s3cret:s3cret@127.0.0.1:1").unwrap();
    let endpoint = endpoint("https://127.0.0.1:1/s3cret?s3cret").header_file(file.path()).proxy(proxy);
    let sink = HttpSink::new(Client::new(&endpoint.ca_file(Authority::new().unwrap().file())).unwrap());

    let endpoint = sink.client.endpoint();
    let shown = format!("{sink:?} {endpoint:?} {endpoint:#?} {:?}", endpoint.proxy_in_use());
    assert!(!shown.contains("s3cret"), "{shown}");
}
