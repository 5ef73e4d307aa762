//! Imports and catalogue changes after days have expired.

use std::collections::BTreeSet;

use serde_json::json;
use telemetry_testkit::wait_until;

use crate::fixtures::catalogues::change_catalogue;
use crate::fixtures::fleets::{daily_and_weekly_lines, office_fleet, orders_as};
use crate::fixtures::{expire, shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, time, uuid};

/// Returns the distinct totals in a field's chart.
fn drawn(receiver: &TestReceiver, field: &str) -> Vec<u64> {
    let tooltips = receiver.page(&format!("/fields/{field}?period=all")).tooltips();
    let totals = tooltips.iter().filter_map(|tooltip| Some(tooltip.split_once("otal: ")?.1.replace(',', "")));
    let totals: BTreeSet<_> = totals.map(|total| total.parse().unwrap()).collect();
    totals.into_iter().collect()
}

#[test]
fn first_week_of_a_late_increase_stays_hidden_as_it_expires() {
    let mut receiver =
        with_lines(&orders_as("count"), &[], daily_and_weekly_lines(1..=70, |days_ago| 1000 - 2 * days_ago));
    expire(&mut receiver, 36);
    change_catalogue(&mut receiver, &json!([{ "path": "shop.orders", "type": "count", "total": "lifetime" }]));

    // At first, that week still has all its sets, then some of them, and then only its totals.
    for retention in [28, 25, 10] {
        expire(&mut receiver, retention);

        assert_eq!(drawn(&receiver, "shop.orders~increase"), [56], "{retention} days");
        let figure = receiver.page("/fields/shop.orders~increase?period=all").figure("Daily total");
        assert_contains(&figure, " 0% since 30 Nov");
    }
}

#[test]
fn import_warns_of_replaced_days_that_lose_their_totals() {
    let mut receiver = with_lines(&orders_as("count"), &[], daily_and_weekly_lines(1..=40, |_| 10));
    expire(&mut receiver, 10);
    let replace =
        |days| receiver.import(&["--catalogue", "catalogue", "--replace"], daily_and_weekly_lines(days, |_| 10));

    let notice = "Active installations and charts of totals are blank on 7 imported days, starting on 2026-11-22";
    assert_contains(&replace(21..=30), notice);
    let blank_days = receiver.table("installations").into_iter().filter(|row| row["active"].is_null());
    assert_eq!(blank_days.count(), 7);

    assert!(!replace(21..=40).contains("blank"));
}

#[test]
fn expiry_logs_how_many_reports_of_which_days_it_deleted() {
    let mut receiver = with_lines(&orders_as("count"), &[], daily_and_weekly_lines(1..=20, |_| 10));
    // This leaves only the keys of that shop's reports, which aren't counted.
    receiver.succeed(&["erase", "--installation", &uuid(1)]);

    expire(&mut receiver, 10);

    // On each of the ten days, 20 daily shops and one weekly shop are left.
    let expected = "Deleted 210 reports from 2026-12-02 to 2026-12-11, because the retention period is 10d";
    wait_until(|| receiver.log().contains("Deleted"));
    assert_contains(&receiver.log(), expected);
}

/// Returns the active installations of these days, or `None` for a day that is blank or missing.
fn active<const DAYS: usize>(receiver: &TestReceiver, days_ago: [u64; DAYS]) -> [Option<u64>; DAYS] {
    let rows = receiver.table("installations");
    days_ago.map(|days_ago| rows.iter().find(|row| row["day"] == time(days_ago)[..10])?["active"].as_u64())
}

fn erase_totals(receiver: &TestReceiver, first: u64, last: u64) {
    receiver.succeed(&["erase", "--day", &format!("{}..{}", &time(first)[..10], &time(last)[..10]), "--totals"]);
}

