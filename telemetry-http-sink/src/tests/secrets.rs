//! Tests that the endpoint's tokens and passwords never appear in an outcome.

use std::fs;

use serde_json::json;
use telemetry_testkit::{Answer, Authority, Collector, Flaw, Proxy};
use tempfile::NamedTempFile;

use super::*;
use crate::HttpProxy;

/// Sends a report to a URL with a token in its path and another in its query.
fn outcome_of(response: Answer) -> String {
    outcome_at("/hooks/Zk3Vq81:LmXw7Tt0?key=s3cret", response)
}

fn outcome_at(path: &str, response: Answer) -> String {
    let collector = Collector::start().unwrap();
    collector.answering_with(vec![response]);
    attempt(&HttpEndpoint::parse(&format!("{}{path}", collector.url())).unwrap())
}

fn outcome_with_headers(headers: &str, response: Answer) -> String {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, headers).unwrap();

    let collector = Collector::start().unwrap();
    collector.answering_with(vec![response]);
    attempt(&HttpEndpoint::parse(&collector.url()).unwrap().header_file(file.path()))
}

fn refusal(error: &str) -> Answer {
    Answer::json(json!({ "error": error }).to_string()).with_status(403)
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

#[test]
fn ordinary_word_in_the_path_is_not_hidden_in_a_redirects_host() {
    let redirect = Answer::status(308).with_header("location", "https://usage-telemetry.example.com/");

    let outcome = outcome_at("/usage-telemetry", redirect);

    assert!(outcome.contains("redirected to https://usage-telemetry.example.com, but"), "{outcome}");
}

#[test]
fn header_values_are_hidden_in_the_servers_error() {
    for (header, error, expected) in [
        ("Authorization: Bearer p.eyJ1Ijog.Zk3Vq81", "bad token b'p.eyJ1Ijog.Zk3Vq81':", "bad token [hidden]"),
        ("Authorization: Bearer letmein", "Bearer letmein has expired", "Bearer [hidden] has expired"),
        // The credentials are `ann:letmein`.
        ("Authorization: Basic YW5uOmxldG1laW4=", "YW5uOmxldG1laW4 is ann:letmein", "[hidden] is [hidden]"),
        ("X-Api-Key: letmein", "unknown key LETMEIN", "unknown key [hidden]"),
        ("Cookie: theme=dark; session=Zk3Vq81", "no session 'Zk3Vq81'", "no session [hidden]"),
        ("X-Tenant: acme\nX-Version: 2", "acme has 2 quotas", "acme has 2 quotas"),
    ] {
        assert_eq!(outcome_with_headers(header, refusal(error)), format!("refused: HTTP 403: {expected}"));
    }
}

#[test]
fn header_values_are_hidden_in_a_redirect() {
    for (location, expected) in
        [("/login/Zk3Vq81", "the path /login/[hidden]"), ("https://Zk3Vq81.example.com/", "[hidden].example.com")]
    {
        let redirect = Answer::status(302).with_header("location", location);
        let outcome = outcome_with_headers("X-Api-Key: Zk3Vq81", redirect);

        assert!(outcome.contains(&format!("redirected to {expected}, but")), "{outcome}");
    }
}

#[test]
fn tokens_are_hidden_in_dropped_fields() {
    let token = "Zk3Vq81LmXw7Tt0";
    let body = json!({ "dropped": [{ "field": token, "reason": format!("not for {token}") }] }).to_string();
    let expected = "sent: HTTP 200 (the receiver dropped 1 field: [hidden]: not for [hidden])";

    assert_eq!(outcome_at(&format!("/{token}"), Answer::json(body.as_str())), expected);
    assert_eq!(outcome_with_headers(&format!("X-Api-Key: {token}"), Answer::json(body.as_str())), expected);
}

/// A proxy that inspects TLS can respond in the endpoint's place.
#[test]
fn proxy_password_is_hidden_in_the_servers_error() {
    let ca = Authority::new().unwrap();
    let collector = Collector::encrypted(ca.certificate(Flaw::None).unwrap()).unwrap();
    collector.answering_with(vec![refusal("the password p@ss has expired")]);
    let proxy = Proxy::start().unwrap();
    let with_login = HttpProxy::parse(&proxy.url().replace("//", "//ann:p%40ss@")).unwrap();

    let outcome = attempt(&HttpEndpoint::parse(&collector.url()).unwrap().ca_file(ca.file()).proxy(with_login));

    assert_eq!(outcome, "refused: HTTP 403: the password [hidden] has expired");
}

#[test]
#[cfg(feature = "reqwest")]
fn token_in_the_hosts_client_is_hidden_in_the_servers_error() {
    let collector = Collector::start().unwrap();
    let dropped = json!([{ "field": "acme.s3BucketsInUse" }]);
    let body = json!({ "error": "authentication with 'Zk3Vq81LmXw7Tt0' failed", "dropped": dropped });
    collector.answering_with(vec![Answer::json(body.to_string()).with_status(403)]);
    let token = (hyper::header::AUTHORIZATION, "Bearer Zk3Vq81LmXw7Tt0".parse().unwrap());
    let client = client_builder().default_headers([token].into_iter().collect());

    let outcome = attempt(&HttpEndpoint::parse(&collector.url()).unwrap().client(client));

    let expected = "authentication with [hidden] failed (the receiver dropped 1 field: acme.s3BucketsInUse)";
    assert_eq!(outcome, format!("refused: HTTP 403: {expected}"));
}
