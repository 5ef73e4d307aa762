//! Field pages and their Excel downloads.

use std::collections::BTreeSet;
use std::io::{self, Cursor};

use serde_json::{Value, json};
use telemetry_testkit::{DashboardPage, wait_until};
use zip::ZipArchive;

use crate::fixtures::recount::{Recount, Snapshot};
use crate::fixtures::{expire, shop_line, shop_lines, with_fleet, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, fleet, report, sheets};

#[test]
fn field_page_and_excel_download_match_an_independent_recount() {
    let (receiver, lines) = with_fleet(&fleet(50, 15), &[]);
    let recount = Recount::new(&lines);
    let days = [7, 14].map(|day| recount.active.values().nth(day).unwrap());

    for (filter, accepts) in [
        ("", (|_| true) as fn(&&Snapshot) -> bool),
        ("environment.isKubernetes=false&vs=start", |state| !state.is_kubernetes),
    ] {
        let page = receiver.page(&format!("/fields/environment.os?{filter}"));
        let sheets = sheets(&receiver.get(&format!("/api/v1/fields/environment.os.xlsx?{filter}")).bytes);

        for system in ["Debian 12", "Ubuntu 22.04", "Ubuntu 24.04"] {
            let counts = days.map(|day| day.values().filter(accepts).filter(|state| state.system == system).count());
            assert_eq!(page.counts("Distribution", system)[..2], counts, "{filter} {system}");

            let row = sheets[1].iter().find(|row| row[0] == system).unwrap();
            assert_eq!([row[1].parse(), row[3].parse()], counts.map(Ok), "{filter} {system}");
        }
    }
}

