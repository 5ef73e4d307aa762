//! Rates: a counter with `"per"`, divided by another counter.

use serde_json::{Value, json};

use crate::fixtures::catalogues::change_catalogue;
use crate::fixtures::fleets::upgrade;
use crate::fixtures::{expire, shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, sheets, uuid};

const PAGE: &str = "/fields/shop.failures";

fn fields() -> Value {
    json!([
        { "path": "shop.orders", "type": "count", "accumulates": true },
        { "path": "shop.failures", "type": "count", "accumulates": true, "per": "shop.orders" },
        { "path": "shop.arm", "type": "flag" },
    ])
}

fn shop(failures: u64, orders: u64) -> Value {
    json!({ "failures": failures, "orders": orders })
}

/// Starts a receiver on which 2.0.0 has a third of the orders, and the same number of failures.
fn tripled_rate(options: &[&str]) -> TestReceiver {
    with_lines(&fields(), options, upgrade(&shop(3, 120), &shop(3, 40)))
}

#[test]
fn more_traffic_at_the_same_rate_is_not_highlighted() {
    let receiver = with_lines(&fields(), &[], upgrade(&shop(1, 50), &shop(2, 100)));

    assert_eq!(receiver.page(PAGE).row("By version", "2.0.0"), "0% | 0% | 2.0% | 100% | 20");
    assert_eq!(
        receiver.page("/").texts(".highlights a"),
        ["+100% Shop › Orders after upgrading to 2.0.0 50 → 100 a day per installation"]
    );
}

#[test]
fn higher_rate_is_highlighted_although_the_counter_is_unchanged() {
    let receiver = tripled_rate(&[]);

    let page = receiver.page(PAGE);
    assert_eq!(page.row("By version", "2.0.0"), "+200% | 0% | 7.5% | 100% | 20");
    assert_eq!(page.row("By version", "1.0.0"), "– | – | 2.5% | 100% | 30");
    assert_eq!(
        receiver.page("/").texts(".highlights a"),
        ["+200% Shop › Failures after upgrading to 2.0.0 2.5% → 7.5% of orders"]
    );
}

/// Builds 22 days of 120 shops, 100 of which upgraded to 2.0.0 eight days ago.
fn upgrade_of_120(section: impl Fn(u128, &str) -> Value) -> TestReceiver {
    let lines = shop_lines(1..=120, 1..=22, |number, days_ago| {
        let version = if number <= 100 && days_ago <= 8 { "2.0.0" } else { "1.0.0" };
        (version, section(number, version))
    });
    with_lines(&fields(), &[], lines)
}

fn newest_version(receiver: &TestReceiver) -> Value {
    receiver.get("/api/v1/fields/shop.failures.json?table=by-version").json()[0].clone()
}

#[test]
fn large_customers_are_part_of_a_versions_rate_and_of_its_change() {
    let receiver = upgrade_of_120(|number, version| match (number, version) {
        (..=6, "2.0.0") => shop(5_000, 100_000),
        (..=6, _) => shop(1_000, 100_000),
        _ => shop(1, 100),
    });

    // Each of the six weighs as much as 5.5 of the others. That gives +104%, but large values are stored rounded.
    let row = receiver.page(PAGE).row("By version", "2.0.0 1.0% without outliers");
    assert_eq!(row, "+105% | 0% | 5.0% | 100% | 100");
    assert_contains(&receiver.page("/").texts(".highlights a")[0], "+105% Shop › Failures after upgrading to 2.0.0");
}

#[test]
fn few_large_customers_do_not_hide_a_regression_of_all_others() {
    let receiver = upgrade_of_120(|number, version| match (number, version) {
        (..=5, _) => shop(1_024, 102_400),
        (_, "2.0.0") => shop(3, 100),
        _ => shop(1, 100),
    });

    assert_eq!(receiver.page(PAGE).texts("#by-version .high"), ["+155%"]);
}

#[test]
fn size_alone_makes_no_outlier_of_a_rate() {
    let receiver = upgrade_of_120(|number, _| if number == 1 { shop(3_000, 100_000) } else { shop(1, 100) });

    let newest = newest_version(&receiver);
    assert_eq!(newest["rate_without_outliers"], newest["rate"]);
    assert!(!receiver.page(PAGE).text().contains("% without outliers"));
}

