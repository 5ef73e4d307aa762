//! Counters on the dashboard. Their figures cover the last seven days.

use std::fs;
use std::ops::RangeInclusive;

use rustix::process::Signal;
use serde_json::{Value, json};
use telemetry_testkit::{DashboardPage, wait_until};

use crate::fixtures::catalogues::change_catalogue;
use crate::fixtures::{shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report, sheets};

/// Starts a receiver with 15 days of the `shop.sales` counter, whose values come from `sales(installation, days_ago)`.
fn with_sales_counter(
    kind: &str,
    options: &[&str],
    installations: u128,
    sales: impl Fn(u128, u64) -> Value,
) -> TestReceiver {
    let lines = shop_lines(1..=installations, 1..=15, |number, days_ago| {
        let version = if number <= 10 { "2.0.0" } else { "1.0.0" };
        (version, json!({ "sales": sales(number, days_ago) }))
    });
    with_lines(&json!([{ "path": "shop.sales", "type": kind, "accumulates": true }]), options, lines)
}

/// Starts a receiver where 21 of 30 installations report 7 sales once a week, three of them on each weekday.
fn weekly_sales() -> TestReceiver {
    let is_its_day = |number: u128, days_ago: u64| number <= 21 && number % 7 == u128::from(days_ago % 7);
    with_sales_counter("count", &[], 30, |number, days_ago| json!(if is_its_day(number, days_ago) { 7 } else { 0 }))
}

#[test]
fn counter_usage_share_covers_the_last_seven_days() {
    let receiver = weekly_sales();

    let page = receiver.page("/");
    assert_eq!(page.row("Counters", "Sales"), "21 70% | 21 | 0%");
    receiver.check_links(&page, 3);

    let field = receiver.page("/fields/shop.sales");
    assert_eq!(field.figure("Installations with any"), "21 | 70% | in the last 7 days");
    assert_eq!(field.rows("Distribution"), ["Any | 21 70% | 21 70% | 21"]);
    assert_eq!(field.rows("Retention"), [""; 0]);

    let users = receiver.page("/?_week=shop.sales:1..");
    assert_eq!(users.texts(".chip"), ["Shop › Sales: Any in the last 7 days ✕"]);
    assert_eq!(users.row("Counters", "Sales"), "21 100% | 21 | 100%");
}

#[test]
fn filtered_total_covers_only_the_selected_installations() {
    let page = weekly_sales().page("/?shop.sales=1..");

    assert_eq!(page.texts(".chip"), ["Shop › Sales: Any in the last report ✕"]);
    assert_eq!(page.number("Active installations on"), "3");
    assert_eq!(page.row("Counters", "Sales"), "3 of 3 | 3 | 14%");
}

#[test]
fn total_includes_first_reports_but_excludes_one_day_installations() {
    let line = |number, days_ago, sales| shop_line(number, days_ago, "1.0.0", json!({ "sales": sales }));
    let mut lines = Vec::new();
    for days_ago in 1..=15 {
        lines.extend((1..=30).map(|number| line(number, days_ago, 10)));
    }
    let newcomer = [line(31, 3, 14), line(31, 2, 0)];
    let test_system = line(32, 3, 28);
    lines.extend(newcomer);
    lines.push(test_system);
    let receiver = with_lines(&json!([{ "path": "shop.sales", "type": "count", "accumulates": true }]), &[], lines);

    assert_eq!(receiver.page("/").row("Counters", "Sales"), "31 100% | 302 | +1%");
}

#[test]
fn outlier_contribution_matches_the_total_on_its_linked_page() {
    let receiver = with_sales_counter("count", &[], 30, |number, days_ago| {
        json!(if (number, days_ago) == (7, 4) { 640 } else { 10 })
    });

    let page = receiver.page("/");
    assert_eq!(page.texts("tbody .remark"), ["includes 100 from 1 installation"]);

    let link = page.links().into_iter().find(|link| link.text == "1 installation").unwrap();
    assert_eq!(receiver.page(&link.url).row("Counters", "Sales"), "1 of 1 | 100 | 26%");
}

