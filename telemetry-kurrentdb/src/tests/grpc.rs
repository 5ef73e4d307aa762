//! Tests reading the first epoch over gRPC, using responses recorded from real nodes.

use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::{io, thread};

use telemetry_core::CollectError;
use telemetry_testkit::{GrpcCall, Interruption, READ_STREAM, Rights, User};

use super::requests::report_encrypted;
use super::*;

const FIELD: &str = "database.firstEpochId";

/// The `firstEpochId` that the built-in telemetry of [`default_node`] reported.
const EPOCH_ID: &str = "\"2be19932-4e99-4674-8b7e-a8694c54b46e\"";

const REFUSED: &str = "absent: access denied to /event_store.client.streams.Streams/Read, which requires a user in \
                       $admins or read access to the $epoch-information stream";
const NO_EPOCH: &str = "absent: the node has no epoch until its cluster elects a leader";
const NO_STREAM: &str = "absent: the node has no $epoch-information stream, so its database has no identifier";
const INTERRUPTED: &str = "absent: the gRPC call was interrupted twice; check the node and proxy logs";
const NO_GRPC: &str =
    "absent: can't reach the node over gRPC; configure its proxy to pass HTTP/2, or connect to the node directly";
const TRUNCATED: &str = "absent: the gRPC response was truncated; check the node and proxy logs";
const UNEXPECTED: &str = "absent: the gRPC response doesn't contain an epoch; connect to the node directly";

fn default_node() -> NodeBuilder {
    SimulatedNode::recorded("25.0/defaults")
}

/// Asserts the value of `firstEpochId`, and that the fields read before and after it are unaffected.
#[track_caller]
fn check_field(report: &Report, expected: &str) {
    let others =
        [("database.epochNumber", "0"), ("database.activeChunkNumber", "0"), ("configuration.clusterSize", "1")];

    check(report, &[(FIELD, expected)]);
    check(report, &others);
}

#[track_caller]
fn check_response(response: Answer, expected: &str) {
    check_field(&report_of(default_node().answering(READ_STREAM, response)), expected);
}

fn successful(body: impl Into<Vec<u8>>) -> Answer {
    Answer::status(200).with_body(body).with_trailer("grpc-status", "0")
}

fn failed(status: &str) -> Answer {
    Answer::status(200).with_header("grpc-status", status).with_header("grpc-message", "text of the node")
}

/// Builds a gRPC response with one event. `data` must be under 120 bytes.
fn event(data: &str) -> Answer {
    let field = |key: u8, value: &[u8]| [&[key, u8::try_from(value.len()).unwrap()], value].concat();
    let message = field(0x0a, &field(0x0a, &field(0x42, data.as_bytes())));

    successful([&[0, 0, 0, 0, u8::try_from(message.len()).unwrap()], message.as_slice()].concat())
}

#[test]
fn first_epoch_is_read_with_one_grpc_call_matching_the_recording() {
    let simulated = default_node().start().unwrap();
    let node = Arc::new(at(&simulated.url()));

    check_field(&report_shared(&node), EPOCH_ID);
    assert_eq!(found(&node, READ_STREAM), [Found::Read]);
    assert_eq!(found(&node, EPOCH), []);

    let calls: Vec<_> = simulated.requests().into_iter().filter(|request| request.path == READ_STREAM).collect();
    assert_eq!(calls.len(), 1);
    assert_eq!(calls[0].body, GrpcCall::recorded("defaults").unwrap().request);
    assert_eq!(calls[0].header("content-type"), Some("application/grpc"));
    assert_eq!(calls[0].header("te"), Some("trailers"));
    simulated.wait_until_left(MINUTE).unwrap();
}

#[test]
fn recorded_grpc_responses_yield_the_expected_epoch_id_or_error() {
    let wrong_password = "absent: the node or its proxy rejected the credentials for gRPC";

    for release in ["23.10", "26.1"] {
        let calls = GrpcCall::all(release).unwrap();
        assert_eq!(calls.len(), 12);

        for (situation, call) in calls {
            let expected = match situation.as_str() {
                "secured-no-user" | "secured-ops" => REFUSED.to_owned(),
                "secured-wrong-password" => wrong_password.to_owned(),
                // The simulated node says that it is the leader.
                "never-had-a-leader" => NO_STREAM.to_owned(),
                _ => format!("\"{}\"", call.first_epoch_id.unwrap()),
            };
            check_response(call.answer, &expected);
        }
    }
}

#[test]
fn grpc_works_with_tls_and_authentication() {
    check_field(&report_encrypted(PATIENT, default_node()).0, EPOCH_ID);
}

