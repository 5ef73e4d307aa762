//! The dashboard's main features and downloads.

use std::collections::HashSet;

use base64::prelude::{BASE64_STANDARD, Engine};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use telemetry_testkit::{DashboardPage, http, wait_until};

use crate::fixtures::{shop_line, shop_lines, with_fleet, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, fleet, report, time};

/// Starts a receiver with 30 weekly reporters. Two weeks ago, three left, six joined and 12 switched storage.
fn weekly_shops() -> TestReceiver {
    let fields = json!([
        { "path": "shop.storage", "type": "label" },
        { "path": "shop.backups", "type": "count" },
        { "path": "shop.users", "type": "count", "size": true },
        { "path": "shop.sales", "type": "count", "accumulates": true },
    ]);

    let mut lines = Vec::new();
    for days_ago in [29, 22, 15, 8, 1] {
        let installations =
            if days_ago >= 15 { (1..=30).collect() } else { (1..=27).chain(31..=36).collect::<Vec<_>>() };
        for number in installations {
            let version = if days_ago == 1 && number <= 10 { "2.0.1" } else { "1.0.0" };
            let shop = json!({
                "storage": if days_ago <= 8 && number <= 12 { "s3" } else { "disk" },
                "backups": if number <= 9 { 2 } else { 0 },
                "users": number,
                "sales": if number == 1 { 700 } else { 7 },
            });
            lines.push(shop_line(number, days_ago, version, shop));
        }
    }
    with_lines(&fields, &[], lines)
}

#[test]
fn overview_compares_the_last_day_with_the_period_start() {
    let receiver = weekly_shops();
    let page = receiver.page("/");

    assert_eq!(page.figure("Active installations on Monday"), "33 | +10% | since 30 Nov");
    assert_eq!(
        ["Active on 30 November", "New", "Returned", "Gone"].map(|name| page.number(name)),
        ["30", "+6", "0", "−3"]
    );
    assert_eq!(
        page.rows("Largest changes since 30 November"),
        ["Shop › Storage: s3 | 0 | 12 36%", "Release: 2.0 | 0 | 10 30%"]
    );
    assert_eq!(page.rows("Releases"), ["2.0 | 10 30% | 33 100%", "1.0 | 23 70% | 23 70%"]);
    assert_eq!(
        page.rows("Shop"),
        [
            "Backups (1 or more) | 9 27%", "disk | 21 64%", "s3 | 12 36%",
            // The user counts are now 1 to 27 and 31 to 36. At the start of the period, they were 1 to 30.
            "Users | 17 | 15 | 33",
        ]
    );
    // 32 installations report 7 sales a week, and one reports 700.
    assert_eq!(page.rows("Counters"), ["Sales | 33 100% | 132 | +2% | mostly outliers: 100 from 1 installation"]);
    receiver.check_links(&page, 12);

    assert_eq!(
        page.attributes("svg[role=img]", "aria-label")[0],
        "Installations: 30 on 30 November, and 33 on 21 December"
    );
    assert_eq!(receiver.page("/fields/shop.users").figure("Total"), "579 | +25% since 30 Nov");
}

#[test]
fn filtered_overview_shows_installations_that_switched_in_and_out() {
    let receiver = weekly_shops();

    let disk = receiver.page("/?shop.storage=disk");
    assert_eq!(disk.figure("Active installations on"), "21 | −30% | since 30 Nov | 64% of all 33");
    assert_eq!(["New", "Gone", "Switched in", "Switched out"].map(|name| disk.number(name)), ["+6", "−3", "0", "−12"]);
    assert!(!disk.rows("Shop").iter().any(|row| row.starts_with("disk")), "a card repeats the filter");

    // `_left` selects a fixed set of installations, so `vs=start` shows the same ones before they switched.
    let former = receiver.page("/fields/shop.storage?_left=shop.storage:disk&vs=start");
    assert_eq!(former.counts("Distribution", "disk"), [12, 0, 12, 12]);
    assert_eq!(former.texts(".chip"), ["Stopped using: Shop › Storage (disk) since 30 November ✕"]);

    for (filter, installations) in [("_new=true", "6"), ("_new=false", "27"), ("_largest=true", "4")] {
        assert_eq!(receiver.page(&format!("/?{filter}")).number("Active installations on"), installations, "{filter}");
    }
}

