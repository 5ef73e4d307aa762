//! Databases written by earlier releases are migrated without losing data.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use telemetry_testkit::{skip_unless, wait_until};

use crate::fixtures::old_database::{DATABASE, KEY_FILE};
use crate::support::{TestReceiver, command, exported, query_file, report, uuid, with_database, write_database};

/// SQLite and PostgreSQL databases from commit 99a77951, with that release's responses. They hold reports from
/// 2026-10-23 to 2026-12-21, and only daily totals for some days in August. The archive's README has their history.
const WITH_OLD_SETS: &str = "receiver-99a77951.tar.xz";
const OPTIONS: [&str; 4] = ["--catalogue", "own-fields.json", "--country-header", "CF-IPCountry"];

/// A retention period long enough that no report ever expires.
const KEEP_ALL: [&str; 2] = ["--retention", "36500d"];

fn with_old_sets() -> TestReceiver {
    TestReceiver::from_archive(WITH_OLD_SETS, &[&OPTIONS[..], &KEEP_ALL].concat())
}

/// Compares a CSV download with the expected file from the archive. Later releases may append columns.
#[track_caller]
fn check_table(receiver: &TestReceiver, file: &str, url: &str) {
    let expected = fs::read_to_string(receiver.path("expected").join(file)).unwrap();
    let found = receiver.get(&format!("/api/v1/{url}")).body;
    let columns = expected.lines().next().unwrap().split(',').count();
    let sum_column = expected.lines().next().unwrap().split(',').position(|name| name == "sum");
    let columns_after = found.lines().next().unwrap().split(',').count() - columns;
    let found = found.lines().map(|line| line.rsplitn(columns_after + 1, ',').last().unwrap());
    for (found, expected) in found.clone().zip(expected.lines()) {
        assert!(
            found == expected || with_rounded_sum(found, sum_column) == expected,
            "{url}: {found} isn't {expected}"
        );
    }
    assert_eq!(found.count(), expected.lines().count(), "{url}");
}

/// Rounds a row's sum to a whole number, as the earlier archived releases did.
fn with_rounded_sum(row: &str, sum_column: Option<usize>) -> String {
    let mut cells: Vec<_> = row.split(',').map(str::to_owned).collect();
    if let Some(sum) = sum_column.and_then(|column| cells.get_mut(column))
        && sum.contains('.')
    {
        *sum = sum.parse::<f64>().unwrap().round().to_string();
    }
    cells.join(",")
}

/// The archive is from commit 2fd11504, with reports up to 2026-12-26. The first 30 days' reports have been deleted.
#[test]
fn upgrade_from_a_release_without_stored_deltas_preserves_totals() {
    check_archive("receiver-2fd11504.tar.gz", "2026-12-27T12:00:00Z", 1920);
}

/// The archive is from commit 8857a919, with reports up to 2026-12-25.
#[test]
fn upgrade_from_a_release_without_built_in_fields_preserves_totals() {
    check_archive("receiver-8857a919.tar.gz", "2026-12-26T12:00:00Z", 1920);
}

/// The archive is from commit 76f5fcfc, with reports up to 2026-12-26.
#[test]
fn upgrade_from_a_release_with_stored_sums_preserves_totals() {
    check_archive("receiver-76f5fcfc.tar.gz", "2026-12-27T12:00:00Z", 1920);
}

/// The archive is from 0.1.21, with reports up to 2027-01-04.
#[test]
fn upgrade_from_a_release_without_a_stored_catalogue_preserves_totals() {
    check_archive("receiver-b9cd51ac.tar.gz", "2027-01-05T12:00:00Z", 1920);
}

/// Opens an archive with the clock set to when it was recorded, and compares all downloads with the recorded ones.
#[track_caller]
fn check_archive(archive: &str, time: &str, reports: u64) {
    let options = [&OPTIONS[..2], &KEEP_ALL].concat();
    let receiver = TestReceiver::from_archive_at(time, archive, &options);
    receiver.verify(reports);

    for (file, url) in [
        ("installations.csv", "installations.csv?period=all"),
        ("releases.csv", "releases.csv?period=all"),
        ("installations-until-25.0.csv", "installations.csv?period=all&version=..25.0"),
        ("releases-kubernetes.csv", "releases.csv?period=all&environment.isKubernetes=true"),
    ] {
        check_table(&receiver, file, url);
    }
    for file in fs::read_dir(receiver.path("expected/fields")).unwrap() {
        let name = file.unwrap().file_name().into_string().unwrap();
        check_table(&receiver, &format!("fields/{name}"), &format!("fields/{name}?period=all"));
    }
}

