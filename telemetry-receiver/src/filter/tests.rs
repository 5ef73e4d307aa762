use std::collections::BTreeMap;

use telemetry_testkit::Random;

use super::*;

fn read(parameters: &[(&str, &str)]) -> Result<Selection, String> {
    Selection::read(parameters.iter().copied(), &Catalogue::built_in().unwrap())
}

/// Returns the values in `stored` that match the filter `field=parameter`.
fn matching<'a>(field: &str, parameter: &str, stored: &[&'a str]) -> Vec<&'a str> {
    let selection = read(&[(field, parameter)]).unwrap();
    stored.iter().copied().filter(|value| selection.conditions()[0].accepts(field, value)).collect()
}

#[test]
fn major_or_minor_version_selects_release_series() {
    let releases = ["", "9.0", "24.10", "25.0", "25.1", "26.0", "26.1", "260.1"];

    for (value, expected) in [
        ("26.1", &["26.1"][..]),
        ("26", &["26.0", "26.1"]),
        ("..24.10", &["9.0", "24.10"]),
        ("..25", &["9.0", "24.10", "25.0", "25.1"]),
        ("25.1..26", &["25.1", "26.0", "26.1"]),
        ("26.1..", &["26.1", "260.1"]),
        ("99.9", &[]),
        ("unknown", &[""]),
    ] {
        let selection = read(&[("version", value)]).unwrap();
        let found: Vec<_> = releases.into_iter().filter(|release| selection.accepts_release(release)).collect();

        assert_eq!(found, expected, "{value}");
        assert!(selection.is_by_release(), "{value}");
    }
}

#[test]
fn comparison_sign_is_refused_with_the_range_to_type() {
    for (name, value, advice) in [
        ("version", "<25.0", "such as ..25.0, which includes 25.0; _not=version:25.0 excludes it"),
        ("version", "!25.0", "_not=version:25.0 excludes it"),
        ("version", ">=24.10,<26.1", "such as 24.10..26.1,"),
        ("_oldest", ">25.0", "such as 25.0..,"),
        ("_not", "version:>= v25.0", "such as 25.0..,"),
        ("version", "2.4+", "such as 2.4.., which includes 2.4;"),
        ("version", "2.4.0 ", "such as 2.4.0..,"),
        ("_not", "version:v2.4+", "such as 2.4..,"),
        ("environment.osVersion", "22.04+", "such as 22.04..,"),
        ("version<25.0", "", "such as ..25.0, which includes 25.0; _not=version:25.0 excludes it"),
        ("version >", "2.4", "such as 2.4..,"),
        ("version!", "2.4", "_not=version:2.4 excludes it"),
        ("environment.coreCount>4", "", "a range such as environment.coreCount=1..8"),
        ("_back", "<=25.0", "such as ..25.0, which includes 25.0)"),
    ] {
        let error = read(&[(name, value)]).unwrap_err();
        assert!(error.contains(advice), "{error}");
    }

    for version in ["1!25.0.0", "25.0.0~rc1", "25.0.0+build7"] {
        assert!(read(&[("version", version)]).is_ok(), "{version}");
    }
}

#[test]
fn full_version_matches_exactly() {
    assert_eq!(matching("version", "26.1.0", &["26.1.0", "26.1.1"]), ["26.1.0"]);
    assert!(!read(&[("version", "26.1.0")]).unwrap().is_by_release());
}

#[test]
fn release_and_exact_version_merge_into_one_condition() {
    let selection = read(&[("version", "25.1"), ("version", "26.1.0")]).unwrap();
    let [condition] = selection.conditions() else { panic!("{selection:?}") };

    assert!(condition.accepts(RELEASE, "25.1"));
    assert!(condition.accepts(VERSION, "26.1.0"));
    assert!(!selection.is_by_release());
}

/// Dashboard rows link to exact values, and `erase` must not delete more than the row shows.
#[test]
fn os_version_matches_exactly_unless_given_as_a_range() {
    let os_versions = |value| matching("environment.osVersion", value, &["20.04", "22.04.1", "24.04.2", "24.10"]);

    assert_eq!(os_versions("22.04..24.04"), ["22.04.1", "24.04.2"]);
    assert_eq!(os_versions("24..24"), ["24.04.2", "24.10"]);
    assert_eq!(os_versions("22.04"), [""; 0]);
    assert_eq!(os_versions("20.04"), ["20.04"]);
}

#[test]
fn oldest_node_filter_accepts_releases_and_versions() {
    let oldest = |value| matching(OLDEST, value, &["24.10.4", "v25.0.1", "25.0.2", "25.1.0"]);

    assert_eq!(oldest("..25.0"), ["24.10.4", "v25.0.1", "25.0.2"]);
    assert_eq!(oldest("25.0"), ["v25.0.1", "25.0.2"]);
    assert_eq!(oldest("..25.0.1"), ["24.10.4", "v25.0.1"]);
}

