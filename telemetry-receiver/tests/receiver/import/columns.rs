//! Importing tables that have the installation's identifier or the country in a column beside the report.

use std::fs;

use jiff::Timestamp;
use serde_json::{Value, json};

use crate::fixtures::{TABLE, daily_installations};
use crate::support::{TestReceiver, assert_contains, time, uuid};

/// Builds a row from yesterday. All rows have the same body.
fn row(server: u32, seconds_after_noon: i64) -> Value {
    let received = time(1).parse::<Timestamp>().unwrap().as_second() + seconds_after_noon;
    json!({ "received_at": received, "server": server, "body": { "version": "1.2.0" } })
}

fn identified_by(path: &str) -> String {
    json!([{ "path": path, "type": "identifier", "installation": true }]).to_string()
}

fn start(identifier: &str) -> TestReceiver {
    TestReceiver::with_files(&[("--catalogue", &identified_by(identifier))], &[])
}

fn correct_identifier(receiver: &TestReceiver) {
    fs::write(receiver.path("catalogue"), identified_by("server")).unwrap();
}

fn import(receiver: &TestReceiver, options: &[&str], rows: &[Value]) -> String {
    receiver.import(&[options, &TABLE, &["--catalogue", "catalogue"]].concat(), rows.to_vec())
}

