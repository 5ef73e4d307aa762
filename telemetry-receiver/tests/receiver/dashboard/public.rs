//! Privacy protections of the `--public` dashboard.

use serde_json::{Value, json};

use crate::fixtures::{shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report, uuid};

/// A reverse proxy forwards to loopback, so that address is no protection.
#[test]
fn metrics_are_not_served_without_a_password() {
    let response = TestReceiver::with(&["--public"]).get("/metrics");

    assert_eq!(response.status, 404);
    assert_contains(&response.body, "Fix: set --password-file");
}

#[test]
fn small_counts_are_hidden_and_others_rounded() {
    let receiver = TestReceiver::with_files(&[("--password-file", "secret\n")], &["--public"]);
    let version = |number| if number < 9 { "25.0.1" } else { "26.1.0" };
    receiver.import(&[], (0..24).map(|number| exported(&report(number, number, version(number)), 1, number)));

    // The exact share is 15 of 24, or 63%.
    let page = receiver.page("/");
    assert_eq!(page.number("Active installations on"), "20");
    assert_eq!(page.rows("Releases"), ["26.1 | 20 60% | 20 100%", "25.0 | <10 | <10"]);
    let counts: Vec<_> = receiver.table("releases").iter().map(|row| row["installations"].clone()).collect();
    assert_eq!(counts, [json!(20), json!("fewer than 10")]);
    assert_contains(&receiver.get("/badge.svg").body, "aria-label=\"20 installations\"");
    assert_eq!(receiver.get("/metrics").status, 401);
    assert_eq!(receiver.get("/livez").status, 200);

    // Combining filters could identify an installation.
    for filter in ["environment.os=Debian", "_oldest=..25.0", "_back=26.1", "version=26.1.0"] {
        let response = receiver.get(&format!("/api/v1/installations.csv?{filter}"));
        assert_eq!(response.status, 400, "{filter}");
        assert_contains(&response.body, "only be filtered by release");
    }
    assert_contains(&receiver.get("/?version=25.0.1..26.1").body, "such as ?version=25.0..26.1<");
    for (parameter, times, status) in [("version=26.1&", 78, 200), ("version=26.1&", 79, 414), ("_=1&", 513, 414)] {
        assert_eq!(receiver.get(&format!("/?{}", parameter.repeat(times))).status, status, "{times} times {parameter}");
    }
    let at_the_limit = receiver.page(&format!("/?{}", "version=26.1&".repeat(78)));
    for link in page.links().into_iter().chain(at_the_limit.links()) {
        assert_eq!(receiver.get(&link.url).status, 200, "{}", link.url);
    }

    // Field values are hidden for a release with too few installations.
    for (release, lines) in [("25.0", 1), ("26.1", 2)] {
        let table = receiver.get(&format!("/api/v1/numbers.csv?version={release}")).body;
        assert_eq!(table.lines().count(), lines, "{table}");
    }
    assert_eq!(receiver.page("/fields/environment.coreCount").rows("By release"), [""; 0]);
}

/// The minimum applies to installations (3 clusters), not nodes (15). A unique version could identify its sender.
#[test]
fn values_reported_by_too_few_installations_are_hidden() {
    let line = |node: u128, installation: u128, environment: Value| {
        let mut report = report(installation, node, "26.1.0");
        report["environment"] = environment;
        exported(&report, 1, node)
    };
    let clusters =
        (0..15).map(|node| line(node, 1 + node / 5, json!({ "coreCount": 8, "osVersion": format!("9.{node}") })));
    let singles = (20..32).map(|node| line(node, node, json!({ "coreCount": 1, "osVersion": "12" })));
    let receiver = TestReceiver::with(&["--public"]);
    receiver.import(&[], clusters.chain(singles));

    let cores = receiver.page("/fields/environment.coreCount");
    assert_eq!(cores.rows("Distribution"), ["1 | 10 80%", "5 to 8 | <10"]);
    assert_eq!(receiver.page("/fields/environment.osVersion").rows("Distribution"), ["12 | 10 80%"]);

    let hidden = |columns| ",fewer than 10".repeat(columns);
    for (field, rows) in [
        ("coreCount", ["\"1\",10,,10,0,10".to_owned(), format!("\"5 to 8\"{},{}", hidden(1), hidden(3))]),
        ("osVersion", ["\"12\",10,10,0,10".to_owned(), format!("\"each other value\"{}", hidden(4))]),
    ] {
        let csv = receiver.get(&format!("/api/v1/fields/environment.{field}.csv")).body;
        let without_days: Vec<_> = csv.lines().skip(1).map(|line| line.split_once(',').unwrap().1).collect();
        assert_eq!(without_days, rows);
    }
}

