//! Logical replication copies all rows, but leaves each sequence at its start.

use crate::server::installed;
use crate::support::{Receiver, exported, report, wait_until};

const RESET: &str = "SELECT setval(oid::regclass, 1, FALSE) FROM pg_class WHERE relkind = 'S'";

fn import(receiver: &Receiver, installation: u128) {
    receiver.import(&[], [exported(&report(installation, installation, "26.1.0"), 1, installation)]);
}

#[test]
fn sequences_are_advanced_at_the_start() {
    let Some(()) = installed() else { return };
    let receiver = Receiver::start();
    import(&receiver, 1);

    receiver.query(RESET);
    import(&receiver, 2);

    receiver.verify(2);
}

#[test]
fn a_running_receiver_advances_them_too() {
    let Some(()) = installed() else { return };
    let receiver = Receiver::start();
    // A failed insert uses up a number, which would be enough to get past a single report.
    receiver.import(&[], (1..=5).map(|node| exported(&report(1, node, "26.1.0"), 1, node)));

    receiver.query(RESET);
    wait_until(|| receiver.post(&[], &report(2, 2, "26.1.0")).is_stored());

    assert!(receiver.log().contains("Advanced the sequence"), "{}", receiver.log());
}

#[test]
fn a_sequence_is_never_moved_back() {
    let Some(()) = installed() else { return };
    let receiver = Receiver::start();
    import(&receiver, 1);

    receiver.query("ALTER TABLE telemetry_report ALTER number RESTART WITH 1000");
    import(&receiver, 2);

    assert_eq!(receiver.query("SELECT MAX(number) FROM telemetry_report"), ["1000"]);
}
