//! Rolling up reports into daily totals per installation. The expected values are derived independently.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use telemetry_testkit::wait_until;

use crate::support::{TestReceiver, exported, report, time, uuid};

/// Builds a node's report without a persistent identifier. Only the nodes led by node 1 run on Kubernetes.
fn node(number: u128, leader: u128, projections: u64) -> Value {
    json!({
        "version": "26.1.0",
        "cluster": { "nodeId": uuid(number), "leaderId": uuid(leader) },
        "projections": { "totalCount": projections },
        "environment": { "isKubernetes": leader == 1 },
    })
}

/// Adds the persistent identifier to a report.
fn with_database_id(database: u128, mut report: Value) -> Value {
    report["database"] = json!({ "firstEpochId": uuid(database) });
    report
}

/// Converts reports to export lines dated yesterday, keeping their order.
fn yesterday(reports: &[Value]) -> Vec<Value> {
    reports.iter().zip(0..).map(|(report, key)| exported(report, 1, key)).collect()
}

/// Builds an export line for a single-node installation.
fn line(installation: u128, days_ago: u64) -> Value {
    line_with(installation, days_ago, &report(installation, installation, "26.1.0"))
}

fn line_with(installation: u128, days_ago: u64, report: &Value) -> Value {
    exported(report, days_ago, installation << 8 | u128::from(days_ago))
}

/// Fetches the rows of a download, such as `installations.json?version=26.1`.
fn rows(receiver: &TestReceiver, download: &str) -> Vec<Value> {
    receiver.get(&format!("/api/v1/{download}")).json().as_array().unwrap().clone()
}

fn column(rows: &[Value], name: &str) -> Vec<u64> {
    rows.iter().map(|row| row[name].as_u64().unwrap()).collect()
}

/// Returns each value of a field with its installation count, such as `3 to 4: 1`.
fn values(receiver: &TestReceiver, field: &str, filters: &str) -> Vec<String> {
    let rows = rows(receiver, &format!("fields/{field}.json?{filters}"));
    rows.iter().map(|row| format!("{}: {}", row["value"].as_str().unwrap(), row["installations"])).collect()
}

#[test]
fn a_cluster_is_one_installation() {
    let receiver = TestReceiver::start();
    let with_one_identified_node = [with_database_id(100, node(1, 1, 40)), node(2, 1, 0), node(3, 1, 0)];
    let without_identifier = [node(4, 4, 0), node(5, 4, 3)];
    let single = [with_database_id(101, node(6, 6, 0))];
    receiver.import(&[], yesterday(&[&with_one_identified_node[..], &without_identifier, &single].concat()));

    assert_eq!(column(&rows(&receiver, "installations.json"), "installations"), [3]);

    // A cluster takes the highest value among its nodes.
    let projections = |filters| values(&receiver, "projections.totalCount", filters);
    assert_eq!(projections(""), ["0: 1", "3 to 4: 1", "33 to 64: 1"]);
    assert_eq!(projections("environment.isKubernetes=true&version=26.1"), ["33 to 64: 1"]);
    assert_eq!(values(&receiver, "environment.isKubernetes", "projections.totalCount=3..64"), ["false: 1", "true: 1"]);
    receiver.verify(6);

    receiver.succeed(&["erase", "--installation", &uuid(100)]);
    assert_eq!(projections(""), ["0: 1", "3 to 4: 1"]);
    receiver.verify(3);
}

/// During startup, a node knows neither its leader nor its database ID. Its next report includes both.
#[test]
fn node_is_counted_once_when_its_identifier_arrives_later() {
    let field = json!([{ "path": "acme.requests", "type": "count", "accumulates": true }]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &field.to_string())], &[]);
    let mut starting = node(1, 0, 7);
    starting["acme"] = json!({ "requests": 5 });
    let mut running = with_database_id(100, node(1, 1, 1));
    running["acme"] = json!({ "requests": 2 });

    receiver.import(&["--catalogue", "catalogue"], yesterday(&[starting, running]));

    assert_eq!(values(&receiver, "projections.totalCount", ""), ["1: 1"]);
    assert_eq!(column(&receiver.table("fields/version"), "nodes"), [1]);
    assert_eq!(column(&receiver.table("fields/acme.requests"), "sum"), [7]);
}

#[test]
fn nodes_without_identifiers_are_counted_as_separate_installations() {
    let receiver = TestReceiver::start();
    let without_identifier = |number| {
        let mut report = report(number, number, "26.1.0");
        report["database"] = Value::Null;
        line_with(number, 1, &report)
    };

    receiver.import(&[], [line(1, 2), without_identifier(2), without_identifier(3)]);

    let days = rows(&receiver, "installations.json");
    assert_eq!(column(&days, "installations"), [1, 2]);
    assert_eq!(column(&days, "active"), [1, 3]);
}