/// Commit e9ba781 was the first to queue new reports until the end of their day. Its archive has 12 queued reports.
#[test]
fn upgrade_with_queued_reports_preserves_totals() {
    skip_unless!(Xz);
    let receiver = TestReceiver::from_archive_at("2026-12-21T12:00:00Z", "receiver-e9ba781.tar.xz", &KEEP_ALL);
    receiver.verify(3277);

    for (file, url) in [
        ("installations", "installations.csv?period=all"),
        ("releases", "releases.csv?period=all"),
        ("releases-kubernetes", "releases.csv?period=all&environment.isKubernetes=true"),
        ("version", "fields/version.csv?period=all"),
        ("cluster.nodeState", "fields/cluster.nodeState.csv?period=all"),
        ("environment.isKubernetes", "fields/environment.isKubernetes.csv?period=all"),
        ("persistentSubscriptions.count", "fields/persistentSubscriptions.count.csv?period=all"),
    ] {
        let expected = fs::read_to_string(receiver.path(&format!("expected/{file}.csv"))).unwrap();
        let found = receiver.get(&format!("/api/v1/{url}")).body;
        assert_eq!(reported_rows(&found, &expected), reported_rows(&expected, &expected), "{file}");
    }
}

/// Returns the rows of `table`, truncated to the columns of `earlier`. Skips values that nobody reported that day,
/// because early releases had no rows for them.
fn reported_rows(table: &str, earlier: &str) -> Vec<String> {
    let columns = earlier.lines().next().unwrap().split(',').count();
    let rows = table.lines().map(|line| line.split(',').take(columns).collect::<Vec<_>>());
    let is_reported = |row: &Vec<&str>| row.len() < 3 || row[2..].iter().any(|count| *count != "0");
    rows.filter(is_reported).map(|row| row.join(",")).collect()
}

/// Commit 21a5f55 counted each report on arrival, and had already counted three installations on the upgrade day.
#[test]
fn upgrade_day_includes_reports_from_before_and_after_the_upgrade() {
    let options = [&OPTIONS[..2], &KEEP_ALL].concat();
    let receiver = TestReceiver::from_archive_at("2026-12-20T12:00:00Z", "receiver-21a5f55.tar.gz", &options);

    receiver.verify(383);
    for installation in 1..=20 {
        assert_eq!(receiver.post_with_key(installation, &report(installation, installation, "26.1.0")), 202);
    }

    receiver.set_clock("2026-12-21T12:00:00Z");
    receiver.verify(383 + 20);
    assert_eq!(receiver.days().pop(), Some(("2026-12-20".to_owned(), 3 + 20)));
}

#[test]
fn reports_and_idempotency_keys_survive_an_upgrade() {
    skip_unless!(Xz);
    let receiver = with_old_sets();
    receiver.verify(2258);
    check_table(&receiver, "releases-kubernetes.csv", "releases.csv?period=all&environment.isKubernetes=true");
    let metrics = receiver.get("/metrics").body;
    for expected in ["telemetry_receiver_installations 47\n", "telemetry_receiver_first_time 2\n"] {
        assert!(metrics.contains(expected), "{metrics}");
    }

    let export = receiver.succeed(&["export"]);
    let mut lines: Vec<_> = export.lines().collect();
    lines.sort_unstable();
    let expected = fs::read_to_string(receiver.path("expected/export.jsonl")).unwrap();
    for (line, expected) in lines.iter().zip(expected.lines()) {
        assert_eq!(*line, expected);
    }
    assert_eq!(lines.len(), expected.lines().count());

    for key in ["uncounted", "counted", "second"] {
        let post =
            |version| receiver.post(&[&format!("Idempotency-Key: {key}")], &json!({ "version": version })).status;
        assert_eq!([post("26.1.0"), post("25.1.0")], [200, 422], "{key}");
    }
    // This installation was erased on 2026-12-15.
    let mut erased = report(0x47e1_b4e7_7422_4009_8274_7cd9_d0ae_12bf, 1, "26.1.0");
    erased["cluster"] = Value::Null;
    let mut line = exported(&erased, 1, 1);
    line["time"] = "2026-12-10T08:00:00Z".into();
    let imported = receiver.import(&KEEP_ALL, [line]);
    assert!(imported.starts_with("Imported 0 reports"), "{imported}");
}

