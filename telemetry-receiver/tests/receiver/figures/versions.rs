//! The "By version" table of a counter, and the handling of development builds.

use std::ops::RangeInclusive;

use serde_json::{Value, json};

use crate::fixtures::{shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report};

const CRASHES: &str = "/fields/shop.crashes";

/// Starts a receiver and imports `report(installation, days_ago)`: a version and `shop` section, or `None` to skip.
fn with_versioned_reports(
    options: &[&str],
    installations: u128,
    days: RangeInclusive<u64>,
    report: impl Fn(u128, u64) -> Option<(String, Value)>,
) -> TestReceiver {
    let fields = json!([
        { "path": "shop.arm", "type": "flag" },
        { "path": "shop.crashes", "type": "count", "accumulates": true },
    ]);

    let mut lines = Vec::new();
    for days_ago in days {
        for number in 1..=installations {
            if let Some((version, shop)) = report(number, days_ago) {
                lines.push(shop_line(number, days_ago, &version, shop));
            }
        }
    }
    with_lines(&fields, options, lines)
}

fn crashes(version: &str, crashes: u64) -> Option<(String, Value)> {
    Some((version.to_owned(), json!({ "crashes": crashes })))
}

/// Returns a "By version" row: change after upgrading, change without, daily average, non-zero days and installations.
#[track_caller]
fn row(receiver: &TestReceiver, filter: &str, version: &str) -> String {
    receiver.page(&format!("{CRASHES}?{filter}")).row("By version", version)
}

/// Starts a receiver where 40 installations ran 2.10.0 for five days, and the ten on Arm crashed three times a day.
fn with_a_bad_version(options: &[&str]) -> TestReceiver {
    with_versioned_reports(options, 40, 1..=22, |number, days_ago| {
        let version = match days_ago {
            17.. => "2.9.1",
            12..=16 => "2.10.0",
            _ if number > 20 => "2.11.0",
            _ => "2.10.1",
        };
        let is_arm = number <= 10;
        let crashes = if is_arm && version == "2.10.0" { 3 } else { 0 };
        Some((version.to_owned(), json!({ "arm": is_arm, "crashes": crashes })))
    })
}

#[test]
fn version_table_includes_versions_no_longer_in_use() {
    let receiver = with_a_bad_version(&[]);

    let page = receiver.page(CRASHES);
    assert_eq!(
        page.rows("By version"),
        [
            "2.11.0 | – | – | 0 | 0% | 20",
            "2.10.1 | – | – | 0 | 0% | 20",
            "2.10.0 | – | – | 0.75 | 25% | 40",
            "2.9.1 | – | – | 0 | 0% | 40"
        ]
    );
    assert_contains(&page.text(), "All days since 30 November");
    assert_contains(&page.text(), "The table starts before the chart");
    assert_eq!(page.rows("By release"), [""; 0]);

    assert_eq!(row(&receiver, "shop.arm=true", "2.10.0"), "– | – | 3 | 100% | 10");
    assert_eq!(row(&receiver, "shop.arm=false", "2.10.0"), "– | – | 0 | 0% | 30");
}

#[test]
fn version_table_is_hidden_under_filters_that_would_bias_it() {
    let receiver = with_a_bad_version(&[]);

    for filter in ["shop.crashes=0", "_week=shop.crashes:0", "_gone=false"] {
        let page = receiver.page(&format!("{CRASHES}?{filter}"));
        assert_eq!(page.rows("By version"), [""; 0], "{filter}");
        assert!(!page.text().contains("By release"), "{filter}");
    }
}

#[test]
fn a_public_page_compares_only_releases() {
    let receiver = with_a_bad_version(&["--public"]);
    let page = receiver.page(CRASHES);

    assert_eq!(page.rows("By version"), [""; 0]);
    assert_eq!(page.rows("By release"), ["2.11 | 0 | 20", "2.10 | 0 | 20"]);
}

