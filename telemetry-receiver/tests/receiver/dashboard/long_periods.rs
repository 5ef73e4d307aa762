//! Pages that reach back beyond the retention period, or over more than a year.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use serde_json::{Value, json};
use telemetry_testkit::{DashboardPage, wait_until};

use crate::fixtures::{shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report};

const OVERVIEW: &str = "/?period=all";
const SALES: &str = "/fields/shop.sales?period=all";
const USERS: &str = "/fields/shop.users?period=all";
const TLS: &str = "/fields/shop.tls?period=all";
const FILTERED: &str = "/?shop.tls=true";
const WITHOUT_MATCHES: &str = "/fields/shop.users?version=9";

const UNFILTERED: [&str; 10] = [
    OVERVIEW,
    SALES,
    USERS,
    TLS,
    "/fields/version?period=all",
    "/fields/_reports?period=all",
    "/fields/_nodes?period=all",
    "/fields/shop.seats?period=all",
    "/fields/shop.refunds?period=all",
    "/fields/shop.orders~increase?period=all",
];

const ESTIMATE_FOOTNOTE: &str = "≈ marks an estimate";

/// The pages of [`growing_shops`], before and after its older days expire. Several tests share this one import.
static SHOPS: LazyLock<Shops> = LazyLock::new(|| {
    let mut receiver = growing_shops(&[]);
    let retained = Pages::load(&receiver, &UNFILTERED);

    expire(&mut receiver);
    let expired = Pages::load(&receiver, &[&UNFILTERED[..], &[FILTERED, WITHOUT_MATCHES]].concat());
    Shops { retained, expired, cached: Pages::load(&receiver, &[OVERVIEW]) }
});

struct Shops {
    retained: Pages,
    expired: Pages,
    /// The second request for the expired overview, which comes from the cache.
    cached: Pages,
}

