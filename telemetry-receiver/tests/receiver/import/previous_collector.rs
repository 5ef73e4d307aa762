//! Importing reports from a vendor's previous collector.

use std::fs;
use std::io::Write;

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};
use telemetry_testkit::wait_until;

use crate::fixtures::{TABLE, daily_installations, date, row, shop_lines, single, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, time, uuid};

#[test]
fn import_skips_erased_installations() {
    let receiver = TestReceiver::start();
    let lines = [1, 2, 3, 4].map(|days| [single(1, "26.1.0"), single(2, "26.1.0")].map(|report| row(days, &report)));
    let lines = || lines.concat();
    receiver.import(&TABLE, lines().into_iter().filter(|line| line["received_at"] != time(2)));
    assert_eq!(receiver.succeed(&["erase", "--installation", &uuid(1)]), "Erased 3 reports\n");

    let imported = receiver.import(&TABLE, lines());
    assert!(imported.contains("skipped 4 from erased installations"), "{imported}");
    assert_eq!(daily_installations(&receiver), [1; 4]);
    receiver.verify(4);
}

/// For example, two monthly dumps may overlap by a day.
#[test]
fn import_deduplicates_reports_across_files() {
    let receiver = TestReceiver::start();
    // Without an identifier, identical servers send identical reports.
    let lines = [1, 1, 2, 2].map(|days| row(days, &json!({ "version": "26.1.0" })));
    for name in ["one", "other"] {
        fs::write(receiver.path(name), Value::from(lines.to_vec()).to_string()).unwrap();
    }

    let imported = receiver.succeed(&[&["import", "one", "other"], &TABLE[..]].concat());
    assert_eq!(imported, "Imported 4 reports; skipped 4 already stored\n");
    assert_eq!(daily_installations(&receiver), [2; 2]);
}

#[test]
fn import_flags_identical_same_day_reports_as_likely_retries() {
    let receiver = TestReceiver::start();
    let retried = [row(1, &single(1, "26.1.0")), row(1, &single(1, "26.1.0")), row(1, &single(1, "26.1.0"))];
    let other_day_or_content = [row(2, &single(1, "26.1.0")), row(1, &single(1, "26.1.1"))];
    let without_identifier = [(); 2].map(|()| row(1, &json!({ "version": "26.1.0" })));
    let rows = [&retried[..], &other_day_or_content, &without_identifier].concat();

    assert_eq!(
        receiver.import(&TABLE, rows.clone()),
        "Imported 7 reports\n2 reports duplicated an earlier one from the same node and day. \
        If these were retries, their counters were added twice. \
        Fix: only if your files hold all reports of those days, erase the days and import the files again with --skip-retries\n"
    );
    assert_eq!(receiver.import(&TABLE, rows.clone()), "Imported 0 reports; skipped 7 already stored\n");

    // Retries that an earlier import stored are reported as already stored, not as skipped by the option.
    let skipping = [&TABLE[..], &["--skip-retries"]].concat();
    assert_eq!(receiver.import(&skipping, rows.clone()), "Imported 0 reports; skipped 7 already stored\n");

    let fresh = TestReceiver::start();
    assert_eq!(fresh.import(&skipping, rows), "Imported 5 reports; skipped 2 because of --skip-retries\n");
    fresh.verify(5);
}

