//! Counters with labels: the totals and shares of their events, and the counter that is derived from each label.

use std::fs;

use serde_json::{Value, json};

use crate::database;
use crate::fixtures::catalogues::change_catalogue;
use crate::fixtures::fleets::upgrade;
use crate::fixtures::{expire, shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, query_file};

const PAGE: &str = "/fields/shop.searches";
const PAGE_OF_SLOW: &str = "/fields/shop.searches%5Bslow%5D";
const EVENTS: &str = "Events by label";
const SHARES: &str = "Share of events by version";

fn fields_with(labels: &[&str]) -> Value {
    json!([
        { "path": "shop.searches", "type": "counts", "accumulates": true, "labels": labels },
        { "path": "shop.orders", "type": "count", "accumulates": true },
        { "path": "shop.arm", "type": "flag" },
    ])
}

fn fields() -> Value {
    fields_with(&["fast", "slow"])
}

fn searches(fast: u64, slow: u64) -> Value {
    json!({ "searches": { "fast": fast, "slow": slow } })
}

/// Builds the lines of 30 shops with 100 searches a day. 10 run on ARM, where 7 searches are slow instead of 1.
fn slower_on_arm(days: u64) -> Vec<Value> {
    shop_lines(1..=30, 1..=days, |number, _| {
        let mut shop = if number <= 10 { searches(93, 7) } else { searches(99, 1) };
        shop["arm"] = json!(number <= 10);
        ("1.0.0", shop)
    })
}

/// Returns the derived counters that have sets or totals.
fn stored_counters(receiver: &TestReceiver) -> Vec<String> {
    receiver.query(
        "SELECT field FROM telemetry_set WHERE field LIKE '%[%' UNION SELECT field FROM telemetry_count WHERE field LIKE '%[%'",
    )
}

#[test]
fn page_shows_the_total_and_the_share_of_each_label() {
    let page = with_lines(&fields(), &[], slower_on_arm(15)).page(PAGE);

    assert_eq!(page.figure("Daily total"), "3,000 | 0% since 14 Dec | average of the last 7 days");
    assert_eq!(page.rows(EVENTS), ["fast | 97% | 97% | 1.0× | 2,910", "slow | 3.0% | 3.0% | 1.0× | 90"]);
    assert_contains(&page.tooltips()[0], "fast: 2,910 slow: 90");
    assert_eq!(page.row("Number of events by version", "1.0.0"), "– | – | 100 | 100% | 30");
    assert_contains(&page.texts("#by-version").concat(), "the events of all labels together");
    assert_contains(&page.row("Distribution", "slow"), "30 100%");
}

#[test]
fn filtered_shares_stand_beside_those_of_all_installations() {
    let receiver = with_lines(&fields(), &[], slower_on_arm(15));

    assert_eq!(receiver.page(&format!("{PAGE}?shop.arm=true")).row(EVENTS, "slow"), "3.0% | 7.0% | 2.3× | 70");
    assert_eq!(receiver.page("/?shop.arm=true").row("Shop", "slow"), "10 of 10 | 70 | 7.0%");

    let rows = receiver.get("/api/v1/fields/shop.searches.json?table=distribution&shop.arm=true").json();
    assert_eq!(
        [&rows[1]["value"], &rows[1]["daily_total"], &rows[1]["events_percent"]],
        [&json!("slow"), &json!(70), &json!(7)]
    );
}

#[test]
fn shares_by_version_come_first_and_mark_a_slower_release() {
    let page = with_lines(&fields(), &[], upgrade(&searches(90, 10), &searches(70, 30))).page(PAGE);

    assert_eq!(page.rows(SHARES), ["2.0.0 | 70% | 30%", "1.0.0 | 90% | 10%"]);
    assert_eq!(page.texts(".by-label .high"), ["30%"]);
    assert_eq!(
        page.texts("article h2")[1..],
        [
            EVENTS,
            SHARES,
            "Number of events by version",
            "Distribution: installations with any",
            "By release: installations with any"
        ]
    );
}