#[test]
fn erased_totals_leave_no_unlisted_label_in_the_next_week() {
    let catalogue = json!([
        { "path": "shop.source", "type": "label" },
        { "path": "shop.plan", "type": "label", "labels": ["free", "trial"] },
        { "path": "shop.orders", "type": "count" },
    ]);
    let mut lines = Vec::new();
    for days_ago in 1..=40 {
        // Shop 7 reports daily, and the others weekly.
        for number in [days_ago % 7, 7] {
            let shop = match (days_ago, number) {
                (20..=21, _) => json!({ "source": format!("{number}@mail.example"), "plan": "trial", "orders": 900 }),
                (_, 1) => json!({ "source": "tar", "plan": "free", "orders": 1 }),
                _ => json!({ "source": "git", "plan": "free", "orders": 1 }),
            };
            lines.push(shop_line(u128::from(number) + 1, days_ago, "1.0.0", shop));
        }
    }
    // An installation that reports only once has no count on the following days, but it is in their sets.
    lines.push(shop_line(99, 20, "1.0.0", json!({ "source": "once@mail.example" })));

    // With 10 days, the following week is closed, and its first days have no sets. With 17, most of it is open.
    for retention in [10, 17] {
        let mut receiver = with_lines(&catalogue, &[], lines.clone());
        expire(&mut receiver, retention);
        let other_values = || {
            let mut rows =
                ["source", "plan", "orders"].map(|name| receiver.table(&format!("fields/shop.{name}"))).concat();
            rows.retain(|row| [time(19), time(18)].iter().any(|time| row["day"] == time[..10]));
            rows.retain(|row| !row["value"].to_string().contains('@'));
            rows
        };
        let addresses = || {
            receiver.query(
                "SELECT value FROM telemetry_count WHERE value LIKE '%@%'
                UNION SELECT value FROM telemetry_set WHERE value LIKE '%@%'",
            )
        };
        let before = other_values();

        let days = format!("{}..{}", &time(21)[..10], &time(20)[..10]);
        let dry_run = receiver.succeed(&["erase", "--day", &days, "--totals", "--dry-run"]);
        assert_eq!(addresses().len(), 4);
        erase_totals(&receiver, 21, 20);

        assert_eq!(addresses(), [""; 0], "{retention}");
        assert_eq!(other_values(), before);
        assert_contains(&dry_run, "the totals for 2 days, and 3 unlisted labels that the following week had");
    }
}

#[test]
fn replace_keeps_the_weekends_that_it_cannot_recount() {
    let mut receiver = with_lines(&orders_as("count"), &[], office_fleet(1..=50));
    expire(&mut receiver, 10);

    receiver.import(&["--catalogue", "catalogue", "--replace"], office_fleet(22..=36));

    // The first week's working days are blank, but not the weekends before and after them, or the second week.
    assert_eq!(
        active(&receiver, [38, 37, 32, 31, 30, 29, 23]),
        [Some(3), Some(3), None, Some(3), Some(3), Some(3), Some(3)]
    );
}

#[test]
fn replacing_a_whole_history_recounts_its_weekends() {
    let mut receiver = with_lines(&orders_as("count"), &[], office_fleet(1..=40));
    expire(&mut receiver, 10);
    let before = receiver.table("installations");

    let output = receiver.import(&["--catalogue", "catalogue", "--replace"], office_fleet(1..=40));

    assert!(!output.contains("blank"), "{output}");
    assert_eq!(receiver.table("installations"), before);
}

#[test]
fn erased_totals_include_days_without_reports() {
    let mut lines = daily_and_weekly_lines(1..=20, |_| 10);
    lines.push(shop_line(99, 60, "1.0.0", json!({})));
    let mut receiver = with_lines(&orders_as("count"), &[], lines);
    expire(&mut receiver, 10);
    assert_eq!(active(&receiver, [60, 55]), [Some(1); 2]);

    erase_totals(&receiver, 70, 40);

    assert_eq!(receiver.table("installations")[0]["day"], time(20)[..10]);
}

#[test]
fn erased_wrong_date_is_not_the_first_day_of_data() {
    let mut receiver = with_lines(&orders_as("count"), &[], shop_lines(1..=3, 1..=9, |_, _| ("1.0.0", json!({}))));
    receiver.import(&["--catalogue", "catalogue"], [shop_line(1, 60, "1.0.0", json!({}))]);
    receiver.set_retention(10);
    receiver.restart();
    wait_until(|| receiver.query("SELECT CAST(day AS TEXT) FROM telemetry_day").len() == 9);
    assert_eq!(active(&receiver, [9]), [Some(1)]);

    erase_totals(&receiver, 70, 40);

    // In the first week of data, one report makes an installation active.
    assert_eq!(active(&receiver, [9]), [Some(3)]);
}

#[test]
fn erased_totals_leave_later_days_their_established_installations() {
    let mut receiver = with_lines(&orders_as("count"), &[], daily_and_weekly_lines(1..=60, |_| 10));
    expire(&mut receiver, 10);

    erase_totals(&receiver, 60, 47);

    assert_eq!(active(&receiver, [10, 9, 8, 1]), [Some(28); 4]);
    assert_eq!(receiver.table("installations")[0]["day"], time(46)[..10]);
}

#[test]
fn receiver_that_is_started_once_a_week_deletes_expired_reports() {
    let mut receiver = TestReceiver::start_at(&time(28));
    receiver.import(&["--retention", "14d"], shop_lines(1..=1, 28..=32, |_, _| ("1.0.0", json!({}))));

    for days_ago in [21, 14, 7] {
        receiver.set_clock(&time(days_ago));
        receiver.restart();

        // Each start confirms the date of the one before.
        let dates = "SELECT value FROM setting WHERE name IN ('last day', 'doubted day') ORDER BY value";
        wait_until(|| receiver.query(dates) == [&time(days_ago + 7)[..10], &time(days_ago)[..10]]);
    }

    wait_until(|| receiver.log().contains("Deleted 4 reports"));
    assert_contains(&receiver.log(), "because the retention period is 14d");
    assert_eq!(receiver.export(&[]).len(), 1);
}