#[test]
fn counter_is_averaged_over_the_days_since_the_previous_report() {
    let receiver = with_versioned_reports(&[], 30, 1..=21, |number, days_ago| match number {
        1..=10 => Some(("1.0.0".to_owned(), json!({ "crashes": 1 }))),
        11..=20 if days_ago % 7 == 0 => Some(("2.0.0".to_owned(), json!({ "crashes": 7 }))),
        21.. if days_ago % 2 == 0 => Some(("3.0.0".to_owned(), json!({ "crashes": 2 }))),
        21.. => Some(("3.0.0".to_owned(), json!({}))),
        _ => None,
    });

    let rows = receiver.page(CRASHES).rows("By version");
    assert_eq!(
        rows,
        ["3.0.0 | – | – | 1 | 50% | 10", "2.0.0 | – | – | 1 | 100% | 10", "1.0.0 | – | – | 1 | 100% | 10"]
    );
}

#[test]
fn version_is_listed_only_if_it_has_ten_installations_and_reports_the_counter() {
    let receiver = with_versioned_reports(&[], 29, 1..=3, |number, _| match number {
        1..=10 => Some(("1.0.0".to_owned(), json!({}))),
        11..=20 => Some(("2.0.0".to_owned(), json!({ "crashes": 1 }))),
        _ => Some(("3.0.0".to_owned(), json!({ "crashes": 1 }))),
    });

    assert_eq!(receiver.page(CRASHES).rows("By version"), ["2.0.0 | – | – | 1 | 100% | 10"]);
}

#[test]
fn daily_outliers_are_excluded_from_the_version_average() {
    let receiver = with_versioned_reports(&[], 30, 1..=15, |number, days_ago| {
        let crashes = if number == u128::from(days_ago) { 200 } else { 2 };
        Some(("1.0.0".to_owned(), json!({ "crashes": crashes })))
    });

    assert_eq!(receiver.page(CRASHES).rows("By version"), ["1.0.0 | – | – | 2 | 100% | 30"]);
}

#[test]
fn outliers_are_found_within_each_version() {
    let receiver = with_versioned_reports(&[], 120, 1..=4, |number, _| match number {
        1..=8 => crashes("2.0.0", 12),
        9..=20 => crashes("2.0.0", 0),
        _ => crashes("1.0.0", 1),
    });

    assert_eq!(row(&receiver, "", "2.0.0"), "– | – | 4.8 | 40% | 20");
}

#[test]
fn share_of_nonzero_days_includes_outliers() {
    let receiver = with_versioned_reports(&[], 20, 1..=4, |number, _| match number {
        1..=2 => crashes("1.0.0", 600),
        3..=4 => crashes("1.0.0", 1),
        _ => crashes("1.0.0", 0),
    });

    assert_eq!(row(&receiver, "", "1.0.0"), "– | – | 0.11 | 20% | 20");
}

/// Ten large installations stay on 1.0.0. Twenty small ones upgraded from 1.1.0 to 1.2.0 nine days ago.
fn with_an_upgrade(before: u64, after: u64) -> TestReceiver {
    with_versioned_reports(&[], 30, 1..=24, |number, days_ago| match (number, days_ago) {
        (21.., _) => crashes("1.0.0", 16),
        (_, 10..) => crashes("1.1.0", before),
        // The first report after the upgrade still carries the old version's crashes.
        (_, 9) => crashes("1.2.0", before),
        _ => crashes("1.2.0", after),
    })
}

#[test]
fn upgrade_comparison_uses_the_same_installations_before_and_after() {
    let page = with_an_upgrade(2, 5).page(CRASHES);

    assert_eq!(
        page.rows("By version"),
        ["1.2.0 | +150% | 0% | 5 | 100% | 20", "1.1.0 | – | – | 2 | 100% | 20", "1.0.0 | – | – | 16 | 100% | 10"]
    );
    assert_eq!(page.texts(".change.high"), ["+150%"]);
    assert_contains(&page.text(), "such as an outage or a holiday");
}

#[test]
fn upgrade_day_crashes_are_not_attributed_to_the_new_version() {
    let page = with_an_upgrade(6, 0).page(CRASHES);

    assert_eq!(page.row("By version", "1.2.0"), "−100% | 0% | 0 | 0% | 20");
    assert_eq!(page.attributes(".by .bar .fill", "x"), ["0.0%"]);
    assert_eq!(page.attributes(".by .bar .fill", "width"), ["50.0%"]);
}

#[test]
fn increase_from_zero_shows_no_percentage() {
    assert_eq!(row(&with_an_upgrade(0, 3), "", "1.2.0"), "from 0 | 0% | 3 | 100% | 20");
}