#[test]
fn crash_loop_is_an_outlier_and_both_rates_are_shown() {
    let receiver = upgrade_of_120(
        |number, version| if (number, version) == (1, "2.0.0") { shop(3_000, 100) } else { shop(2, 100) },
    );

    let page = receiver.page(PAGE);
    assert_eq!(page.number("Rate"), "27%");
    assert_contains(&page.figure("Rate"), "2.0% without outliers");
    assert_eq!(page.row("By version", "2.0.0 2.0% without outliers"), "0% | 0% | 32% | 100% | 100");
    assert_eq!(newest_version(&receiver)["rate_without_outliers"], 0.02);
    assert_contains(&receiver.page("/").row("Rates", "Shop › Failures"), "2.0% without outliers");
}

#[test]
fn growth_of_one_customer_changes_no_rate_after_upgrading() {
    let receiver = upgrade_of_120(|number, version| match (number, version) {
        (1, "2.0.0") => shop(10, 1_000_000),
        (1, _) => shop(1, 100_000),
        _ => shop(1, 100),
    });

    assert!(receiver.page(PAGE).row("By version", "2.0.0").starts_with("0% | 0% | "));
}

#[test]
fn release_that_only_fails_is_highlighted() {
    let receiver =
        upgrade_of_120(|number, version| if number <= 30 && version == "2.0.0" { shop(100, 0) } else { shop(1, 100) });

    assert_eq!(receiver.page(PAGE).texts("#by-version .high").len(), 1);
}

#[test]
fn page_and_overview_show_the_rate_of_the_last_seven_days() {
    let receiver = tripled_rate(&[]);

    let page = receiver.page(PAGE);
    assert_eq!(page.figure("Rate"), "4.5% | from 2.5% on 7 Dec | of orders in the last 7 days");
    assert_contains(&page.tooltips()[0], "Rate: 2.5%");
    assert_eq!(receiver.page("/").texts(".rates tbody td")[1..5], ["4.5% of orders", "2.5%", "30 100%", "90"]);
    assert_contains(&page.figure("Daily total"), "90 | from 90 on 7 Dec");
}

#[test]
fn download_of_versions_has_the_rate_as_a_quotient() {
    let response = tripled_rate(&[]).get("/api/v1/fields/shop.failures.json?table=by-version");

    let newest = &response.json()[0];
    assert_eq!(newest["rate"], 0.075);
    assert_eq!(newest["average"], 3);
}

#[test]
fn excel_file_has_the_chart_of_the_rate() {
    let sheets = sheets(&tripled_rate(&[]).get("/api/v1/fields/shop.failures.xlsx").bytes);

    let rate = &sheets[2];
    assert!(rate.contains(&vec!["day".to_owned(), "Rate".to_owned()]), "{rate:?}");
    assert_eq!(rate.last().unwrap()[1], "4.5");
}

#[test]
fn filtered_rate_is_compared_with_all_installations() {
    let lines = shop_lines(1..=30, 1..=15, |number, _| {
        let is_arm = number <= 10;
        ("1.0.0", json!({ "arm": is_arm, "orders": 100, "failures": if is_arm { 7 } else { 1 } }))
    });
    let receiver = with_lines(&fields(), &[], lines);

    let page = receiver.page(&format!("{PAGE}?shop.arm=true"));
    assert_eq!(page.figure("Rate"), "7.0% | vs. 3.0% overall | of orders in the last 7 days");
    assert_eq!(page.row("By version", "1.0.0"), "– | – | 7.0% | 100% | 10");
}

#[test]
fn filter_on_the_denominator_hides_the_versions() {
    let receiver = tripled_rate(&[]);

    assert_eq!(receiver.page(&format!("{PAGE}?shop.orders=1..")).rows("By version"), [""; 0]);
}

