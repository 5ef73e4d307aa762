//! The "Departures" card, its downloads, and the pages of filters that depend on who is still active.

use serde_json::{Value, json};

use crate::fixtures::{date, expire, shop_line, with_lines};
use crate::support::{TestReceiver, assert_contains, sheets};

/// Starts a receiver with shops that report every seventh day, from 50 days ago until their `last` day.
fn with_shops(
    options: &[&str],
    shops: u128,
    last: impl Fn(u128) -> u64,
    report: impl Fn(u128) -> (&'static str, Value),
) -> TestReceiver {
    let fields = json!([
        { "path": "shop.mail", "type": "flag" },
        { "path": "shop.container", "type": "flag" },
        { "path": "shop.plugins", "type": "labels" },
        { "path": "shop.users", "type": "count", "size": true },
        { "path": "shop.orders", "type": "count", "accumulates": true },
    ]);

    let mut lines = Vec::new();
    for number in 1..=shops {
        for days_ago in (1..=50).step_by(7).filter(|days_ago| *days_ago >= last(number)) {
            let (version, shop) = report(number);
            lines.push(shop_line(number, days_ago, version, shop));
        }
    }
    with_lines(&fields, options, lines)
}

/// Of 200 shops, the first 50 are alike. 40 of those leave, and 10 of the others, all 22 days ago.
fn with_cause(options: &[&str], report: impl Fn(bool, u128) -> (&'static str, Value)) -> TestReceiver {
    let last = |number| if number <= 40 || number > 190 { 22 } else { 1 };
    with_shops(options, 200, last, |number| report(number <= 50, number))
}

fn without_mail(options: &[&str]) -> TestReceiver {
    with_cause(options, |is_hit, number| {
        // Containers go with the cause, but don't matter beside it.
        let container = if is_hit { number != 1 } else { number % 10 == 0 };
        ("1.0.0", json!({ "mail": !is_hit, "container": container, "users": 5, "orders": 3 }))
    })
}

fn groups(receiver: &TestReceiver) -> Vec<String> {
    let rows = receiver.get("/api/v1/departures.json").json();
    rows.as_array().unwrap()[1..].iter().map(|row| row["group"].as_str().unwrap().to_owned()).collect()
}

fn card(receiver: &TestReceiver, url: &str) -> String {
    receiver.page(url).texts("#departures").concat()
}

#[test]
fn card_lists_one_of_two_related_groups_and_links_to_a_page_with_the_same_figures() {
    let receiver = without_mail(&[]);

    let overview = receiver.page("/");
    assert_eq!(overview.texts("#departures header p"), ["50 left, or 22% every 4 weeks"]);
    assert_eq!(overview.rows("Departures"), ["Shop › Mail: No | 40 | 3 | 12× | 10"]);
    assert_contains(&card(&receiver, "/"), "These are signs, not proven causes.");
    assert_eq!(overview.attributes("#departures td a", "href"), ["?shop.mail=false"]);

    let filtered = receiver.page("/?shop.mail=false");
    assert_eq!(filtered.texts("#departures header p"), ["40 left, or 55% every 4 weeks"]);
    assert_eq!(filtered.rows("Departures"), ["Shop › Mail: No | 40 | 3 | 12× | 10"]);

    // Peers share their age and size, and some filters leave no other peers or no departures.
    for filter in ["_new=false", "shop.users=5..8"] {
        assert_eq!(receiver.page(&format!("/?{filter}")).texts("#departures tbody td"), ["50"], "{filter}");
    }
    assert_eq!(receiver.page("/?version=1.0").texts("#departures tbody td"), ["50", "–", "–", "150"]);
    assert_eq!(receiver.page("/?version=3.0").texts("#departures tbody td"), ["0", "–", "–", "0"]);
}

#[test]
fn downloads_have_the_selection_the_groups_and_the_weeks() {
    let receiver = without_mail(&[]);
    let csv = |query: &str| receiver.get(&format!("/api/v1/departures.csv?{query}")).body.replace('\r', "");

    assert_contains(
        &csv(""),
        "group,left,expected,factor,active\n,50,,,150\n\"shop.mail=false\",40,3.33333333333,12,10\n",
    );
    assert_contains(&csv("shop.mail=false"), "active\n,40,3.33333333333,12,10\n");

    let weeks = format!("week,left\n{},0\n{},0\n{},0\n{},50\n", date(43), date(36), date(29), date(22));
    assert_contains(&csv("table=weeks"), &weeks);

    let workbook = sheets(&receiver.get("/api/v1/departures.xlsx").bytes);
    assert_eq!(workbook[0][2][..2], ["shop.mail=false", "40"]);

    assert_eq!(receiver.get("/api/v1/departures.csv?table=retention").status, 400);
    assert_eq!(receiver.get("/api/v1/fields/shop.mail.csv?table=weeks").status, 404);
}

#[test]
fn withdrawn_version_keeps_its_departures_although_none_is_active() {
    let last = |number| if number <= 50 { 22 } else { 1 };
    let receiver = with_shops(&[], 120, last, |number| (if number <= 50 { "1.1.0" } else { "1.0.0" }, json!({})));

    let row = "Release: 1.1.0 | 50 | 0 | only these | 0";
    assert_eq!(receiver.page("/").rows("Departures"), [row]);
    assert_eq!(receiver.page("/?version=1.1.0").rows("Departures"), [row]);

    let download = receiver.get("/api/v1/departures.json").json();
    assert_eq!(
        download[1],
        json!({ "group": "version=1.1.0", "left": 50, "expected": 0, "factor": null, "active": 0 })
    );
}

#[test]
fn search_finds_old_series_missing_labels_and_idle_counters() {
    let old_series = with_cause(&[], |is_hit, number| {
        let versions = if is_hit { ["1.0.0", "1.1.0"] } else { ["2.0.0", "2.1.0"] };
        (versions[number as usize % 2], json!({}))
    });
    assert_eq!(groups(&old_series), ["version=..1.1"]);

    let missing_label = with_cause(&[], |is_hit, _| {
        ("1.0.0", json!({ "plugins": if is_hit { json!(["pdf"]) } else { json!(["pdf", "sso"]) } }))
    });
    assert_eq!(groups(&missing_label), ["_not=shop.plugins%3Asso"]);

    let idle = with_cause(&[], |is_hit, _| ("1.0.0", if is_hit { json!({}) } else { json!({ "orders": 3 }) }));
    assert_eq!(groups(&idle), ["_idle=shop.orders"]);
}

#[test]
fn small_installations_are_compared_only_with_each_other() {
    let receiver =
        with_cause(&[], |is_small, _| ("1.0.0", json!({ "users": if is_small { 2 } else { 90 }, "mail": !is_small })));

    assert_contains(&card(&receiver, "/"), "No group stands out");
}

#[test]
fn card_says_if_too_few_left_or_days_have_expired() {
    let last = |number| if number <= 49 { 22 } else { 1 };
    let mut receiver = with_shops(&[], 100, last, |number| ("1.0.0", json!({ "mail": number > 49 })));
    assert_contains(&card(&receiver, "/"), "Fewer than 50 departures are too few to search");
    assert!(!card(&receiver, "/").contains("expired"));

    expire(&mut receiver, 25);
    assert_contains(&card(&receiver, "/"), "between 27 November and 6 December");
    assert_contains(&card(&receiver, "/"), "Earlier days have expired.");

    expire(&mut receiver, 10);
    assert_contains(&card(&receiver, "/"), "Too many days have expired");
}

#[test]
fn card_says_if_it_is_too_early_for_the_fleet_or_for_the_filter() {
    let fields = json!([{ "path": "shop.mail", "type": "flag" }]);
    let line =
        |days_ago| shop_line(1, days_ago, "1.0.0", if days_ago < 9 { json!({ "mail": true }) } else { json!({}) });

    let young = with_lines(&fields, &[], (1..=20).map(line));
    assert_contains(&card(&young, "/"), "It is too early to tell");

    let older = with_lines(&fields, &[], (1..=30).map(line));
    assert_contains(&card(&older, "/?shop.mail=true"), "the filter's values aren't known that far back");
}

#[test]
fn outage_at_the_end_of_the_period_is_no_departure() {
    // The weekly reporters have missed two reports, and have yet to send their next. The first ten left long before.
    let reports_on = |number: u128, days_ago: u64| match number {
        ..=10 => days_ago >= 36,
        11..=20 => days_ago % 7 == 5,
        _ => true,
    };
    let days = (1..=50).filter(|days_ago| !(3..=12).contains(days_ago));
    let reports = days.flat_map(|days_ago| (1..=25).map(move |number| (number, days_ago)));
    let lines = reports.filter(|(number, days_ago)| reports_on(*number, *days_ago));
    let lines = lines.map(|(number, days_ago)| shop_line(number, days_ago, "1.0.0", json!({})));

    let receiver = with_lines(&json!([{ "path": "shop.mail", "type": "flag" }]), &[], lines);
    assert_eq!(receiver.get("/api/v1/departures.json").json()[0]["left"], 10);
}

#[test]
fn public_dashboard_has_no_departures() {
    let receiver = without_mail(&["--public"]);

    for url in ["/", "/?version=1.0", "/fields/shop.orders"] {
        let page = receiver.get(url).body;
        for private in ["id=\"departures\"", "api/v1/departures", "_idle", "_falling"] {
            assert!(!page.contains(private), "{url} has {private}");
        }
    }
    for query in ["", "table=weeks", "version=1.0"] {
        assert_eq!(receiver.get(&format!("/api/v1/departures.csv?{query}")).status, 404, "{query}");
    }
    assert_eq!(receiver.get("/?_idle=shop.orders").status, 400);
}

#[test]
fn filters_that_depend_on_the_outcome_have_neither_departures_nor_growth() {
    let receiver = without_mail(&[]);

    for filter in ["_ever=shop.mail:true", "_never=shop.mail:true", "_left=shop.mail:true", "_back=1.0"] {
        let page = receiver.page(&format!("/?{filter}"));
        assert_eq!(page.texts("#departures, .first b"), [""; 0], "{filter}");
        assert!(page.find_figure("Gone").is_none(), "{filter}");
        assert_contains(
            &page.text(),
            "selects only installations that are still active, so there are no growth figures",
        );
        assert_eq!(receiver.get(&format!("/api/v1/departures.csv?{filter}")).status, 404, "{filter}");
    }

    let page = receiver.page("/?_gone=true&_ever=shop.mail:true");
    assert_contains(&page.text(), "only installations that are still active, so none of them is gone");
    assert!(!page.text().contains("no growth figures"));

    let total = |filter| receiver.page(&format!("/fields/shop.users?{filter}&vs=start")).figure("Total");
    assert_contains(&total("shop.mail=true"), " since ");
    assert!(!total("_ever=shop.mail:true").contains(" since "));
}

#[test]
fn page_of_the_gone_says_which_day_it_shows_and_links_to_the_card() {
    let receiver = without_mail(&[]);
    let sentence = "These are the lost installations as they were on 9 November, not when they left";

    let page = receiver.page("/?_gone=true&_week=shop.orders:1..");
    assert_contains(&page.texts("main > :first-child")[0], sentence);
    assert_eq!(page.attributes(".notice a", "href"), ["?#departures"]);
    assert_eq!(page.texts(".chip")[1], "Shop › Orders: Any in the 7 days until 9 November ✕");
    assert_eq!(page.texts("#departures"), [""; 0]);

    let field = receiver.page("/fields/shop.mail?_gone=true&period=30d");
    assert_eq!(field.attributes(".notice a", "href"), ["../?period=30d#departures"]);
    assert_eq!(receiver.page("/?_gone=false").texts(".notice"), [""; 0]);
}
