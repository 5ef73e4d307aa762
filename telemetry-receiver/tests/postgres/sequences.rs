//! Recovering from logical replication, which copies all rows but doesn't advance sequences.

use telemetry_testkit::{skip_unless, wait_until};

use crate::support::{TestReceiver, exported, report};

const RESET: &str = "SELECT setval(oid::regclass, 1, FALSE) FROM pg_class WHERE relkind = 'S'";

fn import(receiver: &TestReceiver, installation: u128) {
    receiver.import(&[], [exported(&report(installation, installation, "26.1.0"), 1, installation)]);
}

#[test]
fn stale_sequences_are_advanced_at_startup() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    import(&receiver, 1);

    receiver.query(RESET);
    import(&receiver, 2);

    receiver.verify(2);
}

#[test]
fn stale_sequences_are_advanced_without_a_restart() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    // Import several reports: a failed insert consumes a sequence value, so a retry alone would get past a single one.
    receiver.import(&[], (1..=5).map(|node| exported(&report(1, node, "26.1.0"), 1, node)));

    receiver.query(RESET);
    wait_until(|| receiver.post(&[], &report(2, 2, "26.1.0")).is_stored());

    assert!(receiver.log().contains("Advanced the sequence"), "{}", receiver.log());
}

#[test]
fn a_sequence_is_never_moved_back() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    import(&receiver, 1);

    receiver.query("ALTER TABLE telemetry_report ALTER number RESTART WITH 1000");
    import(&receiver, 2);

    assert_eq!(receiver.query("SELECT MAX(number) FROM telemetry_report"), ["1000"]);
}
