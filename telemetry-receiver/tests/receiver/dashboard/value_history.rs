//! The columns of a value's history, such as "Ever used" and "Downgraded", and the filters that their numbers link to.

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
    assert_eq!(modes.history_of("trial"), Some([2, 2, 0]));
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

/// Asserts that the page, its links and its download agree on the history of each of the three features.
#[track_caller]
fn assert_history(receiver: &TestReceiver, stopped: usize, omitted: usize) {
    for (field, row, value) in [("backend", "s3", "s3"), ("plugins", "ldap", "ldap"), ("replicas", "Any", "1..")] {
        let page = receiver.page(&format!("/fields/shop.{field}"));
        assert_eq!(page.history_of(row), Some([10, stopped, omitted]), "{field}");
        receiver.check_links(&page, 2);

        let rows = receiver.get(&format!("/api/v1/fields/shop.{field}.json?table=distribution")).json();
        let numbers = rows.as_array().unwrap().iter().find(|numbers| numbers["value"] == row).unwrap();
        for (heading, filter, column, count) in [
            ("Stopped using", "_left", "stopped_using", stopped),
            ("No longer reported", "_omitted", "no_longer_reported", omitted),
        ] {
            assert_eq!(page.text().contains(heading), count > 0, "{field}");
            assert_eq!(selected(receiver, &format!("{filter}=shop.{field}:{value}")), count.to_string(), "{field}");
            assert_eq!(numbers[column], count, "{field}");
        }
    }
}

#[test]
fn omitted_field_has_its_own_column_on_any_version() {
    let receiver = with_features(|number| match number {
        1..=2 => Some(("1.0.0", json!({ "backend": "disk", "plugins": [], "replicas": 0 }))),
        3..=6 => Some(("2.0.0", json!({}))),
        7 => Some(("1.0.0", json!({ "backend": null }))),
        _ => None,
    });

    assert_history(&receiver, 2, 5);
}

#[test]
fn history_outlasts_the_last_user() {
    assert_history(&with_features(|_| Some(("1.0.0", json!({})))), 0, 10);

    let receiver = with_features(|number| (number <= 3).then(|| ("2.0.0", json!({}))));
    assert_eq!(receiver.page("/fields/shop.backend?version=2.0").history_of("s3"), Some([3, 0, 3]));
}

#[test]
fn default_counts_as_reported() {
    let fields = json!([{ "path": "shop.tls", "type": "flag", "default": false }]);
    let lines = shop_lines(1..=10, [22, 15, 8, 1], |number, days_ago| match (number, days_ago) {
        (1..=4, ..=8) => ("2.0.0", json!({ "tls": false })),
        (5, ..=8) => ("2.0.0", json!({})),
        _ => ("1.0.0", json!({ "tls": true })),
    });
    let receiver = with_lines(&fields, &[], lines);

    assert_eq!(receiver.page("/fields/shop.tls").history_of("Yes"), Some([10, 5, 0]));
    assert_eq!(selected(&receiver, "_left=shop.tls:true"), "5");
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

        // Neither a column nor a sentence may claim to know who stopped.
        assert!(!receiver.page("/fields/shop.customer").text().to_lowercase().contains("stopped using"), "{filter}");
        assert_eq!(selected(&receiver, &format!("_left=shop.customer:{filter}")), "0");
    }
}

#[test]
fn page_says_that_labels_beyond_the_daily_limit_have_no_history() {
    let fields = json!([
        { "path": "shop.few", "type": "label" },
        { "path": "shop.many", "type": "label" },
        { "path": "shop.events", "type": "counts", "accumulates": true },
    ]);
    let lines = shop_lines(1..=101, [15, 8, 1], |number, _| {
        let label = format!("c{number}");
        ("1.0.0", json!({ "few": format!("c{}", number % 100), "many": label, "events": { &label: 1 } }))
    });
    let receiver = with_lines(&fields, &[], lines);

    let reason = "The history is incomplete, because only each day's 100 most common values are kept.";
    assert_contains(&receiver.page("/fields/shop.many").text(), reason);
    assert_contains(&receiver.page("/fields/shop.events").text(), reason);
    assert!(!receiver.page("/fields/shop.few").text().contains(reason));
}

