//! Exact versions in the release chart, in tables of versions and among the differences.

use serde_json::json;
use telemetry_testkit::{DashboardPage, wait_until};

use crate::fixtures::{shop_line, shop_lines, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report, sheets};

/// Starts a receiver with 22 days of reports. `version(installation, days_ago)` returns `None` to skip one.
fn with_versions(options: &[&str], installations: u128, version: impl Fn(u128, u64) -> Option<String>) -> TestReceiver {
    let mut lines = Vec::new();
    for days_ago in 1..=22 {
        for number in 0..installations {
            let kernel = if number % 2 == 0 { "4.19".to_owned() } else { format!("6.{}", number / 2 % 10) };
            let shop = json!({ "kernel": kernel });
            lines.extend(version(number, days_ago).map(|version| shop_line(number + 1, days_ago, &version, shop)));
        }
    }
    with_lines(&json!([{ "path": "shop.kernel", "type": "version" }]), options, lines)
}

/// Thirty of 40 installations move from 0.7.1 to 0.7.2.
fn one_series(number: u128, days_ago: u64) -> Option<String> {
    Some(if number < 30 && days_ago < 8 { "0.7.2" } else { "0.7.1" }.to_owned())
}

/// Returns the names of the bands in the page's last chart, from the top.
fn bands(page: &DashboardPage) -> Vec<String> {
    let description = page.attributes(".plot > svg", "aria-label").pop().unwrap();
    description.split("; ").map(|band| band.split(':').next().unwrap().to_owned()).collect()
}

#[test]
fn dominant_series_is_split_into_versions() {
    let receiver = with_versions(&[], 40, one_series);
    let page = receiver.page("/");

    assert_eq!(bands(&page), ["0.7.2", "0.7.1"]);
    assert_eq!(
        page.rows("Releases"),
        ["0.7 | 40 100% | 40 100%", "0.7.2 | 30 75% | 40 100%", "0.7.1 | 10 25% | 10 25%"]
    );
    assert_eq!(bands(&receiver.page("/fields/version")), ["0.7.2", "0.7.1"]);
    receiver.check_links(&page, 6);
}

#[test]
fn series_are_split_only_if_the_same_two_hold_90_percent_on_both_days() {
    let bands_with = |others: u128| {
        let receiver = with_versions(&[], 40, |number, days_ago| match number {
            _ if number < others && days_ago >= 8 => Some("0.5.0".to_owned()),
            ..20 => Some("0.6.0".to_owned()),
            _ => one_series(number, days_ago),
        });
        bands(&receiver.page("/"))
    };

    assert_eq!(bands_with(4), ["0.7.2", "0.7.1", "0.6", "0.5"]);
    assert_eq!(bands_with(5), ["0.7", "0.6", "0.5"]);
}

#[test]
fn filtering_by_a_series_splits_it() {
    let receiver = with_versions(&[], 60, |number, _| Some(format!("1.{}.{}", number % 3, number % 2)));
    assert_eq!(bands(&receiver.page("/")), ["1.2", "1.1", "1.0"]);

    let page = receiver.page("/?version=1.1");
    assert_eq!(bands(&page), ["1.1.1", "1.1.0"]);
    assert_eq!(page.row("Releases", "1.1.0"), "10 50% | 10 50%");
    receiver.check_links(&page, 4);
}

#[test]
fn split_chart_outlasts_the_retention_period() {
    let mut receiver = with_versions(&[], 40, one_series);
    receiver.set_retention(2);
    receiver.import(&["--catalogue", "catalogue"], [shop_line(1, 1, "0.7.2", json!({}))]);
    receiver.restart();
    wait_until(|| receiver.export(&[]).len() <= 2 * 40);

    let expected = "0.7.2: 0 on 7 December, and 30 on 21 December; 0.7.1: 40 on 7 December, and 10 on 21 December";
    assert_eq!(receiver.page("/").attributes(".split .plot > svg", "aria-label"), [expected]);
}

#[test]
fn public_dashboards_and_downloads_keep_series() {
    assert_eq!(bands(&with_versions(&["--public"], 40, one_series).page("/")), ["0.7"]);

    let file = with_versions(&[], 40, one_series).get("/api/v1/releases.xlsx");
    let heading = sheets(&file.bytes).swap_remove(1).into_iter().find(|row| row[0] == "day");
    assert_eq!(heading.unwrap(), ["day", "0.7"]);
}