#[test]
fn fall_is_explained_by_earlier_outliers_only_if_they_caused_most_of_it() {
    let row = |sales: fn(u128, u64) -> u64| {
        with_sales_counter("count", &[], 30, |number, days_ago| json!(sales(number, days_ago)))
            .page("/")
            .row("Counters", "Sales")
    };

    let ended_crash_loop = row(|number, days_ago| if number == 1 && days_ago > 7 { 636 } else { 10 });
    assert_eq!(ended_crash_loop, "30 100% | 300 | −68% | the earlier total included 636 from 1 installation");

    let always_large = row(|number, days_ago| match (number, days_ago) {
        (1, _) => 636,
        (_, 8..) => 10,
        _ => 2,
    });
    assert_eq!(always_large, "30 100% | 694 | −25% | mostly outliers: 636 from 1 installation");
}

/// Returns the overview of a steady counter whose reports were lost `outage` days ago. The next reports cover both days.
fn sales_with_outage(outage: u64) -> DashboardPage {
    let lines = shop_lines(1..=20, (1..=29).filter(|days_ago| *days_ago != outage), |_, days_ago| {
        ("1.0.0", json!({ "sales": if days_ago == outage - 1 { 20 } else { 10 } }))
    });
    let fields = json!([{ "path": "shop.sales", "type": "count", "accumulates": true }]);
    with_lines(&fields, &[], lines).page("/")
}

#[test]
fn outage_moves_the_baseline_only_at_the_edge_of_its_week() {
    for (outage, heading) in [(24, "Total vs. 30 Nov"), (22, "Total vs. 14 Dec")] {
        let page = sales_with_outage(outage);

        assert_eq!(page.row("Counters", "Sales"), "20 100% | 200 | 0%");
        assert_contains(&page.text(), heading);
    }
}

#[test]
fn last_week_is_not_compared_after_an_outage() {
    assert_eq!(sales_with_outage(8).row("Counters", "Sales"), "20 100% | 229 | not compared: no reports on 14 Dec");
}

#[test]
fn labelled_counter_shows_weekly_share_and_total_per_label() {
    let sales = |number, days_ago| match (number, days_ago % 7) {
        (..=10, _) => json!({ "card": 3 }),
        (11..=24, 3) => json!({ "cash": 5 }),
        _ => json!({}),
    };
    let receiver = with_sales_counter("counts", &[], 30, sales);

    let page = receiver.page("/");
    assert_eq!(page.rows("Shop"), ["cash | 14 47% | 10", "card | 10 33% | 30"]);
    assert!(page.text().contains("These totals cover all reports"));
    receiver.check_links(&page, 4);
    assert_eq!(receiver.page("/fields/shop.sales").row("Distribution", "card"), "10 33% | 10 33% | 10 | 30");

    // Daily totals are broken down only by release, so other filters show no total.
    assert_eq!(receiver.page("/?version=1.0").rows("Shop"), ["cash | 14 70% | 10"]);
    assert_eq!(receiver.page("/?_nodes=1").rows("Shop"), ["cash | 14 47%", "card | 10 33%"]);

    let public = with_sales_counter("counts", &["--public"], 30, sales);
    assert_eq!(public.page("/").rows("Shop"), ["cash | 10 50%", "card | 10 30%"]);
}

/// Without identifiers, reports can't be linked across days, so the filter is applied to each day separately.
#[test]
fn filtered_counter_total_works_without_identifiers() {
    let mut lines = Vec::new();
    for days_ago in 1..=7 {
        for number in 0..20 {
            let report = json!({ "shop": { "online": number < 5, "sales": days_ago, "serial": number } });
            lines.push(exported(&report, days_ago, lines.len() as u128 + 1));
        }
    }
    let fields = json!([
        { "path": "shop.online", "type": "flag" },
        { "path": "shop.serial", "type": "ignored" },
        { "path": "shop.sales", "type": "count", "accumulates": true },
    ]);
    let receiver = with_lines(&fields, &[], lines);

    let page = receiver.page("/?shop.online=true");
    assert_eq!(page.row("Counters", "Sales"), "5 of 5 | 20 | 25%");
    assert!(page.text().contains("With any on the last day"));
}

/// Starts a receiver where 30 installations report 10 sales a day, except for three reports that overflowed.
fn wrapped_sales() -> TestReceiver {
    let is_wrapped = |number, days_ago| [(7, 4), (8, 6), (9, 12)].contains(&(number, days_ago));
    with_sales_counter("count", &[], 30, |number, days_ago| {
        json!(if is_wrapped(number, days_ago) { 4_294_967_277_u64 } else { 10 })
    })
}

