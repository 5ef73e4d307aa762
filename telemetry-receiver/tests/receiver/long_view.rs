//! Pages that reach back beyond the retention period, or over more than a year.

use std::ops::RangeInclusive;

use serde_json::{Value, json};
use telemetry_testkit::{DashboardPage, wait_until};

use crate::dashboard::{assert_contains, shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, report};

/// The error that the dashboard reference allows an estimate if newcomers and silent installations are like the others.
const MAX_ERROR: f64 = 0.05;

const SALES: &str = "/fields/shop.sales?period=all";
const USERS: &str = "/fields/shop.users?period=all";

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
/// Every fifth shop reports only on Mondays. Each day has a test system that never returns, `refunds` and `seats` begin in
/// the fourth week, and one `sales` value overflows.
fn growing_shops(options: &[&str]) -> TestReceiver {
    let mut lines = Vec::new();
    for days_ago in workdays(1..=57) {
        let age = u128::from(57 - days_ago);
        let regulars = (1..=30 + age / 5).filter(|number| number % 5 != 0 || days_ago % 7 == 1);

        for number in regulars.chain([1000 + age]) {
            let mut shop = json!({
                "tls": number < age / 2,
                "users": 70 + number % 40 + age / 4,
                "sales": if (number, days_ago) == (1, 40) { 4_294_967_277 } else { 10 + number % 9 + age / 10 },
                "orders": 1000 + 10 * age,
            });
            if days_ago <= 34 {
                shop["refunds"] = json!(2);
                shop["seats"] = json!(5);
            }
            lines.push(shop_line(number, days_ago, if number < age { "2.0.0" } else { "1.0.0" }, shop));
        }
    }
    with_lines(&fields(), options, lines)
}

/// Shortens the retention period, and waits until the receiver has deleted the older days.
fn expire(receiver: &mut TestReceiver) {
    receiver.import(&["--catalogue", "catalogue", "--retention", "20d"], []);
    receiver.restart();
    wait_until(|| receiver.query("SELECT CAST(day AS TEXT) FROM telemetry_day").len() < 30);
}

#[test]
fn expired_days_show_the_same_figures_or_close_estimates() {
    let fields = ["version", "_reports", "shop.tls", "shop.users", "shop.seats", "shop.sales", "shop.refunds"];
    let mut urls = Vec::from(fields.map(|field| format!("/fields/{field}?period=all")));
    urls.extend(["/fields/shop.orders~increase?period=all", "/?period=all"].map(str::to_owned));

    let mut receiver = growing_shops(&[]);
    let retained: Vec<_> = urls.iter().map(|url| receiver.page(url)).collect();
    expire(&mut receiver);

    for (url, retained) in urls.iter().zip(&retained) {
        let expired = receiver.page(url);
        assert_same_charts(&expired, retained);

        // The other cards of a field page say that they cover fewer days.
        let cards: &[_] = if url.starts_with("/fields") { &[] } else { &["Releases", "Counters", "Shop", "Retention"] };
        for card in cards {
            assert!(!expired.rows(card).is_empty(), "{card}");
            assert_same_cells(&expired.rows(card), &retained.rows(card));
        }
        assert_same_cells(&figures(&expired), &figures(retained));
    }

    // The comparisons above allow a figure to be missing, so check that the estimates are there.
    assert_contains(&receiver.page(SALES).figure("Daily total"), "≈ +");
    assert_contains(&receiver.page(USERS).figure("Total"), "≈ +");
    assert_contains(&receiver.page("/?period=all").row("Counters", "Sales"), "≈ +");
}

/// Asserts that the same days have points, and that these are equal or, for a total, close.
#[track_caller]
fn assert_same_charts(expired: &DashboardPage, retained: &DashboardPage) {
    let [tooltips, expected] = [expired, retained].map(|page| page.attributes(".days i", "data-tip"));
    assert_eq!(tooltips.len(), expected.len(), "{}", expired.url);

    for (tooltip, expected) in tooltips.into_iter().zip(expected) {
        assert_eq!(tooltip.lines().count(), expected.lines().count(), "{}: {tooltip:?}, {expected:?}", expired.url);

        for lines in tooltip.lines().zip(expected.lines()) {
            let is_close = total(lines.0).zip(total(lines.1)).is_some_and(is_close);
            assert!(lines.0 == lines.1 || is_close, "{}: {tooltip:?} instead of {expected:?}", expired.url);
        }
    }

    // A sparkline's path has a pair of coordinates for each known day.
    let [points, expected] = [expired, retained].map(|page| {
        let paths = page.attributes(".sparkline .line", "d");
        paths.iter().map(|path| path.matches('.').count()).collect::<Vec<_>>()
    });
    assert_eq!(points, expected, "{}", expired.url);
}