/// In its sorted place, the row would reveal how a hidden label begins.
#[test]
fn row_of_hidden_labels_is_the_last_of_its_day() {
    let lines = shop_lines(1..=21, [2, 1], |number, _| {
        let backend = match number {
            1..=10 => "disk",
            11 => "nas-of-aberg",
            _ => "tape",
        };
        ("1.0.0", json!({ "backend": backend }))
    });
    let receiver = with_lines(&json!([{ "path": "shop.backend", "type": "label" }]), &["--public"], lines);

    let values: Vec<_> = receiver.table("fields/shop.backend").iter().map(|row| row["value"].clone()).collect();
    assert_eq!(values, ["disk", "tape", "each other value"].repeat(2));
}

#[test]
fn page_does_not_deny_that_a_hidden_value_was_given_up() {
    let lines = shop_lines(1..=20, [22, 15, 8, 1], |number, days_ago| {
        ("1.0.0", json!({ "backend": if number <= 4 && days_ago > 1 { "tapedrive" } else { "disk" } }))
    });
    let receiver = with_lines(&json!([{ "path": "shop.backend", "type": "label" }]), &["--public"], lines);

    let page = receiver.page("/fields/shop.backend").text();
    assert_contains(&page, "No installation has stopped using a value shown here since");
    assert!(!page.contains("tapedrive"), "{page}");
}

#[test]
fn operating_system_row_includes_its_rare_versions() {
    let fields = json!([{ "path": "shop.os", "type": "label" }, { "path": "shop.osVersion", "type": "version" }]);
    let lines = shop_lines(1..=60, [1], |number, _| match number {
        1..=27 => ("1.0.0", json!({ "os": "Debian", "osVersion": (11 + number % 3).to_string() })),
        28 => ("1.0.0", json!({ "os": "Debian" })),
        _ => ("1.0.0", json!({ "os": "Ubuntu", "osVersion": "24.04" })),
    });

    let page = with_lines(&fields, &["--public"], lines).page("/fields/shop.os");

    assert_eq!(page.rows("Distribution"), ["Ubuntu 24.04 | 30 50%", "Debian | 30 50%"]);
}

const DAYS_AGO: [u64; 6] = [36, 29, 22, 15, 8, 1];

/// The fields of [`shops`].
const PATHS: [&str; 7] = ["shop.db", "shop.theme", "shop.sso", "shop.beta", "shop.jobs", "shop.users", "shop.sales"];

/// Starts a public receiver whose catalogue contains [`PATHS`].
fn public_receiver(lines: Vec<Value>) -> TestReceiver {
    let fields = json!([
        { "path": "shop.db", "type": "label", "labels": ["sqlite", "oracle", "mysql"] },
        { "path": "shop.theme", "type": "label" },
        { "path": "shop.sso", "type": "flag" },
        { "path": "shop.beta", "type": "flag" },
        { "path": "shop.jobs", "type": "count" },
        { "path": "shop.users", "type": "count", "feature": false },
        { "path": "shop.sales", "type": "count", "accumulates": true },
    ]);
    with_lines(&fields, &["--public"], lines)
}

/// Starts a public receiver with 44 installations on release 1.0, plus one with the given version and settings.
fn with_one_outsider(version: &str, settings: &Value) -> TestReceiver {
    // 14 and 24 are just below a rounding boundary, so one more installation would be visible.
    let mut lines = shop_lines(1..=44, DAYS_AGO, |number, _| {
        let db = if number <= 14 { "oracle" } else { "sqlite" };
        ("1.0.0", json!({ "db": db, "theme": "dark", "sso": number <= 24, "jobs": 0, "users": 3, "sales": 7 }))
    });
    lines.extend(DAYS_AGO.map(|days_ago| shop_line(99, days_ago, version, settings.clone())));
    public_receiver(lines)
}

/// Asserts that two receivers serve identical pages and downloads, in every format, for each query string.
fn assert_same_responses(receivers: [&TestReceiver; 2], paths: &[&str], queries: &[&str]) {
    let fields = paths.iter().map(|path| format!("fields/{path}"));
    let tables = ["installations", "releases", "flags", "numbers", "unused"].map(str::to_owned);
    let mut routes = vec![String::new(), "badge.svg".to_owned()];
    routes.extend(fields.clone());
    for name in fields.chain(tables) {
        routes.extend(["csv", "json", "xlsx"].map(|extension| format!("api/v1/{name}.{extension}")));
    }

    for route in routes {
        for parameters in queries {
            let url = format!("/{route}?{parameters}");
            let [one, other] = receivers.map(|receiver| receiver.get(&url));
            assert_eq!(one.status, 200, "{url}");
            assert!(one.bytes == other.bytes, "{url} differs:\n{}\n{}", one.body, other.body);
        }
    }
}