/// Nothing in the first week of data is first-time. Importing an older report can revoke a later first-time count.
#[test]
fn first_time_installations_are_counted_separately() {
    let receiver = TestReceiver::start();
    let days_with_reports = || {
        let mut days = rows(&receiver, "installations.json");
        days.retain(|day| day["installations"] != 0);
        days
    };

    receiver.import(&[], [line(1, 20), line(1, 10), line(2, 10), line(1, 9), line(2, 9), line(3, 9)]);
    assert_eq!(column(&days_with_reports(), "installations"), [1, 2, 3]);
    assert_eq!(column(&days_with_reports(), "first_time"), [0, 1, 1]);

    receiver.import(&[], [line(3, 18)]);
    assert_eq!(column(&days_with_reports(), "installations"), [1, 1, 2, 3]);
    assert_eq!(column(&days_with_reports(), "first_time"), [0, 0, 1, 0]);
    receiver.verify(7);
}

/// Only the background task can do this rollup: no command runs, and the dashboard rolls up only the first day of data.
#[test]
fn background_task_rolls_up_reports_after_midnight() {
    let mut receiver = TestReceiver::start_at(&time(1));
    receiver.import(&[], [line(1, 3)]);
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);

    receiver.set_clock(&time(0));
    receiver.restart();

    wait_until(|| receiver.days().len() == 2);
}

/// Installation 1 stopped reporting a week ago, so it is still active on days when it sent nothing.
#[test]
fn erased_installation_is_removed_from_every_day() {
    let receiver = TestReceiver::start();
    let stopped = (7..=12).map(|days_ago| line(1, days_ago));
    let running = (1..=12).map(|days_ago| line(2, days_ago));
    receiver.import(&["--retention", "8d"], stopped.chain(running));

    // The filter makes the query read the installation sets instead of the daily totals.
    let reported_and_active = || -> BTreeSet<_> {
        let days = rows(&receiver, "installations.json?environment.os=Debian");
        column(&days, "installations").into_iter().zip(column(&days, "active")).collect()
    };
    assert_eq!(reported_and_active(), [(2, 2), (1, 2)].into());

    receiver.succeed(&["erase", "--installation", &uuid(1)]);

    assert_eq!(reported_and_active(), [(1, 1)].into());
    assert!(receiver.get("/metrics").body.contains("telemetry_receiver_installations 1\n"));
}

/// The last day has more distinct versions than the daily limit for a label field.
#[test]
fn version_fields_are_exempt_from_the_label_limit() {
    let receiver = TestReceiver::start();
    let with_own_version = |number, days_ago| {
        let mut report = report(number, number, "26.1.0");
        report["environment"]["osVersion"] = format!("12.{number}").into();
        line_with(number, days_ago, &report)
    };
    let first_day = (1..3).map(|number| with_own_version(number, 2));
    let last_day = (1..120).map(|number| with_own_version(number, 1));

    receiver.import(&[], first_day.chain(last_day));

    let days = rows(&receiver, "installations.json?environment.os=Debian&environment.osVersion=12.7");
    assert_eq!(column(&days, "installations"), [0, 1]);
}

#[test]
fn build_ids_are_grouped_as_an_unknown_release_but_exported_individually() {
    let receiver = TestReceiver::start();
    let versions = ["26.1.0", "26.1.0", "26.1.2", "abc1234", "nightly-20261201"];
    let reports: Vec<_> = (1..).zip(versions).map(|(number, version)| report(number, number, version)).collect();

    receiver.import(&[], yesterday(&reports));

    let releases = rows(&receiver, "releases.json");
    assert_eq!(releases.iter().map(|row| &row["release"]).collect::<Vec<_>>(), ["26.1", "unknown"]);
    assert_eq!(column(&releases, "installations"), [3, 2]);

    let exported: Vec<_> = receiver.export(&[]).into_iter().map(|mut line| line["version"].take()).collect();
    assert_eq!(exported, ["26.1.0", "26.1.0", "26.1.2", "1234", "20261201"]);

    // `erase --where` selects the same installations as the dashboard filter.
    let erased = receiver.succeed(&["erase", "--day", &time(1)[..10], "--where", "version=unknown"]);
    assert_eq!(erased, "Erased 2 reports\n");
}

#[test]
fn derived_fields_are_omitted_from_exports_and_multi_field_downloads() {
    let receiver = TestReceiver::start();
    receiver.import(&[], yesterday(&[with_database_id(100, node(1, 1, 7)), with_database_id(100, node(1, 1, 8))]));

    let outputs = [
        receiver.succeed(&["export"]),
        receiver.succeed(&["export", "--installation", &uuid(100)]),
        receiver.query("SELECT fields FROM usage").concat(),
        receiver.get("/api/v1/numbers.csv").body,
    ];

    for output in outputs {
        assert!(output.contains("projections.totalCount"), "{output}");
        for built_in in ["_reports", "_nodes", "_oldest"] {
            assert!(!output.contains(built_in), "{output}");
        }
    }
}

#[test]
fn nightly_count_logs_its_day_and_reports() {
    let mut receiver = TestReceiver::start_at("2026-12-22T12:00:00Z");
    for (number, version) in [(1, "25.0.0"), (2, "26.1.0"), (3, "26.1.0")] {
        assert_eq!(receiver.post_with_key(number, &report(number, number, version)), 202);
    }

    receiver.set_clock("2026-12-23T00:05:00Z");
    receiver.restart();

    wait_until(|| receiver.log().contains("INFO Counted 3 reports from 2026-12-22 in "));
}