#[test]
fn daily_totals_survive_an_upgrade_and_report_expiry() {
    skip_unless!(Xz);
    let options = [&OPTIONS[..], &["--retention", "1d"]].concat();
    let receiver = TestReceiver::from_archive(WITH_OLD_SETS, &options);
    wait_until(|| !receiver.query("SELECT day FROM usage WHERE day = '2026-12-21'").is_empty());
    // `verify` waits for the lock, which the receiver holds until migration, rollup and expiry are done.
    receiver.succeed(&["verify"]);
    assert_eq!(receiver.query("SELECT day FROM usage WHERE day < '2026-12-21'"), [""; 0]);

    for (file, url) in [
        ("installations.csv", "installations.csv?period=all"),
        ("releases.csv", "releases.csv?period=all"),
        ("installations-until-25.0.csv", "installations.csv?period=all&version=..25.0"),
        ("unused.csv", "unused.csv"),
    ] {
        check_table(&receiver, file, url);
    }
    for file in fs::read_dir(receiver.path("expected/fields")).unwrap() {
        let name = file.unwrap().file_name().into_string().unwrap();
        // This counter differs by design: unlike the archived release, the receiver sums it across a cluster's nodes.
        if name != "backup.made.csv" {
            check_table(&receiver, &format!("fields/{name}"), &format!("fields/{name}?period=all"));
        }
    }

    // Churn is stored only for the whole fleet. With a release filter, it is available only for the last week.
    let page = || receiver.page("/?period=all&version=25.0");
    wait_until(|| page().text().contains("Active on 14 December"));
    assert_eq!(
        ["New", "Returned", "Gone", "Switched in", "Switched out"].map(|name| page().number(name)),
        ["0", "+2", "−1", "0", "−2"]
    );
}

#[test]
fn totals_of_expired_days_are_replaced_or_erased_only_with_an_explicit_flag() {
    skip_unless!(Xz);
    let receiver = with_old_sets();
    let lines = |count| {
        (1..=count).map(|installation| {
            json!({ "at": "2026-08-05T08:00:00Z", "body": report(installation, installation, "26.1.0") })
        })
    };
    let options = [&["--time", "at", "--report", "body"], &KEEP_ALL[..]].concat();

    let rejected = receiver.import(&options, lines(5));
    let skipped_day = "2026-08-05: kept the totals for 25 reports, skipped the import (5 reports)";
    assert!(rejected.contains(skipped_day) && rejected.contains("--replace"), "{rejected}");
    let count = || receiver.days().into_iter().find(|(day, _)| day == "2026-08-05").unwrap().1;
    assert_eq!(count(), 25);
    receiver.import(&[&options[..], &["--replace"]].concat(), lines(5));
    assert_eq!(count(), 5);
    // The reports are stored now.
    assert_eq!(receiver.export(&[]).iter().filter(|line| line["day"] == "2026-08-05").count(), 5);

    let days = || receiver.days().into_iter().take_while(|(day, _)| day.as_str() < "2026-12").collect::<Vec<_>>();
    let before = days();
    let erase = ["erase", "--day", "2026-08-03..2026-08-04"];
    let message = receiver.succeed(&erase);
    assert!(message.contains("--totals"), "{message}");
    let dry_run = receiver.succeed(&[&erase[..], &["--totals", "--dry-run"]].concat());
    assert!(dry_run.ends_with("Would erase 0 reports and the totals for 2 days\n"), "{dry_run}");
    assert_eq!(days(), before);
    assert_eq!(receiver.succeed(&[&erase[..], &["--totals"]].concat()), "Erased 0 reports and the totals for 2 days\n");
    assert_eq!(days(), before[2..]);

    // Erasing a day's reports always removes its totals, so only the day without reports is mentioned separately.
    let erased = receiver.succeed(&["erase", "--day", "2026-08-09..2026-10-23", "--totals"]);
    assert!(erased.ends_with(" reports and the totals for 1 day\n"), "{erased}");
    assert_eq!(days().len(), before.len() - 4);
    receiver.fail(&["erase", "--installation", &uuid(1), "--totals"]);
}

