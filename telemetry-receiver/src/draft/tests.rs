//! Tests the types that are inferred from sample reports.

use std::assert_matches;

use serde_json::{Map, Value, json};

use super::*;

pub(super) fn objects(reports: impl IntoIterator<Item = Value>) -> Vec<Map<String, Value>> {
    reports.into_iter().map(|report| report.as_object().unwrap().clone()).collect()
}

pub(super) fn unsure<T>(candidates: &[&str]) -> Choice<T> {
    Choice::Unsure(candidates.iter().map(ToString::to_string).collect())
}

fn label(labels: &[&str]) -> Guess {
    Guess::Label(labels.iter().map(ToString::to_string).collect())
}

/// Builds one report per value under the key `name`, and returns the path and type of the only field found.
#[track_caller]
fn only_field(name: &str, values: impl IntoIterator<Item = impl Into<Value>>) -> (String, Guess) {
    let reports = objects(values.into_iter().map(|value| json!({ name: value.into() })));
    let survey = SurveyedPath::new(&reports);

    let mut fields = find(&survey);
    assert_eq!(fields.len(), 1, "{reports:?}");
    let field = fields.remove(0);
    (field.path, field.guess)
}

#[track_caller]
fn type_of(name: &str, values: impl IntoIterator<Item = impl Into<Value>>) -> Guess {
    let (_, guess) = only_field(name, values);
    guess
}

#[test]
fn field_types_are_inferred_from_names_and_values() {
    let address = || Guess::LeftOut(Reason::Address);
    let moment = || Guess::LeftOut(Reason::Moment);

    for (fields, expected) in [
        (json!({ "enabled": "True", "has_postcode": true }), Guess::Flag),
        (json!({ "nodes": "3", "memory": 1_797_700_000, "apiKeys": 2, "codes[]": [7] }), Guess::Count),
        (json!({ "offset": -3 }), Guess::Integer),
        (json!({ "refreshRate": "59.95", "hitRate": "35.5%" }), Guess::Number),
        (json!({ "uptime_seconds": 86_400, "uptime": 7 }), Guess::Seconds),
        (json!({ "uptimeHours": 24, "uptime_microseconds": 7, "customers": 3, "items.sshKey": 7 }), Guess::Count),
        (json!({ "uptime": "1.02:03:04", "sessionLength": "PT1H30M", "length": "1h30m0s" }), Guess::TimeSpan),
        (json!({ "os_version": "24.04", "osversion": "24", "goVersion": "go1.22.3" }), Guess::Version),
        (json!({ "version": "RELEASE.2026-10-13T13-34-11Z" }), Guess::Version),
        (json!({ "postgres": "15.18 (Debian 15.18-0+deb12u1)", "agent": "v1.29.2" }), Guess::Version),
        (json!({ "size": "1.5 TB", "resolution": "1920x1080", "grid": "europe", "limit": "500m" }), label(&[])),
        (json!({ "hostedBy": "self-hosted", "cpu": "Intel(R) Xeon(R) Processor @ 2.00GHz" }), label(&[])),
        (json!({ "kernel": "#1 SMP PREEMPT_DYNAMIC @0", "bundle": "express@4.18.2", "web": "next.js" }), label(&[])),
        (json!({ "theme_id": "casper", "cpu_name": "Example 5 6400", "builders": "a/shell" }), label(&[])),
        (json!({ "machine": "123b1612dd272d1371c17149d439536b", "uniqueID": "CQieh7Wo" }), Guess::Identifier),
        (json!({ "hostid": 2_147_483_649_u32, "machineid": "prod", "siteid": "shop-7" }), Guess::Identifier),
        (json!({ "licenceNumber": "DF-1007", "customerNumber": 10_037, "code": "004711" }), Guess::Identifier),
        (json!({ "print": "SHA256:uNiVztksCsDhcc0u9e8BgrJXVGDjSfeX1Nd4WnCd2ic" }), Guess::Identifier),
        (json!({ "print": "9f:86:d0:81:88:4c:7d:65:9a:2f:ea:a0:c5:5a:d0:15" }), Guess::Identifier),
        (json!({ "key": "01ARZ3NDEKTSV4RRFFQ69G5FAV" }), Guess::Identifier),
        (json!({ "hostname": "web-1", "license.customer": "Contoso", "dbname": "contoso" }), address()),
        (json!({ "peer": "10.0.0.7:8080", "card": "02:42:ac:11:00:02", "site": "shop.example.com" }), address()),
        (json!({ "error": "dial tcp 10.0.0.7:443: i/o timeout", "head": "Frau Schneider" }), address()),
        (json!({ "data": "C:\\Users\\jo", "by": "by jo@example.com", "longitude": 13.4 }), address()),
        (json!({ "$city": "Ely", "geo.city.name": "Ely", "geoPostCode": "CB7", "zipcode": 20_100 }), address()),
        (json!({ "users_per_city": 3, "zip_codes": 7, "post.code": 200 }), Guess::Count),
        (json!({ "gzip_code": 3, "users_per_postcode": 7, "use_postcode": 1 }), Guess::Count),
        (json!({ "show_city": "Yes" }), label(&[])),
        (json!({ "created": 1_797_700_000, "build": "Tue 2026-12-01 08:00", "backup": "12.11.2026" }), moment()),
        (json!({ "note": "long ".repeat(14), "text": "two\nlines" }), Guess::LeftOut(Reason::Text)),
        (json!({ "extra": {}, "cpus": null, "threads": "", "cores[]": [] }), Guess::LeftOut(Reason::Empty)),
    ] {
        for (path, value) in fields.as_object().unwrap() {
            let found = only_field(path.trim_end_matches("[]"), [value.clone()]);
            assert_eq!(found, (path.clone(), expected.clone()), "{value}");
        }
    }
}

