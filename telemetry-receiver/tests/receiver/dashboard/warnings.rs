//! Warnings about a stalled rollup.

use std::fs;

use jiff::Timestamp;
use telemetry_testkit::wait_until;

use crate::support::{TestReceiver, assert_contains, exported, report};

#[track_caller]
fn last_counted_day(receiver: &TestReceiver) -> String {
    let metrics = receiver.get("/metrics").body;
    let seconds =
        metrics.lines().find_map(|line| line.strip_prefix("telemetry_receiver_last_counted_day_timestamp_seconds "));
    Timestamp::from_second(seconds.unwrap().parse().unwrap()).unwrap().to_string()
}

/// Replaces the lock file with a directory, so that the receiver can't acquire the lock.
fn break_lock(receiver: &TestReceiver) {
    // Retry, because the receiver's background task may recreate the file between these two calls.
    wait_until(|| {
        let _ = fs::remove_file(receiver.path("telemetry.sqlite.lock"));
        fs::create_dir(receiver.path("telemetry.sqlite.lock")).is_ok()
    });
}

/// Starts a receiver that has rolled up all days through 2026-12-21, but can no longer acquire its lock.
fn stalled_receiver(options: &[&str]) -> TestReceiver {
    let receiver = TestReceiver::with(options);
    receiver.import(&[], [1, 2].map(|days| exported(&report(1, 1, "26.1.0"), days, days.into())));
    break_lock(&receiver);
    receiver
}

#[test]
fn last_counted_day_metric_tracks_the_rollup() {
    let mut receiver = stalled_receiver(&[]);
    assert_eq!(last_counted_day(&receiver), "2026-12-21T00:00:00Z");

    receiver.set_clock("2026-12-26T12:00:00Z");
    receiver.restart();
    assert_eq!(last_counted_day(&receiver), "2026-12-21T00:00:00Z");

    // The metric also reflects a rollup by another process.
    fs::remove_dir(receiver.path("telemetry.sqlite.lock")).unwrap();
    receiver.verify(2);
    assert_eq!(last_counted_day(&receiver), "2026-12-25T00:00:00Z");
}

#[test]
fn rollup_is_not_reported_as_behind_when_no_reports_arrive() {
    let receiver = TestReceiver::start();
    assert_eq!(last_counted_day(&receiver), "2026-12-21T00:00:00Z");

    receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 30, 1)]);
    assert_eq!(last_counted_day(&receiver), "2026-12-21T00:00:00Z");
}

/// The first day of data is rolled up while still in progress, which doesn't make it complete.
#[test]
fn partial_rollup_does_not_advance_the_last_counted_day() {
    let receiver = TestReceiver::start();
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);
    receiver.verify(1);
    break_lock(&receiver);

    receiver.set_clock("2026-12-26T12:00:00Z");

    assert_eq!(last_counted_day(&receiver), "2026-12-21T00:00:00Z");
}

#[test]
fn dashboard_warns_when_the_rollup_is_more_than_a_day_behind() {
    for (options, mentions_log) in [(&[][..], true), (&["--public"], false)] {
        let receiver = stalled_receiver(options);

        receiver.set_clock("2026-12-23T23:00:00Z");
        let page = receiver.page("/").text();
        assert!(!page.contains("behind"), "{page}");

        receiver.set_clock("2026-12-24T01:00:00Z");
        let page = receiver.page("/").text();
        assert_contains(&page, "Counting is 2 days behind: the last counted day is 21 December.");
        assert_eq!(page.contains("log for the cause"), mentions_log, "{page}");
    }
}

#[test]
fn dashboard_warns_when_its_last_report_is_over_a_week_old() {
    let receiver = TestReceiver::start();
    let import =
        |days_ago: u64| receiver.import(&[], [exported(&report(1, 1, "26.1.0"), days_ago, u128::from(days_ago))]);

    for days_ago in [36, 29, 22, 15, 8] {
        import(days_ago);
    }
    let warning = "These figures are 8 days old: no reports have been counted since 14 December 2026.";
    assert_eq!(receiver.page("/").texts(".warning"), [warning]);

    import(7);
    assert_eq!(receiver.page("/").texts(".warning"), [""; 0]);
    assert_eq!(receiver.page("/?_gone=true").texts(".warning"), [""; 0], "this page shows the start of the period");
}

#[test]
fn setup_page_warns_when_reports_were_never_rolled_up() {
    let receiver = TestReceiver::start();
    receiver.verify(0);
    break_lock(&receiver);
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);

    receiver.set_clock("2026-12-26T12:00:00Z");

    assert_contains(&receiver.page("/").text(), "Counting is 4 days behind");
}
