//! End-to-end tests that send reports through the engine.

use std::fs;

use telemetry_core::testing::Transcript;
use telemetry_testkit::{Answer, Authority, Collector, Flaw, Listener, Step, hostile};

use super::endpoint;
use crate::tests::host::{Reported, host, report};

#[test]
fn logged_report_is_sent_verbatim_as_a_cloud_event() {
    let collector = Collector::start().unwrap();
    let headers = tempfile::NamedTempFile::new().unwrap();
    fs::write(&headers, "Authorization: Bearer s3cret\nX-Fleet: north\n").unwrap();

    // The SHA-256 of the test host's report, computed with `sha256sum`.
    let hash = "81bba7a5945591efe14095befcb0051383b9ead75eb1956f369b3fa6ef82e26c";
    let receipt = format!("sha256={hash}");
    collector.answering_with(vec![Answer::status(202).with_header("telemetry-receipt", &receipt)]);

    let endpoint = endpoint(&format!("{}/v1?key=secret", collector.url())).header_file(headers.path());
    let Reported { outcome, logged } = report(endpoint.clone());
    assert_eq!(outcome, format!("Telemetry report sent to {}: HTTP 202, receipt matches", collector.url()));

    let request = collector.received().remove(0);
    assert_eq!(String::from_utf8(request.body.clone()).unwrap(), logged);
    assert_eq!(request.method, "POST");
    assert_eq!(request.path, "/v1?key=secret");

    let key = request.header("idempotency-key").unwrap();
    let schema = host(endpoint.clone(), &Transcript::new()).catalogue().schema_id();
    let expected = [
        ("content-type", "application/json"),
        ("user-agent", concat!("telemetry-http-sink/", env!("CARGO_PKG_VERSION"))),
        ("idempotency-key", key),
        ("ce-specversion", "1.0"),
        ("ce-type", "telemetry.report"),
        // Encoded twice, because CloudEvents receivers percent-decode header values.
        ("ce-source", "urn:telemetry-product:Acme%2520Server"),
        ("ce-id", key),
        ("ce-dataschema", &schema),
        ("authorization", "Bearer s3cret"),
        ("x-fleet", "north"),
    ];
    assert_eq!(key.len(), 36, "the key is a UUID");
    for (name, value) in expected {
        assert_eq!(request.header(name), Some(value), "{name}");
    }

    assert_eq!(endpoint.header_names().unwrap(), expected.map(|(name, _)| name));
    // The other three are `Accept`, `Content-Length` and `Host`.
    assert_eq!(request.headers.len(), expected.len() + 3, "{:?}", request.headers);
}

#[test]
fn outcome_includes_the_receiver_error_and_dropped_fields() {
    let collector = Collector::start().unwrap();
    let dropped = r#""dropped": [{"field": "sales.licenceCount", "reason": "not a flag"}], "droppedCount": 1"#;

    for (status, error, expected) in [
        (202, "", "HTTP 202 (the receiver dropped 1 field: sales.licenceCount: not a flag)"),
        (
            422,
            r#""error": "no valid field", "#,
            "HTTP 422: no valid field (the receiver dropped 1 field: sales.licenceCount: not a flag)",
        ),
    ] {
        collector.answering_with(vec![Answer::json(format!("{{{error}{dropped}}}")).with_status(status)]);
        let Reported { outcome, .. } = report(endpoint(&collector.url()));
        assert!(outcome.ends_with(expected), "{outcome}");
    }
}

/// On a retry, 409 means that the receiver is still processing the first attempt.
#[test]
fn http_409_is_retryable_only_after_an_earlier_attempt() {
    // After a reset, the sink uses another connection to find out whether the port speaks TLS.
    let [conflict, accepted] = ["409", "200"].map(|status| hostile::status(status, ""));
    let listener =
        Listener::scripted(vec![vec![Step::Read, Step::Reset], vec![Step::ReadSome], conflict, accepted]).unwrap();
    let Reported { outcome, .. } = report(endpoint(&listener.url()));
    assert!(outcome.ends_with("HTTP 200 (3 attempts)"), "{outcome}");

    let collector = Collector::start().unwrap();
    collector.answering_with(vec![Answer::status(409)]);
    let Reported { outcome, .. } = report(endpoint(&collector.url()));
    assert!(outcome.ends_with("HTTP 409. Fix: check the server's log"), "{outcome}");
}

#[test]
fn plain_http_to_a_tls_port_suggests_https() {
    let ca = Authority::new().unwrap();
    let collector = Collector::encrypted(ca.certificate(Flaw::None).unwrap()).unwrap();
    let Reported { outcome, .. } = report(endpoint(&collector.url().replace("https:", "http:")));
    assert!(
        outcome.ends_with(": the server uses TLS on this port. Fix: use https:// in the endpoint URL"),
        "{outcome}"
    );

    let plain = Collector::start().unwrap();
    plain.answering_with(vec![Answer::status(400)]);
    assert!(report(endpoint(&plain.url())).outcome.ends_with(": HTTP 400. Fix: check the server's log"));
}

#[test]
fn retry_resends_an_identical_request() {
    // The sink uses the second connection to find out whether the port speaks TLS.
    let steps = vec![vec![Step::Read, Step::Reset], vec![Step::ReadSome], hostile::status("202", "")];
    let listener = Listener::scripted(steps).unwrap();
    let Reported { outcome, logged } = report(endpoint(&listener.url()));
    assert!(outcome.ends_with("HTTP 202 (2 attempts)"), "{outcome}");

    let requests: Vec<_> =
        listener.first_bytes().into_iter().filter_map(|bytes| String::from_utf8(bytes).ok()).collect();
    assert_eq!(requests.len(), 2);
    assert_eq!(requests[0], requests[1]);
    assert!(requests[0].ends_with(&format!("\r\n\r\n{logged}")), "{requests:?}");
}
