//! Migrating from SQLite to PostgreSQL with the `copy` command.

use serde_json::{Value, json};
use telemetry_testkit::{skip_unless, wait_until};

use crate::database;
use crate::support::{TestReceiver, exported, fleet, report, time, uuid};

const SQLITE: [&str; 4] = ["--database", "telemetry.sqlite", "--key-file", "telemetry.key"];

const CATALOGUE: &str =
    r#"[{ "path": "acme.requests", "type": "count", "meaning": "Requests.", "accumulates": true }]"#;
const CATALOGUE_OPTION: [&str; 2] = ["--catalogue", "catalogue"];

fn sqlite_receiver() -> TestReceiver {
    TestReceiver::with_files(&[("--catalogue", CATALOGUE)], &SQLITE)
}

/// Starts a receiver with `old`'s catalogue, on the PostgreSQL database that `old`'s commands use by default.
fn postgres_receiver(old: &TestReceiver) -> TestReceiver {
    TestReceiver::beside(old, &["--catalogue", old.path("catalogue").to_str().unwrap()])
}

/// Copies a SQLite file to PostgreSQL and returns the number of new reports, parsed from `Copied 12 reports`.
fn copy(receiver: &TestReceiver, file: &str) -> u64 {
    let text = receiver.succeed(&[&["copy", "--from", file], &CATALOGUE_OPTION[..]].concat());
    text.split(' ').nth(1).unwrap().parse().unwrap()
}

/// Builds a report that counts ten requests. `number` makes its content unique.
fn requests(node: u128, number: u128) -> Value {
    let mut report = report(1, node, "26.1.0");
    report["uptime"] = format!("{number:02}:00:00").into();
    report["acme"] = json!({ "requests": 10 });
    report
}

/// Imports one report per key, all from the same node and dated `days` days ago.
fn import(receiver: &TestReceiver, options: &[&str], days: u64, keys: &[u128]) {
    receiver.import(options, keys.iter().map(|key| exported(&requests(1, *key), days, *key)));
}

#[track_caller]
fn check_totals(receiver: &TestReceiver, reports: u64, requests: u64) {
    let verified = receiver.succeed(&["verify"]);
    let expected = format!("Recounted {reports} report");
    assert!(verified.starts_with(&expected) && verified.contains("totals are correct"), "{expected} {verified}");
    let found = receiver.export(&[]).iter().filter_map(|line| line["fields"]["acme.requests"].as_u64()).sum::<u64>();
    assert_eq!(found, requests);
}

#[test]
fn repeated_copies_transfer_every_report_exactly_once() {
    skip_unless!(Postgres);
    let old = sqlite_receiver();
    let mut export = Vec::new();
    fleet(20, 10).export(&mut export).unwrap();
    old.import(&SQLITE, serde_json::Deserializer::from_slice(&export).into_iter().map(Result::unwrap));
    let post = |receiver: &TestReceiver, number, node| receiver.post_with_key(number, &requests(node, number));
    assert_eq!(post(&old, 1, 1), 202);

    // Report 2 reaches both receivers, and report 3 only the new one.
    let new = postgres_receiver(&old);
    assert_eq!([post(&old, 2, 2), post(&new, 2, 2), post(&new, 3, 1)], [202; 3]);
    let first = copy(&old, "telemetry.sqlite");
    assert_eq!(copy(&old, "telemetry.sqlite"), 0);
    assert_eq!(post(&new, 1, 1), 200);

    // The old receiver still accepts reports.
    assert_eq!([post(&old, 4, 1), post(&old, 5, 3)], [202; 2]);
    assert_eq!(copy(&old, "telemetry.sqlite"), 2);
    check_totals(&old, first + 4, 50);

    // Now both have the same reports.
    assert_eq!(post(&old, 3, 1), 202);
    let pages =
        ["/", "/api/v1/installations.csv?period=all", "/api/v1/fields/environment.os.csv", "/api/v1/unused.csv"];
    for page in pages {
        assert_eq!(old.get(page).body, new.get(page).body, "{page}");
    }
}

