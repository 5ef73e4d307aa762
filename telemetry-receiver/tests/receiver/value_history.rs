//! "Ever used", "Stopped using" and "Downgraded", and the filters that their numbers link to.

use serde_json::{Value, json};

use crate::fixtures::{shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report};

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

/// Starts a receiver where 10 installations use three features. `last_report(number)` can replace the last report.
fn with_features(last_report: impl Fn(u128) -> Option<(&'static str, Value)>) -> TestReceiver {
    let fields = json!([
        { "path": "shop.backend", "type": "label" },
        { "path": "shop.plugins", "type": "labels" },
        { "path": "shop.replicas", "type": "count", "feature": true },
    ]);
    let lines = shop_lines(1..=10, [22, 15, 8, 1], |number, days_ago| match last_report(number) {
        Some(report) if days_ago == 1 => report,
        _ => ("1.0.0", json!({ "backend": "s3", "plugins": ["ldap"], "replicas": 2 })),
    });
    with_lines(&fields, &[], lines)
}

/// Asserts that the page and the filter of each of the three features agree on how many stopped using it.
#[track_caller]
fn assert_stopped(receiver: &TestReceiver, stopped: usize) {
    for (field, row, value) in [("backend", "s3", "s3"), ("plugins", "ldap", "ldap"), ("replicas", "Any", "1..")] {
        assert_eq!(receiver.page(&format!("/fields/shop.{field}")).history_of(row), Some([10, stopped]), "{field}");
        assert_eq!(selected(receiver, &format!("_left=shop.{field}:{value}")), stopped.to_string(), "{field}");
    }
}

#[test]
fn field_that_a_new_release_omits_is_not_stopped() {
    let receiver = with_features(|number| match number {
        1..=2 => Some(("1.0.0", json!({ "backend": "disk", "plugins": [], "replicas": 0 }))),
        3..=7 => Some(("2.0.0", json!({}))),
        _ => None,
    });

    assert_stopped(&receiver, 2);
}

#[test]
fn field_that_is_omitted_when_off_is_stopped() {
    let receiver = with_features(|number| (number <= 3).then(|| ("1.0.0", json!({ "backend": null }))));

    assert_stopped(&receiver, 3);
}

#[test]
fn field_that_is_sent_only_when_on_is_stopped_unless_a_release_drops_it() {
    let receiver = with_features(|number| match number {
        1..=2 => Some(("1.0.0", json!({}))),
        3..=7 => Some(("2.0.0", json!({}))),
        _ => None,
    });

    assert_stopped(&receiver, 2);
}

/// Starts a receiver with 30 days of 10 installations. `sender(number, days_ago)` returns a report's version, and
/// whether it has the flag and the counter, which are sent only when in use.
fn with_omitted_fields(has_defaults: bool, sender: impl Fn(u128, u64) -> (&'static str, bool)) -> TestReceiver {
    let mut fields = json!([
        { "path": "shop.beta", "type": "flag" },
        { "path": "shop.sales", "type": "count", "accumulates": true },
    ]);
    if has_defaults {
        fields[0]["default"] = json!(false);
        fields[1]["default"] = json!(0);
    }

    let lines = shop_lines(1..=10, 1..=30, |number, days_ago| match sender(number, days_ago) {
        (version, true) => (version, json!({ "beta": true, "sales": 2 })),
        (version, false) => (version, json!({})),
    });
    with_lines(&fields, &[], lines)
}

#[track_caller]
fn assert_omitted_fields_are_stopped(receiver: &TestReceiver, stopped: usize) {
    for (field, value) in [("shop.beta", "true"), ("shop.sales", "1..")] {
        assert_eq!(selected(receiver, &format!("_left={field}:{value}")), stopped.to_string(), "{field}");
        receiver.check_links(&receiver.page(&format!("/fields/{field}")), 1);
    }
}

#[test]
fn field_that_a_release_drops_is_not_stopped_even_if_it_has_a_default() {
    for has_defaults in [false, true] {
        let receiver = with_omitted_fields(has_defaults, |number, days_ago| match (number, days_ago) {
            (1..=2, ..=15) => ("1.0.0", false),
            (3..=7, ..=10) => ("2.0.0", false),
            _ => ("1.0.0", true),
        });

        assert_omitted_fields_are_stopped(&receiver, 2);
    }
}

#[test]
fn field_stays_stopped_after_a_later_upgrade_to_a_version_without_users() {
    for has_defaults in [false, true] {
        let receiver = with_omitted_fields(has_defaults, |number, days_ago| match (number, days_ago) {
            (1..=4, ..=5) => ("1.0.1", false),
            (1..=4, ..=20) => ("1.0.0", false),
            _ => ("1.0.0", true),
        });

        assert_omitted_fields_are_stopped(&receiver, 4);
    }
}

#[test]
fn counter_stays_stopped_on_nightly_builds() {
    let lines = shop_lines(1..=6, 1..=30, |number, days_ago| {
        let shop = if number <= 3 && days_ago < 15 { json!({}) } else { json!({ "sales": 1 }) };
        (format!("1.0.{}", 50 - days_ago).leak(), shop)
    });
    let receiver = with_lines(&json!([{ "path": "shop.sales", "type": "count", "accumulates": true }]), &[], lines);

    assert_eq!(selected(&receiver, "_left=shop.sales:1.."), "3");
}

#[test]
fn counter_stays_stopped_if_all_users_stop_between_two_upgrades() {
    let receiver = with_omitted_fields(true, |number, days_ago| match days_ago {
        ..=5 => ("1.0.2", false),
        6..=25 => ("1.0.1", number <= 4 && days_ago > 20),
        _ => ("1.0.0", number <= 4),
    });

    assert_omitted_fields_are_stopped(&receiver, 4);
}

#[test]
fn dropped_counter_is_not_stopped_if_its_last_value_came_with_the_upgrade() {
    let lines = shop_lines(1..=6, [36, 29, 22, 15, 8, 1], |number, days_ago| match (number, days_ago) {
        (1..=4, 22) => ("2.0.0", json!({ "sales": 1 })),
        (1..=4, ..22) => ("2.0.0", json!({})),
        _ => ("1.0.0", json!({ "sales": 1 })),
    });
    let receiver = with_lines(&json!([{ "path": "shop.sales", "type": "count", "accumulates": true }]), &[], lines);

    assert_eq!(selected(&receiver, "_left=shop.sales:1.."), "0");
}

#[test]
fn dropped_counter_is_not_stopped_if_a_clusters_last_value_came_with_its_last_upgrade() {
    let mut lines = Vec::new();
    for (node, upgrade_day) in [(1, 16), (2, 14)] {
        for (cluster, days_ago) in (1..=3).flat_map(|cluster| (1..=25).map(move |days_ago| (cluster, days_ago))) {
            let node = 10 * cluster + node;
            let mut report = report(cluster, node, if days_ago <= upgrade_day { "2.0.0" } else { "1.0.0" });
            if days_ago >= upgrade_day {
                report["shop"] = json!({ "sales": 1 });
            }
            lines.push(exported(&report, days_ago, node << 16 | u128::from(days_ago)));
        }
    }
    let receiver = with_lines(&json!([{ "path": "shop.sales", "type": "count", "accumulates": true }]), &[], lines);

    assert_eq!(selected(&receiver, "_left=shop.sales:1.."), "0");
}

#[test]
fn return_to_a_default_that_does_not_mean_off_is_a_stop() {
    let lines = shop_lines(1..=5, [22, 15, 8, 1], |_, days_ago| match days_ago {
        1 => ("2.0.0", json!({ "plugins": ["core"] })),
        _ => ("1.0.0", json!({ "plugins": ["core", "ldap"] })),
    });
    let receiver = with_lines(&json!([{ "path": "shop.plugins", "type": "labels", "default": ["core"] }]), &[], lines);

    assert_eq!(selected(&receiver, "_left=shop.plugins:ldap"), "5");
}

#[test]
fn missing_section_stops_nothing_but_a_missing_optional_field_does() {
    let fields = json!([
        { "path": "shop.protocols", "type": "labels", "crate": "shop", "optional": false },
        { "path": "shop.proxy", "type": "label", "crate": "shop", "optional": true },
        { "path": "shop.theme", "type": "label", "crate": "shop", "optional": true },
        { "path": "shop.tls", "type": "flag", "crate": "shop", "optional": true, "default": false },
    ]);
    let lines = shop_lines(1..=10, [22, 15, 8, 1], |number, days_ago| match (number, days_ago) {
        (1..=4, 1) => ("1.0.0", Value::Null),
        (5, 1) => ("1.0.0", json!({ "protocols": ["amqp"] })),
        // Their crate doesn't have the required field yet.
        (6, 1) => ("1.0.0", json!({ "theme": "dark" })),
        (7, 1) => ("1.0.0", json!({ "tls": true })),
        _ => ("1.0.0", json!({ "protocols": ["amqp", "mqtt"], "proxy": "nginx" })),
    });
    let receiver = with_lines(&fields, &[], lines);

    for (field, value, stopped) in [("shop.protocols", "mqtt", 1), ("shop.proxy", "nginx", 3)] {
        assert_eq!(receiver.page(&format!("/fields/{field}")).history_of(value), Some([10, stopped]), "{field}");
        assert_eq!(selected(&receiver, &format!("_left={field}:{value}")), stopped.to_string(), "{field}");
    }
}

#[test]
fn missing_section_does_not_stop_a_field_that_has_a_default() {
    let fields = json!([
        { "path": "shop.users", "type": "count", "crate": "shop", "optional": false },
        { "path": "shop.tls", "type": "flag", "crate": "shop", "optional": true, "default": false },
    ]);
    let lines = shop_lines(1..=10, [22, 15, 8, 1], |number, days_ago| match (number, days_ago) {
        (1..=4, 1) => ("1.0.0", Value::Null),
        (5, 1) => ("1.0.0", json!({ "users": 3 })),
        _ => ("1.0.0", json!({ "users": 3, "tls": true })),
    });

    assert_eq!(selected(&with_lines(&fields, &[], lines), "_left=shop.tls:true"), "1");
}

#[test]
fn required_field_at_its_default_does_not_hide_a_stop() {
    let fields = json!([
        { "path": "shop.tls", "type": "flag", "crate": "shop", "optional": false, "default": false },
        { "path": "shop.proxy", "type": "label", "crate": "shop", "optional": true },
    ]);
    let lines = shop_lines(1..=10, [22, 15, 8, 1], |number, days_ago| match (number, days_ago) {
        (1..=4, 1) => ("1.0.0", json!({ "tls": false })),
        _ => ("1.0.0", json!({ "tls": false, "proxy": "nginx" })),
    });

    assert_eq!(selected(&with_lines(&fields, &[], lines), "_left=shop.proxy:nginx"), "4");
}

#[test]
fn label_that_moves_in_and_out_of_other_is_not_stopped() {
    // The labels of the first 20 become rare when 120 more common ones appear, and the other way round.
    let customer = |number: u128| {
        ("1.0.0", json!({ "customer": format!("c{}", if number <= 20 { number } else { number / 2 + 20 }) }))
    };
    for (crowded_days, filter) in [(vec![22, 15], "other"), (vec![8, 1], "c1")] {
        let steady = shop_lines(1..=20, [29, 22, 15, 8, 1], |number, _| customer(number));
        let crowd = shop_lines(22..=261, crowded_days, |number, _| customer(number));
        let receiver =
            with_lines(&json!([{ "path": "shop.customer", "type": "label" }]), &[], [steady, crowd].concat());

        assert_contains(&receiver.page("/fields/shop.customer").text(), "No installation has stopped using a value");
        assert_eq!(selected(&receiver, &format!("_left=shop.customer:{filter}")), "0");
    }
}

#[test]
fn counter_and_its_labels_are_stopped_after_a_week_without_use() {
    let fields = json!([
        { "path": "shop.exports", "type": "counts", "accumulates": true },
        { "path": "shop.imports", "type": "count", "accumulates": true },
    ]);
    let report = |number, days_ago| match (number, days_ago) {
        (1..=3, 11) | (3, 3) | (6, 9) => ("1.0.0", json!({ "exports": { "xml": 50 }, "imports": 50 })),
        _ => ("1.0.0", json!({ "exports": { "csv": 1 }, "imports": 0 })),
    };
    // Number 6 is still active, but its last week is unknown.
    let lines = [shop_lines(1..=5, 1..=22, report), shop_lines(6..=6, 8..=22, report)];
    let receiver = with_lines(&fields, &[], lines.concat());

    for (field, row, value) in [("shop.exports", "xml", "xml"), ("shop.imports", "Any", "1..")] {
        let page = receiver.page(&format!("/fields/{field}"));
        assert_eq!(page.counts("Distribution", row)[..4], [0, 1, 4, 2], "{field}");
        assert_eq!(selected(&receiver, &format!("_left={field}:{value}")), "2", "{field}");
        receiver.check_links(&page, 2);
    }
}

#[test]
fn label_of_a_counter_is_not_stopped_if_it_was_merged_during_the_week() {
    let fields = json!([{ "path": "shop.exports", "type": "counts", "accumulates": true }]);
    let lines = shop_lines(1..=5, 1..=22, |number, days_ago| {
        let exports: Value = match (number, days_ago) {
            (1, 11 | 3) => json!({ "xml": 1 }),
            (_, 3) => (0..60).map(|label| (format!("f{}x{label}", number % 2), 1)).collect(),
            _ => json!({ "csv": 1 }),
        };
        ("1.0.0", json!({ "exports": exports }))
    });
    let receiver = with_lines(&fields, &[], lines);

    assert_eq!(selected(&receiver, "_left=shop.exports:xml"), "0");
}

#[test]
fn counter_stays_stopped_in_the_week_of_a_release() {
    let fields = json!([{ "path": "shop.imports", "type": "count", "accumulates": true }]);
    for (days, release_day) in [(Vec::from_iter(1..=22), 1), (vec![25, 18, 11, 4], 4)] {
        let mut lines = shop_lines(1..=5, days, |number, days_ago| {
            let version = if days_ago <= release_day { "2.0.0" } else { "1.0.0" };
            (version, if number <= 3 && days_ago < 12 { json!({}) } else { json!({ "imports": 1 }) })
        });
        lines.extend(shop_lines(6..=6, 1..=25, |_, _| ("1.0.0", json!({ "imports": 1 }))));
        let receiver = with_lines(&fields, &[], lines);

        assert_eq!(selected(&receiver, "_left=shop.imports:1.."), "3", "{release_day}");
    }
}

#[test]
fn rollback_after_a_silence_is_a_downgrade_unless_the_older_node_explains_it() {
    let on =
        |number, version, days_ago: &[u64]| shop_lines(number..=number, days_ago.to_vec(), |_, _| (version, json!({})));
    let older_node = |days_ago: u64| exported(&report(4, 44, "1.0.0"), days_ago, 44 << 16 | u128::from(days_ago));
    let lines = [
        on(1, "1.0.0", &[43, 36, 29, 22, 15, 8, 1]),
        on(2, "2.2.0", &[36, 29, 22]),
        on(2, "1.0.0", &[8, 1]),
        // The newer version returns, so these may be two nodes that report rarely.
        on(3, "2.3.0", &[36, 29, 1]),
        on(3, "1.0.0", &[15]),
        // Only the older node of this cluster comes back.
        on(4, "2.4.0", &[36, 29, 22]),
        [36, 29, 22, 1].map(older_node).into(),
    ];
    let receiver = with_lines(&json!([]), &[], lines.concat());

    let page = receiver.page("/fields/version");
    for (release, downgraded) in [("2.2", 1), ("2.3", 0), ("2.4", 0)] {
        assert_eq!(page.counts("Distribution", release).last(), Some(&downgraded), "{release}");
        assert_eq!(selected(&receiver, &format!("_back={release}")), downgraded.to_string(), "{release}");
    }
}

#[test]
fn missed_report_of_the_newest_node_is_no_downgrade_but_its_rollback_is() {
    let mut lines = Vec::new();
    let mut add_cluster = |cluster: u128, newest_node: fn(u64) -> Option<&'static str>| {
        for days_ago in 1..=22 {
            let versions = [Some("1.0.0"), Some("1.0.0"), newest_node(days_ago)];
            for (node, version) in (cluster << 8..).zip(versions.into_iter().flatten()) {
                lines.push(exported(&report(cluster, node, version), days_ago, node << 8 | u128::from(days_ago)));
            }
        }
    };

    // These nodes miss reports for a week, and on the last day.
    add_cluster(1, |days_ago| (!(4..=10).contains(&days_ago)).then_some("2.1.0"));
    add_cluster(2, |days_ago| (days_ago != 1).then_some("2.2.0"));
    // These are rolled back for a day, and after a day without a report.
    add_cluster(3, |days_ago| Some(if days_ago == 10 { "1.0.0" } else { "2.3.0" }));
    add_cluster(4, |days_ago| (days_ago != 10).then_some(if days_ago < 10 { "1.0.0" } else { "2.4.0" }));
    // This one misses a report, and returns upgraded.
    add_cluster(5, |days_ago| (days_ago != 10).then_some(if days_ago < 10 { "2.6.0" } else { "2.5.0" }));
    let receiver = with_lines(&json!([]), &[], lines);

    let page = receiver.page("/fields/version");
    for (release, downgraded) in [("2.1", 0), ("2.2", 0), ("2.3", 1), ("2.4", 1), ("2.5", 0)] {
        assert_eq!(page.counts("Distribution", release).last(), Some(&downgraded), "{release}");
        assert_eq!(selected(&receiver, &format!("_back={release}")), downgraded.to_string(), "{release}");
    }
}
