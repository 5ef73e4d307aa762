//! How `copy` treats the retention periods of its two databases, and what it and `erase` do to expired days.

use serde_json::{Value, json};
use telemetry_testkit::wait_until;

use crate::database;
use crate::fixtures::fleets::{office_fleet, orders_as};
use crate::fixtures::{expire, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report, time, uuid, write_database};

/// Creates `old.sqlite` beside the receiver's database, with reports from 200 days ago and from yesterday.
fn create_source(receiver: &TestReceiver, options: &[&str]) {
    let options = [&["--database", "old.sqlite", "--key-file", "telemetry.key"], options].concat();
    receiver.import(&options, [200, 1].map(|days| exported(&report(1, 1, "26.1.0"), days, days.into())));
}

/// Copies `old.sqlite` to the receiver's database, and returns the notes about retention.
fn copy(receiver: &TestReceiver) -> Vec<String> {
    let target = database::location(receiver.directory.path());
    let notes = receiver.notes(&["copy", "--from", "old.sqlite", "--to", &target, "--key-file", "telemetry.key"]);
    notes.lines().filter(|line| line.contains("retention")).map(str::to_owned).collect()
}

fn retention(receiver: &TestReceiver) -> Vec<String> {
    receiver.query("SELECT value FROM setting WHERE name = 'retention'")
}

#[test]
fn longer_period_is_transferred_to_a_target_that_has_none() {
    let mut receiver = TestReceiver::start();
    create_source(&receiver, &["--retention", "365d"]);

    let notes = copy(&receiver);

    let expected = "The destination now has the source's retention period, --retention 365d, also for its own reports. \
        To undo this, restart its receivers with --retention 90d, \
        which also deletes the copied reports that are older than that";
    assert_eq!(notes, [expected]);
    assert_eq!(retention(&receiver), ["365"]);
    assert!(copy(&receiver).is_empty());

    // The receiver counts and expires under one lock, for which `verify` waits.
    receiver.set_clock("2026-12-23T12:00:00Z");
    receiver.restart();
    wait_until(|| receiver.log().contains("Counted"));
    receiver.verify(2);
}

#[test]
fn period_up_to_the_default_is_not_transferred() {
    for options in [&[][..], &["--retention", "90d"], &["--retention", "30d"]] {
        let receiver = TestReceiver::start();
        create_source(&receiver, options);

        assert!(copy(&receiver).is_empty(), "{options:?}");
        assert!(retention(&receiver).is_empty(), "{options:?}");
    }
}

#[test]
fn longer_period_of_the_target_is_kept() {
    let receiver = TestReceiver::with(&["--retention", "500d"]);
    wait_until(|| !retention(&receiver).is_empty());
    create_source(&receiver, &["--retention", "365d"]);

    assert!(copy(&receiver).is_empty());
    assert_eq!(retention(&receiver), ["500"]);
}

#[test]
fn shorter_period_of_the_target_is_kept_with_a_warning() {
    for (options, source_period) in [(&["--retention", "365d"][..], "365d"), (&[], "90d")] {
        let receiver = TestReceiver::with(&["--retention", "30d"]);
        wait_until(|| !retention(&receiver).is_empty());
        create_source(&receiver, options);

        let notes = copy(&receiver).concat();

        assert!(notes.starts_with("Copied reports older than 30 days will expire"), "{notes}");
        assert!(notes.contains(&format!("period is 30d, but the source's is {source_period}.")), "{notes}");
        assert_eq!(retention(&receiver), ["30"]);
    }
}

/// Returns 30 days of reports. Of five installations, the last one reports every third day.
fn month() -> Vec<Value> {
    let mut lines = shop_lines(1..=4, 1..=30, |_, _| ("1.0.0", json!({})));
    lines.extend(shop_lines(5..=5, (1..=30).step_by(3), |_, _| ("1.0.0", json!({}))));
    lines
}

/// Starts a receiver on which all but the last ten days of [`month`] have expired.
fn with_expired_days(options: &[&str]) -> TestReceiver {
    let mut receiver = TestReceiver::with(options);
    receiver.import(options, month());
    match options {
        ["--database", file, ..] => {
            write_database(&receiver.path(file), "INSERT INTO setting (name, value) VALUES ('retention', '10')");
        }
        _ => receiver.set_retention(10),
    }
    receiver.restart();
    wait_until(|| filterable_days(&receiver).len() == 17);
    receiver
}

/// Returns the number of active installations on each day that can be filtered.
fn filterable_days(receiver: &TestReceiver) -> Vec<u64> {
    let days = receiver.get("/api/v1/installations.json?period=all&environment.os=Debian").json();
    days.as_array().unwrap().iter().filter_map(|day| day["active"].as_u64()).collect()
}