/// Commit 21a5f55 counted nodes. Days with expired reports keep those totals; the rest are recounted by installation.
#[test]
fn upgrade_from_per_node_counting_preserves_download_rows() {
    let receiver = TestReceiver::from_archive("receiver-21a5f55.tar.gz", &[&OPTIONS[..2], &KEEP_ALL].concat());

    receiver.verify(383);
    // Ignore the gap in the data from 2026-12-19, which downloads show only once a later day is complete.
    let before_gap = |rows: Vec<String>| -> Vec<String> {
        rows.into_iter().filter(|row| row.as_str() < "2026-12-19" || row.starts_with("day")).collect()
    };

    for (table, name) in [
        ("installations", "installations"),
        ("releases", "releases"),
        ("fields/version", "version"),
        ("fields/environment.os", "environment.os"),
        ("fields/cluster.nodeState", "cluster.nodeState"),
        ("fields/configuration.insecure", "configuration.insecure"),
    ] {
        let expected = fs::read_to_string(receiver.path(&format!("expected/{name}.csv"))).unwrap();
        let found = receiver.get(&format!("/api/v1/{table}.csv?period=all")).body;
        let [found, expected] = [&found, &expected].map(|table| before_gap(reported_rows(table, &expected)));
        assert_eq!(found, expected, "{name}");
    }
}

/// In this database, every node of a cluster has sent the cluster's number of subscriptions.
#[test]
fn upgrade_corrects_subscriptions_only_on_the_days_that_still_have_reports() {
    let receiver = TestReceiver::from_archive("receiver-21a5f55.tar.gz", &[&OPTIONS[..2], &KEEP_ALL].concat());
    let path = "persistentSubscriptions.count";
    receiver.verify(383);

    let before = fs::read_to_string(receiver.path(&format!("expected/{path}.csv"))).unwrap();
    let after = receiver.get(&format!("/api/v1/fields/{path}.csv?period=all")).body;
    let expired_rows = |table| {
        let mut rows = reported_rows(table, &before);
        rows.retain(|row| row.as_str() < "2026-11-30" || row.starts_with("day"));
        rows
    };
    assert_eq!(expired_rows(&after), expired_rows(&before));

    let rows = receiver.table(&format!("fields/{path}"));
    let mut leaders = receiver.export(&[]);
    leaders.retain(|node| node["fields"]["cluster.nodeState"] == "Leader");
    for day in jiff::civil::date(2026, 11, 30).series(jiff::Span::new().days(1)).take(19) {
        let sum = |lines: &[Value], pointer: &str| -> u64 {
            let of_day = lines.iter().filter(|line| line["day"] == day.to_string());
            of_day.filter_map(|line| line.pointer(pointer)?.as_u64()).sum()
        };
        assert_ne!(sum(&rows, "/sum"), 0, "{day}");
        assert_eq!(sum(&rows, "/sum"), sum(&leaders, &format!("/fields/{path}")), "{day}");
    }
}

/// Until a day is counted again, its numbers are missing, not 0.
#[test]
fn kills_during_an_upgrade_never_produce_wrong_totals() {
    let mut receiver = TestReceiver::from_archive("receiver-21a5f55.tar.gz", &[&OPTIONS[..2], &KEEP_ALL].concat());
    let tables = ["", "&environment.os=Debian"].map(|filter| format!("/api/v1/installations.csv?period=all{filter}"));

    let mut responses = Vec::new();
    for round in 0..6 {
        receiver.restart();
        responses.extend((0..round).flat_map(|_| tables.each_ref().map(|table| (table, receiver.get(table)))));
    }

    receiver.verify(383);
    let counted = tables.each_ref().map(|table| (table, receiver.get(table).body));
    for (table, response) in responses.iter().filter(|(_, response)| response.status == 200) {
        let (_, counted) = counted.iter().find(|(other, _)| other == table).unwrap();
        // The data has a gap from 2026-12-19.
        let days = response.body.lines().zip(counted.lines()).take_while(|(early, _)| !early.starts_with("2026-12-19"));
        for (early, counted) in days {
            let is_right = |(early, counted): (&str, &str)| early.is_empty() || early == counted;
            assert!(early.split(',').zip(counted.split(',')).all(is_right), "{table}: {early} instead of {counted}");
        }
    }
}

