//! Data that is missing for some days, such as expired reports or newly added fields, must never be shown as 0.

use std::fs;
use std::ops::RangeInclusive;

use serde_json::{Value, json};

use crate::fixtures::{shop_line, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report};

fn fields() -> Value {
    json!([
        { "path": "shop.tls", "type": "flag" },
        { "path": "shop.users", "type": "count", "feature": false },
        { "path": "shop.sales", "type": "count", "accumulates": true },
        { "path": "shop.orders", "type": "count", "total": "lifetime" },
    ])
}

/// Starts a receiver where 20 installations report on each of `days`, given as days ago.
fn with_reports_on(days: impl Iterator<Item = u64>, shop: impl Fn(u128, u64) -> Value) -> TestReceiver {
    let lines = days.flat_map(|day| (1..=20).map(move |number| (number, day)));
    with_lines(&fields(), &[], lines.map(|(number, day)| shop_line(number, day, "1.0.0", shop(number, day))))
}

/// Deletes everything but the daily totals for `days`, as `--retention` does.
fn expire(receiver: &TestReceiver, days: RangeInclusive<u64>) {
    for table in ["telemetry_report", "telemetry_day", "telemetry_set"] {
        receiver.query(format!("DELETE FROM {table} WHERE {}", day_condition(&days)).leak());
    }

    // A new revision invalidates the cached overview.
    receiver.query("UPDATE setting SET value = value + 1 WHERE name = 'sets revision'");
}

/// Deletes the totals of gauges and counters for `days`, as if an earlier release had counted them.
fn delete_totals(receiver: &TestReceiver, days: RangeInclusive<u64>) {
    receiver
        .query(format!("DELETE FROM telemetry_count WHERE field LIKE '.total.%' AND {}", day_condition(&days)).leak());
}

/// Returns a SQL condition that matches `days`, given as days ago.
fn day_condition(days: &RangeInclusive<u64>) -> String {
    format!("(SELECT MAX(day) + 1 FROM telemetry_count) - day BETWEEN {} AND {}", days.start(), days.end())
}

/// Imported days can expire later than newer ones, which leaves a gap in the middle of the data.
#[test]
fn installation_history_starts_after_a_gap_of_expired_days() {
    let receiver = with_reports_on(1..=50, |number, day| json!({ "tls": number <= 5 && (33..=35).contains(&day) }));
    expire(&receiver, 31..=38);

    assert_contains(
        &receiver.page("/fields/shop.tls").text(),
        "No installation has stopped using a value since 23 November",
    );
    let chips = receiver.page("/?_new=false&_left=shop.tls:true").texts(".chip");
    assert_eq!(chips, ["Except those new since 23 November ✕", "Stopped using: Shop › TLS since 23 November ✕"]);

    let page = receiver.page("/");
    assert_eq!(page.number("Active on 9 November"), "20");
    assert_contains(&page.text(), "Reports before 22 November are no longer stored.");
    assert_contains(&page.text(), "Choose a shorter period to see new and gone installations.");
    assert_eq!(receiver.page("/?period=30d").number("Gone"), "0");
}

#[test]
fn partly_expired_baseline_week_is_estimated_as_a_whole() {
    let receiver = with_reports_on(1..=43, |_, day| json!({ "sales": if matches!(day % 7, 1 | 2) { 1 } else { 8 } }));
    assert_eq!(receiver.page("/?period=30d").row("Counters", "Sales"), "20 100% | 120 | 0%");

    expire(&receiver, 31..=43);
    assert_eq!(receiver.page("/?period=30d").row("Counters", "Sales"), "20 100% | 120 | ≈ 0%");
}

#[test]
fn baseline_moves_to_the_first_week_with_stored_totals() {
    let receiver = with_reports_on(1..=43, |_, day| json!({ "sales": if day > 7 { 4 } else { 8 } }));
    delete_totals(&receiver, 22..=43);
    expire(&receiver, 15..=43);

    let page = receiver.page("/?period=all");
    assert_eq!(page.row("Counters", "Sales"), "20 100% | 160 | ≈ +100%");
    assert_contains(&page.text(), "Total vs. 7 Dec");
}