#[test]
fn small_versions_share_a_band_and_are_collapsed_except_the_newest() {
    let version = |number: u128, _| match number {
        ..24 => Some(format!("3.1.{}", 2 + number % 8)),
        24 => Some("3.1.0".to_owned()),
        25 => Some("3.1.1".to_owned()),
        26 => Some("3.1.10".to_owned()),
        _ => Some("3.1.11-rc.1".to_owned()),
    };
    let receiver = with_versions(&[], 28, version);

    for page in ["/", "/fields/version"].map(|url| receiver.page(url)) {
        let largest = ["3.1.9", "3.1.8", "3.1.7", "3.1.6", "3.1.5", "3.1.4", "3.1.3", "3.1.2"];
        assert_eq!(bands(&page), [&largest[..], &["Other"]].concat());
        assert_eq!(page.texts(".part th"), [&["3.1.11-rc.1", "3.1.10"], &largest[..]].concat());
        assert_eq!(page.texts("details :is(.releases, .values) tbody th"), ["3.1.1", "3.1.0"]);
    }
}

#[test]
fn most_common_value_of_a_version_field_is_charted_and_visible() {
    let receiver = with_versions(&[], 40, one_series);

    let page = receiver.page("/fields/shop.kernel");
    assert_eq!(page.texts(".legend bdi"), ["6.9", "6.8", "6.7", "6.6", "6.5", "6.4", "6.3", "4.19"]);
    assert_eq!(page.texts("details .values tbody th"), ["6.2", "6.1", "6.0"]);
    assert_eq!(receiver.page("/").texts("details .shares tbody th"), ["6.2", "6.1", "6.0"]);
}

#[test]
fn value_that_was_common_at_the_start_stays_in_the_chart() {
    let lines = shop_lines(1..=20, 1..=15, |number, days_ago| {
        let kernel = if days_ago > 4 { "7.0".to_owned() } else { format!("6.{}", number % 10) };
        ("1.0.0", json!({ "kernel": kernel }))
    });
    let receiver = with_lines(&json!([{ "path": "shop.kernel", "type": "version" }]), &[], lines);

    assert_eq!(receiver.page("/fields/shop.kernel").texts(".legend bdi")[0], "7.0");
}

#[test]
fn version_that_is_spelled_like_its_series_does_not_include_newer_patches() {
    let page = with_versions(&[], 40, |number, _| Some(if number < 10 { "6.4" } else { "6.4.1" }.to_owned())).page("/");

    assert_eq!(page.rows("Releases")[2], "6.4 | 10 25% | 10 25%");
}

#[test]
fn most_common_series_is_visible_below_many_newer_ones() {
    let receiver = with_versions(&[], 24, |number, _| {
        Some(if number < 12 { format!("2.{number}.0") } else { "1.0.0".to_owned() })
    });

    let collapsed = receiver.page("/").texts("details .releases tbody th");
    assert_eq!(collapsed, ["2.3", "2.2", "2.1", "2.0"]);
}

#[test]
fn exact_version_replaces_its_series_among_the_differences() {
    let receiver = with_versions(&[], 80, |number, days_ago| match number {
        ..20 => (days_ago > 10).then(|| "1.0.1".to_owned()),
        20..30 => Some("1.0.2".to_owned()),
        _ => Some(format!("{}.0.0", 2 + number % 5)),
    });

    assert_eq!(receiver.page("/?_gone=true").rows("Compared with all"), ["Release: 1.0.1 | 20 25% | 20 100%"]);
}

#[test]
fn band_that_is_too_narrow_for_its_label_is_in_the_legend() {
    let version = |_, days_ago| match days_ago {
        9.. => Some("1.0.0".to_owned()),
        8 => Some("2.0.0".to_owned()),
        _ => Some("3.0.0".to_owned()),
    };
    let page = with_versions(&[], 10, version).page("/");

    assert_eq!(page.texts(".split .plot text"), ["3.0", "1.0"]);
    assert_eq!(page.texts(".split .legend bdi"), ["2.0"]);
}

#[test]
fn stray_builds_do_not_take_the_colours_of_common_series() {
    let version = |number, _| Some(if number < 12 { format!("4.{}.0", number % 3) } else { format!("9.{number}.0") });
    let receiver = with_versions(&[], 20, version);

    let named = ["9.19", "9.18", "9.17", "9.16", "9.15", "4.2", "4.1", "4.0"];
    assert_eq!(bands(&receiver.page("/")), [&named[..], &["Other"]].concat());
    assert_eq!(receiver.page("/fields/environment.coreCount").row("By release", "4.0"), "4 | 4 | 4");
}

