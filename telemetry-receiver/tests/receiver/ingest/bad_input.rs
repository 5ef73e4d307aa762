//! One unusual report, file or visitor must not affect the others.

use std::fs;
use std::io::Write;
use std::net::TcpStream;

use rustix::process::Signal;
use serde_json::{Value, json};
use telemetry_testkit::bad_json::{self, RESERVED_KEY};
use telemetry_testkit::{Random, http};

use crate::support::{TestReceiver, exported, report, time, uuid};

const FIELDS: &str = r#"[
    {"path": "uses", "type": "counts"},
    {"path": "themes.*", "type": "label"},
    {"path": "load", "type": "number"},
    {"path": "jobs", "type": "count", "accumulates": true}
]"#;

const CATALOGUE: [&str; 2] = ["--catalogue", "catalogue"];

fn start() -> TestReceiver {
    TestReceiver::with_files(&[("--catalogue", FIELDS)], &[])
}

/// Mutates a real node's report, extended with [`FIELDS`].
fn mutated_report(random: &mut Random) -> String {
    let mut report: Value = serde_json::from_str(include_str!("../../data/own-telemetry-26.1.json")).unwrap();
    report["database"]["firstEpochId"] = uuid((1 + random.below(30)).into()).into();
    report["cluster"]["nodeId"] = uuid((100 + random.below(60)).into()).into();
    report["uses"] = json!({ "search": 2, "export": 1 });
    report["themes"] = json!({ "shop": "dark", "blog": "light" });
    report["load"] = json!(0.5);
    report["jobs"] = json!(7);

    String::from_utf8_lossy_owned(bad_json::mutate(&report, random))
}

/// Asserts that yesterday's reports can be counted, shown, exported and erased.
fn check_usable(receiver: &TestReceiver) {
    // An import rolls up all completed days.
    receiver.import(&CATALOGUE, [exported(&report(1, 1, "26.1.0"), 1, 1)]);
    assert!(receiver.succeed(&["verify"]).contains("totals are correct"));

    receiver.page("/");
    for field in ["version", "uses", "themes.*", "load", "jobs"] {
        receiver.page(&format!("/fields/{field}"));
        assert!(!receiver.table(&format!("fields/{field}")).is_empty(), "{field}");
    }
    assert!(receiver.succeed(&["export"]).lines().count() > 20);

    receiver.succeed(&["erase", "--installation", &uuid(1), "--catalogue", "catalogue"]);
    receiver.succeed(&["erase", "--day", &time(1)[..10], "--catalogue", "catalogue"]);
    assert_eq!(receiver.succeed(&["export"]), "");
}

/// Returns one column of a field's download.
fn column(receiver: &TestReceiver, field: &str, name: &str) -> Vec<Value> {
    receiver.table(&format!("fields/{field}")).iter().map(|row| row[name].clone()).collect()
}

#[test]
fn mutated_requests_are_rejected_or_usable() {
    let receiver = start();

    receiver.set_clock(&time(1));
    for seed in 0..80 {
        let response = receiver.post(&[], &mutated_report(&mut Random(seed)));
        assert!(response.status < 500, "seed {seed}: {}", response.body);
    }
    receiver.set_clock(&time(0));

    check_usable(&receiver);
}

#[test]
fn mutated_lines_of_files_are_skipped_or_usable() {
    let receiver = start();
    let mut random = Random(1);
    let mut lines = String::new();
    let mut table = "at,body\n".to_owned();
    for _ in 0..40 {
        lines += &format!("{{\"at\":\"{}\",\"body\":{}}}\n", time(1), mutated_report(&mut random));
        table += &format!("{},\"{}\"\n", time(1), mutated_report(&mut random).replace('"', "\"\""));
    }
    fs::write(receiver.path("lines"), lines).unwrap();
    fs::write(receiver.path("table"), table).unwrap();

    receiver.succeed(&["import", "lines", "table", "--time", "at", "--report", "body", "--catalogue", "catalogue"]);

    check_usable(&receiver);
}