#[test]
fn upgrade_comparison_filters_only_on_the_later_report() {
    assert_eq!(row(&with_an_upgrade(2, 5), "version=1.2.0", "1.2.0"), "+150% | – | 5 | 100% | 20");
}

#[test]
fn highlight_requires_growth_50_percent_above_the_control_group() {
    // The counter before and after, for ten installations that upgrade and for ten that don't.
    let cases = [
        ("outage", [2, 6], [2, 6], "+200% | +200%", false),
        ("first_outage", [0, 6], [0, 6], "from 0 | from 0", false),
        ("worse_outage", [2, 8], [2, 6], "+300% | +200%", false),
        ("fault_in_outage", [2, 9], [2, 6], "+350% | +200%", true),
        ("holiday", [4, 5], [4, 2], "+25% | −50%", false),
        ("no_control", [2, 3], [0, 0], "+50% | –", true),
    ];
    let fields =
        cases.map(|(name, ..)| json!({ "path": format!("shop.{name}"), "type": "count", "accumulates": true }));

    let lines = shop_lines(1..=20, 1..=13, |number, days_ago| {
        let upgrades = number <= 10;
        let mut shop = json!({});
        for (name, upgraded, stayed, ..) in cases {
            let [before, after] = if upgrades { upgraded } else { stayed };
            shop[name] = json!(if days_ago > 5 { before } else { after });
        }
        (if upgrades && days_ago <= 6 { "2.0.0" } else { "1.0.0" }, shop)
    });
    let receiver = with_lines(&json!(fields), &[], lines);

    for (name, _, _, figures, is_highlighted) in cases {
        let page = receiver.page(&format!("/fields/shop.{name}"));
        assert_contains(&page.row("By version", "2.0.0"), figures);
        assert_eq!(page.texts(".change.high").len(), usize::from(is_highlighted), "{name}");
    }
}

#[test]
fn control_group_excludes_the_same_version_outliers_and_filtered_out_installations() {
    let receiver = with_versioned_reports(&[], 24, 1..=11, |number, days_ago| {
        let (version, later_crashes) = match number {
            1..=10 if days_ago <= 4 => ("2.0.0", 2),
            1..=20 => ("1.0.0", 2),
            21 => ("2.0.0", 4),
            22 => ("1.0.0", 500),
            _ => ("1.0.0", 8),
        };
        let crashes = if days_ago <= 3 { later_crashes } else { 1 };
        Some((version.to_owned(), json!({ "arm": number >= 23, "crashes": crashes })))
    });

    assert_contains(&row(&receiver, "", "2.0.0"), "+100% | +200%");
    assert_contains(&row(&receiver, "shop.arm=false", "2.0.0"), "+100% | +100%");
}

#[test]
fn control_group_is_weighted_by_upgrades_per_day() {
    let receiver = with_versioned_reports(&[], 40, 1..=29, |number, days_ago| {
        let upgrade_days_ago = match number {
            1..=5 => 15,
            6..=25 => 8,
            _ => 0,
        };
        let version = if days_ago <= upgrade_days_ago { "2.0.0" } else { "1.0.0" };
        if days_ago % 7 == 1 { crashes(version, if days_ago == 1 { 6 } else { 1 }) } else { None }
    });

    // 20 of the 25 before-and-after pairs end during last week's outage.
    assert_contains(&row(&receiver, "", "2.0.0"), "+400% | +400%");
}

#[test]
fn weekly_reporters_are_compared_with_two_weeks_earlier() {
    let receiver = with_versioned_reports(&[], 25, 1..=29, |_, days_ago| match days_ago {
        29 | 22 | 15 => crashes("1.0.0", 7),
        8 => crashes("2.0.0", 7),
        1 => crashes("2.0.0", 14),
        _ => None,
    });

    assert_eq!(row(&receiver, "", "2.0.0"), "+100% | – | 2 | 100% | 25");
}

#[test]
fn upgrade_comparison_ignores_downgrades() {
    let receiver =
        with_versioned_reports(
            &[],
            20,
            1..=20,
            |_, days_ago| if days_ago > 8 { crashes("2.0.0", 5) } else { crashes("1.0.0", 1) },
        );

    assert_eq!(row(&receiver, "", "1.0.0"), "– | – | 1 | 100% | 20");
}

