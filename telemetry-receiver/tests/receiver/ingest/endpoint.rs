//! The ingest endpoint: which requests it accepts, and how it responds.

use std::fs;
use std::io::Write;
use std::net::{Shutdown, TcpStream};
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};
use telemetry_testkit::{http, wait_until};

use crate::support::{TestReceiver, report};

const VALID: &str = r#"{"version":"26.1.0"}"#;

/// The response that clients written for a vendor's previous collector expect.
const NEWEST_RELEASE: &str = r#"{"versions":[{"name":"v1.9.0"}]}"#;

/// Sends a request with a method and path such as `PUT /stats`.
fn send(receiver: &TestReceiver, method_and_path: &str, headers: &[&str], body: impl AsRef<[u8]>) -> http::Response {
    let body = body.as_ref();
    let headers: String = headers.iter().map(|header| format!("{header}\r\n")).collect();
    let head = format!("{method_and_path} HTTP/1.1\r\nHost: x\r\n{headers}Content-Length: {}\r\n\r\n", body.len());
    http::send(&receiver.reports, &[head.as_bytes(), body].concat()).unwrap()
}

#[track_caller]
fn assert_header(response: &http::Response, header: &str) {
    assert!(response.head.lines().any(|line| line == header), "{}", response.head);
}

fn read_fixture(name: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(name)).unwrap()
}

fn receiver_with_kurrentdb_plugins() -> TestReceiver {
    let plugins = Path::new(env!("CARGO_MANIFEST_DIR")).join("catalogues/kurrentdb-plugins.json");
    TestReceiver::with(&["--catalogue", plugins.to_str().unwrap()])
}

#[test]
fn the_receipt_is_the_hash_of_the_body() {
    let response = TestReceiver::start().post(&[], VALID);

    assert_eq!(response.status, 202);
    assert_eq!(response.json(), json!({ "dropped": [], "droppedCount": 0 }));
    assert_header(
        &response,
        "telemetry-receipt: sha256=d5c431090ae0981ca0904ec7056568cb48c69d9907144bb696c5ad4997e5891b",
    );
    assert!(!response.head.contains("allow:"), "only a refused method names others: {}", response.head);
}

#[test]
fn reports_are_deduplicated_by_idempotency_key() {
    let receiver = TestReceiver::start();
    let post = |headers: &[&str], version: &str| receiver.post(headers, &report(1, 2, version)).status;

    assert_eq!(post(&["Idempotency-Key: a"], "26.1.0"), 202);
    assert_eq!(post(&["Idempotency-Key: b"], "26.1.0"), 202);
    assert_eq!(post(&["Idempotency-Key: a"], "26.1.0"), 200, "the same report again");
    assert_eq!(post(&["Idempotency-Key: a"], "25.1.0"), 422, "another report with this key");

    // Reports without a key aren't deduplicated, because identical servers send identical reports.
    assert_eq!(post(&[], "26.1.0"), 202);
    assert_eq!(post(&[], "26.1.0"), 202);

    // An empty key is treated as no key.
    assert_eq!(post(&["Idempotency-Key:"], "26.1.0"), 202);
    assert_eq!(post(&["Idempotency-Key: "], "25.1.0"), 202);
    receiver.verify(6);
}

#[test]
fn common_header_variants_are_accepted() {
    let receiver = TestReceiver::with(&["--product", "Acme Server"]);

    for header in [
        "Content-Type: application/cloudevents+json",
        "Content-Type: Application/JSON; charset=utf-8",
        "ce-source: urn:telemetry-product:Acme%20Server",
        "ce-source: urn:telemetry-product:Acme%2520Server",
        // The default of `curl --data` and many older programs.
        "Content-Type: application/x-www-form-urlencoded",
        // A proxy decompressed the body but kept the header.
        "Content-Encoding: gzip",
        "Content-Encoding: GZIP",
        "Content-Encoding: Identity",
        // Java clients name their character set.
        "Content-Encoding: UTF-8",
    ] {
        let response = receiver.post(&[header], VALID);
        assert_eq!(response.status, 202, "{header}: {}", response.body);
    }
}