#[test]
fn coordinates_are_left_out() {
    assert_eq!(type_of("geo.lng", [13.404_954]), Guess::LeftOut(Reason::Address));
    assert_eq!(type_of("coordinates", [[13.404_954, 52.520_008]]), Guess::LeftOut(Reason::Address));

    assert_eq!(type_of("ui.lng", ["de"]), label(&[]));
    assert_eq!(type_of("numCoordinates", [4]), Guess::Count);
}

#[test]
fn phone_numbers_are_left_out() {
    for number in ["+4915112345678", "415.555.1000", "(415) 555-1000"] {
        assert_eq!(type_of("phoneNumber", [number]), Guess::LeftOut(Reason::Address), "{number}");
        assert_eq!(type_of("phone", [number]), Guess::LeftOut(Reason::Address), "{number}");
    }

    assert_eq!(type_of("clients.phone", ["2.3.1"]), Guess::Version);
    assert_eq!(type_of("usersWithPhoneNumber", [3]), Guess::Count);
}

#[test]
fn ip_address_lists_and_subnets_are_left_out() {
    for value in ["203.0.113.0,10.0.0.1", "203.0.113.0;10.0.0.1", "unknown,10.0.0.1", "203.0.113.5/24", "fd00::/8"] {
        assert_eq!(type_of("via", [value]), Guess::LeftOut(Reason::Address), "{value}");
    }

    assert!(!patterns::is_address("Chrome/120.0.0.0"));
}

#[test]
fn version_field_tolerates_a_minority_of_development_builds() {
    let builds = ["edge", "main", "HEAD", "(devel)", "5f2c9e1", "9d4e1e23bd5b727046a9e3b4b7db57bd8d6ee684"];

    for (name, release) in [("version", "2.4.1"), ("serverVersion", "131"), ("agent", "v2.4.1")] {
        assert_eq!(type_of(name, [release; 7].into_iter().chain(builds)), Guess::Version, "{name}");
    }
}

#[test]
fn mostly_non_numeric_version_becomes_a_free_form_label() {
    assert_eq!(type_of("version", ["edge"; 9].into_iter().chain(["2.4.1"; 3])), label(&[]));
}