#[test]
fn summary_counts_the_reports_that_lack_the_identifier_of_the_catalogue() {
    let mut empty = row(2, 1);
    empty["server"] = json!("");
    let mut missing = row(3, 2);
    missing.as_object_mut().unwrap().remove("server");

    let summary = import(&start("server"), &[], &[row(1, 0), empty, missing.clone()]);
    assert_contains(&summary, "Imported 3 reports\n2 reports had no persistent identifier in server, so the dashboard");

    let without_identifier = TestReceiver::with_files(&[("--catalogue", r#"[{"path": "sso", "type": "flag"}]"#)], &[]);
    assert_eq!(import(&without_identifier, &[], &[missing]), "Imported 1 report\n");
}

#[test]
fn summary_counts_the_kurrentdb_leaders_that_lack_an_identifier() {
    let mut rows = [0, 1, 2, 3].map(|second| row(1, second));
    rows[0]["body"]["cluster"] = json!({ "nodeState": "Leader", "leaderId": uuid(1), "nodeId": uuid(1) });
    rows[1]["body"]["cluster"] = json!({ "nodeState": "Follower", "leaderId": uuid(1), "nodeId": uuid(2) });
    rows[2]["body"]["environment"] = json!({ "coreCount": 4 });
    rows[3]["body"]["cluster"] = json!({ "nodeState": "Leader", "leaderId": uuid(3), "nodeId": uuid(3) });

    let summary = TestReceiver::start().import(&TABLE, rows);
    assert_contains(&summary, "Imported 4 reports\n2 reports had no persistent identifier in database.firstEpochId");
}

#[test]
fn second_file_keeps_the_identical_reports_of_other_installations() {
    let receiver = start("server");
    import(&receiver, &[], &[row(1, 0)]);

    assert_eq!(import(&receiver, &[], &[row(2, 1), row(3, 60)]), "Imported 2 reports\n");

    let reversed = [row(3, 60), row(2, 1), row(1, 0)];
    assert_eq!(import(&receiver, &[], &reversed), "Imported 0 reports; skipped 3 already stored\n");
    assert_eq!(daily_installations(&receiver), [3]);
}

#[test]
fn files_of_one_import_never_correct_each_other() {
    let receiver = start("server");
    import(&receiver, &[], &[row(1, 0)]);
    fs::write(receiver.path("second"), json!([row(3, 0), row(4, 0)]).to_string()).unwrap();

    import(&receiver, &["second"], &[row(1, 0), row(2, 0)]);

    assert_eq!(daily_installations(&receiver), [4]);
}

#[test]
fn new_reports_are_stored_after_an_identical_one_was_erased() {
    let receiver = start("server");
    import(&receiver, &[], &[row(1, 0)]);

    receiver.succeed(&["erase", "--installation", "1"]);
    assert_eq!(import(&receiver, &[], &[row(2, 60), row(3, 120)]), "Imported 2 reports\n");

    receiver.succeed(&["erase", "--installation", "2"]);
    let imported = import(&receiver, &[], &[row(3, 120), row(4, 180)]);
    assert_eq!(imported, "Imported 1 report; skipped 1 already stored\n");
}

#[test]
fn corrected_identifier_adds_no_reports() {
    // The row numbers overlap with the right identifiers, one of which is missing.
    let mut rows = [row(2, 0), row(7, 60), row(8, 120)];
    rows[2]["server"] = Value::Null;
    for (number, row) in (1..).zip(&mut rows) {
        row["number"] = json!(number);
    }

    for wrong_identifier in ["number", "absent"] {
        let receiver = start(wrong_identifier);
        import(&receiver, &[], &rows);
        correct_identifier(&receiver);

        assert_contains(&import(&receiver, &[], &rows), "Imported 0 reports");
        assert_eq!(receiver.export(&["--installation", "7"]).len(), 1);
    }
}

#[test]
fn corrected_identifier_does_not_restore_an_erased_report() {
    let receiver = start("number");
    let mut rows = [row(7, 0), row(8, 60), row(9, 120)];
    for (number, row) in (1..).zip(&mut rows) {
        row["number"] = json!(number);
    }
    import(&receiver, &[], &rows);
    receiver.succeed(&["erase", "--installation", "1", "--installation", "3"]);
    correct_identifier(&receiver);

    assert_contains(&import(&receiver, &[], &rows), "Imported 0 reports");
}

#[test]
fn corrected_time_and_identifier_do_not_restore_an_erased_report() {
    let receiver = start("boot");
    let at = |seconds_after_noon| {
        let mut row = row(7, seconds_after_noon);
        row["body"]["boot"] = json!("a");
        row["body"]["server"] = row.as_object_mut().unwrap().remove("server").unwrap();
        row
    };
    import(&receiver, &[], &[at(0)]);
    receiver.succeed(&["erase", "--installation", "a"]);
    correct_identifier(&receiver);

    assert_contains(&import(&receiver, &[], &[at(3600)]), "Imported 0 reports");
}

#[test]
fn skipped_retry_does_not_take_its_nodes_report_without_an_installation() {
    let receiver = start("server");
    let mut rows = [row(1, 0), row(1, 60), row(1, 120)];
    rows[0]["server"] = Value::Null;
    for row in &mut rows {
        row["body"]["cluster"] = json!({ "nodeId": uuid(1) });
    }
    import(&receiver, &["--skip-retries"], &rows);

    assert_contains(&import(&receiver, &["--skip-retries"], &rows), "Imported 0 reports; skipped 2 already stored");
}

#[test]
fn skipped_retry_does_not_take_the_report_of_another_installation() {
    let receiver = start("server");
    let rows = [row(1, 0), row(1, 60), row(2, 60)];
    import(&receiver, &["--skip-retries"], &rows);

    assert_contains(&import(&receiver, &["--skip-retries"], &rows), "Imported 0 reports");
}

#[test]
fn corrected_identifier_matches_a_posted_report_despite_clock_skew() {
    let receiver = start("boot");
    let mut row = row(7, 86_400 - 1);
    row["body"]["boot"] = json!("a");
    assert_eq!(receiver.post(&[], &row["body"]).status, 202);
    correct_identifier(&receiver);

    assert_contains(&import(&receiver, &[], &[row]), "Imported 0 reports; updated 1");
}

#[test]
fn identical_report_from_a_node_of_another_installation_is_not_a_retry() {
    let mut rows = [row(1, 0), row(2, 0), row(2, 5)];
    for row in &mut rows {
        row["body"]["cluster"] = json!({ "nodeId": uuid(1) });
    }

    let imported = import(&start("server"), &["--skip-retries"], &rows);

    assert_eq!(imported, "Imported 2 reports; skipped 1 because of --skip-retries\n");
}

#[test]
fn corrected_report_is_no_longer_a_node_of_its_former_installation() {
    let receiver = start("server");
    import(&receiver, &[], &[row(1, 0)]);

    // The first command takes the stored row for installation 2, and the second adds that of installation 1 again.
    import(&receiver, &[], &[row(2, 0)]);
    import(&receiver, &[], &[row(2, 0), row(1, 0), row(2, 60)]);

    assert_eq!(receiver.export(&["--installation", "1"]).len(), 1);
    assert_eq!(receiver.export(&["--installation", "2"]).len(), 1);
}

/// Builds a row with a country column, and one whose report has its own country.
fn rows_with_countries() -> [Value; 2] {
    let mut rows = [row(1, 0), row(2, 0)];
    rows[0]["country"] = json!("LI");
    rows[1]["body"]["country"] = json!("Monaco");
    rows
}

fn countries(receiver: &TestReceiver) -> Vec<Value> {
    receiver.export(&[]).iter().filter_map(|line| line["fields"].get("country").cloned()).collect()
}

#[test]
fn ignored_country_is_not_imported() {
    let receiver = TestReceiver::with_files(&[("--catalogue", r#"[{"path":"country","type":"ignored"}]"#)], &[]);

    import(&receiver, &[], &rows_with_countries());

    assert_eq!(countries(&receiver), [""; 0]);
}

#[test]
fn country_inside_a_report_is_imported_only_if_the_catalogue_lists_it() {
    let receiver = start("server");
    assert_contains(&import(&receiver, &[], &rows_with_countries()), "country (1 report)");
    assert_eq!(countries(&receiver), ["LI"]);

    let with_country = identified_by("server").replace(']', r#",{"path":"country","type":"label"}]"#);
    fs::write(receiver.path("catalogue"), with_country).unwrap();
    assert_contains(&import(&receiver, &[], &rows_with_countries()), "Imported 0 reports; updated 1");
    assert_eq!(countries(&receiver), ["LI", "Monaco"]);
}

#[test]
fn country_is_imported_from_a_flat_table_and_from_an_export() {
    let first = start("server");
    first.import(&["--time", "at"], [json!({ "at": time(1), "version": "1.2.0", "country": "LI" })]);

    let second = start("installation");
    second.import(&["--time", "day", "--report", "fields", "--catalogue", "catalogue"], first.export(&[]));

    assert_eq!(countries(&second), ["LI"]);
}
