//! Tests the error messages for a node that can't be read.

use std::fs;

use telemetry_testkit::system_errors::file_not_found;
use telemetry_testkit::{Authority, Certificate, Flaw, Listener, Rerun, ReservedPort, Step};

use super::*;

const UNTRUSTED_CA: &str = "the node's certificate is not signed by a CA in the CA file";

/// Asserts that the node's fields are omitted with `cause`, and that its read error displays as `detailed`.
#[track_caller]
fn check_unreadable(node: Node, cause: &str, detailed: &str) {
    let node = Arc::new(node);
    let absent = format!("absent: {cause}");

    check(&report_shared(&node), &[("version", &absent), ("uptime", &absent)]);
    assert_eq!(node.read_error().unwrap().to_string(), detailed);
}

fn encrypted(certificate: Certificate) -> SimulatedNode {
    loaded().secured().encrypted(certificate).start().unwrap()
}

fn trusting(ca: &Authority, node: &SimulatedNode) -> Node {
    as_admin(node).trusting(crate::Authority::of_file(ca.file()).unwrap())
}

#[test]
fn invalid_node_certificates_prevent_all_requests() {
    let ca = Authority::new().unwrap();
    let unsigned = format!("the node's certificate is not signed by a CA in {}", ca.file().display());
    let expired = "the node's certificate has expired";
    let early = "the node's certificate is not valid yet";
    let other_name = "the node's certificate doesn't match its host name";
    let invalid = "the node's certificate is invalid";

    for (flaw, cause, detailed) in [
        (Flaw::WrongName, other_name, "the node's certificate is for elsewhere.example, not 127.0.0.1"),
        (Flaw::NoName, other_name, "the node's certificate is for no host name, not 127.0.0.1"),
        (Flaw::Expired, expired, expired),
        (Flaw::NotYetValid, early, early),
        (Flaw::SelfSigned, UNTRUSTED_CA, &unsigned),
        (Flaw::MissingIntermediate, UNTRUSTED_CA, &unsigned),
        (Flaw::TooLongChain, invalid, "the certificate or its chain is invalid"),
        (Flaw::OfAuthority, invalid, "the certificate is a CA certificate (expected basicConstraints=CA:FALSE)"),
    ] {
        let node = encrypted(ca.certificate(flaw).unwrap());

        check_unreadable(trusting(&ca, &node), cause, detailed);
        assert!(node.requests().is_empty(), "{flaw:?}");
    }
}

#[test]
fn recreated_ca_with_the_same_name_is_not_trusted() {
    let ca = Authority::new().unwrap();
    let node = encrypted(ca.again().unwrap().certificate(Flaw::None).unwrap());

    let detailed = format!("the node's certificate is not signed by a CA in {}", ca.file().display());
    check_unreadable(trusting(&ca, &node), UNTRUSTED_CA, &detailed);
}

#[test]
fn system_roots_apply_only_without_a_ca_file() {
    // Provide the system's root certificates, because this machine may have none.
    if !Rerun::is_child() {
        let system_ca = Authority::new().unwrap();
        Rerun::this_test().variable("SSL_CERT_FILE", system_ca.file()).run();
        return;
    }

    let signer = Authority::new().unwrap();
    let node = encrypted(signer.certificate(Flaw::None).unwrap());

    let cause = "the node's certificate is not signed by a CA that this system trusts";
    check_unreadable(as_admin(&node), cause, cause);

    fs::copy(signer.file(), std::env::var_os("SSL_CERT_FILE").unwrap()).unwrap();
    check(&report(as_admin(&node)), &[("version", "\"23.10.0.0\"")]);
    check(&report(trusting(&Authority::new().unwrap(), &node)), &[("version", &format!("absent: {UNTRUSTED_CA}"))]);
}

#[test]
fn ca_file_is_reloaded_for_each_report() {
    let trusted = Authority::new().unwrap();
    let signer = Authority::new().unwrap();
    let simulated = encrypted(signer.certificate(Flaw::None).unwrap());
    let node = Arc::new(trusting(&trusted, &simulated));
    check(&report_shared(&node), &[("version", &format!("absent: {UNTRUSTED_CA}"))]);

    fs::copy(signer.file(), trusted.file()).unwrap();
    check(&report_shared(&node), &[("version", "\"23.10.0.0\"")]);

    fs::write(trusted.file(), "").unwrap();
    check(&report_shared(&node), &[("version", "absent: the node's CA file has no usable certificates")]);
}

#[test]
fn empty_or_missing_ca_file_is_rejected_up_front() {
    let empty = tempfile::NamedTempFile::new().unwrap();
    let error = crate::Authority::of_file(empty.path()).unwrap_err().to_string();
    assert!(error.ends_with("contains no PEM certificates"), "{error}");

    let error = crate::Authority::of_file("/none".as_ref()).unwrap_err().to_string();
    assert_eq!(error, format!("can't read the CA file /none: {}", file_not_found()));
}