#[test]
fn labels_are_listed_only_if_shared_by_enough_installations() {
    let values =
        |reports: usize, different: usize| (0..reports).map(move |index| format!("word {}", index % different));

    assert_eq!(type_of("engine", values(9, 2)), label(&[]));
    assert_eq!(type_of("engine", values(10, 2)), label(&["word 0", "word 1"]));
    assert_eq!(type_of("engine", values(10, 10)), Guess::LeftOut(Reason::Text));
    assert_eq!(type_of("engine", values(3003, 1001)), label(&[]));

    // A name shared by several installations doesn't identify any of them.
    assert_eq!(type_of("command_name", values(30, 1)), label(&["word 0"]));
    assert_eq!(type_of("command_name", values(30, 11)), Guess::LeftOut(Reason::Address));
}

#[test]
fn listed_labels_omit_patch_numbers_except_for_windows() {
    assert_eq!(type_of("os", ["Ubuntu 24.04.1 LTS"; 10]), label(&["Ubuntu 24.04"]));
    // Only the build number distinguishes Windows 10 from Windows 11.
    assert_eq!(type_of("os", ["Windows 10.0.19045"; 10]), label(&["Windows 10.0.19045"]));
}

#[test]
fn listed_labels_use_the_most_common_capitalization() {
    let values = ["MariaDB"; 6].into_iter().chain(["MARIADB"; 3]).chain(["h2", "h2", "H2"]);

    assert_eq!(type_of("engine", values), label(&["h2", "MariaDB"]));
}

#[test]
fn long_unique_numbers_are_identifiers() {
    assert_eq!(type_of("urn", 31_580..31_590), Guess::Identifier);
    assert_eq!(type_of("urn", 95..105), Guess::Count);
}

#[test]
fn repeated_hex_values_are_left_out() {
    let week =
        |values: usize, digits: usize| (0..values * 7).map(move |index| format!("{:a>digits$x}", index % values));

    assert_eq!(type_of("instance", week(20, 12).chain(["unknown".to_owned()])), Guess::LeftOut(Reason::Address));
    assert_eq!(type_of("host_sha", week(11, 12)), Guess::LeftOut(Reason::Address));
    assert_matches!(type_of("instance", week(10, 12)), Guess::Label(_));
    assert_matches!(type_of("instance", week(51, 11)), Guess::Label(_));
}

#[test]
fn commits_and_build_stamps_are_not_hex_identifiers() {
    let commits = || (0..600).map(|index| format!("{:a>12x}", index % 60));
    let stamps = (0..600).map(|index| format!("2026120101{:02}", index % 60)).chain(["dev".to_owned()]);
    let channels = commits().take(60).chain((0..540).map(|_| "stable".to_owned()));

    for name in ["commit", "git_sha", "rev", "sha"] {
        assert_matches!(type_of(name, commits()), Guess::Label(_), "{name}");
    }
    assert_matches!(type_of("image", stamps), Guess::Label(_));
    assert_eq!(type_of("channel", channels), label(&["stable"]));
}

#[test]
fn sentinel_values_do_not_turn_a_quantity_into_an_identifier() {
    let with = |odd: Value| [json!(500), json!(70_000), json!(-1), odd];

    // Programs send the largest integer for "unknown" or "unlimited".
    assert_eq!(type_of("repo_bytes", with(json!(i64::MAX))), Guess::Integer);
    assert_eq!(type_of("open_files", with(json!(i64::MAX))), Guess::Integer);
    assert_eq!(type_of("open_files", with(json!(u64::MAX))), Guess::Integer);

    // Any other long number could be an identifier, unless the field has a unit.
    assert_eq!(type_of("repo_bytes", with(json!(u64::MAX - 4096))), Guess::Integer);
    assert_eq!(type_of("guild", with(json!(175_928_847_299_117_063_u64))), Guess::Identifier);
}

#[test]
fn keys_unique_to_one_installation_become_a_wildcard() {
    let report =
        |sender| json!({ "spaces": { format!("a{sender}x"): 1, format!("b{sender}x"): 2, format!("c{sender}x"): 3 } });
    let reports = objects((0..10).map(report));

    // Each installation reports twice.
    let survey = SurveyedPath::with_senders(reports.iter().enumerate().chain(reports.iter().enumerate()));

    let paths: Vec<_> = find(&survey).into_iter().map(|field| field.path).collect();
    assert_eq!(paths, ["spaces.*"]);
}

