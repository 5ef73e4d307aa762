//! Finding and erasing reports.

use std::fs;

use serde_json::{Value, json};

use crate::fixtures::{TABLE, daily_installations, date, row, shop_line, single, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report, uuid};

#[test]
fn erase_selects_forged_reports_with_dashboard_filters() {
    let receiver = TestReceiver::start();
    let real = (1..=3).flat_map(|days| (1..=10).map(move |installation| row(days, &single(installation, "9.9.0"))));
    let older = (8..=20).map(|days| row(days, &single(1, "9.9.0")));
    let forged = (100..130).map(|installation| row(1 + (installation % 2) as u64, &single(installation, "9.9.1")));
    let lines: Vec<_> = real.chain(older).chain(forged).collect();
    receiver.import(&TABLE, lines.clone());

    let day_range = format!("{}..{}", date(2), date(1));
    let options = ["erase", "--day", &day_range, "--where", "version=9.9&environment.os=Debian", "--first-time"];
    let table = [2, 1].map(|days| format!("{}: 15 reports from 15 installations; 10 not affected\n", date(days)));
    let dry_run = receiver.succeed(&[&options[..], &["--dry-run"]].concat());
    assert_eq!(dry_run, format!("{}Would erase 30 reports\n", table.concat()));
    receiver.verify(73);

    assert_eq!(receiver.succeed(&options), "Erased 30 reports\n");
    receiver.verify(43);
    assert_eq!(daily_installations(&receiver)[13..], [10; 3]);

    // Reports that were erased by day can be imported again, in case they were genuine after all.
    assert_eq!(receiver.import(&TABLE, lines), "Imported 30 reports; skipped 43 already stored\n");
    assert_eq!(receiver.succeed(&["erase", "--day", &date(3)]), "Erased 10 reports\n");
}

#[test]
fn erase_refuses_times_that_select_part_of_a_day() {
    let receiver = TestReceiver::start();
    receiver.import(&TABLE, [row(2, &single(1, "26.1.0")), row(1, &single(1, "26.1.0"))]);

    for part in [
        "2026-12-20T23:00..2026-12-21T01:00",
        "2026-12-20 23:50:00",
        "2026-12-20T00:00..2026-12-21T00:00",
        "2026-12-20T00:00..2026-12-20T00:00",
        "2026-12-20T00:00+02:00..2026-12-21T23:59+02:00",
    ] {
        let message = receiver.fail(&["erase", "--day", part]);
        assert_contains(&message, "expected whole UTC days");
    }

    let whole_days = "2026-12-20T00:00..2026-12-21T23:59:59";
    assert_eq!(receiver.succeed(&["erase", "--day", whole_days]), "Erased 2 reports\n");
}

#[test]
fn erase_refuses_a_negated_value_that_would_spare_nothing() {
    let receiver = TestReceiver::start();
    let reports = [(2, 1, "23.10.0.0"), (2, 2, "9.9.0+build.3"), (1, 2, "9.9.0+build.3")];
    receiver.import(&TABLE, reports.map(|(days_ago, number, version)| row(days_ago, &single(number, version))));
    let days = format!("{}..{}", date(2), date(1));

    for (filter, expected) in [
        ("_not=version:23.10.0", "values include 23.10.0.0, 9.9.0%2Bbuild.3)"),
        ("_not=version:23.11&_not=version:24.10", "_not=version:24.10 spares nothing"),
        ("_not=environment.os:Ubuntu", "values include Debian)"),
        ("_not=environment.coreCount:5..", "values include 3..4)"),
    ] {
        let erase = ["erase", "--day", &days, "--where", filter];
        assert_contains(&receiver.fail(&erase), expected);
        assert_contains(&receiver.fail(&[&erase[..], &["--dry-run"]].concat()), expected);
    }

    // One of the values on one of the days is enough.
    let erase = ["erase", "--day", &days, "--where", "_not=version:23.10.0.0&_not=version:24.10"];
    assert_contains(&receiver.notes(&[&erase[..], &["--dry-run"]].concat()), "_not=version:24.10 spares nothing");
    assert_eq!(receiver.succeed(&erase), "Erased 2 reports\n");
}

