//! Reported fields that aren't in the catalogue.

use std::fs;

use serde_json::json;
use telemetry_testkit::wait_until;

use crate::fixtures::send_until;
use crate::support::{TestReceiver, report, uuid, write_database};

const CATALOGUE: &str = r#"[
  {"path": "id", "type": "identifier", "installation": true},
  {"path": "version", "type": "version"}
]
"#;

/// Sends a report with new fields, and returns how many of them were dropped.
fn send(receiver: &TestReceiver, installation: u128) -> i64 {
    let report = json!({
        "id": uuid(installation), "version": "1.2.0",
        "wishlists": { "shared": installation, "theme": "dark" }, "steps": { "a/shell": 1 },
        "owner": "jo@example.com", "empty": null,
    });

    let response = receiver.post(&[], &report);
    assert_eq!(response.status, 202);
    response.json()["droppedCount"].as_i64().unwrap()
}

/// Returns the catalogue entries that the dashboard suggests under "New fields".
fn suggested_entries(receiver: &TestReceiver) -> Option<String> {
    let page = receiver.get("/").body;
    let (lines, _) = page.split_once("<pre class=\"copy\">")?.1.split_once("</pre>")?;
    Some(lines.replace("&quot;", "\"").replace("&amp;", "&"))
}

/// Returns the text fields that the dashboard lists beside those entries.
fn text_fields(receiver: &TestReceiver) -> Vec<String> {
    receiver.page("/").texts("article.prose li")
}

/// Calls `send` for three installations until the dashboard suggests entries, and returns those.
fn send_until_suggested(receiver: &TestReceiver, send: impl Fn(u128)) -> String {
    send_until(send, || suggested_entries(receiver).is_some());
    suggested_entries(receiver).unwrap()
}

#[test]
fn pasting_the_suggested_catalogue_entries_enables_new_fields() {
    let receiver = TestReceiver::with_files(&[("--catalogue", CATALOGUE)], &[]);

    // The name of a field is private until three installations have sent it.
    for installation in [1, 2, 2, 1] {
        assert_eq!(send(&receiver, installation), 3);
    }
    assert_eq!(suggested_entries(&receiver), None);
    assert!(!receiver.has_stored("wishlists"));

    let lines = send_until_suggested(&receiver, |installation| assert_eq!(send(&receiver, installation), 3));
    let expected = r#"  {"path": "wishlists.shared", "type": "count"},
  {"path": "owner", "type": "ignored", "meaning": "Not stored: addresses, names and paths could identify someone."},
"#;
    assert_eq!(lines, expected);
    assert!(receiver.get("/").body.contains("If your server generates its fields file, use the latest one instead"));
    assert!(!receiver.has_stored("jo@example.com"));

    fs::write(receiver.path("catalogue"), format!("{CATALOGUE}{lines}")).unwrap();
    wait_until(|| send(&receiver, 3) == 2);

    let stored = receiver.query("SELECT CAST(fields AS TEXT) FROM usage WHERE CAST(fields AS TEXT) LIKE '%wishlists%'");
    let fields = r#"{"version":"1.2.0","wishlists.shared":3}"#;
    assert!(stored.contains(&fields.to_owned()), "{stored:?}");
    assert_eq!(suggested_entries(&receiver), None);
    assert_eq!(text_fields(&receiver), ["steps (counts)", "wishlists.theme (label)"]);

    let decisions =
        r#"{"path": "steps", "type": "ignored"}, {"path": "wishlists.theme", "type": "label", "labels": ["dark"]}"#;
    fs::write(receiver.path("catalogue"), format!("{CATALOGUE}{lines}{decisions}")).unwrap();
    wait_until(|| send(&receiver, 3) == 0);
    wait_until(|| !receiver.get("/").body.contains("New fields"));
}

#[test]
fn dashboard_suggests_the_default_catalogue_path_if_none_is_configured() {
    let receiver = TestReceiver::start();
    let send = |number| {
        let mut report = report(number, number, "26.1.0");
        report["environment"]["wishlists"] = json!(3);
        receiver.post(&[], &report).json()["droppedCount"].as_i64().unwrap()
    };
    let entries = send_until_suggested(&receiver, |installation| assert_eq!(send(installation), 1));

    let file = receiver.path("telemetry.catalogue.json");
    assert!(receiver.get("/").body.contains(file.to_str().unwrap()));

    fs::write(file, entries).unwrap();
    wait_until(|| send(3) == 0);
}

