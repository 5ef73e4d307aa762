//! Why a node can't be read: each cause is precise, and suggests a fix.

use std::fs;

use telemetry_testkit::system_errors::file_not_found;
use telemetry_testkit::{Authority, Certificate, Flaw, Listener, ReservedPort, Step};

use super::*;

/// Compares the cause of absent fields, and the error with its details.
#[track_caller]
fn check_version(node: Node, cause: &str, error: &str) {
    let node = Arc::new(node);
    check(&report_again(&node), &[("version", &format!("absent: {cause}")), ("uptime", &format!("absent: {cause}"))]);
    assert_eq!(node.read_error().map(|error| error.to_string()).unwrap_or_default(), error);
}

fn encrypted(certificate: Certificate) -> SimulatedNode {
    loaded().secured().encrypted(certificate).start().unwrap()
}

fn trusting(authority: &Authority, node: &SimulatedNode) -> Node {
    as_admin(node).trusting(crate::Authority::of_file(authority.file()).unwrap())
}

const OTHER_AUTHORITY: &str = "the node's certificate is not signed by an authority in its CA file";

#[test]
fn a_node_with_an_invalid_certificate_gets_no_request() {
    let authority = Authority::new().unwrap();
    let unsigned = format!("the node's certificate is not signed by an authority in {}", authority.file().display());
    let expired = "the node's certificate has expired: renew it";
    let early = "the node's certificate is not valid yet: compare the clocks of the two machines";
    let (other_name, invalid) = ("the node's certificate is for another name", "the node's certificate is invalid");
    for (flaw, cause, error) in [
        (Flaw::WrongName, other_name, "the node's certificate is for elsewhere.example, and not for 127.0.0.1"),
        (Flaw::NoName, other_name, "the node's certificate is for no name, and not for 127.0.0.1"),
        (Flaw::Expired, expired, expired),
        (Flaw::NotYetValid, early, early),
        (Flaw::SelfSigned, OTHER_AUTHORITY, &unsigned),
        (Flaw::MissingIntermediate, OTHER_AUTHORITY, &unsigned),
        (Flaw::TooLongChain, invalid, "the certificate or its chain is invalid: create a new one"),
        (
            Flaw::OfAuthority,
            invalid,
            "the certificate is that of an authority: create one for the server, with basicConstraints=CA:FALSE",
        ),
    ] {
        let node = encrypted(authority.certificate(flaw).unwrap());
        check_version(trusting(&authority, &node), cause, error);
        assert!(node.requests().is_empty(), "{flaw:?}");
    }
    let again = encrypted(authority.again().unwrap().certificate(Flaw::None).unwrap());
    check_version(trusting(&authority, &again), OTHER_AUTHORITY, &unsigned);
    let system =
        "the node's certificate is not signed by an authority of this machine: if it is your own, set the CA file";
    check_version(as_admin(&encrypted(authority.certificate(Flaw::None).unwrap())), system, system);
}

#[test]
fn each_report_reads_the_ca_file() {
    let (first, second) = (Authority::new().unwrap(), Authority::new().unwrap());
    let node = encrypted(second.certificate(Flaw::None).unwrap());
    let node = Arc::new(trusting(&first, &node));
    check(&report_again(&node), &[("version", &format!("absent: {OTHER_AUTHORITY}"))]);
    fs::copy(second.file(), first.file()).unwrap();
    check(&report_again(&node), &[("version", "\"23.10.0.0\"")]);
    fs::write(first.file(), "").unwrap();
    check(&report_again(&node), &[("version", "absent: the CA file of the node has no usable certificates")]);
    let error = |path| crate::Authority::of_file(path).unwrap_err().to_string();
    assert!(error(first.file()).ends_with("has no certificates in PEM form"), "{}", error(first.file()));
    assert_eq!(error("/none".as_ref()), format!("the CA file /none can't be read: {}", file_not_found()));
}

#[test]
fn the_wrong_scheme_has_a_fix() {
    let node = encrypted(Authority::new().unwrap().certificate(Flaw::None).unwrap());
    let tls = "the node speaks TLS: give its address with https://";
    check_version(at(&node.url().replace("https", "http")), tls, tls);
    // A web server in front of the node answers HTTP, and then refuses the handshake with an alert.
    let answer = b"HTTP/1.1 400 Bad Request\r\ncontent-length: 0\r\n\r\n".to_vec();
    let alert = vec![21, 3, 3, 0, 2, 2, 40];
    let [answer, alert] =
        [vec![Step::Read, Step::Send(answer)], vec![Step::ReadSome, Step::Send(alert), Step::ReadToEnd]];
    check_version(at(&Listener::scripted(vec![answer, alert]).unwrap().url()), tls, tls);
    let plain = "the node does not speak TLS: give its address with http://";
    check_version(at(&loaded().start().unwrap().url().replace("http", "https")), plain, plain);
}

#[test]
#[cfg(unix)]
fn missing_sockets_have_precise_causes() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("eventstore.sock");
    let socket = || at(&format!("unix:{}", path.display()));
    let missing = "the node's socket does not exist";
    let fix = "the node creates it only with `EnableUnixSocket: true`, and not in memory";
    check_version(socket(), missing, &format!("{missing}: {fix}"));
    fs::write(&path, "").unwrap();
    let no_socket = "the path of the node's socket is not a socket";
    check_version(socket(), no_socket, no_socket);
}

#[test]
fn missing_nodes_have_precise_causes() {
    let refused = "nothing listens at the node's address";
    check_version(at(&ReservedPort::new().unwrap().url()), refused, refused);

    // No resolver is asked for a name whose first label is longer than 63 letters.
    let unknown = report(at(&format!("http://{}.invalid:1", "a".repeat(64))));
    check(&unknown, &[("version", "absent: the node's name can't be resolved")]);
}

#[test]
fn wrong_credentials_are_sent_once_for_each_report() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("password.txt");
    fs::write(&path, "changeit").unwrap();
    let node = loaded().secured().start().unwrap();
    let own = Arc::new(at(&node.url()).read_as(Credentials::of_file("admin", &path).unwrap()));
    check(&report_again(&own), &[("version", "\"23.10.0.0\"")]);
    let asked = node.requests().len();
    fs::write(&path, "wrong").unwrap();
    check(&report_again(&own), &[("version", "absent: the node refused the user name or the password")]);
    assert_eq!(node.requests().len(), asked + 1);
    fs::remove_file(&path).unwrap();
    check(&report_again(&own), &[("version", "absent: the password file can't be read")]);
    assert_eq!(node.requests().len(), asked + 1);
    let error = own.read_error().unwrap().to_string();
    assert!(error.contains(path.to_str().unwrap()) && error.contains(&file_not_found().to_string()), "{error}");
}

#[test]
fn unexpected_answers_to_the_first_request_are_named() {
    for (timeouts, answer, expected) in [
        (PATIENT, Answer::status(500), "it answered /info with status 500"),
        (PATIENT, Answer::status(302), "it answered /info with status 302, which no node returns: check the address"),
        (PATIENT, Answer::json("["), "its answer to /info is not that of a node: check the address"),
        (IMPATIENT, Answer::never(), "it gave no answer within 4 s"),
        (PATIENT, Answer::json("{}"), ""),
    ] {
        let node = loaded().answering("/info", answer).start().unwrap();
        let node = Arc::new(within(timeouts, at(&node.url())));
        report_again(&node);
        assert_eq!(node.read_error().map(|error| error.to_string()).unwrap_or_default(), expected);
    }
}