/// The two fleets differ in every count and share, but only by less than the rounding.
#[test]
fn no_page_chart_or_download_reveals_an_exact_count() {
    let [one, other] = [[20, 30, 40], [21, 32, 41]].map(|sizes| {
        let groups = [("1.0.0", "oracle", 36), ("1.0.0", "sqlite", 36), ("2.0.0", "sqlite", 22)];
        let mut lines = Vec::new();
        for (size, (version, db, age)) in sizes.into_iter().zip(groups) {
            let shop = json!({ "db": db, "sso": age > 22, "beta": false, "users": 1, "sales": 1 });
            for _ in 0..size {
                let number = (lines.len() as u128 + 1) << 8;
                let report = json!({ "version": version, "database": { "firstEpochId": uuid(number) }, "shop": shop });
                let days = DAYS_AGO.into_iter().filter(|days_ago| *days_ago <= age);
                lines.extend(days.map(|days_ago| exported(&report, days_ago, number | u128::from(days_ago))));
            }
        }
        public_receiver(lines)
    });

    assert_eq!(other.page("/").number("Active installations on"), "90");
    assert_same_responses([&one, &other], &["shop.db", "shop.sso", "shop.users", "shop.sales"], &["", "version=1.0"]);
}

#[test]
fn no_response_leaks_the_settings_of_a_single_installation() {
    let one = with_one_outsider(
        "2.4.0",
        &json!({ "db": "oracle", "theme": "acme", "sso": true, "beta": true, "jobs": 5, "users": 9000 }),
    );
    let other = with_one_outsider(
        "2.4.1",
        &json!({ "db": "mysql", "sso": false, "beta": false, "jobs": 0, "users": 1, "sales": 70_000 }),
    );

    let paths = [&PATHS[..], &["version", "_reports", "_nodes", "_oldest"]].concat();
    assert_same_responses([&one, &other], &paths, &["version=2.4", "version=2..&vs=start&period=all"]);

    // Unfiltered pages must also hide a field that only this installation reports.
    for url in ["/fields/shop.beta", "/api/v1/fields/shop.beta.csv", "/api/v1/fields/shop.beta.xlsx"] {
        assert!(one.get(url).bytes == other.get(url).bytes, "{url} differs");
    }
    assert!(!other.get("/api/v1/unused.csv").body.contains("shop.beta"));
    assert!(!other.page("/").text().contains("Beta"));
}

#[test]
fn order_of_rows_and_choice_of_lines_reveal_no_hidden_count() {
    let themes = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"];
    let limits = [-1, 0, 1, 2, 4, 8, 16, 32, 64, 128, 1000];
    let fields = json!([
        { "path": "shop.theme", "type": "label", "labels": themes },
        { "path": "shop.limit", "type": "integer" },
        { "path": "shop.sso", "type": "flag" },
        { "path": "shop.beta", "type": "flag" },
    ]);

    // Each of the first ten values has one installation, but one of them has a second.
    let [one, other] = [8, 9].map(|repeated| {
        let lines = shop_lines(1..=41, [15, 8, 1], |number, _| {
            let index = if number == 41 { repeated } else { (number as usize - 1).min(10) };
            ("1.0.0", json!({ "theme": themes[index], "limit": limits[index], "sso": index == 8, "beta": index == 9 }))
        });
        with_lines(&fields, &["--public"], lines)
    });

    for url in ["/", "/fields/shop.theme", "/fields/shop.limit"] {
        assert_eq!(one.get(url).body, other.get(url).body, "{url}");
    }
}

#[test]
fn public_pages_omit_totals_and_outliers() {
    let receiver = with_one_outsider("2.4.0", &json!({ "users": 9000, "sales": 70_000 }));

    // The 90th percentile of 45 installations would describe four of them.
    let page = receiver.page("/");
    assert_eq!(page.row("Shop", "Users"), "3 | 3");
    assert_eq!(page.row("Counters", "Sales"), "50 100%");

    for url in ["/", "/fields/shop.users", "/fields/shop.sales", "/fields/_reports"] {
        let main = receiver.page(url).texts("main").concat();
        for private in ["Total", "Daily total", "of which", "from 1 installation", "outlier", "9,000", "10,000"] {
            assert!(!main.contains(private), "{url} has {private}: {main}");
        }
    }
}

#[test]
fn largest_changes_omit_shares_that_round_to_the_same_percentage() {
    // One flag falls from 84% to 76%, and the other to 50%.
    let lines = shop_lines(1..=600, [15, 8, 1], |number, days_ago| {
        let (reachable, listed) = if days_ago > 1 { (504, 504) } else { (456, 300) };
        ("1.0.0", json!({ "reachable": number <= reachable, "listed": number <= listed }))
    });
    let fields = json!([{ "path": "shop.reachable", "type": "flag" }, { "path": "shop.listed", "type": "flag" }]);

    let page = with_lines(&fields, &["--public"], lines).page("/");
    assert_eq!(page.rows("Largest changes"), ["Shop › Listed | 500 80% | 300 50%"]);
}

#[test]
fn page_before_the_first_report_has_no_setup_commands() {
    let receiver = TestReceiver::with_files(&[("--token-file", "a-token-that-is-long-enough\n")], &["--public"]);

    let text = receiver.page("/").text();

    assert!(!text.contains("token-file"), "{text}");
    assert!(!text.contains(&receiver.reports), "{text}");
    assert_contains(&text, "No reports yet");
}