#[test]
fn page_says_why_a_filter_hides_the_versions() {
    let lines =
        shop_lines(1..=30, 1..=22, |number, _| ("1.0.0", json!({ "arm": number <= 9, "orders": 9, "failures": 1 })));
    let receiver = with_lines(&fields(), &[], lines);

    for (filter, reason) in [
        ("shop.orders=1..", "because the filter selects by the values that would be compared."),
        ("_ever=shop.orders:1..", "because the filter selects by the values that would be compared."),
        ("_ever=shop.failures:1..", "because the filter selects by the values that would be compared."),
        ("_never=shop.failures:0", "because the filter selects by the values that would be compared."),
        ("_week=_reports:1..", "because the filter selects by a week's events"),
        ("_gone=false", "because the filter shows installations on one day only."),
        ("shop.arm=true", "No version has 10 installations that match the filter"),
    ] {
        assert_contains(&receiver.page(&format!("{PAGE}?{filter}")).texts("#by-version .empty").concat(), reason);
    }
}

#[test]
fn line_on_the_overview_is_the_rate_and_not_the_traffic() {
    let overview = with_lines(&fields(), &[], upgrade(&shop(1, 50), &shop(2, 100))).page("/");

    assert_contains(&overview.attributes(".rates .sparkline", "title").concat(), "Highest daily rate: 2.0%");
    assert_eq!(overview.texts(".rates tbody td")[1..3], ["2.0% of orders", "2.0%"]);
}

#[test]
fn rollout_of_either_counter_is_not_a_changing_rate() {
    for old_section in [json!({ "orders": 100 }), json!({ "failures": 5 })] {
        let receiver = with_lines(&fields(), &[], upgrade(&old_section, &shop(5, 100)));

        let page = receiver.page(PAGE);
        assert_eq!(page.number("Rate"), "5.0%");
        assert_contains(&page.figure("Rate"), "excludes versions that don't send both counters");
        assert_eq!(page.texts("#by-version tbody th"), ["2.0.0"]);
        assert!(page.tooltips().iter().all(|tooltip| !tooltip.contains("Rate") || tooltip.ends_with("Rate: 5%")));
    }
}

#[test]
fn release_that_fixes_all_failures_has_a_rate_of_0() {
    let receiver = with_lines(&fields(), &[], upgrade(&shop(3, 100), &json!({ "orders": 100 })));

    let page = receiver.page(PAGE);
    assert_eq!(page.number("Rate"), "1.0%");
    assert_eq!(page.row("By version", "2.0.0"), "−100% | 0% | 0% | 0% | 20");
}

#[test]
fn release_that_fixes_all_failures_keeps_its_row_if_a_later_one_fails_again() {
    let lines = shop_lines(1..=41, 1..=15, |number, _| match number {
        ..=10 => ("0.9.0", json!({ "orders": 100 })),
        11..=20 => ("1.0.0", shop(6, 100)),
        21..=40 => ("2.0.0", json!({ "orders": 100 })),
        _ => ("2.1.0-dev", shop(2, 100)),
    });

    let page = with_lines(&fields(), &[], lines).page(PAGE);
    assert_eq!(page.number("Rate"), "2.0%");
    assert_eq!(page.texts("#by-version tbody th"), ["2.0.0", "1.0.0"]);
}

#[test]
fn release_without_the_counter_is_left_out_if_any_report_sent_a_zero() {
    let mut with_labels = fields();
    with_labels[1]["type"] = json!("counts");
    with_labels[1]["labels"] = json!(["card"]);

    for (fields, [none, some]) in [(fields(), [json!(0), json!(4)]), (with_labels, [json!({}), json!({ "card": 4 })])] {
        let lines = shop_lines(1..=30, 1..=15, |number, _| match number {
            ..=5 => ("1.0.0", json!({ "orders": 100, "failures": none })),
            6..=10 => ("1.0.0", json!({ "orders": 100, "failures": some })),
            _ => ("2.0.0", json!({ "orders": 100 })),
        });

        let page = with_lines(&fields, &[], lines).page(PAGE);
        assert_eq!(page.number("Rate"), "2.0%");
        assert_contains(&page.text(), "The rate excludes the versions that never sent one of its counters: 2.0.0.");
    }
}

#[test]
fn newer_version_without_the_denominator_is_left_out() {
    let page = with_lines(&fields(), &[], upgrade(&shop(3, 100), &json!({ "failures": 3 }))).page(PAGE);

    assert_eq!(page.number("Rate"), "3.0%");
    assert_contains(&page.text(), "The rate excludes the versions that never sent one of its counters: 2.0.0.");
    assert!(!page.text().contains("\"default\""));
}