#[test]
fn counter_and_its_labels_show_who_had_none_in_a_week_with_reports() {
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
        assert_eq!(selected(&receiver, &format!("_never={field}:{value}")), "2", "{field}");
        receiver.check_links(&page, 3);

        let filtered = receiver.page(&format!("/fields/{field}?_left={field}:{value}")).text();
        assert_contains(&page.text(), "None in the last 7 days");
        assert!(!(page.text() + &filtered).to_lowercase().contains("stopped"), "{field}");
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
fn increase_is_judged_by_its_last_week_unless_the_total_is_missing() {
    let fields = json!([{ "path": "shop.orders", "type": "count", "total": "lifetime" }]);
    let lines = shop_lines(1..=10, 1..=30, |number, days_ago| {
        let last_rise = match number {
            1..=2 => 3,
            3..=7 => 12,
            // This rise is in the total's first week, which its page leaves out.
            8 => 28,
            _ => 30,
        };
        let is_omitted = matches!(number, 7 | 10) && days_ago <= 2;
        ("1.0.0", if is_omitted { json!({}) } else { json!({ "orders": 100 + u8::from(days_ago <= last_rise) }) })
    });
    let receiver = with_lines(&fields, &[], lines);

    let page = receiver.page("/fields/shop.orders~increase");
    assert_eq!(page.counts("Distribution", "Any").last_chunk(), Some(&[7, 4]));
    assert_eq!(selected(&receiver, "_left=shop.orders~increase:1.."), "4");
    assert_eq!(selected(&receiver, "_never=shop.orders~increase:1.."), "2");
    receiver.check_links(&page, 3);
}

#[test]
fn ever_used_is_a_link_that_inverts_to_never_used() {
    let fields = json!([
        { "path": "shop.ocr", "type": "flag" },
        { "path": "shop.pages", "type": "count", "accumulates": true },
    ]);
    let lines = shop_lines(1..=10, (1..=64).step_by(7), |number, days_ago| match (number, days_ago) {
        (1, _) | (2..=3, 15) | (4..=6, 50) => ("1.0.0", json!({ "ocr": true, "pages": 1 })),
        (..=7, _) => ("1.0.0", json!({ "ocr": true })),
        (8..=9, _) => ("1.0.0", json!({ "ocr": false })),
        _ => ("1.0.0", json!({})),
    });
    let receiver = with_lines(&fields, &[], lines);

    let follow = |url: &str, filter: &str| {
        let link = receiver.page(url).links().into_iter().find(|link| link.url.contains(filter)).unwrap();
        receiver.page(&link.url)
    };
    let ever = follow("/fields/shop.pages?period=30d", "_ever=");
    let never = follow(&ever.url, "_never=");
    assert_eq!([&ever, &never].map(|page| page.number("Active installations")), ["3", "7"]);
    assert_contains(&never.texts(".chip")[0], "Never used: Shop › Pages since");
    assert_eq!(follow(&never.url, "_ever=").url, ever.url);

    assert_eq!(selected(&receiver, "shop.ocr=true&_never=shop.pages:1..&period=30d"), "4");
    assert_eq!(selected(&receiver, "shop.ocr=true&_never=shop.pages:1.."), "1");
    // Unlike a counter, an omitted flag is unknown.
    assert_eq!(selected(&receiver, "_never=shop.ocr:true"), "2");
}

#[test]
fn counter_history_excludes_values_that_are_carried_into_the_period() {
    let fields = json!([
        { "path": "shop.exports", "type": "count", "accumulates": true },
        { "path": "shop.formats", "type": "counts", "accumulates": true },
    ]);

    // Seven shops report on different weekdays. Only the first exports in the period, on its sixth day.
    let mut lines = Vec::new();
    for number in 1..=7 {
        lines.extend(shop_lines(number..=number, (number as u64 + 16..=45).step_by(7), |_, days_ago| {
            let is_exporting = days_ago > 29 || (number == 1 && days_ago == 24);
            let formats = if is_exporting { json!({ "csv": 5 }) } else { json!({}) };
            ("1.0.0", json!({ "exports": if is_exporting { 5 } else { 0 }, "formats": formats }))
        }));
    }
    lines.extend(shop_lines(1..=8, [15, 8, 1], |_, _| ("1.0.0", json!({ "exports": 0, "formats": { "pdf": 1 } }))));
    let receiver = with_lines(&fields, &[], lines);

    for (field, row, filter) in [("exports", "Any", "exports:1.."), ("formats", "csv", "formats:csv")] {
        let rows = receiver.get(&format!("/api/v1/fields/shop.{field}.json?table=distribution&period=30d")).json();
        let row = rows.as_array().unwrap().iter().find(|found| found["value"] == row).unwrap();

        assert_eq!(row["ever_used"], 1, "{field}");
        assert_eq!(selected(&receiver, &format!("_ever=shop.{filter}&period=30d")), "1", "{field}");
        assert_eq!(selected(&receiver, &format!("_never=shop.{filter}&period=30d")), "7", "{field}");
    }
}

#[test]
fn history_filter_names_each_of_its_fields() {
    let fields = json!([
        { "path": "shop.sso", "type": "flag", "title": "SSO" },
        { "path": "shop.tls", "type": "flag", "title": "TLS" },
        { "path": "shop.pages", "type": "count", "accumulates": true, "title": "Pages" },
        { "path": "shop.os", "type": "label", "title": "System" },
        { "path": "shop.osVersion", "type": "version" },
    ]);
    let receiver = with_lines(&fields, &[], shop_lines(1..=3, [15, 8, 1], |_, _| ("1.0.0", json!({ "sso": true }))));

    for (filter, name) in [
        ("_never=shop.sso:true&_never=shop.tls:true", "Never used together: SSO and TLS since"),
        ("_ever=shop.sso:true&_ever=shop.tls:false", "Ever used together: SSO and TLS (No) since"),
        ("_left=shop.pages:1..&_left=shop.tls:true", "Stopped using together: Pages and TLS since"),
        ("_omitted=shop.sso:true&_omitted=shop.tls:true", "No longer reported together: SSO and TLS since"),
        // These select a single row of a field's page.
        ("_ever=shop.pages:5..8", "Ever used: Pages (5 to 8) since"),
        ("_ever=shop.os:Debian&_ever=shop.osVersion:12", "Ever used: System (Debian 12) since"),
        ("_ever=shop.os:Debian&_ever=shop.os:Alpine", "Ever used: System (Debian or Alpine) since"),
    ] {
        assert_contains(&receiver.page(&format!("/?{filter}")).texts(".chip")[0], name);
    }
}

#[test]
fn installation_without_a_version_has_left_its_release_but_may_have_had_any_other() {
    let mut lines = shop_lines(1..=5, [22, 15, 8, 1], |_, _| ("1.0.0", json!({})));
    let mut without_version = report(5, 5, "");
    without_version["version"].take();
    *lines.last_mut().unwrap() = exported(&without_version, 1, 1);
    let receiver = with_lines(&json!([]), &[], lines);

    assert_eq!(receiver.page("/fields/version").history_of("1.0"), Some([5, 1, 0]));
    assert_eq!(selected(&receiver, "_never=version:2.0"), "4");
    assert_eq!(selected(&receiver, "_never=version:2.0.0"), "4");
}

#[test]
fn history_has_no_links_that_would_select_other_versions_too() {
    let lines = shop_lines(1..=6, [22, 15, 8, 1], |number, days_ago| match (number, days_ago) {
        (1, _) | (2, 8..) => ("7", json!({})),
        (3, 8..) => ("7.1", json!({})),
        _ => ("7.1.1", json!({})),
    });
    let receiver = with_lines(&json!([]), &[], lines);

    receiver.check_links(&receiver.page("/fields/version"), 3);
}

#[test]
fn filters_by_history_hide_retention_and_are_not_public() {
    let lines = [
        shop_lines(1..=20, [43, 36, 29, 22, 15, 8, 1], |_, _| ("1.0.0", json!({ "tls": true }))),
        shop_lines(21..=60, [29, 22, 15, 8, 1], |number, days_ago| {
            ("1.0.0", if number > 40 && days_ago == 1 { json!({}) } else { json!({ "tls": number > 40 }) })
        }),
    ]
    .concat();
    let fields = json!([{ "path": "shop.tls", "type": "flag" }]);
    let private = with_lines(&fields, &[], lines.clone());
    let public = with_lines(&fields, &["--public"], lines);

    assert_contains(&private.page("/?version=1.0").text(), "Retention");
    for name in ["_ever", "_never", "_omitted"] {
        let url = format!("/?{name}=shop.tls:true");
        assert!(!private.page(&url).text().contains("Retention"), "{name}");
        assert_eq!(public.get(&url).status, 400, "{name}");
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
        // The same version returns, so these may be two nodes that report rarely.
        on(3, "2.3.0", &[36, 29, 1]),
        on(3, "1.0.0", &[15]),
        // Only the older node of this cluster comes back.
        on(4, "2.4.0", &[36, 29, 22]),
        [36, 29, 22, 1].map(older_node).into(),
        // A fix follows this rollback.
        on(5, "2.5.0", &[36, 29]),
        on(5, "1.0.0", &[15]),
        on(5, "2.5.1", &[1]),
    ];
    let receiver = with_lines(&json!([]), &[], lines.concat());

    let page = receiver.page("/fields/version");
    for (release, downgraded) in [("2.2", 1), ("2.3", 0), ("2.4", 0), ("2.5", 1)] {
        assert_eq!(page.counts("Distribution", release).last(), Some(&downgraded), "{release}");
        assert_eq!(selected(&receiver, &format!("_back={release}")), downgraded.to_string(), "{release}");
    }
}

#[test]
fn rollback_after_a_silence_stays_a_downgrade_if_the_version_returns_after_two_weeks() {
    let mut lines = shop_lines(1..=1, (1..=57).step_by(7), |_, _| ("1.0.0", json!({})));

    // Each server is silent for 12 days, comes back with 1.0.0 on day 31, and then tries its former version again.
    for (number, former, days_until_retry) in [(2, "2.2.0", 14), (3, "2.3.0", 15), (4, "2.4.0", 30)] {
        lines.extend(shop_lines(number..=number, (1..=31).chain(44..=50), |_, days_ago| {
            let is_rolled_back = (32 - days_until_retry..=31).contains(&days_ago);
            (if is_rolled_back { "1.0.0" } else { former }, json!({}))
        }));
    }
    let receiver = with_lines(&json!([]), &[], lines);

    for (release, downgraded) in [("2.2", "0"), ("2.3", "1"), ("2.4", "1")] {
        assert_eq!(selected(&receiver, &format!("_back={release}")), downgraded, "{release}");
    }
}

#[test]
fn rollback_after_a_silence_stays_a_downgrade_if_several_nodes_install_the_fix() {
    let mut lines = shop_lines(1..=1, 1..=30, |_, _| ("1.0.0", json!({})));
    for days_ago in (1..=13).chain(23..=30) {
        let (version, restarts) = match days_ago {
            23.. => ("3.2.0", 0),
            6.. => ("3.1.0", 1),
            _ => ("3.2.1", 2),
        };

        // Number 2 is a cluster. Number 3 is a server whose node identifier changes at each start, as on the last day.
        let mut nodes = vec![(2, 20), (2, 21), (2, 22), (3, 30 + restarts)];
        if days_ago == 1 {
            nodes.push((3, 39));
        }
        for (installation, node) in nodes {
            lines.push(exported(&report(installation, node, version), days_ago, node << 24 | u128::from(days_ago)));
        }
    }

    assert_eq!(selected(&with_lines(&json!([]), &[], lines), "_back=3.2.0"), "2");
}

#[test]
fn rollback_is_a_downgrade_even_if_the_silence_began_before_the_period() {
    let lines = (1..=78).step_by(7).flat_map(|days_ago| {
        let on = move |cluster: u128, node: u128, version| {
            exported(
                &report(cluster, cluster << 4 | node, version),
                days_ago,
                cluster << 16 | node << 8 | u128::from(days_ago),
            )
        };
        let mut lines = vec![on(1, 1, "1.0.0")];
        lines.extend(match days_ago {
            71.. => vec![on(2, 1, "2.2.0"), on(3, 1, "2.3.0"), on(4, 1, "2.4.0")],
            // Number 3 rolls back before the period, and number 4 is partly upgraded when it falls silent again.
            50 => vec![on(3, 1, "1.0.0"), on(4, 1, "2.4.0"), on(4, 2, "1.0.0")],
            ..=15 => vec![on(2, 1, "1.0.0"), on(3, 1, "1.0.0"), on(4, 2, "1.0.0")],
            _ => Vec::new(),
        });
        lines
    });
    let receiver = with_lines(&json!([]), &[], lines);

    for (release, downgraded) in [("2.2", "1"), ("2.3", "0"), ("2.4", "0")] {
        assert_eq!(selected(&receiver, &format!("_back={release}&period=30d")), downgraded, "{release}");
    }
    assert_eq!(receiver.page("/fields/version?period=30d").row("Distribution", "2.2"), "0 | 0 | 0 | 1 of 1");
}

#[test]
fn downgrade_has_its_column_even_if_nothing_else_changed() {
    let lines = shop_lines(1..=10, [22, 15, 8, 1], |number, days_ago| {
        (if number <= 3 && days_ago == 8 { "4.0.0-rc.1" } else { "4.0.0" }, json!({}))
    });
    let page = with_lines(&json!([]), &[], lines).page("/fields/version");

    assert_eq!(page.texts(".history thead th").last().unwrap(), "Downgraded");
    assert_eq!(page.counts("Distribution", "4.0").last(), Some(&3));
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
