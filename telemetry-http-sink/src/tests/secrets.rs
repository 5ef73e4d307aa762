//! Tests that a token in the endpoint's URL never appears in an outcome.

use serde_json::json;
use telemetry_testkit::{Answer, Collector};

use super::*;

/// Sends a report to a URL with a token in its path and another in its query.
fn outcome_of(response: Answer) -> String {
    outcome_at("/hooks/Zk3Vq81:LmXw7Tt0?key=s3cret", response)
}

fn outcome_at(path: &str, response: Answer) -> String {
    let collector = Collector::start().unwrap();
    collector.answering_with(vec![response]);
    attempt(&HttpEndpoint::parse(&format!("{}{path}", collector.url())).unwrap())
}

#[test]
fn token_is_hidden_in_a_redirect() {
    for (location, expected) in [
        ("/hooks/Zk3Vq81:LmXw7Tt0/", "/[hidden]/[hidden]/"),
        ("/v2/Zk3Vq81:LmXw7Tt0.json", "/v2/[hidden]"),
        ("/v2/zk3vq81%3Almxw7tt0", "/v2/[hidden]"),
        ("/keys/s3cret", "/keys/[hidden]"),
    ] {
        let outcome = outcome_of(Answer::status(308).with_header("location", location));

        assert!(outcome.contains(&format!("redirected to the path {expected}, but")), "{outcome}");
    }
}

#[test]
fn token_is_hidden_in_the_servers_error() {
    let near_the_limit = "x".repeat(190);

    for (error, expected) in [
        ("no route for POST /hooks/Zk3Vq81:LmXw7Tt0", "no route for POST [hidden]"),
        ("'Zk3Vq81:LmXw7Tt0' is none of our hooks", "[hidden] is none of our hooks"),
        ("unexpected key=s3cret", "unexpected [hidden]"),
        (&format!("{near_the_limit} Zk3Vq81:LmXw7Tt0"), &format!("{near_the_limit} [hidden]")),
    ] {
        let body = json!({ "error": error }).to_string();
        let outcome = outcome_of(Answer::json(body.as_str()).with_status(404));

        assert_eq!(outcome, format!("refused: HTTP 404: {expected}. Fix: correct the endpoint's path"));
    }
}

#[test]
fn token_is_hidden_without_its_extension() {
    let outcome = outcome_at("/Zk3Vq81.json", Answer::status(308).with_header("location", "/v2/Zk3Vq81"));

    assert!(outcome.contains("the path /v2/[hidden],"), "{outcome}");
}

#[test]
fn endpoint_without_a_token_hides_nothing() {
    for path in ["/v1/reports", "/r", "/v1?v=1"] {
        let redirect = Answer::status(308).with_header("location", "/api/v1/reports");
        let error = Answer::json(r#"{"error": "use /api/v1/reports instead"}"#).with_status(404);

        for outcome in [outcome_at(path, redirect), outcome_at(path, error)] {
            assert!(outcome.contains(" /api/v1/reports"), "{path}: {outcome}");
        }
    }
}