#[test]
fn left_parameter_parses_and_validates_its_nested_filter() {
    let catalogue = Catalogue::built_in().unwrap();
    let system = read(&[("environment.os", "Debian"), ("environment.osVersion", "1:12")]).unwrap();
    let mut selection = Selection::default();
    selection.set(&[Condition::nested(LEFT, system.conditions())]);

    assert_eq!(selection.to_string(), "_left=environment.os%3ADebian&_left=environment.osVersion%3A1%3A12");
    assert_eq!(selection.nested(LEFT, &catalogue), Ok(system));
    assert!(read(&[("_left", "Debian")]).unwrap_err().contains("a field and a value"));
    assert!(read(&[("_left", "environment.isKubernetes:yes")]).unwrap_err().contains("expected one of: true, false"));
}

#[test]
fn inverting_os_condition_drops_os_version_condition() {
    let selection = read(&[("environment.os", "Debian"), ("environment.osVersion", "12")]).unwrap();
    let inverted = |index: usize| selection.inverted(&selection.conditions()[index]).unwrap().to_string();

    assert_eq!(inverted(0), "_not=environment.os%3ADebian");
    assert_eq!(inverted(1), "environment.os=Debian&_not=environment.osVersion%3A12");
}

#[test]
fn derived_fields_can_be_used_in_filters() {
    for (name, value) in [("_reports", "3.."), ("_nodes", "2.."), ("_oldest", "..25.0"), ("_mixed", "true")] {
        assert_eq!(read(&[(name, value)]).unwrap().to_string(), format!("{name}={value}"));
    }
}

#[test]
fn numeric_filters_match_histogram_buckets() {
    let field = "persistentSubscriptions.count";

    // The stored values are bucket indexes. Bucket 4 covers 5 to 8.
    assert_eq!(matching(field, "1..8", &["0", "1", "4", "5", ""]), ["1", "4"]);
    for value in ["many", "", "8..1"] {
        assert!(read(&[(field, value)]).unwrap_err().contains("such as 0, 1..8"), "{value}");
    }
}

#[test]
fn repeated_parameters_merge_into_one_condition() {
    let selection = read(&[("environment.os", "Debian"), ("version", "26.1"), ("environment.os", "Ubuntu")]).unwrap();

    assert_eq!(selection.to_string(), "environment.os=Debian&environment.os=Ubuntu&version=26.1");
}

#[test]
fn set_replaces_conditions_and_remove_also_drops_the_version() {
    let mut selection =
        read(&[("environment.os", "Debian"), ("version", "26.1"), ("environment.os", "Ubuntu")]).unwrap();
    let link = read(&[("environment.os", "Red Hat Enterprise Linux"), ("environment.osVersion", "9.4")]).unwrap();

    selection.set(link.conditions());
    assert_eq!(
        selection.to_string(),
        "version=26.1&environment.os=Red%20Hat%20Enterprise%20Linux&environment.osVersion=9.4"
    );

    selection.remove(&link.conditions()[0]);
    assert_eq!(selection.to_string(), "version=26.1");
    assert!(selection.accepts_release("26.1"));
    assert!(!selection.accepts_release("25.1"));
}

#[test]
fn misaligned_range_error_suggests_nearest_buckets() {
    let error = |value| read(&[("persistentSubscriptions.count", value)]).unwrap_err();

    assert!(error("7").ends_with("(expected whole histogram buckets, such as 5..8)"), "{}", error("7"));
    assert!(error("1..7").ends_with("such as 1..4 or 1..8)"), "{}", error("1..7"));
    assert!(error("100..").contains("such as 129.. or 65.."), "{}", error("100.."));
}

#[test]
fn prefix_or_wildcard_of_a_limit_makes_no_difference() {
    for (given, plain) in [
        ("v1.4.0..", "1.4.0.."),
        ("oss-v23.10.0..V24.2.0", "23.10.0..24.2.0"),
        ("v1.5.0-rc.1..", "1.5.0-rc.1.."),
        ("v1.5..2.x", "1.5..2"),
        ("1.4.x..1.5.2", "1.4..1.5.2"),
    ] {
        for field in [VERSION, OLDEST] {
            assert_eq!(read(&[(field, given)]), read(&[(field, plain)]), "{field}={given}");
        }
    }
}

#[test]
fn prerelease_without_a_patch_number_is_not_widened_to_its_series() {
    let versions = ["2026.11.3", "2026.12b3", "2026.12b4", "2026.12b5", "2026.12"];
    assert_eq!(matching("version", "..2026.12b4", &versions), ["2026.11.3", "2026.12b3", "2026.12b4"]);
}

#[test]
fn prerelease_precedes_its_release_whatever_separates_its_tag() {
    for prerelease in ["0.6.2-dev.3", "0.6.2.dev3", "0.6.2.Beta1"] {
        let versions = ["0.6.1", prerelease, "0.6.2", "0.6.2.17"];

        assert_eq!(matching("version", "0.6.2..0.6.2", &versions), ["0.6.2", "0.6.2.17"]);
        assert_eq!(matching("version", "0.6.2..", &versions), ["0.6.2", "0.6.2.17"]);
        assert_eq!(matching("version", "..0.6.2", &versions), versions);
        assert_eq!(matching(OLDEST, "0.6..0.6", &versions), versions);
    }

    assert_eq!(matching(OLDEST, "2026.12..2026.12", &["2026.12.dev3"]), ["2026.12.dev3"]);
    assert_eq!(matching(OLDEST, "2026-10-13..", &["2026-10-13.dev1", "2026-10-13"]), ["2026-10-13"]);
}