#[test]
fn dashboard_lists_no_wildcard_for_text_beside_declared_fields() {
    let catalogue = format!(r#"{CATALOGUE}{{"path": "settings.mode", "type": "label"}}"#);
    let receiver = TestReceiver::with_files(&[("--catalogue", &catalogue)], &[]);

    send_until_suggested(&receiver, |installation| {
        let id = uuid(installation);
        let settings = json!({ "mode": "fast", "ssl/tls": "on" });
        receiver.post(&[], &json!({ "id": id, "settings": settings, "plans": { "2026-11": "trial" }, "workers": 4 }));
    });

    assert_eq!(text_fields(&receiver), ["plans.* (label)"]);
}

#[test]
fn lists_and_wildcards_of_text_get_no_entry_but_versions_do() {
    let receiver = TestReceiver::with_files(&[("--catalogue", CATALOGUE)], &[]);

    let entries = send_until_suggested(&receiver, |installation| {
        let id = uuid(installation);
        receiver.post(
            &[],
            &json!({ "id": id, "shops": ["Aberg"], "plans": { "2026-11": "trial" }, "dbVersion": "16.2.1" }),
        );
    });

    assert_eq!(entries.trim(), r#"{"path": "dbVersion", "type": "version"},"#);
    assert_eq!(text_fields(&receiver), ["plans.* (label)", "shops (labels)"]);
}

#[test]
fn oversized_field_is_skipped_without_hiding_the_others() {
    let receiver = TestReceiver::with_files(&[("--catalogue", CATALOGUE)], &[]);

    let entries = send_until_suggested(&receiver, |installation| {
        receiver.post(&[], &json!({ "id": uuid(installation), "samples": vec![1; 20_000], "wishlists": 3 }));
    });

    assert_eq!(entries.trim(), r#"{"path": "wishlists", "type": "count"},"#);
}

#[test]
fn private_footer_names_fields_with_invalid_values_by_the_catalogues_path() {
    let fields = r#"{"path": "readOnly", "type": "flag"}, {"path": "steps", "type": "counts", "labels": ["shell"]},
        {"path": "sites.*.users", "type": "count"}"#;
    let catalogue = format!("{CATALOGUE}{fields}");
    let report = json!({ "version": "2.0.0", "readOnly": 4, "steps": { "aberg": "many" }, "sites": { "bberg": 1 } });

    for (options, is_named) in [(&[][..], true), (&["--public"], false)] {
        let receiver = TestReceiver::with_files(&[("--catalogue", &catalogue)], options);
        send_until(|_| receiver.post(&[], &report), || receiver.has_stored(r#""invalid":"#));

        let page = receiver.page("/").text();
        assert_eq!(page.contains("Recent values of readOnly, sites.*, steps were dropped"), is_named, "{page}");
        assert!(!page.contains("New fields"), "{page}");
        assert!(!receiver.has_stored("berg"));
    }
}

#[test]
fn public_pages_hide_unknown_field_names() {
    let receiver = TestReceiver::with_files(&[("--catalogue", CATALOGUE)], &["--public"]);

    send_until(|installation| send(&receiver, installation), || receiver.has_stored("wishlists"));

    assert!(!receiver.get("/").body.contains("wishlists"));
}

#[test]
fn dashboard_suggests_the_catalogue_command_if_reports_lack_identifiers() {
    let receiver = TestReceiver::start();
    let send = |_| assert_eq!(receiver.post(&[], &json!({ "version": "1.2.0", "wishlists": 3 })).status, 202);

    send_until(send, || receiver.get("/").body.contains("telemetry-receiver catalogue reports.jsonl"));

    assert!(!receiver.get("/").body.contains("wishlists"));
    assert!(!receiver.has_stored("wishlists"));
}

#[test]
fn failure_to_record_new_fields_is_logged_once() {
    const WARNING: &str = "Can't update the dashboard's list of new fields";
    let receiver = TestReceiver::with_files(&[("--catalogue", CATALOGUE)], &[]);
    write_database(
        &receiver.path("telemetry.sqlite"),
        "CREATE TRIGGER refuse BEFORE INSERT ON setting WHEN new.name = 'unknown fields'
        BEGIN SELECT RAISE(ABORT, 'refused by a trigger'); END",
    );

    send_until(|installation| send(&receiver, installation), || receiver.log().contains("refused by a trigger"));
    send(&receiver, 4);

    assert_eq!(receiver.log().matches(WARNING).count(), 1, "{}", receiver.log());
}