#[test]
fn counter_names_its_baseline_if_another_has_an_earlier_one() {
    let receiver = with_reports_on(1..=29, |_, day| json!({ "sales": 4, "orders": 1000 - 3 * day }));

    let page = receiver.page("/?period=all");
    assert_contains(&page.text(), "Total vs. 30 Nov");
    assert_eq!(page.row("Counters", "Sales"), "20 100% | 80 | 0%");
    assert_eq!(page.row("Counters", "Orders increase"), "20 100% | 60 | 0% | compared with 7 Dec");
}

#[test]
fn baseline_moves_even_if_the_period_starts_after_an_outage() {
    let receiver = with_reports_on((1..=31).chain(55..=60), |_, day| json!({ "users": if day > 7 { 4 } else { 8 } }));
    delete_totals(&receiver, 23..=60);
    expire(&receiver, 15..=60);

    assert_eq!(receiver.page("/fields/shop.users?period=30d").figure("Total"), "160 | +100% since 7 Dec");
}

#[test]
fn fall_since_an_expired_week_warns_of_outliers() {
    let receiver =
        with_reports_on(1..=43, |number, day| json!({ "sales": if (number, day) == (1, 30) { 560 } else { 4 } }));
    expire(&receiver, 15..=43);

    let row = receiver.page("/?period=30d").row("Counters", "Sales");
    assert_eq!(row, "20 100% | 80 | ≈ −50% | the earlier total may include outliers");
}

#[test]
fn gauge_baseline_moves_to_the_first_week_with_stored_totals() {
    let receiver = with_reports_on(1..=43, |_, day| json!({ "users": if day > 7 { 4 } else { 8 } }));
    delete_totals(&receiver, 30..=43);
    expire(&receiver, 15..=43);

    assert_eq!(receiver.page("/fields/shop.users?period=all").figure("Total"), "160 | +100% since 30 Nov");
}

#[test]
fn increase_is_charted_from_its_first_stored_total() {
    let receiver = with_reports_on(1..=43, |_, day| json!({ "orders": 1000 - 3 * day }));
    delete_totals(&receiver, 30..=43);
    expire(&receiver, 15..=43);

    let tooltips = receiver.page("/fields/shop.orders~increase?period=all").tooltips();
    assert_eq!(tooltips.iter().filter(|tooltip| tooltip.ends_with("Daily total: 60")).count(), 29, "{tooltips:#?}");
}

/// In the first week of data, installations that report only once are active, and part of the totals.
#[test]
fn baseline_moves_past_an_expired_first_week() {
    let receiver = with_reports_on(1..=43, |_, _| json!({ "sales": 4 }));
    receiver.import(&["--catalogue", "catalogue"], [shop_line(99, 38, "1.0.0", json!({ "sales": 70 }))]);
    expire(&receiver, 15..=43);

    let page = receiver.page("/?period=all");
    assert_eq!(page.row("Counters", "Sales"), "20 100% | 80 | ≈ 0%");
    assert_contains(&page.text(), "Total vs. 23 Nov");
}

#[test]
fn new_counter_is_averaged_only_over_days_since_it_appeared() {
    let receiver = with_reports_on(1..=15, |_, day| if day <= 2 { json!({ "sales": 7 }) } else { json!({}) });

    assert_eq!(receiver.page("/").row("Counters", "Sales"), "20 100% | 140");
}

/// Earlier releases didn't store `_oldest` or `_nodes`, and closed days are never recounted.
#[test]
fn filtered_counts_are_null_on_days_that_lack_the_field() {
    let receiver = with_reports_on(1..=4, |_, _| json!({}));
    let delete =
        format!("DELETE FROM telemetry_set WHERE field IN ('_oldest', '_nodes') AND {}", day_condition(&(3..=4)));
    receiver.query(delete.leak());

    for filter in ["_oldest=..1.0", "_nodes=1", "_mixed=false"] {
        let days = receiver.get(&format!("/api/v1/installations.json?{filter}")).json();
        let active: Value = days.as_array().unwrap().iter().map(|day| day["active"].clone()).collect();
        assert_eq!(active, json!([null, null, 20, 20]), "{filter}");
    }
}