#[test]
fn erase_refuses_a_negated_value_that_only_resembles_one_that_it_would_erase() {
    let lines = [(1, "25.0.1", "disk"), (2, "26.1.0.3443", "Tape"), (3, "2026-09-01", "disk"), (4, "9.9.9", "disk")]
        .map(|(number, version, backend)| shop_line(number, 1, version, json!({ "backend": backend })));
    let receiver = with_lines(&json!([{ "path": "shop.backend", "type": "label" }]), &[], lines);
    let day = date(1);

    for (filter, fix) in [
        ("_not=version:25.0&_not=version:26.1.0", "Fix: write _not=version:26.1.0.3443,"),
        ("_not=version:25.0&_not=version:2026.9", "Fix: write _not=version:2026.09,"),
        ("_not=version:25.0&_not=version:2026-09", "Fix: write _not=version:2026-09-01,"),
        ("_not=version:25.0&_not=version:2026.09.01", "Fix: write _not=version:2026-09-01,"),
        ("_not=shop.backend:disk&_not=shop.backend:tape", "Fix: write _not=shop.backend:Tape,"),
    ] {
        assert_contains(&receiver.fail(&["erase", "--catalogue", "catalogue", "--day", &day, "--where", filter]), fix);
    }

    // Another filter spares the similar value.
    let filter = "_not=version:25.0&_not=version:26.1.0&_not=version:26.1&_not=version:2026.09";
    assert_eq!(receiver.succeed(&["erase", "--day", &day, "--where", filter]), "Erased 1 report\n");
}

#[test]
fn erase_lists_no_stored_values_if_all_lists_are_empty() {
    let fields = json!([{ "path": "shop.plugins", "type": "labels" }]);
    let receiver = with_lines(&fields, &[], [shop_line(1, 1, "1.0.0", json!({ "plugins": [] }))]);

    let message =
        receiver.fail(&["erase", "--day", &date(1), "--where", "_not=shop.plugins:sso", "--catalogue", "catalogue"]);

    assert_contains(&message, "no installation has that value on these days. Fix: ");
}

#[test]
fn search_finds_reports_on_both_sides_of_a_page_boundary() {
    let receiver = TestReceiver::start();
    for uptime in 1..=5 {
        let mut report = report(1, 1, "26.1.0");
        report["uptime"] = json!(format!("{uptime}h"));
        assert_eq!(receiver.post(&[], &report).status, 202);
    }
    // A page has 50,000 row numbers, starting at the first one that exists.
    receiver.query(
        "UPDATE telemetry_report SET number = CASE number
            WHEN 1 THEN 11 WHEN 2 THEN 50010 WHEN 3 THEN 50011 WHEN 4 THEN 50012 WHEN 5 THEN 900000 END",
    );

    assert_eq!(receiver.export(&["--installation", &uuid(1)])[0]["reports"], 5);
    assert_eq!(receiver.succeed(&["erase", "--installation", &uuid(1)]), "Erased 5 reports\n");
}

#[test]
fn erase_can_filter_by_country() {
    let receiver = TestReceiver::with(&["--country-header", "CF-IPCountry"]);
    for (installation, country) in [(1, "DE"), (2, "FR"), (3, "FR")] {
        assert_eq!(receiver.post(&[&format!("CF-IPCountry: {country}")], &single(installation, "9.9.0")).status, 202);
    }

    let days = format!("{}..{}", date(1), date(0));
    let erased = receiver.succeed(&["erase", "--day", &days, "--where", "version=9.9&country=FR", "--first-time"]);
    assert_eq!(erased, "Erased 2 reports\n");
    receiver.verify(1);
}

/// The daily totals group rare labels under `other`, but `erase` must match the reported value.
#[test]
fn erase_matches_rare_labels_by_their_reported_value() {
    let receiver = TestReceiver::start();
    let fields = json!([{ "path": "id", "type": "identifier", "installation": true, "meaning": "Random." },
        { "path": "target", "type": "label", "meaning": "Target." }]);
    fs::write(receiver.path("catalogue"), fields.to_string()).unwrap();
    let targets = (1..=150).map(|number| format!("t{number}")).chain(["other".to_owned(), "t1".to_owned()]);
    let rows = (1..).zip(targets).map(|(number, target)| row(1, &json!({ "id": uuid(number), "target": target })));
    let options = ["--catalogue", "catalogue"];
    receiver.import(&[&TABLE[..], &options].concat(), rows);

    let erase =
        |filter: &str| receiver.succeed(&[&["erase", "--day", &date(1), "--where", filter], &options[..]].concat());
    assert_eq!(
        ["target=t150", "target=other", "target=t1"].map(erase),
        ["Erased 1 report\n", "Erased 1 report\n", "Erased 2 reports\n"]
    );
    receiver.verify(148);
}