#[test]
fn both_tables_of_events_can_be_downloaded() {
    let receiver = with_lines(&fields(), &[], slower_on_arm(15));
    let csv = |table| receiver.get(&format!("/api/v1/fields/shop.searches.csv?table={table}&shop.arm=true")).body;

    assert_eq!(
        Vec::from_iter(csv("shares").lines()),
        ["version,value,events_percent", r#""1.0.0","fast",93"#, r#""1.0.0","slow",7"#]
    );
    assert_eq!(
        Vec::from_iter(csv("events").lines()),
        ["value,daily_total,events_percent,baseline_percent", r#""fast",930,93,97"#, r#""slow",70,7,3"#]
    );
}

#[test]
fn shares_by_version_have_columns_for_the_twelve_largest_labels() {
    let labels: Vec<_> = (1..=14).map(|number| format!("l{number}")).collect();
    let section = json!({ "searches": Value::from_iter(labels.iter().cloned().zip(1..)) });
    let fields = fields_with(&labels.iter().map(String::as_str).collect::<Vec<_>>());

    let page = with_lines(&fields, &[], upgrade(&section, &section)).page(PAGE);
    assert_eq!(page.texts(".by-label thead th"), labels[2..]);
}

#[test]
fn filter_is_limited_to_eight_counters() {
    let labels = ["a", "b", "c", "d", "e", "f", "g", "h", "i"];
    let receiver = with_lines(&fields_with(&labels), &[], upgrade(&json!({ "searches": { "a": 1 } }), &json!({})));

    for parameter in ["_week", "_never"] {
        let filters = labels.map(|label| format!("{parameter}=shop.searches%5B{label}%5D:1.."));
        assert_eq!(receiver.get(&format!("/?{}", filters[..8].join("&"))).status, 200);

        let refused = receiver.get(&format!("/?{}", filters.join("&")));
        assert_eq!(refused.status, 400);
        assert_contains(&refused.body, "it has 9 counters, but the limit is 8");
    }
}

#[test]
fn page_at_the_limit_of_counters_offers_no_link_with_a_ninth() {
    let labels = ["a", "b", "c", "d", "e", "f", "g", "h"];
    let lines = shop_lines(1..=3, 1..=15, |_, _| ("1.0.0", json!({ "searches": {}, "orders": 1, "arm": true })));
    let receiver = with_lines(&fields_with(&labels), &[], lines);
    let filter = labels.map(|label| format!("_never=shop.searches%5B{label}%5D:1..")).join("&");

    let overview = receiver.page(&format!("/?{filter}"));
    let orders = receiver.page(&format!("/fields/shop.orders?{filter}"));
    assert_eq!(orders.row("Distribution", "Any"), "3 of 3 | 3 of 3 | 3");

    let links = [overview, orders].into_iter().flat_map(|page| page.links());
    let counts: Vec<_> = links.filter(|link| link.count().is_some()).collect();
    assert!(counts.iter().any(|link| link.url.contains("shop.arm=true")));
    for link in counts {
        assert_eq!(receiver.get(&link.url).status, 200, "{}", link.url);
    }
}

#[test]
fn listed_labels_keep_their_order() {
    let order = ["250ms", "1s", "10s"];
    let lines = shop_lines(1..=30, 1..=15, |number, _| {
        ("1.0.0", json!({ "searches": { "250ms": u8::from(number == 1), "1s": 5, "10s": 5 } }))
    });
    let receiver = with_lines(&fields_with(&order), &[], lines);

    let page = receiver.page(PAGE);
    assert_eq!(page.texts(".events tbody th"), order);
    assert_contains(&page.tooltips()[0], "250ms: 1 1s: 150 10s: 150");
    assert_eq!(receiver.page("/").texts(".stacks .numbers th a[href*=searches]"), order);
}

#[test]
fn page_of_a_label_links_back_to_its_field() {
    let links = with_lines(&fields(), &[], slower_on_arm(15)).page(&format!("{PAGE_OF_SLOW}?shop.arm=true")).links();

    let link = links.iter().find(|link| link.text == "All labels of Shop › Searches").unwrap();
    assert_eq!(link.url, format!("{PAGE}?shop.arm=true"));
}

#[test]
fn totals_exclude_test_systems() {
    let mut lines = slower_on_arm(15);
    lines.push(shop_line(31, 3, "1.0.0", searches(0, 700)));

    assert_eq!(with_lines(&fields(), &[], lines).page(PAGE).row(EVENTS, "slow"), "3.0% | 3.0% | 1.0× | 90");
}

#[test]
fn label_links_to_its_own_page_and_keeps_the_filter() {
    for label in ["slow", "../a?b=[c]#d.csv", "*"] {
        let lines = shop_lines(1..=30, 1..=15, |number, _| {
            ("1.0.0", json!({ "arm": number <= 10, "searches": { "fast": 30, label: 10 } }))
        });
        let receiver = with_lines(&fields_with(&["fast", label]), &[], lines);

        let links = receiver.page(&format!("{PAGE}?shop.arm=true")).links();
        let page = receiver.page(&links.iter().find(|link| link.text == label).unwrap().url);

        assert_eq!(page.texts("article.large h2"), [format!("Shop › Searches ({label})")]);
        assert_eq!(page.figure("Share of events"), "25% | vs. 25% overall | of searches in the last 7 days");
        assert_eq!(page.number("Daily total"), "100");
    }
}

#[test]
fn labels_that_share_a_name_are_added_up_without_a_link() {
    let mut fields = fields();
    fields[0]["names"] = json!({ "fast": "Any speed", "slow": "Any speed" });
    let page = with_lines(&fields, &[], slower_on_arm(15)).page(PAGE);

    assert_eq!(page.rows(EVENTS), ["Any speed | 100% | 100% | 1.0× | 3,000"]);
    assert_eq!(page.texts(".events a"), [""; 0]);
}

#[test]
fn more_traffic_highlights_no_label() {
    let receiver = with_lines(&fields(), &[], upgrade(&searches(45, 5), &searches(90, 10)));

    let page = receiver.page("/");
    assert_eq!(
        page.texts(".highlights a"),
        ["+100% Shop › Searches after upgrading to 2.0.0 50 → 100 a day per installation"]
    );
    assert_eq!(page.texts(".remark .high"), ["+100% after upgrading to 2.0.0"]);
}

#[test]
fn overview_leads_with_one_highlight_of_a_field_and_lists_all() {
    let receiver = with_lines(&fields(), &[], upgrade(&searches(45, 5), &searches(60, 40)));

    let page = receiver.page("/");
    assert_eq!(
        page.texts(".highlights a"),
        ["+300% Shop › Searches (slow) after upgrading to 2.0.0 10% → 40% of searches"]
    );
    assert_eq!(page.texts(".remark .high"), ["+300% after upgrading to 2.0.0", "+100% after upgrading to 2.0.0"]);
}

#[test]
fn faster_release_does_not_displace_a_slower_one() {
    let section = |fast, medium, slow| json!({ "searches": { "fast": fast, "medium": medium, "slow": slow } });
    let lines = shop_lines(1..=24, 1..=16, |number, days_ago| match (days_ago, number) {
        (8.., _) => ("1.0.0", section(30, 40, 30)),
        (_, ..=12) => ("2.0.0", section(30, 10, 60)),
        _ => ("3.0.0", section(60, 10, 30)),
    });

    let page = with_lines(&fields_with(&["fast", "medium", "slow"]), &[], lines).page("/");
    assert_eq!(page.texts(".highlights b"), ["Shop › Searches (fast)", "Shop › Searches (slow)"]);
}

#[test]
fn label_that_replaces_another_is_highlighted_unless_they_have_the_same_display_name() {
    let renamed = json!({ "searches": { "fast": 60, "sluggish": 40 } });
    let mut fields = fields_with(&["fast", "slow", "sluggish"]);
    let mut receiver = with_lines(&fields, &[], upgrade(&searches(60, 40), &renamed));
    assert_eq!(receiver.page("/").texts(".highlights b"), ["Shop › Searches (sluggish)"]);

    fields[0]["names"] = json!({ "sluggish": "slow" });
    change_catalogue(&mut receiver, &fields);
    assert_eq!(receiver.page("/").texts(".high"), [""; 0]);

    let mut without_old_label = fields_with(&["fast", "sluggish"]);
    without_old_label[0]["names"] = json!({ "slow": "Slow", "sluggish": "Slow" });
    change_catalogue(&mut receiver, &without_old_label);
    assert_eq!(receiver.page("/").texts(".high"), [""; 0]);
    assert_eq!(receiver.page("/fields/shop.searches%5Bsluggish%5D?_nodes=1").texts(".high"), [""; 0]);
}

#[test]
fn new_label_is_highlighted_if_it_replaces_only_a_rare_one() {
    let after = json!({ "searches": { "fast": 60, "stuck": 40 } });
    let receiver = with_lines(&fields_with(&["fast", "slow", "stuck"]), &[], upgrade(&searches(90, 10), &after));

    assert_eq!(receiver.page("/").texts(".highlights b"), ["Shop › Searches (stuck)"]);
}

#[test]
fn omitted_label_is_zero_on_versions_that_send_its_field() {
    let receiver = with_lines(&fields(), &[], upgrade(&json!({ "searches": { "fast": 100 } }), &searches(90, 10)));

    let page = receiver.page(PAGE_OF_SLOW);
    assert_eq!(page.row("By version", "2.0.0"), "from 0 | – | 10% | 100% | 20");
    assert_eq!(page.row("By version", "1.0.0"), "– | – | 0% | 0% | 30");
    assert_eq!(page.figure("Installations with any"), "20 | 67% | in the last 7 days");
    assert_eq!(receiver.page("/?shop.searches%5Bslow%5D=0").number("Active installations"), "10");
}

#[test]
fn version_without_the_field_has_no_row() {
    let receiver = with_lines(&fields(), &[], upgrade(&json!({}), &searches(90, 10)));

    assert_eq!(receiver.page(PAGE_OF_SLOW).rows("By version"), ["2.0.0 | – | – | 10% | 100% | 20"]);
}

#[test]
fn per_replaces_the_sum_as_the_denominator() {
    let mut fields = fields();
    fields[0]["per"] = json!("shop.orders");
    let shop = json!({ "orders": 100, "searches": { "fast": 15, "slow": 5 } });
    let receiver = with_lines(&fields, &[], upgrade(&shop, &shop));

    assert_eq!(receiver.page(PAGE_OF_SLOW).number("Rate"), "5.0%");
    assert_eq!(receiver.page(PAGE).number("Rate"), "20%");
    assert_eq!(receiver.page(PAGE).row(EVENTS, "slow"), "25% | 25% | 1.0× | 150");
}

#[test]
fn filter_on_any_label_hides_the_versions_of_the_others() {
    let receiver = with_lines(&fields(), &[], slower_on_arm(15));

    for filter in ["shop.searches=fast", "shop.searches%5Bfast%5D=1.."] {
        assert_eq!(receiver.page(&format!("{PAGE_OF_SLOW}?{filter}")).rows("By version"), [""; 0], "{filter}");
    }
}

#[test]
fn field_without_a_list_or_with_over_64_labels_gets_no_counters() {
    let numbers: Vec<_> = (1..=63).map(|number| number.to_string()).collect();
    let too_many: Vec<_> = numbers.iter().map(String::as_str).chain(["fast", "slow"]).collect();

    for labels in [&[][..], &too_many] {
        let receiver = with_lines(&fields_with(labels), &[], slower_on_arm(15));

        assert_eq!(stored_counters(&receiver), [""; 0]);
        assert_eq!(receiver.page(PAGE).rows(EVENTS), [""; 0]);
        assert!(receiver.page(PAGE).row("Distribution", "slow").ends_with("| 90"));
    }
}

#[test]
fn list_that_is_added_later_gives_stored_days_their_counters() {
    let mut receiver = with_lines(&fields_with(&[]), &[], slower_on_arm(15));

    change_catalogue(&mut receiver, &fields_with(&["fast"]));
    assert_eq!(receiver.page(PAGE).row(EVENTS, "fast"), "97% | 97% | 1.0× | 2,910");

    change_catalogue(&mut receiver, &fields());
    assert_eq!(receiver.page(PAGE).row(EVENTS, "slow"), "3.0% | 3.0% | 1.0× | 90");
    receiver.verify(450);
}

#[test]
fn label_that_is_no_longer_listed_keeps_its_events() {
    let mut receiver = with_lines(&fields(), &[], slower_on_arm(15));

    change_catalogue(&mut receiver, &fields_with(&["fast"]));

    let page = receiver.page(PAGE);
    assert_eq!(page.row(EVENTS, "slow"), "3.0% | 3.0% | 1.0× | 90");
    assert_eq!(page.texts(".events a"), ["fast"]);
    assert_contains(&page.tooltips()[0], "fast: 2,910 slow: 90");
    assert_eq!(receiver.page("/?shop.arm=true").row("Shop", "slow"), "10 of 10 | 70 | 7.0%");
    let rows = receiver.get("/api/v1/fields/shop.searches.json?table=distribution").json();
    assert_eq!([&rows[1]["value"], &rows[1]["daily_total"]], [&json!("slow"), &json!(90)]);
}

#[test]
fn remaining_labels_include_one_that_is_no_longer_listed() {
    let labels = ["a", "b", "c", "d", "e", "f", "g", "h", "rare"];
    let events = json!({ "a": 9, "b": 9, "c": 9, "d": 9, "e": 9, "f": 9, "g": 9, "h": 9, "rare": 2 });
    let lines = shop_lines(1..=3, 1..=15, |_, _| ("1.0.0", json!({ "searches": events })));
    let mut receiver = with_lines(&fields_with(&labels), &[], lines);

    change_catalogue(&mut receiver, &fields_with(&labels[..8]));

    assert_contains(&receiver.page(PAGE).tooltips()[0], "h: 27 Remaining labels: 6");
}

#[test]
fn label_that_is_no_longer_listed_keeps_its_events_on_expired_days() {
    let mut receiver = with_lines(&fields(), &[], slower_on_arm(50));
    expire(&mut receiver, 20);

    change_catalogue(&mut receiver, &fields_with(&["fast"]));

    let tooltips = receiver.page(PAGE).tooltips();
    assert_eq!(tooltips.iter().filter(|tooltip| tooltip.ends_with("fast: 2,910 slow: 90")).count(), 43);
}

#[test]
fn label_that_was_never_listed_keeps_its_events() {
    let mut receiver = with_lines(&fields_with(&[]), &[], slower_on_arm(50));
    change_catalogue(&mut receiver, &fields_with(&["fast"]));
    expire(&mut receiver, 20);

    let page = receiver.page(PAGE);
    assert_eq!(page.row(EVENTS, "Remaining labels"), "3.0% | 3.0% | 1.0× | 90");
    assert_eq!(page.tooltips().iter().filter(|tooltip| tooltip.ends_with("Remaining labels: 90")).count(), 43);
    assert_eq!(receiver.page("/").row("Shop", "slow"), "30 100% | 90 | –");
}

#[test]
fn label_that_is_listed_twice_is_counted_once() {
    let page = with_lines(&fields_with(&["fast", "slow", " slow"]), &[], slower_on_arm(15)).page(PAGE);

    assert_eq!(page.rows(EVENTS), ["fast | 97% | 97% | 1.0× | 2,910", "slow | 3.0% | 3.0% | 1.0× | 90"]);
    assert_contains(&page.tooltips()[0], "fast: 2,910 slow: 90");
}

#[test]
fn shares_add_up_although_stored_values_are_rounded() {
    let receiver = with_lines(&fields(), &[], shop_lines(1..=1, 1..=2, |_, _| ("1.0.0", searches(1_426, 14))));

    assert_eq!(receiver.page(PAGE).rows(EVENTS), ["fast | 99% | 1,430", "slow | 0.97% | 14"]);
    assert_eq!(receiver.page("/fields/shop.searches%5Bfast%5D").number("Share of events"), "≈ 100%");
}

#[test]
fn labels_keep_their_shares_on_the_days_on_which_their_field_was_a_gauge() {
    let mut as_gauge = fields();
    as_gauge[0]["accumulates"] = json!(false);
    let mut lines = slower_on_arm(15);
    for mut heartbeat in shop_lines(1..=30, 1..=15, |_, _| ("1.0.0", json!({}))) {
        heartbeat.as_object_mut().unwrap().remove("idempotencyKey");
        heartbeat["time"] = json!(format!("{}T00:00:01Z", &heartbeat["time"].as_str().unwrap()[..10]));
        lines.push(heartbeat);
    }
    let mut receiver = with_lines(&as_gauge, &[], lines);

    change_catalogue(&mut receiver, &fields());

    let page = receiver.page(PAGE);
    assert_contains(&page.texts("#by-version").concat(), "lacked “accumulates”");
    assert_eq!(page.row(EVENTS, "slow"), "3.0% | 90");
}

#[test]
fn rounding_of_large_values_leaves_no_remaining_labels() {
    let lines = shop_lines(1..=30, 1..=15, |_, _| ("1.0.0", searches(987_654_321_987, 123_456_789_123)));

    assert_eq!(with_lines(&fields(), &[], lines).page(PAGE).rows(EVENTS).len(), 2);
}

/// Builds the lines of 25 shops. One has so many fast searches that the sum of all labels shows no overflow.
fn with_overflow(days: u64, day_of_overflow: u64) -> Vec<Value> {
    shop_lines(1..=25, 1..=days, |number, days_ago| match number {
        1 => ("1.0.0", searches(3_000_000, 10)),
        2 if days_ago == day_of_overflow => ("1.0.0", searches(100, 4_294_967_277)),
        _ => ("1.0.0", searches(100, 10)),
    })
}

#[test]
fn overflow_of_one_label_is_excluded_from_the_total_of_all() {
    let page = with_lines(&fields(), &[], with_overflow(15, 2)).page(PAGE);

    assert_eq!(page.number("Daily total"), "3M");
    assert_contains(&page.text(), "exclude integer overflows, which occurred on 1 day");
}

#[test]
fn overflow_of_one_label_is_excluded_from_an_expired_day() {
    let mut receiver = with_lines(&fields(), &[], with_overflow(50, 45));
    expire(&mut receiver, 20);

    let page = receiver.page(PAGE);
    assert_contains(&page.figure("Daily total"), "≈ 0% since");
    assert!(page.tooltips().iter().all(|tooltip| !tooltip.contains("Remaining labels")));
}

#[test]
fn new_label_recounts_no_day() {
    let mut receiver = with_lines(&fields(), &[], slower_on_arm(15));
    let marked = "SELECT value FROM telemetry_count WHERE value = 'mark'";
    receiver
        .query("UPDATE telemetry_count SET value = 'mark' WHERE field = 'shop.arm' AND value = 'true' RETURNING value");

    change_catalogue(&mut receiver, &fields_with(&["fast", "slow", "stuck"]));

    assert_eq!(receiver.query(marked).len(), 15);
    assert_eq!(receiver.page("/fields/shop.searches%5Bstuck%5D").number("Share of events"), "0%");
}

#[test]
fn chart_keeps_the_totals_of_expired_days() {
    let mut receiver = with_lines(&fields(), &[], slower_on_arm(50));
    expire(&mut receiver, 20);

    let tooltips = receiver.page(PAGE).tooltips();
    assert_eq!(tooltips.iter().filter(|tooltip| tooltip.ends_with("fast: 2,910 slow: 90")).count(), 43);
}

#[test]
fn days_that_expired_without_counters_are_unknown_rather_than_zero() {
    let mut receiver = with_lines(&fields_with(&[]), &[], slower_on_arm(50));
    expire(&mut receiver, 20);
    change_catalogue(&mut receiver, &fields());

    let page = receiver.page(PAGE_OF_SLOW);
    assert!(page.tooltips().iter().all(|tooltip| !tooltip.contains("total") || tooltip.ends_with(": 90")));
    assert_eq!(page.figure("Share of events"), "3.0% | from 3.0% on 14 Dec | of searches in the last 7 days");
}

#[test]
fn label_that_expired_days_lack_is_zero_on_them() {
    let lines = shop_lines(1..=30, 1..=50, |number, days_ago| {
        let has_slow = number <= 3 && days_ago <= 38;
        ("1.0.0", if has_slow { searches(90, 10) } else { json!({ "searches": { "fast": 100 } }) })
    });
    let mut receiver = with_lines(&fields(), &[], lines);
    expire(&mut receiver, 20);

    let figure = receiver.page(PAGE_OF_SLOW).figure("Daily total");
    assert_eq!(figure, "30 | from ≈ 13 on 16 Nov | average of the last 7 days");
}

#[test]
fn derived_counters_are_in_no_export_or_download_of_all_numbers() {
    let receiver = with_lines(&fields(), &[], slower_on_arm(15));

    assert!(!json!(receiver.export(&[])).to_string().contains("searches["));
    assert!(!json!(receiver.table("numbers")).to_string().contains("searches["));
}

#[test]
fn derived_counters_are_erased_with_their_field_and_not_alone() {
    let mut receiver = with_lines(&fields(), &[], slower_on_arm(50));
    expire(&mut receiver, 20);
    assert!(stored_counters(&receiver).contains(&"shop.searches[slow]".to_owned()));

    assert_contains(&receiver.fail(&["erase", "--field", "shop.searches[slow]"]), "reports have no such field");
    receiver.succeed(&["erase", "--field", "shop.searches"]);

    assert_eq!(stored_counters(&receiver), [""; 0]);
}

#[test]
fn copy_leaves_out_the_derived_counters_of_an_ignored_field() {
    let mut source = with_lines(&fields(), &[], slower_on_arm(50));
    expire(&mut source, 20);
    fs::write(source.path("ignoring"), json!([{ "path": "shop.searches", "type": "ignored" }]).to_string()).unwrap();

    fs::write(source.path("copy.sqlite"), "").unwrap();
    let copy = ["copy", "--from", &database::location(source.directory.path()), "--to", "copy.sqlite"];
    source.succeed(&[&copy[..], &["--key-file", "telemetry.key", "--catalogue", "ignoring"]].concat());

    let query = "SELECT field FROM telemetry_count WHERE field LIKE '%searches%'";
    assert_eq!(query_file(&source.path("copy.sqlite"), query), [""; 0]);
}

#[test]
fn public_dashboard_shows_no_events_and_has_no_page_for_a_label() {
    let receiver = with_lines(&fields(), &["--public"], slower_on_arm(15));

    assert_eq!(receiver.page(PAGE).rows(EVENTS), [""; 0]);
    assert_eq!(receiver.page("/").row("Shop", "slow"), "30 100%");
    assert_eq!(
        receiver.get("/api/v1/fields/shop.searches.json?table=distribution").json()[0]["events_percent"],
        json!(null)
    );
    assert_eq!(receiver.get(PAGE_OF_SLOW).status, 404);
    assert_eq!(receiver.get("/api/v1/fields/shop.searches%5Bslow%5D.csv").status, 404);
}

#[test]
fn only_the_page_of_a_field_with_labels_has_their_shares() {
    let shop = json!({ "orders": 100, "searches": { "fast": 15, "slow": 5 } });
    let receiver = with_lines(&fields(), &[], upgrade(&shop, &shop));

    assert_eq!(receiver.page(PAGE).rows(SHARES).len(), 2);
    for page in ["/fields/shop.orders", PAGE_OF_SLOW] {
        assert_eq!(receiver.page(page).rows(SHARES), [""; 0], "{page}");
    }
}

#[test]
fn overview_shows_the_labels_with_the_most_events() {
    let labels = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "large"];
    let events = labels.map(|label| (label.to_owned(), json!(if label == "large" { 900 } else { 1 })));
    let shop = json!({ "searches": Value::Object(events.into_iter().collect()) });
    let page = with_lines(&fields_with(&labels), &[], upgrade(&shop, &shop)).page("/");

    assert_eq!(page.texts(".stacks details tbody th"), ["h", "i", "j", "k"]);
}

#[test]
fn label_that_replaces_another_on_one_platform_is_no_rename() {
    let lines = shop_lines(1..=60, 1..=22, |number, days_ago| {
        let (is_arm, has_upgraded) = (number % 2 == 0, days_ago <= 8);
        let mut shop = if is_arm && has_upgraded { searches(0, 100) } else { searches(100, 0) };
        shop["arm"] = json!(is_arm);
        (if has_upgraded { "2.0.0" } else { "1.0.0" }, shop)
    });

    let page = with_lines(&fields(), &[], lines).page(&format!("{PAGE_OF_SLOW}?shop.arm=true"));
    assert_eq!(page.texts(".high"), ["from 0"]);
}

#[test]
fn table_of_shares_names_and_marks_a_label_that_rose_in_one_group() {
    let lines = shop_lines(1..=60, 1..=22, |number, days_ago| {
        let mut shop = match (number <= 15, days_ago <= 8) {
            (true, true) => searches(95, 5),
            (true, false) => searches(99, 1),
            (false, _) => searches(990, 10),
        };
        shop["arm"] = json!(number <= 15);
        (if days_ago <= 8 { "2.0.0" } else { "1.0.0" }, shop)
    });

    let page = with_lines(&fields(), &[], lines).page(PAGE);
    assert_eq!(page.texts(".by-label .high"), ["1.1%"]);
    assert_eq!(
        page.texts(".highlights a"),
        ["+400% Shop › Searches (slow) after upgrading to 2.0.0 on Shop › Arm 1.0% → 5.0% of searches"]
    );
}

/// Builds the lines of 12 shops that install a release every ten days, from 1.0.0 to 1.3.0. Each has a `shop` section.
fn four_releases(sections: &[Value; 4]) -> Vec<Value> {
    shop_lines(1..=12, 1..=40, |_, days_ago| {
        let release = (40 - days_ago as usize) / 10;
        (["1.0.0", "1.1.0", "1.2.0", "1.3.0"][release], sections[release].clone())
    })
}

#[test]
fn fix_of_a_share_is_not_highlighted_but_the_next_regression_is() {
    let lines = four_releases(&[searches(90, 10), searches(40, 60), searches(90, 10), searches(40, 60)]);
    let receiver = with_lines(&fields(), &[], lines);

    let expected = [
        "+500% Shop › Searches (slow) after upgrading to 1.3.0 10% → 60% of searches",
        "+500% Shop › Searches (slow) after upgrading to 1.1.0 10% → 60% of searches fixed in 1.2.0",
    ];
    assert_eq!(receiver.page("/").texts(".highlights a"), expected);
    assert_eq!(receiver.page("/fields/shop.searches%5Bfast%5D?_nodes=1").texts(".high"), [""; 0]);
}

#[test]
fn fix_of_a_share_keeps_the_highlight_of_a_label_that_had_not_fallen() {
    let section = |fast, slow, stuck| json!({ "searches": { "fast": fast, "slow": slow, "stuck": stuck } });
    let lines = four_releases(&[section(80, 10, 10), section(31, 60, 9), section(60, 10, 30), section(60, 10, 30)]);

    let page = with_lines(&fields_with(&["fast", "slow", "stuck"]), &[], lines).page(PAGE);
    assert_eq!(page.texts(".by-label .high"), ["30%", "60%"]);
}

#[test]
fn fix_of_two_regressions_of_a_share_is_not_highlighted() {
    let lines = four_releases(&[searches(90, 10), searches(50, 50), searches(20, 80), searches(90, 10)]);

    assert_eq!(with_lines(&fields(), &[], lines).page("/").texts(".highlights b"), ["Shop › Searches (slow)"; 2]);
}

#[test]
fn regression_beyond_the_speed_up_that_it_undoes_is_highlighted() {
    let lines = four_releases(&[searches(50, 50), searches(80, 20), searches(5, 95), searches(5, 95)]);

    let overview = with_lines(&fields(), &[], lines).page("/");
    assert_contains(&overview.texts(".highlights a")[0], "+375% Shop › Searches (slow) after upgrading to 1.2.0");
}

#[test]
fn fix_of_a_label_with_per_keeps_the_highlights_of_the_others() {
    let mut fields = fields();
    fields[0]["per"] = json!("shop.orders");
    let sections = [(90, 10), (40, 60), (90, 10), (90, 10)]
        .map(|(fast, slow)| json!({ "orders": 100, "searches": { "fast": fast, "slow": slow } }));

    let overview = with_lines(&fields, &[], four_releases(&sections)).page("/");
    assert_eq!(overview.texts(".highlights b"), ["Shop › Searches (fast)", "Shop › Searches (slow)"]);
}

#[test]
fn label_that_rose_by_the_most_points_leads() {
    let section = |fast, slow, stuck| json!({ "searches": { "fast": fast, "slow": slow, "stuck": stuck } });
    let lines = upgrade(&section(92, 7, 1), &section(74, 20, 6));

    let overview = with_lines(&fields_with(&["fast", "slow", "stuck"]), &[], lines).page("/");
    assert_eq!(overview.texts(".highlights b"), ["Shop › Searches (slow)"]);
}
