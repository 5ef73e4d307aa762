//! The badge and `/metrics` read only the last day, but must agree with the overview, which reads all days.

use serde_json::json;

use crate::fixtures::shop_lines;
use crate::support::{TestReceiver, assert_contains, exported};

#[track_caller]
fn check(receiver: &TestReceiver, noun: &str, count: u64) {
    let badge = receiver.get("/badge.svg").body;
    assert_contains(&badge, &format!(">{noun}<"));
    assert_contains(&badge, &format!(">{count}<"));
    assert_contains(&receiver.get("/metrics").body, &format!("\ntelemetry_receiver_installations {count}\n"));
}

#[test]
fn last_day_with_reports_is_found_however_old_it_is() {
    let receiver = TestReceiver::start();
    check(&receiver, "installations", 0);

    // The third installation is still active on the last day with reports, but not a week later.
    receiver.import(&[], shop_lines(1..=3, [402, 401], |_, _| ("1.0.0", json!({}))));
    receiver.import(&[], shop_lines(1..=2, [400], |_, _| ("1.0.0", json!({}))));
    check(&receiver, "installations", 3);

    // Today isn't complete, so it doesn't replace that day.
    receiver.import(&[], shop_lines(1..=5, [0], |_, _| ("1.0.0", json!({}))));
    check(&receiver, "installations", 3);
}

#[test]
fn badge_counts_reports_only_if_no_day_has_identifiers() {
    let receiver = TestReceiver::start();
    receiver.import(&[], [1, 2].map(|key| exported(&json!({ "version": format!("1.0.{key}") }), 1, key)));
    check(&receiver, "reports", 2);

    receiver.import(&[], shop_lines(1..=1, [60], |_, _| ("1.0.0", json!({}))));
    check(&receiver, "installations", 2);
}
