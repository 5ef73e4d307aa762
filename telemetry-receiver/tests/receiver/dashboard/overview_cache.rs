//! The unfiltered overview is kept until its data changes.

use std::fs;

use serde_json::json;
use telemetry_testkit::wait_until;

use crate::fixtures::{shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, report, uuid};

/// Starts a receiver that has cached the overview of three installations.
fn with_cached_overview() -> TestReceiver {
    let lines = shop_lines(1..=3, 1..=2, |_, _| ("1.0.0", json!({ "sso": true })));
    let receiver = with_lines(&json!([{ "path": "shop.sso", "type": "flag" }]), &[], lines);
    assert_eq!(active(&receiver), "3");
    receiver
}

fn active(receiver: &TestReceiver) -> String {
    receiver.page("/").number("Active installations")
}

#[test]
fn figures_are_kept_until_midnight() {
    let receiver = with_cached_overview();

    // Unlike the receiver's own changes, this one leaves the revision alone.
    receiver.query("DELETE FROM telemetry_set WHERE field = 'shop.sso' RETURNING field");
    assert_eq!(receiver.page("/").rows("Shop").len(), 1);

    receiver.set_clock("2026-12-23T00:00:01Z");
    assert_eq!(receiver.page("/").rows("Shop").len(), 0);
}

#[test]
fn footer_follows_a_report_and_figures_follow_its_count() {
    let receiver = with_cached_overview();

    receiver.post(&[], &report(4, 4, "1.0.0"));
    assert_contains(&receiver.page("/").text(), "Last report received on 22 December");

    // Cache the page again after midnight, so that only the count can invalidate it.
    receiver.set_clock("2026-12-23T00:00:01Z");
    receiver.get("/");

    // `verify` starts by counting the completed days.
    receiver.succeed(&["verify"]);
    assert_eq!(active(&receiver), "4");
}

#[test]
fn figures_follow_an_import_and_an_erasure() {
    let receiver = with_cached_overview();

    receiver.import(&["--catalogue", "catalogue"], [shop_line(4, 1, "1.0.0", json!({}))]);
    assert_eq!(active(&receiver), "4");

    receiver.succeed(&["erase", "--installation", &uuid(1), "--catalogue", "catalogue"]);
    assert_eq!(active(&receiver), "3");
}

#[test]
fn figures_follow_a_change_after_a_restore_has_rewound_the_revision() {
    let receiver = with_cached_overview();
    let restore_revision = "UPDATE setting SET value = '1000' WHERE name = 'sets revision' RETURNING value";

    // Both erasures write equally often, so a counter would arrive at the same revision twice.
    for (erased, remaining) in [(1, "2"), (2, "1")] {
        assert_eq!(receiver.query(restore_revision), ["1000"]);
        receiver.succeed(&["erase", "--installation", &uuid(erased), "--catalogue", "catalogue"]);
        assert_eq!(active(&receiver), remaining);
    }
}

#[test]
fn titles_follow_a_catalogue_reload() {
    let receiver = with_cached_overview();

    let renamed = json!([{ "path": "shop.sso", "type": "flag", "title": "Single sign-on" }]);
    fs::write(receiver.path("catalogue"), renamed.to_string()).unwrap();
    wait_until(|| receiver.log().contains("Reloaded"));

    assert_contains(&receiver.page("/").text(), "Single sign-on");
}
