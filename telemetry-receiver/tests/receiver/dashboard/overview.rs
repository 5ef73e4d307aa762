//! The overview's sparklines, outage shading and retention table, and the `_not` filter.

use serde_json::{Value, json};
use telemetry_testkit::DashboardPage;

use crate::fixtures::{shop_line, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report};

/// Starts a receiver where 20 shops report for 22 days, of which pages show 15. `shop` returns `None` to skip a report.
fn with_crashes(options: &[&str], shop: impl Fn(u128, u64) -> Option<Value>) -> TestReceiver {
    let fields = json!([{ "path": "shop.crashes", "type": "count", "accumulates": true }]);
    let reports = (1..=22).flat_map(|days_ago| (1..=20).map(move |number| (number, days_ago)));
    let line = |(number, days_ago)| Some(shop_line(number, days_ago, "1.0.0", shop(number, days_ago)?));
    with_lines(&fields, options, reports.filter_map(line))
}

/// Returns the daily heights of the page's only sparkline, as percentages of its peak. `None` is a gap.
fn sparkline(page: &DashboardPage) -> Vec<Option<u32>> {
    let path = page.attributes(".sparkline .line", "d").concat();
    let numbers: Vec<f64> = path.replace("h0", "").split(['M', ' ']).filter_map(|number| number.parse().ok()).collect();

    let mut heights = vec![None; 15];
    for point in numbers.chunks(2) {
        heights[point[0] as usize] = Some((100.0 - point[1] / 2.0).round() as u32);
    }
    heights
}

#[test]
fn a_sparkline_shows_a_spike_between_the_compared_weeks() {
    let receiver = with_crashes(&[], |_, days_ago| Some(json!({ "crashes": if days_ago == 10 { 10 } else { 2 } })));
    let page = receiver.page("/");

    let mut expected = vec![Some(20); 15];
    expected[5] = Some(100);
    assert_eq!(page.row("Counters", "Crashes"), "20 100% | 40 | 0%");
    assert_eq!(sparkline(&page), expected);
    assert_eq!(page.attributes(".sparkline svg", "aria-label"), ["Highest daily total: 200 on 12 December"]);
}

#[test]
fn sparkline_leaves_gaps_for_missing_days_and_excludes_overflows() {
    let receiver = with_crashes(&[], |number, days_ago| match (number, days_ago) {
        // The counter is not sent yet, and later the product omits its zeros.
        (_, 14.. | 2..=3) => Some(json!({})),
        // The receiver is down.
        (_, 11) => None,
        (1, 9) => Some(json!({ "crashes": 4_294_967_277_u64 })),
        _ => Some(json!({ "crashes": 1 })),
    });
    let heights = sparkline(&receiver.page("/"));

    assert_eq!(heights[..7], [None, None, Some(100), Some(100), None, Some(100), Some(95)]);
    assert_eq!(heights[11..], [Some(100), Some(0), Some(0), Some(100)]);
}

#[test]
fn daily_charts_shade_the_days_without_reports() {
    let receiver = with_crashes(&[], |_, days_ago| (days_ago != 11).then(|| json!({ "crashes": 1 })));
    let fifth_day = "M3.5 0H4.5V200H3.5Z";

    let overview = receiver.page("/");
    assert_eq!(overview.attributes(".headline path.shading", "d"), [fifth_day]);
    assert_eq!(overview.attributes(".sparkline path.shading", "d"), [fifth_day]);
    assert_eq!(overview.texts(".headline .legend"), ["No reports received"]);
    assert_eq!(receiver.page("/fields/shop.crashes").attributes("path.shading", "d"), [fifth_day]);

    let without_outage = with_crashes(&[], |_, _| Some(json!({ "crashes": 1 })));
    assert_eq!(without_outage.page("/").texts(".shading"), [""; 0]);
}

#[test]
fn gauge_chart_axis_is_labelled_as_installations() {
    let receiver = with_crashes(&[], |_, _| Some(json!({ "crashes": 1 })));

    assert_eq!(receiver.page("/fields/environment.coreCount").texts(".axis"), ["Total", "Number of installations"]);
    assert_eq!(receiver.page("/fields/shop.crashes").texts(".axis"), [""; 0]);
}

