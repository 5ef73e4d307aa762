//! Backups on a full disk. A file size limit would affect every disk, so these tests mount a small file system.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::Command;

use telemetry_testkit::{Rerun, skip_unless, succeed};

use crate::fixtures::stopped_receiver;
use crate::support::{TestReceiver, assert_contains, fail, query_file, report, uuid};

/// Runs `test` with the path of an empty disk of 4 MiB. The disk is mounted in a namespace, so nothing is left behind.
fn with_small_disk(test: fn(&Path)) {
    if !Rerun::is_child() {
        skip_unless!(Namespaces);
        Rerun::wrapped(&["unshare", "--mount"]).run();
        return;
    }

    let disk = tempfile::tempdir().unwrap();
    succeed(Command::new("mount").args(["--types", "tmpfs", "--options", "size=4m", "none"]).arg(disk.path()));
    test(disk.path());
    succeed(Command::new("umount").arg(disk.path()));
}

fn fill(disk: &Path) {
    let mut file = File::create(disk.join("filler")).unwrap();
    while file.write_all(&[0; 4096]).is_ok() {}
}

#[test]
fn backup_to_another_disk_works_while_the_databases_disk_is_full() {
    with_small_disk(|disk| {
        let database = disk.join("telemetry.sqlite").display().to_string();
        let receiver = TestReceiver::with(&["--database", &database]);
        assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);
        fill(disk);
        assert_eq!(receiver.post(&[], &report(2, 2, "26.1.0")).status, 503);

        receiver.succeed(&["backup", "backup.sqlite", "--database", &database]);

        assert_eq!(query_file(&receiver.path("backup.sqlite"), "SELECT version FROM usage"), ["26.1.0"]);
    });
}

#[test]
fn restore_on_a_nearly_full_disk_repeats_the_erasures_or_changes_nothing() {
    with_small_disk(|disk| {
        let receiver = stopped_receiver();
        receiver.succeed(&["backup", "backup.sqlite"]);
        receiver.succeed(&["erase", "--installation", &uuid(1)]);
        let backup_size = fs::metadata(receiver.path("backup.sqlite")).unwrap().len();
        let database = disk.join("telemetry.sqlite").display().to_string();
        let options = ["--database", &database, "--key-file", "telemetry.key"];

        let mut outcomes = BTreeSet::new();
        for spare_kib in [16, 48, 64, 80, 112, 2000] {
            for file in fs::read_dir(disk).unwrap() {
                fs::remove_file(file.unwrap().path()).unwrap();
            }
            fs::copy(receiver.path("telemetry.sqlite"), &database).unwrap();
            fill(disk);
            let filler = File::options().write(true).open(disk.join("filler")).unwrap();
            filler.set_len(filler.metadata().unwrap().len() - backup_size - spare_kib * 1024).unwrap();

            outcomes.insert(receiver.run(&[&["restore", "backup.sqlite"], &options[..]].concat()).status.success());

            filler.set_len(0).unwrap();
            assert_eq!(receiver.export(&options).len(), 19, "{spare_kib} KiB");
        }
        assert_eq!(outcomes, [false, true].into());
    });
}

#[test]
fn full_temporary_directory_is_named() {
    with_small_disk(|disk| {
        let receiver = stopped_receiver();
        receiver.succeed(&["backup", "backup.sqlite"]);
        fill(disk);

        let backup = fail(receiver.command(&["backup", "-"]).env("TMPDIR", disk));
        let input = File::open(receiver.path("backup.sqlite")).unwrap();
        let restore = fail(receiver.command(&["restore", "-"]).env("TMPDIR", disk).stdin(input));

        for message in [backup, restore] {
            assert_contains(&message, &format!("can't write a temporary file in {}: ", disk.display()));
            assert_contains(&message, "Fix: set TMPDIR");
        }
        assert_eq!(fs::read_dir(disk).unwrap().count(), 1, "a temporary file is left");
    });
}
