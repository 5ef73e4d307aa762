//! The `catalogue` command, which generates a catalogue from another product's reports.

use std::fs;
use std::process::Command;

use expect_test::expect;
use serde_json::{Value, json};

use crate::support::{PROGRAM, TestReceiver, assert_contains, uuid};

/// Builds reports for a fictional product with real-world quirks: `v`-prefixed versions, numbers as strings, lists,
/// months as keys, and identifiers without hyphens.
fn library_reports() -> Vec<Value> {
    let report = |number: u64| {
        json!({
            "id": format!("{:032x}", 0xfeed_0000 + number),
            "appVersion": if number < 4 { "v3.1.0" } else { "v3.2.0-rc1" },
            "build": "built by jo@builder.example.com on 2026-11-02",
            "sentAt": 1_797_700_000 + number,
            "edition": "",
            "books": number.to_string(),
            "shelves": number + 1,
            "loans": { "2026-11": number, "2026-12": 3 },
            "search": { "engine": "Lucene 9.1", "hits": format!("{number}%"), "load": 0.25 },
            "plugins": [{ "slug": "covers", "active": number.is_multiple_of(2) }, { "slug": "mail", "active": false }],
            "languages": if number == 0 { json!([]) } else { json!(["en", "de"]) },
            "metrics": { "cache.sizeBytes": 300 << 20 },
            "database": "postgres",
        })
    };
    (0..12).map(report).collect()
}

/// The output of the `catalogue` command.
struct Proposal {
    catalogue: String,
    notes: String,
}

/// Runs `catalogue` in a temporary directory that contains `files`, given as `(name, contents)`.
fn propose_from(files: &[(&str, &str)], arguments: &[&str]) -> Proposal {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in files {
        fs::write(directory.path().join(name), text).unwrap();
    }

    let output = Command::new(PROGRAM).arg("catalogue").args(arguments).current_dir(&directory).output().unwrap();
    let notes = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{notes}");
    Proposal { catalogue: String::from_utf8(output.stdout).unwrap(), notes }
}

fn propose(reports: impl IntoIterator<Item = Value>) -> Proposal {
    propose_from(&[("reports", &json_lines(reports))], &["reports"])
}

fn json_lines(reports: impl IntoIterator<Item = Value>) -> String {
    reports.into_iter().map(|report| format!("{report}\n")).collect()
}

