//! "Ever used", "Stopped using" and "Downgraded", and the filters that their numbers link to.

use serde_json::json;

use crate::fixtures::{shop_lines, with_lines};
use crate::support::TestReceiver;

/// Returns the number of installations that a filter selects.
fn selected(receiver: &TestReceiver, filter: &str) -> String {
    receiver.page(&format!("/?{filter}")).number("Active installations")
}

#[test]
fn first_report_belongs_to_the_history_unless_it_is_the_only_one() {
    let plain = || ("1.0.0", json!({ "mode": "plain" }));
    let lines = [
        shop_lines(1..=3, [29, 22, 15, 8, 1], |_, _| plain()),
        shop_lines(4..=5, [15], |_, _| ("2.0.0", json!({ "mode": "trial" }))),
        shop_lines(4..=5, [8, 1], |_, _| plain()),
        shop_lines(6..=9, [5], |_, _| ("7.7.0", json!({ "mode": "passing" }))),
    ];
    let receiver = with_lines(&json!([{ "path": "shop.mode", "type": "label" }]), &[], lines.concat());

    let modes = receiver.page("/fields/shop.mode");
    assert_eq!(modes.history_of("trial"), Some([2, 2]));
    assert_eq!(modes.history_of("passing"), None);
    assert_eq!(selected(&receiver, "_left=shop.mode:trial"), "2");

    let releases = receiver.page("/fields/version");
    assert_eq!(releases.row("Distribution", "2.0"), "0 | 0 | 2 | 2 of 2 | 2 of 2");
    assert!(!releases.text().contains("7.7"));
    assert_eq!(selected(&receiver, "_back=2.0"), "2");
}