/// Machines with search disabled have less memory and fewer cores and disks. Language is uncorrelated.
#[test]
fn comparison_splits_numeric_fields_at_the_most_distinctive_threshold() {
    let size = |name: &str| json!({ "path": format!("shop.{name}"), "type": "count", "feature": false });
    let fields = json!([
        { "path": "shop.search", "type": "flag" },
        { "path": "shop.language", "type": "label" },
        { "path": "shop.memory", "type": "count", "unit": "bytes" },
        size("cores"),
        size("disks"),
    ]);
    let lines = (0..120).map(|number| {
        let is_small = number < 30;
        let gibibytes: u64 = [2, 4, 8, 16][usize::from(!is_small) * 2 + number as usize % 2];
        let shop = json!({
            "search": !is_small,
            "language": if number % 3 == 0 { "de" } else { "en" },
            "memory": gibibytes << 30,
            "cores": if number < 36 { 2 } else { 8 },
            "disks": if number < 42 { 1 } else { 4 },
        });
        shop_line(number + 1, 1, "1.0.0", shop)
    });
    let receiver = with_lines(&fields, &[], lines);

    let page = receiver.page("/?shop.search=false");
    let expected = ["Shop › Memory: Up to 4 GiB | 30 25% | 30 100%", "Shop › Cores: Up to 2 | 36 30% | 30 100%"];
    assert_eq!(page.rows("Compared with all installations"), expected);
    receiver.check_links(&page, 5);
}

/// 40 machines from one image share an identifier.
#[test]
fn cloned_installations_appear_as_a_report_count_outlier() {
    let line = |installation, key| exported(&report(installation, installation, "1.0.0"), 1, key);
    let copies = (0..40).map(|copy| {
        let mut report = report(99, 99, "1.0.0");
        report["uptime"] = format!("{copy}.00:00:00").into();
        exported(&report, 1, 1000 + copy)
    });
    let receiver = TestReceiver::start();
    receiver.import(&[], (1..=20).map(|number| line(number, number)).chain(copies));

    let page = receiver.page("/");
    assert_eq!(page.number("Active installations on"), "21");
    assert_eq!(page.figure("Reports per day"), "60 | of which 40 from 1 installation");
    receiver.check_links(&page, 3);

    for table in ["numbers", "flags", "unused"] {
        assert!(!receiver.get(&format!("/api/v1/{table}.csv")).body.contains("\"_"), "{table} has a derived field");
    }
}

#[test]
fn comparison_lists_node_count_but_not_the_redundant_report_count() {
    let nodes =
        (1..=60).flat_map(|number| (0..if number <= 20 { 3 } else { 1 }).map(move |node| (number, number << 8 | node)));
    let lines = nodes
        .map(|(number, node)| exported(&report(number, node, if number <= 20 { "2.0.0" } else { "1.0.0" }), 1, node));
    let receiver = TestReceiver::start();
    receiver.import(&[], lines);

    let page = receiver.page("/?version=2.0");
    assert_eq!(page.rows("Compared with all installations"), ["Nodes: Over 1 | 20 33% | 20 100%"]);
    assert_contains(&page.text(), "A cluster is counted once.");
}

#[test]
fn usage_history_is_shown_for_feature_counts_but_not_gauges() {
    let fields =
        json!([{ "path": "shop.backups", "type": "count" }, { "path": "shop.users", "type": "count", "size": true }]);
    let shop =
        |number, days_ago| json!({ "backups": if days_ago > 1 { number } else { number - 1 }, "users": days_ago });
    let lines = shop_lines(1..=3, [15, 8, 1], |number, days_ago| ("1.0.0", shop(number, days_ago)));
    let receiver = with_lines(&fields, &[], lines);

    let backups = receiver.page("/fields/shop.backups");
    assert_eq!(backups.row("Distribution", "Any"), "3 of 3 | 2 of 3 | 3 | 1 of 3");
    assert_eq!(backups.row("Distribution", "2"), "1 of 3 | 1 of 3");
    receiver.check_links(&backups, 4);

    let users = receiver.page("/fields/shop.users").text();
    assert!(!users.contains("Ever used") && !users.contains("stopped using a value"), "{users}");
}

