//! Maintenance commands that run alongside a live receiver.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

use serde_json::json;
use telemetry_testkit::{skip_unless, wait_until};

use crate::support::{TestReceiver, exported, query_file, report, uuid, with_database};

#[test]
fn import_skips_duplicates_and_reports_without_consent() {
    let receiver = TestReceiver::start();
    assert_eq!(receiver.post_with_key(1, &report(1, 1, "26.1.0")), 202);

    let posted = exported(&report(1, 1, "26.1.0"), 0, 1);
    let mut without_consent = exported(&report(1, 2, "26.1.0"), 1, 2);
    without_consent["consent"] = false.into();
    let new = exported(&report(1, 4, "26.1.0"), 89, 4);
    let lines = [posted, without_consent, new, json!({ "head": "0123" })];

    assert_eq!(
        receiver.import(&[], lines.clone()),
        "Imported 1 report; skipped 1 already stored; skipped 1 collected without consent\n"
    );
    assert_eq!(
        receiver.import(&[], lines),
        "Imported 0 reports; skipped 2 already stored; skipped 1 collected without consent\n"
    );
}

#[test]
fn command_logs_that_it_is_waiting_for_the_lock() {
    let receiver = TestReceiver::start();
    let lock = File::options().append(true).create(true).open(receiver.path("telemetry.sqlite.lock")).unwrap();
    lock.lock().unwrap();

    let messages = receiver.path("messages");
    let mut verify = receiver.command(&["verify"]).stderr(File::create(&messages).unwrap()).spawn().unwrap();
    wait_until(|| fs::read_to_string(&messages).unwrap().contains("Waiting for another receiver or command"));

    drop(lock);
    assert!(verify.wait().unwrap().success());
}

#[test]
fn backup_creates_a_complete_database_with_private_permissions() {
    let receiver = TestReceiver::start();
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);

    assert!(receiver.succeed(&["backup", "copy.sqlite"]).contains("telemetry.key"));
    assert_eq!(query_file(&receiver.path("copy.sqlite"), "SELECT version FROM usage"), ["26.1.0"]);

    // Neither the backup nor the database of a running receiver is replaced.
    receiver.fail(&["backup", "copy.sqlite"]);
    assert!(receiver.fail(&["restore", "copy.sqlite"]).contains("the receiver is running"));

    receiver.succeed(&["verify", "--database", "copy.sqlite", "--key-file", "telemetry.key"]);

    let written_by_the_test = ["clock", "log"];
    for file in fs::read_dir(receiver.directory.path()).unwrap().map(Result::unwrap) {
        if !written_by_the_test.iter().any(|name| file.file_name() == *name) {
            let mode = file.metadata().unwrap().permissions().mode() & 0o777;
            assert_eq!(mode, 0o600, "others can use {:?}", file.file_name());
        }
    }
}

#[test]
fn copy_does_not_restore_erased_installations() {
    let receiver = TestReceiver::start();
    receiver.import(&[], [1, 2].map(|number| exported(&report(number, number, "26.1.0"), 1, number)));
    receiver.succeed(&["backup", "copy.sqlite"]);
    receiver.succeed(&["erase", "--installation", &uuid(1)]);

    // These reports have new idempotency keys, so they aren't skipped as duplicates.
    let lines = |key| [0, 1, 9].map(|days| exported(&report(1, 1, "26.1.1"), days, key + u128::from(days)));
    let in_copy = ["--database", "copy.sqlite", "--key-file", "telemetry.key"];
    receiver.import(&in_copy, lines(100));
    receiver.succeed(&["copy", "--from", "copy.sqlite", "--to", "telemetry.sqlite", "--key-file", "telemetry.key"]);
    receiver.verify(1);

    // The erasure itself is copied, too.
    receiver.succeed(&["copy", "--from", "telemetry.sqlite", "--to", "copy.sqlite", "--key-file", "telemetry.key"]);
    assert_eq!(receiver.import(&in_copy, lines(200)), "Imported 0 reports; skipped 3 from erased installations\n");
}

#[test]
fn verify_detects_incorrect_totals() {
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 1, 1)]);
    receiver.query("UPDATE telemetry_count SET nodes = 2 WHERE field = 'version' RETURNING field");

    let output = receiver.run(&["verify"]);

    let message = String::from_utf8(output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(1), "{message}");
    assert!(message.contains("version 26.1.0 26.1"), "{message}");
}

#[test]
fn alert_rules_pass_their_promtool_tests() {
    skip_unless!(Promtool);

    let tests = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/rules.test.yaml");
    let output = Command::new("promtool").args(["test", "rules", tests]).output().unwrap();

    assert!(output.status.success(), "{output:?}");
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
}

/// Erased data stays in the write-ahead log for as long as another program is reading an older snapshot.
#[test]
fn erase_waits_while_a_reader_blocks_the_wal_checkpoint() {
    let receiver = TestReceiver::start();
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.77")).status, 202);

    let mut erase = with_database(&receiver.path("telemetry.sqlite"), async |pool| {
        let mut reading = pool.begin().await?;
        sqlx::query("SELECT day FROM usage").fetch_all(&mut *reading).await?;

        let log = receiver.path("erase.log");
        let mut command = receiver.command(&["erase", "--installation", &uuid(1)]);
        let erase = command.stdout(Stdio::null()).stderr(File::create(&log)?).spawn()?;
        wait_until(|| fs::read_to_string(&log).unwrap().contains("write-ahead log"));

        assert_eq!(receiver.post(&[], &report(2, 2, "26.1.0")).status, 202);
        Ok(erase)
    });

    assert!(erase.wait().unwrap().success());
    assert!(!receiver.has_stored("26.1.77"));
}

#[test]
fn report_expiry_reclaims_disk_space() {
    let mut receiver = TestReceiver::with(&["--retention", "1d"]);
    let lines = (1..=1000).map(|number| exported(&report(number, 1, "26.1.0"), 9, number));
    receiver.import(&["--retention", "99d"], lines);

    let pages = |receiver: &TestReceiver| {
        let pages = receiver.query("SELECT CAST(page_count AS TEXT) FROM pragma_page_count");
        pages[0].parse::<u32>().unwrap()
    };
    let before = pages(&receiver);

    // The receiver deletes expired reports at startup.
    receiver.restart();
    wait_until(|| pages(&receiver) < before / 2);
}

#[test]
fn copy_to_another_products_database_names_that_product() {
    let source = TestReceiver::with(&["--product", "Orbit"]);
    let key = fs::read_to_string(source.path("telemetry.key")).unwrap();
    let target = TestReceiver::with_files(&[("--key-file", &key)], &["--product", "Shelfmark"]);
    for receiver in [&source, &target] {
        assert_eq!(receiver.post(&[], &report(1, 1, "1.0.0")).status, 202);
    }

    let to = target.path("telemetry.sqlite");
    let message = source.fail(&["copy", "--from", "telemetry.sqlite", "--to", to.to_str().unwrap()]);

    assert!(message.contains("already contains reports from Shelfmark"), "{message}");
    assert!(!message.contains("--database"), "{message}");
}
