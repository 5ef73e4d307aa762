//! What the dashboard says about single versions: the counters of each, and development builds.

use std::ops::RangeInclusive;

use serde_json::{Value, json};

use crate::dashboard::{check_has, shop_line, with_lines};
use crate::page::Page;
use crate::support::Receiver;

const CRASHES: &str = "/fields/shop.crashes";

/// These installations report on these days ago. `report` returns their version and values, or `None` for a silent day.
fn shops(
    options: &[&str],
    installations: u128,
    days: RangeInclusive<u64>,
    report: impl Fn(u128, u64) -> Option<(String, Value)>,
) -> Receiver {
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

/// All 40 installations had 2.10.0 for five days. On it, the ten with an Arm processor crashed three times a day.
fn with_a_bad_version(options: &[&str]) -> Receiver {
    shops(options, 40, 1..=22, |number, days_ago| {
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
fn a_counter_shows_the_version_that_crashed_although_nobody_has_it_any_more() {
    let receiver = with_a_bad_version(&[]);

    let page = Page::open(&receiver, CRASHES);
    assert_eq!(
        page.rows("By version"),
        ["2.11.0 | 0 | 0% | 20", "2.10.1 | 0 | 0% | 20", "2.10.0 | 0.75 | 25% | 40", "2.9.1 | 0 | 0% | 40"]
    );
    check_has(&page.text(), "All days since 30 November");
    assert_eq!(page.rows("By release"), [""; 0]);

    assert_eq!(Page::open(&receiver, &format!("{CRASHES}?shop.arm=true")).row("By version", "2.10.0"), "3 | 100% | 10");
    assert_eq!(Page::open(&receiver, &format!("{CRASHES}?shop.arm=false")).row("By version", "2.10.0"), "0 | 0% | 30");
}

#[test]
fn filters_that_would_distort_the_versions_have_no_table() {
    let receiver = with_a_bad_version(&[]);

    for filter in ["shop.crashes=0", "_week=shop.crashes:0", "_gone=false"] {
        let text = Page::open(&receiver, &format!("{CRASHES}?{filter}")).text();
        assert!(!text.contains("By version") && !text.contains("By release"), "{filter}: {text}");
    }
}

#[test]
fn a_public_page_compares_only_releases() {
    let page = Page::open(&with_a_bad_version(&["--public"]), CRASHES);

    assert_eq!(page.rows("By version"), [""; 0]);
    assert_eq!(page.rows("By release"), ["2.11 | 0 | 20", "2.10 | 0 | 20"]);
}

#[test]
fn each_active_day_weighs_the_same_in_the_average_of_a_version() {
    let receiver = shops(&[], 30, 1..=14, |number, days_ago| match number {
        1..=10 => Some(("1.0.0".to_owned(), json!({ "crashes": 1 }))),
        11..=20 if days_ago % 7 == 0 => Some(("2.0.0".to_owned(), json!({ "crashes": 7 }))),
        21.. if days_ago % 2 == 0 => Some(("3.0.0".to_owned(), json!({ "crashes": 2 }))),
        21.. => Some(("3.0.0".to_owned(), json!({}))),
        _ => None,
    });

    let rows = Page::open(&receiver, CRASHES).rows("By version");
    assert_eq!(rows, ["3.0.0 | 1 | 50% | 10", "2.0.0 | 1 | 100% | 10", "1.0.0 | 1 | 100% | 10"]);
}

#[test]
fn a_version_needs_ten_installations_and_the_counter_for_a_row() {
    let receiver = shops(&[], 29, 1..=3, |number, _| match number {
        1..=10 => Some(("1.0.0".to_owned(), json!({}))),
        11..=20 => Some(("2.0.0".to_owned(), json!({ "crashes": 1 }))),
        _ => Some(("3.0.0".to_owned(), json!({ "crashes": 1 }))),
    });

    assert_eq!(Page::open(&receiver, CRASHES).rows("By version"), ["2.0.0 | 1 | 100% | 10"]);
}

#[test]
fn the_outliers_of_each_day_are_not_blamed_on_their_version() {
    let receiver = shops(&[], 30, 1..=15, |number, days_ago| {
        let crashes = if number == u128::from(days_ago) { 200 } else { 2 };
        Some(("1.0.0".to_owned(), json!({ "crashes": crashes })))
    });

    assert_eq!(Page::open(&receiver, CRASHES).rows("By version"), ["1.0.0 | 2 | 100% | 30"]);
}

/// 12 installations take a new build each day, whose commits are in no order. 12 more have a release candidate, and 12 a
/// release.
fn with_builds(build: impl Fn(u64) -> String) -> Receiver {
    shops(&[], 36, 1..=15, |number, days_ago| {
        let version = match number {
            1..=12 => build(days_ago),
            13..=24 => "2.11.0-rc.1".to_owned(),
            _ => "2.10.1".to_owned(),
        };
        Some((version, json!({ "crashes": 1 })))
    })
}

#[test]
fn another_commit_is_no_downgrade() {
    for prefix in ["2.11.0-dev+g", "2.11.0-dev-", "2.11.0+"] {
        let receiver = with_builds(|days_ago| format!("{prefix}{}a2b3c4", days_ago * 7 % 10));

        assert_eq!(Page::open(&receiver, "/?_back=2.11").number("Installations on"), "0", "{prefix}");
    }
}

#[test]
fn the_development_builds_of_a_version_share_a_row_without_links() {
    let receiver = with_builds(|days_ago| format!("2.11.0-nightly.202612{:02}", 22 - days_ago));

    let releases = Page::open(&receiver, "/fields/version");
    assert_eq!(releases.texts(".part"), ["2.11.0-rc.1 12 33% 12 33%", "2.11.0 dev builds 12 33% 12 33%"]);
    assert_eq!(releases.attributes(".part a", "href"), ["../?version=2.11.0-rc.1"]);

    let rows = Page::open(&receiver, CRASHES).rows("By version");
    assert_eq!(rows, ["2.11.0-rc.1 | 1 | 100% | 12", "2.11.0 dev builds | 1 | 100% | 12", "2.10.1 | 1 | 100% | 12"]);

    assert_eq!(Page::open(&receiver, "/?version=2.11.0-nightly.20261221").number("Installations on"), "12");
}
