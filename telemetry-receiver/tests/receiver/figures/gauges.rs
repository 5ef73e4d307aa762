//! A gauge's total over time, its "By version" table and its highlights.

use std::fs::File;

use serde_json::{Value, json};
use telemetry_testkit::wait_until;

use crate::fixtures::catalogues::reload;
use crate::fixtures::fleets::{daily_and_weekly_lines, orders_as, upgrade};
use crate::fixtures::{shop_line, values, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report, sheets};

const USERS: &str = "/fields/shop.users";

/// Starts a receiver with 22 days of 40 installations. `report(installation, days_ago)` returns a version and a gauge.
fn with_users_gauge(
    options: &[&str],
    report: impl Fn(u128, u64) -> Option<(&'static str, Option<u64>)>,
) -> TestReceiver {
    let mut lines = Vec::new();
    for days_ago in 1..=22 {
        for number in 1..=40 {
            let Some((version, users)) = report(number, days_ago) else { continue };
            let shop: Value = users.map(|users| ("users", users)).into_iter().collect();
            lines.push(shop_line(number, days_ago, version, shop));
        }
    }
    with_lines(&json!([{ "path": "shop.users", "type": "count", "size": true }]), options, lines)
}

/// Half of the installations upgrade a week ago, which doubles their gauge.
fn doubled_by_an_upgrade(number: u128, days_ago: u64) -> Option<(&'static str, Option<u64>)> {
    Some(if number <= 20 && days_ago < 8 { ("2.0.0", Some(20)) } else { ("1.0.0", Some(10)) })
}

#[test]
fn total_chart_includes_silent_installations_and_ends_at_the_headline() {
    let receiver = with_users_gauge(&[], |number, days_ago| match days_ago {
        ..=2 if number <= 10 => None,
        ..=4 => Some(("1.0.0", Some(15))),
        5..=9 => Some(("1.0.0", Some(24))),
        _ => Some(("1.0.0", Some(13))),
    });
    let page = receiver.page(USERS);

    assert_eq!(page.number("Total"), "600");
    assert_eq!(page.texts(".axis"), ["Total", "Number of installations"]);
    assert_eq!(page.attributes(".plot > svg", "aria-label")[0], "Total: 520 on 7 December, and 600 on 21 December");
    assert!(page.tooltips().contains(&"15 Dec Total: 960".to_owned()));
}

#[test]
fn upgrade_that_doubles_a_gauge_is_highlighted_on_its_page_and_the_overview() {
    let receiver = with_users_gauge(&[], doubled_by_an_upgrade);
    let page = receiver.page(USERS);

    let columns = ["After upgrading", "Without upgrading", "Average", "Installations"];
    assert_eq!(page.texts("#by-version thead th"), columns);
    assert_eq!(page.row("By version", "2.0.0"), "+100% | 0% | 20 | 20");
    assert_eq!(page.row("By release", "2.0"), "20 | 20 | 20");
    assert_eq!(receiver.page("/").texts(".numbers .high"), ["+100% after upgrading to 2.0.0"]);
}

#[test]
fn built_in_gauge_is_not_highlighted_even_if_a_fields_file_repeats_it() {
    let line = |number, days_ago| {
        let (version, cores) = doubled_by_an_upgrade(number, days_ago).unwrap();
        let mut report = report(number, number, version);
        report["environment"]["coreCount"] = cores.into();
        exported(&report, days_ago, number << 16 | u128::from(days_ago))
    };
    let fields =
        json!([{ "path": "environment.coreCount", "type": "count", "crate": "telemetry-provider-environment" }]);
    let lines = (1..=22).flat_map(|days_ago| (1..=40).map(move |number| line(number, days_ago)));
    let receiver = with_lines(&fields, &[], lines);

    let page = receiver.page("/fields/environment.coreCount");
    assert_eq!(page.row("By version", "2.0.0"), "+100% | 0% | 20 | 20");
    assert_eq!(page.texts(".high"), [""; 0]);
    assert_contains(&page.text(), "Built-in gauges are never highlighted");
    assert_eq!(receiver.page("/").texts(".high"), [""; 0]);
}

#[test]
fn median_stands_beside_the_earlier_one_without_a_percentage() {
    let median = |uptime_at_start: &str, uptime_now: &str| {
        let line = |number: u128, days_ago: u64| {
            let mut report = report(number, number, "26.1.0");
            report["uptime"] = if days_ago == 1 { uptime_now } else { uptime_at_start }.into();
            exported(&report, days_ago, number << 16 | u128::from(days_ago))
        };
        let lines = (1..=15).flat_map(|days_ago| (1..=20).map(move |number| line(number, days_ago)));
        with_lines(&json!([]), &[], lines).page("/fields/uptime").figure("Median")
    };

    assert_eq!(median("100.00:00:00", "1100.00:00:00"), ">1 year | was 100 days on 14 Dec");
    assert_eq!(median("1100.00:00:00", "100.00:00:00"), "100 days | was >1 year on 14 Dec");
}

#[test]
fn weekly_reports_of_a_gauge_are_not_divided_by_seven() {
    let receiver = with_users_gauge(&[], |_, days_ago| (days_ago % 7 == 1).then_some(("1.0.0", Some(14))));

    assert_eq!(receiver.page(USERS).row("By version", "1.0.0"), "– | – | 14 | 40");
}

#[test]
fn reports_without_the_gauge_are_left_out_instead_of_being_zero() {
    let receiver = with_users_gauge(&[], |number, _| Some(("1.0.0", (number <= 15).then_some(14))));

    assert_eq!(receiver.page(USERS).row("By version", "1.0.0"), "– | – | 14 | 15");
}

#[test]
fn median_of_a_few_installations_says_how_many_report_it() {
    let receiver = with_users_gauge(&[], |number, _| Some(("1.0.0", (number <= 3).then_some(8))));

    assert_contains(&receiver.page("/").rows("Shop")[0], "Users reported by 3 |");
}

#[test]
fn gauge_that_only_grows_is_not_highlighted() {
    let receiver = with_users_gauge(&[], |number, days_ago| {
        let age = 23 - days_ago;
        Some(match (number, days_ago) {
            (..=20, ..8) => ("2.0.0", Some(4 * age)),
            _ => ("1.0.0", Some(age)),
        })
    });
    let page = receiver.page(USERS);

    assert_eq!(page.row("By version", "2.0.0"), "+524% | +56% | 78 | 20");
    assert_eq!(page.texts(".high"), [""; 0]);
}

#[test]
fn gauge_that_only_grows_is_recognized_if_everyone_upgrades_at_once() {
    let highlights = |users: fn(u64) -> u64| {
        let receiver = with_users_gauge(&[], |_, days_ago| {
            Some((if days_ago < 8 { "2.0.0" } else { "1.0.0" }, Some(users(days_ago))))
        });
        receiver.page(USERS).texts(".high").len()
    };

    assert_eq!(highlights(|days_ago| 23 - days_ago), 0);
    assert_eq!(highlights(|days_ago| if days_ago < 8 { 20 } else { 10 }), 1);
}

#[test]
fn gauge_at_an_integer_limit_is_not_an_overflow() {
    let page = with_users_gauge(&[], |_, _| Some(("1.0.0", Some(1 << 31)))).page(USERS);

    assert_eq!(page.row("By version", "1.0.0"), "– | – | 2.1bn | 40");
    assert!(!page.text().contains("overflow"));
}

#[test]
fn version_table_is_hidden_when_the_filter_selects_by_the_gauge() {
    let receiver = with_users_gauge(&[], doubled_by_an_upgrade);

    for filter in ["shop.users=17..", "_largest=true"] {
        let expected =
            "By version Versions can't be compared, because the filter selects by the values that would be compared.";
        assert_eq!(receiver.page(&format!("{USERS}?{filter}")).texts("#by-version"), [expected], "{filter}");
    }
}

#[test]
fn public_pages_and_excel_files_have_no_total() {
    let public = with_users_gauge(&["--public"], doubled_by_an_upgrade);
    assert_eq!(public.page(USERS).texts(".axis"), ["Number of installations"]);
    assert_eq!(public.page(USERS).texts("#by-version"), [""; 0]);
    assert_eq!(public.page("/").texts(".high"), [""; 0]);

    let file = with_users_gauge(&[], doubled_by_an_upgrade).get("/api/v1/fields/shop.users.xlsx");
    let heading = sheets(&file.bytes).swap_remove(1).into_iter().find(|row| row[0] == "day");
    assert_eq!(heading.unwrap(), ["day", "9 to 16", "17 to 32"]);
}

#[test]
fn largest_changes_say_that_they_count_installations() {
    let receiver =
        with_users_gauge(&[], |number, days_ago| Some(("1.0.0", Some(u64::from(number <= 10 || days_ago < 8)))));

    assert_contains(&receiver.page("/").rows("Largest changes")[0], "Users (1 or more) | 10 25% | 40 100%");
}

#[test]
fn date_in_a_heading_can_break_only_before_its_year() {
    let receiver = with_users_gauge(&[], |_, _| Some(("1.0.0", Some(10))));

    receiver.set_clock("2028-01-02T12:00:00Z");

    assert_contains(&receiver.get("/").body, "Median on\u{a0}7\u{a0}Dec 2026");
}

#[test]
fn pages_keep_the_old_buckets_until_a_count_has_been_converted_to_a_number() {
    let receiver = with_lines(&orders_as("count"), &[], daily_and_weekly_lines(1..=2, |_| 7));
    // This keeps the rollup from starting.
    let lock = File::open(receiver.path("telemetry.sqlite.lock")).unwrap();
    lock.lock().unwrap();

    reload(&receiver, &orders_as("number").to_string());
    assert_eq!(values(&receiver, "shop.orders"), ["5 to 8"]);

    drop(lock);
    wait_until(|| values(&receiver, "shop.orders") == ["5 to 10"]);
}

#[test]
fn gauges_without_a_total_are_compared_by_version() {
    let fields = json!([
        { "path": "shop.memory", "type": "number" },
        { "path": "shop.backlog", "type": "integer" },
        { "path": "shop.load", "type": "count", "unit": "%" },
    ]);
    let before = json!({ "memory": 227.4, "backlog": 4, "load": 10 });
    let after = json!({ "memory": 454.8, "backlog": 12, "load": 40 });
    let receiver = with_lines(&fields, &[], upgrade(&before, &after));

    assert_eq!(receiver.page("/").texts(".highlights b"), ["Shop › Load", "Shop › Backlog", "Shop › Memory"]);

    let page = receiver.page("/fields/shop.memory");
    // Values are stored with a precision of about 1%.
    assert_eq!(page.row("By version", "2.0.0"), "+102% | 0% | 460 | 20");
    assert!(page.find_figure("Total").is_none());
}

#[test]
fn count_that_is_a_feature_says_how_to_compare_it_by_version() {
    let lines = || upgrade(&json!({ "orders": 0 }), &json!({ "orders": 3 }));
    let page = |options| with_lines(&orders_as("count"), options, lines()).page("/fields/shop.orders").text();

    assert_contains(&page(&[]), r#"To compare it by version, set "feature": false"#);
    assert!(!page(&["--public"]).contains("catalogue"));
}