#[test]
fn copy_says_how_many_reports_it_skips_for_expired_days() {
    let receiver = with_expired_days(&[]);
    receiver.import(&["--database", "old.sqlite", "--key-file", "telemetry.key"], month());
    let target = database::location(receiver.directory.path());
    let copy = ["copy", "--from", "old.sqlite", "--to", &target, "--key-file", "telemetry.key"];

    assert_contains(&receiver.succeed(&copy), "Copied 0 reports (the source database contains 130 reports");

    let notes = receiver.notes(&copy);
    assert_contains(&notes, "Skipped 86 reports from days for which the destination keeps its own totals");
    assert_contains(&notes, "Fix: keep the source database if you need these reports");
}

#[test]
fn copy_says_that_it_skips_the_expired_first_week_of_a_smaller_successor() {
    let old = with_expired_days(&["--database", "old.sqlite", "--key-file", "telemetry.key"]);
    old.import(&[], shop_lines(1..=6, 31..=40, |_, _| ("1.0.0", json!({}))));
    let target = database::location(old.directory.path());

    let notes = old.notes(&["copy", "--from", "old.sqlite", "--to", &target, "--key-file", "telemetry.key"]);

    assert_contains(&notes, "Skipped 30 reports from");
}

#[test]
fn copy_keeps_the_oldest_week_filterable() {
    let old = with_expired_days(&["--database", "old.sqlite", "--key-file", "telemetry.key"]);
    let key_file = old.path("telemetry.key");
    let new = TestReceiver::with(&["--key-file", key_file.to_str().unwrap()]);

    let target = database::location(new.directory.path());
    let copy = ["copy", "--from", "old.sqlite", "--to", &target, "--key-file", "telemetry.key"];
    old.succeed(&copy);

    assert_eq!(filterable_days(&new), [5; 17]);
    assert!(!old.notes(&copy).contains("Skipped"));
}

#[test]
fn erase_keeps_the_oldest_week_filterable() {
    let receiver = with_expired_days(&[]);

    receiver.succeed(&["erase", "--installation", &uuid(1)]);

    assert_eq!(filterable_days(&receiver), [4; 17]);
}

#[test]
fn erase_with_totals_deletes_the_totals_of_numbers() {
    let receiver = with_expired_days(&[]);
    let days = "SELECT DISTINCT CAST(day AS TEXT) FROM telemetry_count WHERE field LIKE '.total.%'";
    assert_eq!(receiver.query(days).len(), 30);

    receiver.succeed(&["erase", "--day", &time(25)[..10], "--totals"]);

    assert_eq!(receiver.query(days).len(), 29);
}

/// Imports `lines` into a new database, and copies the expired [`month`] into it twice.
fn merge_month_into(lines: Vec<Value>) -> TestReceiver {
    let old = with_expired_days(&["--database", "old.sqlite", "--key-file", "telemetry.key"]);
    let key_file = old.path("telemetry.key");
    let key_option = ["--key-file", key_file.to_str().unwrap()];
    let new = TestReceiver::with(&key_option);
    new.import(&key_option, lines);

    let target = database::location(new.directory.path());
    let copy = ["copy", "--from", "old.sqlite", "--to", &target, "--key-file", "telemetry.key"];
    old.succeed(&copy);
    let days = new.table("installations");

    old.succeed(&copy);
    assert_eq!(new.table("installations"), days);
    old.succeed(&["verify", "--database", &target, "--key-file", "telemetry.key"]);
    new
}

fn active_installations(receiver: &TestReceiver, days_ago: u64) -> Value {
    let days = receiver.table("installations");
    days.iter().find(|row| row["day"] == time(days_ago)[..10]).unwrap()["active"].clone()
}

#[test]
fn copy_fills_the_week_after_the_last_report_of_the_target() {
    let receiver = merge_month_into(shop_lines(1..=4, 26..=30, |_, _| ("1.0.0", json!({}))));

    assert_eq!(receiver.days().len(), 30);
}

#[test]
fn copy_adds_the_first_days_of_a_source_that_took_over_from_the_target() {
    let receiver = merge_month_into(shop_lines(1..=4, 31..=40, |_, _| ("1.0.0", json!({}))));

    assert_eq!(receiver.days().len(), 40);
}

#[test]
fn copy_keeps_the_days_between_weekly_reports() {
    let receiver = merge_month_into(shop_lines(11..=20, [33, 26, 19], |_, _| ("1.0.0", json!({}))));

    assert_eq!(active_installations(&receiver, 22), 10);
}

#[test]
fn copy_keeps_the_last_active_days_of_a_larger_fleet() {
    let receiver = merge_month_into(shop_lines(11..=60, 26..=31, |_, _| ("1.0.0", json!({}))));

    assert_eq!(active_installations(&receiver, 22), 50);
}