#[test]
fn import_deduplicates_reports_by_content() {
    let receiver = TestReceiver::start();
    let sent = [r#"{"version":"26.1.0","environment":{"os":"Debian","coreCount":4}}"#; 2];
    assert_eq!(sent.map(|body| receiver.post(&[], body).status), [202; 2]);

    // The other collector reordered the JSON keys, and received one more copy.
    let rows =
        || [(); 3].map(|()| row(0, &json!({ "environment": { "coreCount": 4, "os": "Debian" }, "version": "26.1.0" })));
    assert_eq!(receiver.import(&TABLE, rows()), "Imported 1 report; skipped 2 already stored\n");
    assert_eq!(receiver.import(&TABLE, rows()), "Imported 0 reports; skipped 3 already stored\n");
    receiver.verify(3);
}

#[test]
fn body_that_is_an_array_is_imported_like_a_posted_one() {
    let receiver = TestReceiver::start();
    let mirrored = json!([single(1, "26.1.0"), single(2, "26.1.0")]);
    assert_eq!(receiver.post(&[], &mirrored).status, 202);

    // Without an identifier, identical servers send identical reports.
    let as_text = json!([{ "version": "25.0.0" }, { "version": "25.0.0" }]).to_string();
    let rows = [row(0, &mirrored), row(1, &as_text.into())];

    assert_eq!(receiver.import(&TABLE, rows.clone()), "Imported 2 reports; skipped 2 already stored\n");
    assert_eq!(receiver.import(&TABLE, rows), "Imported 0 reports; skipped 4 already stored\n");
    receiver.verify(4);

    fs::write(receiver.path("numbers"), row(1, &json!([1, 2])).to_string()).unwrap();
    let error = receiver.fail(&[&["import", "numbers"], &TABLE[..]].concat());
    assert_contains(&error, "expected a report or an array of reports, found [1,2]");
}

/// The timestamp may have been added by the other collector, or been part of the original report.
#[test]
fn import_treats_the_whole_line_as_the_report_by_default() {
    let receiver = TestReceiver::start();
    let sent = json!({ "version": "26.1.0" });
    let dated = json!({ "version": "26.1.0", "at": time(0) });
    assert_eq!([&sent, &dated].map(|body| receiver.post(&[], body).status), [202; 2]);
    let lines = [(); 3].map(|()| dated.clone());
    assert_eq!(receiver.import(&["--time", "at"], lines), "Imported 1 report; skipped 2 already stored\n");

    let mut row = row(1, &sent);
    row["country"] = json!("DE");
    assert!(receiver.import(&["--time", "received_at"], [row]).contains("with --report"));
}

#[test]
fn import_accepts_mixed_formats_and_encodings_in_any_order() {
    let receiver = TestReceiver::start();
    let line = |days, installation| row(days, &single(installation, "26.1.0")).to_string();
    let gzip = |text: &str| {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(text.as_bytes()).unwrap();
        encoder.finish().unwrap()
    };

    let text_column =
        json!({ "received_at": format!("{} 08:00:00+00", date(22)), "body": single(3, "26.1.0").to_string() });
    let utf16: Vec<u8> =
        format!("\u{feff}{}\r\n{text_column}\r\n", line(3, 4)).encode_utf16().flat_map(u16::to_le_bytes).collect();

    for (name, bytes) in [
        // Concatenated gzip streams are valid too.
        ("lines", [gzip(&format!("\u{feff}{}\r\n\r\n", line(1, 1))), gzip(&line(20, 1))].concat()),
        ("array", serde_json::to_vec_pretty(&[row(2, &single(1, "26.1.0")), row(21, &single(1, "26.1.0"))]).unwrap()),
        ("powershell", utf16),
        ("broken", format!("{}\n{{\"received_at\":\"20", line(4, 1)).into_bytes()),
    ] {
        fs::write(receiver.path(name), bytes).unwrap();
    }

    let imported = receiver.succeed(&[&["import", "broken", "array", "powershell", "lines"], &TABLE[..]].concat());
    assert!(imported.starts_with("Imported 7 reports\n"), "{imported}");
    assert!(imported.contains("Skipped 1 unreadable line:\n  line 2 of broken: not valid JSON"), "{imported}");
    assert_eq!(daily_installations(&receiver), [1; 7]);
}

/// The CSV has extra columns such as the country, and one report has a field that isn't in the catalogue yet.
#[test]
fn import_lists_the_values_it_drops() {
    let receiver = TestReceiver::start();
    assert_eq!(receiver.post(&[], &single(1, "26.1.0")).status, 202);
    let mut new = single(2, "26.1.0");
    new["environment"] = json!({ "os": "BeOS", "coreCount": "many", "gpus": 2 });
    new["version"] = json!(null);
    let rows = [(0, single(1, "26.1.0"), "de"), (1, new, "at"), (1, single(3, "26.1.0"), "")].map(
        |(days, report, country)| {
            format!("{};{country};7;\"{}\";25.1.0\r\n", time(days), report.to_string().replace('"', "\"\""))
        },
    );
    fs::write(receiver.path("table.csv"), format!("received_at;country;id;body;version\r\n{}", rows.concat())).unwrap();

    let imported = receiver.succeed(&[&["import", "table.csv"], &TABLE[..]].concat());
    let expected = r#"Imported 2 reports; updated 1 to match the catalogue
Dropped these values (not a number) but kept the rest of each report:
  environment.coreCount, such as "many" (1 report)
Dropped these values (not in the catalogue) but kept the rest of each report:
  id (3 reports)
  environment.gpus (1 report)
Counted these unlisted labels as "other":
  environment.os: "BeOS" (1 report)
To include new fields and labels, add them to the catalogue and import the files again, as "Repeat an import" in the manual explains. For days whose reports have expired, also pass --replace, but only if your files hold all reports of those days
"#;
    assert_eq!(imported, expected);

    let country = |line: &Value| format!("{} {}", line["version"], line["fields"]["country"]);
    let mut countries: Vec<_> = receiver.export(&[]).iter().map(country).collect();
    countries.sort();
    assert_eq!(countries, [r#""25.1.0" "AT""#, r#""26.1.0" "DE""#, r#""26.1.0" null"#]);
    receiver.verify(3);
}

#[test]
fn import_rejects_malformed_files_with_a_descriptive_error() {
    let receiver = TestReceiver::start();
    let without_consent = json!({ "text": "{}", "time": time(1) }).to_string();
    for (text, options, expected) in [
        ("time,body\n", &TABLE[..], "expected columns named received_at and body (found time, body)"),
        (r#"{"at":"2026-11-28","report":{}}"#, &TABLE, "no field named received_at (found at, report)"),
        (r#"{"received_at":"28/11/2026","body":{}}"#, &TABLE, "expected a timestamp such as 2026-11-28T08:00:00Z"),
        (r#"{"version":"26.1.0"}"#, &[], "--time received_at"),
        ("a,b\n", &[], "expected a line from `telemetry-agent export`"),
        (&without_consent, &[], "which reports had consent"),
    ] {
        fs::write(receiver.path("table"), text).unwrap();
        let message = receiver.fail(&[&["import", "table"], options].concat());
        assert!(message.contains(expected), "{message}");
    }
}

/// A vendor adds fields to the catalogue after the first import, including the installation identifier.
#[test]
fn importing_again_adds_new_fields() {
    let receiver = TestReceiver::start();
    let rows = || {
        let report = |id: &str, day, uptime, jobs| {
            row(day, &json!({ "version": "3.1.0", "build": "7.2.1", "id": id, "jobs": jobs, "uptime": uptime }))
        };
        [report("a", 2, "01:00:00", 5), report("a", 2, "02:00:00", 7), report("b", 2, "03:00:00", 1)]
    };
    receiver.import(&TABLE, rows());
    assert_eq!(daily_installations(&receiver), [3]);

    let mut fields = json!([
        { "path": "build", "type": "version" },
        { "path": "id", "type": "identifier", "installation": true, "meaning": "Random." },
        { "path": "jobs", "type": "count", "accumulates": true, "meaning": "Jobs since the last report." },
    ]);
    fs::write(receiver.path("catalogue"), fields.to_string()).unwrap();
    let options = [&TABLE[..], &["--catalogue", "catalogue"]].concat();
    assert_eq!(receiver.import(&options, rows()), "Imported 0 reports; updated 3 to match the catalogue\n");

    // Further imports change nothing. In particular, one without the catalogue must not remove the new fields.
    for options in [&options[..], &TABLE] {
        let imported = receiver.import(options, rows());
        assert_eq!(imported.lines().next(), Some("Imported 0 reports; skipped 3 already stored"));
    }
    assert_eq!(daily_installations(&receiver), [2]);

    let jobs = receiver.export(&[]).iter().map(|line| line["fields"]["jobs"].as_u64().unwrap()).sum::<u64>();
    assert_eq!(jobs, 13);
    // Two reports have the same timestamp. The one imported last wins for fields that aren't counters.
    assert!(receiver.export(&[]).iter().any(|line| line["fields"]["uptime"] == "PT7200S"));

    fields[0]["release"] = json!(true);
    fs::write(receiver.path("catalogue"), fields.to_string()).unwrap();
    assert_eq!(receiver.import(&options, rows()), "Imported 0 reports; updated 3 to match the catalogue\n");
    assert!(receiver.table("releases").iter().all(|row| row["release"] == "7.2"));
    receiver.verify(3);
}

#[test]
fn reimport_adds_fields_to_identical_reports_sorted_newest_first() {
    let receiver = TestReceiver::start();
    let heartbeat = json!({ "version": "3.1.0", "database": { "firstEpochId": uuid(1) }, "jobs": 5 });
    let rows =
        || ["20", "08"].map(|hour| json!({ "received_at": format!("{}T{hour}:00:00Z", date(1)), "body": heartbeat }));
    receiver.import(&TABLE, rows());

    let fields = json!([{ "path": "jobs", "type": "count", "accumulates": true }]);
    fs::write(receiver.path("catalogue"), fields.to_string()).unwrap();
    let imported = receiver.import(&[&TABLE[..], &["--catalogue", "catalogue"]].concat(), rows());

    assert_eq!(imported, "Imported 0 reports; updated 2 to match the catalogue\n");
    assert_eq!(receiver.export(&[])[0]["fields"]["jobs"], 10);
}

#[test]
fn export_and_usage_view_have_one_row_per_node_and_day() {
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&single(1, "26.1.0"), 3, 1), exported(&single(1, "26.1.0"), 1, 2)]);
    let [line] = receiver.export(&["--since", &date(2)]).try_into().unwrap();
    let fields = json!({ "environment.coreCount": 4, "environment.os": "Debian", "version": "26.1.0" });
    assert_eq!((&line["day"], &line["version"], &line["fields"]), (&date(1).into(), &"26.1.0".into(), &fields));
    assert_eq!(receiver.export(&[]).len(), 2);

    let view = receiver
        .query("SELECT day || ' ' || installation || ' ' || version || ' ' || fields FROM usage ORDER BY day DESC");
    let [day, installation, version] = ["day", "installation", "version"].map(|name| line[name].as_str().unwrap());
    assert_eq!(view[0], format!("{day} {installation} {version} {fields}"));
}

#[test]
fn import_suggests_a_retention_period_that_keeps_all_reports() {
    let mut receiver = TestReceiver::start();
    let rows = |ages: &[u64]| ages.iter().map(|days| row(*days, &single(1, "26.1.0"))).collect::<Vec<_>>();
    assert_eq!(receiver.import(&TABLE, rows(&[90, 1])), "Imported 2 reports\n");

    let imported = receiver.import(&TABLE, rows(&[420, 91]));
    assert!(imported.contains("420 days old") && imported.contains("--retention 510d"), "{imported}");

    let imported = receiver.import(&[&TABLE[..], &["--retention", "510d"]].concat(), rows(&[420]));
    assert_eq!(imported, "Imported 0 reports; skipped 1 already stored\n");

    // The first start after a clock jump skips expiry. The second one deletes expired reports.
    for day in ["2027-03-21T12:00:00Z", "2027-03-22T12:00:00Z"] {
        receiver.set_clock(day);
        receiver.restart();
        wait_until(|| receiver.query("SELECT value FROM setting").contains(&day[..10].to_owned()));
    }
    receiver.verify(4);
}

#[test]
fn thousands_separator_is_never_parsed_as_a_decimal_point() {
    let receiver = TestReceiver::start();
    let cells = ["15.000", "15,000", "15.500", "15", "15,0", "0,000", "1500.000"];
    let rows = (1..).zip(cells).map(|(number, cell)| format!("{};{};{cell}\n", time(1), uuid(number)));
    let table = format!("at;database.firstEpochId;environment.coreCount\n{}", rows.collect::<String>());
    fs::write(receiver.path("table.csv"), table).unwrap();

    let imported = receiver.succeed(&["import", "table.csv", "--time", "at"]);

    assert!(imported.contains("environment.coreCount, such as \"15.000\" (3 reports)"), "{imported}");
    let lines = receiver.export(&[]);
    let mut stored: Vec<_> = lines.iter().filter_map(|line| line["fields"]["environment.coreCount"].as_u64()).collect();
    stored.sort_unstable();
    assert_eq!(stored, [0, 15, 15, 1500]);
}

/// Release filters work on any day. Others work here too, because the retention period starts at import time.
#[test]
fn imported_days_older_than_the_retention_period_can_be_filtered() {
    let version = |installation| ["1.0.0", "1.0.3", "2.0.3"][installation as usize - 1];
    let lines = shop_lines(1..=3, [100, 1], |installation, _| (version(installation), json!({ "on": true })));
    let receiver = with_lines(&json!([{ "path": "shop.on", "type": "flag" }]), &[], lines);
    let rows = |table: &str| receiver.get(&format!("/api/v1/{table}")).json().as_array().unwrap().clone();

    let days = rows("installations.json?period=1y&shop.on=true");
    assert_eq!(days[0]["installations"], 3);
    assert_eq!(days[1]["installations"], 0);
    assert_eq!(days[99]["installations"], 3);

    // The first report keeps an installation active for the first 7 days of data, and the second adds the last day.
    let expected = rows("fields/shop.on.json?period=1y&version=1.0");
    assert_eq!(expected.len(), 8);
    for release in ["1", "..1.0", "1.0..1.9"] {
        assert_eq!(rows(&format!("fields/shop.on.json?period=1y&version={release}")), expected, "{release}");
    }

    let release_or_version = rows("installations.json?period=30d&version=1.0&version=2.0.3");
    assert_eq!(release_or_version.last().unwrap()["installations"], 3);
}

#[test]
fn import_extends_the_retention_period_but_never_shortens_it() {
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&single(1, "26.1.0"), 1, 1)]);
    let notes = |options: &[&str]| receiver.notes(&[&["import", "export", "--retention"], options].concat());

    assert_contains(&notes(&["30d"]), "the whole database stays 90d");
    assert!(!notes(&["90d"]).contains("retention"));

    assert_contains(&notes(&["365d"]), "the whole database is now 365d instead of 90d");
    assert_contains(&notes(&["90d"]), "the whole database stays 365d");
    assert_eq!(receiver.query("SELECT value FROM setting WHERE name = 'retention'"), ["365"]);

    assert_eq!(notes(&["30d", "--database", "new.sqlite"]), "");
}