/// Runs a command on the SQLite database in `directory`, and returns its combined stdout and stderr.
fn run(directory: &Path, arguments: &str) -> String {
    let mut command = command(directory, directory, &[]);
    command.args(arguments.split(' ')).args(["--database", "telemetry.sqlite", "--key-file", "telemetry.key"]);
    let output = command.output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[test]
fn upgrade_from_the_first_release_keeps_all_reports() {
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| directory.path().join(name);
    write_database(&file("telemetry.sqlite"), DATABASE);
    fs::write(file("telemetry.key"), KEY_FILE).unwrap();
    let run = |arguments| run(directory.path(), arguments);

    let updated = run("verify");
    assert!(
        updated.starts_with(
            "Recounted 3 reports from 1 day: totals are correct up to yesterday (today's aren't checked)\n"
        ),
        "{updated}"
    );
    assert!(updated.contains("before migrating its schema"), "{updated}");
    assert!(file("telemetry.sqlite.before-update").exists());

    let lines = [1, 9].map(|key| format!("{}\n", exported(&report(1, key, "26.1.0"), 1, key)));
    fs::write(file("export"), lines.concat()).unwrap();
    assert_eq!(run("import export"), "Imported 1 report; skipped 1 already stored\n");
    let verified = run("verify");
    assert!(verified.starts_with("Recounted 4 reports") && verified.contains("totals are correct"), "{verified}");
}

#[test]
fn migration_stops_a_running_0_1_21_from_storing_even_beside_a_broken_view() {
    const OLD_INSERT: &str = "INSERT INTO telemetry_report
        (key, content, day, received, installation, cluster, node, release, dropped, fields)
        VALUES (RANDOM(), '', 20822, 0, '', '', 'node', '', 0, '{}')";
    let directory = tempfile::tempdir().unwrap();
    telemetry_testkit::unpack(
        concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/receiver-b9cd51ac.tar.gz"),
        directory.path(),
    );

    let error = with_database(&directory.path().join("telemetry.sqlite"), async |running| {
        sqlx::query("CREATE VIEW growth AS SELECT * FROM deleted_table").execute(running).await?;
        sqlx::query(OLD_INSERT).execute(running).await?;

        run(directory.path(), "export");
        Ok(sqlx::query(OLD_INSERT).execute(running).await.unwrap_err())
    });

    assert!(error.to_string().contains("no column named dropped"), "{error}");
}

#[test]
fn each_upgrade_replaces_the_rollback_backup() {
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| directory.path().join(name);
    write_database(&file("telemetry.sqlite"), DATABASE);
    fs::write(file("telemetry.key"), KEY_FILE).unwrap();
    run(directory.path(), "verify");

    // Simulate a rollback, one more report on the old release, and a second upgrade that was killed during its backup.
    fs::copy(file("telemetry.sqlite.before-update"), file("telemetry.sqlite")).unwrap();
    write_database(&file("telemetry.sqlite"), "INSERT INTO receipt (key, day) VALUES ('after the way back', 20000)");
    fs::write(file("telemetry.sqlite.before-update.x7Gq2a.part"), "unfinished").unwrap();
    fs::write(file("telemetry.sqlite.before-update.x7Gq2a.part-lock"), "").unwrap();
    fs::write(file("telemetry.sqlite.before-update.mine"), "the operator's own file").unwrap();
    run(directory.path(), "verify");

    let keys = query_file(&file("telemetry.sqlite.before-update"), "SELECT key FROM receipt WHERE day = 20000");
    assert_eq!(keys, ["after the way back"]);
    assert!(!file("telemetry.sqlite.before-update.x7Gq2a.part").exists());
    assert!(file("telemetry.sqlite.before-update.mine").exists());
}

#[test]
fn restoring_an_old_backup_skips_the_pre_migration_backup() {
    let directory = tempfile::tempdir().unwrap();
    write_database(&directory.path().join("backup"), DATABASE);
    fs::write(directory.path().join("telemetry.key"), KEY_FILE).unwrap();

    let restored = run(directory.path(), "restore backup");
    assert!(restored.starts_with("Restored telemetry.sqlite\n"), "{restored}");
    for file in fs::read_dir(directory.path()).unwrap() {
        let name = file.unwrap().file_name().into_string().unwrap();
        assert!(!name.contains(".before-update"), "{name}");
    }
    assert_eq!(
        run(directory.path(), "verify"),
        "Recounted 3 reports from 1 day: totals are correct up to yesterday (today's aren't checked)\n"
    );
}

/// A user's table or view may clash with a name that the migration needs, or a view may be broken.
#[test]
fn migration_error_identifies_the_conflicting_table_or_view() {
    for (conflict, name, advice) in [
        ("CREATE VIEW usage AS SELECT 1 AS one", "usage", "rename it"),
        ("CREATE TABLE old_report (one)", "old_report", "rename it"),
        ("CREATE VIEW growth AS SELECT * FROM deleted_table", "growth", "drop that view"),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let database = directory.path().join("telemetry.sqlite");
        write_database(&database, DATABASE);
        write_database(&database, conflict);
        fs::write(directory.path().join("telemetry.key"), KEY_FILE).unwrap();

        let message = run(directory.path(), "verify");
        assert!(message.contains(name) && message.contains(advice), "{message}");
    }
}