#[test]
fn new_series_and_formerly_large_series_get_a_colour() {
    let receiver = with_versions(&[], 29, |number, days_ago| match number {
        _ if days_ago > 10 => Some("1.0.0".to_owned()),
        ..24 => Some(format!("2.{}.0", number / 3)),
        _ => Some(format!("3.{}.0", (number - 24) / 2)),
    });

    // Only one installation runs 3.2.
    assert_eq!(bands(&receiver.page("/")), ["3.1", "3.0", "2.7", "2.6", "2.5", "2.4", "2.3", "1.0", "Other"]);
}

#[test]
fn two_series_are_not_split_if_most_installations_would_be_other() {
    let bands_with = |installations| {
        bands(&with_versions(&[], installations, |number, _| Some(format!("1.{}.{number}", number % 2))).page("/"))
    };

    assert_eq!(bands_with(16).last().unwrap(), "Other");
    assert_eq!(bands_with(17), ["1.1", "1.0"]);
}

#[test]
fn share_of_a_version_includes_installations_without_one() {
    let version = |number, _| Some(["0.4.1", "0.4.2", "0.4.2", "unknown"][number as usize % 4].to_owned());

    assert_eq!(with_versions(&[], 40, version).page("/fields/version").row("Distribution", "0.4.2"), "20 50% | 20 50%");
}

#[test]
fn patch_upgrade_is_among_the_largest_changes() {
    assert_eq!(with_versions(&[], 40, one_series).page("/").rows("Largest changes"), ["Release: 0.7.2 | 0 | 30 75%"]);
}

#[test]
fn footer_explains_the_first_week_of_data() {
    let footer = |days| {
        let receiver = with_versions(&[], 1, |_, days_ago| (days_ago <= days).then(|| "1.0.0".to_owned()));
        receiver.page("/").texts("footer").concat()
    };

    assert!(footer(7).contains("one report makes an installation active"));
    assert!(footer(8).contains("becomes active on the second day"));
}

#[test]
fn unknown_release_is_not_pinned_by_its_colour() {
    let receiver = with_versions(&[], 14, |number, _| match number {
        ..2 => Some("unknown".to_owned()),
        _ => Some(format!("1.{}.0", number.min(11))),
    });

    assert_eq!(receiver.page("/").texts("details .releases tbody th"), ["1.3", "1.2", "Unknown"]);
}

#[test]
fn range_of_one_version_is_captioned_differently_from_the_exact_version() {
    let versions = ["0.4.9.11", "0.4.9+debian", "0.4.9-rc.1"];
    let lines = shop_lines(1..=3, 1..=2, |number, _| (versions[number as usize - 1], json!({})));
    let receiver = with_lines(&json!([]), &[], lines);

    for (version, caption, installations) in
        [("0.4.9", "0.4.9", "0"), ("0.4.9..0.4.9", "0.4.9 with any suffix", "2"), ("0.4..0.4", "0.4", "3")]
    {
        let page = receiver.page(&format!("/?version={version}"));
        assert_eq!(page.texts(".chip"), [format!("Release: {caption} ✕")]);
        assert_eq!(page.texts(".first strong"), [installations]);
    }
}

/// Starts a receiver with 12 single nodes on 24.10.5, and one more installation whose nodes have these versions.
fn with_one_rare_installation(versions: &[&str], options: &[&str]) -> TestReceiver {
    let mut lines = shop_lines(1..=12, [1], |_, _| ("24.10.5", json!({})));
    for (node, version) in (13..).zip(versions) {
        lines.push(exported(&report(13, node, version), 1, node));
    }
    with_lines(&json!([]), options, lines)
}

#[test]
fn release_of_a_clusters_oldest_node_has_a_row_unless_it_is_rare_and_public() {
    let overview = |options| with_one_rare_installation(&["23.10.1", "24.10.5"], options).page("/");

    assert_eq!(overview(&[]).counts("Releases", "23.10"), [0, 1]);
    assert!(!overview(&["--public"]).text().contains("23.10"));
}

#[test]
fn only_version_of_a_series_is_named_unless_it_is_rare_and_public() {
    let page = |options| with_one_rare_installation(&["23.10.77"], options).page("/fields/version").text();

    assert_contains(&page(&[]), "23.10.77");

    let public = page(&["--public"]);
    assert_contains(&public, "24.10.5");
    assert!(!public.contains("23.10.77"), "{public}");
}