#[test]
fn overflows_are_excluded_from_totals_and_trends() {
    let receiver = wrapped_sales();

    let rows = receiver.page("/").rows("Counters");
    assert_eq!(rows, ["Sales | 30 100% | 297 | 0% | excludes integer overflows"]);

    let page = receiver.page("/fields/shop.sales");
    assert_eq!(page.tooltips()[4], "18 Dec Daily total: 290");
    assert_eq!(page.rows("By version"), ["2.0.0 | – | – | 10 | 100% | 10", "1.0.0 | – | – | 10 | 100% | 20"]);
    assert_contains(&page.text(), "Totals and averages exclude integer overflows, which occurred on 3 days");
}

#[test]
fn overflows_match_filters_but_are_excluded_from_filtered_totals() {
    let page = wrapped_sales().page("/?_week=shop.sales:1025..");

    assert_eq!(page.number("Active installations on"), "2");
    assert_eq!(page.row("Counters", "Sales"), "2 of 2 | 17 | 6% | excludes integer overflows");
}

#[test]
fn persistent_outliers_are_included_in_the_total() {
    let receiver = with_sales_counter("count", &[], 50, |number, _| json!(if number <= 5 { 1_020 } else { 1 }));

    let rows = receiver.page("/").rows("Counters");
    assert_eq!(rows, ["Sales | 50 100% | 5,150 | 0% | mostly outliers: 5,100 from 5 installations"]);
}

#[test]
fn byte_counters_are_exempt_from_overflow_detection() {
    let line = |number, days_ago| {
        let sent = if number == 1 { 4_294_967_277_u64 } else { 10 };
        shop_line(number, days_ago, "1.0.0", json!({ "sent": sent }))
    };
    let lines = (1..=9).flat_map(|days_ago| (1..=20).map(move |number| line(number, days_ago)));
    let fields = json!([{ "path": "shop.sent", "type": "count", "unit": "bytes", "accumulates": true }]);

    let page = with_lines(&fields, &[], lines).page("/fields/shop.sent");
    assert_eq!(page.number("Daily total"), "3.98 GiB");
    assert!(!page.text().contains("overflow"));
}

/// Starts a receiver where 30 installations omit the counter except on `days_with_sales`, given as days ago.
fn with_omitted_zeros(days_with_sales: RangeInclusive<u64>) -> TestReceiver {
    let shop = |days_ago| if days_with_sales.contains(&days_ago) { json!({ "sales": 2 }) } else { json!({}) };
    let lines = (1..=22).flat_map(|days_ago| (1..=30).map(move |number| (number, days_ago)));
    let fields = json!([
        { "path": "shop.sales", "type": "count", "accumulates": true },
        { "path": "shop.refunds", "type": "count", "accumulates": true },
    ]);
    with_lines(&fields, &[], lines.map(|(number, days_ago)| shop_line(number, days_ago, "1.0.0", shop(days_ago))))
}

#[test]
fn counter_omitted_for_a_week_shows_zero_unless_it_was_never_reported() {
    let receiver = with_omitted_zeros(12..=22);

    assert_eq!(
        receiver.page("/").rows("Counters"),
        ["Sales | 0 | 0 | −100% | present in 100% of reports then, and 0% now"]
    );
    assert_eq!(receiver.page("/fields/shop.sales").number("Daily total"), "0");
    assert_eq!(receiver.page("/fields/shop.refunds").texts(".figure"), [""; 0]);
}

#[test]
fn rollout_of_a_counter_is_noted_unless_the_change_is_small_or_chance() {
    let fields = ["errors", "sales", "refunds"]
        .map(|name| json!({ "path": format!("shop.{name}"), "type": "count", "accumulates": true }));
    let lines = shop_lines(1..=120, 1..=15, |number, days_ago| {
        let mut shop = json!({});
        for (name, senders_before, senders_now) in [("errors", 20, 120), ("sales", 114, 120), ("refunds", 20, 24)] {
            let senders = if days_ago > 7 { senders_before } else { senders_now };
            if number <= senders {
                shop[name] = json!(10);
            }
        }
        ("1.0.0", shop)
    });
    let receiver = with_lines(&json!(fields), &[], lines);
    let daily_total = |name| receiver.page(&format!("/fields/shop.{name}")).figure("Daily total");

    let note = "present in 17% of reports then, and 100% now";
    assert_eq!(receiver.page("/").row("Counters", "Errors"), format!("120 100% | 1,200 | +500% | {note}"));
    assert_contains(&daily_total("errors"), note);
    assert_eq!(daily_total("sales"), "1,200 | +5% since 14 Dec | average of the last 7 days");
    assert_eq!(daily_total("refunds"), "240 | +20% since 14 Dec | average of the last 7 days");
}

