//! Stored reports and their totals.

use std::fs::File;
use std::io::Write;
use std::net::TcpStream;

use serde_json::{Value, json};
use telemetry_testkit::http;

use crate::support::{TestReceiver, exported, fleet, report, time, uuid};

/// Builds an export line dated yesterday.
fn line(installation: u128, node: u128, version: &str, key: u128) -> Value {
    exported(&report(installation, node, version), 1, key)
}

/// Returns each release with its installation count, such as `26.1: 3`.
fn releases(receiver: &TestReceiver) -> Vec<String> {
    let rows = receiver.table("releases").into_iter().filter(|row| row["installations"] != 0);
    rows.map(|row| format!("{}: {}", row["release"].as_str().unwrap(), row["installations"])).collect()
}

#[test]
fn later_report_overwrites_gauges_and_adds_to_counters() {
    let fields = json!([
        { "path": "acme.requests", "type": "count", "meaning": "Requests.", "accumulates": true },
        { "path": "acme.imports", "type": "counts", "meaning": "Imports.", "accumulates": true },
        { "path": "acme.users", "type": "count", "meaning": "Users." },
        { "path": "acme.command", "type": "label", "accumulates": true },
        { "path": "acme.remote", "type": "flag", "accumulates": true },
    ]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], &[]);

    for section in [
        json!({ "requests": 5, "imports": { "csv": 1 }, "users": 7, "command": "login", "remote": true }),
        json!({ "requests": 2, "imports": { "csv": 2, "json": 4 }, "users": 3, "command": "plan", "remote": false }),
        json!({ "users": 4 }),
    ] {
        let mut report = report(1, 2, "26.1.0");
        report["acme"] = section;
        assert_eq!(receiver.post(&[], &report).status, 202);
    }
    receiver.verify(3);

    let stored = receiver.export(&[])[0]["fields"].take();
    assert_eq!(stored["acme.requests"], 7);
    assert_eq!(stored["acme.users"], 4);
    assert_eq!(stored["acme.imports"], json!({ "csv": 3, "json": 4 }));
    assert_eq!(stored["acme.command"], json!(["plan", "login"]));
    assert_eq!(stored["acme.remote"], true);
}

#[test]
fn cluster_is_counted_under_its_newest_release() {
    let receiver = TestReceiver::start();
    let cluster = [line(1, 1, "9.0.1", 1), line(1, 2, "26.1.0", 2), line(1, 3, "25.1.0", 3)];
    let single = line(2, 1, "25.1.0", 4);

    receiver.import(&[], cluster.into_iter().chain([single]));
    receiver.verify(4);
    assert_eq!(releases(&receiver), ["26.1: 1", "25.1: 1"]);

    // The newest node is downgraded.
    receiver.import(&[], [line(1, 2, "9.0.1", 5)]);
    receiver.verify(5);
    assert_eq!(releases(&receiver), ["25.1: 2"]);
}

/// The forged versions arrive first and outnumber the real one.
#[test]
fn rarest_versions_are_grouped_as_other_beyond_the_limit() {
    let receiver = TestReceiver::start();
    let forged = (1..=1100).map(|number| line(number, number, &format!("0.0.{number}"), number));
    let real = (2000..2009).map(|number| line(number, number, "26.1.0", number));

    receiver.import(&[], forged.chain(real));
    receiver.verify(1109);

    let versions = receiver.table("fields/version");
    let nodes_with = |version| &versions.iter().find(|row| row["value"] == version).unwrap()["nodes"];
    assert_eq!(nodes_with("26.1.0"), 9);
    assert_eq!(nodes_with("other"), 101);
    assert_eq!(versions.len(), 1001);
}

#[test]
fn sums_beyond_i64_max_do_not_break_totals() {
    let catalogue = r#"[{ "path": "bytes", "type": "count", "meaning": "Bytes." }]"#;
    let receiver = TestReceiver::with_files(&[("--catalogue", catalogue)], &[]);
    let lines = (0..1100).map(|node| {
        let mut report = report(1, node, "26.1.0");
        report["bytes"] = (1_u64 << 53).into();
        exported(&report, 1, node)
    });

    receiver.import(&["--catalogue", "catalogue"], lines);
    receiver.verify(1100);

    receiver.succeed(&["erase", "--installation", &uuid(1)]);
    assert!(receiver.table("fields/bytes").is_empty());
}