#[test]
fn version_without_the_counter_is_not_used_as_a_baseline() {
    let receiver = with_versioned_reports(&[], 20, 1..=20, |number, days_ago| match (number, days_ago) {
        (2.., 9..) => Some(("1.0.0".to_owned(), json!({}))),
        _ => crashes("2.0.0", 1),
    });

    assert_eq!(receiver.page(CRASHES).rows("By version"), ["2.0.0 | – | – | 1 | 100% | 20"]);
}

#[test]
fn upgrade_comparison_requires_ten_installations_and_fifty_nonzero_reports() {
    // Each crashing installation adds one non-zero report per day after the upgrade day.
    let change = |crashing: u128, days: u64| {
        let receiver = with_versioned_reports(&[], 20, 1..=15, |number, days_ago| match days_ago <= days + 1 {
            true => crashes("2.0.0", u64::from(number <= crashing)),
            false => crashes("1.0.0", 0),
        });
        receiver.page(CRASHES).texts(".change")[0].clone()
    };

    assert_eq!(change(10, 5), "from 0");
    assert_eq!(change(12, 4), "–");
    assert_eq!(change(9, 6), "–");
}

#[test]
fn new_outliers_are_attributed_to_a_version_only_if_there_are_at_least_three() {
    let with_outliers = |before: u128, after: u128| {
        let receiver = with_versioned_reports(&[], 30, 1..=15, |number, days_ago| match days_ago {
            6.. => crashes("1.0.0", if number <= before { 16 } else { 1 }),
            _ => crashes("2.0.0", if number > 30 - after { 16 } else { 1 }),
        });
        row(&receiver, "", "2.0.0")
    };

    assert_eq!(with_outliers(0, 3), "+150% | – | 1 | 100% | 30");
    assert_eq!(with_outliers(0, 2), "0% | – | 1 | 100% | 30");
    assert_eq!(with_outliers(3, 0), "0% | – | 1 | 100% | 30");
}

#[test]
fn routine_bursts_are_not_attributed_to_a_version() {
    let receiver = with_versioned_reports(&[], 60, 1..=15, |number, days_ago| {
        let version = if days_ago <= 6 { "2.0.0" } else { "1.0.0" };
        let has_burst = (number - 1) / 4 == u128::from(days_ago - 1);
        crashes(version, if has_burst { 500 } else { 2 })
    });

    assert_eq!(row(&receiver, "", "2.0.0"), "0% | – | 2 | 100% | 60");
}

#[test]
fn an_outage_that_hits_a_few_installations_of_each_version_is_not_highlighted() {
    let receiver = with_versioned_reports(&[], 80, 1..=15, |number, days_ago| {
        let version = if number <= 40 && days_ago <= 6 { "2.0.0" } else { "1.0.0" };
        crashes(version, if number % 10 == 0 && days_ago <= 5 { 500 } else { 2 })
    });

    assert_eq!(row(&receiver, "", "2.0.0"), "0% | 0% | 2 | 100% | 40");
}

#[test]
fn control_group_excludes_bursts_on_both_compared_days() {
    let receiver = with_versioned_reports(&[], 72, 1..=15, |number, days_ago| match number {
        61.. if days_ago <= 6 => crashes("2.0.0", 6),
        _ if (number - 1) / 4 == u128::from(days_ago - 1) => crashes("1.0.0", 500),
        _ => crashes("1.0.0", 2),
    });
    let page = receiver.page(CRASHES);

    assert_eq!(page.row("By version", "2.0.0"), "+200% | 0% | 6 | 100% | 12");
    assert_eq!(page.texts(".change.high"), ["+200%"]);
}

#[test]
fn an_increase_below_three_standard_errors_is_not_highlighted() {
    // With n equal bursts and no other change, the increase is √n standard errors.
    let with_bursts = |bursts: u128| {
        let receiver = with_versioned_reports(&[], 20, 1..=15, |number, days_ago| match days_ago {
            7.. => crashes("1.0.0", 1),
            1 if number <= bursts => crashes("2.0.0", 17),
            _ => crashes("2.0.0", 1),
        });
        let page = receiver.page(CRASHES);
        (page.texts(".change")[0].clone(), page.texts(".change.high").len())
    };

    assert_eq!(with_bursts(8), ("+128%".to_owned(), 0));
    assert_eq!(with_bursts(9), ("+144%".to_owned(), 1));
}