#[test]
fn page_names_three_of_the_versions_that_it_leaves_out() {
    let lines = shop_lines(1..=6, 1..=15, |number, _| match number {
        6 => ("2.0.0", shop(5, 100)),
        _ => (["1.1.0", "1.2.0", "1.3.0", "1.9.0", "1.10.0"][number as usize - 1], json!({ "orders": 100 })),
    });

    assert_contains(
        &with_lines(&fields(), &[], lines).page(PAGE).text(),
        "counters: 1.10.0, 1.9.0, 1.3.0, 2 more. If they have shop.failures and only omit zeros, add \"default\": 0",
    );
}

#[test]
fn default_of_0_applies_to_the_reports_that_were_stored_without_it() {
    let mut receiver = with_lines(&fields(), &[], upgrade(&json!({ "orders": 100 }), &shop(6, 100)));
    let mut with_default = fields();
    with_default[1]["default"] = json!(0);

    change_catalogue(&mut receiver, &with_default);

    let page = receiver.page(PAGE);
    assert_eq!(page.number("Rate"), "4.0%");
    assert_eq!(page.row("By version", "2.0.0"), "– | – | 6.0% | 100% | 20");
    assert_eq!(page.row("By version", "1.0.0"), "– | – | 0% | 0% | 10");
}

#[test]
fn default_of_0_does_not_apply_before_the_counter_was_stored() {
    let lines = |days_ago| shop_lines(1..=30, days_ago, |_, _| ("1.0.0", shop(2, 100)));
    let mut receiver = with_lines(&json!([fields()[0]]), &[], lines(4..=22));
    let mut with_default = fields();
    with_default[1]["default"] = json!(0);

    change_catalogue(&mut receiver, &with_default);
    receiver.import(&["--catalogue", "catalogue"], lines(1..=3));

    assert_eq!(receiver.page(PAGE).figure("Rate"), "2.0% | of orders in the last 3 days");
}

#[test]
fn report_without_a_counter_is_left_out_if_zeros_are_sent() {
    let mut fields = fields();
    fields[1]["sendsZeros"] = json!(true);
    let lines = shop_lines(1..=30, 1..=15, |number, days_ago| match (number + u128::from(days_ago)) % 5 {
        0 => ("1.0.0", json!({ "orders": 100 })),
        1 => ("1.0.0", json!({ "failures": 50 })),
        _ => ("1.0.0", shop(2, 100)),
    });

    let page = with_lines(&fields, &[], lines).page(PAGE);
    assert_eq!(page.number("Rate"), "2.0%");
    assert_eq!(page.row("By version", "1.0.0"), "– | – | 2.0% | 100% | 30");
    assert!(page.tooltips().iter().all(|tooltip| !tooltip.contains("Rate") || tooltip.ends_with("Rate: 2%")));
}

#[test]
fn label_is_0_wherever_its_field_was_sent_even_if_zeros_are_sent() {
    let mut fields = fields();
    fields[1] = json!({
        "path": "shop.failures", "type": "counts", "accumulates": true, "labels": ["card", "stock"],
        "per": "shop.orders", "sendsZeros": true,
    });
    let lines = shop_lines(1..=30, 1..=15, |number, _| match number {
        ..=10 => ("1.0.0", json!({ "orders": 100, "failures": { "card": 6 } })),
        11..=20 => ("1.0.0", json!({ "orders": 100, "failures": {} })),
        _ => ("1.0.0", json!({ "orders": 100 })),
    });

    let page = with_lines(&fields, &[], lines).page("/fields/shop.failures%5Bcard%5D");
    assert_eq!(page.number("Rate"), "3.0%");
    assert_eq!(page.row("By version", "1.0.0"), "– | – | 3.0% | 50% | 20");
}

#[test]
fn rate_says_how_many_installations_sent_its_denominator() {
    let lines = shop_lines(1..=23, 1..=15, |number, _| {
        ("1.0.0", if number <= 13 { shop(1, 100) } else { json!({ "failures": 1 }) })
    });

    assert_contains(&with_lines(&fields(), &[], lines).page(PAGE).figure("Rate"), "Orders: reported by 13 of 23");
}

