//! No report is accepted into an SQLite file that is gone, and a file without its data never passes for the database.

use std::fs::{self, File};
use std::path::Path;

use rustix::process::Signal;
use telemetry_testkit::{http, wait_until};

use crate::fixtures::stopped_receiver;
use crate::support::{TestReceiver, assert_contains, exported, report, with_database, write_database};

const OTHER_FILES: &str = "a running receiver doesn't use the -wal and -shm files beside it";

fn post(receiver: &TestReceiver, number: u128) -> u16 {
    receiver.post_with_key(number, &report(number, number, "26.1.0"))
}

/// Returns the number of reports that a copy of the database file has without its WAL.
fn reports_in_file_alone(receiver: &TestReceiver) -> usize {
    fs::copy(receiver.path("telemetry.sqlite"), receiver.path("alone.sqlite")).unwrap();
    receiver.export(&["--database", "alone.sqlite", "--key-file", "telemetry.key"]).len()
}

/// Runs `work` while the database is also open here. Otherwise, SQLite would checkpoint when its last connection closes.
fn while_open(database: &Path, work: impl FnOnce()) {
    with_database(database, async |pool| {
        sqlx::query("SELECT day FROM usage").fetch_all(pool).await?;
        work();
        Ok(())
    });
}

#[test]
fn reports_are_refused_while_any_of_the_three_database_files_is_gone() {
    for name in ["telemetry.sqlite", "telemetry.sqlite-wal", "telemetry.sqlite-shm"] {
        let receiver = TestReceiver::start();
        assert_eq!(post(&receiver, 1), 202);

        fs::rename(receiver.path(name), receiver.path("moved")).unwrap();

        assert_eq!(post(&receiver, 2), 503, "{name}");
        assert_eq!(http::get(&receiver.reports, "/readyz").status, 503, "{name}");
        assert_contains(&receiver.log(), &format!("/{name} was deleted, moved or replaced. Fix: move it back, or"));

        fs::rename(receiver.path("moved"), receiver.path(name)).unwrap();

        assert_eq!(post(&receiver, 2), 202, "{name}");
        receiver.verify(2);
    }
}

#[test]
fn reports_are_refused_after_the_database_was_replaced_by_a_copy() {
    let receiver = TestReceiver::start();
    assert_eq!(post(&receiver, 1), 202);

    fs::copy(receiver.path("telemetry.sqlite"), receiver.path("copy")).unwrap();
    fs::rename(receiver.path("copy"), receiver.path("telemetry.sqlite")).unwrap();

    assert_eq!(post(&receiver, 2), 503);
}

/// Reading the other file could crash the receiver, which would lose the files that it still has open.
#[test]
fn dashboard_reads_nothing_until_a_replaced_database_is_moved_back() {
    let receiver = TestReceiver::start();
    assert_eq!(post(&receiver, 1), 202);

    fs::copy(receiver.path("telemetry.sqlite"), receiver.path("copy")).unwrap();
    fs::hard_link(receiver.path("telemetry.sqlite"), receiver.path("original")).unwrap();
    fs::rename(receiver.path("copy"), receiver.path("telemetry.sqlite")).unwrap();

    assert_eq!(receiver.get("/badge.svg").status, 503);

    fs::rename(receiver.path("original"), receiver.path("telemetry.sqlite")).unwrap();

    assert_eq!(post(&receiver, 2), 202);
    assert_eq!(receiver.get("/badge.svg").status, 200);
    receiver.verify(2);
}

#[test]
fn command_is_refused_if_the_index_is_deleted_while_it_waits_for_the_lock() {
    let receiver = TestReceiver::start();
    assert_eq!(post(&receiver, 1), 202);
    let lock = File::create(receiver.path("telemetry.sqlite.lock")).unwrap();
    lock.lock().unwrap();

    let log = receiver.path("verify.log");
    let mut verify = receiver.command(&["verify"]).stderr(File::create(&log).unwrap()).spawn().unwrap();
    wait_until(|| fs::read_to_string(&log).unwrap().contains("Waiting for another"));
    fs::remove_file(receiver.path("telemetry.sqlite-shm")).unwrap();
    drop(lock);

    assert_eq!(verify.wait().unwrap().code(), Some(2));
    assert_contains(&fs::read_to_string(&log).unwrap(), OTHER_FILES);
}