#[test]
fn counters_card_omits_a_redundant_subheading() {
    let subheadings = |sections: &[&str]| {
        let mut fields = Vec::new();
        let mut node = report(1, 1, "1.0.0");
        for section in sections {
            fields.push(json!({ "path": format!("{section}.errors"), "type": "count", "accumulates": true }));
            node[section] = json!({ "errors": 1 });
        }
        let receiver = with_lines(&json!(fields), &[], [exported(&node, 1, 1)]);
        receiver.page("/").texts("main > article > h3")
    };

    assert_eq!(subheadings(&["counts"]), [""; 0]);
    assert_eq!(subheadings(&["backups"]), ["Backups"]);
    assert_eq!(subheadings(&["counts", "backups"]), ["Counts", "Backups"]);
}

#[test]
fn byte_sparkline_keeps_values_that_look_like_overflows() {
    let fields = json!([{ "path": "shop.uploads", "type": "count", "unit": "bytes", "accumulates": true }]);
    let line =
        |days_ago| shop_line(1, days_ago, "1.0.0", json!({ "uploads": if days_ago == 10 { 1_u64 << 32 } else { 1 } }));
    let receiver = with_lines(&fields, &[], (1..=22).map(line));

    assert_eq!(sparkline(&receiver.page("/"))[4..7], [Some(0), Some(100), Some(0)]);
}

#[test]
fn filtered_and_public_pages_have_no_sparklines() {
    let crashing = |_, _| Some(json!({ "crashes": 1 }));
    let private = with_crashes(&[], crashing);
    let public = with_crashes(&["--public"], crashing);
    let sparklines = |receiver: &TestReceiver, url| receiver.page(url).texts(".sparkline").len();

    assert_eq!(sparklines(&private, "/"), 1);
    assert_eq!(sparklines(&private, "/?version=1.0"), 0);
    assert_eq!(sparklines(&public, "/"), 0);
}

/// Each column of a summary row would cover different cohorts, so retention could appear to rise with nobody returning.
#[test]
fn retention_table_has_no_summary_row() {
    let first_days = [(1, 60), (2, 40), (3, 12)];
    let lines = first_days.into_iter().flat_map(|(number, first)| {
        (1..=first).map(move |days_ago| shop_line(number, days_ago, "1.0.0", json!({ "sso": number == 2 })))
    });
    let receiver = with_lines(&json!([{ "path": "shop.sso", "type": "flag" }]), &[], lines);

    assert_eq!(receiver.page("/").texts(".stays tbody th"), ["December", "November"]);
    assert_eq!(receiver.page("/fields/shop.sso").texts(".stays tbody th"), ["Yes", "No"]);
}

#[test]
fn short_periods_use_weekly_cohorts_given_ten_new_installations_per_week() {
    let with_campaign = |options| {
        let mut lines = Vec::new();
        for number in 1..=41 {
            let days: &[u64] = match number {
                1 => &[28, 21, 14, 7, 1],
                // New on Sunday, 6 December, and retained.
                2..=11 => &[17, 16, 9],
                // New on Monday, 7 December, and then gone.
                _ => &[16, 15],
            };
            let version = if number == 41 { "2.0.0" } else { "1.0.0" };
            lines.extend(days.iter().map(|days_ago| shop_line(number, *days_ago, version, json!({}))));
        }
        lines.extend((2..=11).map(|number| shop_line(number, 2, "1.0.0", json!({}))));

        let receiver = TestReceiver::with(options);
        receiver.import(&[], lines);
        receiver
    };
    let receiver = with_campaign(&[]);

    for url in ["/", "/?period=30d", "/?environment.os=Debian"] {
        let rows = receiver.page(url).rows("Retention");
        assert_eq!(rows, ["7 Dec | 30 | 0% of 30", "30 Nov | 10 | 10 of 10"], "{url}");
    }
    // Version 1.0 has only 39 new installations in four weeks.
    for url in ["/?period=1y", "/?period=all", "/?version=1.0"] {
        assert_eq!(receiver.page(url).texts(".stays tbody th"), ["December"], "{url}");
    }
    assert_eq!(with_campaign(&["--public"]).page("/").texts(".stays tbody th"), ["December"]);
}

#[test]
fn projections_card_shows_running_projections() {
    let mut node = report(1, 1, "26.1.0");
    node["projections"] = json!({ "customProjectionCount": 0, "totalCount": 5, "totalRunningCount": 5 });
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&node, 1, 1)]);

    assert_eq!(receiver.page("/").row("Projections", "Running projections"), "5 | 5");
}