#[test]
fn copy_skips_reports_already_in_the_target() {
    skip_unless!(Postgres);
    let old = sqlite_receiver();
    let file = [&SQLITE[..], &CATALOGUE_OPTION].concat();
    import(&old, &file, 1, &[1, 2, 3]);
    import(&old, &CATALOGUE_OPTION, 1, &[2, 3, 4]);
    assert_eq!(copy(&old, "telemetry.sqlite"), 1);
    check_totals(&old, 4, 40);

    // Report 6 reached the second receiver after midnight, so the two databases date it differently.
    import(&old, &file, 2, &[5, 6]);
    import(&old, &CATALOGUE_OPTION, 1, &[6, 7]);
    assert_eq!([(); 2].map(|()| copy(&old, "telemetry.sqlite")), [1, 0]);
    check_totals(&old, 7, 70);
}

/// Behind a load balancer, each receiver gets only some of a node's reports.
#[test]
fn copy_merges_reports_of_one_node_from_two_databases() {
    skip_unless!(Postgres);
    let one = sqlite_receiver();
    let two = sqlite_receiver();
    let file = [&SQLITE[..], &CATALOGUE_OPTION].concat();
    let copy = |receiver: &TestReceiver| copy(&one, receiver.path("telemetry.sqlite").to_str().unwrap());

    // The sender got no response to the third report, so it retried on the other receiver.
    import(&one, &file, 1, &[1, 2, 3]);
    import(&two, &file, 1, &[3, 4]);
    assert_eq!([copy(&one), copy(&two), copy(&one), copy(&two)], [3, 1, 0, 0]);

    import(&one, &file, 1, &[5]);
    import(&two, &file, 1, &[6]);
    assert_eq!([copy(&two), copy(&one)], [1, 1]);
    check_totals(&one, 6, 60);
}

#[test]
fn copy_does_not_duplicate_totals_when_the_target_has_shorter_retention() {
    skip_unless!(Postgres);
    let old = sqlite_receiver();
    old.import(&SQLITE, [exported(&report(1, 1, "26.1.0"), 50, 1), exported(&report(1, 1, "26.1.0"), 0, 2)]);
    copy(&old, "telemetry.sqlite");
    let new = TestReceiver::beside(&old, &["--retention", "30d"]);
    wait_until(|| old.export(&[]).len() == 1);
    copy(&old, "telemetry.sqlite");
    assert_eq!(new.days(), [(time(50)[..10].to_owned(), 1)]);
}

#[test]
fn copy_preserves_old_totals_first_time_counts_and_erasures() {
    skip_unless!(Postgres);
    let old = sqlite_receiver();
    let line = |(installation, days)| {
        exported(&report(installation, installation, "26.1.0"), days, installation << 8 | u128::from(days))
    };
    old.import(&SQLITE, [(1, 120), (2, 100), (1, 3), (2, 3), (3, 3), (4, 3)].map(line));
    old.succeed(&[&["erase", "--installation", &uuid(4)], &SQLITE[..]].concat());
    copy(&old, "telemetry.sqlite");
    let new = postgres_receiver(&old);

    let counts = || -> Vec<_> {
        let rows = new.table("installations").into_iter().filter(|row| row["installations"] != 0);
        rows.map(|row| [&row["installations"], &row["first_time"]].map(|count| count.as_u64().unwrap())).collect()
    };
    assert_eq!(counts(), [[1, 0], [1, 1], [3, 1]]);

    // An installation that was erased only in PostgreSQL isn't restored either.
    old.succeed(&["erase", "--installation", &uuid(2)]);
    assert_eq!(copy(&old, "telemetry.sqlite"), 0);
    old.import(&[], [(2, 3), (4, 3)].map(line));
    assert_eq!(counts(), [[1, 0], [2, 1]]);
}

#[test]
fn advice_for_moving_back_to_sqlite_works() {
    skip_unless!(Postgres);
    let old = TestReceiver::start();
    import(&old, &[], 1, &[1]);
    let source = database::location(old.directory.path());
    let [file, key_file] = ["back.sqlite", "telemetry.key"].map(|name| old.path(name).display().to_string());
    let copy = ["copy", "--from", &source, "--to", &file, "--key-file", &key_file];

    let error = old.fail(&copy);
    assert!(
        error.contains("Fix: correct --to, or start a receiver on that file with the source's --key-file"),
        "{error}"
    );

    let new = TestReceiver::with(&["--database", &file, "--key-file", &key_file]);
    old.succeed(&copy);
    assert_eq!(new.days(), old.days());
}