#[test]
fn generated_catalogue_accepts_all_sample_reports() {
    let proposal = propose(library_reports());

    expect![[r#"
        [
          {"path": "id", "type": "identifier", "installation": true},
          {"path": "appVersion", "type": "version", "release": true},
          {"path": "books", "type": "count"},
          {"path": "database", "type": "label", "labels": ["postgres"]},
          {"path": "shelves", "type": "count", "feature": false},
          {"path": "languages", "type": "labels", "labels": ["de", "en"]},
          {"path": "loans.*", "type": "count"},
          {"path": "metrics.cache.sizeBytes", "type": "count", "unit": "bytes", "feature": false},
          {"path": "plugins[].active", "type": "flag"},
          {"path": "plugins[].slug", "type": "label", "labels": ["covers", "mail"]},
          {"path": "search.engine", "type": "label", "labels": ["Lucene 9.1"]},
          {"path": "search.hits", "type": "count", "unit": "%", "feature": false},
          {"path": "search.load", "type": "number"},
          {"path": "build", "type": "ignored", "meaning": "Not stored: addresses, names and paths could identify someone."},
          {"path": "sentAt", "type": "ignored", "meaning": "Not stored: timestamps differ in every report."}
        ]
    "#]].assert_eq(&proposal.catalogue);
    expect![[r#"
        Read 12 reports.
        Installation identifier: id
        Product version: appVersion
        Added 15 fields to the catalogue.
        These fields are marked "ignored" and will not be stored: build, sentAt
        Skipped 1 field (empty, oddly named, or sent by fewer than three installations): edition
        If a count only grows and survives restarts, add "total": "lifetime" to get its daily increase.
    "#]]
    .assert_eq(&proposal.notes);

    let receiver = TestReceiver::with_files(&[("--catalogue", &proposal.catalogue)], &[]);
    for report in library_reports() {
        let response = receiver.post(&[], &report);
        assert_eq!(response.status, 202);
        assert_eq!(response.json()["droppedCount"], 0);
    }
    assert_eq!(receiver.query("SELECT DISTINCT version FROM usage ORDER BY version"), ["3.1", "3.2"]);
    assert_eq!(receiver.query("SELECT CAST(COUNT(DISTINCT installation) AS TEXT) FROM usage"), ["12"]);
    assert!(!receiver.log().contains("WARN"), "{}", receiver.log());
}

/// Source builds outnumber the release builds here, both in reports and in distinct versions.
#[test]
fn version_field_is_detected_despite_source_builds() {
    let servers = (1..=12).map(|server| json!({ "instance_id": uuid(server), "version": "0.9.4" }));
    let builds = (0..40).map(|report| {
        let developer = report % 4;
        json!({ "instance_id": uuid(100 + developer as u128), "version": (["main", "edge", "local", "7e1f0ab"][developer]) })
    });

    let proposal = propose(servers.chain(builds));

    expect![[r#"
        [
          {"path": "instance_id", "type": "identifier", "installation": true},
          {"path": "version", "type": "version"}
        ]
    "#]]
    .assert_eq(&proposal.catalogue);
    assert!(proposal.notes.contains("Product version: version"), "{}", proposal.notes);
}

#[test]
fn catalogue_says_when_it_merges_versions() {
    let reports = |versions: &[&str]| {
        let reports = (1..=20).zip(versions.iter().cycle());
        json_lines(reports.map(|(server, version)| json!({ "id": uuid(server), "version": version })))
    };
    let merged = reports(&["1.4.0-acme.1", "1.4.0-acme.2", "1.5.0", "1.5.0-acme.1", "1.6.0-acme.1"]);
    let distinct = reports(&["1.4.0-rc.1", "1.4.0-build.16", "1.4.0", "v1.4.0", "1.5.0-acme.1"]);
    let files = [
        ("merged", merged.as_str()),
        ("distinct", distinct.as_str()),
        ("version", r#"[{ "path": "version", "type": "version" }]"#),
        ("label", r#"[{ "path": "version", "type": "label" }]"#),
    ];

    let expected = "4 values of version will be stored as 2 versions, because unknown suffixes are dropped: \
        \"1.4.0-acme.1\" and \"1.4.0-acme.2\" both become 1.4.0.\n  \
        To tell them apart, use a known suffix such as -build.16 and leave out any prefix other than v,";
    for arguments in [&["merged"][..], &["merged", "--catalogue", "version"]] {
        let notes = propose_from(&files, arguments).notes;
        assert!(notes.contains(expected), "{arguments:?}: {notes}");
    }
    for arguments in [&["distinct"][..], &["merged", "--catalogue", "label"]] {
        let notes = propose_from(&files, arguments).notes;
        assert!(!notes.contains("suffix"), "{arguments:?}: {notes}");
    }
}

#[test]
fn constant_key_is_not_chosen_as_the_installation_identifier() {
    let report = |number: u32| json!({ "write_key": uuid(7), "workers": number % 4 });

    let proposal = propose((0..20).map(report));

    expect![[r#"
        [
          {"path": "workers", "type": "count"},
          {"path": "write_key", "type": "ignored", "meaning": "Not stored: this may identify something other than the installation."}
        ]
    "#]].assert_eq(&proposal.catalogue);
    expect![[r#"
        Read 20 reports.
        No installation identifier found, so the dashboard will count reports instead of installations.
          If your reports have one, set "type": "identifier" and "installation": true on it.
        No product version found.
          If a field outside any list contains the version as a string, set "type": "version" and "release": true on it.
        Added 2 fields to the catalogue.
        These fields are marked "ignored" and will not be stored: write_key
        Names can't be recognized, because no field groups the reports into ten or more senders.
          If a label holds the names of people or customers, set its "type" to "ignored".
    "#]]
    .assert_eq(&proposal.notes);
}

#[test]
fn candidates_are_listed_when_the_identifier_or_version_is_ambiguous() {
    let report = |number: u128| json!({ "id": uuid(number), "licenseKey": uuid(number % 5 + 1), "coreVersion": "2.1.0", "uiVersion": "7.0.3" });

    let proposal = propose((1..=20).map(report));

    expect![[r#"
        [
          {"path": "coreVersion", "type": "version"},
          {"path": "uiVersion", "type": "version"},
          {"path": "id", "type": "ignored", "meaning": "Not stored: this may identify something other than the installation."},
          {"path": "licenseKey", "type": "ignored", "meaning": "Not stored: this may identify something other than the installation."}
        ]
    "#]].assert_eq(&proposal.catalogue);
    expect![[r#"
        Read 20 reports.
        Can't tell which field identifies an installation, so the dashboard will count reports instead. Candidates: id, licenseKey
          If one of them is unique to each installation and survives restarts, set "type": "identifier" and "installation": true on it.
        Can't tell which field is the product version. Candidates: uiVersion, coreVersion
          If one of them contains the version as a string, set "type": "version" and "release": true on it.
        Added 4 fields to the catalogue.
        These fields are marked "ignored" and will not be stored: id, licenseKey
        Names can't be recognized, because no field groups the reports into ten or more senders.
          If a label holds the names of people or customers, set its "type" to "ignored".
    "#]].assert_eq(&proposal.notes);
}

#[test]
fn product_version_beside_a_manufacturer_is_only_a_candidate() {
    let distro = json!({ "version": "8.6.0" });
    let appliance = json!({ "distro": distro, "product": { "version": "1.1.0", "manufacturer": "Acme" } });
    let program = json!({ "distro": distro, "product": { "version": "1.1.0" }, "host": { "manufacturer": "Acme" } });

    let notes = propose([appliance]).notes;
    assert!(notes.contains("product version. Candidates: distro.version, product.version\n"), "{notes}");

    let notes = propose([program]).notes;
    assert!(notes.contains("Product version: product.version\n"), "{notes}");
}

/// With this many reports, only a sample is analysed. It must include both heartbeats and full reports.
#[test]
fn flag_missing_from_heartbeats_gets_no_default() {
    let reports = (0..12_000).map(|number| match number % 2 {
        0 => json!({ "serverId": format!("s{}", number / 2 % 40) }),
        _ => json!({ "serverId": format!("s{}", number / 2 % 40), "tls": true }),
    });

    let proposal = propose(reports);

    expect![[r#"
        [
          {"path": "serverId", "type": "identifier", "installation": true},
          {"path": "tls", "type": "flag"}
        ]
    "#]]
    .assert_eq(&proposal.catalogue);
    expect![[r#"
        Read 12000 reports and analysed a random sample of 10000.
          Rare fields and labels may be missing.
        Installation identifier: serverId
        No product version found.
          If a field outside any list contains the version as a string, set "type": "version" and "release": true on it.
        Added 2 fields to the catalogue.
        These fields are sometimes missing, but never false or 0: tls
          If a missing field means false or 0, add "default": false or "default": 0 to its line.
    "#]]
    .assert_eq(&proposal.notes);
}

#[test]
fn list_that_is_omitted_but_never_empty_gets_a_note() {
    let proposal = propose((0..12).map(|server| match server {
        0..4 => json!({ "modules": ["search"], "themes": ["dark"], "stores": ["disk"] }),
        4 => json!({ "themes": [], "stores": ["disk"] }),
        _ => json!({ "stores": ["disk"] }),
    }));

    assert!(proposal.notes.contains("sometimes missing, but never empty: modules\n"), "{}", proposal.notes);
    assert!(proposal.notes.contains(r#"add "default": []"#), "{}", proposal.notes);
    assert!(!proposal.catalogue.contains("default"), "{}", proposal.catalogue);
}

#[test]
fn omitted_count_and_null_label_get_a_note_although_a_flag_is_sent_as_false() {
    let proposal = propose((1..=30).map(|server| {
        let mut report =
            json!({ "serverId": uuid(server), "tls": false, "edition": "pro", "queues": 3, "proxy": null });
        if server <= 15 {
            report["mirrors"] = 2.into();
            report["proxy"] = "nginx".into();
        }
        report
    }));

    assert!(proposal.notes.contains("never false or 0: mirrors\n"), "{}", proposal.notes);
    assert!(proposal.notes.contains("null or empty, which counts as missing: proxy\n"), "{}", proposal.notes);
    assert!(proposal.catalogue.contains(r#"{"path": "mirrors", "type": "count"}"#), "{}", proposal.catalogue);
}

#[test]
fn flag_omitted_when_off_defaults_to_false() {
    let reports = (0..36).map(|number| match number % 12 + 1 {
        server @ ..=4 => json!({ "serverId": uuid(server), "queues": 3, "tls": true }),
        server => json!({ "serverId": uuid(server), "queues": 1 }),
    });

    expect![[r#"
        [
          {"path": "serverId", "type": "identifier", "installation": true},
          {"path": "queues", "type": "count", "default": 0},
          {"path": "tls", "type": "flag", "default": false}
        ]
    "#]]
    .assert_eq(&propose(reports).catalogue);
}

#[test]
fn notes_list_likely_counters_that_are_not_already_marked() {
    let report = |number: u128| {
        let (server, day) = (number % 12 + 1, number / 12);
        json!({ "serverId": uuid(server), "users": 20 + day, "mails": day * 7 % 5, "sinceLastReport": { "jobs": day } })
    };

    let proposal = propose((0..48).map(report));

    let note =
        "These fields may be counters: mails\n  If a field counts events since the last report, add \"accumulates\"";
    assert!(proposal.notes.contains(note), "{}", proposal.notes);
}

#[test]
fn notes_mention_lifetime_totals_if_a_count_is_proposed() {
    let notes = |orders: fn(u128) -> Value| {
        propose((0..48).map(|number| json!({ "serverId": uuid(number % 12 + 1), "orders": orders(number) }))).notes
    };

    assert!(notes(|number| json!(100 + number)).contains(r#""total": "lifetime""#));
    assert!(!notes(|_| json!(true)).contains("lifetime"));
}

#[test]
fn extending_a_catalogue_preserves_its_entries_and_formatting() {
    let old = r#"[
  {"path": "id", "type": "identifier", "installation": true},

  {"path": "plugins[].*", "type": "label", "labels": ["covers"], "comment": "Ask Jo."}
]
"#;
    let samples = json!({ "id": "a1b2c3d4", "plugins": [{ "slug": "mail" }], "users": 3 }).to_string();
    let add_to = |old: &str| propose_from(&[("old", old), ("reports", &samples)], &["reports", "--catalogue", "old"]);

    let proposal = add_to(old);

    expect![[r#"
        [
          {"path": "id", "type": "identifier", "installation": true},

          {"path": "plugins[].*", "type": "label", "labels": ["covers"], "comment": "Ask Jo."},
          {"path": "users", "type": "count", "size": true}
        ]
    "#]]
    .assert_eq(&proposal.catalogue);
    expect![[r#"
        Read 1 report.
        Installation identifier: id
        No product version found.
          If a field outside any list contains the version as a string, set "type": "version" and "release": true on it.
        Added 1 field to the catalogue.
        If a count only grows and survives restarts, add "total": "lifetime" to get its daily increase.
        These values of plugins[].* will be counted as "other" until you add them to its labels: "mail"
    "#]]
    .assert_eq(&proposal.notes);
    assert_eq!(add_to(&proposal.catalogue).catalogue, proposal.catalogue, "a second run adds nothing");
}

#[test]
fn catalogues_identifier_is_named_if_the_new_samples_lack_it() {
    let old = json!([{ "path": "id", "type": "identifier", "installation": true }]).to_string();

    let proposal = propose_from(&[("old", &old), ("reports", r#"{"users":3}"#)], &["reports", "--catalogue", "old"]);

    assert!(proposal.notes.contains("Installation identifier: id (missing from these samples)"), "{}", proposal.notes);
}

#[test]
fn identifier_that_may_outlast_the_chosen_one_is_noted() {
    // Each of 30 installations reports twice between its restarts.
    let samples = |renewed: &str, lasting: &str| {
        json_lines((0..180).map(|report| json!({ renewed: uuid(100 + report / 2), lasting: uuid(1 + report / 6) })))
    };
    let notes = |renewed, lasting| propose_from(&[("reports", &samples(renewed, lasting))], &["reports"]).notes;
    let advised = r#"[{"path": "FIELD", "type": "identifier", "installation": true}]"#;

    let first = notes("instance_id", "dp_id");
    assert!(first.contains("Installation identifier: instance_id\n"), "{first}");
    assert!(first.contains("fewer distinct values: dp_id\n"), "{first}");
    assert!(first.contains(advised), "{first}");

    let files = [("reports", &*samples("instance_id", "dp_id")), ("id.json", &advised.replace("FIELD", "dp_id"))];
    let second = propose_from(&files, &["reports", "--catalogue", "id.json"]).notes;
    assert!(second.contains("Installation identifier: dp_id\n"), "{second}");

    for notes in [second, notes("install_id", "dp_id"), notes("instance_id", "org_id")] {
        assert!(!notes.contains("id.json"), "{notes}");
    }
}

#[test]
fn samples_are_read_from_a_json_array_or_an_export() {
    let time = "2026-12-20T00:00:00Z";
    let exported =
        |report: Value| json!({ "consent": true, "idempotencyKey": "", "text": report.to_string(), "time": time });
    let other_lines = [
        json!({ "consent": false, "idempotencyKey": "", "text": r#"{"secret":1}"#, "time": time }),
        json!({ "head": "0123" }),
        // A server's report history also contains notices and outcomes.
        json!({ "kind": "notice", "seal": "5f", "text": r#"{"secret":1}"#, "time": time }),
    ];
    let export = json_lines(library_reports().into_iter().map(exported).chain(other_lines));
    let list = json!(library_reports());

    let expected = propose(library_reports()).catalogue;
    for text in [format!("{list:#}"), format!("\u{feff}{list}"), export] {
        assert_eq!(propose_from(&[("reports", &text)], &["reports"]).catalogue, expected, "{text:.200}");
    }
}

#[test]
fn samples_are_read_from_a_csv_column_or_a_nested_field() {
    // `headings` and `cells` add columns before the report column.
    let table = |headings: &str, cells: &str| {
        let row = |report: &Value| format!("{cells}\"{}\"\n", report.to_string().replace('"', "\"\""));
        format!("{headings}body\n{}", library_reports().iter().map(row).collect::<String>())
    };
    let logged = |report: Value| json!({ "at": 1, "request": { "body": report.to_string() } });

    let expected = propose(library_reports()).catalogue;
    for (text, field) in [
        (table("", ""), "body"),
        (table("id,", "7,"), "body"),
        (table("id;", "7;"), "body"),
        (table("id|", "7|"), "body"),
        (table("id\t", "7\t"), "body"),
        (json_lines(library_reports().into_iter().map(logged)), "request.body"),
        (json_lines(library_reports().chunks(3).map(|reports| logged(reports.into()))), "request.body"),
    ] {
        let proposal = propose_from(&[("reports", &text)], &["reports", "--report", field]);
        assert_eq!(proposal.catalogue, expected, "{text:.200}");
    }
}

#[test]
fn notes_suggest_the_report_option_for_timestamped_envelopes() {
    let suggests =
        |line: fn(Value) -> Value| propose(library_reports().into_iter().map(line)).notes.contains("--report body");

    assert!(suggests(|report| json!({ "at": "2025-01-10T08:00:00Z", "body": report })));
    assert!(suggests(|report| json!({ "at": 1_736_496_000, "body": report.to_string() })));
    assert!(suggests(|report| json!({ "at": "2025-01-10", "country": "DE", "body": report })));

    assert!(!suggests(|report| json!({ "workers": 4, "body": report })));
    assert!(!suggests(|report| json!({ "at": "2025-01-10", "id": report["id"], "body": report["search"] })));
}

#[test]
fn notes_suggest_skip_retries_for_same_day_duplicates() {
    let suggests = |repeated: &Value, repeated_at: &str| {
        let reports = library_reports().into_iter().chain([json!({ "appVersion": "v3.1.0" })]);
        let mut lines: Vec<_> = reports.map(|report| json!({ "at": "2025-01-10 08:00", "body": report })).collect();
        lines.push(json!({ "at": repeated_at, "body": repeated }));

        let text = json_lines(lines);
        [&["reports"][..], &["reports", "--report", "body"]]
            .map(|arguments| propose_from(&[("reports", &text)], arguments).notes.contains("--skip-retries"))
    };

    assert_eq!(suggests(&library_reports()[0], "2025-01-10 08:01"), [true; 2]);
    assert_eq!(suggests(&library_reports()[0], "2025-01-11 08:00"), [false; 2]);
    assert_eq!(suggests(&json!({ "appVersion": "v3.1.0" }), "2025-01-10 08:01"), [false; 2]);
}

#[test]
fn column_with_thousands_separators_is_a_count_unless_all_values_could_be_decimals() {
    let table = "books,loans,load\n12,7,\"1,250\"\n\"1,206\",1 206,\"2,125\"\n";
    let catalogue = propose_from(&[("reports", table)], &["reports"]).catalogue;

    let is_count = |path| catalogue.contains(&format!(r#""{path}", "type": "count""#));
    assert_eq!(["books", "loans", "load"].map(is_count), [true, true, false], "{catalogue}");
}

/// Builds a CSV of 60 installations whose `name` column cycles through `values`.
fn table_of(name: &str, values: &[impl AsRef<str>]) -> String {
    let rows = (1..=60)
        .zip(values.iter().cycle())
        .map(|(number, value)| format!("2026-12-21 08:00,{},\"{}\"\n", uuid(0xfeed_0000 + number), value.as_ref()));
    format!("at,id,{name}\n{}", rows.collect::<String>())
}

impl Proposal {
    fn type_of(&self, path: &str) -> String {
        let fields: Vec<Value> = serde_json::from_str(&self.catalogue).unwrap();
        let field = fields.iter().find(|field| field["path"] == path).unwrap();
        field["type"].as_str().unwrap().to_owned()
    }
}

#[test]
fn only_counts_since_the_last_report_are_marked_as_counters() {
    let counters = ["deltaRequests", "jobsSinceLastPing", "mailsSincePreviousReport", "since_last.backups"];
    let others = ["requestsSinceLastRestart", "secondsSinceLastReport", "clockDeltaMs", "deltaSync.folders"];
    let report: Value = counters.into_iter().chain(others).map(|path| (path, 250)).collect();

    let fields: Vec<Value> = serde_json::from_str(&propose([report]).catalogue).unwrap();

    let marked = fields.iter().filter(|field| field["accumulates"] == true);
    let paths: Vec<_> = marked.map(|field| field["path"].as_str().unwrap()).collect();
    assert_eq!(paths, counters);
}

#[test]
fn comma_separated_digits_in_json_strings_are_labels() {
    let reports = [(1, "443"), (2, "80,443"), (3, "80,443")]
        .map(|(number, ports)| json!({ "serverId": uuid(number), "ports": ports, "retryOn": "502,503,504" }));
    let rows = json_lines(reports.clone());
    let column = format!("at\tbody\n{}", reports.map(|report| format!("2026-12-21\t{report}\n")).concat());

    for (text, arguments) in [
        (&rows, &["reports"][..]),
        (&format!("body\n{rows}"), &["reports"]),
        (&column, &["reports", "--report", "body"]),
    ] {
        let proposal = propose_from(&[("reports", text)], arguments);
        assert_eq!(proposal.type_of("ports"), "label", "{text}");
        assert_eq!(proposal.type_of("retryOn"), "label", "{text}");
    }
}

#[test]
fn identifiers_with_grouped_digits_are_not_mistaken_for_counts() {
    let same_length: Vec<_> = (0..30).map(|number| format!("923 609 {number:03}")).collect();
    let short: Vec<_> = (0..30).map(|number| format!("3 2{number:02}")).collect();
    let any_length: Vec<_> = (0..60).map(|number| format!("{} 206", number + 1)).collect();

    for (name, values, expected) in [
        ("registry", &same_length, "ignored"),
        ("customer", &any_length, "ignored"),
        ("diskBytes", &same_length, "count"),
        ("books", &any_length, "count"),
        ("files_per_user", &any_length, "count"),
        ("errors", &short, "count"),
    ] {
        let proposal = propose_from(&[("reports", &table_of(name, values))], &["reports"]);
        assert_eq!(proposal.type_of(name), expected, "{name}");
    }
}

#[test]
fn a_column_with_ambiguous_commas_gets_a_note() {
    for (values, has_note) in [(["443", "80,443"], true), (["503", "502,503,504"], true), (["12", "1 206"], false)] {
        let proposal = propose_from(&[("reports", &table_of("codes", &values))], &["reports"]);

        assert_eq!(proposal.type_of("codes"), "count", "{values:?}");
        assert_eq!(proposal.notes.contains("list items: codes"), has_note, "{}", proposal.notes);
    }
}

#[test]
fn one_ambiguous_value_does_not_turn_a_column_of_decimals_into_text() {
    let proposal = propose_from(&[("reports", &table_of("latency_ms", &["220.2", "18.5", "1,206"]))], &["reports"]);

    assert_eq!(proposal.type_of("latency_ms"), "number");
}

#[test]
fn generated_catalogue_accepts_values_with_thousands_separators() {
    for (name, values, expected) in [
        ("uptimeSeconds", ["410", "86,410"], "count"),
        ("uptimeSeconds", ["410", "86 410"], "time span"),
        ("memory", ["512", "16 384,25"], "number"),
    ] {
        let table = table_of(name, &values);
        let proposal = propose_from(&[("reports", &table)], &["reports"]);
        assert_eq!(proposal.type_of(name), expected, "{values:?}");

        let receiver = TestReceiver::with_files(&[("--catalogue", &proposal.catalogue)], &[]);
        fs::write(receiver.path("table"), table).unwrap();
        let imported = receiver.succeed(&["import", "table", "--time", "at", "--catalogue", "catalogue"]);
        assert_eq!(imported, "Imported 60 reports\n", "{values:?}");
    }
}

#[test]
fn no_wildcard_stores_a_field_that_was_empty_in_the_samples() {
    let report = |number, contact: &str| {
        json!({
            "id": uuid(number), "version": "1.0.0", "os/arch": "linux/amd64", "contact": contact,
            "settings": { "ssl/tls": "on", "contact": contact },
            "tls": { "1.2": "strict", "contact": contact, "admin.contact": contact },
            "plans": { "2026-11": { "note": "trial" }, "next": { "note": contact } },
        })
    };
    let proposal = propose((1..=3).map(|number| report(number, "")));
    let receiver = TestReceiver::with_files(&[("--catalogue", &proposal.catalogue)], &[]);

    assert_eq!(receiver.post(&[], &report(1, "jo@example.com")).status, 202);

    let stored = receiver.succeed(&["export"]);
    assert!(!stored.contains("jo@example.com"), "{stored}");
    for value in ["linux/amd64", "strict", "trial"] {
        assert!(stored.contains(value), "{value} is missing in {stored}");
    }
}

#[test]
fn names_are_recognized_without_a_confirmed_identifier() {
    let propose_with = |line: fn(u128) -> Value| {
        let lines = (0..60).map(|number| {
            let mut line = line(number % 12 + 1);
            line["body"]["shop"] = format!("Shop {}", number % 12).into();
            line
        });
        propose_from(&[("lines", &json_lines(lines))], &["--report", "body", "lines"])
    };

    let beside = propose_with(|server| json!({ "install_id": uuid(server) }));
    let rivals = propose_with(|server| json!({ "body": { "a_id": uuid(server), "b_id": uuid(server.max(2)) } }));

    for Proposal { catalogue, notes } in [beside, rivals] {
        assert!(catalogue.contains(r#""shop", "type": "ignored""#), "{catalogue}");
        assert!(!catalogue.contains(r#""identifier""#), "{catalogue}");
        assert!(!notes.contains("can't be recognized"), "{notes}");
    }
    assert!(propose_with(|_| json!({})).notes.contains("can't be recognized"));
}

#[test]
fn shared_address_costs_no_field_or_default() {
    // Most reports have the default address, or each came through one of twelve proxies.
    for address in [|number: u32| number.min(12), |number| number % 12] {
        let report = |number| {
            let ldap = (number > 20 && number % 5 == 0).then_some(true);
            json!({ "via": format!("10.0.0.{}", address(number)), "ldap": ldap })
        };

        let Proposal { catalogue, .. } = propose((0..200).map(report));

        assert!(catalogue.contains(r#""ldap", "type": "flag", "default": false"#), "{catalogue}");
    }
}

#[test]
fn odd_key_does_not_turn_declared_fields_into_counts() {
    let known = r#"[{"path": "auth.ldap", "type": "flag"}]"#;
    let reports = json_lines([json!({ "auth": { "ldap": true, "logins": 7, "404": 1 } })]);

    let proposal = propose_from(&[("reports", &reports), ("known", known)], &["reports", "--catalogue", "known"]);

    let expected = json!([{ "path": "auth.ldap", "type": "flag" }, { "path": "auth.logins", "type": "count" }]);
    assert_eq!(serde_json::from_str::<Value>(&proposal.catalogue).unwrap(), expected);
    assert!(proposal.notes.contains("installations): auth.404"), "{}", proposal.notes);
}

#[test]
fn draft_from_few_senders_stores_only_shared_values_and_lists_the_others() {
    let report = |(number, site, arch): (u128, &str, &str)| {
        json!({
            "serverId": uuid(number),
            "site": site,
            "arch": arch,
            "wards": [site],
            "steps": { format!("own/{number}"): 4, "core/shell": 1 },
        })
    };
    let senders = [(1, "Clinic Aberg", "x86_64"), (2, "Clinic Bberg", "x86_64"), (3, "Clinic Cberg", "aarch64")];

    // A value doesn't become common by being repeated.
    let proposal = propose(senders.repeat(5).into_iter().map(report));

    expect![[r#"
        [
          {"path": "serverId", "type": "identifier", "installation": true},
          {"path": "arch", "type": "label", "labels": ["x86_64"]},
          {"path": "steps", "type": "counts", "labels": ["core/shell"]},
          {"path": "site", "type": "ignored", "meaning": "Not stored: too few senders to tell labels from names."},
          {"path": "wards", "type": "ignored", "meaning": "Not stored: too few senders to tell labels from names."}
        ]
    "#]]
    .assert_eq(&proposal.catalogue);
    assert!(proposal.notes.contains(r#"arch (label): "aarch64""#), "{}", proposal.notes);
    assert!(proposal.notes.contains(r#"wards (labels): "Clinic Aberg", "Clinic Bberg""#), "{}", proposal.notes);
}

#[test]
fn names_of_few_senders_are_not_stored_if_their_identifier_is_unconfirmed() {
    let sites = ["Clinic Aberg", "Clinic Bberg", "Clinic Cberg"];
    let draft = |identifier: &str, senders: usize| {
        let report =
            |sender: usize| json!({ identifier: uuid(sender as u128 + 1), "site": sites[sender], "os": "linux" });
        propose((0..30).map(|number| report(number % senders))).catalogue
    };

    for (identifier, senders) in [("licenseKey", 3), ("customer_id", 2), ("serverId", 1)] {
        let catalogue = draft(identifier, senders);

        assert!(catalogue.contains(r#""site", "type": "ignored""#), "{catalogue}");
        assert_eq!(catalogue.contains("linux"), senders > 1, "{catalogue}");
    }

    // Any number of senders can share a plan.
    assert!(draft("plan_id", 3).contains("Aberg"));
}

#[test]
fn names_that_few_senders_repeat_in_fewer_than_ten_reports_are_not_stored() {
    let sites = ["Clinic Aberg", "Clinic Bberg", "Clinic Cberg"];
    let report = |sender: usize, day: usize| json!({ "version": format!("1.{day}.0"), "site": sites[sender], "os": "linux", "users": 10 * sender + day });

    for senders in [1, 3] {
        let catalogue = propose((0..9).map(|number| report(number % senders, number / senders))).catalogue;

        assert!(catalogue.contains(r#""site", "type": "ignored""#), "{catalogue}");
        assert_eq!(catalogue.contains("linux"), senders > 1, "{catalogue}");
    }
}

#[test]
fn licence_key_groups_fewer_than_ten_reports_although_their_labels_change() {
    let sites = ["Clinic Aberg", "Clinic Bberg", "Clinic Cberg"];
    let report = |number: usize| {
        let (sender, status) = (number % 3, ["starting", "healthy", "degraded"][number / 3]);
        json!({ "licenseKey": uuid(sender as u128 + 1), "site": sites[sender], "status": status })
    };

    let catalogue = propose((0..9).map(report)).catalogue;

    assert!(catalogue.contains(r#""site", "type": "ignored""#), "{catalogue}");
    assert!(catalogue.contains(r#""labels": ["degraded", "healthy", "starting"]"#), "{catalogue}");
}

#[test]
fn licence_key_in_one_report_does_not_make_the_others_distinct_senders() {
    let mut reports = vec![json!({ "site": "Clinic Aberg" }); 4];
    reports.push(json!({ "site": "Clinic Bberg", "licenseKey": uuid(1) }));

    assert_eq!(propose(reports).type_of("site"), "ignored");
}

#[test]
fn labels_of_a_large_anonymous_fleet_are_kept_beside_an_identifier_with_few_values() {
    let distributions = [("debian", "apt"), ("ubuntu", "apt"), ("fedora", "dnf")];
    let report = |(id, packages): (&str, &str)| json!({ "distro_id": id, "packages": packages });

    let catalogue = propose(distributions.repeat(20).into_iter().map(report)).catalogue;

    assert_contains(&catalogue, r#""labels": ["apt", "dnf"]"#);
}

#[test]
fn names_that_few_senders_repeat_as_keys_do_not_become_paths() {
    let report = |(number, site): (u128, &str)| json!({ "serverId": uuid(number), "sites": { site: { "beds": 4 } } });

    let catalogue = propose([(1, "Aberg"), (2, "Bberg")].repeat(5).into_iter().map(report)).catalogue;

    assert!(catalogue.contains("sites.*.beds") && !catalogue.contains("Aberg"), "{catalogue}");
}

#[test]
fn summary_names_the_paths_that_only_one_of_few_senders_has() {
    let names = ["xanthippe", "yorick", "zenobia"];
    let report = |number: usize| json!({ "id": uuid(number as u128 + 1), "quota": { names[number]: 3, "shared": 1 } });

    let proposal = propose([0, 1, 2, 0, 1, 2].map(report));

    assert_contains(&proposal.notes, "fewer than ten senders: quota.xanthippe, quota.yorick, quota.zenobia\n");
    assert_contains(&proposal.notes, "delete its line. To store a nested map without its keys, add one line");
    assert_contains(&proposal.catalogue, r#"{"path": "quota.xanthippe", "type": "count"}"#);
}

#[test]
fn summary_names_every_path_of_one_sender_however_many_there_are() {
    let report = |sender: u8| {
        let key = |user: u8| {
            format!("user{}{}{}", (b'g' + sender) as char, (b'g' + user / 5) as char, (b'g' + user % 5) as char)
        };
        let quota: serde_json::Map<_, _> = (0..40).map(|user| (key(user), json!(3))).collect();
        json!({ "id": uuid(u128::from(sender) + 1), "quota": quota })
    };

    let proposal = propose([0, 1, 2, 0, 1, 2].map(report));

    assert_eq!(proposal.catalogue.matches("quota.user").count(), 120);
    let note = proposal.notes.lines().find(|line| line.contains("only one of fewer than ten senders")).unwrap();
    assert_eq!(note.matches("quota.user").count(), 120);
}

#[test]
fn summary_names_known_fields_whose_values_do_not_fit() {
    let catalogue = r#"[{"path": "readOnly", "type": "flag"}, {"path": "hasTls", "type": "flag"}]"#;
    let reports = json_lines([json!({ "readOnly": 4, "hasTls": true })]);

    let proposal = propose_from(&[("reports", &reports), ("old", catalogue)], &["reports", "--catalogue", "old"]);

    assert_contains(&proposal.notes, "don't fit their type, and will not be stored: readOnly\n");
}