#[test]
fn labels_with_the_same_display_name_share_a_row() {
    let fields = json!([{ "path": "shop.arch", "type": "label", "names": { "amd64": "x64", "x86_64": "x64" } }]);
    let arch = |number| ["amd64", "x86_64", "x86_64", "arm64"][number as usize % 4];
    let receiver =
        with_lines(&fields, &[], (1..=24).map(|number| shop_line(number, 1, "1.0.0", json!({ "arch": arch(number) }))));

    let page = receiver.page("/");
    assert_eq!(page.rows("Shop"), ["x64 | 18 75%", "arm64 | 6 25%"]);
    assert_eq!(receiver.page("/fields/shop.arch").rows("Distribution"), page.rows("Shop"));
    receiver.check_links(&page, 4);

    let stored: Vec<_> = receiver.table("fields/shop.arch").iter().map(|row| row["value"].clone()).collect();
    assert_eq!(stored, ["amd64", "arm64", "x86_64"]);
    assert_eq!(receiver.page("/?shop.arch=amd64").number("Active installations on"), "6");
}

/// Under the filter `a`, a link for `b` would replace that filter, and so select more installations than the row shows.
#[test]
fn count_is_not_linked_when_no_filter_can_express_it() {
    let fields = json!([{ "path": "shop.plugins", "type": "labels" }]);
    let plugins = [json!(["a"]), json!(["a", "b"]), json!(["b"])];
    let lines = (1..=9).map(|number| shop_line(number, 1, "1.0.0", json!({ "plugins": plugins[number as usize % 3] })));
    let receiver = with_lines(&fields, &[], lines);

    let page = receiver.page("/?shop.plugins=a");
    assert_eq!(page.rows("Shop"), ["b | 3 of 6"]);
    receiver.check_links(&page, 2);
}

#[test]
fn retention_cohorts_survive_report_expiry() {
    // Installations 2 and 3 join on the same day, and only 2 keeps reporting.
    let reporting = |number, days_ago| shop_lines(number..=number, days_ago, |_, _| ("1.0.0", json!({})));
    let lines = [reporting(1, 1..=30), reporting(2, 1..=20), reporting(3, 17..=20)].concat();
    let mut receiver = TestReceiver::with(&["--retention", "1d"]);
    receiver.import(&[], lines);

    let cohorts = ["December | 2 | 1 of 2"];
    assert_eq!(receiver.page("/").rows("Retention"), cohorts);
    assert_eq!(receiver.page("/?version=1.0").rows("Retention"), cohorts);

    // Advance one day at a time, because the receiver skips expiry after a larger clock jump.
    for days in 1..=2 {
        let now = time(0).parse::<Timestamp>().unwrap() + SignedDuration::from_hours(24 * days);
        receiver.set_clock(&now.to_string());
        receiver.restart();
        let day = (now.as_second() / 86_400).to_string();
        wait_until(|| {
            receiver
                .query("SELECT value FROM setting")
                .iter()
                .any(|value| *value == day || *value == now.to_string()[..10])
        });
    }
    wait_until(|| receiver.page("/?version=1.0").rows("Retention").is_empty());

    let page = receiver.page("/");
    assert_eq!(page.rows("Retention"), cohorts);
    assert_eq!(page.number("Active on 30 November"), "1");
    assert_contains(&page.text(), "New and gone installations are unknown for this period.");
    assert!(!page.text().contains("Choose a shorter period"));
}

