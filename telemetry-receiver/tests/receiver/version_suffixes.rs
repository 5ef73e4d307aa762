//! Filters by a version whose suffix isn't stored.

use serde_json::json;

use crate::dashboard::{assert_contains, shop_lines};
use crate::support::{TestReceiver, time};

const EXPLANATION: &str = "1.4.0-acme.3 is stored as 1.4.0, because prefixes and unknown suffixes are dropped";

/// Starts a receiver with 24 reports. Half of its 12 installations run `1.4.0-acme.3`, and the others `1.4.0-acme.4`.
fn receiver() -> TestReceiver {
    let receiver = TestReceiver::start();
    let version = |number| if number <= 6 { "1.4.0-acme.3" } else { "1.4.0-acme.4" };
    receiver.import(&[], shop_lines(1..=12, [2, 1], |number, _| (version(number), json!({}))));
    receiver
}

#[test]
fn overview_explains_a_filter_by_a_version_with_an_unknown_suffix() {
    let receiver = receiver();

    for filter in [
        "version=1.4.0-acme.3", "version=1.4.0-acme.3..", "_oldest=1.4.0-acme.3", "_left=version:1.4.0-acme.3",
        "_back=1.4.0-acme.3",
    ] {
        let page = receiver.page(&format!("/?{filter}")).text();
        assert_contains(&page, &format!("Version {EXPLANATION}. Filter by 1.4.0 instead."));
        assert!(!page.contains("No installations match"), "{filter}: {page}");
    }
}

#[test]
fn field_page_explains_it_too() {
    assert_contains(&receiver().page("/fields/environment.os?version=1.4.0-acme.3").text(), EXPLANATION);
}

#[test]
fn overview_does_not_blame_a_version_that_can_be_matched() {
    let receiver = receiver();

    for filter in ["version=1.4.0-rc.1", "version=v1.5.0..", "version=1.5&_not=version:1.4.0-acme.3"] {
        assert_contains(&receiver.page(&format!("/?{filter}")).text(), "No installations match these filters.");
    }
}

#[test]
fn erase_does_not_widen_a_version_to_its_stored_form() {
    let receiver = receiver();

    let notes = receiver.notes(&["erase", "--day", &time(1)[..10], "--where", "version=1.4.0-acme.3"]);

    assert_contains(&notes, EXPLANATION);
    receiver.verify(24);
}