#[test]
fn dynamic_keys_become_labels_or_a_wildcard() {
    for (value, path, expected) in [
        (json!({ "a/shell": 1, "a/trial": 2 }), "steps", Guess::Counts(Vec::new())),
        (json!({ "a/shell": true, "trial": false }), "steps", Guess::Counts(Vec::new())),
        (json!({ "1-5": 1, "6-10": 2, "11+": 0 }), "steps", Guess::Counts(Vec::new())),
        (json!({ "200": 1, "404": 2 }), "steps", Guess::Counts(Vec::new())),
        (json!({ "2026-11": 1, "2026-12": 2 }), "steps.*", Guess::Count),
        (json!({ "jo@example.com": 1, "a/shell": 2 }), "steps.*", Guess::Count),
        (json!({ "/home/jo": 1 }), "steps.*", Guess::Count),
        (json!({ "a/shell": "on" }), "steps.*", Guess::Label(Vec::new())),
        (json!({ "a/shell": 0.5 }), "steps.*", Guess::Number),
    ] {
        assert_eq!(only_field("steps", [value.clone()]), (path.to_owned(), expected), "{value}");
    }
}

#[test]
fn keys_missing_from_most_reports_become_a_wildcard() {
    let object = |number| json!({ format!("a{number}x"): 1, format!("b{number}x"): 2, format!("c{number}x"): 3 });

    assert_eq!(only_field("steps", (0..10).map(object)), ("steps.*".to_owned(), Guess::Count));
    // For an object named `users`, two reports are enough.
    assert_eq!(only_field("users", (0..2).map(object)), ("users.*".to_owned(), Guess::Count));
}

#[test]
fn mixed_types_widen_to_a_common_type() {
    for (one, other, expected) in [
        (Guess::Flag, Guess::Count, Guess::Number),
        (Guess::Number, Guess::Integer, Guess::Number),
        (Guess::Version, Guess::Count, label(&[])),
        (Guess::TimeSpan, label(&[]), label(&[])),
        (label(&[]), Guess::LeftOut(Reason::Address), Guess::LeftOut(Reason::Address)),
    ] {
        assert_eq!(one.clone().or(other.clone()), expected);
        assert_eq!(other.or(one), expected);
    }
}

#[test]
fn table_of_counts_is_not_one_map_because_of_an_odd_heading() {
    let rows = objects([json!({ "users": 5, "Requests/day": 3 }), json!({ "users": 6, "Requests/day": 4 })]);

    let paths: Vec<_> = find(&SurveyedPath::new(&rows)).into_iter().map(|field| field.path).collect();

    assert_eq!(paths, ["Requests/day", "users"]);
}

/// Returns the paths that would be stored if this many installations sent `report`.
fn stored_paths(report: &Value, installations: usize) -> Vec<String> {
    let reports = objects(vec![report.clone(); installations]);
    let survey = SurveyedPath::new(&reports);

    let stored = find(&survey).into_iter().filter(|field| !matches!(field.guess, Guess::LeftOut(_)));
    stored.map(|field| field.path).collect()
}

#[test]
fn no_wildcard_matches_every_field() {
    for odd in [json!("yes"), json!(["yes"]), json!({ "a/shell": 1 }), json!({ "2026-11": "yes" })] {
        for key in ["2026", "Dept."] {
            assert_eq!(stored_paths(&json!({ key: odd, "os/arch": "linux/amd64" }), 3), ["os/arch"], "{key}: {odd}");
        }
    }
}

#[test]
fn odd_key_with_text_becomes_a_field_only_if_it_is_common() {
    let report = json!({ "settings": { "ssl/tls": "on", "mode": "fast" } });

    assert_eq!(stored_paths(&report, 3), ["settings.mode", "settings.ssl/tls"]);
    assert_eq!(stored_paths(&report, 2), ["settings.mode"]);
}

#[test]
fn map_with_a_total_keeps_its_wildcard() {
    let report = json!({ "repos": { "acme/payroll": { "stars": 3 }, "total": 4 } });

    assert_eq!(stored_paths(&report, 3), ["repos.total", "repos.*.stars"]);
}