#[test]
#[cfg(unix)]
fn grpc_works_over_a_unix_socket() {
    let directory = tempfile::tempdir().unwrap();
    let socket = directory.path().join("kurrent.sock");
    let _node = default_node().secured().at_socket(&socket).start().unwrap();

    check_field(&report(at(&format!("unix:{}", socket.display()))), EPOCH_ID);
}

#[test]
fn grpc_access_denied_warns_once() {
    let simulated = default_node().users([User::new("ops", "secret", Rights::Ops)]).start().unwrap();
    let (sender, messages) = mpsc::channel();
    let listener = move |message: &crate::NodeMessage| sender.send(message.to_string()).unwrap();
    let node = Arc::new(as_user(&simulated, "ops", "secret").on_message(listener));

    check_field(&report_shared(&node), REFUSED);
    report_shared(&node);

    let expected = "Access denied to /event_store.client.streams.Streams/Read, which requires a user in $admins or \
                    read access to the $epoch-information stream. Omitted from reports: database.firstEpochId";
    let refusals: Vec<_> = messages.try_iter().filter(|message| message.contains("Access denied")).collect();
    assert_eq!(refusals, [expected]);
}

#[test]
fn grpc_is_not_used_if_atom_pub_is_enabled() {
    let node = loaded().start().unwrap();
    report(at(&node.url()));

    assert_eq!(requests_for(&node, EPOCH), 1);
    assert_eq!(requests_for(&node, READ_STREAM), 0);
}

