//! The filters `_idle` and `_falling`.

use serde_json::json;

use crate::fixtures::{date, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains};

/// Starts a receiver with eight shops, whose use changed ten days ago:
///
/// | shop | orders | users | the total of sales |
/// |---|---|---|---|
/// | 1 | omitted | | omitted |
/// | 2 | 0 | | stands still |
/// | 3 | an eighth | an eighth | |
/// | 4 | half | half | |
/// | 5 | 0, except on one day | omitted | |
fn with_shops(days: u64) -> TestReceiver {
    let fields = json!([
        { "path": "shop.orders", "type": "count", "accumulates": true },
        { "path": "shop.searches", "type": "counts", "accumulates": true, "labels": ["fast", "slow"] },
        { "path": "shop.users", "type": "count", "feature": false },
        { "path": "shop.sales", "type": "count", "total": "lifetime" },
        { "path": "shop.uptime", "type": "time span" },
        { "path": "shop.mail", "type": "flag" },
    ]);

    let lines = shop_lines(1..=8, 1..=days, |number, days_ago| {
        let sales = |days_ago| 1_000 - 10 * days_ago;
        let mut shop = match (number, days_ago) {
            (1, ..=10) => json!({ "users": 80 }),
            (2, ..=10) => json!({ "orders": 0, "users": 80, "sales": sales(11) }),
            (3, ..=10) => json!({ "orders": 100, "users": 10, "sales": sales(days_ago) }),
            (4, ..=10) => json!({ "orders": 400, "users": 40, "sales": sales(days_ago) }),
            (5, ..=10) => json!({ "orders": if days_ago == 7 { 800 } else { 0 }, "sales": sales(days_ago) }),
            _ => json!({ "orders": 800, "users": 80, "sales": sales(days_ago) }),
        };
        shop["searches"] = json!({ "fast": u8::from(number > 3) });
        shop["mail"] = json!(number % 2 == 0);
        ("1.0.0", shop)
    });
    with_lines(&fields, &[], lines)
}

#[test]
fn filters_select_by_the_week_and_treat_only_an_omitted_counter_as_0() {
    let receiver = with_shops(45);

    for (filter, expected) in [
        ("_idle=shop.orders", "2"),
        ("_idle=shop.orders&shop.mail=true", "1"),
        ("_idle=shop.searches", "3"),
        ("_idle=shop.sales~increase", "1"),
        ("_idle=shop.orders&_idle=shop.sales~increase", "1"),
        ("_falling=shop.orders", "3"),
        ("_falling=shop.users", "1"),
        ("_falling=shop.sales~increase", "1"),
    ] {
        assert_eq!(receiver.page(&format!("/?{filter}")).number("Active installations"), expected, "{filter}");
    }

    let page = receiver.page("/fields/shop.orders?_idle=shop.orders&_falling=shop.users");
    assert_eq!(
        page.texts(".chip"),
        ["Shop › Orders: None in the last 7 days ✕", "Shop › Users: Falling to under half in 4 weeks ✕"]
    );

    let page = receiver.page("/fields/shop.orders?_falling=shop.users");
    assert_contains(&page.texts("#by-version").concat(), "the filter selects by a week's");

    // The first day of data is 45 days ago.
    let days = receiver.get("/api/v1/installations.json?_falling=shop.orders").json();
    let first_known = days.as_array().unwrap().iter().find(|day| !day["active"].is_null()).unwrap();
    assert_eq!(first_known["day"], date(45 - 28));

    let links = receiver.page("/fields/shop.orders?shop.mail=true");
    assert_eq!(
        links.attributes(".figures header small a", "href"),
        ["../?shop.mail=true&_idle=shop.orders", "../?shop.mail=true&_falling=shop.orders"]
    );
}

#[test]
fn falling_is_refused_and_not_offered_without_the_earlier_week() {
    let receiver = with_shops(20);

    let response = receiver.get("/?_falling=shop.orders");
    assert_eq!(response.status, 404);
    assert_contains(&response.body, "28 days earlier");

    let links = receiver.page("/fields/shop.orders");
    assert_eq!(links.attributes(".figures header small a", "href"), ["../?_idle=shop.orders"]);
}

#[test]
fn field_of_the_wrong_kind_is_refused_with_the_cause() {
    let receiver = with_shops(1);

    for (filter, cause) in [
        ("_idle=shop.users", "expected a counter"),
        ("_idle=shop.unknown", "expected a counter"),
        ("_idle=shop.sales", "such as shop.sales~increase"),
        ("_falling=shop.sales", "a lifetime total never falls"),
        ("_falling=shop.uptime", "not a time span"),
        ("_falling=shop.mail", "expected a counter or a gauge"),
    ] {
        let response = receiver.get(&format!("/?{filter}"));
        assert_eq!(response.status, 400, "{filter}");
        assert_contains(&response.body, cause);
    }
}

#[test]
fn falling_gauges_count_towards_the_eight_counters() {
    let paths: Vec<_> = (1..=9).map(|number| format!("shop.gauge{number}")).collect();
    let fields: Vec<_> = paths.iter().map(|path| json!({ "path": path, "type": "count" })).collect();
    let receiver = with_lines(&fields.into(), &[], []);

    let filter: Vec<_> = paths.iter().map(|path| format!("_falling={path}")).collect();
    assert_contains(&receiver.get(&format!("/?{}", filter.join("&"))).body, "it has 9 counters, but the limit is 8");
}