#[test]
fn new_counter_total_states_how_many_days_it_covers() {
    let receiver = with_omitted_zeros(1..=2);

    let page = receiver.page("/fields/shop.sales");
    assert_eq!(page.figure("Daily total"), "60 | average of the last 2 days");
    assert_contains(&receiver.page("/").text(), "In the last 2 days");
}

#[test]
fn high_report_count_from_one_installation_is_not_treated_as_overflow() {
    let mut lines: Vec<_> = (1..=20).map(|number| exported(&report(number, number, "1.0.0"), 1, number)).collect();
    lines.extend((100..1_123).map(|node| exported(&report(1, node, "1.0.0"), 1, node)));
    let receiver = TestReceiver::start();
    receiver.import(&[], lines);

    assert_eq!(receiver.page("/").number("Reports per day"), "1,040");
}

#[test]
fn counters_card_appears_after_releases_and_collapses_long_sections() {
    let mut paths: Vec<_> = (0..10).map(|number| format!("shop.sales{number}")).collect();
    paths.extend(["mail.sent", "crashes"].map(String::from));
    let fields = paths.iter().map(|path| json!({ "path": path, "type": "count", "accumulates": true })).collect();
    let mut report: Value = paths.iter().map(|path| (path, 1)).collect();
    report["version"] = json!("1.0.0");

    let page = with_lines(&fields, &[], [exported(&report, 1, 1)]).page("/");

    assert_eq!(page.texts("h2, h3"), ["Releases", "Counters", "Shop", "Mail"]);
    assert_eq!(page.rows("Counters")[0], "Crashes | 1 of 1 | 1");
    assert_eq!(page.texts("article summary"), ["2 more"]);
}

#[test]
fn average_of_monthly_reports_is_per_reporting_day() {
    let fields = json!([{ "path": "shop.errors", "type": "count", "accumulates": true }]);

    for (interval, heading) in [(7, "Per installation per day"), (30, "Per installation per reporting day")] {
        let days_ago = (1..=85).step_by(interval);
        let lines = shop_lines(1..=10, days_ago, |_, _| ("1.0.0", json!({ "errors": interval })));

        assert_contains(&with_lines(&fields, &[], lines).page("/fields/shop.errors").text(), heading);
    }
}

fn sales(accumulates: bool) -> Value {
    json!([{ "path": "shop.sales", "type": "count", "accumulates": accumulates }])
}

fn four_a_day(days_ago: RangeInclusive<u64>) -> Vec<Value> {
    four_a_day_from(1..=20, days_ago)
}

/// Returns four reports a day from each installation, with five sales in each.
fn four_a_day_from(installations: RangeInclusive<u128>, days_ago: RangeInclusive<u64>) -> Vec<Value> {
    let mut lines = Vec::new();
    for mut line in shop_lines(installations, days_ago, |_, _| ("1.0.0", json!({ "sales": 5 }))) {
        let date = line["time"].as_str().unwrap()[..10].to_owned();
        line.as_object_mut().unwrap().remove("idempotencyKey");
        for hour in 1..=4 {
            line["time"] = json!(format!("{date}T0{hour}:00:00Z"));
            lines.push(line.clone());
        }
    }
    lines
}

#[test]
fn distribution_of_a_counter_has_no_baseline_from_its_days_as_a_gauge() {
    let mut receiver = with_lines(&sales(false), &[], four_a_day(18..=36));

    change_catalogue(&mut receiver, &sales(true));
    receiver.import(&["--catalogue", "catalogue"], four_a_day(1..=17));

    let rows = receiver.get("/api/v1/fields/shop.sales.json?table=distribution").json();
    assert_eq!((&rows[0]["installations"], &rows[0]["baseline"]), (&json!(20), &Value::Null));
}

