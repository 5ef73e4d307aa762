//! The counters that the receiver derives from lifetime totals.

use std::collections::BTreeSet;
use std::fs;

use serde_json::{Value, json};
use telemetry_testkit::{DashboardPage, wait_until};

use crate::fixtures::{shop_line, shop_lines, with_fleet, with_lines};
use crate::support::{TestReceiver, assert_contains, fleet, sheets};

const TOTAL: &str = "/fields/shop.orders";
const INCREASE: &str = "/fields/shop.orders~increase";
const AVERAGED: &str = "shown as the daily average across the gap";

fn catalogue(total: Option<&str>) -> Value {
    json!([{ "path": "shop.orders", "type": "count", "total": total }])
}

/// Starts a receiver with 29 days of 40 installations. `shop(installation, days_ago)` returns `None` to skip a report.
fn with_lifetime_total(shop: impl Fn(u64, u64) -> Option<Value>) -> TestReceiver {
    let line = |number: u64, days_ago| Some(shop_line(number.into(), days_ago, "1.0.0", shop(number, days_ago)?));
    let lines = (1..=29).flat_map(|days_ago| (1..=40).filter_map(move |number| line(number, days_ago)));
    with_lines(&catalogue(Some("lifetime")), &[], lines)
}

/// Returns a total that rises by 2 a day.
fn steady(days_ago: u64) -> Value {
    json!({ "orders": 60 - 2 * days_ago })
}

/// Starts a receiver with one installation that reports these totals on consecutive days.
fn one_shop(totals: &[u64]) -> TestReceiver {
    let line = |(total, days_ago)| shop_line(1, days_ago, "1.0.0", json!({ "orders": total }));
    with_lines(&catalogue(Some("lifetime")), &[], totals.iter().rev().zip(1..).map(line))
}

fn increases(receiver: &TestReceiver) -> Vec<f64> {
    receiver.table("fields/shop.orders~increase").iter().map(|row| row["sum"].as_f64().unwrap()).collect()
}

/// Returns the distinct daily totals in a page's chart.
fn drawn(page: &DashboardPage) -> Vec<String> {
    let total = |tooltip: &String| Some(tooltip.split_once("Daily total: ")?.1.to_owned());
    let totals: BTreeSet<_> = page.tooltips().iter().filter_map(total).collect();
    totals.into_iter().collect()
}

#[test]
fn falls_and_rises_from_zero_are_not_increases() {
    assert_eq!(increases(&one_shop(&[0, 50, 53, 20, 55])), [0.0, 3.0, 0.0, 2.0]);
}

#[test]
fn increase_of_the_largest_total_is_exact() {
    assert_eq!(increases(&one_shop(&[(1 << 53) - 3, 1 << 53])), [3.0]);
}

#[test]
fn increase_is_a_counter_and_replaces_the_comparisons_of_its_total() {
    let receiver = with_lifetime_total(|_, days_ago| Some(steady(days_ago)));

    let overview = receiver.page("/");
    assert_contains(&overview.row("Counters", "Orders increase"), "40 100% | 80");
    assert_contains(&overview.text(), "No significant differences");
    receiver.check_links(&overview, 3);

    assert_eq!(receiver.page(INCREASE).row("By version", "1.0.0"), "– | – | 2 | 100% | 40");
    assert_eq!(receiver.page(TOTAL).attributes("#by-version a", "href"), [format!("..{INCREASE}?#by-version")]);
}

#[test]
fn first_week_of_an_increase_is_not_a_baseline() {
    // The period starts 15 days ago, and half of the installations report weekly.
    let daily_total = |days_with_total| {
        let shop = |days_ago| if days_ago <= days_with_total { steady(days_ago) } else { json!({}) };
        let receiver = with_lifetime_total(|number, days_ago| {
            (number <= 20 || number % 7 == days_ago % 7).then(|| shop(days_ago))
        });
        receiver.page(INCREASE).figure("Daily total")
    };

    assert_eq!(daily_total(20), "80 | average of the last 7 days");
    assert_eq!(daily_total(27), "80 | 0% since 14 Dec | average of the last 7 days");
    assert_eq!(daily_total(28), "80 | 0% since 7 Dec | average of the last 7 days");
}

