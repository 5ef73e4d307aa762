//! An erasure from SQLite finds an installation's reports, and either reaches each copy of them or names it.

use std::fs;
use std::io::Read;
use std::process::Stdio;

use rustix::process::Signal;
use serde_json::json;
use telemetry_testkit::{skip_unless, succeed};

use crate::support::{PROGRAM, TestReceiver, assert_contains, exported, report, time, uuid};

/// The version that only installation 8 reports.
const RARE_VERSION: &str = "26.1.77";

/// Creates a database with ten days of 30 installations, and its backup, `backup.sqlite`.
fn backed_up_receiver() -> TestReceiver {
    let mut lines = Vec::new();
    for days_ago in 1..=10 {
        for number in 1..=30 {
            let version = if number == 8 { RARE_VERSION } else { "26.1.0" };
            lines.push(exported(&report(number, number, version), days_ago, number * 100 + u128::from(days_ago)));
        }
    }

    let mut receiver = TestReceiver::start();
    receiver.signal(Signal::TERM);
    receiver.wait();
    receiver.import(&[], lines);
    receiver.succeed(&["backup", "backup.sqlite"]);
    receiver
}

#[test]
fn erase_names_the_copies_beside_the_database_and_leaves_them_unchanged() {
    let receiver = backed_up_receiver();
    receiver.succeed(&["restore", "backup.sqlite"]);
    receiver.succeed(&["restore", "backup.sqlite"]);
    for name in ["telemetry.sqlite.before-update", "telemetry.sqlite.new", "other.sqlite.replaced"] {
        fs::copy(receiver.path("backup.sqlite"), receiver.path(name)).unwrap();
    }
    let copies = ["before-update", "new", "replaced", "replaced.1"].map(|suffix| format!("telemetry.sqlite.{suffix}"));
    let contents = || copies.each_ref().map(|name| fs::read(receiver.path(name)).unwrap());
    let before = contents();

    let notes = receiver.notes(&["erase", "--installation", &uuid(8)]);

    let named: Vec<_> = notes.split([' ', '/']).filter(|word| word.contains(".sqlite")).collect();
    assert_eq!(named, copies);
    assert!(contents() == before, "a copy has changed");
}

