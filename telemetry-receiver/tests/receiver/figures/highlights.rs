//! Version highlights on the overview, and cache invalidation for them and for the "By version" tables behind them.

use std::fs;
use std::ops::RangeInclusive;

use serde_json::{Value, json};
use telemetry_testkit::wait_until;

use crate::fixtures::fleets::upgrade;
use crate::fixtures::{shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, time, uuid};

const HIGHLIGHT: &str = ".remark .high";

fn fields() -> Value {
    json!([
        { "path": "shop.crashes", "type": "count", "accumulates": true },
        { "path": "shop.sales", "type": "count", "accumulates": true },
    ])
}

/// Builds reports with an upgrade to 2.0.0 a week ago. Crashes rise 3× for installations 1 to 12, and 5× for others.
fn lines(installations: RangeInclusive<u128>) -> Vec<Value> {
    shop_lines(installations, 1..=16, |number, days_ago| {
        let (version, crashes) = match (days_ago, number) {
            (8.., _) => ("1.0.0", 1),
            (_, ..=12) => ("2.0.0", 3),
            _ => ("2.0.0", 5),
        };
        (version, json!({ "crashes": crashes, "sales": 4 }))
    })
}

fn highlights(receiver: &TestReceiver) -> Vec<String> {
    receiver.page("/").texts(HIGHLIGHT)
}

fn new_version(receiver: &TestReceiver) -> String {
    receiver.page("/fields/shop.crashes").row("By version", "2.0.0")
}

#[test]
fn the_overview_links_to_the_highlighted_version_of_a_counter() {
    let receiver = with_lines(&fields(), &[], lines(1..=12));
    let page = receiver.page("/?period=30d");

    assert_contains(&page.row("Counters", "Crashes"), "+200% after upgrading to 2.0.0 1 → 3 a day per installation");
    assert_eq!(page.texts(HIGHLIGHT).len(), 1);
    assert_eq!(page.attributes(".highlights a", "href"), ["fields/shop.crashes?period=30d#by-version"]);
    assert_eq!(page.attributes(".remark a", "href"), ["fields/shop.crashes?period=30d#by-version"]);
    assert_eq!(receiver.page("/fields/shop.crashes").texts("#by-version h2"), ["By version"]);
    assert_eq!(receiver.page("/fields/shop.crashes").texts(".method summary"), ["How these figures are calculated"]);
}

#[test]
fn a_row_shows_its_three_newest_highlights() {
    let lines = shop_lines(1..=48, 1..=16, |number, days_ago| {
        let upgrade = [("2.0.0", 5), ("2.1.0", 4), ("2.2.0", 2), ("2.3.0", 3)][number as usize % 4];
        let (version, crashes) = if days_ago < 8 { upgrade } else { ("1.0.0", 1) };
        (version, json!({ "crashes": crashes }))
    });
    let receiver = with_lines(&fields(), &[], lines);

    assert_eq!(receiver.page("/fields/shop.crashes").texts(".high"), ["+200%", "+100%", "+300%", "+400%"]);
    let expected =
        ["+200% after upgrading to 2.3.0", "+100% after upgrading to 2.2.0", "+300% after upgrading to 2.1.0"];
    assert_eq!(highlights(&receiver), expected);
}

/// Starts a receiver with three releases, ten days apart, and a `shop` section for each version. Half of the
/// installations skip 2.1.0.
fn with_three_releases(sections: &[Value; 4]) -> TestReceiver {
    let lines = shop_lines(1..=24, 1..=38, |number, days_ago| match days_ago {
        ..=10 => ("2.2.0", sections[3].clone()),
        11..=20 if number <= 12 => ("2.1.0", sections[2].clone()),
        11..=30 => ("2.0.0", sections[1].clone()),
        _ => ("1.0.0", sections[0].clone()),
    });
    with_lines(&fields(), &[], lines)
}

#[test]
fn skipped_regression_is_blamed_only_on_its_release() {
    let receiver = with_three_releases(&[1, 1, 5, 5].map(|crashes| json!({ "crashes": crashes })));

    assert_eq!(highlights(&receiver), ["+400% after upgrading to 2.1.0"]);
    assert_eq!(receiver.page("/fields/shop.crashes").row("By version", "2.2.0"), "0% | – | 5 | 100% | 24");
}

