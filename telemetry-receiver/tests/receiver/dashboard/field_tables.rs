//! The downloads of the tables on a field's page, and of tables with many fields.

use serde_json::{Value, json};

use crate::fixtures::{shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report, sheets, time};

/// Starts a receiver with 29 days of 60 installations, of which the last 13 are new.
///
/// The first 21 upgrade a week ago, which triples their sales. The next 3 roll back and change their theme, and
/// 2 more stop selling.
fn with_upgrade_and_rollback(options: &[&str]) -> TestReceiver {
    let fields = json!([
        { "path": "shop.theme", "type": "label" },
        { "path": "shop.sales", "type": "count", "accumulates": true },
        { "path": "shop.exports", "type": "counts", "accumulates": true },
        { "path": "shop.users", "type": "count" },
    ]);
    let report = |number: u128, days_ago| {
        let (version, theme, sales) = match (number, days_ago) {
            (1..=21, ..=7) => ("2.0.0", "dark", 9),
            (22..=24, 10..=12) => ("2.0.0", "=1+1", 0),
            (22..=24, 13..) => ("1.0.0", "=1+1", 0),
            (25..=26, _) => ("1.0.0", "dark", u8::from(days_ago > 10)),
            _ => ("1.0.0", "dark", 3),
        };
        let users = if number % 2 == 1 { 1234 } else { 2 };
        (version, json!({ "theme": theme, "sales": sales, "exports": { "pdf": days_ago % 2 }, "users": users }))
    };

    let lines = [shop_lines(1..=47, 1..=29, report), shop_lines(48..=60, 1..=19, report)];
    with_lines(&fields, options, lines.concat())
}

#[track_caller]
fn csv(receiver: &TestReceiver, field: &str, query: &str) -> Vec<String> {
    let response = receiver.get(&format!("/api/v1/fields/{field}.csv?{query}"));
    assert_eq!(response.status, 200, "{}", response.body);
    response.body.lines().map(str::to_owned).collect()
}