#[test]
fn a_crash_loop_does_not_distort_a_small_segment() {
    // Nine Arm installations are too few for outlier detection. An occasional tenth gives each version a row.
    let receiver = with_versioned_reports(&[], 30, 1..=15, |number, days_ago| {
        let is_arm = number <= 9 || (number == 10 && [3, 12].contains(&days_ago));
        let crashes = if (number, days_ago) == (1, 9) { 10_000 } else { 1 };
        let version = if days_ago <= 6 { "2.0.0" } else { "1.0.0" };
        Some((version.to_owned(), json!({ "arm": is_arm, "crashes": crashes })))
    });

    assert_eq!(row(&receiver, "shop.arm=true", "1.0.0"), "– | – | 1 | 100% | 10");
    assert_eq!(row(&receiver, "shop.arm=true", "2.0.0"), "0% | – | 1 | 100% | 10");
}

#[test]
fn partly_upgraded_clusters_are_excluded_from_the_version_table() {
    let mut lines = Vec::new();
    for days_ago in 1..=10 {
        for node in 0..20 {
            let is_upgraded = node % 2 == 0 && days_ago <= 3;
            let mut report = report(1 + node / 2, 1 + node, if is_upgraded { "2.0.0" } else { "1.0.0" });
            report["shop"] = json!({ "crashes": if is_upgraded { 0 } else { 2 } });
            lines.push(exported(&report, days_ago, lines.len() as u128 + 1));
        }
    }
    let receiver = with_lines(&json!([{ "path": "shop.crashes", "type": "count", "accumulates": true }]), &[], lines);

    assert_eq!(receiver.page(CRASHES).rows("By version"), ["1.0.0 | – | – | 4 | 100% | 10"]);
}

#[test]
fn with_daily_releases_counters_are_attributed_to_the_reported_version() {
    let receiver =
        with_versioned_reports(&[], 20, 1..=3, |_, days_ago| crashes(&format!("1.{}.0", 3 - days_ago), days_ago));

    let page = receiver.page(CRASHES);
    assert_eq!(page.rows("By version"), ["1.2.0 | 1 | 100% | 20", "1.1.0 | 2 | 100% | 20", "1.0.0 | 3 | 100% | 20"]);
    assert_contains(&page.text(), "Upgrades can't be compared");
}

/// Starts a receiver with 12 installations each on daily builds, a release candidate and a stable release.
fn with_builds(build: impl Fn(u64) -> String) -> TestReceiver {
    with_versioned_reports(&[], 36, 1..=15, |number, days_ago| {
        let version = match number {
            1..=12 => build(days_ago),
            13..=24 => "2.11.0-rc.1".to_owned(),
            _ => "2.10.1".to_owned(),
        };
        Some((version, json!({ "crashes": 1 })))
    })
}

#[test]
fn changing_only_the_commit_hash_is_not_a_downgrade() {
    for prefix in ["2.11.0-dev+g", "2.11.0-dev-", "2.11.0+"] {
        let receiver = with_builds(|days_ago| format!("{prefix}{}a2b3c4", days_ago * 7 % 10));

        assert_eq!(receiver.page("/?_back=2.11").number("Active installations on"), "0", "{prefix}");
    }
}

#[test]
fn the_development_builds_of_a_version_share_a_row_without_links() {
    let receiver = with_builds(|days_ago| format!("2.11.0-nightly.202612{:02}", 22 - days_ago));

    let releases = receiver.page("/fields/version");
    assert_eq!(
        releases.texts(".part"),
        ["2.11.0-rc.1 12 33% 12 33%", "2.11.0 dev builds 12 33% 12 33%", "2.10.1 12 33% 12 33%"]
    );
    assert_eq!(releases.attributes(".part a", "href"), ["../?version=2.11.0-rc.1", "../?version=2.10.1"]);

    let rows = receiver.page(CRASHES).rows("By version");
    assert_eq!(
        rows,
        [
            "2.11.0-rc.1 | – | – | 1 | 100% | 12",
            "2.11.0 dev builds | – | – | 1 | 100% | 12",
            "2.10.1 | – | – | 1 | 100% | 12"
        ]
    );

    assert_eq!(receiver.page("/?version=2.11.0-nightly.20261221").number("Active installations on"), "12");
}
