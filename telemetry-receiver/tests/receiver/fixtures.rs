//! Reports, and receivers that have imported them, for the tests of several files.

use std::ops::RangeInclusive;

use rustix::process::Signal;
use serde_json::{Value, json};
use telemetry_testkit::{Fleet, wait_until};

use crate::support::{TestReceiver, exported, report, time};

/// The options that import a file of [`row`]s.
pub(crate) const TABLE: [&str; 4] = ["--time", "received_at", "--report", "body"];

/// Starts a receiver and imports the fleet's reports. Also returns the imported lines.
pub(crate) fn with_fleet(fleet: &Fleet, options: &[&str]) -> (TestReceiver, Vec<Value>) {
    let mut export = Vec::new();
    fleet.export(&mut export).unwrap();
    let lines: Vec<Value> = serde_json::Deserializer::from_slice(&export).into_iter().map(Result::unwrap).collect();

    let receiver = TestReceiver::with_files(&[("--catalogue", fleet.catalogue())], options);
    receiver.import(&["--catalogue", "catalogue", "--retention", "10000d"], lines.clone());
    (receiver, lines)
}

/// Builds an export line for a single-node installation, with the given `shop` section.
pub(crate) fn shop_line(installation: u128, days_ago: u64, version: &str, shop: Value) -> Value {
    let mut report = report(installation, installation, version);
    report["shop"] = shop;
    exported(&report, days_ago, installation << 16 | u128::from(days_ago))
}

/// Builds a line for each installation and day. `report(number, days_ago)` returns the version and the `shop` section.
pub(crate) fn shop_lines(
    installations: RangeInclusive<u128>,
    days_ago: impl IntoIterator<Item = u64>,
    report: impl Fn(u128, u64) -> (&'static str, Value),
) -> Vec<Value> {
    let mut lines = Vec::new();
    for days_ago in days_ago {
        for number in installations.clone() {
            let (version, shop) = report(number, days_ago);
            lines.push(shop_line(number, days_ago, version, shop));
        }
    }
    lines
}

/// Starts a receiver with `fields` as its catalogue, and imports `lines`.
pub(crate) fn with_lines(fields: &Value, options: &[&str], lines: impl IntoIterator<Item = Value>) -> TestReceiver {
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], options);
    receiver.import(&["--catalogue", "catalogue"], lines);
    receiver
}

/// Creates a database with 20 reports from yesterday. The receiver is stopped, so they are all in the file itself.
pub(crate) fn stopped_receiver() -> TestReceiver {
    let mut receiver = TestReceiver::start();
    receiver.signal(Signal::TERM);
    receiver.wait();
    receiver.import(&[], (1..=20).map(|number| exported(&report(number, number, "26.1.0"), 1, number)));
    receiver
}

/// Calls `send` for three installations until `is_recorded` returns `true`.
///
/// A busy receiver gives up recording a report's new fields after a second, and relies on later reports.
pub(crate) fn send_until<T>(send: impl Fn(u128) -> T, is_recorded: impl Fn() -> bool) {
    wait_until(|| {
        for installation in 1..=3 {
            send(installation);
        }
        is_recorded()
    });
}

/// Builds a row as another collector would have stored it.
pub(crate) fn row(days_ago: u64, body: &Value) -> Value {
    json!({ "received_at": time(days_ago), "body": body })
}

pub(crate) fn date(days_ago: u64) -> String {
    time(days_ago)[..10].to_owned()
}

/// Builds a report from a single-node installation.
pub(crate) fn single(installation: u128, version: &str) -> Value {
    report(installation, installation, version)
}

pub(crate) fn daily_installations(receiver: &TestReceiver) -> Vec<u64> {
    receiver.days().into_iter().map(|(_, count)| count).collect()
}
