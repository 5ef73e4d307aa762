//! Runs the procedures of `docs/receiver/recovery.md`, and checks that they keep the reports.

use std::ops::RangeInclusive;
use std::path::Path;
use std::{env, fs};

use rustix::process::Signal;
use telemetry_testkit::{Page, skip_unless, succeed};

use crate::fixtures::catalogues::change_catalogue;
use crate::fixtures::damage::{damage, overwrite, root_page};
use crate::fixtures::fleets::{daily_and_weekly_lines, orders_as};
use crate::fixtures::{expire, stopped_receiver, with_lines};
use crate::support::{PROGRAM, TestReceiver, assert_contains, exported, report};

/// Returns the part of the page between this heading and the next.
fn section(heading: &str) -> Page {
    let mut page = Page::read("docs/receiver/recovery.md").unwrap();
    page.text = page.text.split("## ").find(|section| section.starts_with(heading)).unwrap().to_owned();
    page
}

/// Returns the code blocks of one section of the page.
fn steps(heading: &str) -> Vec<String> {
    section(heading).code_blocks().into_iter().map(|block| block.text).collect()
}

/// Runs a step in the receiver's directory, which is also the home directory.
#[track_caller]
fn run(receiver: &TestReceiver, step: &str) {
    let programs = Path::new(PROGRAM).parent().unwrap().display();
    let mut shell = receiver.wrapped_command(&["/bin/sh", "-ec", step], &[]);
    shell.env("PATH", format!("{programs}:{}", env::var_os("PATH").unwrap().display()));
    shell.env("HOME", receiver.directory.path());
    shell.env("pid", receiver.pid().as_raw_nonzero().to_string());
    succeed(&mut shell);
}

fn stop(receiver: &mut TestReceiver) {
    receiver.signal(Signal::TERM);
    receiver.wait();
}

fn import(receiver: &TestReceiver, numbers: RangeInclusive<u128>, version: &str) {
    receiver.import(&[], numbers.map(|number| exported(&report(number, number, version), 1, number)));
}

#[test]
fn recovery_keeps_the_intact_reports_since_the_backup() {
    skip_unless!(Sqlite3);
    let receiver = stopped_receiver();
    receiver.succeed(&["backup", "backup.sqlite"]);
    import(&receiver, 21..=29, "26.1.0");
    import(&receiver, 30..=30, "26.1.77");

    let index = root_page(&receiver, "sqlite_autoindex_telemetry_report_1");
    damage(&receiver, |bytes| {
        bytes[index].fill(0);
        overwrite(bytes, r#""version":"26.1.77""#, r#"#version":"26.1.77""#);
    });

    for step in steps("Recover a damaged database") {
        run(&receiver, &step);
    }

    receiver.verify(29);
}

#[test]
fn repeated_restore_keeps_the_reports_that_arrived_in_between() {
    skip_unless!(Sqlite3);
    let heading = "Recover a damaged database";
    let [save, extract, restore_and_copy, _verify] = steps(heading).try_into().unwrap();
    let bring_back = section(heading).inline_code().into_iter().find(|code| code.contains(".replaced")).unwrap();

    let mut receiver = stopped_receiver();
    receiver.succeed(&["backup", "backup.sqlite"]);
    import(&receiver, 21..=30, "26.1.0");
    run(&receiver, &save);
    run(&receiver, &extract);

    // The operator starts the receiver too early.
    receiver.succeed(&["restore", "backup.sqlite"]);
    receiver.restart();
    assert_eq!(receiver.post(&[], &report(31, 31, "26.1.0")).status, 202);
    stop(&mut receiver);

    run(&receiver, &restore_and_copy);
    run(&receiver, &bring_back);

    receiver.verify(31);
}

#[test]
fn exit_without_the_wal_loses_only_reports_between_the_backup_and_a_crash() {
    for (signal, min_reports) in [(Signal::TERM, 22), (Signal::KILL, 21)] {
        let mut receiver = stopped_receiver();
        receiver.restart();
        assert_eq!(receiver.post(&[], &report(21, 21, "26.1.0")).status, 202);
        receiver.succeed(&["backup", "backup.sqlite"]);
        assert_eq!(receiver.post(&[], &report(22, 22, "26.1.0")).status, 202);

        fs::remove_file(receiver.path("telemetry.sqlite-wal")).unwrap();
        receiver.signal(signal);
        receiver.wait();
        run(&receiver, &steps("If the receiver exited without its write-ahead log")[0]);

        let kept = receiver.export(&[]).len();
        assert!(kept >= min_reports, "{kept} reports remain after {signal:?}");
    }
}

#[test]
fn rescue_keeps_all_reports_whichever_files_were_deleted() {
    let all_files = ["telemetry.sqlite", "telemetry.sqlite-wal", "telemetry.sqlite-shm", "telemetry.key"];
    let [copy, check, put_back] = steps("Rescue a deleted database").try_into().unwrap();

    for deleted in [&all_files[..], &["telemetry.sqlite"], &["telemetry.sqlite-wal"]] {
        let mut receiver = stopped_receiver();
        receiver.restart();
        assert_eq!(receiver.post(&[], &report(21, 21, "26.1.0")).status, 202);
        for name in deleted {
            fs::remove_file(receiver.path(name)).unwrap();
        }
        assert_eq!(receiver.post(&[], &report(22, 22, "26.1.0")).status, 503);

        run(&receiver, &copy);
        run(&receiver, &check);
        stop(&mut receiver);
        run(&receiver, &put_back);

        receiver.verify(21);
    }
}

#[test]
fn import_is_refused_without_the_index_and_the_rescue_keeps_all_reports() {
    let [copy, check, put_back] = steps("Rescue a deleted database").try_into().unwrap();
    let mut receiver = stopped_receiver();
    receiver.restart();
    assert_eq!(receiver.post(&[], &report(21, 21, "26.1.0")).status, 202);
    fs::write(receiver.path("nightly"), exported(&report(22, 22, "26.1.0"), 1, 22).to_string()).unwrap();

    fs::remove_file(receiver.path("telemetry.sqlite-wal")).unwrap();
    fs::remove_file(receiver.path("telemetry.sqlite-shm")).unwrap();

    assert_contains(&receiver.fail(&["import", "nightly"]), r#"follow "Rescue a deleted database""#);
    assert!(!receiver.path("telemetry.sqlite-shm").exists());

    run(&receiver, &copy);
    run(&receiver, &check);
    stop(&mut receiver);
    run(&receiver, &put_back);

    receiver.verify(21);
    assert_eq!(receiver.succeed(&["import", "nightly"]), "Imported 1 report\n");
}

#[test]
fn undoing_a_change_of_type_restores_expired_days_and_keeps_newer_reports() {
    let mut receiver = with_lines(&orders_as("count"), &[], daily_and_weekly_lines(1..=20, |_| 20));
    expire(&mut receiver, 10);
    let before = receiver.table("fields/shop.orders");
    receiver.succeed(&["backup", "backup.sqlite"]);

    change_catalogue(&mut receiver, &orders_as("number"));
    change_catalogue(&mut receiver, &orders_as("count"));
    assert_eq!(receiver.post(&[], &report(99, 99, "26.1.0")).status, 202);
    assert_ne!(receiver.table("fields/shop.orders"), before);

    stop(&mut receiver);
    run(&receiver, &steps("Undo a change of type")[0]);
    receiver.restart();

    assert_eq!(receiver.table("fields/shop.orders"), before);
    assert_eq!(receiver.export(&["--since", "2026-12-22"]).len(), 1);
}