/// A heartbeat can't be told from a report whose value was lost.
#[test]
fn late_counter_says_from_which_day_its_versions_are_compared() {
    let mut lines = four_a_day(5..=22);
    for heartbeat in lines.iter_mut().step_by(2) {
        heartbeat["text"] = json!(heartbeat["text"].as_str().unwrap().replace("sales", "unknown"));
    }
    let mut receiver = with_lines(&sales(false), &[], lines);
    let reason = "Versions are compared from 19 December on, because the field lacked “accumulates” until then";

    change_catalogue(&mut receiver, &sales(true));
    assert_contains(&receiver.page("/fields/shop.sales").texts("#by-version").concat(), reason);

    receiver.import(&["--catalogue", "catalogue"], four_a_day(1..=4));
    let page = receiver.page("/fields/shop.sales");
    assert_contains(&page.texts("#by-version").concat(), reason);
    assert_eq!(page.texts("#by-version tbody th"), ["1.0.0"]);
}

#[test]
fn rate_omits_the_days_on_which_its_denominator_was_a_gauge() {
    let fields = |mut sales: Value, per: Option<&str>| {
        let refunds = json!({ "path": "shop.refunds", "type": "count", "accumulates": true, "per": per });
        sales.as_array_mut().unwrap().push(refunds);
        sales
    };
    let with_refunds = |days_ago| {
        let mut lines = four_a_day(days_ago);
        for (index, line) in lines.iter_mut().enumerate() {
            let mut report: Value = serde_json::from_str(line["text"].as_str().unwrap()).unwrap();
            report["shop"] =
                if index % 2 == 0 { json!({ "refunds": 1 }) } else { json!({ "refunds": 1, "sales": 100 }) };
            line["text"] = json!(report.to_string());
        }
        lines
    };
    let mut receiver = with_lines(&fields(sales(false), None), &[], with_refunds(5..=22));

    change_catalogue(&mut receiver, &fields(sales(true), Some("shop.sales")));
    receiver.import(&["--catalogue", "catalogue"], with_refunds(1..=4));

    let page = receiver.page("/fields/shop.refunds");
    assert_eq!(page.figure("Rate"), "2.0% | of sales in the last 3 days");
    assert_contains(&page.texts("#by-version").concat(), "because the field or its denominator lacked");
}

#[test]
fn repeated_import_restores_the_comparison_with_the_days_that_it_has_in_full() {
    let mut receiver = with_lines(&sales(false), &[], four_a_day(18..=36));
    change_catalogue(&mut receiver, &sales(true));
    let total_after = |lines| {
        receiver.import(&["--catalogue", "catalogue"], lines);
        receiver.page("/fields/shop.sales").figure("Daily total")
    };

    assert_contains(&total_after(four_a_day(1..=17)), "400 | 0% since 14 Dec");
    assert_contains(&total_after(four_a_day_from(1..=1, 1..=36)), "400 | 0% since 14 Dec");
    assert_contains(&total_after(four_a_day(1..=26)), "400 | 0% since 7 Dec");

    let mut all_but_one = four_a_day(1..=36);
    all_but_one.retain(|line| *line != four_a_day_from(1..=1, 30..=30)[3]);
    assert_contains(&total_after(all_but_one), "400 | 0% since 23 Nov");
}

#[test]
fn counter_is_not_compared_with_its_days_as_a_gauge_unless_they_are_imported_again() {
    let mut receiver = with_lines(&sales(false), &[], four_a_day(18..=36));

    change_catalogue(&mut receiver, &sales(true));
    receiver.import(&["--catalogue", "catalogue"], four_a_day(1..=17));
    assert_eq!(
        receiver.page("/fields/shop.sales").figure("Daily total"),
        "400 | 0% since 14 Dec | average of the last 7 days"
    );
    assert_contains(&receiver.page("/fields/shop.sales").row("By version", "1.0.0"), "20 | 100%");

    fs::write(receiver.path("moved.sqlite"), "").unwrap();
    receiver.succeed(&["copy", "--from", "telemetry.sqlite", "--to", "moved.sqlite"]);
    let [database, key] = ["moved.sqlite", "telemetry.key"].map(|name| receiver.path(name).display().to_string());
    let moved = TestReceiver::with(&["--database", &database, "--key-file", &key]);
    assert_contains(&moved.page("/fields/shop.sales").figure("Daily total"), "| 0% since 14 Dec");

    receiver.succeed(&["erase", "--field", "shop.sales", "--catalogue", "catalogue"]);
    receiver.import(&["--catalogue", "catalogue"], four_a_day(1..=36));
    // A merge doesn't affect a database that has its own history.
    receiver.succeed(&["copy", "--from", "moved.sqlite", "--to", "telemetry.sqlite", "--key-file", "telemetry.key"]);
    assert_eq!(
        receiver.page("/fields/shop.sales").figure("Daily total"),
        "400 | 0% since 23 Nov | average of the last 7 days"
    );
}

