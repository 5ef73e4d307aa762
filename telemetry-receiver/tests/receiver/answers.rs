//! What senders are answered.

use std::fs;
use std::io::Write;
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::json;

use crate::support::{Receiver, ask, report, wait_until};

fn data(name: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(name)).unwrap()
}

#[test]
fn the_receipt_is_the_hash_of_the_body() {
    let reply = Receiver::start().post(&[], r#"{"version":"26.1.0"}"#);
    let receipt = "telemetry-receipt: sha256=d5c431090ae0981ca0904ec7056568cb48c69d9907144bb696c5ad4997e5891b\r\n";
    assert!(reply.head.contains(receipt), "{}", reply.head);
    assert!(!reply.head.contains("allow:"), "only a refused method names others: {}", reply.head);
    assert_eq!((reply.status, reply.json()), (202, json!({ "dropped": [], "droppedCount": 0 })));
}

#[test]
fn a_report_is_known_by_its_key() {
    let receiver = Receiver::start();
    let post = |key: &str, version: &str| receiver.post(&[key], &report(1, 2, version)).status;
    assert_eq!([post("Idempotency-Key: a", "26.1.0"), post("Idempotency-Key: b", "26.1.0")], [202, 202]);
    assert_eq!([post("Idempotency-Key: a", "26.1.0"), post("Idempotency-Key: a", "25.1.0")], [200, 422]);
    // Equal servers send equal reports.
    assert_eq!([post("Accept: */*", "26.1.0"), post("Accept: */*", "26.1.0")], [202, 202]);
    // An empty key is ignored.
    assert_eq!([post("Idempotency-Key:", "26.1.0"), post("Idempotency-Key: ", "25.1.0")], [202, 202]);
    receiver.verify(6);
}

#[test]
fn invalid_requests_are_told_what_is_wrong() {
    let receiver = Receiver::with(&["--product", "Acme Server"]);
    let valid = r#"{"version":"26.1.0"}"#;
    let large = format!("{{\"version\":\"{}\"}}", "1".repeat(300_000));
    let (deep, long) = ("[".repeat(100_000), format!("[{}{{}}]", "{},".repeat(4096)));
    let cases: [(&str, &str, u16, &str); 18] = [
        ("Content-Type: application/cloudevents+json", valid, 202, ""),
        ("Content-Type: Application/JSON; charset=utf-8", valid, 202, ""),
        ("ce-source: urn:telemetry-product:Acme%20Server", valid, 202, ""),
        ("ce-source: urn:telemetry-product:Acme%2520Server", valid, 202, ""),
        // As `curl --data` and many older programs send it.
        ("Content-Type: application/x-www-form-urlencoded", valid, 202, ""),
        // A proxy unpacked it.
        ("Content-Encoding: gzip", valid, 202, ""),
        ("Content-Encoding: br", valid, 415, "or with gzip"),
        ("ce-source: urn:telemetry-product:KurrentDB", valid, 422, "reports of Acme Server only"),
        ("Accept: */*", "", 400, "not valid JSON"),
        ("Accept: */*", "{", 400, "not valid JSON"),
        ("Accept: */*", "[]", 400, "a JSON object"),
        ("Accept: */*", "[5]", 400, "or a list of them"),
        ("Accept: */*", &deep, 400, "recursion limit"),
        ("Accept: */*", "{}", 422, "no field"),
        ("Accept: */*", r#"{"version":5,"other":{"a":1}}"#, 422, "not in the catalogue"),
        ("Accept: */*", r#"{"cluster":{"nodeId":"00000000-0000-0000-0000-000000000000"}}"#, 422, "no field"),
        ("Accept: */*", &large, 413, "256 KiB"),
        ("Accept: */*", &long, 413, "4096 reports"),
    ];
    for (header, body, status, expected) in cases {
        let reply = receiver.post(&[header], body);
        assert_eq!(reply.status, status, "{header} {body:.40}: {}", reply.body);
        assert!(reply.body.contains(expected), "{header} {body:.40}: {}", reply.body);
    }
}

#[test]
fn a_report_can_be_compressed() {
    let receiver = Receiver::start();
    let pack = |text: &str| {
        let mut packed = GzEncoder::new(Vec::new(), Compression::default());
        packed.write_all(text.as_bytes()).unwrap();
        packed.finish().unwrap()
    };
    let (report, large) = (pack(r#"{"version":"26.1.0"}"#), pack(&format!("{}5", " ".repeat(300_000))));
    for (body, status) in [(&report[..], 202), (&large, 413), (&report[..20], 400)] {
        let head = format!(
            "POST /v1/reports HTTP/1.1\r\nHost: x\r\nContent-Encoding: gzip\r\nContent-Length: {}\r\n\r\n",
            body.len()
        );
        let reply = ask(&receiver.reports, &[head.as_bytes(), body].concat());
        assert_eq!(reply.status, status, "{}", reply.body);
    }
    receiver.verify(1);
}

#[test]
fn of_a_list_all_reports_are_taken_or_none() {
    let receiver = Receiver::start();
    let post = |key: &str, versions: &[&str]| {
        let reports: Vec<_> = versions.iter().map(|version| json!({ "version": version, "new": 1 })).collect();
        receiver.post(&[&format!("Idempotency-Key: {key}")], &json!(reports))
    };
    let taken = post("a", &["26.1.0", "25.1.0"]);
    let dropped = json!([{ "field": "new", "reason": "not in the catalogue" }]);
    assert_eq!((taken.status, &taken.json()["dropped"]), (202, &dropped));
    assert_eq!(post("a", &["26.1.0", "25.1.0"]).status, 200);
    // The third report has a new key.
    assert_eq!(post("a", &["26.1.0", "25.0.0", "24.10.0"]).status, 422);
    assert_eq!(receiver.post(&["Idempotency-Key: a/2"], &json!({ "version": "25.1.0", "new": 1 })).status, 200);
    let refused = post("b", &["26.1.0", "none"]);
    assert_eq!((refused.status, refused.body.contains("report 2 in the list")), (422, true), "{}", refused.body);
    receiver.verify(2);
    // More than the database takes in one statement.
    assert_eq!(post("c", &["26.1.0"; 1300]).status, 202);
    receiver.verify(1302);
}

#[test]
fn an_invalid_field_costs_only_itself() {
    let receiver = Receiver::start();
    let body = r#"{
        "version": "26.1.0", "tag": null, "edition": "secret", "uptime": "1.02:03:04.5",
        "configuration": { "clusterSize": 9007199254740993, "insecure": true, "insecure": false, "new": [1] },
        "environment": { "coreCount": 4.0, "totalMemory": -1, "totalDiskSpace": 1e300 },
        "projections": 7, "unknown": { "a": 1, "b": 2 }, "empty": {}
    }"#;
    let reply = receiver.post(&[], body);
    let reasons = [
        ("configuration.clusterSize", "not a whole number up to 2^53"),
        ("configuration.new", "not in the catalogue"),
        ("edition", "not one of its labels"),
        ("environment.totalDiskSpace", "not a whole number up to 2^53"),
        ("environment.totalMemory", "below 0"),
        ("projections", "not an object"),
        ("unknown", "not in the catalogue"),
    ];
    let dropped = reasons.map(|(field, reason)| json!({ "field": field, "reason": reason }));
    assert_eq!((reply.status, reply.json()), (202, json!({ "dropped": dropped, "droppedCount": 7 })));
    let stored = r#"{"configuration.insecure":false,"edition":"other","environment.coreCount":4,"uptime":"PT93784S","version":"26.1.0"}"#;
    assert_eq!(receiver.query("SELECT fields FROM usage"), [stored]);

    let fields: String = (0..60).map(|number| format!("\"a{number}\":0,")).collect();
    let reply = receiver.post(&[], &format!("{{{fields}\"version\":\"26.1.0\"}}")).json();
    assert_eq!((reply["dropped"].as_array().unwrap().len(), &reply["droppedCount"]), (50, &json!(60)));
}

/// Many senders send everything before they look for an answer. Others announce more than they ever send.
#[test]
fn a_report_that_is_too_large_is_refused_at_once() {
    let receiver = Receiver::start();
    for (length, sent) in [(1_000_000_000, 0), (1_000_000_000, 300_000), (3_000_000, 3_000_000)] {
        let request = format!("POST /v1/reports HTTP/1.1\r\nHost: x\r\nContent-Length: {length}\r\n\r\n");
        let reply = ask(&receiver.reports, &[request.as_bytes(), &vec![b' '; sent]].concat());
        assert_eq!(reply.status, 413, "{length} {sent}");
    }
}

#[test]
fn senders_can_ask_whether_their_reports_would_be_taken() {
    let receiver = Receiver::with_files(&[("--token-file", "t0ken")], &["--product", "Acme Server"]);
    let check = |headers: &str| {
        let headers = headers.replace("t0ken", "Authorization: Bearer t0ken\r\n");
        ask(&receiver.reports, format!("GET /v1/reports HTTP/1.1\r\nHost: x\r\n{headers}\r\n").as_bytes())
    };
    let taken = check("t0kence-source: urn:telemetry-product:Acme%20Server\r\n");
    assert_eq!((taken.status, taken.json()), (200, json!({ "receiver": "telemetry-receiver" })));
    let version = concat!("telemetry-receiver: ", env!("CARGO_PKG_VERSION"), "\r\n");
    assert!(taken.head.contains(version), "{}", taken.head);
    let refused = ["", "t0kence-source: urn:telemetry-product:Other\r\n"].map(check);
    assert_eq!(refused.each_ref().map(|reply| reply.status), [401, 422]);
    assert!(refused.iter().all(|reply| reply.head.contains(version)));
}

/// The first product that a report names is the database's. A question decides nothing.
#[test]
fn a_question_leaves_the_product_open() {
    let receiver = Receiver::start();
    let ask = |method, product| {
        let head =
            format!("{method} /v1/reports HTTP/1.1\r\nHost: x\r\nce-source: urn:telemetry-product:{product}\r\n");
        ask(&receiver.reports, format!("{head}Content-Length: 20\r\n\r\n{{\"version\":\"26.1.0\"}}").as_bytes()).status
    };
    assert_eq!([ask("GET", "Other"), ask("POST", "Acme"), ask("GET", "Other")], [200, 202, 422]);
}

#[test]
fn released_senders_keep_their_address_and_get_the_answer_that_they_expect() {
    let newest = r#"{"versions":[{"name":"v1.9.0"}]}"#;
    let receiver = Receiver::with_files(&[("--answer", newest)], &[]);
    let send = |request: &str, headers: &str, body: &str| {
        let length = body.len();
        let request = format!("{request} HTTP/1.1\r\nHost: x\r\n{headers}Content-Length: {length}\r\n\r\n{body}");
        ask(&receiver.reports, request.as_bytes())
    };
    let report = |number: u8| format!("{{\"version\":\"26.1.{number}\"}}");
    for (request, body) in [
        ("POST /", &report(1)),
        ("POST /v1/checkupgrade?source=a", &report(2)),
        ("PUT /report-usage-stats/push", &report(3)),
        ("POST /v1/reports", &r#"{"mine":1}"#.to_owned()),
        ("POST /v1/reports", &"{}".to_owned()),
    ] {
        let reply = send(request, "", body);
        assert_eq!((reply.status, reply.body.as_str()), (200, newest), "{request}");
        assert!(reply.head.contains("content-type: application/json\r\n"), "{}", reply.head);
    }
    let keyed = send("POST /", "Idempotency-Key: a\r\n", &report(4));
    assert_eq!((keyed.status, &keyed.json()["droppedCount"]), (202, &json!(0)));
    assert_eq!([send("POST /", "", "[]").status, send("DELETE /", "", "").status], [400, 405]);
    // It only asks for the newest release.
    let asked = send("GET /v1/checkupgrade?version=26.1", "", "");
    assert_eq!((asked.status, asked.body.as_str()), (200, newest));
    assert!(receiver.get("/metrics").body.contains("\ntelemetry_receiver_unknown_reports_total 2\n"));
    receiver.verify(4);

    fs::write(receiver.path("answer"), "\u{feff}Use 2.0!").unwrap();
    wait_until(|| send("POST /", "", &report(5)).body == "Use 2.0!");
}

#[test]
fn only_the_proxy_says_the_country() {
    let receiver = Receiver::with(&["--country-header", "CF-IPCountry"]);
    let body = |number: u8| format!("{{\"version\":\"26.1.{number}\",\"country\":\"Atlantis\"}}");
    let headers: [&[&str]; 6] = [
        &["cf-ipcountry: de"],
        &["CF-IPCountry: FR", "CF-IPCountry: AT"],
        &["CF-IPCountry: 192.0.2.1"],
        &["CF-IPCountry: XX"],
        &["CF-IPCountry: T1"],
        &[],
    ];
    for (headers, number) in headers.into_iter().zip(1..) {
        assert_eq!(receiver.post(headers, &body(number)).status, 202);
    }
    assert_eq!(receiver.post(&["CF-IPCountry: DE"], "{}").status, 422);
    let stored = receiver.query("SELECT CAST(fields AS TEXT) FROM usage ORDER BY 1");
    let versions = [3, 4, 5, 6].map(|number| format!("{{\"version\":\"26.1.{number}\"}}"));
    let countries = [("AT", 2), ("DE", 1)]
        .map(|(country, number)| format!("{{\"country\":\"{country}\",\"version\":\"26.1.{number}\"}}"));
    assert_eq!(stored, [&countries[..], &versions].concat());
    assert_eq!(Receiver::start().post(&["CF-IPCountry: DE"], &body(1)).json()["droppedCount"], 1);
}

/// The server posts in chunks, without a key.
#[test]
fn reports_of_kurrentdb_itself_are_taken() {
    let plugins = Path::new(env!("CARGO_MANIFEST_DIR")).join("catalogues/kurrentdb-plugins.json");
    let receiver = Receiver::with(&["--catalogue", plugins.to_str().unwrap()]);
    let reply = ask(&receiver.reports, data("posted-26.1.http").as_bytes());
    assert_eq!((reply.status, &reply.json()["dropped"]), (202, &json!([])));
    assert!(receiver.query("SELECT fields FROM usage")[0].contains("\"environment.os\":\"Debian\""));
    for release in ["23.10", "24.10", "25.0", "26.1"] {
        let reply = receiver.post(&[], &data(&format!("own-telemetry-{release}.json")));
        assert_eq!(reply.status, 202, "{release}: {}", reply.body);
    }
    let releases: Vec<_> = receiver.table("releases").into_iter().map(|row| row["release"].clone()).collect();
    assert_eq!(releases, ["26.1", "25.0", "24.10", "23.10"]);
    let enabled = receiver.get("/api/v1/fields/netMD5.enabled.json").json();
    assert_eq!((&enabled[0]["value"], &enabled[0]["nodes"]), (&json!("true"), &json!(4)));
}

#[test]
fn the_counts_of_secondary_indexes_are_taken() {
    let plugins = Path::new(env!("CARGO_MANIFEST_DIR")).join("catalogues/kurrentdb-plugins.json");
    let receiver = Receiver::with(&["--catalogue", plugins.to_str().unwrap()]);
    let indexes = json!({
        "streams": 120, "events": 48_000, "explicitTransactions": 2, "explicitTransactionLastSeen": "2026-03-01T08:00:00Z",
    });

    let reply = receiver.post(&[], &json!({ "secondaryIndexes": indexes }));

    assert_eq!(reply.json()["dropped"], json!([]));
    let stored =
        r#"{"secondaryIndexes.events":48000,"secondaryIndexes.explicitTransactions":2,"secondaryIndexes.streams":120}"#;
    assert_eq!(receiver.query("SELECT fields FROM usage"), [stored]);
}