#[test]
fn column_in_another_spelling_goes_to_the_marked_release_field() {
    let marked = json!({ "path": "Version", "type": "version", "release": true });
    let unmarked = json!({ "path": "Version", "type": "version" });
    let custom = json!({ "path": "version", "type": "version" });

    for (fields, header, cells, release) in [
        (json!([marked]), "version", "2.1.0", "2.1"),
        (json!([marked]), "version,Version", "7.0.0,2.1.0", "2.1"),
        (json!([marked]), "Version,version", "2.1.0,7.0.0", "2.1"),
        (json!([marked, custom]), "version,VERSION", "7.0.0,2.1.0", "2.1"),
        (json!([marked, custom]), "VERSION,version", "2.1.0,7.0.0", "2.1"),
        (json!([unmarked]), "version", "2.1.0", "2.1"),
    ] {
        let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], &[]);
        fs::write(receiver.path("table.csv"), format!("at,{header}\n{},{cells}\n", time(1))).unwrap();

        receiver.succeed(&["import", "table.csv", "--time", "at", "--catalogue", "catalogue"]);

        assert_eq!(receiver.query("SELECT release FROM telemetry_report"), [release], "{header} with {fields}");
    }
}

#[test]
fn row_is_recognized_after_its_column_went_to_the_release_field() {
    let receiver = TestReceiver::start();
    fs::write(receiver.path("table.csv"), format!("at,version,port\n{},2.1.0,8080\n", time(1))).unwrap();

    for (is_marked, port) in [(false, "count"), (true, "label")] {
        let version = json!({ "path": "Version", "type": "version", "release": is_marked });
        fs::write(receiver.path("own"), json!([version, { "path": "port", "type": port }]).to_string()).unwrap();
        receiver.succeed(&["import", "table.csv", "--time", "at", "--catalogue", "own"]);
        receiver.succeed(&["erase", "--field", "port"]);
    }

    assert_eq!(receiver.query("SELECT fields FROM telemetry_report").len(), 1);
}

#[test]
fn posted_report_is_recognized_beside_a_column_that_goes_to_the_release_field() {
    let fields = json!([{ "path": "Version", "type": "version", "release": true }]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], &[]);
    let body = json!({ "Version": "2.1.0" });
    assert_eq!(receiver.post(&[], &body).status, 202);
    fs::write(receiver.path("table.csv"), format!("received_at;version;body\n{};2.1.0;{body}\n", time(0))).unwrap();

    let imported = receiver.succeed(&[&["import", "table.csv", "--catalogue", "catalogue"], &TABLE[..]].concat());

    assert_contains(&imported, "skipped 1 already stored");
}