#[test]
fn copy_with_the_key_file_of_its_source_is_refused_without_the_index() {
    let receiver = TestReceiver::start();
    receiver.succeed(&["backup", "old.sqlite"]);
    fs::copy(receiver.path("telemetry.key"), receiver.path("old.key")).unwrap();
    fs::remove_file(receiver.path("telemetry.sqlite-shm")).unwrap();

    let error = receiver.fail(&["copy", "--from", "old.sqlite", "--to", "telemetry.sqlite"]);

    assert_contains(&error, OTHER_FILES);
}

/// A hard link looks like a container's mount of the file alone.
#[test]
fn commands_that_read_are_refused_if_they_see_the_database_without_its_wal() {
    let receiver = TestReceiver::start();
    receiver.succeed(&["backup", "target.sqlite"]);
    assert_eq!(post(&receiver, 1), 202);
    fs::hard_link(receiver.path("telemetry.sqlite"), receiver.path("mounted.sqlite")).unwrap();
    fs::copy(receiver.path("telemetry.key"), receiver.path("mounted.key")).unwrap();

    for command in [
        "backup backup.sqlite --database mounted.sqlite",
        "copy --from mounted.sqlite --to target.sqlite",
        "hash first --database mounted.sqlite",
        "restore mounted.sqlite --database target.sqlite --key-file mounted.key",
    ] {
        assert_contains(&receiver.fail(&Vec::from_iter(command.split(' '))), OTHER_FILES);
    }
}