#[test]
fn fixed_highlight_names_its_fix_and_follows_the_others() {
    let sections =
        [(1, 1), (1, 2), (4, 2), (1, 2)].map(|(crashes, sales)| json!({ "crashes": crashes, "sales": sales }));
    let receiver = with_three_releases(&sections);

    let overview = receiver.page("/");
    let expected = [
        "+100% Shop › Sales after upgrading to 2.0.0 1 → 2 a day per installation",
        "+300% Shop › Crashes after upgrading to 2.1.0 1 → 4 a day per installation fixed in 2.2.0",
    ];
    assert_eq!(overview.texts(".highlights a"), expected);
    assert_eq!(overview.texts(".remark .fix"), ["fixed in 2.2.0"]);

    let rows = receiver.page("/fields/shop.crashes").rows("By version");
    assert_eq!(rows[..2], ["2.2.0 | −75% | – | 1 | 100% | 24", "2.1.0 fixed in 2.2.0 | +300% | 0% | 4 | 100% | 12"]);

    let download = receiver.get("/api/v1/fields/shop.crashes.json?table=by-version").json();
    assert_eq!([&download[0]["highlighted"], &download[1]["highlighted"]], [false, true]);
    assert_eq!([&download[0]["fixed_in"], &download[1]["fixed_in"]], [&json!(null), &json!("2.2.0")]);
}

#[test]
fn the_overview_leads_with_three_highlights_by_version_and_then_by_size() {
    let lines = shop_lines(1..=24, 1..=16, |number, days_ago| match (days_ago, number) {
        (8.., _) => ("1.0.0", json!({ "crashes": 1, "sales": 1 })),
        (_, ..=12) => ("2.9.0", json!({ "crashes": 5, "sales": 4 })),
        _ => ("2.10.0", json!({ "crashes": 2, "sales": 3 })),
    });

    let page = with_lines(&fields(), &[], lines).page("/");

    let expected = [
        "+200% Shop › Sales after upgrading to 2.10.0 1 → 3 a day per installation",
        "+100% Shop › Crashes after upgrading to 2.10.0 1 → 2 a day per installation",
        "+400% Shop › Crashes after upgrading to 2.9.0 1 → 5 a day per installation",
    ];
    assert_eq!(page.texts(".highlights a"), expected);
}

#[test]
fn traffic_and_rises_from_0_follow_a_versions_other_highlights() {
    let counter = |name: &str| json!({ "path": format!("shop.{name}"), "type": "count", "accumulates": true });
    let mut fields = ["orders", "refunds", "coupons", "crashes"].map(counter);
    fields[1]["per"] = json!("shop.orders");

    let before = json!({ "orders": 10, "refunds": 1, "coupons": 0, "crashes": 1 });
    let after = json!({ "orders": 90, "refunds": 9, "coupons": 5, "crashes": 2 });
    let page = with_lines(&json!(fields), &[], upgrade(&before, &after)).page("/");

    assert_eq!(page.texts(".highlights b"), ["Shop › Crashes", "Shop › Coupons", "Shop › Orders"]);
}

#[test]
fn a_highlighted_counter_is_never_collapsed() {
    let names = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "worse"];
    let fields = names.map(|name| json!({ "path": format!("shop.{name}"), "type": "count", "accumulates": true }));

    let lines = shop_lines(1..=12, 1..=16, |_, days_ago| {
        let mut shop: Value = names.into_iter().map(|name| (name, 1)).collect();
        let (version, worse) = if days_ago < 8 { ("2.0.0", 3) } else { ("1.0.0", 1) };
        shop["worse"] = json!(worse);
        (version, shop)
    });
    let page = with_lines(&json!(fields), &[], lines).page("/");

    assert_eq!(page.texts("article > .counters .high"), ["+200% after upgrading to 2.0.0"]);
    assert_eq!(page.texts("details .counters tbody th"), ["H", "I"]);
}

/// Half of 80 installations upgrade, which triples their crashes, and three of them crash-loop. The other half has
/// `others` crashes a day from then on, instead of 2.
fn with_crash_loops(others: u64) -> TestReceiver {
    let lines = shop_lines(1..=80, 1..=16, |number, days_ago| {
        let (version, crashes) = match (days_ago, number) {
            (8.., _) => ("1.0.0", 2),
            (_, 1) => ("2.0.0", 17_000),
            (_, 2 | 3) => ("2.0.0", 300),
            (_, ..=40) => ("2.0.0", 6),
            _ => ("1.0.0", others),
        };
        (version, json!({ "crashes": crashes }))
    });
    with_lines(&fields(), &[], lines)
}

#[test]
fn crash_loops_do_not_hide_an_increase_that_affects_everyone() {
    assert_eq!(highlights(&with_crash_loops(2)).len(), 1);
}

