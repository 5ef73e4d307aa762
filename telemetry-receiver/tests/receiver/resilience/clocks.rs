//! Incorrect system clocks and implausible dates.

use std::fs;

use rustix::process::Signal;
use serde_json::{Value, json};
use telemetry_testkit::{http, wait_until};

use crate::support::{TestReceiver, exported, report, time};

#[test]
fn reports_get_503_until_the_clock_is_set() {
    let receiver = TestReceiver::start_at("2019-05-01T00:00:00Z");
    let rejected = receiver.post(&[], &report(1, 1, "26.1.0"));
    assert!(rejected.status == 503 && rejected.head.contains("retry-after: "), "{} {}", rejected.status, rejected.head);
    assert!(rejected.body.contains("clock"), "{}", rejected.body);
    let statuses = ["/readyz", "/v1/reports", "/livez"].map(|path| http::get(&receiver.reports, path).status);
    assert_eq!(statuses, [503, 503, 200]);
    assert!(receiver.log().contains("2019-05-01"), "{}", receiver.log());
    receiver.set_clock(&time(0));
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);
    assert_eq!(receiver.export(&[])[0]["day"], time(0)[..10]);
}

#[test]
fn reports_are_accepted_from_2026_on() {
    for (time, status) in [("2025-12-31T23:59:59Z", 503), ("2026-01-01T00:00:00Z", 202)] {
        assert_eq!(TestReceiver::start_at(time).post(&[], &report(1, 1, "26.1.0")).status, status, "{time}");
    }
}

/// On its first start, the receiver has no way to detect that the clock is ahead.
#[test]
fn starting_with_the_clock_in_the_future_loses_no_reports() {
    let mut receiver = TestReceiver::start_at("2037-12-01T00:00:00Z");
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);
    assert_eq!(receiver.days(), [("2037-12-01".to_owned(), 1)]);
    receiver.set_clock(&time(0));
    receiver.restart();
    let lines = || [1, 2, 60].map(|days| exported(&report(1, 1, "26.1.0"), days, days.into()));
    assert_eq!(receiver.import(&[], lines()), "Imported 3 reports\n");
    receiver.verify(4);
    // The reports also survive a copy to another database.
    fs::write(receiver.path("new.sqlite"), "").unwrap();
    let copied = receiver.succeed(&["copy", "--from", "telemetry.sqlite", "--to", "new.sqlite"]);
    assert!(copied.starts_with("Copied 4 reports"), "{copied}");
}

#[test]
fn import_skips_implausible_dates() {
    let receiver = TestReceiver::start();
    let row = |time: Value| json!({ "at": time, "body": report(1, 1, "26.1.0") });
    let good = (1..=20).map(|days| row(time(days).into()));
    let wrong =
        ["0001-01-01T00:00:00Z".into(), 0.into(), 46357.3.into(), "1999-12-31T23:59:59Z".into(), "2999-01-01".into()];
    let lines: Vec<_> = good.chain(wrong.map(row)).collect();
    let options = ["--time", "at", "--report", "body"];
    let imported = receiver.import(&options, lines.clone());
    assert!(imported.starts_with("Imported 20 reports\n"), "{imported}");
    for expected in [
        "Skipped days with an implausible date:\n  0001-01-01 (1 report)\n  1970-01-01 (1 report)\n  1999-12-31 (1 report)\n  2999-01-01 (1 report)\n",
        "Skipped 1 unreadable line:\n  line 23 of export: expected a timestamp such as 2026-11-28T08:00:00Z in at, found 46357.3",
    ] {
        assert!(imported.contains(expected), "{expected}: {imported}");
    }
    assert_eq!(receiver.days().len(), 20);
}

#[test]
fn retention_period_is_saved_while_deletion_is_paused() {
    let mut receiver = TestReceiver::start_at(&time(3));
    wait_until(|| receiver.query("SELECT value FROM setting").contains(&time(3)[..10].to_owned()));
    receiver.signal(Signal::TERM);
    receiver.wait();

    let database = receiver.path("telemetry.sqlite");
    let days_later = TestReceiver::with(&["--database", database.to_str().unwrap(), "--retention", "365d"]);
    wait_until(|| days_later.log().contains("The clock jumped"));

    assert_eq!(receiver.query("SELECT value FROM setting WHERE name = 'retention'"), ["365"]);
}