#[test]
fn export_and_erase_dry_run_show_the_data_stored_for_an_installation() {
    let receiver = TestReceiver::start();
    receiver.import(&TABLE, [(1, 1), (1, 2), (2, 1)].map(|(days, number)| row(days, &single(number, "26.1.0"))));

    let exported = receiver.succeed(&["export", "--installation", &uuid(1)]);
    let lines: Vec<Value> = exported.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(lines.iter().map(|line| line["day"].as_str().unwrap()).collect::<Vec<_>>(), [date(2), date(1)]);
    assert!(lines[0]["received"].as_str().unwrap().starts_with(&date(2)) && lines[0]["reports"] == 1, "{exported}");

    let dry_run = receiver.succeed(&["erase", "--dry-run", "--installation", &uuid(1)]);
    assert_eq!(dry_run, format!("{exported}Would erase 2 reports\n"));

    let hash = receiver.succeed(&["hash", &uuid(1)]);
    assert_eq!(hash.trim(), lines[0]["installation"]);
    assert_eq!(receiver.succeed(&["export", "--installation", &uuid(3)]), "");
}

#[test]
fn erase_says_why_it_finds_nothing() {
    let receiver = TestReceiver::start();

    let erase = |options: &[&str]| receiver.succeed(&[&["erase"], options].concat());
    assert!(erase(&["--day", &date(1)]).contains("Fix: check --database"));
    receiver.import(&TABLE, [row(1, &single(1, "26.1.0"))]);
    for (options, expected) in [
        (&["--installation", &uuid(2)][..], "marks as \"installation\""),
        (&["--installation", &uuid(2)], "each node's identifier"),
        (&["--day", &date(2)], &*format!("from {}", date(1))),
        // Filters can be pasted from a dashboard URL.
        (&["--day", &date(1), "--where", "?environment.os=Rocky+Linux"], "match the other options"),
        (&["--day", &date(1), "--where", "environment.os=Rocky%20Linux"], "match the other options"),
    ] {
        let message = erase(options);
        assert!(message.starts_with("Nothing to erase: ") && message.contains(expected), "{message}");
    }

    let message = receiver.fail(&["erase", "--day", &date(1), "--where", "environment.so=Debian"]);
    assert!(message.contains("no field \"environment.so\""), "{message}");
}

#[test]
fn erase_reports_on_each_of_several_installations() {
    let receiver = TestReceiver::start();
    receiver.import(&[], (1..=3).map(|number| exported(&report(number, number, "26.1.0"), 1, number)));
    let [first, unknown, last] = [1, 9, 3].map(uuid);

    let options = [&first, &unknown, &first, &last].map(|identifier| ["--installation", identifier]);
    let output = receiver.succeed(&[&["erase"], options.as_flattened()].concat());

    let lines: Vec<_> = output.lines().collect();
    assert_eq!(lines[0], format!("{first}: Erased 1 report"));
    assert!(lines[1].starts_with(&format!("{unknown}: Nothing to erase")), "{output}");
    assert_eq!(lines[2], format!("{last}: Erased 1 report"));
    receiver.verify(1);
}

