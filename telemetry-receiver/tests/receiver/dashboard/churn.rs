//! The churn figures (new, returned and gone), which explain the change in active installations between two days.

use std::ops::RangeInclusive;

use serde_json::{Value, json};

use crate::fixtures::{shop_line, with_lines};
use crate::support::{TestReceiver, exported};

/// Builds an export line for each installation in `numbers` on each of `days`, given as days ago.
fn reporting(numbers: RangeInclusive<u128>, days: RangeInclusive<u64>, shop: &Value) -> Vec<Value> {
    numbers.flat_map(|number| days.clone().map(move |day| shop_line(number, day, "1.0.0", shop.clone()))).collect()
}

/// Starts a receiver with churn between 23 November (29 days ago) and yesterday, the days that `period=30d` compares.
fn with_churn(options: &[&str]) -> TestReceiver {
    let with_tls = json!({ "tls": true });
    let without = json!({ "tls": false });
    let lines = [
        // Active throughout.
        reporting(1..=20, 1..=45, &without),
        // Gone.
        reporting(21..=32, 20..=45, &with_tls),
        // New.
        reporting(41..=45, 1..=10, &without),
        // Active only between the two compared days.
        reporting(51..=53, 18..=22, &without),
        // Returned, after a single report in the first week of data.
        reporting(61..=62, 44..=44, &without),
        reporting(61..=62, 1..=5, &without),
    ];
    with_lines(&json!([{ "path": "shop.tls", "type": "flag" }]), options, lines.concat())
}

#[test]
fn churn_figures_add_up_to_the_change_in_active_installations() {
    let page = with_churn(&[]).page("/?period=30d");

    let figures =
        ["Active on 23 November", "New", "Returned", "Gone", "Active installations on"].map(|name| page.number(name));
    assert_eq!(figures, ["32", "+5", "+2", "−12", "27"]);
    assert!(!page.text().contains("Switched"));
    assert!(!page.text().contains("cluster"), "the product has no clusters");
}

#[test]
fn new_and_gone_figures_link_to_their_installations() {
    let receiver = with_churn(&[]);
    let links = receiver.page("/?period=30d").links();
    let follow = |number: &str| receiver.page(&links.iter().find(|link| link.text == number).unwrap().url);

    assert_eq!(follow("+5").number("Active installations on Monday, 21 December"), "5");

    let gone = follow("−12");
    assert_eq!(gone.texts(".chip"), ["Gone since 23 November ✕"]);
    assert_eq!(gone.figure("Active installations on Monday, 23 November"), "12 | 38% of all 32");
    assert_eq!(gone.row("Shop", "TLS"), "12 of 12");
    receiver.check_links(&gone, 2);
}

#[test]
fn public_churn_figures_are_rounded_and_have_no_links() {
    let receiver = with_churn(&["--public"]);
    let page = receiver.page("/?period=30d");

    assert_eq!(["New", "Gone"].map(|name| page.number(name)), ["fewer than 10", "−10"]);
    assert_eq!(page.texts("strong a"), [""; 0]);
    assert_eq!(receiver.get("/?_gone=true").status, 400);
}

#[test]
fn installations_without_an_identifier_are_shown_separately() {
    let mut lines = reporting(1..=3, 1..=15, &json!({}));
    for (days_ago, count) in [(8, 2), (1, 6)] {
        for _ in 0..count {
            lines.push(exported(&json!({ "version": format!("1.0.{}", lines.len()) }), days_ago, lines.len() as u128));
        }
    }
    let page = with_lines(&json!([{ "path": "x", "type": "flag" }]), &[], lines).page("/");

    assert_eq!(
        ["Active on 14 December", "New", "Active installations on"].map(|name| page.number(name)),
        ["5", "0", "9"]
    );
    assert_eq!(page.figure("No persistent identifier"), "+4 | from 2 to 6");
}