#[test]
fn url_filters_are_validated_and_preserved_in_links() {
    let (receiver, _) = with_fleet(&fleet(30, 30), &[]);
    let page = receiver.page("/?period=30d&version=26.1&environment.isKubernetes=false");
    assert_eq!(page.texts(".chip"), ["Release: 26.1 ✕", "On Kubernetes: No ✕"]);
    assert_eq!(page.texts("[style]"), [""; 0], "the content security policy would block it");

    let links = page.links();
    for (text, url) in [
        ("12 weeks", "/?version=26.1&environment.isKubernetes=false"),
        ("30 Nov", "/?period=30d&vs=start&version=26.1&environment.isKubernetes=false"),
        ("On Kubernetes: No ✕", "/?period=30d&version=26.1"),
        ("CSV", "/api/v1/installations.csv?period=30d&version=26.1&environment.isKubernetes=false"),
    ] {
        assert_eq!(links.iter().find(|link| link.text == text).unwrap().url, url);
    }

    for (url, status, expected) in [
        ("/?period=7d", 400, "expected 30d, 90d, 1y or all"),
        ("/?vs=x", 400, "expected vs=start"),
        ("/?environment.so=%3Cb%3E", 400, "no field \"environment.so\""),
        ("/?_left=Debian", 400, "expected a field and a value"),
        ("/?version=25.0.1", 200, "Release: 25.0.1 ✕"),
        ("/?version=9.9", 200, "No installations match these filters."),
        ("/?environment.os=Debian&environment.osVersion=12", 200, "Operating system: Debian ✕"),
        ("/", 200, "Largest changes since"),
        ("/api/v1/releases.csv?environment.isKubernetes=yes", 400, "expected one of: true, false"),
        ("/api/v1/releases.csv?version=9.9&utm_source=x", 200, "day,release,installations,first_time,active"),
        ("/api/v1/flags.csv", 200, "day,field,value,nodes,sum,installations,first_time,active"),
        ("/api/v1/fields/cluster.nodeId.csv", 404, "Page not found"),
    ] {
        let response = receiver.get(url);
        assert_eq!(response.status, status, "{url}");
        assert_contains(&DashboardPage::parse(url, &response.body).text(), expected);
    }

    for url in ["/some/where", "/fields/environment.so"] {
        let response = receiver.get(url);
        assert_eq!(response.status, 404, "{url}");
        assert_contains(&response.body, "href=\"../\"");
    }
}

/// The card is generated from the catalogue alone, so the product can be written in any language.
#[test]
fn reported_text_is_escaped_in_html_and_csv() {
    let fields = json!([
        { "path": "shop.theme", "type": "label", "meaning": "Which <theme> `is` chosen" },
        { "path": "shop.ordersPerDay", "type": "count", "meaning": "Orders." },
    ]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], &[]);
    for (theme, orders) in [("<script>alert(1)</script>", 0), ("=1+1", 3), ("\"><img src=x>", 1200)] {
        assert_eq!(receiver.post(&[], &json!({ "shop": { "theme": theme, "ordersPerDay": orders } })).status, 202);
    }
    assert_contains(&receiver.get("/").head, "content-security-policy: default-src 'none'; style-src 'sha256-");

    let page = receiver.page("/");
    assert_eq!(page.number("Reports today so far"), "3");
    assert_eq!(page.row("Shop", "<script>alert(1)</script>"), "1 of 3");
    assert_eq!(page.row("Shop", "Orders per day (1 or more)"), "2 of 3");
    for page in [page, receiver.page("/fields/shop.theme")] {
        assert_eq!(page.texts("script, img, theme"), [""; 0]);
    }

    assert_contains(&receiver.get("/api/v1/fields/shop.theme.csv").body, ",\"'=1+1\",1,1,0,1\r\n");
    assert!(receiver.table("fields/shop.theme").iter().any(|row| row["value"] == "<script>alert(1)</script>"));
}

#[test]
fn markup_is_escaped_on_every_page() {
    let fields = json!([
        { "path": "shop.theme", "type": "label", "title": "<img> theme", "meaning": "An <img>." },
        { "path": "<img>.on", "type": "flag" },
        { "path": "shop.<img>", "type": "counts", "accumulates": true },
    ]);
    let lines = shop_lines(1..=24, [15, 8, 1], |number, days_ago| {
        let (version, label) = if number > 12 && days_ago == 1 { ("2.0.0", "<img>a") } else { ("1.0.0", "\"><img>b") };
        (version, json!({ "theme": label, "<img>": { label: 2 } }))
    });
    let receiver = with_lines(&fields, &["--product", "<img>"], lines);

    let errors = ["/?%3Cimg%3E=1", "/?shop.theme=a&_left=%3Cimg%3E:a", "/fields/%3Cimg%3E"];
    let others = ["/", "/fields/%3Cimg%3E.on", "/fields/version?shop.theme=%3Cimg%3Ea"];
    let mut urls: Vec<_> = errors.into_iter().chain(others).map(str::to_owned).collect();
    let mut seen = HashSet::new();
    while let Some(url) = urls.pop() {
        let body = receiver.get(&url).body;
        assert!(!body.to_lowercase().contains("<img"), "{url}: {body}");

        // Filters combine endlessly, so only the links of unfiltered pages are followed.
        if !url.contains('=') {
            let links = DashboardPage::parse(&url, &body).links().into_iter().map(|link| link.url);
            urls.extend(
                links.filter(|url| !url.contains("api/") && !url.contains("period=") && seen.insert(url.clone())),
            );
        }
    }

    assert!(seen.iter().any(|url| url.starts_with("/fields/shop.theme")), "{seen:?}");
    assert_contains(&receiver.page("/fields/shop.theme").texts(".legend").concat(), "<img>a");
    assert_contains(&receiver.page("/fields/shop.theme").tooltips()[0], "\"><img>b");
}