#[test]
fn range_includes_the_builds_of_its_upper_limit() {
    let kernels = ["5.14.0-427.13.1.el9_4.x86_64", "5.14.0-427.16.1.el9_4.x86_64"];

    assert_eq!(matching("environment.osVersion", "..5.14.0-427.13.1", &kernels), ["5.14.0-427.13.1.el9_4.x86_64"]);
}

#[test]
fn range_with_patch_number_compares_full_versions() {
    let versions = ["3.9.0", "3.10.0", "3.10.1", "4.0.7", "4.1.0"];
    assert_eq!(matching("version", "3.10.1..4.0", &versions), ["3.10.1", "4.0.7"]);
    assert_eq!(matching("version", "..3.10.0", &versions), ["3.9.0", "3.10.0"]);

    let selection = read(&[("version", "3.10.1..4.0")]).unwrap();
    assert_eq!(selection.to_string(), "version=3.10.1..4.0");
    assert_eq!(selection.widened_to_releases().unwrap().to_string(), "version=3.10..4.0");
    assert!(read(&[("version", "v3.10..v4.0")]).unwrap().is_by_release());
}

#[test]
fn week_parameter_creates_one_condition_per_counter() {
    let mut catalogue = Catalogue::default();
    let counters = r#"[
        {"path": "a:b", "type": "count", "accumulates": true},
        {"path": "exports", "type": "counts", "accumulates": true},
        {"path": "users", "type": "count"}
    ]"#;
    catalogue.add(counters).unwrap();
    let read = |values: &[&'static str]| Selection::read(values.iter().map(|value| ("_week", *value)), &catalogue);

    let selection = read(&["exports:pdf", "a:b:1..", "exports:csv"]).unwrap();
    assert_eq!(selection.conditions().len(), 2);
    assert_eq!(selection.to_string(), "_week=exports%3Apdf&_week=exports%3Acsv&_week=a%3Ab%3A1..");
    assert!(read(&["users:1.."]).unwrap_err().contains("expected a counter"));
}

/// This is how a row of the dashboard links to itself.
#[test]
fn range_with_equal_limits_selects_one_spelling() {
    let stored = ["24.04", "24.4"];

    assert_eq!(matching("environment.osVersion", "24.04..24.04", &stored), ["24.04"]);
    assert_eq!(matching("environment.osVersion", "24.04..24.10", &stored), ["24.04", "24.4"]);
}

#[test]
fn lookup_finds_the_same_values_as_a_scan() {
    let values = ["", "1", "1.2", "1.2-rc.1", "1.2.0", "1.20", "10.1", "PT30S ", "oss-v1.2.0", "other", "v1.2"];
    let stored = values.map(|value| (value.to_owned(), ())).into();

    for wanted in values.map(|value| value.trim_end().to_owned()) {
        for pattern in [Values::Exactly(wanted.clone()), Values::Versions(Some(wanted.clone()), Some(wanted))] {
            let found: BTreeSet<_> = pattern.find(&stored).into_iter().map(|(value, ())| value.as_str()).collect();
            assert_eq!(found, values.into_iter().filter(|value| pattern.contains(value)).collect(), "{pattern:?}");
        }
    }
}

/// Builds a version from so few parts that many versions begin alike.
fn random_version(random: &mut Random) -> String {
    let prefix = random.pick(&["", "", "", "", "v", "oss-v", ".", "é"]);
    let separator = random.pick(&[".", ".", ".", "-", "_", ",", ":", "/"]);
    let numbers: Vec<_> = (0..random.below(4)).map(|_| random.pick(&["0", "1", "01", "11", "111", "2"])).collect();
    let suffix = random.pick(&["", "", "", "-rc1", "-rc.1", "b1", "+1a2b3c4", ".1a2b3c4", ".", " ", ":", "other"]);
    format!("{prefix}{}{suffix}", numbers.join(separator))
}

#[test]
fn find_returns_exactly_the_stored_values_that_a_pattern_contains() {
    for seed in 0..10 {
        let mut random = Random(seed);
        let stored: BTreeMap<_, _> = (0..200).map(|_| (random_version(&mut random), ())).collect();

        for _ in 0..100 {
            let version = random_version(&mut random);
            for pattern in [Values::Exactly(version.clone()), Values::Versions(Some(version.clone()), Some(version))] {
                let expected: Vec<_> = stored.iter().filter(|(value, _)| pattern.contains(value)).collect();
                assert_eq!(pattern.find(&stored), expected, "seed {seed}, {pattern:?}");
            }
        }
    }
}