#[test]
fn first_epoch_falls_back_to_grpc_if_atom_pub_is_unavailable() {
    for info in [Answer::status(503), Answer::json(r#"{"esVersion": "25.0.0", "state": "leader"}"#)] {
        check_field(&report_of(default_node().answering("/info", info)), EPOCH_ID);
    }

    let simulated = loaded().answering(EPOCH, Answer::status(404)).start().unwrap();
    let node = Arc::new(at(&simulated.url()));
    report_shared(&node);

    let hidden = CollectError::NotThere("/streams/%24epoch-information is still empty or is blocked by a proxy");
    assert_eq!(found(&node, EPOCH), [Found::Not(hidden)]);
    assert_eq!(found(&node, READ_STREAM), [Found::Read]);
}

#[test]
fn proxy_without_http2_is_diagnosed() {
    check_field(&report_of(default_node().without_http2()), NO_GRPC);
    check_field(&report_encrypted(PATIENT, default_node().without_http2()).0, NO_GRPC);

    // A proxy that speaks HTTP/1.1 to the node forwards the node's 426 or 505.
    for response in [Answer::status(426), Answer::status(505), Answer::status(404), failed("12")] {
        check_response(response, NO_GRPC);
    }
}

/// Returns the retryable responses, each with the expected error if the retry also fails.
fn transient_failures() -> Vec<(Answer, String)> {
    let interruptions = [Interruption::GoAway, Interruption::RefusedStream, Interruption::Close];
    let interrupted = interruptions.map(|interruption| (Answer::interrupted(interruption), INTERRUPTED.to_owned()));
    let proxy_errors = [429, 502, 504].map(|status| (Answer::status(status), proxy_status_error(status)));
    [interrupted, proxy_errors].concat()
}

fn proxy_status_error(status: u16) -> String {
    format!("absent: a proxy returned HTTP {status} for the gRPC call; check the node and proxy logs")
}

#[test]
fn a_transient_failure_is_retried() {
    for (failure, _) in transient_failures() {
        let success = event(&format!(r#"{{"epochId": {EPOCH_ID}}}"#));
        check_field(&report_of(default_node().answering(READ_STREAM, vec![failure, success])), EPOCH_ID);
    }
}

#[test]
fn transient_failure_is_reported_after_one_retry() {
    for (failure, expected) in transient_failures() {
        let node = default_node().answering(READ_STREAM, failure).start().unwrap();

        check_field(&report(at(&node.url())), &expected);
        assert_eq!(requests_for(&node, READ_STREAM), 2, "{expected}");
    }
}

/// Starts a TCP proxy in front of the node, and returns its URL. It forwards the first HTTP/2 connection and
/// immediately closes later ones, as if the node were restarting.
fn proxy_to_restarting_node(node: &SimulatedNode) -> String {
    let node = node.url().replace("http://", "");
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());

    let has_had_call = Arc::new(AtomicBool::new(false));
    let forward = move |client: TcpStream| -> io::Result<()> {
        // HTTP/2 connections start with `PRI`, and all others with `GET`.
        let mut first_byte = [0];
        client.peek(&mut first_byte)?;
        if first_byte == *b"P" && has_had_call.swap(true, Ordering::Relaxed) {
            return Ok(());
        }

        let server = TcpStream::connect(&node)?;
        let copy = |mut from: &TcpStream, mut to: &TcpStream| {
            let _ = io::copy(&mut from, &mut to);
            let _ = to.shutdown(Shutdown::Write);
        };
        thread::scope(|scope| {
            scope.spawn(|| copy(&client, &server));
            copy(&server, &client);
        });
        Ok(())
    };

    let accept = move || {
        for client in listener.incoming().flatten() {
            let forward = forward.clone();
            thread::Builder::new().spawn(move || forward(client)).unwrap();
        }
    };
    thread::Builder::new().spawn(accept).unwrap();
    url
}

#[test]
fn node_restart_is_not_misreported_as_missing_http2_support() {
    for (failure, _) in transient_failures() {
        let node = default_node().answering(READ_STREAM, failure).start().unwrap();

        check_field(&report(at(&proxy_to_restarting_node(&node))), INTERRUPTED);
    }
}

#[test]
fn permanent_failures_are_not_retried() {
    for (failure, expected) in [
        (Answer::status(404), NO_GRPC),
        (failed("12"), NO_GRPC),
        (Answer::status(403), REFUSED),
        (Answer::status(500), &proxy_status_error(500)),
    ] {
        let node = default_node().answering(READ_STREAM, failure).start().unwrap();

        check_field(&report(at(&node.url())), expected);
        assert_eq!(requests_for(&node, READ_STREAM), 1, "{expected}");
    }
}

#[test]
fn missing_epoch_error_depends_on_the_node_state() {
    let not_found = GrpcCall::recorded("never-had-a-leader").unwrap().answer;

    for (state, expected) in [
        ("leader", NO_STREAM),
        ("follower", NO_STREAM),
        ("readonlyreplica", NO_STREAM),
        ("unknown", NO_EPOCH),
        ("preleader", NO_EPOCH),
        ("catchingup", NO_EPOCH),
        ("readonlyleaderless", NO_EPOCH),
    ] {
        // The empty response is what a node returns if all of the stream's events were deleted.
        for response in [not_found.clone(), successful([])] {
            let info = Answer::json(format!(r#"{{"esVersion": "21.6.0.0", "state": "{state}"}}"#));
            let report = report_of(default_node().answering("/info", info).answering(READ_STREAM, response));
            assert_eq!(value(&report, FIELD), expected, "{state}");
        }
    }
}

#[test]
fn hanging_grpc_call_times_out() {
    let node = default_node().hanging(READ_STREAM).start().unwrap();

    let timed_out = "absent: the gRPC call timed out; check the node and proxy logs";
    check_field(&report(within(SHORT, at(&node.url()))), timed_out);
    node.wait_until_left(MINUTE).unwrap();
}

#[test]
fn truncated_grpc_response_is_rejected() {
    let body = GrpcCall::recorded("defaults").unwrap().body;

    check_response(successful(&body[..3]), TRUNCATED);
    check_response(successful(&body[..body.len() - 1]), TRUNCATED);
    check_response(Answer::status(200).with_body(body), TRUNCATED);
}

#[test]
fn oversized_grpc_response_is_rejected() {
    let too_large = "absent: the gRPC response is larger than 64 KiB; connect to the node directly";
    check_response(successful(vec![0; 1024 * 1024]), too_large);
}

#[test]
fn grpc_errors_never_quote_the_response() {
    let body = GrpcCall::recorded("defaults").unwrap().body;
    let compressed = [&[1], &body[1..]].concat();
    let error_in_trailers = Answer::status(200).with_body(body).with_trailer("grpc-status", "13");

    check_response(failed("14"), "absent: the node is not ready for gRPC calls yet");
    check_response(failed("2"), "absent: the call failed with gRPC status 2; check the node's log");
    check_response(error_in_trailers, "absent: the call failed with gRPC status 13; check the node's log");
    check_response(Answer::status(403), REFUSED);
    check_response(successful(compressed), UNEXPECTED);
    check_response(successful([0, 0, 0, 0, 2, 0xff, 0xff]), UNEXPECTED);
    check_response(event("text of the node"), UNEXPECTED);
}

#[test]
fn epoch_at_a_nonzero_position_is_not_reported_as_the_first() {
    let later = event(r#"{"epochId": "b02f1ba6-98a3-473f-ade7-dcd1476b2149", "epochPosition": 4096}"#);
    check_response(later, "absent: the database's first epoch wasn't recorded");
}