/// Asserts that each cell is also in the retained row with the same name. An estimated change only has to be close.
#[track_caller]
fn assert_same_cells(expired: &[String], retained: &[String]) {
    for row in expired {
        let name = row.split(" | ").next();
        let expected = retained.iter().find(|expected| expected.split(" | ").next() == name);
        let expected: Vec<_> = expected.into_iter().flat_map(|expected| expected.split(" | ")).collect();

        for cell in row.split(" | ") {
            let is_match = |expected: &&str| match cell.strip_prefix("≈ ") {
                Some(estimate) => factor(estimate).zip(factor(expected)).is_some_and(is_close),
                None => cell == *expected,
            };
            assert!(expected.iter().any(is_match), "{row:?} instead of {expected:?}");
        }
    }
}

/// Returns the headline figures in the form of table rows.
fn figures(page: &DashboardPage) -> Vec<String> {
    page.texts(".figure > p").iter().map(|name| format!("{name} | {}", page.figure(name))).collect()
}

/// Parses a tooltip line such as `Daily total: 1,230`.
fn total(line: &str) -> Option<f64> {
    let amount = line.strip_prefix("Daily total: ").or(line.strip_prefix("Total: "))?;
    amount.replace(',', "").parse().ok()
}

/// Parses a change such as `+50% since 9 Nov` as the factor 1.5.
fn factor(change: &str) -> Option<f64> {
    let percent: f64 = change.split_once('%')?.0.replace('−', "-").parse().ok()?;
    Some(1.0 + percent / 100.0)
}

fn is_close((estimate, exact): (f64, f64)) -> bool {
    (estimate - exact).abs() <= MAX_ERROR * exact
}

#[test]
fn one_note_explains_expiry_and_mentions_only_estimates_that_are_shown() {
    let mut receiver = growing_shops(&[]);
    assert!(!receiver.page("/?period=all").text().contains("no longer stored"));
    expire(&mut receiver);

    let estimated = "Earlier totals are estimates, and figures that need those reports are left out.";
    for (url, consequence) in [
        ("/?period=all", estimated),
        // The second request comes from the cache.
        ("/?period=all", estimated),
        (SALES, estimated),
        (USERS, estimated),
        ("/fields/shop.tls?period=all", "Figures that need those reports are left out."),
        ("/?shop.tls=true", "Filters need those reports, so this page covers less than the selected period."),
    ] {
        let text = receiver.page(url).text();
        assert_contains(&text, &format!("Reports before 25 November are no longer stored. {consequence}"));
        assert_eq!(text.matches("no longer stored").count(), 1, "{url}");
    }
}

#[test]
fn columns_that_are_unknown_throughout_are_dropped() {
    let mut receiver = growing_shops(&[]);
    assert_contains(&receiver.page("/?period=all").text(), "Median on");
    assert_eq!(receiver.page(SALES).texts(".values thead th"), ["9 Nov", "21 Dec"]);
    expire(&mut receiver);

    assert_eq!(receiver.page("/?period=all").texts(".numbers thead th")[..2], ["Median", "90th percentile"]);
    assert_eq!(receiver.page(SALES).texts(".values thead th"), ["21 Dec"]);

    // Without this column, all installations would seem to match the filter.
    assert_eq!(receiver.page("/fields/shop.users?version=9").texts(".values thead th"), ["All", "Selected"]);
}

#[test]
fn public_dashboard_has_no_estimates() {
    let mut receiver = growing_shops(&["--public"]);
    expire(&mut receiver);

    for url in ["/?period=all", SALES, USERS] {
        let page = receiver.page(url);
        assert_contains(&page.text(), "no longer stored. Figures that need those reports are left out.");
        assert!(!page.tooltips().concat().to_lowercase().contains("total"), "{url}");
    }
}

/// Starts a receiver with 54 weeks of weekly reports. Its 20 shops move to the next release series every other week.
fn frequent_releases() -> TestReceiver {
    let mut lines = Vec::new();
    for week in 0..54 {
        for number in 1..=20 {
            let version = format!("1.{}.0", week / 2);
            lines.push(shop_line(number, 1 + 7 * (53 - week), &version, json!({ "tls": true })));
        }
    }
    with_lines(&fields(), &[], lines)
}

#[test]
fn releases_without_a_colour_form_labelled_bands() {
    let receiver = frequent_releases();

    for url in ["/?period=1y", "/fields/version?period=1y", "/?period=1y&shop.tls=true"] {
        let tooltips = receiver.page(url).tooltips();
        assert!(tooltips.contains(&"2 Mar 2026 1.4–1.6: 20".to_owned()), "{url}: {tooltips:#?}");
        assert!(!tooltips.concat().contains("Other"), "{url}");
    }

    // The colours suffice for 12 weeks.
    assert!(!receiver.page("/").tooltips().concat().contains('–'));
}

#[test]
fn dates_in_a_row_all_have_a_year_if_one_has() {
    let receiver = frequent_releases();

    let page = receiver.page("/fields/version?period=1y");
    assert_eq!(page.texts(".x span"), ["22 Dec 2025", "23 Mar 2026", "22 Jun 2026", "21 Sep 2026", "21 Dec 2026"]);
    assert_eq!(page.texts(".compared thead th")[..2], ["22 Dec 2025", "21 Dec 2026"]);
    assert_contains(&receiver.page("/?period=1y").text(), "on Monday, 21 December 2026");
    assert_eq!(receiver.page("/").texts(".headline .x span")[4], "21 Dec");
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
