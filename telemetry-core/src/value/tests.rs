//! Tests for parsing versions and tags.

use std::collections::HashSet;
use std::fmt::Debug;
use std::str::FromStr;

use super::*;

pub(crate) const VALID_VERSIONS: &[&str] = &[
    "7",
    "24.04",
    "23.10.0.0",
    "11111111112222222222333333333344",
    // Server releases, pre-releases and development builds.
    "1.0.0-rc1",
    "1.2.3-alpha.1",
    "24.10.1-rc.2",
    "25.0.0.1673-build.1",
    "26.2.0-prerelease",
    "24.10.0-nightly.20240901",
    "1.2.3-beta.2+build.5114f85",
    "1.2.3+2091bb932",
    "23.6.0-91-g2091bb932",
    // Distribution and cloud kernels.
    "6.8.0-45-generic",
    "5.15.0-1051-aws",
    "6.5.0-1016-azure",
    "6.1.0-18-cloud-amd64",
    "6.8.12-1-pve",
    "6.6.31-0-lts",
    "6.8.9-arch1-1",
    "6.8.9-300.fc40.x86_64",
    "5.10.209-198.858.amzn2.aarch64",
    "5.14.0-362.8.1.el9_3.x86_64",
    "5.4.17-2136.330.7.1.el8uek",
    "4.18.0-513.el8.ppc64le",
    "6.6.31+rpt-rpi-2712",
    // Packages.
    "1.2.3-1+deb12u3",
    "1.2.3~rc1-1~bpo12+1",
    "8.0.36-0ubuntu0.22.04.1",
    "1.2.3-r0",
];

/// The JSON Schema test generates many more invalid versions.
pub(crate) const INVALID_VERSIONS: &[&str] = &[
    "",
    "unknown_version",
    "111111111122222222223333333333445",
    // Names of people and machines.
    "1-johnsmith",
    "1.0+host7",
    "1.0-db.example.com",
    "1.0-rc.johnsmith",
    "1.0-rc1johnsmith",
    // Disallowed characters.
    "\u{661}.\u{662}",
    "1.0-\u{661}",
    "1.0-rc\n",
    "5.15.167.4-microsoft-standard-WSL2",
];

/// Asserts that `text` round-trips through `T`, or fails to parse with the expected error.
#[track_caller]
fn check<T: FromStr<Err: Debug + PartialEq> + ToString>(text: &str, expected: Result<(), T::Err>) {
    assert_eq!(text.parse().map(|value: T| value.to_string()), expected.map(|()| text.to_owned()));
}

#[test]
fn lossy_version_parser_keeps_what_a_version_can_contain() {
    for (text, expected) in [
        ("1.0.0-RC1", "1.0.0-rc1"),
        ("v3.1.4", "3.1.4"),
        ("V3.1.4", "3.1.4"),
        ("1.4.0-ee", "1.4.0"),
        ("2.0.0-next.1", "2.0.0"),
        ("2.0.0-rc.1+büro", "2.0.0-rc.1"),
        ("1.2.3-", "1.2.3"),
        ("1.2.3 (abc123 2026-01-01)", "1.2.3"),
        (" 1.2.3-beta\r\n", "1.2.3-beta"),
        ("26.0.2-prerelease.20260101.2091bb932", "26.0.2-prerelease.20260101"),
    ] {
        assert_eq!(Version::parse_lossy(text).unwrap().to_string(), expected, "{text:?}");
        assert!(text.parse::<Version>().is_err(), "{text:?}");
    }
}

#[test]
fn lossy_version_parser_leaves_valid_versions_unchanged() {
    for text in ["7", "23.10.0.0", "01.2", "1.2.3-1+deb12u3", "1.0~rc1", "5.14.0-362.el9_3.x86_64", "1.0-9-g2091bb9"] {
        assert_eq!(Version::parse_lossy(text).unwrap().to_string(), text);
    }
}

#[test]
fn lossy_version_parser_never_shortens_the_numbers() {
    for text in ["", " ", "v", "vv1", "-1", "nightly", "Orbit 1.2", "1.2.x", "1.2.3rc1", "1.2.3.4.5-rc.1"] {
        assert!(Version::parse_lossy(text).is_err(), "{text:?}");
    }
}

#[test]
fn missing_version_components_compare_as_zero() {
    let check = |text: &str, numbers: &[u32], expected| {
        assert_eq!(text.parse::<Version>().unwrap().is_at_least(numbers), expected, "{text} {numbers:?}");
    };
    check("25", &[25, 0], true);
    check("25.0", &[25], true);
    check("24.2", &[24, 2, 0], true);
    check("24.2", &[24, 2, 1], false);
    check("24.2.1", &[24, 2], true);
    check("23.99", &[24], false);
}

#[test]
fn version_parser_accepts_only_numbers_and_known_suffixes() {
    for text in VALID_VERSIONS {
        check::<Version>(text, Ok(()));
    }
    for text in INVALID_VERSIONS {
        check::<Version>(text, Err(ParseVersionError));
    }
}

/// Implements only the traits that a label needs.
#[derive(Clone, Copy)]
pub(crate) enum Prefix {
    Oss,
    Ee,
}

impl Label for Prefix {
    const ALL: &'static [Self] = &[Self::Oss, Self::Ee];
    const NAMES: &'static [&'static str] = &["oss", "ee"];

    fn index(self) -> usize {
        self as usize
    }
}

pub(crate) const VALID_TAGS: &[&str] = &[
    "oss-v23.10.0",
    "ee-v25.0.0",
    "v24.2.0-rc.1",
    "oss-v20.6.0-preview3",
    "23.10.0",
    "oss-23.10.0",
    "oss-v23.6.0-91-g2091bb932",
    "oss-v23.6.0-91-g2091bb932e4f4a1c9d3b2a7f6e5d4c3b2a190807",
    "oss-v11111111112222222222333333333344444444445555555555666666666",
];

pub(crate) const INVALID_TAGS: &[&str] = &[
    "john-smith-v1",
    "secret-project-zeus-9",
    "acme-v1.0",
    "db-master.example.com",
    "oss-ee-v1.0",
    "OSS-v1.0",
    "oss-v1.0-johnsmith",
    "oss-v111111111122222222223333333333444444444455555555556666666666",
];

#[test]
fn tag_parser_accepts_only_known_prefixes_and_valid_versions() {
    for text in VALID_TAGS {
        check::<Tag<Prefix>>(text, Ok(()));
    }
    for text in INVALID_TAGS {
        check::<Tag<Prefix>>(text, Err(ParseTagError { prefixes: &["oss", "ee"] }));
    }
}

#[test]
fn tags_are_compared_by_text() {
    let [one, other] = ["oss-v1.0", "ee-v1.0"].map(|text| text.parse::<Tag<Prefix>>().unwrap());

    assert_eq!(format!("{one:?}"), r#"Tag("oss-v1.0")"#);
    assert_eq!(one.clone(), one);
    assert_ne!(one, other);
    assert_eq!(HashSet::from([one.clone(), one, other]).len(), 2);
}

#[test]
fn tag_parse_error_lists_the_allowed_prefixes() {
    let error = |prefixes| ParseTagError { prefixes }.to_string();
    assert_eq!(error(&[]), "expected a release tag, such as v23.10.0 (up to 64 characters)");
    let listed = "expected a release tag, such as a-v23.10.0 (up to 64 characters; allowed prefixes: a, b)";
    assert_eq!(error(&["a", "b"]), listed);
}
