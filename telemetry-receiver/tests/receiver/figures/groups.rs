//! The group of installations that a version hurt.

use serde_json::{Value, json};

use crate::fixtures::{shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains};

const PAGE: &str = "/fields/shop.failures";

fn fields() -> Value {
    json!([
        { "path": "shop.orders", "type": "count", "accumulates": true },
        { "path": "shop.failures", "type": "count", "accumulates": true, "per": "shop.orders" },
        { "path": "shop.arch", "type": "label", "labels": ["arm", "x64"] },
        { "path": "shop.cores", "type": "count", "feature": false },
        { "path": "shop.queueIsFull", "type": "flag" },
    ])
}

/// One of 60 shops on one day. The first 40 upgraded to 2.0.0 eight days ago.
#[derive(Clone, Copy)]
struct Shop {
    number: u128,
    has_upgraded: bool,
    /// Whether the day is after that upgrade.
    is_late: bool,
}

impl Shop {
    /// Three in ten run on ARM, and have far fewer orders than the others.
    fn is_arm(self) -> bool {
        self.number % 10 < 3
    }
}

/// Starts a receiver whose shops fail 1% of their orders times `factor`. `more` adds further fields to each section.
fn with_shops(options: &[&str], factor: impl Fn(Shop) -> u64, more: impl Fn(Shop, &mut Value)) -> TestReceiver {
    let lines = shop_lines(1..=60, 1..=22, |number, days_ago| {
        let shop = Shop { number, has_upgraded: number <= 40 && days_ago <= 8, is_late: days_ago <= 8 };
        let (arch, hundreds) = if shop.is_arm() { ("arm", 1) } else { ("x64", 10) };

        let mut section = json!({ "arch": arch, "orders": 100 * hundreds, "failures": hundreds * factor(shop) });
        more(shop, &mut section);
        (if shop.has_upgraded { "2.0.0" } else { "1.0.0" }, section)
    });
    with_lines(&fields(), options, lines)
}

fn worse_on_arm(shop: Shop) -> u64 {
    if shop.has_upgraded && shop.is_arm() { 5 } else { 1 }
}

fn newest_version(receiver: &TestReceiver, filter: &str) -> Value {
    receiver.get(&format!("/api/v1/fields/shop.failures.json?table=by-version{filter}")).json()[0].clone()
}

fn leading_highlights(receiver: &TestReceiver) -> Vec<String> {
    receiver.page("/").texts(".highlights a")
}

#[test]
fn overview_names_the_group_and_links_to_a_page_with_the_same_figure() {
    let receiver = with_shops(&[], worse_on_arm, |_, _| {});

    let overview = receiver.page("/?period=30d");
    let [highlight] = &overview.texts(".highlights a")[..] else { panic!("expected one highlight") };
    assert_contains(highlight, "+400% Shop › Failures after upgrading to 2.0.0 on Shop › Arch: arm");
    assert_contains(highlight, "1.0% → 5.0% of orders");

    let url = overview.attributes(".highlights a", "href")[0];
    assert_eq!(url, "fields/shop.failures?period=30d&shop.arch=arm#by-version");
    let filtered = receiver.page(&format!("/{}", url.trim_end_matches("#by-version")));
    assert_eq!(filtered.rows("By version")[0], "2.0.0 | +400% | – | 5.0% | 100% | 12");
}

#[test]
fn table_has_the_group_below_its_version() {
    let receiver = with_shops(&[], worse_on_arm, |_, _| {});

    let rows = receiver.page(PAGE).rows("By version");
    assert_eq!(rows[0], "2.0.0 | +16% | 0% | 1.2% | 100% | 40");
    assert_eq!(rows[1], "on Shop › Arch: arm all others: 0% after upgrading | +400% | – | 5.0% | 100% | 12");

    let newest = newest_version(&receiver, "");
    assert_eq!(newest["group"], "shop.arch=arm");
    assert_eq!(newest["group_after_upgrading_percent"], 400);
    assert_eq!(newest["others_after_upgrading_percent"], 0);
}

#[test]
fn filtered_table_has_no_group() {
    let receiver = with_shops(&[], worse_on_arm, |_, _| {});

    assert_eq!(newest_version(&receiver, "&_nodes=1")["group"], json!(null));
}

#[test]
fn version_keeps_its_highlight_if_the_others_got_worse_too() {
    let receiver = with_shops(&[], |shop| worse_on_arm(shop) * if shop.has_upgraded { 2 } else { 1 }, |_, _| {});

    assert_eq!(newest_version(&receiver, "")["group"], "shop.arch=arm");
    assert_eq!(receiver.page("/").attributes(".highlights a", "href"), ["fields/shop.failures?#by-version"]);
}

#[test]
fn rise_for_everyone_has_no_group() {
    let receiver = with_shops(&[], |shop| if shop.has_upgraded { 3 } else { 1 }, |_, _| {});

    assert_eq!(newest_version(&receiver, "")["group"], json!(null));
}