/// Of 40 shops, 10 have sftp, 5 have s3, 5 have an empty list and 4 don't report their backends.
fn with_backends(options: &[&str]) -> TestReceiver {
    let fields = json!([
        { "path": "shop.backends", "type": "labels" },
        { "path": "shop.sso", "type": "flag" },
        { "path": "shop.users", "type": "count" },
    ]);
    let line = |number| {
        let shop = match number {
            1..=10 => json!({ "backends": ["local", "sftp"], "sso": true, "users": 1 }),
            11..=15 => json!({ "backends": ["local", "s3"], "sso": false }),
            16..=20 => json!({ "backends": [] }),
            21..=24 => json!({}),
            _ => json!({ "backends": ["local"] }),
        };
        let version = match number {
            1..=3 => "2.0.0",
            4..=5 => "2.0.1",
            _ => "1.0.0",
        };
        shop_line(number, 1, version, shop)
    };
    with_lines(&fields, options, (1..=40).map(line))
}

#[test]
fn negated_filter_selects_installations_that_report_the_field_without_the_value() {
    let receiver = with_backends(&[]);

    for (filter, expected) in [
        ("_not=shop.backends:sftp", 26),
        ("_not=shop.backends:sftp&_not=shop.backends:s3", 21),
        ("_not=shop.backends:sftp&shop.backends=local", 21),
        ("_not=shop.sso:true", 5),
        ("_not=version:2.0", 35),
        ("_not=version:2.0.1", 38),
        ("_not=version:2.0.1&_not=version:1.0", 3),
        ("_not=version:2.0&_not=shop.sso:false", 5),
    ] {
        let days = receiver.get(&format!("/api/v1/installations.json?{filter}")).json();
        assert_eq!(days[0]["active"], expected, "{filter}");
        receiver.check_links(&receiver.page(&format!("/?{filter}")), 1);
    }
}

#[test]
fn flag_label_and_version_filter_chips_can_be_inverted() {
    let receiver = with_backends(&[]);
    let page = |filter| receiver.page(&format!("/?{filter}"));

    for (filter, inverted, name) in [
        ("shop.backends=sftp", "_not=shop.backends%3Asftp", "Shop › Backends: not sftp ✕"),
        ("shop.sso=true", "_not=shop.sso%3Atrue", "Shop › SSO: No ✕"),
        ("version=2.0", "_not=version%3A2.0", "Release: not 2.0 ✕"),
    ] {
        assert_eq!(page(filter).attributes(".invert", "href"), [format!("?{inverted}")]);
        assert_eq!(page(inverted).texts(".chip"), [name]);
        assert_eq!(page(inverted).attributes(".invert", "href"), [format!("?{filter}")]);
    }

    assert_eq!(page("shop.users=1").texts(".invert").len(), 0);
    // A URL can't require two values of the same field, so the `_not` chip can't be inverted here.
    let both = page("shop.backends=local&_not=shop.backends:sftp");
    assert_eq!(both.attributes(".invert", "href"), ["?_not=shop.backends%3Alocal&_not=shop.backends%3Asftp"]);
}

#[test]
fn page_of_downgrades_says_which_release_they_run_now() {
    let lines = (1..=16).flat_map(|days_ago| {
        let version = move |number| if number <= 20 && days_ago <= 3 { "1.0.0" } else { "2.0.0" };
        (1..=60).map(move |number| shop_line(number, days_ago, version(number), json!({})))
    });

    let page = with_lines(&json!([{ "path": "shop.sso", "type": "flag" }]), &[], lines).page("/?_back=2.0");
    assert_contains(&page.texts(".compared tbody th").join(" | "), "Release: 1.0");
}

#[test]
fn negated_chip_keeps_the_name_that_the_catalogue_gives_a_range() {
    let fields = json!([{ "path": "shop.users", "type": "count", "names": { "Up to 8": "Up to 8 (Free)" } }]);
    let receiver = with_lines(&fields, &[], [shop_line(1, 1, "1.0.0", json!({ "users": 20 }))]);

    assert_eq!(receiver.page("/?_not=shop.users:0..8").texts(".chip"), ["Shop › Users: not Up to 8 (Free) ✕"]);
}

