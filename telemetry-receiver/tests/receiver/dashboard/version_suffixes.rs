//! Filters by a version that isn't spelled as it is stored.

use std::collections::BTreeSet;

use serde_json::json;

use crate::fixtures::shop_lines;
use crate::support::{TestReceiver, assert_contains, time};

const EXPLANATION: &str = "1.4.0-acme.3 is stored as 1.4.0, because prefixes and unknown suffixes are dropped";

/// Starts a receiver with 24 reports. Half of its 12 installations run `1.4.0-acme.3`, and the others `1.4.0-acme.4`.
fn receiver() -> TestReceiver {
    let receiver = TestReceiver::start();
    let version = |number| if number <= 6 { "1.4.0-acme.3" } else { "1.4.0-acme.4" };
    receiver.import(&[], shop_lines(1..=12, [2, 1], |number, _| (version(number), json!({}))));
    receiver
}

/// Starts a receiver with a report from each of these versions on each of two days.
fn with_versions(versions: &[&'static str]) -> TestReceiver {
    let receiver = TestReceiver::start();
    let installations = 1..=versions.len() as u128;
    receiver.import(&[], shop_lines(installations, [2, 1], |number, _| (versions[number as usize - 1], json!({}))));
    receiver
}

#[test]
fn overview_explains_a_filter_by_a_version_with_an_unknown_suffix() {
    let receiver = receiver();

    for filter in [
        "version=1.4.0-acme.3", "version=1.4.0-acme.3..", "_oldest=1.4.0-acme.3", "_left=version:1.4.0-acme.3",
        "_back=1.4.0-acme.3",
    ] {
        let page = receiver.page(&format!("/?{filter}")).text();
        assert_contains(&page, &format!("Version {EXPLANATION}. Filter by 1.4.0 instead."));
        assert!(!page.contains("No installations match"), "{filter}: {page}");
    }
}

#[test]
fn field_page_explains_it_too() {
    assert_contains(&receiver().page("/fields/environment.os?version=1.4.0-acme.3").text(), EXPLANATION);
}

#[test]
fn overview_does_not_blame_a_version_that_can_be_matched() {
    let receiver = receiver();

    for filter in ["version=1.4.0-rc.1", "version=v1.5.0..", "version=1.5&_not=version:1.4.0-acme.3"] {
        assert_contains(&receiver.page(&format!("/?{filter}")).text(), "No installations match these filters.");
    }
}

#[test]
fn erase_refuses_a_version_that_is_not_stored() {
    let receiver = receiver();
    let erase = |filter| receiver.fail(&["erase", "--day", &time(1)[..10], "--where", filter]);

    for filter in [
        "version=1.4.0-acme.3", "_not=version:1.4.0-acme.3", "version=..1.4.0-acme.3", "version=..1.4-acme.3",
        "version=..1.4.0%2Bacme.3", "version=..1.4.0~acme.3", "version=..1.4.0_acme.3", "_oldest=..1.4.0-acme.3",
        "version=..v1.4.0-g1a2b3c4", "version=1.4.0rc1%2Bacme..",
    ] {
        assert_contains(&erase(filter), "is stored as 1.4");
    }
    assert_contains(&erase("_not=version:1.4.0+build.3"), "Fix: write + as %2B");
    receiver.verify(24);
}

#[test]
fn download_finds_an_exact_version_that_has_a_prefix() {
    let receiver = with_versions(&["v3.2.1", "v3.2.2", "v2026-10-13"]);

    for (filter, active) in [
        ("version=v3.2.1", 1),
        ("version=v3.2", 2),
        ("version=v2026-10-13", 1),
        ("_oldest=v3.2.1", 1),
        ("_not=version:v3.2.1", 2),
    ] {
        let days = receiver.get(&format!("/api/v1/installations.json?{filter}")).json();
        assert_eq!(days[1]["active"], active, "{filter}");
    }
}

#[test]
fn range_includes_a_limit_that_has_a_prefix() {
    let receiver = with_versions(&["1.3.9", "1.4.0", "2.0.0"]);
    let erase = |filter: &str| receiver.succeed(&["erase", "--day", &time(1)[..10], "--where", filter, "--dry-run"]);

    for range in ["v1.4.0..", "oss-v1.4.0..", "v1.4..", "..1.x"] {
        assert_eq!(receiver.page(&format!("/?version={range}")).number("Active"), "2", "{range}");
        assert_contains(&erase(&format!("version={range}")), "Would erase 2 reports");
        assert_contains(&erase(&format!("_not=version:{range}")), "Would erase 1 report");
    }
}

#[test]
fn limit_without_a_patch_number_covers_its_series_however_it_is_written() {
    let receiver = with_versions(&["1.3.9", "1.4.0", "1.4.7", "1.6.0"]);

    for (range, active) in [("..1-4", "3"), ("1-4..1-4", "2"), ("1.4-LTS..", "3"), ("1.4.x%20..%201.5.x", "2")] {
        assert_eq!(receiver.page(&format!("/?version={range}")).number("Active"), active, "{range}");
    }
}

/// In fields other than the product's version, `1.4` doesn't match 1.4.0.
#[test]
fn erase_advises_a_range_instead_of_a_wildcard() {
    let error = receiver().fail(&["erase", "--day", &time(1)[..10], "--where", "_not=environment.osVersion:1.4.x"]);

    assert_contains(&error, "Fix: filter by the range 1.4..1.4");
}

#[test]
fn page_advises_a_range_instead_of_a_wildcard() {
    let receiver = with_versions(&["0.4.8.12", "0.4.8.16", "0.4.9.1"]);

    assert_contains(&receiver.page("/?version=0.4.8.x").text(), "Filter by 0.4.8..0.4.8 instead");
    assert_eq!(receiver.page("/?version=0.4.8..0.4.8").number("Active"), "2");
}

#[test]
fn erase_refuses_a_comparison_sign_and_its_advice_spares_the_limit() {
    let receiver = with_versions(&["24.10.0", "25.0.0", "25.0.1"]);
    let day = &time(1)[..10];

    let error = receiver.fail(&["erase", "--day", day, "--where", "version=24.10..<25.0"]);
    assert_contains(&error, "such as 24.10..25.0, which includes 25.0; _not=version:25.0 excludes it");
    let error = receiver.fail(&["erase", "--day", day, "--where", "version=>24.10,<25.0"]);
    assert_contains(&error, "_not=version:24.10&_not=version:25.0 excludes both");

    let output = receiver.succeed(&["erase", "--day", day, "--where", "version=24.10..25.0&_not=version:25.0"]);
    assert_contains(&output, "Erased 1 report");
}

#[test]
fn range_includes_other_spellings_of_its_limits() {
    let receiver = with_versions(&["2.0.0-RC.1", "24.04.1", "24.10.4"]);

    for range in ["2.0.0-rc.1..3", "24.4..24.9", "24.10.4.0.."] {
        assert_eq!(receiver.page(&format!("/?version={range}")).number("Active"), "1", "{range}");
    }
}

#[test]
fn filter_with_an_epoch_or_a_name_selects_the_stored_version() {
    let receiver = with_versions(&["1.3.0", "1:2.5.0-1", "3.0.0"]);

    for filter in ["version=1:2.5..", "version=..s3/2.5.0", "field.version=1:2.5.0-1..", "_not=version:1:2.5.0-1"] {
        assert_eq!(receiver.page(&format!("/?{filter}")).number("Active"), "2", "{filter}");
        assert_contains(&receiver.fail(&["erase", "--day", &time(1)[..10], "--where", filter]), "is stored as 2.5");
    }
}

#[test]
fn version_with_dashes_is_found_and_spared_but_a_single_number_stays_unknown() {
    let receiver = with_versions(&["2026-10-13", "2026-10-13", "2026-09-01", "9.9.9", "4711"]);

    assert_eq!(receiver.page("/?version=2026-10-13").number("Active"), "2");
    assert_eq!(receiver.page("/?version=unknown").number("Active"), "1");

    let filter = "_not=version:2026.09&_not=version:2026-10-13";
    assert_eq!(receiver.succeed(&["erase", "--day", &time(1)[..10], "--where", filter]), "Erased 1 report\n");
}

#[test]
fn known_suffix_is_kept_after_a_v_unless_it_is_only_a_commit() {
    let cases = [
        ("v1.4.0-25-g3fa9c21", "1.4.0-25-g3fa9c21"),
        ("v1.4.0-rc.2-5-g3fa9c21", "1.4.0-rc.2-5-g3fa9c21"),
        ("v2.0.0-hotfix1", "2.0.0-hotfix1"),
        ("V2.0.0-2", "2.0.0-2"),
        ("v2.9.3+6eba5be", "2.9.3"),
        ("v2.9.4-rc.1+6eba5be", "2.9.4-rc.1"),
        ("v2.9.5-0-g6eba5be", "2.9.5"),
        ("v2.9.6-acme.3", "2.9.6"),
        ("v2026-10-13", "2026.10.13"),
    ];
    let receiver = with_versions(&cases.map(|(sent, _)| sent));

    let reports = receiver.export(&[]);
    let stored: BTreeSet<_> = reports.iter().map(|report| report["fields"]["version"].as_str().unwrap()).collect();
    assert_eq!(stored, cases.map(|(_, stored)| stored).into());
    assert_eq!(receiver.page("/?version=v2.0.0-hotfix1").number("Active"), "1");
}

#[test]
fn dashboard_refuses_a_plus_or_a_comparison_with_the_range_to_type() {
    let receiver = with_versions(&["2.3.0", "2.4.0", "2.5.0"]);

    for (filter, range) in [("version=2.4+", "2.4.."), ("version=2.4.0%2B", "2.4.0.."), ("version%3C2.4", "..2.4")] {
        let response = receiver.get(&format!("/api/v1/installations.json?{filter}"));
        assert_eq!(response.status, 400, "{filter}");
        assert_contains(&response.body, &format!("such as {range},"));
        assert_eq!(receiver.page(&format!("/?version={range}")).number("Active"), "2", "{range}");
    }
    assert_eq!(receiver.page("/?version=&1797940800").number("Active"), "3");
}

#[test]
fn space_after_a_range_of_versions_is_not_taken_for_a_plus() {
    let receiver = with_versions(&["2.4.0", "2.6.1", "2.7.0"]);

    assert_eq!(receiver.page("/?version=2.4..2.6%20").number("Active"), "2");
}