/// Copies a receiver's database to the one that `prepare` fills, and returns the daily total of sales there.
fn total_after_move(source: &TestReceiver, prepare: impl FnOnce(&[&str])) -> String {
    let [database, key] = ["moved.sqlite", "telemetry.key"].map(|name| source.path(name).display().to_string());
    let moved = ["--database", &database, "--key-file", &key];
    fs::write(&database, "").unwrap();
    fs::write(source.path("as-gauge"), sales(false).to_string()).unwrap();
    fs::write(source.path("as-counter"), sales(true).to_string()).unwrap();
    prepare(&moved);

    source.succeed(&["copy", "--from", "telemetry.sqlite", "--to", &database, "--key-file", &key]);
    TestReceiver::with(&moved).page("/fields/shop.sales").figure("Daily total")
}

fn import_with(receiver: &TestReceiver, options: &[&str], catalogue: &str, days_ago: RangeInclusive<u64>) {
    receiver.import(&[options, &["--catalogue", catalogue]].concat(), four_a_day(days_ago));
}

/// Starts a receiver whose sales became a counter 17 days ago, and whose last reports are two days old.
fn with_late_counter() -> TestReceiver {
    let mut receiver = with_lines(&sales(false), &[], four_a_day(18..=36));
    change_catalogue(&mut receiver, &sales(true));
    import_with(&receiver, &[], "catalogue", 2..=17);
    receiver
}

#[test]
fn move_keeps_a_counters_days_as_a_gauge_if_the_destination_has_only_later_ones() {
    let source = with_late_counter();

    let total = total_after_move(&source, |moved| import_with(&source, moved, "as-counter", 1..=1));

    assert_eq!(total, "400 | 0% since 14 Dec | average of the last 7 days");
}

#[test]
fn copy_extends_the_days_on_which_the_destination_had_a_counter_as_a_gauge() {
    let source = with_late_counter();

    let total = total_after_move(&source, |moved| {
        import_with(&source, moved, "as-gauge", 32..=50);
        import_with(&source, moved, "as-counter", 1..=1);
    });

    assert_eq!(total, "400 | 0% since 14 Dec | average of the last 7 days");
}

#[test]
fn move_to_a_receiver_that_has_a_gauge_as_a_counter_compares_only_its_own_days() {
    let source = with_lines(&sales(false), &[], four_a_day(18..=36));

    let total = total_after_move(&source, |moved| import_with(&source, moved, "as-counter", 1..=17));

    assert_eq!(total, "400 | 0% since 14 Dec | average of the last 7 days");
}

#[test]
fn move_keeps_the_days_as_a_gauge_if_both_receivers_got_reports_on_the_last_one() {
    let source = with_lines(&sales(false), &[], four_a_day(18..=36));

    let total = total_after_move(&source, |moved| import_with(&source, moved, "as-counter", 1..=18));

    assert_eq!(total, "400 | 0% since 14 Dec | average of the last 7 days");
}

#[test]
fn copy_after_a_restore_keeps_a_counters_days_as_a_gauge() {
    let mut receiver = with_lines(&sales(false), &[], four_a_day(18..=36));
    receiver.succeed(&["backup", "older.sqlite"]);
    change_catalogue(&mut receiver, &sales(true));
    import_with(&receiver, &[], "catalogue", 1..=17);
    receiver.succeed(&["backup", "newer.sqlite"]);
    receiver.signal(Signal::TERM);
    receiver.wait();

    receiver.succeed(&["restore", "older.sqlite"]);
    receiver.succeed(&["copy", "--from", "newer.sqlite", "--to", "telemetry.sqlite", "--key-file", "telemetry.key"]);
    receiver.restart();

    let total = || receiver.page("/fields/shop.sales").figure("Daily total");
    wait_until(|| total().starts_with("400"));
    assert_eq!(total(), "400 | 0% since 14 Dec | average of the last 7 days");
}

#[test]
fn small_source_with_a_gauge_hides_no_comparison_of_a_late_counter() {
    let source = with_lines(&sales(false), &[], four_a_day_from(1..=2, 1..=9));

    let total = total_after_move(&source, |moved| {
        import_with(&source, moved, "as-gauge", 40..=50);
        import_with(&source, moved, "as-counter", 1..=39);
    });

    assert_contains(&total, "| 0% since 23 Nov");
}