#[test]
fn an_empty_database_points_to_the_guide_once_it_has_refused_a_custom_report() {
    let receiver = TestReceiver::start();
    assert!(!receiver.page("/").text().contains("custom-fields.md"));

    assert_eq!(receiver.post(&[], r#"{"seats":3}"#).status, 422);

    let text = receiver.page("/").text();
    assert_contains(&text, "A report was refused, because none of its fields fits the receiver's catalogue.");
    assert_contains(&text, "docs/receiver/custom-fields.md");
}

#[test]
fn an_empty_database_shows_how_to_send_a_report() {
    let receiver = TestReceiver::start();
    let url = format!("http://{}/v1/reports", receiver.reports);

    let commands = receiver.page("/").texts("pre");
    assert_eq!(commands[1], format!("telemetry-agent send --node http://127.0.0.1:2113 --endpoint {url}"));
    assert_eq!(commands[0], format!("curl {url}"));

    assert_eq!(http::get(&receiver.reports, "/v1/reports").status, 200);
    assert_eq!(receiver.export(&[]).len(), 0);

    let body = r#"{"version":"26.1.0"}"#;
    assert_eq!(receiver.post(&[], body).status, 202);
    wait_until(|| receiver.page("/").text().contains("Reports today so far 1 "));

    let misdirected = http::send(&receiver.dashboard, http::report_request(&[], body).as_bytes()).unwrap();
    assert_eq!(misdirected.status, 405);
    assert_contains(&misdirected.body, "--listen");
}

#[test]
fn setup_page_shows_the_agents_command_only_where_it_works() {
    let has_command = |receiver: TestReceiver| receiver.page("/").text().contains("telemetry-agent send");

    assert!(has_command(TestReceiver::with(&["--product", "KurrentDB"])));
    assert!(!has_command(TestReceiver::with(&["--product", "Orbit"])));
    assert!(!has_command(TestReceiver::with_files(&[("--token-file", "0123456789abcdef0123456789abcdef")], &[])));
}

#[test]
fn setup_page_points_to_the_guide_until_the_product_has_a_catalogue() {
    let has_advice = |receiver: TestReceiver| receiver.page("/").text().contains("docs/receiver/custom-fields.md");
    let catalogue = ("--catalogue", r#"[{"path": "users", "type": "count"}]"#);

    assert!(has_advice(TestReceiver::with(&["--product", "Orbit"])));
    assert!(!has_advice(TestReceiver::with_files(&[catalogue], &["--product", "Orbit"])));
    assert!(!has_advice(TestReceiver::start()));
}

#[test]
fn setup_page_shows_generic_instructions_for_other_products() {
    let fields = json!([
        { "path": "app.release", "type": "version", "release": true },
        { "path": "backup.target", "type": "label", "labels": ["file", "s3"] },
    ]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], &["--product", "Shelfmark"]);

    let page = receiver.page("/").text();
    let body = r#"{"app":{"release":"26.1.0"},"backup":{"target":"file"}}"#;
    assert!(page.starts_with("Shelfmark usage") && !page.contains("Kurrent"), "{page}");
    assert_contains(&page, "Have your product post a JSON report to the same URL");

    assert_eq!(receiver.post(&[], body).status, 202);
    wait_until(|| receiver.page("/").rows("Backup") == ["file | 1 of 1", "s3 | 0"]);
}

#[test]
fn empty_overview_advises_another_identifier_only_if_a_catalogue_chose_one() {
    let overview = |fields| {
        let lines = (1..20).map(|day| shop_line(day.into(), day, "26.1.0", json!({ "id": format!("shop-{day}") })));
        with_lines(&fields, &[], lines).page("/").text()
    };
    let rule = "An installation is counted from the second day on which it reports. \
        Every installation seen in the last week has reported on only one day.";

    let built_in = overview(json!([]));
    assert_contains(&built_in, rule);
    assert_contains(&built_in, "becomes active on the second day it reports");
    assert!(!built_in.contains("identifiers keep changing"), "{built_in}");

    let custom = overview(json!([{ "path": "shop.id", "type": "identifier", "installation": 1 }]));
    assert_contains(&custom, &format!("{rule} If their identifiers keep changing"));
}

#[test]
fn a_password_protects_all_pages() {
    let receiver = TestReceiver::with_files(&[("--password-file", "changeit\n\nsecond\n")], &[]);
    let statuses = |header: &str| {
        ["/", "/badge.svg", "/api/v1/installations.csv", "/none", "/metrics", "/livez"].map(|path| {
            let head = format!("GET {path} HTTP/1.1\r\nHost: x\r\n{header}\r\n\r\n");
            let response = http::send(&receiver.dashboard, head.as_bytes()).unwrap();
            // `telemetry-agent check` recognizes the dashboard by this header.
            assert_contains(&response.head, "telemetry-dashboard: ");
            response.status
        })
    };

    let basic = |credentials: &str| format!("Authorization: Basic {}", BASE64_STANDARD.encode(credentials));
    let wrong = ["a:other", "a:change", "a:changeit:", "a:CHANGEIT", "changeit", "changeit:", ":", ""].map(basic);
    let malformed = ["", "Basic a:changeit", "Basic é", "Bearer changeit"].map(|text| format!("Authorization: {text}"));
    let others = ["Accept: */*".to_owned(), basic("a:changeit").replace("Basic", "Digest")];
    for header in wrong.iter().chain(&malformed).chain(&others) {
        assert_eq!(statuses(header), [401, 401, 401, 401, 401, 200], "{header}");
    }

    // There is no data to download yet.
    assert_eq!(statuses(&basic("anybody:changeit")), [200, 200, 404, 404, 200, 200]);
    assert_eq!(statuses(&basic("anybody:second")), [200, 200, 404, 404, 200, 200]);
}

/// A feature is listed as unused only after 30 days of data. Failure counts and environment flags aren't features.
#[test]
fn unused_features_list_the_releases_that_report_them() {
    let fields = json!([
        { "path": "shop.on", "type": "flag" },
        { "path": "shop.off", "type": "flag" },
        { "path": "shop.silent", "type": "flag" },
        { "path": "shop.zero", "type": "count" },
        { "path": "shop.some", "type": "count" },
        { "path": "shop.label", "type": "label", "labels": ["a", "b", "none"] },
        { "path": "shop.failed", "type": "count" },
        { "path": "shop.onKubernetes", "type": "flag", "feature": false },
    ]);
    let lines = |days_ago| {
        let first = json!({ "on": false, "off": false, "zero": 0, "some": 0, "label": "b", "failed": 0, "onKubernetes": false });
        [
            shop_line(1, days_ago, "26.1.0", first),
            shop_line(2, days_ago, "26.1.0", json!({ "some": 3 })),
            shop_line(3, days_ago, "26.0.0", json!({ "on": true, "zero": 0 })),
        ]
    };
    let receiver = with_lines(&fields, &[], [lines(29), lines(1)].concat());
    assert_eq!(receiver.get("/api/v1/unused.csv").body.lines().count(), 1);

    receiver.import(&["--catalogue", "catalogue"], [shop_line(2, 30, "26.1.0", json!({ "some": 3 }))]);
    let csv = receiver.get("/api/v1/unused.csv").body;
    let without_days: Vec<_> = csv.lines().map(|row| row.rsplit_once(',').unwrap().0).collect();
    let expected = [
        "field,why,values,releases,installations",
        "\"shop.off\",\"never on\",\"\",\"26.1\",1",
        "\"shop.zero\",\"always 0\",\"\",\"all\",2",
        "\"shop.label\",\"never seen\",\"a\",\"26.1\",1",
    ];
    assert_eq!(without_days, expected);

    let page = receiver.page("/");
    assert_eq!(["Off", "Zero (1 or more)", "a"].map(|name| page.row("Shop", name)), ["0"; 3]);

    // Past use is known only by release.
    for (filter, is_offered) in [("", true), ("version=26.1", true), ("shop.on=false", false)] {
        assert_eq!(receiver.get(&format!("/?{filter}")).body.contains("unused.csv"), is_offered, "{filter}");
    }
}

/// Each day, the store keeps only the 100 most common labels that the catalogue does not list.
#[test]
fn labels_beyond_the_daily_limit_are_not_listed_as_unused() {
    let plugins: Vec<_> = (100..210).map(|number| format!("plugin{number}")).collect();
    let fields = json!([
        { "path": "shop.listed", "type": "labels", "labels": plugins },
        { "path": "shop.open", "type": "labels" },
    ]);

    // The last plugin is the rarest. Until the last day, it is the only value of `shop.open`.
    let lines = shop_lines(1..=4, [31, 29, 22, 15, 8, 1], |number, days_ago| {
        let listed = [&plugins[..55], &plugins[..55], &plugins[55..109], &plugins[55..]][number as usize - 1];
        let open = if days_ago == 1 { listed } else { &plugins[109..] };
        ("1.0.0", json!({ "listed": listed, "open": open }))
    });
    let receiver = with_lines(&fields, &[], lines);

    assert_eq!(receiver.table("unused"), [Value::Null; 0]);
    assert!(!receiver.page("/").rows("Shop").iter().any(|row| row.ends_with("| 0")));

    let selected = receiver.page("/fields/shop.open?shop.listed=plugin209&vs=start");
    assert_eq!(selected.row("Distribution", "plugin209"), "1 of 1 | –");
}

#[test]
fn top_level_fields_are_split_into_several_cards() {
    let fields = json!([
        { "path": "sso", "type": "flag" },
        { "path": "storage", "type": "label" },
        { "path": "locale", "type": "label" },
        { "path": "timeout", "type": "time span" },
        { "path": "sales", "type": "count", "accumulates": true },
    ]);
    let report = json!({ "sso": true, "storage": "s3", "locale": "fr", "timeout": "00:00:30", "sales": 2 });
    let page = with_lines(&fields, &[], [exported(&report, 1, 1)]).page("/");

    let mut titles = page.texts(".stacks h2");
    titles.sort();
    assert_eq!(titles, ["Features", "Locale", "Storage", "Timeout"]);
    assert_eq!(page.row("Timeout", "Timeout"), "<1 min | <1 min");
}

#[test]
fn all_time_view_explains_why_it_starts_after_the_first_report() {
    let lines = (1..=40).map(|days_ago| exported(&report(1, 1, "1.0.0"), days_ago, days_ago.into()));
    let receiver = TestReceiver::start();
    receiver.import(&[], lines);

    assert_contains(&receiver.page("/?period=all").text(), "The first report is from 12 November.");
    for url in ["/", "/?period=30d"] {
        assert!(!receiver.page(url).text().contains("The first report"), "{url}");
    }
}

#[test]
fn every_page_links_the_stylesheet_that_it_inlines() {
    let receiver = TestReceiver::start();
    assert_eq!(receiver.post(&[], r#"{"version":"26.1.0"}"#).status, 202);

    let stylesheet = receiver.get("/style.css");
    assert_contains(&stylesheet.head, "content-type: text/css");
    assert_contains(&stylesheet.head, "cache-control: no-cache");

    for (path, link) in [("/", "style.css"), ("/fields/version", "../style.css"), ("/no/such/page", "../../style.css")]
    {
        let page = receiver.get(path);
        assert_contains(&page.head, "' 'self'; img-src");
        assert_contains(&page.body, &format!(r#"<link rel="stylesheet" href="{link}">"#));
        assert_contains(&page.body, &stylesheet.body);
    }
}
