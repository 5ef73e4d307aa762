//! Tests what `check` says about endpoints that aren't a `telemetry-receiver`.

use telemetry_testkit::{Answer, Collector};

use crate::agent;

/// Runs `check` against an endpoint that responds with `status`, and returns its output.
#[track_caller]
fn check(status: u16) -> String {
    let endpoint = Collector::start().unwrap();
    endpoint.answering_with(vec![Answer::status(status)]);

    let output = agent().option("--endpoint", endpoint.url()).to_its_end(&["check", "--no-node"]).unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn check_shows_the_status_of_a_refusing_proxy() {
    for status in [302, 401, 403, 502] {
        let output = check(status);
        assert!(output.contains(&format!("Delivery is unconfirmed: a GET request returned HTTP {status}")), "{output}");
    }
}

#[test]
fn check_accepts_an_endpoint_that_only_handles_post() {
    for status in [200, 404, 405, 501] {
        let output = check(status);
        assert!(output.contains("is accepting unencrypted connections\n"), "{output}");
    }
}