#[test]
fn http_and_https_mismatches_are_diagnosed() {
    let use_https = "the node uses TLS, but its URL starts with http://";
    let with_tls = encrypted(Authority::new().unwrap().certificate(Flaw::None).unwrap());
    check_unreadable(at(&with_tls.url().replace("https", "http")), use_https, use_https);

    // Simulate a TLS reverse proxy: it responds to plain HTTP with 400, and to the TLS probe with an alert.
    let bad_request = b"HTTP/1.1 400 Bad Request\r\ncontent-length: 0\r\n\r\n".to_vec();
    let alert = vec![21, 3, 3, 0, 2, 2, 40];
    let web_server = Listener::scripted(vec![
        vec![Step::Read, Step::Send(bad_request)],
        vec![Step::ReadSome, Step::Send(alert), Step::ReadToEnd],
    ]);
    check_unreadable(at(&web_server.unwrap().url()), use_https, use_https);

    let use_http = "the node doesn't use TLS, but its URL starts with https://";
    let without_tls = loaded().start().unwrap();
    let ca = Authority::new().unwrap();
    let node = at(&without_tls.url().replace("http", "https")).trusting(crate::Authority::of_file(ca.file()).unwrap());
    check_unreadable(node, use_http, use_http);
}

#[test]
#[cfg(unix)]
fn missing_socket_and_non_socket_path_have_distinct_errors() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("eventstore.sock");
    let url = format!("unix:{}", path.display());

    let missing = "the node's socket doesn't exist";
    let fix = "it requires `EnableUnixSocket: true` and an on-disk database";
    check_unreadable(at(&url), missing, &format!("{missing}; {fix}"));

    fs::write(&path, "").unwrap();
    let no_socket = "the node's socket path is not a socket";
    check_unreadable(at(&url), no_socket, no_socket);
}

#[test]
fn refused_connection_and_dns_failure_have_distinct_errors() {
    let refused = "the connection to the node was refused";
    check_unreadable(at(&ReservedPort::new().unwrap().url()), refused, "connection refused");

    // A label longer than 63 characters is invalid, so the lookup fails without a DNS query.
    let unknown = report(at(&format!("http://{}.invalid:1", "a".repeat(64))));
    check(&unknown, &[("version", "absent: can't resolve the node's host name")]);
}

#[test]
fn wrong_credentials_are_sent_only_once_per_report() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("password.txt");
    fs::write(&path, "changeit").unwrap();
    let simulated = loaded().secured().start().unwrap();
    let node = Arc::new(at(&simulated.url()).read_as(Credentials::of_file("admin", &path).unwrap()));
    check(&report_shared(&node), &[("version", "\"23.10.0.0\"")]);
    let requests_before = simulated.requests().len();

    fs::write(&path, "wrong").unwrap();
    check(&report_shared(&node), &[("version", "absent: the node rejected the credentials")]);
    assert_eq!(simulated.requests().len(), requests_before + 1);

    fs::remove_file(&path).unwrap();
    check(&report_shared(&node), &[("version", "absent: can't read the password file")]);
    assert_eq!(simulated.requests().len(), requests_before + 1);

    let error = node.read_error().unwrap().to_string();
    assert!(error.contains(path.to_str().unwrap()), "{error}");
    assert!(error.contains(&file_not_found().to_string()), "{error}");
}

#[test]
fn file_errors_keep_their_cause_after_a_long_path() {
    // Each `é` is escaped to six characters, so the second path alone exceeds the length of a log line.
    for name in ["x".repeat(100), "é".repeat(100)] {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join(&name).join(&name);
        let [password_file, ca_file] = ["password.txt", "ca.pem"].map(|name| directory.join(name));
        fs::create_dir_all(&directory).unwrap();
        fs::write(&password_file, "changeit").unwrap();
        fs::copy(Authority::new().unwrap().file(), &ca_file).unwrap();

        let closed = ReservedPort::new().unwrap();
        let with_password = at(&closed.url()).read_as(Credentials::of_file("admin", &password_file).unwrap());
        let with_ca = at(&closed.url().replace("http", "https")).trusting(crate::Authority::of_file(&ca_file).unwrap());
        fs::remove_file(password_file).unwrap();
        fs::remove_file(ca_file).unwrap();

        for (node, file) in [(with_password, "password.txt"), (with_ca, "ca.pem")] {
            let node = Arc::new(node);
            report_shared(&node);

            let error = node.read_error().unwrap().to_string();
            assert!(error.ends_with(&format!("{file}: {}", file_not_found())), "{error}");
        }
    }
}

#[test]
fn read_error_describes_a_failed_info_request() {
    let read_error = |timeouts, info| {
        let simulated = loaded().answering("/info", info).start().unwrap();
        let node = Arc::new(within(timeouts, at(&simulated.url())));
        report_shared(&node);
        node.read_error().map(|error| error.to_string())
    };

    assert_eq!(read_error(PATIENT, Answer::status(500)).unwrap(), "/info returned HTTP 500");
    assert_eq!(
        read_error(PATIENT, Answer::status(302)).unwrap(),
        "/info returned HTTP 302, so this doesn't appear to be a node"
    );
    assert_eq!(
        read_error(PATIENT, Answer::json("[")).unwrap(),
        "/info returned an unexpected response, so this doesn't appear to be a node"
    );
    assert_eq!(read_error(SHORT, Answer::never()).unwrap(), "no response within 4 s");
    assert_eq!(read_error(PATIENT, Answer::json("{}")), None);
}