#[test]
fn invalid_requests_get_descriptive_errors() {
    let receiver = TestReceiver::with(&["--product", "Acme Server"]);
    let check = |headers: &[&str], body: &str, status: u16, message: &str| {
        let response = receiver.post(headers, body);
        assert_eq!(response.status, status, "{headers:?} {body:.40}: {}", response.body);
        assert!(response.body.contains(message), "{headers:?} {body:.40}: {}", response.body);
    };

    for encoding in ["br", "Deflate", "zstd", "compress", "gzip, br"] {
        check(&[&format!("Content-Encoding: {encoding}")], VALID, 415, "expected gzip or none");
    }
    check(&["ce-source: urn:telemetry-product:KurrentDB"], VALID, 422, "only accepts reports from Acme Server");

    check(&[], "", 400, "not valid JSON");
    check(&[], "{", 400, "not valid JSON");
    check(&[], "[]", 400, "the array contains no reports");
    check(&[], "[5]", 400, "or an array of objects");
    check(&[], &"[".repeat(100_000), 400, "recursion limit");

    check(&[], "{}", 422, "no field");
    check(&[], r#"{"version":5,"other":{"a":1}}"#, 422, "not in the catalogue");
    check(&[], r#"{"cluster":{"nodeId":"00000000-0000-0000-0000-000000000000"}}"#, 422, "no field");

    check(&[], &json!({ "version": "1".repeat(300_000) }).to_string(), 413, "256 KiB");
    check(&[], &json!(vec![json!({}); 4097]).to_string(), 413, "4096 reports");
}

#[test]
fn sender_may_close_the_connection_after_the_last_byte() {
    let receiver = TestReceiver::start();
    let send_and_close = |request: &str| {
        let mut stream = TcpStream::connect(&receiver.reports).unwrap();
        stream.write_all(request.as_bytes()).unwrap();
        stream.shutdown(Shutdown::Write).unwrap();
        http::Response::read(stream).unwrap().status
    };
    let request = http::report_request(&[], &format!("{VALID}\n"));

    for _ in 0..10 {
        assert_eq!(send_and_close(&request), 202);
    }
    assert_eq!(send_and_close(request.trim_end()), 400, "the body is valid JSON, but one byte short");
    receiver.verify(10);
}

#[test]
fn gzipped_reports_are_accepted() {
    let receiver = TestReceiver::start();
    let gzip = |text: &str| {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(text.as_bytes()).unwrap();
        encoder.finish().unwrap()
    };
    let post = |body: &[u8]| send(&receiver, "POST /v1/reports", &["Content-Encoding: gzip"], body).status;

    assert_eq!(post(&gzip(VALID)), 202);
    assert_eq!(post(&gzip(&format!("{}5", " ".repeat(300_000)))), 413, "too large when it is unpacked");
    let damaged_end = [gzip(&" ".repeat(300_000)), b"not gzip".to_vec()].concat();
    assert_eq!(post(&damaged_end), 413, "it was unpacked beyond the limit");
    assert_eq!(post(&gzip(VALID)[..20]), 400, "cut off");
    receiver.verify(1);
}

#[test]
fn batches_are_accepted_or_rejected_atomically() {
    let receiver = TestReceiver::start();
    let post = |key: &str, versions: &[&str]| {
        let reports: Vec<_> = versions.iter().map(|version| json!({ "version": version, "new": 1 })).collect();
        receiver.post(&[&format!("Idempotency-Key: {key}")], &json!(reports))
    };

    let accepted = post("a", &["26.1.0", "25.1.0"]);
    assert_eq!(accepted.status, 202);
    assert_eq!(accepted.json()["dropped"], json!([{ "field": "new", "reason": "not in the catalogue" }]));
    assert_eq!(post("a", &["26.1.0", "25.1.0"]).status, 200);

    // The batch's second report gets the key `a/2`. A conflict on that key also rejects the new third report.
    assert_eq!(receiver.post(&["Idempotency-Key: a/2"], &json!({ "version": "25.1.0", "new": 1 })).status, 200);
    assert_eq!(post("a", &["26.1.0", "25.0.0", "24.10.0"]).status, 422);

    let rejected = post("b", &["26.1.0", "none"]);
    assert_eq!(rejected.status, 422);
    assert!(rejected.body.contains("report 2 in the array"), "{}", rejected.body);
    receiver.verify(2);

    // This batch is too large for a single SQL statement.
    assert_eq!(post("c", &["26.1.0"; 1300]).status, 202);
    receiver.verify(1302);
}

#[test]
fn invalid_fields_are_dropped_and_the_rest_is_stored() {
    let receiver = TestReceiver::start();
    let body = r#"{
        "version": "26.1.0", "tag": null, "edition": "secret", "uptime": "1.02:03:04.5",
        "configuration": { "clusterSize": 9007199254740993, "insecure": true, "insecure": false, "new": [1] },
        "environment": { "coreCount": 4.0, "totalMemory": -1, "totalDiskSpace": 1e300 },
        "projections": 7, "unknown": { "a": 1, "b": 2 }, "empty": {}
    }"#;

    let response = receiver.post(&[], body);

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
    assert_eq!(response.status, 202);
    assert_eq!(response.json(), json!({ "dropped": dropped, "droppedCount": 7 }));

    let stored = r#"{"configuration.insecure":false,"edition":"other","environment.coreCount":4,"uptime":"PT93784S","version":"26.1.0"}"#;
    assert_eq!(receiver.query("SELECT fields FROM usage"), [stored]);
}

#[test]
fn response_lists_at_most_50_dropped_fields_but_counts_all() {
    let mut report = json!({ "version": "26.1.0" });
    for number in 0..60 {
        report[format!("a{number}")] = json!(0);
    }

    let response = TestReceiver::start().post(&[], &report).json();

    assert_eq!(response["dropped"].as_array().unwrap().len(), 50);
    assert_eq!(response["droppedCount"], 60);
}

/// Many clients write the whole body before reading the response. Others send less than their `Content-Length`.
#[test]
fn oversized_reports_are_rejected_immediately() {
    let receiver = TestReceiver::start();

    for (announced, sent) in [(1_000_000_000, 0), (1_000_000_000, 300_000), (3_000_000, 3_000_000)] {
        let head = format!("POST /v1/reports HTTP/1.1\r\nHost: x\r\nContent-Length: {announced}\r\n\r\n");
        let response = http::send(&receiver.reports, &[head.as_bytes(), &vec![b' '; sent]].concat()).unwrap();
        assert_eq!(response.status, 413, "{sent} of {announced} bytes");
    }

    // Each chunk is 1 KiB, and the body never ends.
    let chunks = format!("400\r\n{:1024}\r\n", "").repeat(257);
    let request = format!("POST /v1/reports HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n{chunks}");
    assert_eq!(http::send(&receiver.reports, request.as_bytes()).unwrap().status, 413);
}

#[test]
fn get_request_validates_the_token_and_product() {
    let receiver = TestReceiver::with_files(&[("--token-file", "t0ken")], &["--product", "Acme Server"]);
    let check = |headers: &[&str]| {
        let response = send(&receiver, "GET /v1/reports", headers, "");
        assert_header(&response, concat!("telemetry-receiver: ", env!("CARGO_PKG_VERSION")));
        response
    };
    let token = "Authorization: Bearer t0ken";

    let accepted = check(&[token, "ce-source: urn:telemetry-product:Acme%20Server"]);
    assert_eq!(accepted.status, 200);
    assert_eq!(accepted.json(), json!({ "receiver": "telemetry-receiver" }));

    assert_eq!(check(&[]).status, 401);
    for wrong in ["", "Bearer", "Bearer t0ke", "Basic t0ken", "t0ken"] {
        assert_eq!(check(&[&format!("Authorization: {wrong}")]).status, 401, "{wrong}");
    }
    assert_eq!(check(&[token, "ce-source: urn:telemetry-product:Other"]).status, 422);
}

#[test]
fn product_is_pinned_by_the_first_post_but_not_by_a_get() {
    let receiver = TestReceiver::start();
    let status = |method: &str, product: &str| {
        let source = format!("ce-source: urn:telemetry-product:{product}");
        send(&receiver, &format!("{method} /v1/reports"), &[&source], VALID).status
    };

    assert_eq!(status("GET", "Other"), 200);
    assert_eq!(status("POST", "Acme"), 202);
    assert_eq!(status("GET", "Other"), 422);
}

#[test]
fn legacy_clients_get_the_custom_response_on_any_path() {
    let receiver = TestReceiver::with_files(&[("--answer", NEWEST_RELEASE)], &[]);

    for (request, body) in [
        ("POST /", VALID),
        ("POST /v1/checkupgrade?source=a", VALID),
        ("PUT /report-usage-stats/push", VALID),
        // These requests contain nothing to store.
        ("POST /v1/reports", r#"{"mine":1}"#),
        ("POST /v1/reports", "{}"),
        ("GET /v1/checkupgrade?version=26.1", ""),
    ] {
        let response = send(&receiver, request, &[], body);
        assert_eq!(response.status, 200, "{request}");
        assert_eq!(response.body, NEWEST_RELEASE, "{request}");
        assert_header(&response, "content-type: application/json");
    }

    assert!(receiver.get("/metrics").body.contains("\ntelemetry_receiver_unknown_reports_total 2\n"));
    receiver.verify(3);

    fs::write(receiver.path("answer"), "\u{feff}Use 2.0!").unwrap();
    wait_until(|| send(&receiver, "POST /", &[], VALID).body == "Use 2.0!");
}

#[test]
fn custom_response_keeps_the_valid_reports_of_an_array() {
    let receiver = TestReceiver::with_files(&[("--answer", NEWEST_RELEASE)], &[]);
    let array = json!([report(1, 1, "26.1.0"), { "event": "ping" }, report(2, 2, "26.1.0")]);

    assert_eq!(receiver.post(&[], &array).body, NEWEST_RELEASE);
    assert_eq!(receiver.post_with_key(1, &array), 422);

    receiver.verify(2);
    assert!(receiver.get("/metrics").body.contains("\ntelemetry_receiver_unknown_reports_total 1\n"));
}

#[test]
fn custom_response_is_not_used_for_keyed_or_invalid_requests() {
    let receiver = TestReceiver::with_files(&[("--answer", NEWEST_RELEASE)], &[]);

    let with_key = send(&receiver, "POST /", &["Idempotency-Key: a"], VALID);
    assert_eq!(with_key.status, 202);
    assert_eq!(with_key.json()["droppedCount"], 0);

    assert_eq!(send(&receiver, "POST /", &[], "[]").status, 400);
    assert_eq!(send(&receiver, "DELETE /", &[], "").status, 405);
    receiver.verify(1);
}

#[test]
fn placeholder_identifiers_do_not_merge_installations() {
    let fields = json!([{ "path": "host", "type": "identifier", "installation": true }]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], &[]);

    for host in ["Unknown", "Unknown", "(none)", "localhost.localdomain", "unknown-7", "unknown-7"] {
        let response = receiver.post(&[], &json!({ "host": host, "version": "1.0.0" }));
        assert_eq!(response.status, 202, "{host}: {}", response.body);
    }

    // Each of the four placeholder reports is a separate installation.
    assert_eq!(receiver.query("SELECT CAST(COUNT(DISTINCT installation) AS TEXT) FROM usage"), ["5"]);

    assert_eq!(receiver.post(&[], &json!({ "host": "unknown" })).status, 202, "a placeholder is a valid field");
}

#[test]
fn country_is_read_only_from_the_proxy_header() {
    let receiver = TestReceiver::with(&["--country-header", "CF-IPCountry"]);
    let post = |headers: &[&str], version: &str| {
        assert_eq!(receiver.post(headers, &json!({ "version": version, "country": "Atlantis" })).status, 202);
    };

    post(&["cf-ipcountry: de"], "26.1.1");
    post(&["CF-IPCountry: FR", "CF-IPCountry: AT"], "26.1.2");
    post(&["CF-IPCountry: 192.0.2.1"], "26.1.3");
    post(&["CF-IPCountry: XX"], "26.1.4");
    post(&["CF-IPCountry: T1"], "26.1.5");
    post(&[], "26.1.6");

    let stored = [
        r#"{"country":"AT","version":"26.1.2"}"#,
        r#"{"country":"DE","version":"26.1.1"}"#,
        r#"{"version":"26.1.3"}"#,
        r#"{"version":"26.1.4"}"#,
        r#"{"version":"26.1.5"}"#,
        r#"{"version":"26.1.6"}"#,
    ];
    assert_eq!(receiver.query("SELECT CAST(fields AS TEXT) FROM usage ORDER BY 1"), stored);
    assert_eq!(receiver.post(&["CF-IPCountry: DE"], "{}").status, 422, "a country alone is no report");
}

#[test]
fn country_is_dropped_without_the_country_header_option() {
    let response =
        TestReceiver::start().post(&["CF-IPCountry: DE"], &json!({ "version": "26.1.0", "country": "Atlantis" }));

    assert_eq!(response.json()["droppedCount"], 1);
}

#[test]
fn native_kurrentdb_reports_are_accepted() {
    let receiver = receiver_with_kurrentdb_plugins();

    // KurrentDB uses chunked encoding and sends no idempotency key.
    let response = http::send(&receiver.reports, read_fixture("posted-26.1.http").as_bytes()).unwrap();
    assert_eq!(response.status, 202);
    assert_eq!(response.json()["dropped"], json!([]));
    assert!(receiver.query("SELECT fields FROM usage")[0].contains(r#""environment.os":"Debian""#));

    for release in ["23.10", "24.10", "25.0", "26.1"] {
        let response = receiver.post(&[], &read_fixture(&format!("own-telemetry-{release}.json")));
        assert_eq!(response.status, 202, "{release}: {}", response.body);
    }

    let releases: Vec<Value> = receiver.table("releases").into_iter().map(|row| row["release"].clone()).collect();
    assert_eq!(releases, ["26.1", "25.0", "24.10", "23.10"]);

    let plugin = receiver.get("/api/v1/fields/netMD5.enabled.json").json();
    assert_eq!(plugin[0]["value"], "true");
    assert_eq!(plugin[0]["nodes"], 4);
}

#[test]
fn native_kurrentdb_reports_share_one_tcp_field() {
    let receiver = TestReceiver::start();
    for release in ["23.10", "26.1"] {
        receiver.post(&[], &read_fixture(&format!("own-telemetry-{release}.json")));
    }

    let rows = receiver.table("fields/configuration.enableExternalTcp");
    let nodes: u64 = rows.iter().map(|row| row["nodes"].as_u64().unwrap()).sum();
    assert_eq!(nodes, 2);
}

#[test]
fn tcp_field_page_names_the_versions_that_do_not_report_it() {
    let receiver = TestReceiver::start();
    receiver.post(&[], &read_fixture("own-telemetry-26.1.json"));

    let page = receiver.page("/fields/configuration.enableExternalTcp").text();

    assert!(page.contains("Version 24.2 doesn't report it"), "{page}");
    assert!(!page.contains("Up to 24.0"), "{page}");
}

#[test]
fn only_unexpected_values_of_native_kurrentdb_reports_are_listed_as_dropped() {
    let receiver = TestReceiver::start();
    let dropped = |change: fn(&mut Value)| -> Vec<Value> {
        let mut report = serde_json::from_str(&read_fixture("own-telemetry-26.1.json")).unwrap();
        change(&mut report);
        let response = receiver.post(&[], &report).json();
        response["dropped"].as_array().unwrap().iter().map(|dropped| dropped["field"].clone()).collect()
    };

    assert_eq!(dropped(|_| {}), [""; 0]);
    assert_eq!(dropped(|report| report["licensing"] = json!({ "licenseId": "a1", "isExpired": true })), [""; 0]);
    assert_eq!(dropped(|report| report["database"]["epochNumber"] = json!(-1)), [""; 0]);

    assert_eq!(dropped(|report| report["database"]["epochNumber"] = json!(-2)), ["database.epochNumber"]);
    assert_eq!(dropped(|report| report["futurePlugin"] = json!({ "enabled": true })), ["futurePlugin"]);
    assert_eq!(dropped(|report| report["autoScavenge"]["schedule"] = json!("daily")), ["autoScavenge"]);
    assert_eq!(dropped(|report| report["cluster"]["tcpApi"] = json!({ "enabled": true })), ["cluster.tcpApi"]);

    for fields in receiver.query("SELECT CAST(fields AS TEXT) FROM usage") {
        assert!(!fields.contains("licensing") && !fields.contains(r#"epochNumber":-"#), "{fields}");
    }
}

#[test]
fn another_products_section_with_a_plugins_name_is_listed_as_dropped() {
    let response = TestReceiver::start().post(&[], &json!({ "version": "1.0.0", "licensing": { "isTrial": true } }));

    assert_eq!(response.json()["dropped"][0]["field"], "licensing");
}

#[test]
fn secondary_index_counts_are_stored() {
    let receiver = receiver_with_kurrentdb_plugins();
    let indexes = json!({
        "streams": 120, "events": 48_000, "explicitTransactions": 2, "explicitTransactionLastSeen": "2026-03-01T08:00:00Z",
    });

    let response = receiver.post(&[], &json!({ "secondaryIndexes": indexes }));

    assert_eq!(response.json()["dropped"], json!([]));
    let stored =
        r#"{"secondaryIndexes.events":48000,"secondaryIndexes.explicitTransactions":2,"secondaryIndexes.streams":120}"#;
    assert_eq!(receiver.query("SELECT fields FROM usage"), [stored]);
}

#[test]
fn nested_lists_keep_at_most_a_thousand_labels() {
    let receiver = TestReceiver::with_files(&[("--catalogue", r#"[{"path":"sites[].tags","type":"labels"}]"#)], &[]);
    let site = |name| json!({ "tags": (0..501).map(|number| format!("{name}{number}")).collect::<Vec<_>>() });

    let response = receiver.post(&[], &json!({ "sites": [site("a"), site("b")] }));

    assert_eq!(response.json()["dropped"][0]["reason"], "more than 1000 values");
    assert_eq!(receiver.export(&[])[0]["fields"]["sites[].tags"].as_array().unwrap().len(), 1000);
}

#[test]
fn token_can_contain_non_ascii_characters() {
    let receiver = TestReceiver::with_files(&[("--token-file", "schlüssel")], &[]);

    assert_eq!(receiver.post(&["Authorization: Bearer schlüssel"], VALID).status, 202);
    assert_eq!(receiver.post(&["Authorization: Bearer schlössel"], VALID).status, 401);
}