#[test]
fn value_history_covers_only_installations_with_a_persistent_identifier() {
    let mut lines = Vec::new();
    for days_ago in [15, 8, 1] {
        for number in 1..=100 {
            let mut report = report(number, number, if days_ago == 1 && number % 2 == 0 { "2.0.0" } else { "1.0.0" });
            if number > 20 {
                report["database"] = Value::Null;
            }
            lines.push(exported(&report, days_ago, lines.len() as u128 + 1));
        }
    }
    let receiver = TestReceiver::start();
    receiver.import(&[], lines);

    let page = receiver.page("/fields/version");
    assert_eq!(page.row("Distribution", "1.0"), "100 100% | 50 50% | 20 | 10 50% | 0");
    assert_contains(&page.text(), "only for the 20 of 100 installations that have a persistent identifier");
}

#[test]
fn installation_level_field_leaves_the_nodes_column_empty() {
    let receiver = TestReceiver::start();
    receiver.import(&[], (1..=3).map(|node| exported(&report(1, node, "1.0.0"), 1, node)));

    let csv = receiver.get("/api/v1/fields/_nodes.csv").body;
    assert_eq!(csv.lines().skip(1).collect::<Vec<_>>(), ["2026-12-21,\"3 to 4\",,,1,0,1"]);
}

/// Starts a receiver with ten weeks of 20 daily and 20 weekly reporters, which send `shop(installation, days_ago)`.
fn daily_and_weekly_shops(shop: impl Fn(u128, u64) -> Value) -> TestReceiver {
    let mut lines = Vec::new();
    for days_ago in 1..=70 {
        for number in (0..40).filter(|number| *number < 20 || number % 7 == u128::from(days_ago % 7)) {
            lines.push(shop_line(number + 1, days_ago, "1.0.0", shop(number, days_ago)));
        }
    }
    with_lines(&fields(), &[], lines)
}

#[test]
fn a_new_field_is_not_compared_with_its_first_week() {
    let receiver = daily_and_weekly_shops(|_, day| if day <= 30 { json!({ "tls": true }) } else { json!({}) });

    let page = receiver.page("/?shop.tls=true");
    assert_eq!(page.number("Active on 30 November"), "40");
    assert_eq!(page.figure("Active installations on"), "40 | 0% | since 30 Nov | 100% of all 40");
    assert!(!page.text().contains("Switched in"));
}

#[test]
fn largest_changes_do_not_use_the_first_week_of_a_field_as_baseline() {
    let shop = |number, day| if day <= 29 { json!({ "tls": number < 20 }) } else { json!({}) };
    let page = daily_and_weekly_shops(shop).page("/?period=30d");

    assert_eq!(page.rows("Largest changes"), [""; 0]);
}

#[test]
fn starting_to_report_a_field_is_not_counted_as_switching_in() {
    let receiver = with_reports_on(1..=22, |number, day| match (number, day) {
        (1..=5, _) | (6..=10, ..=3) => json!({ "tls": true }),
        (11..=12, _) => json!({ "tls": day <= 3 }),
        _ => json!({}),
    });

    let page = receiver.page("/?shop.tls=true");
    assert_eq!(page.number("Switched in"), "+2");
    assert_eq!(page.number("Started reporting this field"), "+5");
}

#[test]
fn daily_total_is_zero_when_all_reports_omit_the_counter() {
    let receiver =
        with_reports_on(1..=22, |_, day| if matches!(day % 7, 1 | 4) { json!({ "sales": 7 }) } else { json!({}) });

    let page = receiver.page("/fields/shop.sales");
    assert_eq!(page.figure("Daily total"), "40 | 0% since 7 Dec | average of the last 7 days");
    assert_eq!(page.tooltips()[..2], ["7 Dec Daily total: 140", "8 Dec Daily total: 0"]);
}

#[test]
fn gap_in_reports_does_not_shorten_the_filtered_date_range() {
    // Without identifiers, no value carries over to a day without reports.
    let days = (1..=50).filter(|day| *day != 12);
    let lines = days.map(|day| exported(&json!({ "shop": { "tls": true } }), day, day.into()));
    let receiver = with_lines(&fields(), &[], lines);

    assert_eq!(receiver.page("/?shop.tls=true").number("On 9 November"), "1");
}