#[test]
fn copy_keeps_the_last_active_days_of_a_larger_fleet_that_reports_weekly() {
    let receiver = merge_month_into(shop_lines(11..=30, [33, 26], |_, _| ("1.0.0", json!({}))));

    assert_eq!(active_installations(&receiver, 22), 20);
}

#[test]
fn copy_does_not_make_an_erased_installation_active_again() {
    let lines = shop_lines(1..=5, [22, 21, 20, 1], |_, _| ("1.0.0", json!({})));
    let source = ["--database", "old.sqlite", "--key-file", "telemetry.key"];
    let receiver = TestReceiver::start();
    receiver.import(&source, lines.clone());
    receiver.import(&[], lines);
    receiver.succeed(&["erase", "--installation", &uuid(1)]);

    let [file, key] = ["old.sqlite", "telemetry.key"].map(|name| receiver.path(name).display().to_string());
    let expiring = TestReceiver::with(&["--database", &file, "--key-file", &key, "--retention", "10d"]);
    wait_until(|| expiring.log().contains("Deleted"));
    drop(expiring);
    copy(&receiver);

    assert_eq!(active_installations(&receiver, 19), 4);
}

#[test]
fn copy_does_not_count_erased_reports() {
    let receiver = with_expired_days(&[]);
    let source = ["--database", "old.sqlite", "--key-file", "telemetry.key"];
    receiver.import(&source, shop_lines(11..=12, [20, 1], |_, _| ("1.0.0", json!({}))));
    receiver.succeed(&[&["erase", "--installation", &uuid(11)], &source[..]].concat());
    let target = database::location(receiver.directory.path());
    let copy = ["copy", "--from", "old.sqlite", "--to", &target, "--key-file", "telemetry.key"];

    assert_contains(&receiver.succeed(&copy), "Copied 1 report (the source database contains 2 reports");
    assert_contains(&receiver.notes(&copy), "Skipped 1 report from");
    assert_eq!(receiver.query("SELECT key FROM telemetry_report WHERE node = ''").len(), 1);
}

#[test]
fn copy_keeps_the_last_active_days_of_a_larger_fleet_with_different_weekdays() {
    let of_day = |days_ago: u64| {
        let first = 11 + 4 * u128::from(days_ago % 7);
        shop_lines(first..=first + 3, [days_ago], |_, _| ("1.0.0", json!({})))
    };

    let receiver = merge_month_into((26..=46).flat_map(of_day).collect());

    assert_eq!([25, 24, 20, 19].map(|days_ago| active_installations(&receiver, days_ago)), [28, 24, 8, 5]);
}

#[test]
fn copy_keeps_expired_days_without_reports() {
    let mut receiver = with_lines(&orders_as("count"), &[], office_fleet(1..=40));
    expire(&mut receiver, 10);
    let source = ["--database", "old.sqlite", "--key-file", "telemetry.key"];
    receiver.import(&source, shop_lines(99..=99, 1..=40, |_, _| ("1.0.0", json!({}))));

    copy(&receiver);

    // That is a Sunday.
    assert_eq!(active_installations(&receiver, 30), 3);
}

#[test]
fn copy_adds_the_stored_reports_of_a_smaller_fleet_that_took_over() {
    let shops = |last, days| shop_lines(1..=last, days, |_, _| ("1.0.0", json!({})));
    let mut receiver = with_lines(&orders_as("count"), &[], shops(4, 31..=35));
    receiver.set_retention(10);
    receiver.restart();
    wait_until(|| receiver.query("SELECT CAST(day AS TEXT) FROM telemetry_day").is_empty());
    receiver.import(&["--database", "old.sqlite", "--key-file", "telemetry.key"], shops(3, 21..=30));

    copy(&receiver);

    assert_eq!(receiver.query("SELECT key FROM telemetry_report").len(), 30);
}

#[test]
fn copy_announces_the_days_that_become_blank() {
    let old = with_expired_days(&["--database", "old.sqlite", "--key-file", "telemetry.key"]);
    old.import(&[], shop_lines(11..=12, 1..=20, |_, _| ("1.0.0", json!({}))));
    let target = database::location(old.directory.path());
    let copy = ["copy", "--from", "old.sqlite", "--to", &target, "--key-file", "telemetry.key"];

    assert_contains(&old.notes(&copy), "charts of totals are blank on 7 days, starting on 2026-12-02");
    assert!(!old.notes(&copy).contains("blank"));
}

#[test]
fn import_says_that_a_receivers_own_retention_overrides_a_longer_one() {
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 1, 1)]);

    let notes = receiver.notes(&["import", "export", "--retention", "365d"]);

    assert_contains(&notes, "A receiver's own --retention overrides this");
}