#[test]
fn restore_repeats_the_erasures_of_the_replaced_database() {
    let receiver = backed_up_receiver();
    receiver.succeed(&["erase", "--installation", &uuid(8)]);

    // The second restore replaces a database that knows of the erasure only from the first.
    for _ in 0..2 {
        assert_contains(&receiver.notes(&["restore", "backup.sqlite"]), "which removed 10 reports");
    }

    let file = fs::read(receiver.path("telemetry.sqlite")).unwrap();
    assert!(!String::from_utf8_lossy(&file).contains(&format!(r#""version":"{RARE_VERSION}""#)));
    receiver.succeed(&["import", "export"]);
    receiver.verify(290);
}

#[test]
fn repeated_erasure_spares_the_reports_of_later_days() {
    let receiver = backed_up_receiver();
    receiver.set_clock(&time(5));
    receiver.succeed(&["erase", "--installation", &uuid(8)]);
    receiver.set_clock(&time(0));

    receiver.succeed(&["restore", "backup.sqlite"]);

    assert_eq!(receiver.export(&["--installation", &uuid(8)]).len(), 4);
}

/// Such days would stay empty when a recovery's `copy` adds their reports.
#[test]
fn repeated_erasure_counts_no_days_after_the_backup() {
    let receiver = backed_up_receiver();
    let last_counted_day = || receiver.query("SELECT CAST(MAX(day) AS TEXT) FROM telemetry_count");
    let in_backup = last_counted_day();
    receiver.set_clock("2027-01-10T12:00:00Z");
    receiver.succeed(&["erase", "--installation", &uuid(8)]);

    assert_contains(&receiver.notes(&["restore", "backup.sqlite"]), "which removed 10 reports");

    assert_eq!(last_counted_day(), in_backup);
}

#[test]
fn restore_says_to_repeat_erasures_if_the_database_is_gone_or_damaged() {
    let receiver = backed_up_receiver();
    let database = receiver.path("telemetry.sqlite");
    let move_away = || fs::rename(&database, receiver.path("mistake.sqlite")).unwrap();
    let damage = || fs::write(&database, "damaged".repeat(1000)).unwrap();

    for lose_database in [&move_away as &dyn Fn(), &damage] {
        receiver.succeed(&["erase", "--installation", &uuid(8)]);
        lose_database();

        assert_contains(&receiver.notes(&["restore", "backup.sqlite"]), "repeat `telemetry-receiver erase");
        assert_eq!(receiver.export(&["--installation", &uuid(8)]).len(), 10);
    }
}

#[test]
fn erased_reports_are_unreadable_in_a_backup_and_in_a_restored_database() {
    let receiver = backed_up_receiver();
    receiver.succeed(&["restore", "backup.sqlite"]);
    let field = format!(r#""version":"{RARE_VERSION}""#);

    for file in ["backup.sqlite", "telemetry.sqlite"] {
        let has_report = || String::from_utf8_lossy(&fs::read(receiver.path(file)).unwrap()).contains(&field);
        assert!(has_report(), "{file}");

        receiver.succeed(&["erase", "--installation", &uuid(8), "--database", file, "--key-file", "telemetry.key"]);

        assert!(!has_report(), "{file}");
    }
}

#[test]
fn backup_that_is_killed_while_streaming_leaves_no_temporary_file() {
    let receiver = backed_up_receiver();
    let temporary = tempfile::tempdir().unwrap();
    let mut command = receiver.command(&["backup", "-"]);
    let mut backup = command.env("TMPDIR", temporary.path()).stdout(Stdio::piped()).spawn().unwrap();

    // The backup is larger than the pipe's buffer, so the command can't finish.
    backup.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    backup.kill().unwrap();
    backup.wait().unwrap();

    assert_eq!(fs::read_dir(&temporary).unwrap().count(), 0);
}

#[test]
fn erase_and_verify_show_progress_only_on_a_terminal() {
    skip_unless!(Script);
    let receiver = backed_up_receiver();
    assert_eq!(receiver.notes(&["erase", "--installation", &uuid(1)]), "");
    assert_eq!(receiver.notes(&["verify"]), "");

    for (arguments, result) in [
        (&*format!("erase --installation {}", uuid(8)), "Erased 10 reports"),
        ("erase --day 2026-12-19..2026-12-21", "Erased 84 reports"),
        ("verify", "Recounted 196 reports"),
    ] {
        let on_terminal = format!(r#"/usr/bin/script --quiet --return --command "'{PROGRAM}' {arguments}" /dev/null"#);
        let screen = succeed(&mut receiver.wrapped_command(&["/bin/sh", "-c", &on_terminal], &[]));

        assert!(screen.contains("(days remaining: 2)"), "{screen}");
        assert!(screen.lines().last().unwrap().starts_with(result), "{screen}");
    }
}

#[test]
fn erase_accepts_urls_and_unhyphenated_uuids_as_identifiers() {
    let fields = json!([
        { "path": "url", "type": "identifier", "installation": true },
        { "path": "id", "type": "identifier", "installation": true },
    ]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], &[]);
    for report in
        [json!({ "url": "https://shop.example.com" }), json!({ "id": "81e9ca2a-8acc-41ed-b9d0-65a652b36801" })]
    {
        assert_eq!(receiver.post(&[], &report).status, 202);
    }

    assert!(!receiver.has_stored("shop.example.com"));
    for text in ["https://shop.example.com", "81E9CA2A8ACC41EDB9D065A652B36801"] {
        assert_eq!(receiver.succeed(&["erase", "--installation", text]), "Erased 1 report\n", "{text}");
    }
}