#[test]
fn reserved_key_is_an_ordinary_label() {
    let receiver = start();
    let report = json!({ "uses": { RESERVED_KEY: 1 }, "themes": { "shop": RESERVED_KEY } });

    receiver.import(&CATALOGUE, [exported(&report, 1, 1)]);

    assert_eq!(column(&receiver, "uses", "value"), [RESERVED_KEY]);
    assert_eq!(column(&receiver, "themes.*", "value"), [RESERVED_KEY]);
}

#[test]
fn keys_of_counts_are_trimmed() {
    let receiver = start();

    receiver.import(&CATALOGUE, [exported(&json!({ "uses": { " ": 1, "search": 2, "search ": 3 } }), 1, 1)]);

    assert_eq!(receiver.export(&[])[0]["fields"]["uses"], json!({ "search": 5 }));
}

#[test]
fn nodes_beyond_the_limit_keep_their_counters_and_are_exported() {
    let receiver = start();
    let line = |node| {
        let mut report = report(1, node, if node <= 2 { "25.0.0" } else { "26.1.0" });
        report["jobs"] = json!(1);
        exported(&report, 1, node)
    };

    receiver.import(&CATALOGUE, (1..=10_002).map(line));

    assert_eq!(column(&receiver, "version", "nodes"), [10_000]);
    assert_eq!(column(&receiver, "jobs", "sum").iter().filter_map(Value::as_u64).sum::<u64>(), 10_002);
    assert_eq!(receiver.succeed(&["export"]).lines().count(), 10_002);
}

#[test]
fn comment_in_a_secrets_file_causes_a_warning_without_its_text() {
    for option in ["--token-file", "--password-file"] {
        let log = TestReceiver::with_files(&[(option, "first\n # swordfish\n")], &[]).log();

        assert!(log.contains(&format!("Line 2 of {} starts with #", &option[2..])), "{log}");
        assert!(!log.contains("swordfish"), "{log}");
    }
}

#[test]
fn one_worker_stops_cleanly_during_pages() {
    let mut receiver = TestReceiver::wrapped(&["/usr/bin/env", "TOKIO_WORKER_THREADS=1"], &[]);
    receiver
        .import(&[], (1..=100).map(|number| exported(&report(number, number, &format!("1.{number}.0")), 1, number)));
    let visit = |_| {
        let mut stream = TcpStream::connect(&receiver.dashboard).unwrap();
        stream.write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
        stream
    };
    let visitors: Vec<_> = (0..20).map(visit).collect();
    assert_eq!(http::Response::read(&visitors[0]).unwrap().status, 200);

    receiver.signal(Signal::TERM);

    assert!(receiver.wait(), "{}", receiver.log());
    assert!(!receiver.log().contains("panicked"), "{}", receiver.log());
}

#[test]
fn standard_csv_with_ambiguous_dates_gets_advice_about_its_dates() {
    let receiver = TestReceiver::start();
    fs::write(receiver.path("table"), "at,version\n03/04/2026,26.1.0\n").unwrap();

    let output = receiver.run(&["import", "table", "--time", "at"]);

    let message = String::from_utf8(output.stderr).unwrap();
    assert!(message.ends_with("Fix: check --time, and export that column in ISO 8601 format\n"), "{message}");
}

#[test]
fn cut_json_line_leaves_the_backslashes_in_the_last_line() {
    let receiver = TestReceiver::with_files(&[("--catalogue", r#"[{"path": "store", "type": "label"}]"#)], &[]);
    let intact = json!({ "at": time(1), "version": "26.1.0", "store": r"C:\new" });
    fs::write(receiver.path("lines"), format!("{{\"at\":\n{intact}")).unwrap();

    receiver.succeed(&["import", "lines", "--time", "at", "--catalogue", "catalogue"]);

    assert_eq!(receiver.export(&[])[0]["fields"]["store"], r"C:\new");
}