#[test]
fn identifiers_addresses_and_unknown_text_are_not_stored() {
    let receiver = TestReceiver::start();
    let canary = "canary-7c1f.example.com";
    let installation = 0xc0ff_ee00_c0ff_ee00;
    let node = 0xbeef_beef_beef;
    let peer = 0xfeed_feed_feed;
    let leader = 0xface_face_face;

    let mut body = report(installation, node, "26.1.0");
    body["gossip"] = json!({ (uuid(peer)): "Leader", canary: "Leader" });
    body["cluster"]["nodeState"] = canary.into();
    body["cluster"]["leaderId"] = uuid(leader).into();
    body[canary] = json!({ canary: canary });
    let headers = ["Idempotency-Key: canary-7c1f.example.com", "X-Forwarded-For: canary-7c1f.example.com"];

    let client = TcpStream::connect(&receiver.reports).unwrap();
    (&client).write_all(http::report_request(&headers, &body.to_string()).as_bytes()).unwrap();
    assert_eq!(http::Response::read(&client).unwrap().status, 202);
    assert_eq!(receiver.post(&[], &format!("{canary}{{")).status, 400);

    // Sanity check: the search does find stored text.
    assert!(receiver.has_stored("environment.coreCount"));
    let address = client.local_addr().unwrap().to_string();
    for text in [canary, &uuid(installation), &uuid(node), &uuid(peer), &uuid(leader), &address] {
        assert!(!receiver.has_stored(text), "{text}");
    }
}

#[test]
fn erased_reports_leave_no_trace_and_are_not_restored_by_retries() {
    let receiver = TestReceiver::start();
    let post = |installation| receiver.post_with_key(installation, &report(installation, 1, "26.1.77"));
    assert_eq!(post(1), 202);
    assert_eq!(post(2), 202);

    assert_eq!(receiver.succeed(&["erase", "--installation", &uuid(1)]), "Erased 1 report\n");
    receiver.verify(1);
    assert_eq!(post(1), 200, "the repeated report was stored again");

    let today = &time(0)[..10];
    assert_eq!(receiver.succeed(&["erase", "--day", today]), "Erased 1 report\n");
    receiver.verify(0);
    assert!(!receiver.has_stored("26.1.77"));
}

#[test]
fn erase_includes_reports_from_the_same_cluster_that_lack_the_identifier() {
    let receiver = TestReceiver::start();
    let led_by = |leader, node| {
        let mut report = report(100, node, "26.1.0");
        report["cluster"]["leaderId"] = uuid(leader).into();
        report
    };
    let without_identifier = |leader, node, days_ago| {
        let mut report = led_by(leader, node);
        report["database"] = Value::Null;
        exported(&report, days_ago, node << 8 | u128::from(days_ago))
    };
    // Node 1 reports the identifier once, and then changes its leader. Node 2 shares only the first leader with it.
    let unidentified = |days_ago| [without_identifier(8, 1, days_ago), without_identifier(7, 2, days_ago)];
    let other_cluster = without_identifier(9, 3, 2);
    receiver.import(&[], [[exported(&led_by(7, 1), 3, 100), other_cluster], unidentified(2)].concat());

    assert_eq!(receiver.succeed(&["export", "--installation", &uuid(100)]).lines().count(), 3);
    assert_eq!(receiver.succeed(&["erase", "--installation", &uuid(100)]), "Erased 3 reports\n");
    receiver.verify(1);

    // Reports from other days have new idempotency keys.
    let again = receiver.import(&[], [0, 2, 60].map(unidentified).concat());
    assert_eq!(again, "Imported 0 reports; skipped 6 from erased installations\n");

    // Another installation has a node with the same identifier.
    let other = receiver.import(&[], [exported(&report(200, 1, "26.1.0"), 2, 200)]);
    assert!(other.starts_with("Imported 1 report"), "{other}");
}

/// The demo fleet's sections. They are listed, so that adding a section doesn't require simulating it.
const FLEET_SECTIONS: [&str; 9] = [
    "version", "uptime", "cluster", "configuration", "database", "environment", "gossip", "persistentSubscriptions",
    "projections",
];

/// The demo fleet must report every field of its sections, except `disableTls`, which its releases lack.
#[test]
fn simulated_fleet_reports_every_field() {
    let receiver = TestReceiver::start();
    fleet(60, 1).export(&mut File::create(receiver.path("export")).unwrap()).unwrap();

    receiver.succeed(&["import", "export"]);

    let catalogue: Vec<Value> = serde_json::from_str(&telemetry_core::Catalogue::of_linked().json()).unwrap();
    let missing: Vec<_> = catalogue
        .iter()
        .filter(|field| field["type"] != "identifier" && field["path"] != "configuration.disableTls")
        .map(|field| field["path"].as_str().unwrap())
        .filter(|path| FLEET_SECTIONS.contains(&path.split('.').next().unwrap()))
        .filter(|path| receiver.table(&format!("fields/{path}")).is_empty())
        .collect();
    assert_eq!(missing, [""; 0], "add new fields to telemetry-testkit/src/fleet.rs");
    assert_eq!(receiver.days(), [(time(1)[..10].to_owned(), 60)]);
}
