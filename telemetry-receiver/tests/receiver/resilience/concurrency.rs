//! Concurrent processes sharing a database must not lose reports or corrupt totals.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::ops::Range;
use std::process::{Output, Stdio};

use serde_json::json;
use telemetry_testkit::wait_until;

use crate::database;
use crate::fixtures::catalogues::reload;
use crate::support::{TestReceiver, exported, report, time, uuid};

/// Writes an export file with one report per installation and day.
fn write_export(receiver: &TestReceiver, name: &str, days: Range<u64>, installations: Range<u128>) {
    let line = |days_ago, installation| {
        exported(&report(installation, installation, "26.1.0"), days_ago, installation << 16 | u128::from(days_ago))
            .to_string()
            + "\n"
    };
    let lines = days.flat_map(|day| installations.clone().map(move |installation| line(day, installation)));
    fs::write(receiver.path(name), lines.collect::<String>()).unwrap();
}

/// Starts a second receiver on the same database.
fn beside(receiver: &TestReceiver) -> TestReceiver {
    TestReceiver::beside(receiver, &["--database", &database::location(receiver.directory.path())])
}

/// Runs the commands concurrently, asserts that they succeed, and returns their stdout.
#[track_caller]
fn run_together<const COUNT: usize>(receiver: &TestReceiver, commands: [&[&str]; COUNT]) -> [String; COUNT] {
    let start = |arguments| {
        let mut command = receiver.command(arguments);
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    };
    let children = commands.map(start);
    children.map(|child| {
        let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
        assert!(status.success(), "{}", String::from_utf8_lossy(&stderr));
        String::from_utf8(stdout).unwrap()
    })
}

#[test]
fn concurrent_imports_produce_correct_totals() {
    let first = TestReceiver::start();
    let _second = beside(&first);
    for (name, installations) in [("one", 0..300), ("two", 300..600), ("three", 600..900)] {
        write_export(&first, name, 1..3, installations);
    }
    first.succeed(&["import", "one"]);
    let imported = run_together(&first, [&["import", "two"], &["import", "three"]]);
    assert_eq!(imported, ["Imported 600 reports\n"; 2]);

    first.verify(1800);
    assert_eq!(first.days(), [2, 1].map(|days| (time(days)[..10].to_owned(), 900)));
}

/// The result must be the same whichever command runs first.
#[test]
fn concurrent_import_does_not_restore_an_erased_installation() {
    let receiver = TestReceiver::start();
    write_export(&receiver, "export", 1..20, 0..30);
    let installation = uuid(7);
    run_together(&receiver, [&["import", "export"], &["erase", "--installation", &installation]]);
    receiver.verify(19 * 29);
}

/// While a slow reader stalls the export, a re-import with a new identifier field reassigns every report.
#[test]
fn export_lists_each_report_once_during_a_concurrent_reimport() {
    let field = json!([{ "path": "acme.id", "type": "identifier", "installation": true }]).to_string();
    let receiver = TestReceiver::start();
    let line = |node| {
        let mut report = json!({ "version": "26.1.0", "cluster": { "nodeId": uuid(node) } });
        report["acme"] = json!({ "id": uuid(node) });
        exported(&report, 1, node)
    };
    receiver.import(&[], (1..=1500).map(line));
    let mut export = receiver.command(&["export"]).stdout(Stdio::piped()).spawn().unwrap();
    let mut output = BufReader::new(export.stdout.take().unwrap());
    let mut text = String::new();
    output.read_line(&mut text).unwrap();
    fs::write(receiver.path("catalogue"), field).unwrap();
    receiver.import(&["--catalogue", "catalogue"], (1..=1500).map(line));
    output.read_to_string(&mut text).unwrap();
    assert!(export.wait().unwrap().success());
    assert_eq!(text.lines().count(), 1500);
    assert_eq!(receiver.days(), [(time(1)[..10].to_owned(), 1500)]);
}

#[test]
fn concurrent_commands_lose_no_reports() {
    let first = TestReceiver::start();
    let _second = beside(&first);
    write_export(&first, "one", 1..4, 0..200);
    write_export(&first, "two", 1..4, 200..400);
    first.succeed(&["import", "one"]);

    // Create a second database as the source for `copy`.
    write_export(&first, "three", 1..4, 400..600);
    let other = ["--database", "other.sqlite", "--key-file", "telemetry.key"];
    first.succeed(&[&["import", "three"], &other[..]].concat());

    let day = &time(3)[..10];
    let to = database::location(first.directory.path());
    run_together(
        &first,
        [
            &["import", "two"],
            &["copy", "--from", "other.sqlite", "--to", &to, "--key-file", "telemetry.key"],
            &["verify"],
            &["export"],
            &["erase", "--day", day, "--where", "environment.os=Debian", "--dry-run"],
            &["erase", "--installation", &uuid(1000)],
        ],
    );

    first.verify(1800);
    assert_eq!(first.days(), [3, 2, 1].map(|days| (time(days)[..10].to_owned(), 600)));
}

/// The dashboard rolls up the first day while it is in progress. Reports that arrive later must still be counted.
#[test]
fn the_first_day_is_complete_right_after_midnight() {
    let mut receiver = TestReceiver::start_at(&time(1));
    let post = |installations: Range<u128>| {
        let report = |installation| report(installation, installation, "26.1.0");
        installations.for_each(|installation| assert_eq!(receiver.post(&[], &report(installation)).status, 202));
    };
    post(0..10);
    assert_eq!(receiver.days()[0].1, 10);
    post(10..25);
    receiver.set_clock(&time(0));
    receiver.restart();
    // The badge may show the old number until the rollup finishes.
    wait_until(|| receiver.get("/badge.svg").body.contains("aria-label=\"25 installations\""));
}

/// A cluster is counted under every label that its nodes report, but only under their newest version.
#[test]
fn changing_a_field_type_triggers_a_recount() {
    let field = |kind: &str| json!([{ "path": "acme.driver", "type": kind }]).to_string();
    let receiver = TestReceiver::with_files(&[("--catalogue", &field("label"))], &[]);
    let line = |node: u128, driver: &str| {
        let mut report = report(1, node, "26.1.0");
        report["acme"] = json!({ "driver": driver });
        exported(&report, 1, node)
    };
    receiver.import(&["--catalogue", "catalogue"], [line(1, "1.9"), line(2, "1.10")]);
    let drivers = || {
        let rows = receiver.table("fields/acme.driver").into_iter().filter(|row| row["installations"] != 0);
        rows.map(|row| row["value"].clone()).collect::<Vec<_>>()
    };
    assert_eq!(drivers(), ["1.10", "1.9"]);
    reload(&receiver, &field("version"));
    receiver.import(&["--catalogue", "catalogue"], []);
    assert_eq!(drivers(), ["1.10"]);
}

/// A node's reports must be summed by `export` even if no rollup has seen the new counter yet.
#[test]
fn newly_added_counter_accumulates_immediately() {
    let receiver = TestReceiver::with_files(&[("--catalogue", "[]")], &[]);
    let post = |installation, requests| {
        let mut report = report(installation, installation, "26.1.0");
        report["acme"] = json!({ "requests": requests });
        let response = receiver.post(&[], &report);
        assert_eq!(response.status, 202);
        !response.body.contains("acme")
    };
    let field = json!([{ "path": "acme.requests", "type": "count", "accumulates": true }]);
    fs::write(receiver.path("catalogue"), field.to_string()).unwrap();
    wait_until(|| post(1, 1));
    assert!(post(2, 5) && post(2, 7));
    assert!(receiver.succeed(&["export"]).contains("\"acme.requests\":12,"));
}