#[test]
fn filtering_on_a_new_field_keeps_the_full_counter_week_despite_unidentified_senders() {
    let mut lines = Vec::new();
    for day in 1..=15 {
        let mut shop = json!({ "sales": if day % 7 == 5 { 14 } else { 0 } });
        if day <= 2 {
            shop["tls"] = true.into();
        }
        lines.extend((1..=20).map(|number| shop_line(number, day, "1.0.0", shop.clone())));

        shop["sales"] = 0.into();
        lines.push(exported(&json!({ "shop": shop }), day, u128::from(day)));
    }
    let page = with_lines(&fields(), &[], lines).page("/fields/shop.sales?shop.tls=true");

    assert_eq!(page.number("Daily total"), "40");
    assert_eq!(page.number("Installations with any"), "20");
}

#[test]
fn counter_is_hidden_if_part_of_its_week_has_expired() {
    let mut lines = Vec::new();
    for day in 1..=36 {
        let installations = if day > 15 { 1..=40 } else { 1..=20 };
        let shop = json!({ "tls": true, "sales": if day % 7 == 5 { 70 } else { 0 } });
        lines.extend(installations.map(|number| shop_line(number, day, "1.0.0", shop.clone())));
    }
    let receiver = with_lines(&fields(), &[], lines);
    assert_eq!(receiver.page("/fields/shop.sales?_gone=true").number("Daily total"), "200");

    expire(&receiver, 31..=36);

    assert_eq!(receiver.page("/?_gone=true").rows("Shop"), ["TLS | 20 100%"]);
    assert_eq!(receiver.page("/?_gone=true").rows("Counters"), [""; 0]);
    let page = receiver.page("/fields/shop.sales?_gone=true");
    assert_eq!(page.texts(".figure"), [""; 0]);
    assert_contains(&page.text(), "some reports from the 7 days ending 23 November have been deleted");
}

#[test]
fn deltas_stored_under_a_different_catalogue_are_ignored() {
    let shop = |number, day| json!({ "queues": if number <= 5 && (4..=9).contains(&day) { 3 } else { 0 } });
    let lines = (1..=22).flat_map(|day| (1..=20).map(move |id| shop_line(id, day, "1.0.0", shop(id, day))));
    let receiver = with_lines(&json!([{ "path": "shop.queues", "type": "count", "feature": true }]), &[], lines);

    let other = json!([{ "path": "shop.queues", "type": "count", "accumulates": true }]);
    fs::write(receiver.path("other"), other.to_string()).unwrap();
    receiver.succeed(&["verify", "--catalogue", "other"]);

    assert_eq!(receiver.page("/?_left=shop.queues:1..").number("Active installations on"), "5");
    assert_eq!(receiver.page("/fields/shop.queues").row("Distribution", "Any"), "0 | 0 | 5 | 5 of 5");
}

/// All 20 installations use TLS at first. Then 3 turn it off, and 5 get a version that doesn't report it.
#[test]
fn installations_that_no_longer_report_a_flag_have_not_stopped_using_it() {
    let receiver = with_reports_on(1..=22, |number, day| match (number, day) {
        (1..=3, ..=5) => json!({ "tls": false }),
        (4..=8, ..=5) => json!({}),
        _ => json!({ "tls": true }),
    });

    assert_eq!(receiver.page("/fields/shop.tls").history_of("Yes"), Some([20, 3, 5]));
    assert_eq!(receiver.page("/?_left=shop.tls:true").number("Active installations on"), "3");
}

#[test]
fn unreported_flag_does_not_hide_a_change_in_another_condition() {
    let line = |number, day| match (number, day) {
        (1..=3, ..=5) => shop_line(number, day, "2.0.0", json!({})),
        (4..=8, ..=5) => shop_line(number, day, "1.0.0", json!({})),
        _ => shop_line(number, day, "1.0.0", json!({ "tls": number < 20 })),
    };
    let receiver = with_lines(&fields(), &[], (1..=22).flat_map(|day| (1..=20).map(move |number| line(number, day))));

    assert_eq!(receiver.page("/?_left=shop.tls:true&_left=version:1.0").number("Active installations on"), "3");
    assert_eq!(receiver.page("/?_omitted=shop.tls:true&_omitted=version:1.0").number("Active installations on"), "5");
}