/// The day of a rollback has the counter of the newer version, and the number of the older one.
#[test]
fn rollback_does_not_credit_the_old_version_with_a_new_counter() {
    let mut lines = upgrade(&json!({ "orders": 100 }), &shop(5, 100));
    let mut rollback = shop_line(1, 1, "1.0.0", json!({ "orders": 100 }));
    rollback["idempotencyKey"] = json!(uuid(1));
    lines.push(rollback);

    assert_eq!(with_lines(&fields(), &[], lines).page(PAGE).number("Rate"), "5.0%");
}

#[test]
fn failures_count_on_a_day_without_orders() {
    let lines = shop_lines(1..=30, 1..=15, |_, days_ago| {
        ("1.0.0", if days_ago % 7 == 3 { json!({ "failures": 60 }) } else { json!({ "orders": 100 }) })
    });

    assert_eq!(with_lines(&fields(), &[], lines).page(PAGE).number("Rate"), "10%");
}

#[test]
fn weekly_reporters_weigh_by_their_orders() {
    let mut lines = shop_lines(1..=20, 1..=22, |_, _| ("1.0.0", shop(1, 10)));
    lines.extend(shop_lines(21..=40, [3, 10, 17], |_, _| ("1.0.0", shop(21, 70))));

    assert_eq!(with_lines(&fields(), &[], lines).page(PAGE).number("Rate"), "20%");
}

#[test]
fn rate_with_a_unit_is_written_per_event() {
    let mut fields = fields();
    fields[1]["unit"] = json!("MB");
    let receiver = with_lines(&fields, &[], upgrade(&shop(34, 10), &shop(34, 10)));

    let page = receiver.page(PAGE);
    assert_eq!(page.number("Rate"), "3.4 MiB per order");
    assert_contains(&page.texts("#by-version thead").concat(), "Per order");
    assert_eq!(page.row("By version", "2.0.0"), "0% | 0% | 3.4 MiB | 100% | 20");
}

#[test]
fn per_applies_to_stored_days_and_is_kept_in_the_stored_catalogue() {
    let mut plain = fields();
    plain[1].as_object_mut().unwrap().remove("per");
    let mut receiver = with_lines(&plain, &[], upgrade(&shop(3, 120), &shop(3, 40)));
    assert!(receiver.page(PAGE).find_figure("Rate").is_none());

    change_catalogue(&mut receiver, &fields());

    assert_eq!(receiver.page(PAGE).number("Rate"), "4.5%");
    assert_contains(&receiver.succeed(&["catalogue", "--stored"]), r#""per": "shop.orders""#);
}

#[test]
fn expired_days_have_a_total_but_no_rate() {
    let mut receiver = with_lines(&fields(), &[], shop_lines(1..=30, 1..=50, |_, _| ("1.0.0", shop(1, 50))));
    expire(&mut receiver, 20);

    let page = receiver.page(PAGE);
    let days_with = |name| page.tooltips().iter().filter(|tooltip| tooltip.contains(name)).count();
    assert_eq!(days_with("Daily total: 30"), 43);
    assert_eq!(days_with("Rate: 2%"), 27);
    assert_eq!(page.figure("Rate"), "2.0% | from 2.0% on 7 Dec | of orders in the last 7 days");
}

#[test]
fn invalid_per_is_logged_and_leaves_an_ordinary_counter() {
    let mut fields = fields();
    fields[1]["per"] = json!("shop.arm");
    let receiver = with_lines(&fields, &[], upgrade(&shop(3, 120), &shop(3, 40)));

    assert_contains(&receiver.log(), r#""per" has no effect on shop.failures: shop.arm is not a counter"#);
    assert_eq!(receiver.page(PAGE).row("By version", "2.0.0"), "0% | 0% | 3 | 100% | 20");
}

#[test]
fn public_dashboard_shows_no_rate() {
    let receiver = tripled_rate(&["--public"]);

    assert!(!receiver.page(PAGE).text().contains("Rate"));
    assert_eq!(receiver.page("/").texts(".rates"), [""; 0]);
}