#[test]
fn negated_chip_names_the_values_that_remain() {
    let receiver = with_backends(&[]);

    for (filter, name) in [
        ("_not=_oldest:..2.0", "Release: newer than 2.0 ✕"),
        ("_not=version:2.0..", "Release: older than 2.0 ✕"),
        ("_not=shop.users:9..", "Shop › Users: Up to 8 ✕"),
        ("_not=shop.users:0..8", "Shop › Users: Over 8 ✕"),
        ("_not=shop.users:1..", "Shop › Users: None ✕"),
        ("_not=shop.backends:sftp&_not=shop.backends:s3", "Shop › Backends: not sftp and not s3 ✕"),
    ] {
        assert_eq!(receiver.page(&format!("/?{filter}")).texts(".chip"), [name]);
    }
}

#[test]
fn inverted_filter_chip_keeps_its_place() {
    let page = with_backends(&[]).page("/?shop.sso=true&version=2.0");

    let expected = ["?_not=shop.sso%3Atrue&version=2.0", "?shop.sso=true&_not=version%3A2.0"];
    assert_eq!(page.attributes(".invert", "href"), expected);
}

#[test]
fn negated_filter_is_rejected_on_public_dashboards_or_when_malformed() {
    let public = with_backends(&["--public"]);
    assert_eq!(public.get("/?_not=version:2.0").status, 400);
    assert_eq!(public.page("/?version=1.0").texts(".invert").len(), 0);

    let private = with_backends(&[]);
    assert_contains(&private.get("/?_not=sftp").body, "a field and a value, such as _not=version:26.1");
    assert_contains(&private.get("/?_not=shop.sso:yes").body, "true, false");
}

#[test]
fn switching_to_or_from_a_dev_build_of_the_same_version_is_not_a_downgrade() {
    let moves = [
        ("2.11.0-dev+g1a2b3c4", "2.11.0-beta.1"),
        ("2.11.0-rc.1", "2.11.0-nightly.20261201"),
        ("2.11.0-dev+40718263", "2.11.0-dev+a1b2c3d4"),
        // Only these are downgrades.
        ("2.11.0-rc.1", "2.11.0-beta.1"),
        ("2.11.0-dev+g1a2b3c4", "2.10.0-rc.1"),
    ];
    let lines = (1..).zip(moves).flat_map(|(number, (before, after))| {
        (1..=22).map(move |days_ago| shop_line(number, days_ago, if days_ago > 3 { before } else { after }, json!({})))
    });
    let receiver = with_lines(&json!([{ "path": "shop.sso", "type": "flag" }]), &[], lines);

    assert_eq!(receiver.page("/?_back=2.11").texts(".first strong"), ["2"]);
}

#[test]
fn largest_filter_says_why_it_cannot_rank_installations() {
    let fields = json!([{ "path": "shop.seats", "type": "count", "size": true }]);
    let overview = |installations: u128, shop: Value, filter: &str| {
        let lines = (1..=installations).map(|number| shop_line(number, 1, "1.0.0", shop.clone()));
        with_lines(&fields, &[], lines).page(&format!("/?{filter}")).text()
    };

    let unreported = r#"goes by the field marked "size": true in the catalogue, and no installation reports it."#;
    assert_contains(&overview(20, json!({}), "_largest=true"), unreported);
    assert_contains(&overview(19, json!({ "seats": 5 }), "_largest=true"), "needs at least 20 installations.");
    assert_contains(&overview(20, json!({ "seats": 5 }), "_largest=true&version=2.0"), "No installations match");
}

#[test]
fn key_of_names_matches_its_label_case_insensitively() {
    let names = json!({ "LDAPS": "Directory", "SAML": "Ignored", "Saml": "Federation" });
    let fields = json!([{ "path": "shop.login", "type": "label", "labels": ["ldaps", "Saml"], "names": names }]);
    let receiver = with_lines(&fields, &[], [shop_line(1, 1, "1.0.0", json!({ "login": "LDAPS" }))]);

    assert_eq!(receiver.page("/?shop.login=ldaps").texts(".chip"), ["Shop › Login: Directory ✕"]);
    assert_eq!(receiver.page("/?shop.login=Saml").texts(".chip"), ["Shop › Login: Federation ✕"]);
}

#[test]
fn blank_title_or_name_is_replaced_by_the_default() {
    let fields = json!([{ "path": "shop.login", "type": "label", "title": "", "names": { "ldaps": " " } }]);
    let receiver = with_lines(&fields, &[], [shop_line(1, 1, "1.0.0", json!({ "login": "ldaps" }))]);

    assert_eq!(receiver.page("/?shop.login=ldaps").texts(".chip"), ["Shop › Login: ldaps ✕"]);
}