#[test]
fn weekly_reporters_are_not_shown_as_lacking_the_increase() {
    let receiver = with_lifetime_total(|number, days_ago| (number % 7 == days_ago % 7).then(|| steady(days_ago)));

    assert!(receiver.page(INCREASE).find_figure("Reported by").is_none());
}

#[test]
fn reports_without_the_total_do_not_lower_the_average_increase() {
    let receiver =
        with_lifetime_total(|number, days_ago| Some(if number <= 15 { steady(days_ago) } else { json!({}) }));

    assert_eq!(receiver.page(INCREASE).row("By version", "1.0.0"), "– | – | 2 | 100% | 15");
}

#[test]
fn peak_after_an_outage_is_averaged_in_charts_but_not_in_downloads() {
    let receiver = with_lifetime_total(|_, days_ago| (!(10..=11).contains(&days_ago)).then(|| steady(days_ago)));

    let page = receiver.page(INCREASE);
    assert_eq!(drawn(&page), ["80"]);
    assert_contains(&page.text(), AVERAGED);
    assert_contains(receiver.page("/").attributes(".sparkline", "title")[0], "Highest daily total: 80");

    assert!(increases(&receiver).contains(&240.0));
    let chart_sheet = sheets(&receiver.get(&format!("/api/v1{INCREASE}.xlsx")).bytes).swap_remove(1);
    assert!(chart_sheet.iter().flatten().any(|cell| cell == "240"));
}

#[test]
fn outage_that_ends_at_midday_is_averaged_over_both_days() {
    let is_lost = |number, days_ago| days_ago == 11 || (days_ago == 10 && number <= 10);
    let receiver = with_lifetime_total(|number, days_ago| (!is_lost(number, days_ago)).then(|| steady(days_ago)));

    assert_eq!(drawn(&receiver.page(INCREASE)), ["80"]);
}

#[test]
fn gap_without_a_peak_is_not_averaged() {
    let is_workday = |days_ago: &u64| ![2, 3].contains(&(days_ago % 7));
    let idle_at_weekends = with_lifetime_total(|_, days_ago| {
        let days_worked = (days_ago..=29).filter(is_workday).count();
        is_workday(&days_ago).then(|| json!({ "orders": 2 * days_worked }))
    });
    let weekly_with_outage = with_lifetime_total(|number, days_ago| {
        (number <= 35 && number % 7 == days_ago % 7 && days_ago != 5).then(|| steady(days_ago))
    });

    assert_eq!(drawn(&idle_at_weekends.page(INCREASE)), ["80"]);
    assert_eq!(drawn(&weekly_with_outage.page(INCREASE)), ["70"]);
}

#[test]
fn ordinary_counter_keeps_its_peak_after_an_outage() {
    let days = (1..=22).filter(|days_ago| *days_ago != 5);
    let lines =
        shop_lines(1..=2, days, |_, days_ago| ("1.0.0", json!({ "orders": if days_ago == 4 { 4 } else { 2 } })));
    let receiver = with_lines(&json!([{ "path": "shop.orders", "type": "count", "accumulates": true }]), &[], lines);

    assert_eq!(drawn(&receiver.page("/fields/shop.orders")), ["4", "8"]);
    assert_contains(receiver.page("/").attributes(".sparkline", "title")[0], "Highest daily total: 8");
}

#[test]
fn increase_after_a_silent_week_is_unknown() {
    let page =
        with_lifetime_total(|_, days_ago| (!(5..=11).contains(&days_ago)).then(|| steady(days_ago))).page(INCREASE);

    assert_eq!(drawn(&page), ["80"]);
    assert!(!page.text().contains(AVERAGED));
}