#[test]
fn excel_chart_has_few_dates_and_shows_years_if_the_page_does() {
    let weekly = shop_lines(1..=3, (1..=750).step_by(7), |_, _| ("1.0.0", json!({})));
    let receiver = with_lines(&json!([]), &[], weekly);

    for (period, date_format, days_between_dates, last_day) in [
        ("30d", "d mmm", 4..=7, "21 Dec"),
        ("1y", "d mmm yyyy", 52..=91, "21 Dec 2026"),
        ("all", "d mmm yyyy", 107..=187, "21 Dec 2026"),
    ] {
        let file = receiver.get(&format!("/api/v1/fields/environment.os.xlsx?period={period}")).bytes;
        let mut archive = ZipArchive::new(Cursor::new(&file)).unwrap();
        let mut part = |name| io::read_to_string(archive.by_name(name).unwrap()).unwrap();
        let chart = part("xl/charts/chart1.xml");
        let value_after = |start| chart.split_once(start).unwrap().1.split('"').next().unwrap();

        assert_contains(&chart, &format!(r#"<c:numFmt formatCode="{date_format}""#));
        assert!(days_between_dates.contains(&value_after(r#"<c:majorUnit val=""#).parse::<u32>().unwrap()), "{period}");
        assert_contains(&part("xl/sharedStrings.xml"), &format!("<t>{last_day}</t>"));
    }
}

#[test]
fn excel_chart_title_that_looks_like_a_reference_stays_text() {
    for title in ["Wow!A1", "=Sales[EU]"] {
        let fields = json!([{ "path": "shop.open", "type": "flag", "title": title }]);
        let receiver = with_lines(&fields, &[], shop_lines(1..=3, [1], |_, _| ("1.0.0", json!({ "open": true }))));

        let file = receiver.get("/api/v1/fields/shop.open.xlsx").bytes;

        let mut archive = ZipArchive::new(Cursor::new(file)).unwrap();
        let chart = io::read_to_string(archive.by_name("xl/charts/chart1.xml").unwrap()).unwrap();
        assert_contains(&chart, &format!("<c:v>{title}</c:v>"));
    }
}

#[test]
fn excel_axis_title_that_looks_like_a_reference_stays_text() {
    let fields = json!([
        { "path": "shop.uploads", "type": "count", "accumulates": true, "title": "Uploads!S3" },
        { "path": "shop.files", "type": "count", "accumulates": true, "per": "shop.uploads" },
    ]);
    let lines = shop_lines(1..=3, 1..=2, |_, _| ("1.0.0", json!({ "uploads": 10, "files": 500 })));

    let response = with_lines(&fields, &[], lines).get("/api/v1/fields/shop.files.xlsx");
    assert_eq!(response.status, 200, "{}", response.body);

    let mut archive = ZipArchive::new(Cursor::new(response.bytes)).unwrap();
    let chart = io::read_to_string(archive.by_name("xl/charts/chart2.xml").unwrap()).unwrap();
    assert_contains(&chart.to_lowercase(), "uploads!s3");
}

#[test]
fn excel_chart_names_its_unit() {
    let fields = json!([
        { "path": "shop.sent", "type": "count", "accumulates": true, "unit": "MB" },
        { "path": "shop.busy", "type": "count", "accumulates": true, "unit": "ms" },
        { "path": "shop.memory", "type": "count", "unit": "MB" },
    ]);
    let lines = shop_lines(1..=3, [1], |_, _| ("1.0.0", json!({ "sent": 5, "busy": 5, "memory": 5 })));
    let receiver = with_lines(&fields, &[], lines);

    for (table, axis_title) in [
        ("fields/shop.sent", "Daily total (MiB)"),
        ("fields/shop.busy", "Daily total (ms)"),
        ("fields/shop.memory", "Number of installations"),
        ("releases", "Number of installations"),
    ] {
        let file = receiver.get(&format!("/api/v1/{table}.xlsx")).bytes;
        let mut archive = ZipArchive::new(Cursor::new(&file)).unwrap();
        let chart = io::read_to_string(archive.by_name("xl/charts/chart1.xml").unwrap()).unwrap();

        assert_contains(&chart, &format!("<a:t>{axis_title}</a:t>"));
    }
}

#[test]
fn filter_without_matches_produces_an_empty_workbook() {
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 1, 1)]);

    for table in ["releases", "fields/version", "fields/environment.os", "fields/environment.coreCount", "flags"] {
        for filter in ["version=9.9", "environment.os=Windows"] {
            let response = receiver.get(&format!("/api/v1/{table}.xlsx?{filter}"));
            assert_eq!(response.status, 200, "{table} {filter}: {}", response.body);

            let rows: Vec<_> = sheets(&response.bytes).iter().map(Vec::len).collect();
            assert_eq!(rows, [1], "{table} {filter} has more than the names of the columns");
        }
    }
}

/// 21 installations report 7 sales a day, and one 700. Ten upgrade and then report 14. One day has no reports.
#[test]
fn counter_page_shows_daily_totals_and_per_version_averages() {
    let lines = shop_lines(1..=22, (1..=15).filter(|days_ago| *days_ago != 8), |number, days_ago| {
        let (version, sales) = match number {
            22 => ("1.0.0", 700),
            1..=10 if days_ago <= 3 => ("2.0.0", 14),
            _ => ("1.0.0", 7),
        };
        (version, json!({ "sales": sales }))
    });
    let receiver = with_lines(&json!([{ "path": "shop.sales", "type": "count", "accumulates": true }]), &[], lines);
    let page = receiver.page("/fields/shop.sales");

    assert_eq!(page.number("Daily total"), "878");
    assert_eq!(page.rows("By version"), ["2.0.0 | – | – | 14 | 100% | 10", "1.0.0 | – | – | 6.4 | 100% | 22"]);
    assert!(!page.text().contains("None in the last 7 days"), "everybody has sales in the last week");

    let days = page.tooltips();
    assert_eq!(days[0], "14 Dec No reports received", "a day without reports is a gap, and no 0");
    assert_eq!(days[1], "15 Dec Daily total: 848 Without 1 outlier: 147");
}

#[test]
fn gauge_chart_includes_its_largest_bucket() {
    let limits = [-1, 0, 1, 2, 4, 8, 16, 32];
    let lines = shop_lines(1..=45, [15, 8, 1], |number, _| {
        ("1.0.0", json!({ "limit": limits.get(number as usize - 1).unwrap_or(&1000) }))
    });
    let receiver = with_lines(&json!([{ "path": "shop.limit", "type": "integer" }]), &[], lines);

    let tooltips = receiver.page("/fields/shop.limit").tooltips();

    assert_contains(&tooltips.join("\n"), "1,024: 37");
}

#[test]
fn operating_system_is_shown_with_its_version() {
    let fields = json!([{ "path": "shop.os", "type": "label" }, { "path": "shop.osVersion", "type": "version" }]);
    let shop = |os: &str, version: Option<&str>| json!({ "os": os, "osVersion": version });
    let mut lines: Vec<_> =
        [shop("Debian", Some("12")), shop("Debian", Some("12")), shop("Debian", None), shop("Windows", None)]
            .into_iter()
            .zip(1..)
            .map(|(shop, number)| shop_line(number, 1, "1.0.0", shop))
            .collect();

    // This cluster's nodes run different operating systems.
    for (node, shop) in [(10, shop("Debian", Some("11"))), (11, shop("Ubuntu", Some("24.04")))] {
        let mut report = report(9, node, "1.0.0");
        report["shop"] = shop;
        lines.push(exported(&report, 1, node));
    }
    let receiver = with_lines(&fields, &[], lines);

    let page = receiver.page("/fields/shop.os");
    assert_eq!(
        page.rows("Distribution"),
        ["Debian 12 | 2 of 5", "Debian | 2 of 5", "Ubuntu | 1 of 5", "Windows | 1 of 5"]
    );
    receiver.check_links(&page, 3);
}

/// Starts a receiver with one installation for each pair of an operating system and its version.
fn with_systems(fields: &Value, systems: &[(&str, &str)]) -> TestReceiver {
    let lines = systems.iter().zip(1..).map(|((os, version), number)| {
        let mut report = report(number, number, "26.1.0");
        report["environment"] = json!({ "os": os, "osVersion": version });
        exported(&report, 1, number)
    });
    with_lines(fields, &[], lines)
}

#[test]
fn unnamed_windows_build_does_not_count_the_named_ones_twice() {
    let systems = [("Windows", "10.0.14393"), ("Windows", "10.0.17763"), ("Windows", "10.0.20348")];
    let receiver = with_systems(&json!([]), &systems);

    let page = receiver.page("/fields/environment.os");
    assert_eq!(page.rows("Distribution"), ["Windows 2022 | 1 of 3", "Windows 2019 | 1 of 3", "Windows | 1 of 3"]);
    receiver.check_links(&page, 2);

    // The version's own page has one row for the series, with the builds as its sub-rows.
    let rows = receiver.page("/fields/environment.osVersion").rows("Distribution");
    assert_eq!(rows, ["10.0 | 3 of 3", "2022 | 1 of 3", "2019 | 1 of 3", "10.0.14393 | 1 of 3"]);
}

#[test]
fn red_hat_10_0_keeps_its_row_beside_windows() {
    let receiver = with_systems(&json!([]), &[("Red Hat Enterprise Linux", "10.0"), ("Windows", "10.0.20348")]);
    let rows = |url| receiver.page(url).rows("Distribution");

    assert_eq!(rows("/fields/environment.os"), ["Red Hat 10.0 | 1 of 2", "Windows 2022 | 1 of 2"]);
    assert_eq!(rows("/fields/environment.osVersion"), ["2022 | 1 of 2", "10.0 | 1 of 2"]);
}

#[test]
fn named_series_keeps_its_patch_versions() {
    let fields = json!([{ "path": "environment.osVersion", "type": "version", "names": { "22.04": "Jammy" } }]);
    let receiver = with_systems(&fields, &[("Ubuntu", "22.04"), ("Ubuntu", "22.04.3")]);

    assert_eq!(receiver.page("/fields/environment.os").rows("Distribution"), ["Ubuntu 22.04 | 2 of 2"]);
}

#[test]
fn windows_build_26100_is_named_for_both_of_its_products() {
    let receiver = with_systems(&json!([]), &[("Windows", "10.0.26100")]);

    assert_eq!(receiver.page("/fields/environment.os").rows("Distribution"), ["Windows 2025 or 11 | 1 of 1"]);
}

/// These field names clash with URL syntax, routes or reserved query parameters.
#[test]
fn links_work_for_reserved_and_special_character_field_names() {
    let names = [
        "languages.C#", "period", "flags", "installations", "utm_source", "a/b", "100%", "field.x", "vs", "_", "_new",
        "_left", "a:b",
    ];
    let kind = |index: usize| ["label", "flag", "count"][index % 3];
    let fields: Value =
        names.iter().enumerate().map(|(index, name)| json!({ "path": name, "type": kind(index) })).collect();

    // Vary the values over time, so that the pages include "stopped using" links.
    let mut lines = Vec::new();
    for days_ago in [15, 8, 1] {
        for number in 1..=6 {
            let variant = number + u128::from(days_ago);
            let mut report = report(number, number, "1.0.0");
            for (index, name) in names.iter().enumerate() {
                report[name] = match kind(index) {
                    "label" => json!(if variant % 2 == 0 { "a&b" } else { "#:" }),
                    "flag" => json!(variant % 2 == 0),
                    _ => json!(variant % 2),
                };
            }
            lines.push(exported(&report, days_ago, number << 8 | u128::from(days_ago)));
        }
    }
    let receiver = with_lines(&fields, &[], lines);

    let urls = |page: &DashboardPage| page.links().into_iter().map(|link| link.url).collect::<BTreeSet<_>>();
    let mut all = urls(&receiver.page("/"));
    let field_urls: Vec<_> = all.iter().filter(|url| url.starts_with("/fields/")).cloned().collect();
    // The four extra fields are the version, the OS, the core count and the report count.
    assert_eq!(field_urls.len(), names.len() + 4, "{field_urls:#?}");

    for url in field_urls {
        let page = receiver.page(&url);
        receiver.check_links(&page, 1);
        all.extend(urls(&page).into_iter().filter(|url| !url.contains("period=") || !url.starts_with("/fields/")));
    }
    for url in all {
        assert_eq!(receiver.get(&url).status, 200, "{url}");
    }
}

#[test]
fn dropped_fields_notice_counts_only_affected_reports() {
    let receiver = TestReceiver::start();
    for extra in [json!({}), json!({ "unknown": 1, "other": 2 }), json!({})] {
        let mut report = report(1, 1, "26.1.0");
        report["extra"] = extra;
        assert_eq!(receiver.post(&[], &report).status, 202);
    }

    wait_until(|| receiver.page("/").text().contains(" 1 report on the last day had fields "));
}

#[test]
fn tab_title_names_the_field_and_the_filter() {
    let receiver = with_lines(&json!([]), &[], [shop_line(1, 1, "1.0.0", json!({}))]);

    let page = receiver.page("/fields/environment.os?version=1.0");

    assert_eq!(page.texts("head title"), ["Operating system – Release: 1.0 – Usage"]);
}

#[test]
fn each_date_on_the_axis_is_in_the_place_of_its_day() {
    let receiver = with_lines(&json!([]), &[], (1..=15).map(|days_ago| shop_line(1, days_ago, "1.0.0", json!({}))));

    let axis = receiver.page("/fields/environment.os").texts(".x > *");

    assert_eq!(axis, ["14 Dec", "15 Dec", "", "17 Dec", "", "19 Dec", "", "21 Dec"]);
}

#[test]
fn only_a_truncated_table_points_to_the_download() {
    let has_pointer = |labels| {
        let lines = shop_lines(1..=labels, [1], |number, _| ("1.0.0", json!({ "theme": format!("t{number}") })));
        let receiver = with_lines(&json!([{ "path": "shop.theme", "type": "label" }]), &[], lines);
        receiver.page("/fields/shop.theme").text().contains("To see all values")
    };

    assert!(has_pointer(100));
    assert!(!has_pointer(50));
}

#[test]
fn small_cohorts_are_tinted_only_on_a_private_dashboard() {
    let darkest_cells = |options| {
        let shop = |_, _| ("1.0.0", json!({}));
        let lines = [shop_lines(1..=1, 1..=29, shop), shop_lines(2..=11, 1..=18, shop)].concat();
        with_lines(&json!([]), options, lines).page("/").texts(".stays .t5")
    };

    assert_eq!(darkest_cells(&[]), ["10 of 10"]);
    assert_eq!(darkest_cells(&["--public"]), [""; 0]);
}

#[test]
fn retention_covers_the_new_installations_of_the_period() {
    // Three become active on the day on which the 4 weeks start, and leave. Two follow a day later, and stay.
    let shop = |_, _| ("1.0.0", json!({ "mode": "plain" }));
    let lines = [shop_lines(1..=1, 1..=45, shop), shop_lines(2..=4, 29..=30, shop), shop_lines(5..=6, 1..=29, shop)];
    let receiver = with_lines(&json!([{ "path": "shop.mode", "type": "label" }]), &[], lines.concat());

    for (field, row) in [("shop.mode", "plain"), ("version", "1.0")] {
        let four_weeks = receiver.page(&format!("/fields/{field}?period=30d"));
        assert_eq!(four_weeks.row("Retention", row), "2 | 2 of 2");
        assert_contains(&four_weeks.text(), "on their first active day, since 23 November");

        assert_eq!(receiver.page(&format!("/fields/{field}?period=all")).row("Retention", row), "5 | 2 of 5");
    }
}

#[test]
fn retention_groups_by_the_value_on_the_first_active_day() {
    let shop = |_, days_ago| ("1.0.0", json!({ "mode": if days_ago == 16 { "setup" } else { "ready" } }));
    let lines = [shop_lines(1..=1, 1..=25, shop), shop_lines(2..=3, 1..=16, shop)];
    let receiver = with_lines(&json!([{ "path": "shop.mode", "type": "label" }]), &[], lines.concat());

    let page = receiver.page("/fields/shop.mode");
    assert_eq!(page.rows("Retention"), ["ready | 2 | 2 of 2"]);
    assert_contains(&page.text(), "New installations by value on their first active day");
}

#[test]
fn releases_page_keeps_rows_with_downgrades_visible() {
    let newer = ["3.0.0", "3.1.0", "3.2.0", "3.3.0", "3.4.0", "3.5.0", "3.6.0", "3.7.0", "3.8.0", "3.9.0"];
    let patches = ["4.0.2", "4.0.3", "4.0.4", "4.0.5", "4.0.6", "4.0.7", "4.0.8", "4.0.9", "4.0.10", "4.0.11"];
    let lines = shop_lines(1..=42, [29, 22, 15, 8, 1], |number, days_ago| {
        let version = match (number, days_ago) {
            (1..=20, _) => newer[number as usize % 10],
            (21..=40, _) => patches[number as usize % 10],
            (41, 15) => "2.0.0",
            (42, 15) => "4.0.1",
            _ => "1.0.0",
        };
        (version, json!({}))
    });
    let page = with_lines(&json!([]), &[], lines).page("/fields/version");

    let visible = page.texts("article > table.history tbody th");
    for version in ["2.0", "4.0.1"] {
        assert!(visible.iter().any(|name| name == version), "{version}: {visible:?}");
    }
}

#[test]
fn inverted_yes_is_named_no_only_for_a_flag() {
    let fields = json!([{ "path": "shop.mode", "type": "label" }, { "path": "shop.sso", "type": "flag" }]);
    let modes = ["Yes", "No", "Auto"];
    let lines =
        shop_lines(1..=3, [1], |number, _| ("1.0.0", json!({ "mode": modes[number as usize - 1], "sso": number > 1 })));
    let receiver = with_lines(&fields, &[], lines);
    let title = |url| receiver.page(url).texts("head title").concat();

    assert_contains(&title("/?_not=shop.mode:Yes"), ": not Yes");
    assert_contains(&title("/?_not=shop.mode:No"), ": not No");
    assert_contains(&title("/?_not=shop.sso:true"), ": No");
}

#[test]
fn chart_with_expired_days_shows_systems_without_versions() {
    let fields = json!([{ "path": "shop.os", "type": "label" }, { "path": "shop.osVersion", "type": "version" }]);
    let lines = shop_lines(1..=6, 1..=30, |number, _| match number {
        1..=3 => ("1.0.0", json!({ "os": "Debian", "osVersion": "12" })),
        4 => ("1.0.0", json!({ "os": "Debian", "osVersion": "13" })),
        _ => ("1.0.0", json!({ "os": "Ubuntu", "osVersion": "24.04" })),
    });
    let mut receiver = with_lines(&fields, &[], lines);
    expire(&mut receiver, 10);

    let page = receiver.page("/fields/shop.os");
    assert_eq!(page.tooltips().len(), 22);
    for tooltip in page.tooltips() {
        assert_contains(&tooltip, "Debian: 4");
        assert_contains(&tooltip, "Ubuntu: 2");
    }
    assert_eq!(page.counts("Distribution", "Debian 12"), [3]);

    // A filtered chart starts after the expired days.
    assert_contains(&receiver.page("/fields/shop.os?version=1.0").tooltips()[0], "Debian 12: 3");
}

#[test]
fn expired_day_has_no_shares_of_labels_that_overlap() {
    let fields = json!([
        { "path": "shop.role", "type": "label" },
        { "path": "shop.command", "type": "label", "accumulates": true },
        { "path": "shop.plan", "type": "label" },
        { "path": "shop.plugins", "type": "labels" },
    ]);

    // Only the plan and the plugins change. Shops 1 to 20 are clusters that run two commands, and 51 to 60 send nothing.
    let commands = ["build", "check", "deploy", "run", "test"];
    let mut lines = Vec::new();
    for days_ago in 1..=30 {
        let plan = if days_ago > 10 { "free" } else { "paid" };
        for number in 1..=60 {
            let command = |offset| commands[(number as usize + offset) % commands.len()];
            let shops = match number {
                1..=20 => vec![
                    (number, json!({ "role": "primary", "command": command(0), "plan": plan })),
                    (number, json!({ "role": "primary", "command": command(1), "plan": plan })),
                    (number + 100, json!({ "role": "replica", "plan": plan })),
                ],
                21..=50 => vec![(number, json!({ "command": command(0), "plan": plan, "plugins": ["mail", plan] }))],
                _ => vec![(number, json!({}))],
            };
            for (node, shop) in shops {
                let mut report = report(number, node, "1.0.0");
                report["shop"] = shop;
                lines.push(exported(&report, days_ago, lines.len() as u128 + 1));
            }
        }
    }
    let mut receiver = with_lines(&fields, &[], lines);
    expire(&mut receiver, 10);

    let changes = receiver.page("/").rows("Largest changes since 30 November");
    assert_eq!(changes.len(), 2, "{changes:?}");
    assert_contains(&changes[0], "Plan");
    assert_contains(&changes[1], "Plugins");

    let page = receiver.page("/fields/shop.role");
    assert_eq!(page.row("Distribution", "replica"), "20 100%");
    assert!(!page.figure("Reported by").contains("Nov"));
    assert_contains(&page.tooltips()[0], "replica: 20");
}

#[test]
fn expired_day_keeps_the_shares_of_labels_that_all_installations_reported() {
    let fields = ["shop.role", "shop.plan", "shop.zone"].map(|path| json!({ "path": path, "type": "label" }));

    // All 30 shops are clusters, and shop 1 has one node left on the old plan. At first, only 20 reported their zones.
    let mut lines = Vec::new();
    for days_ago in 1..=30 {
        for number in 1..=30 {
            for (node, role, zone) in [(number, "primary", "east"), (number + 100, "replica", "west")] {
                let plan = if days_ago > 10 || node == 101 { "free" } else { "paid" };
                let mut report = report(number, node, "1.0.0");
                report["shop"] = json!({ "role": role, "plan": plan });
                if days_ago <= 10 || number <= 20 {
                    report["shop"]["zone"] = json!(zone);
                }
                lines.push(exported(&report, days_ago, lines.len() as u128 + 1));
            }
        }
    }
    let mut receiver = with_lines(&json!(fields), &[], lines);
    expire(&mut receiver, 10);

    assert_eq!(receiver.page("/fields/shop.role").row("Distribution", "replica"), "30 100% | 30 100%");
    assert_eq!(receiver.page("/fields/shop.zone").row("Distribution", "west"), "30 100%");

    let changes = receiver.page("/").rows("Largest changes since 30 November");
    assert_eq!(changes, ["Shop › Plan: paid | 0 | 30 100%", "Shop › Plan: free | 30 100% | 1 3%"]);
}

#[test]
fn counter_without_zeros_is_compared_with_the_first_week() {
    let fields = json!([{ "path": "shop.exports", "type": "count", "accumulates": true }]);
    let lines = shop_lines(1..=20, 1..=30, |number, days_ago| {
        let has_exported = number <= 14 && number % 7 == u128::from(days_ago % 7);
        ("1.0.0", if has_exported { json!({ "exports": 3 }) } else { json!({}) })
    });
    let receiver = with_lines(&fields, &[], lines);

    assert_contains(&receiver.page("/fields/shop.exports").figure("Reported by"), "14 of 20 on 30 Nov");
    assert!(!receiver.page("/fields/shop.exports?version=1.0").figure("Reported by").contains("Nov"));
}

#[test]
fn retention_includes_first_values_that_no_installation_has_now() {
    let fields = json!([{ "path": "shop.projects", "type": "count", "feature": false }]);
    let projects = |count: u64| ("1.0.0", json!({ "projects": count }));
    let mut lines = shop_lines(1..=2, 1..=30, |_, _| projects(10));
    lines.extend(shop_lines(3..=8, 19..=20, |number, _| projects([0, 0, 1, 3, 10, 500][number as usize - 3])));
    let page = with_lines(&fields, &[], lines).page("/fields/shop.projects");

    let rows = page.rows("Retention");
    let newcomers: Vec<_> = rows.iter().map(|row| row.rsplit_once(" | ").unwrap().0).collect();
    assert_eq!(newcomers, ["0 | 2", "1 to 4 | 2", "9 to 16 | 1", "257 to 512 | 1"]);
    assert_eq!(page.rows("Distribution").len(), 1);
}