#[test]
fn outage_on_one_platform_has_no_group() {
    // Ten of the shops that stay run on ARM, which makes a control group.
    let is_arm = |shop: Shop| shop.is_arm() || shop.number > 50;
    let receiver = with_shops(
        &[],
        |shop| if shop.is_late && is_arm(shop) { 5 } else { 1 },
        |shop, section| section["arch"] = if is_arm(shop) { "arm" } else { "x64" }.into(),
    );

    assert_eq!(newest_version(&receiver, "")["group"], json!(null));
    assert_eq!(leading_highlights(&receiver), [""; 0]);
}

#[test]
fn effect_of_a_version_is_not_named_as_its_cause() {
    let is_hurt = |shop: Shop| shop.has_upgraded && shop.number.is_multiple_of(3);
    let receiver = with_shops(
        &[],
        |shop| if is_hurt(shop) { 5 } else { 1 },
        |shop, section| section["queueIsFull"] = is_hurt(shop).into(),
    );

    assert_eq!(newest_version(&receiver, "")["group"], json!(null));
}

#[test]
fn one_side_of_a_gauge_can_be_the_group() {
    let cores = |shop: Shop| 1 << (shop.number % 4);
    let receiver = with_shops(
        &[],
        |shop| if shop.has_upgraded && cores(shop) <= 2 { 5 } else { 1 },
        |shop, section| section["cores"] = json!(cores(shop)),
    );

    assert_eq!(newest_version(&receiver, "")["group"], "shop.cores=..2");
    assert_contains(&leading_highlights(&receiver)[0], "after upgrading to 2.0.0 on Shop › Cores: Up to 2");
}

#[test]
fn public_dashboard_names_no_group() {
    let receiver = with_shops(&["--public"], worse_on_arm, |_, _| {});

    assert!(!receiver.page("/").text().contains("after upgrading"));
    assert!(!receiver.page(PAGE).text().contains("all others"));
}

#[test]
fn those_without_the_field_of_a_group_are_among_its_others() {
    // Only the shops that send `false` are unharmed, and most of the harmed ones send nothing.
    let flag = |shop: Shop| [Some(true), Some(false), None][(shop.number % 3) as usize];
    let receiver = with_shops(
        &[],
        |shop| if shop.has_upgraded && flag(shop) != Some(false) { 4 } else { 1 },
        |shop, section| section["queueIsFull"] = json!(flag(shop)),
    );

    assert_eq!(receiver.page("/").attributes(".highlights a", "href"), ["fields/shop.failures?#by-version"]);
}

#[test]
fn group_goes_to_the_version_that_began_the_rise_and_names_its_fix() {
    // Too few install 2.0.0 for a candidate of its own. All others get its bug with 2.1.0.
    let lines = shop_lines(1..=60, 1..=38, |number, days_ago| {
        let version = match days_ago {
            ..=10 => "2.2.0",
            11..=20 => "2.1.0",
            21..=30 if number <= 20 => "2.0.0",
            _ => "1.0.0",
        };
        let (arch, hundreds) = if number % 2 == 0 { ("arm", 1) } else { ("x64", 10) };
        let factor = if arch == "arm" && ["2.0.0", "2.1.0"].contains(&version) { 5 } else { 1 };
        (version, json!({ "arch": arch, "orders": 100 * hundreds, "failures": hundreds * factor }))
    });
    let receiver = with_lines(&fields(), &[], lines);

    assert_eq!(
        leading_highlights(&receiver),
        ["+400% Shop › Failures after upgrading to 2.0.0 on Shop › Arch: arm 1.0% → 5.0% of orders fixed in 2.2.0"]
    );
    assert_contains(&receiver.page(PAGE).rows("By version")[3], "after upgrading; this group: fixed in 2.2.0 | +400%");

    let origin = &receiver.get("/api/v1/fields/shop.failures.json?table=by-version").json()[2];
    assert_eq!(origin["fixed_in"], "2.2.0");
    assert_eq!(origin["highlighted"], true);
    assert_eq!(origin["group_installations"], 10);
}

#[test]
fn group_needs_a_figure_for_the_others() {
    // The 12 shops on x64 report weekly, which is enough for a score but not for a figure.
    let mut lines = shop_lines(1..=28, 1..=22, |_, days_ago| {
        let (version, failures) = if days_ago <= 8 { ("2.0.0", 9) } else { ("1.0.0", 1) };
        (version, json!({ "arch": "arm", "orders": 100, "failures": failures }))
    });
    lines.extend(shop_lines(29..=40, [1, 8, 15, 22], |_, days_ago| {
        let (version, failures) = if days_ago <= 8 { ("2.0.0", 2) } else { ("1.0.0", 1) };
        (version, json!({ "arch": "x64", "orders": 100, "failures": failures }))
    }));

    let newest = newest_version(&with_lines(&fields(), &[], lines), "");
    assert_eq!(newest["group"], json!(null));
}