#[test]
fn counters_of_gone_installations_name_their_days() {
    let fields = json!([{ "path": "shop.exports", "type": "count", "accumulates": true }]);
    let mut lines = shop_lines(1..=20, 1..=29, |_, _| ("1.0.0", json!({ "exports": 1 })));
    lines.extend(shop_lines(21..=30, 20..=29, |_, _| ("1.0.0", json!({ "exports": 1 }))));
    let receiver = with_lines(&fields, &[], lines);

    assert_contains(&receiver.page("/?_gone=true").text(), "Counters In the 7 days until 30 November");

    let page = receiver.page("/fields/shop.exports?_gone=true");
    assert_contains(&page.figure("Daily total"), "average of the 7 days until 30 November");
    assert!(!page.text().contains("last 7 days"), "{}", page.text());
}

#[test]
fn chart_says_that_it_omits_the_first_reports_that_the_headline_counts() {
    let fields = json!([{ "path": "shop.setups", "type": "count", "accumulates": true }]);
    let mut lines = shop_lines(1..=20, 1..=22, |_, _| ("1.0.0", json!({ "setups": 0 })));
    lines.extend(shop_lines(21..=30, 1..=4, |_, days_ago| {
        ("1.0.0", json!({ "setups": if days_ago == 4 { 7 } else { 0 } }))
    }));

    let page = with_lines(&fields, &[], lines).page("/fields/shop.setups");
    assert_eq!(page.number("Daily total"), "10");
    assert!(page.tooltips().iter().all(|tooltip| tooltip.ends_with("Daily total: 0")));
    assert_contains(&page.text(), "The chart omits the first report of each new installation.");
}

#[test]
fn distribution_does_not_call_a_weekly_report_a_daily_value() {
    let fields = json!([{ "path": "shop.exports", "type": "count", "accumulates": true }]);
    let lines = shop_lines(1..=20, [1, 8, 15], |_, _| ("1.0.0", json!({ "exports": 7 })));

    assert_contains(
        &with_lines(&fields, &[], lines).page("/fields/shop.exports").text(),
        "by the most that they reported on one day in the last 7 days. A report can cover several days",
    );
}

#[test]
fn users_have_no_percentage_if_the_product_omits_zeros() {
    let fields = json!([{ "path": "shop.exports", "type": "count", "accumulates": true }]);
    let lines = shop_lines(1..=100, 1..=2, |number, _| {
        ("1.0.0", if number <= 25 { json!({ "exports": 1 }) } else { json!({}) })
    });

    let receiver = with_lines(&fields, &[], lines.clone());
    let page = receiver.page("/fields/shop.exports");
    assert_eq!(
        page.figure("Installations with any"),
        r#"25 | in the last 2 days | if your product omits zeros, add "default": 0 to get a share"#
    );
    assert!(!page.row("Distribution", "Any").contains('%'));
    assert_eq!(receiver.page("/").row("Counters", "Exports reported by 25"), "25 | 25");

    let public = with_lines(&fields, &["--public"], lines).page("/fields/shop.exports");
    assert_eq!(public.figure("Installations with any"), "30 | in the last 2 days");
}

#[test]
fn downloads_have_no_percentage_of_users_if_the_product_omits_zeros() {
    let fields = json!([{ "path": "shop.exports", "type": "count", "accumulates": true }]);
    let lines = shop_lines(1..=100, 1..=15, |number, _| {
        let version = if number % 2 == 0 { "2.0.0" } else { "1.0.0" };
        (version, if number <= 60 { json!({ "exports": 1 }) } else { json!({}) })
    });
    // A counter has "By release" only on a public dashboard.
    let receiver = with_lines(&fields, &["--public"], lines);
    let first_row =
        |table: &str| receiver.get(&format!("/api/v1/fields/shop.exports.json?table={table}")).json()[0].take();

    let any = first_row("distribution");
    assert_eq!(any["installations"], 60);
    assert_eq!(any["installations_percent"], Value::Null);
    assert_eq!(any["baseline_percent"], Value::Null);

    let release = first_row("by-release");
    assert_eq!(release["using"], 30);
    assert_eq!(release["using_percent"], Value::Null);

    let chart_sheet = &sheets(&receiver.get("/api/v1/fields/shop.exports.xlsx").bytes)[1];
    assert_eq!(*chart_sheet.iter().find(|row| row[0] == "Any").unwrap(), ["Any", "60", "60"]);
}