#[test]
fn erase_handles_two_installations_that_share_a_node() {
    let receiver = TestReceiver::start();
    let unidentified = |node| json!({ "version": "26.1.0", "cluster": { "nodeId": uuid(node) } });
    let on_node_7 = [report(1, 7, "26.1.0"), report(2, 7, "26.1.0"), report(3, 7, "26.1.0"), unidentified(7)];
    receiver.import(&TABLE, (1..).zip(&on_node_7).map(|(days_ago, report)| row(days_ago, report)));
    receiver.import(&TABLE, [row(1, &unidentified(8))]);
    let [first, second] = [1, 2].map(uuid);

    let output = receiver.succeed(&["erase", "--installation", &first, "--installation", &second]);

    // The report without an identifier could be from either, so both count it.
    assert_eq!(output, format!("{first}: Erased 2 reports\n{second}: Erased 2 reports\n"));
    assert_eq!(receiver.export(&["--installation", &uuid(3)]).len(), 1);
    assert_eq!(receiver.export(&["--installation", &uuid(8)]).len(), 1);
    receiver.verify(2);
}

/// An unset shell variable leaves such a filter.
#[test]
fn erase_refuses_an_empty_filter() {
    let receiver = TestReceiver::start();
    receiver.import(&TABLE, [row(1, &single(1, "26.1.0"))]);

    for filter in ["version=", "", "?", "version", "version=..", "version=9.9&version=", "_not=version:"] {
        let message = receiver.fail(&["erase", "--day", &date(1), "--where", filter]);
        assert_contains(&message, "a value is missing");
    }
    for filter in [
        "version=v..",
        "version=v..v27.1",
        "version=..v",
        "version=*..",
        "environment.osVersion=v..99",
        "_not=version:26.1&_not=version:v..v",
        "_not=version:26.1&_not=version:oss-v",
    ] {
        let message = receiver.fail(&["erase", "--day", &date(1), "--where", filter]);
        assert_contains(&message, "has no version number");
    }

    receiver.succeed(&["erase", "--day", &date(1), "--where", "version=*..26.1", "--dry-run"]);
    assert_eq!(receiver.succeed(&["erase", "--day", &date(1), "--where", "?version=..26.1&"]), "Erased 1 report\n");
}

/// An unset shell variable leaves such a limit, as in `v$MAJOR.0..`.
#[test]
fn erase_refuses_a_limit_that_has_lost_a_number() {
    let receiver = TestReceiver::start();
    receiver.import(&TABLE, [row(1, &single(1, "26.1.0"))]);

    for filter in
        ["version=.0..", "version=v-rc1..", "version=v.0..v.9", "version=..26.", "environment.osVersion=.04.."]
    {
        let message = receiver.fail(&["erase", "--day", &date(1), "--where", filter]);
        assert_contains(&message, "a number is missing");
        assert_contains(&message, "or omit the prefix");
    }
    for filter in ["version=b4711..", "version=oss-v23.10..", "version=RELEASE.2026-10..", "version=26.0-rc.1..26.x"] {
        receiver.succeed(&["erase", "--day", &date(1), "--where", filter, "--dry-run"]);
    }
}

#[test]
fn erase_accepts_a_range_of_releases_that_are_labels() {
    let receiver = TestReceiver::with_files(&[("--catalogue", r#"[{"path": "version", "type": "label"}]"#)], &[]);
    for filter in ["version=focal..jammy", "_oldest=focal..jammy", "version=mark-v"] {
        receiver.succeed(&["erase", "--day", &date(1), "--where", filter, "--catalogue", "catalogue"]);
    }
}

#[test]
fn identifier_can_start_with_a_hyphen_unless_it_is_an_option() {
    let fields = json!([{ "path": "id", "type": "identifier", "installation": true }]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], &[]);
    assert_eq!(receiver.post(&[], &json!({ "id": "-Vxy" })).status, 202);

    let message = receiver.fail(&["erase", "--installation=-Vxy", "--installation", "--dry-run"]);

    assert_contains(&message, "--installation");
    assert_eq!(receiver.export(&["--installation", "-Vxy"]).len(), 1);
    assert_eq!(receiver.succeed(&["erase", "--installation", "-Vxy"]), "Erased 1 report\n");
}

#[test]
fn export_tells_an_installation_without_recent_reports_from_an_unknown_one() {
    let receiver = TestReceiver::start();
    receiver.import(&TABLE, [row(5, &single(1, "26.1.0"))]);
    let notes = |number| receiver.notes(&["export", "--installation", &uuid(number), "--since", &date(2)]);

    assert_contains(&notes(1), &format!("this installation's reports are all from before {}", date(2)));
    assert_contains(&notes(2), "no stored reports have this identifier");
}