/// The HTML of some pages, by URL.
struct Pages(BTreeMap<&'static str, String>);

impl Pages {
    fn load(receiver: &TestReceiver, urls: &[&'static str]) -> Self {
        let mut pages = BTreeMap::new();
        for url in urls {
            let response = receiver.get(url);
            assert_eq!(response.status, 200, "{url}");
            pages.insert(*url, response.body);
        }
        Self(pages)
    }

    fn page(&self, url: &str) -> DashboardPage {
        DashboardPage::parse(url, &self.0[url])
    }
}

fn fields() -> Value {
    json!([
        { "path": "shop.tls", "type": "flag" },
        { "path": "shop.users", "type": "count", "feature": false },
        { "path": "shop.seats", "type": "count", "feature": false },
        { "path": "shop.sales", "type": "count", "accumulates": true },
        { "path": "shop.refunds", "type": "count", "accumulates": true },
        { "path": "shop.orders", "type": "count", "total": "lifetime" },
    ])
}

/// Returns the days from Monday to Friday, given as days ago. Yesterday was a Monday.
fn workdays(days_ago: RangeInclusive<u64>) -> impl Iterator<Item = u64> {
    days_ago.filter(|days_ago| !matches!(days_ago % 7, 2 | 3))
}

/// Starts a receiver with eight weeks of a growing fleet that is idle at weekends.
///
/// Every fifth shop reports only on Mondays, and every third is a cluster whose nodes differ. Each day has five test
/// systems that never return and lack `sales`. `refunds` and `seats` begin in the fourth week, and one `sales` value
/// overflows.
fn growing_shops(options: &[&str]) -> TestReceiver {
    let mut lines = Vec::new();
    for days_ago in workdays(1..=57) {
        let age = u128::from(57 - days_ago);

        for number in (1..=30 + age / 5).filter(|number| number % 5 != 0 || days_ago % 7 == 1) {
            let nodes = if number % 3 == 0 { 3 } else { 1 };
            lines.extend((0..nodes).map(|node| node_line(number, node, days_ago)));
        }
        for test_system in 0..5 {
            lines.push(shop_line(1000 + 5 * age + test_system, days_ago, "1.0.0", json!({ "users": 900 })));
        }
    }
    with_lines(&fields(), options, lines)
}

/// Builds the report of one node of a growing shop.
fn node_line(number: u128, node: u128, days_ago: u64) -> Value {
    let age = u128::from(57 - days_ago);
    let node_id = 10_000 * (node + 1) + number;

    let mut report = report(number, node_id, if number < age { "2.0.0" } else { "1.0.0" });
    report["shop"] = json!({
        "tls": number < age / 2,
        "users": (70 + number % 40 + age / 4) / (1 + 4 * node),
        "sales": if (number, days_ago) == (1, 40) { 4_294_967_277 } else { 10 + number % 9 + age / 10 + 20 * node },
        "orders": 1000 + 10 * age - node,
    });
    if days_ago <= 34 {
        report["shop"]["refunds"] = json!(2);
        report["shop"]["seats"] = json!(5);
    }
    exported(&report, days_ago, node_id << 16 | u128::from(days_ago))
}

/// Shortens the retention period, and waits until the receiver has deleted the older days.
fn expire(receiver: &mut TestReceiver) {
    receiver.set_retention(20);
    receiver.restart();
    wait_until(|| receiver.query("SELECT CAST(day AS TEXT) FROM telemetry_day").len() < 30);
}

#[test]
fn charts_are_the_same_after_expiry() {
    // Departures follow single installations, so their weekly chart has no expired days.
    let daily_tooltips =
        |page: &DashboardPage| page.attributes("article:not(#departures) .days i", "data-tip").join("|");

    for url in UNFILTERED {
        let [expired, retained] = [&SHOPS.expired, &SHOPS.retained].map(|pages| pages.page(url));

        assert_eq!(daily_tooltips(&expired), daily_tooltips(&retained), "{url}");
        assert_eq!(expired.attributes(".sparkline .line", "d"), retained.attributes(".sparkline .line", "d"), "{url}");
    }

    // Make sure that the comparisons above weren't vacuous.
    assert_contains(&SHOPS.expired.page(SALES).tooltips()[0], "Daily total: ");
    assert_contains(&SHOPS.expired.page(USERS).tooltips()[0], "Total: ");
    assert!(!SHOPS.expired.page(OVERVIEW).attributes(".sparkline .line", "d").is_empty());
}

#[test]
fn overview_is_the_same_after_expiry_except_for_earlier_medians() {
    let [expired, retained] = [&SHOPS.expired, &SHOPS.retained].map(|pages| pages.page(OVERVIEW));

    for card in ["Releases", "Counters", "Retention"] {
        assert!(!retained.rows(card).is_empty(), "{card}");
        assert_eq!(without_estimate_marks(&expired.rows(card)), retained.rows(card));
    }

    let with_medians =
        ["TLS | 27 69%", "Users | 100 | 89 | 120", "Seats | 5 | – | 5", "Orders | 1,600 | 1,200 | 1,600"];
    assert_eq!(retained.rows("Shop"), with_medians);
    assert_eq!(expired.rows("Shop"), ["TLS | 27 69%", "Users | 100 | 120", "Seats | 5 | 5", "Orders | 1,600 | 1,600"]);

    // Following individual installations needs their reports.
    let mut expected = figures(&retained);
    expected.retain(|figure| !["New", "Returned", "Gone"].iter().any(|name| figure.starts_with(name)));
    assert_eq!(figures(&expired), expected);
}

#[test]
fn field_figures_are_the_same_after_expiry_except_for_earlier_medians() {
    for url in UNFILTERED.into_iter().filter(|url| *url != OVERVIEW) {
        let retained = figures(&SHOPS.retained.page(url));
        let expected: Vec<_> = retained.iter().map(|figure| figure.split(" | was ").next().unwrap()).collect();

        assert_eq!(without_estimate_marks(&figures(&SHOPS.expired.page(url))), expected, "{url}");
    }
    assert_contains(&SHOPS.expired.page(USERS).figure("Total"), "+42% since 9 Nov");
}

fn without_estimate_marks(rows: &[String]) -> Vec<String> {
    rows.iter().map(|row| row.replace("≈ ", "")).collect()
}

/// Returns the headline figures in the form of table rows.
fn figures(page: &DashboardPage) -> Vec<String> {
    page.texts(".figure > p").iter().map(|name| format!("{name} | {}", page.figure(name))).collect()
}

#[test]
fn estimate_is_explained_on_the_pages_that_show_one() {
    for url in UNFILTERED {
        let is_estimated =
            [OVERVIEW, SALES, "/fields/_reports?period=all", "/fields/shop.orders~increase?period=all"].contains(&url);
        let text = SHOPS.expired.page(url).text();

        assert_eq!(text.contains("≈ +"), is_estimated, "{url}");
        assert_eq!(text.matches(ESTIMATE_FOOTNOTE).count(), usize::from(is_estimated), "{url}");
        assert!(!SHOPS.retained.page(url).text().contains('≈'), "{url}");
    }
}

#[test]
fn one_note_explains_expiry() {
    assert!(!SHOPS.retained.page(OVERVIEW).text().contains("no longer stored"));

    let left_out = "Figures that need those reports are left out.";
    let shorter = "Filters need those reports, so this page covers less than the selected period.";
    for (page, consequence) in [
        (SHOPS.expired.page(OVERVIEW), left_out),
        (SHOPS.cached.page(OVERVIEW), left_out),
        (SHOPS.expired.page(SALES), left_out),
        (SHOPS.expired.page(USERS), left_out),
        (SHOPS.expired.page(TLS), left_out),
        (SHOPS.expired.page(FILTERED), shorter),
    ] {
        let text = page.text();
        assert_contains(&text, &format!("Reports before 2 December are no longer stored. {consequence}"));
        assert_eq!(text.matches("no longer stored").count(), 1, "{}", page.url);
    }
}

#[test]
fn columns_that_are_unknown_throughout_are_dropped() {
    assert_contains(&SHOPS.retained.page(OVERVIEW).text(), "Median on");
    assert_eq!(SHOPS.retained.page(SALES).texts(".values thead th"), ["9 Nov", "21 Dec", "Ever used"]);

    assert_eq!(SHOPS.expired.page(OVERVIEW).texts(".numbers thead th")[..2], ["Median", "90th percentile"]);
    assert_eq!(SHOPS.expired.page(SALES).texts(".values thead th"), ["21 Dec", "Ever used"]);

    // Without this column, all installations would seem to match the filter.
    assert_eq!(SHOPS.expired.page(WITHOUT_MATCHES).texts(".values thead th"), ["All", "Selected"]);
}

#[test]
fn stored_totals_reach_no_public_page_and_no_download() {
    let mut receiver = growing_shops(&["--public"]);
    expire(&mut receiver);

    for url in [OVERVIEW, SALES, USERS] {
        let page = receiver.page(url);
        assert_contains(&page.text(), "no longer stored. Figures that need those reports are left out.");
        assert!(!page.tooltips().concat().to_lowercase().contains("total"), "{url}");
        assert!(!page.text().contains('≈'), "{url}");
    }

    for (field, buckets) in [
        ("shop.users", &["513 to 1024", "65 to 128"][..]),
        ("shop.sales", &["17 to 32", "2147483649 to 4294967296", "65 to 128", "9 to 16"]),
    ] {
        let rows = receiver.table(&format!("fields/{field}"));
        let values: BTreeSet<_> = rows.iter().map(|row| row["value"].as_str().unwrap()).collect();

        assert_eq!(rows[0]["day"], "2026-10-26", "{field}");
        assert_eq!(Vec::from_iter(values), buckets, "{field}");
        assert_eq!(rows.iter().find(|row| !row["sum"].is_null()), None, "{field}");
    }
    assert_eq!(receiver.get("/api/v1/fields/.total.shop.users.json").status, 404);
}

const YEAR: [&str; 3] = ["/?period=1y", "/fields/version?period=1y", "/?period=1y&shop.tls=true"];

/// The pages of 54 weeks of weekly reports, whose 20 shops move to the next release series every other week.
static FREQUENT_RELEASES: LazyLock<Pages> = LazyLock::new(|| {
    let mut lines = Vec::new();
    for week in 0..54 {
        for number in 1..=20 {
            let version = format!("1.{}.0", week / 2);
            lines.push(shop_line(number, 1 + 7 * (53 - week), &version, json!({ "tls": true })));
        }
    }

    // With counters, the overview would have to wait for a year of highlights.
    let fields = json!([{ "path": "shop.tls", "type": "flag" }]);
    Pages::load(&with_lines(&fields, &[], lines), &[&YEAR[..], &["/"]].concat())
});

#[test]
fn releases_without_a_colour_form_labelled_bands() {
    for url in YEAR {
        let tooltips = FREQUENT_RELEASES.page(url).tooltips();
        assert!(tooltips.contains(&"2 Mar 2026 1.4–1.6: 20".to_owned()), "{url}: {tooltips:#?}");
        assert!(!tooltips.concat().contains("Other"), "{url}");
    }

    // The colours suffice for 12 weeks.
    assert!(!FREQUENT_RELEASES.page("/").tooltips().concat().contains('–'));
}

#[test]
fn dates_in_a_row_all_have_a_year_if_one_has() {
    let page = FREQUENT_RELEASES.page("/fields/version?period=1y");
    assert_eq!(page.texts(".x span"), ["22 Dec 2025", "23 Mar 2026", "22 Jun 2026", "21 Sep 2026", "21 Dec 2026"]);
    assert_eq!(page.texts(".compared thead th")[..2], ["22 Dec 2025", "21 Dec 2026"]);
    assert_contains(&FREQUENT_RELEASES.page("/?period=1y").text(), "on Monday, 21 December 2026");
    assert_eq!(FREQUENT_RELEASES.page("/").texts(".headline .x span")[4], "21 Dec");
}

#[test]
fn expiry_note_of_a_long_period_has_a_year() {
    let mut receiver = with_lines(&fields(), &[], []);
    let lines = shop_lines(1..=2, (380..=393).chain(1..=30), |_, _| ("1.0.0", json!({})));
    receiver.import(&["--catalogue", "catalogue", "--retention", "1000d"], lines);
    expire(&mut receiver);

    assert_contains(&receiver.page(OVERVIEW).text(), "Reports before 2 December 2026 are no longer stored.");
}

#[test]
fn weekly_chart_does_not_average_idle_weekends() {
    // A few early reports make the chart long enough to be weekly.
    let days_ago = workdays(386..=393).chain(workdays(1..=30));
    let orders = |days_ago| 10_000 - 10 * workdays(1..=days_ago).count();
    let lines = shop_lines(1..=20, days_ago, |_, days_ago| ("1.0.0", json!({ "orders": orders(days_ago) })));
    let receiver = with_lines(&fields(), &[], lines);

    let tooltips = receiver.page("/fields/shop.orders~increase?period=all").tooltips();
    assert_eq!(tooltips[tooltips.len() - 2..], ["14 Dec 2026 Daily total: 200", "21 Dec 2026 Daily total: 200"]);
}

#[test]
fn private_footer_counts_the_reports_of_today() {
    let footers = |options| {
        let receiver = with_lines(&fields(), options, shop_lines(1..=20, 1..=2, |_, _| ("1.0.0", json!({}))));
        let before = receiver.page("/").texts("footer").concat();
        for number in 1..=3 {
            assert_eq!(receiver.post_with_key(number, &report(number, number, "1.0.0")), 202);
        }
        [before, receiver.page("/").texts("footer").concat()]
    };

    let [before, after] = footers(&[]);
    assert!(!before.contains("Today"));
    assert_contains(&after, "Today's 3 reports will be counted after midnight.");
    assert!(!footers(&["--public"]).concat().contains("Today"));
}
