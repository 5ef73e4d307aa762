//! How `copy` treats the retention periods of its two databases.

use telemetry_testkit::wait_until;

use crate::database;
use crate::support::{TestReceiver, exported, report};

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

    assert_eq!(notes, ["The destination had no retention period, so it now has the source's: --retention 365d"]);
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