#[test]
fn increase_page_leads_with_one_sentence_and_folds_its_method() {
    let receiver = one_shop(&[5, 8]);

    let page = receiver.page(INCREASE);
    assert_eq!(page.texts(".figures header > p"), ["How much shop.orders rose each day.", "Installations with none"]);
    assert_contains(&page.texts("details.method:not([open])").concat(), "A fall or a rise from 0 counts as nothing");
    assert_eq!(receiver.page(TOTAL).texts(".method"), [""; 0]);
}

#[test]
fn only_serve_removes_a_total() {
    let mut receiver = one_shop(&[5, 8]);
    let stored_fields = "SELECT DISTINCT field FROM telemetry_count WHERE field LIKE '%increase%' ORDER BY field";

    fs::write(receiver.path("without"), catalogue(None).to_string()).unwrap();
    receiver.succeed(&["import", "export", "--catalogue", "without"]);
    assert_eq!(increases(&receiver), [3.0]);

    fs::rename(receiver.path("without"), receiver.path("catalogue")).unwrap();
    receiver.restart();
    wait_until(|| receiver.query(stored_fields).is_empty());

    fs::write(receiver.path("with"), catalogue(Some("lifetime")).to_string()).unwrap();
    receiver.succeed(&["import", "export", "--catalogue", "with"]);
    // Existing databases store increases under these names.
    assert_eq!(receiver.query(stored_fields), [".increase.shop.orders", ".total.shop.orders~increase"]);
}

#[test]
fn days_that_0_1_1_counted_get_their_increases() {
    let receiver = one_shop(&[5, 8]);

    // Version 0.1.1 staged rules without totals, and stored nothing about them.
    receiver.query(
        r#"INSERT INTO setting VALUES ('noted fields', '{"kinds": {}, "labels": {}, "release_path": "version"}')"#,
    );
    receiver.query("DELETE FROM telemetry_count WHERE field LIKE '.increase.%'");
    receiver.query("DELETE FROM telemetry_set WHERE field LIKE '.%orders%'");
    receiver.query("UPDATE telemetry_set SET value = '2' WHERE field = '.method'");

    receiver.verify(2);
    assert_eq!(increases(&receiver), [3.0]);
}

#[test]
fn erase_refuses_filters_that_reports_cannot_answer() {
    let receiver = TestReceiver::start();
    let increases = ["database.epochNumber~increase=1..", "_week=database.epochNumber~increase:1.."];
    let segments = ["_new=false", "_gone=true", "_largest=true", "_mixed=true", "_back=25.9", "_left=edition:oss"];
    let histories = ["_ever=edition:oss", "_never=edition:oss", "_omitted=edition:oss"];

    for filter in increases.into_iter().chain(segments).chain(histories) {
        let error = receiver.fail(&["erase", "--day", "2026-12-21", "--where", filter]);
        assert_contains(&error, "is computed for the dashboard, so no report contains it");
    }
    for filter in ["version=25.9", "_nodes=2..", "_reports=65..", "_oldest=..25.0", "_not=edition:oss"] {
        receiver.succeed(&["erase", "--day", "2026-12-21", "--where", filter]);
    }
}

#[test]
fn demo_shows_only_the_faults_and_causes_to_leave_that_it_simulates() {
    let (receiver, _) = with_fleet(&fleet(200, 91).with_backup_plugin().with_causes_to_leave(), &[]);
    let overview = receiver.page("/");

    assert_eq!(overview.texts(".high").len(), 2);
    assert_contains(&overview.row("Counters", "Restarts and elections"), "after upgrading to 25.9.0");
    assert_contains(&overview.row("Rates", "Failed backups"), "after upgrading to 25.9.0 on CPU architecture: Arm64");
    assert_contains(&overview.row("Counters", "Data written"), "GiB");

    // The tour shows these rows.
    let falling = "Data written: Falling to under half in 4 weeks | 16 | <1 | 19× | 3";
    assert_eq!(overview.rows("Departures"), ["Release: 25.9.0 | 55 | 12 | 4.6× | 8", falling]);
}