#[test]
fn crash_loops_during_an_outage_are_not_highlighted() {
    assert_eq!(highlights(&with_crash_loops(6)), [""; 0]);
}

#[test]
fn a_damaged_table_costs_only_its_own_highlight() {
    let mut receiver = with_lines(&fields(), &[], lines(1..=12));
    // The rest of the overview uses the stored sum of this day, which is 15 days ago.
    receiver.query(
        "UPDATE telemetry_set SET installations = SUBSTR(installations, 1, 3) WHERE day = 20794 AND field = 'shop.sales'
         RETURNING field",
    );
    receiver.restart();

    assert_eq!(highlights(&receiver), ["+200% after upgrading to 2.0.0"]);
    assert_contains(&receiver.log(), "Can't compare shop.sales by version");
}

#[test]
fn filtered_and_public_overviews_have_no_highlights() {
    let private = with_lines(&fields(), &[], lines(1..=12));
    let public = with_lines(&fields(), &["--public"], lines(1..=12));
    assert_eq!(highlights(&private).len(), 1);

    assert_eq!(private.page("/?version=2.0").texts(".remark"), [""; 0]);
    assert_eq!(public.page("/").texts(".remark"), [""; 0]);
}

#[test]
fn filters_and_periods_do_not_share_a_cached_table() {
    let old_lines = shop_lines(1..=12, 40..=42, |_, _| ("0.9.0", json!({ "crashes": 1 })));
    let receiver = with_lines(&fields(), &[], [old_lines, lines(1..=12)].concat());
    let versions = |query| receiver.page(&format!("/fields/shop.crashes?{query}")).texts("#by-version tbody th");

    assert_eq!(versions(""), ["2.0.0", "1.0.0", "0.9.0"]);
    assert_eq!(versions("period=30d"), ["2.0.0", "1.0.0"]);
    assert_eq!(versions("version=2.0"), ["2.0.0"]);
}

#[test]
fn a_rollup_by_another_process_invalidates_the_cache() {
    let receiver = with_lines(&fields(), &[], lines(1..=12));
    assert_eq!(highlights(&receiver), ["+200% after upgrading to 2.0.0"]);

    receiver.import(&["--catalogue", "catalogue"], lines(13..=24));
    assert_eq!(highlights(&receiver), ["+300% after upgrading to 2.0.0"]);
    assert_eq!(new_version(&receiver), "+300% | – | 4 | 100% | 24");
}

#[test]
fn an_import_that_only_adds_fields_invalidates_the_cache() {
    let receiver = with_lines(&fields(), &[], lines(1..=12));
    fs::write(receiver.path("only-sales"), json!([fields()[1]]).to_string()).unwrap();
    receiver.import(&["--catalogue", "only-sales"], lines(13..=24));
    assert_eq!(highlights(&receiver), ["+200% after upgrading to 2.0.0"]);

    receiver.import(&["--catalogue", "catalogue"], lines(13..=24));
    assert_eq!(highlights(&receiver), ["+300% after upgrading to 2.0.0"]);
}

#[test]
fn an_erasure_by_another_process_invalidates_the_cache() {
    let receiver = with_lines(&fields(), &[], lines(1..=12));
    assert_eq!(new_version(&receiver), "+200% | – | 3 | 100% | 12");

    receiver.succeed(&["erase", "--installation", &uuid(1), "--catalogue", "catalogue"]);
    assert_eq!(new_version(&receiver), "+200% | – | 3 | 100% | 11");

    let days_before_upgrade = format!("{}..{}", &time(16)[..10], &time(8)[..10]);
    receiver.succeed(&["erase", "--day", &days_before_upgrade, "--catalogue", "catalogue"]);
    assert_eq!(highlights(&receiver), [""; 0]);
}

/// Units aren't stored, so this edit leaves the database unchanged. In bytes, 2³² is a valid size, not an overflow.
#[test]
fn editing_the_catalogue_invalidates_the_cache() {
    let large = (1..=3).map(|days_ago| shop_line(13, days_ago, "2.0.0", json!({ "crashes": 1_u64 << 32 })));
    let receiver = with_lines(&fields(), &[], large.chain(lines(1..=12)));
    assert_eq!(new_version(&receiver), "+200% | – | 3 | 100% | 12");

    let mut in_bytes = fields();
    in_bytes[0]["unit"] = json!("bytes");
    fs::write(receiver.path("catalogue"), in_bytes.to_string()).unwrap();
    wait_until(|| receiver.log().contains("Reloaded"));

    assert_contains(&new_version(&receiver), "100% | 13");
}