#[test]
fn second_receiver_that_sees_the_database_without_its_wal_exits_with_a_transient_error() {
    let receiver = TestReceiver::start();
    fs::hard_link(receiver.path("telemetry.sqlite"), receiver.path("mounted.sqlite")).unwrap();
    fs::copy(receiver.path("telemetry.key"), receiver.path("mounted.key")).unwrap();

    let serve = ["serve", "--database", "mounted.sqlite", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"];
    let log = receiver.path("second.log");
    let mut second = receiver.command(&serve).stderr(File::create(&log).unwrap()).spawn().unwrap();
    wait_until(|| second.try_wait().unwrap().is_some() || fs::read_to_string(&log).unwrap().contains("Accepting"));
    second.kill().unwrap();

    assert_eq!(second.wait().unwrap().code(), Some(1));
    assert_contains(&fs::read_to_string(&log).unwrap(), OTHER_FILES);
}

#[test]
fn command_does_not_migrate_a_file_that_another_program_has_open() {
    let receiver = TestReceiver::start();
    let old = receiver.path("old.sqlite");
    write_database(&old, include_str!("../../data/database-583a358.sql"));
    write_database(&old, "PRAGMA journal_mode = WAL");
    fs::write(receiver.path("old.key"), include_str!("../../data/database-583a358.key")).unwrap();

    with_database(&old, async |pool| {
        sqlx::query("SELECT key FROM receipt").fetch_all(pool).await?;
        for command in [&["backup", "backup.sqlite"][..], &["verify"], &["export"], &["hash", "any"]] {
            let error = receiver.fail(&[command, &["--database", "old.sqlite"]].concat());
            assert_contains(&error, "its schema must be migrated, but another program has it open. Fix:");
        }
        Ok(())
    });

    receiver.succeed(&["backup", "backup.sqlite", "--database", "old.sqlite"]);
}

#[test]
fn command_is_refused_if_the_wal_was_deleted() {
    let receiver = TestReceiver::start();
    fs::remove_file(receiver.path("telemetry.sqlite-wal")).unwrap();

    assert_contains(&receiver.fail(&["verify"]), OTHER_FILES);
}

#[test]
fn command_is_refused_if_another_program_has_replaced_the_deleted_index() {
    let receiver = TestReceiver::start();
    fs::remove_file(receiver.path("telemetry.sqlite-shm")).unwrap();

    let read_only = format!("file:{}?mode=ro", receiver.path("telemetry.sqlite").display());
    while_open(read_only.as_ref(), || assert_contains(&receiver.fail(&["verify"]), OTHER_FILES));
}

#[test]
fn database_that_nobody_serves_is_not_refused_for_sharing_a_receivers_key_file() {
    let receiver = TestReceiver::start();
    receiver.succeed(&["backup", "other.sqlite"]);
    let verify = ["verify", "--database", "other.sqlite", "--key-file", "telemetry.key"];
    receiver.succeed(&verify);

    while_open(&receiver.path("other.sqlite"), || {
        fs::remove_file(receiver.path("other.sqlite-shm")).unwrap();
        receiver.succeed(&verify);
    });
}

#[test]
fn import_works_beside_a_reader_without_write_access() {
    let mut receiver = TestReceiver::start();
    assert_eq!(post(&receiver, 1), 202);
    receiver.signal(Signal::KILL);
    receiver.wait();

    // Such a reader can't rebuild the index that the receiver has left behind, so it keeps its own in memory.
    let read_only = format!("file:{}?mode=ro&readonly_shm=1", receiver.path("telemetry.sqlite").display());
    while_open(read_only.as_ref(), || {
        receiver.import(&[], [exported(&report(2, 2, "26.1.0"), 1, 2)]);
    });

    receiver.verify(2);
}

#[test]
fn backup_of_a_deleted_file_leads_to_its_rescue() {
    let receiver = TestReceiver::start();
    assert_eq!(post(&receiver, 1), 202);
    fs::remove_file(receiver.path("telemetry.sqlite")).unwrap();

    assert_contains(&receiver.fail(&["backup", "backup.sqlite"]), r#"follow "Rescue a deleted database""#);
}

#[test]
fn daily_count_moves_the_reports_into_the_database_file() {
    let mut receiver = TestReceiver::start();
    assert_eq!([1, 2, 3].map(|number| post(&receiver, number)), [202; 3]);

    receiver.set_clock("2026-12-23T12:00:00Z");
    while_open(&receiver.path("telemetry.sqlite"), || receiver.restart());
    wait_until(|| receiver.log().contains("Counted 3 reports"));

    assert_eq!(reports_in_file_alone(&receiver), 3);
}

#[test]
fn import_moves_its_reports_into_a_database_file_that_stays_open() {
    let receiver = stopped_receiver();

    while_open(&receiver.path("telemetry.sqlite"), || {
        receiver.import(&[], [exported(&report(21, 21, "26.1.0"), 1, 21)]);

        assert_eq!(reports_in_file_alone(&receiver), 21);
    });
}

#[test]
fn restore_refuses_a_file_without_tables() {
    let receiver = stopped_receiver();
    // This is what a new database's file contains, until its first checkpoint.
    write_database(&receiver.path("bare.sqlite"), "PRAGMA journal_mode = WAL");

    assert_contains(&receiver.fail(&["restore", "bare.sqlite"]), "the file has no tables");
    receiver.verify(20);
}

#[test]
fn receiver_logs_where_it_creates_a_database() {
    let mut receiver = TestReceiver::start();
    let path = fs::canonicalize(receiver.path("telemetry.sqlite")).unwrap();
    assert_contains(&receiver.log(), &format!("Created an empty database at {}\n", path.display()));

    receiver.restart();

    assert!(!receiver.log().contains("Created"), "{}", receiver.log());
}

#[test]
fn backup_refuses_an_empty_file() {
    let receiver = stopped_receiver();
    fs::write(receiver.path("telemetry.sqlite"), "").unwrap();

    assert_contains(&receiver.fail(&["backup", "backup.sqlite"]), "the file is empty");
    assert!(!receiver.path("backup.sqlite").exists());
}