#[test]
fn distribution_download_has_the_history_under_the_filter() {
    let receiver = with_upgrade_and_rollback(&[]);
    let columns = "value,part_of,installations,installations_percent,baseline,baseline_percent,ever_used,\
                   stopped_using,stopped_using_percent";

    let releases = csv(&receiver, "version", "table=distribution");
    assert_eq!(releases[0], format!("{columns},downgraded,downgraded_percent"));
    assert_eq!(releases[1], r#""2.0",,21,35,0,0,24,3,12.5,3,12.5"#);
    assert_eq!(releases[2], r#""2.0.0","2.0",21,35,0,0,24,3,12.5,3,12.5"#);
    assert_eq!(csv(&receiver, "version", "version=2.0&table=distribution")[1], r#""2.0",,21,100,21,35,21,0,0,0,0"#);

    let themes = csv(&receiver, "shop.theme", "table=distribution");
    assert_eq!(
        themes,
        [
            &format!("{columns},no_longer_reported,no_longer_reported_percent"),
            r#""dark",,60,100,44,93.6170212766,60,0,0,0,0"#,
            r#""'=1+1",,0,0,3,6.3829787234,3,3,100,0,0"#
        ]
    );
}

#[test]
fn distribution_download_covers_the_period() {
    let version = |days_ago| if days_ago == 43 { "2.0.0" } else { "1.0.0" };
    let lines = shop_lines(1..=3, (1..=57).step_by(7), |_, days_ago| (version(days_ago), json!({})));
    let receiver = with_lines(&json!([]), &[], lines);

    assert_eq!(csv(&receiver, "version", "period=90d&table=distribution")[1], r#""2.0",,0,0,0,0,3,3,100,3,100"#);
    assert_eq!(csv(&receiver, "version", "period=30d&table=distribution")[1], r#""1.0",,3,100,3,100,3,0,0,0,0"#);
}

#[test]
fn counter_downloads_cover_the_week_like_its_page() {
    let receiver = with_upgrade_and_rollback(&[]);

    let sales = csv(&receiver, "shop.sales", "table=distribution");
    assert_eq!(sales[1], r#""Any",,58,96.6666666667,44,93.6170212766,60,2,3.33333333333"#);
    assert_eq!(sales[2], r#""Over 4",,21,35,0,0,21,,"#);

    let exports = receiver.get("/api/v1/fields/shop.exports.json?table=distribution").json();
    assert_eq!(exports[0]["daily_total"], 34.2857142857);
}

#[test]
fn other_tables_are_downloaded_unrounded_and_leave_unknown_numbers_empty() {
    let receiver = with_upgrade_and_rollback(&[]);

    let by_version = [
        "version,installations,after_upgrading_percent,without_upgrading_percent,average,days_with_any,\
         days_with_any_percent,group,group_after_upgrading_percent,others_after_upgrading_percent,fixed_in,highlighted,\
         group_installations",
        r#""2.0.0",24,200,0.356087801284,8.59090909091,126,95.4545454545,,,,,true,"#,
        r#""1.0.0",60,,,2.80158159597,1323,95.1114306254,,,,,false,"#,
    ];
    assert_eq!(csv(&receiver, "shop.sales", "table=by-version"), by_version);

    let retention = [
        "value,new,week_1,week_1_percent,week_1_of,week_4,week_4_percent,week_4_of,week_8,week_8_percent,week_8_of",
        r#""dark",13,13,100,13,,,,,,"#,
    ];
    assert_eq!(csv(&receiver, "shop.theme", "table=retention"), retention);

    let by_release = |field| csv(&receiver, field, "table=by-release");
    assert_eq!(
        by_release("shop.users")[..2],
        ["release,installations,median,p90,reported_by", r#""2.0",21,1248,1248,21"#]
    );
    assert_eq!(
        by_release("shop.theme")[..2],
        ["release,installations,value,using,using_percent,reported_by", r#""2.0",21,"dark",21,100,21"#]
    );
}

#[test]
fn by_release_shows_how_many_report_the_field() {
    let fields = json!([{ "path": "shop.cache", "type": "label" }, { "path": "shop.tls", "type": "flag" }]);
    let lines = shop_lines(1..=104, [1], |number, _| {
        let shop = if (21..=61).contains(&number) { json!({}) } else { json!({ "cache": "redis", "tls": true }) };
        (if number <= 60 { "2.0.0" } else { "1.0.0" }, shop)
    });

    let private = with_lines(&fields, &[], lines.clone());
    assert_eq!(private.page("/fields/shop.cache").row("By release", "redis"), "100% of 20 | 100% of 43");
    assert_eq!(private.page("/fields/shop.tls").row("By release", "2.0"), "20 100% | 20 | 60");
    assert_eq!(csv(&private, "shop.cache", "table=by-release")[1], r#""2.0",60,"redis",20,100,20"#);

    // Nothing may reveal the one installation on 1.0 that omits the field.
    let public = with_lines(&fields, &["--public"], lines);
    assert_eq!(public.page("/fields/shop.cache").row("By release", "redis"), "100% of 20 | 100%");
}

#[test]
fn public_downloads_have_only_the_numbers_of_the_page() {
    let receiver = with_upgrade_and_rollback(&["--public"]);

    assert_eq!(
        csv(&receiver, "version", "table=distribution")[1],
        r#""2.0",,20,40,0,0,20,fewer than 10,,fewer than 10,"#
    );
    assert_eq!(csv(&receiver, "shop.theme", "table=distribution")[1..], [r#""dark",,60,100,40,90,,,,,"#]);
    assert_eq!(csv(&receiver, "shop.theme", "table=retention")[1], r#""dark",10,10,,10,,,,,,"#);
    assert_eq!(csv(&receiver, "shop.theme", "table=by-release")[1], r#""2.0",20,"dark",,100,20"#);
    assert_eq!(csv(&receiver, "shop.users", "table=by-release")[1], r#""2.0",20,1200,,20"#);
    assert_eq!(csv(&receiver, "shop.sales", "table=by-release")[2], r#""1.0",40,40,90,40"#);

    assert_eq!(receiver.get("/api/v1/fields/shop.sales.csv?table=by-version").status, 404);
    assert_eq!(receiver.page("/fields/shop.sales").texts(".menu th"), ["Sales by day", "Distribution", "By release"]);
}

#[test]
fn menu_and_excel_file_offer_each_table_of_the_page() {
    let receiver = with_upgrade_and_rollback(&[]);

    let page = receiver.page("/fields/shop.users?period=30d&shop.theme=dark");
    assert_eq!(page.texts(".menu th"), ["Users by day", "By version", "Distribution", "Retention", "By release"]);
    let link = page.attributes(".menu a", "href")[3];
    assert_eq!(link, "../api/v1/fields/shop.users.csv?period=30d&shop.theme=dark&table=by-version");

    let first_cells = |file: &str| {
        let sheets = sheets(&receiver.get(&format!("/api/v1/{file}")).bytes);
        sheets.iter().map(|sheet| sheet[0][0].clone()).collect::<Vec<_>>()
    };
    assert_eq!(first_cells("fields/shop.theme.xlsx"), ["day", "Shop › Theme", "value", "value", "release"]);
    assert_eq!(first_cells("fields/shop.theme.xlsx?table=by-release"), ["release"]);

    let distribution = sheets(&receiver.get("/api/v1/releases.xlsx").bytes).swap_remove(2);
    assert_eq!(distribution[0][9], "downgraded");
}

#[test]
fn excel_file_has_the_tables_of_a_page_without_a_chart() {
    let lines = shop_lines(1..=10, 1..=20, |number, days_ago| match (number, days_ago) {
        (1..=5, ..=5) => ("2.0.0", json!({})),
        _ => ("1.0.0", json!({ "theme": "=1+1" })),
    });
    let receiver = with_lines(&json!([{ "path": "shop.theme", "type": "label" }]), &[], lines);

    let sheets = sheets(&receiver.get("/api/v1/fields/shop.theme.xlsx?version=2.0").bytes);

    assert_eq!([&sheets[1][0][0], &sheets[1][1][0]], ["value", "=1+1"]);
}

#[test]
fn wrong_table_is_explained_and_a_field_called_table_still_filters() {
    let lines = shop_lines(1..=3, [1], |_, _| ("1.0.0", json!({})));
    let receiver = with_lines(&json!([]), &[], lines.clone());
    for (url, status, error) in [
        (
            "fields/version.csv?table=history",
            400,
            "expected events, shares, by-version, distribution, retention, by-release or weeks",
        ),
        ("fields/version.csv?table=retention", 404, "has no “Retention” (its tables: distribution)"),
        ("flags.csv?table=distribution", 400, "only the downloads of fields, releases and departures have tables"),
    ] {
        let response = receiver.get(&format!("/api/v1/{url}"));
        assert_eq!(response.status, status, "{url}");
        assert_contains(&response.body, error);
    }

    let receiver = with_lines(&json!([{ "path": "table", "type": "label" }]), &[], lines);
    assert_eq!(csv(&receiver, "version", "table=history").len(), 1);
    assert_eq!(csv(&receiver, "version", "table=distribution")[1], r#""1.0",,3,100,,,,,,,"#);
}

#[test]
fn daily_buckets_are_in_numeric_order() {
    let rows = with_upgrade_and_rollback(&[]).table("fields/shop.users");

    assert_eq!([&rows[0]["value"], &rows[1]["value"]], ["2", "1025 to 2048"]);
}

/// Creates the report of one installation for each of the last `days` days.
fn daily_lines(days: u64, shop: &Value) -> Vec<Value> {
    let mut report = report(1, 1, "1.0.0");
    report["shop"] = shop.clone();
    (1..=days).map(|days_ago| exported(&report, days_ago, days_ago.into())).collect()
}

#[test]
fn batches_yield_each_field_and_day_once_and_in_order() {
    let names: Vec<_> = (10..40).map(|number| format!("count{number}")).collect();
    let fields: Value = names.iter().map(|name| json!({ "path": format!("shop.{name}"), "type": "count" })).collect();
    let shop: Value = names.iter().map(|name| (name.clone(), 1)).collect();
    let receiver = with_lines(&fields, &[], daily_lines(61, &shop));

    let mut expected = Vec::new();
    for name in &names {
        expected.extend((1..=61).rev().map(|days_ago| format!("{},\"shop.{name}\"", &time(days_ago)[..10])));
    }

    for filter in ["", "shop.count10=1"] {
        let csv = receiver.get(&format!("/api/v1/numbers.csv?{filter}")).body;
        let rows: Vec<_> = csv.lines().filter(|row| row.contains("shop.")).map(|row| &row[..25]).collect();
        assert_eq!(rows, expected, "{filter}");
    }
}

#[test]
fn excel_file_shortens_a_list_of_unused_labels_that_exceeds_a_cell() {
    let labels: Vec<_> = (100..1000).map(|number| format!("größere-erweiterung-für-den-laden-{number}")).collect();
    let fields = json!([{ "path": "shop.plugin", "type": "label", "labels": labels }]);
    let receiver = with_lines(&fields, &[], daily_lines(31, &json!({ "plugin": labels[0] })));

    let file = receiver.get("/api/v1/unused.xlsx");

    assert_eq!(file.status, 200, "{}", file.body);
    let rows = sheets(&file.bytes).swap_remove(0);
    let cell = &rows.iter().find(|row| row[0] == "shop.plugin").unwrap()[2];
    assert!(cell.starts_with(&labels[1]), "{cell}");
    assert!(cell.ends_with("… (shortened to fit an Excel cell; CSV has no such limit)"), "{cell}");
    assert!(receiver.get("/api/v1/unused.csv").body.contains(&labels[1..].join(", ")));
}
