//! Backups are complete, and restoring one loses nothing.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::symlink;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use telemetry_testkit::{Running, skip_unless, succeed, wait_until};

use crate::fixtures::catalogues::{fields, reload, serve};
use crate::fixtures::kills::is_long_run;
use crate::fixtures::old_database::{DATABASE, KEY_FILE};
use crate::support::{TestReceiver, assert_contains, exported, query_file, report, with_database, write_database};

/// Posts reports to a new receiver and kills it, so that they exist only in the write-ahead log (WAL).
fn killed_receiver(reports: u128) -> TestReceiver {
    let mut receiver = TestReceiver::start();
    receiver.succeed(&["backup", "early.sqlite"]);
    for number in 1..=reports {
        assert_eq!(receiver.post_with_key(number, &report(number, number, "26.1.0")), 202);
    }
    receiver.signal(Signal::KILL);
    receiver.wait();
    receiver
}

#[track_caller]
fn report_count(receiver: &TestReceiver, file: &str) -> u64 {
    let text = receiver.succeed(&["verify", "--database", file, "--key-file", "telemetry.key"]);
    text.split(' ').nth(1).unwrap().parse().unwrap()
}

#[test]
fn restore_includes_reports_in_the_wal() {
    let receiver = killed_receiver(9);
    for suffix in ["", "-wal"] {
        let copy = |to| fs::copy(receiver.path(&format!("telemetry.sqlite{suffix}")), receiver.path(to)).unwrap();
        copy(&format!("copied.sqlite{suffix}"));
    }

    receiver.succeed(&["restore", "early.sqlite"]);
    receiver.verify(0);
    receiver.succeed(&["restore", "telemetry.sqlite.replaced"]);
    receiver.verify(9);

    receiver.succeed(&["restore", "early.sqlite"]);

    // The WAL must be found next to the symlink's target.
    symlink("copied.sqlite", receiver.path("link")).unwrap();
    receiver.succeed(&["restore", "link"]);
    receiver.verify(9);
}

#[test]
fn restore_keeps_every_database_it_replaces() {
    let receiver = killed_receiver(3);
    for expected in ["telemetry.sqlite.replaced ", "telemetry.sqlite.replaced.1", "telemetry.sqlite.replaced.2"] {
        let message = receiver.succeed(&["restore", "early.sqlite"]);
        assert!(message.contains(expected), "{message}");
    }

    let replaced = ["telemetry.sqlite.replaced", "telemetry.sqlite.replaced.2", "telemetry.sqlite.replaced.1"];
    assert_eq!(replaced.map(|file| report_count(&receiver, file)), [0, 0, 3]);
}

#[test]
fn restore_is_refused_while_another_program_has_the_database_open() {
    let receiver = killed_receiver(3);

    let message = with_database(&receiver.path("telemetry.sqlite"), async |pool| {
        sqlx::query("SELECT * FROM usage").fetch_all(pool).await?;
        Ok(receiver.fail(&["restore", "early.sqlite"]))
    });

    assert!(message.contains("another program has"), "{message}");
    assert!(!receiver.path("telemetry.sqlite.new.part").exists());
    receiver.verify(3);
}

/// Kubernetes replaces the files of a mounted secret, and the receiver's lock stays on the old key file.
#[test]
fn restore_detects_a_running_receiver_whose_key_file_was_replaced() {
    let receiver = TestReceiver::start();
    receiver.succeed(&["backup", "early.sqlite"]);
    assert_eq!(receiver.post_with_key(1, &report(1, 1, "26.1.0")), 202);
    // The rollup for this page must not release the receiver's lock on the database file.
    receiver.page("/");
    fs::copy(receiver.path("telemetry.key"), receiver.path("new.key")).unwrap();
    fs::rename(receiver.path("new.key"), receiver.path("telemetry.key")).unwrap();

    let message = receiver.fail(&["restore", "early.sqlite"]);

    assert!(message.contains("another program has"), "{message}");
    receiver.verify(1);
}

#[test]
fn restore_replaces_a_damaged_database() {
    let receiver = killed_receiver(3);
    receiver.succeed(&["backup", "late.sqlite"]);
    remove_files(&receiver, "telemetry.sqlite");
    fs::write(receiver.path("telemetry.sqlite"), [0xff; 8192]).unwrap();

    receiver.succeed(&["restore", "late.sqlite"]);

    receiver.verify(3);
}

#[test]
fn restore_rejects_invalid_backups_and_says_why() {
    let receiver = killed_receiver(2);
    let [backup, key] = ["early.sqlite", "telemetry.key"].map(|name| fs::read(receiver.path(name)).unwrap());
    write_database(&receiver.path("other"), "CREATE TABLE song (title TEXT)");
    let other = fs::read(receiver.path("other")).unwrap();
    let mut tar = vec![0; 1024];
    tar[257..262].copy_from_slice(b"ustar");
    // Corrupt one database page.
    let mut damaged = backup.clone();
    let page = damaged.windows(8).position(|bytes| bytes == b"last day").unwrap() / 4096 * 4096;
    damaged[page..page + 4096].fill(0xff);

    for (name, bytes, expected) in [
        ("empty", &b""[..], "is empty"),
        ("gzip", b"\x1f\x8b\x08\0\0\0\0\0", "is compressed with gzip"),
        ("zstd", b"\x28\xb5\x2f\xfd\0\0\0\0", "is compressed with zstd"),
        ("xz", b"\xfd7zXZ\0\0\0", "is compressed with xz"),
        ("bzip2", b"BZh91AY&SY", "is compressed with bzip2"),
        ("zip", b"PK\x03\x04\0\0\0\0", "is a zip archive"),
        ("tar", &tar, "is a tar archive"),
        ("half", &backup[..backup.len() / 2], "is incomplete"),
        ("less", &backup[..50], "is incomplete"),
        ("damaged", &damaged, "is damaged"),
        ("key", &key, "is a key file"),
        ("text", b"PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n", "isn't a receiver database"),
        ("other", &other, "isn't a receiver database"),
    ] {
        fs::write(receiver.path(name), bytes).unwrap();
        let message = receiver.fail(&["restore", name]);
        assert!(message.contains(&format!(" {name}: ")) && message.contains(expected), "{name}: {message}");
    }

    assert!(["new", "replaced"].iter().all(|suffix| !receiver.path(&format!("telemetry.sqlite.{suffix}")).exists()));
    receiver.verify(2);
}

/// SQLite itself would delete an orphaned WAL, or apply it to whichever database file is next to it.
#[test]
fn orphaned_or_mismatched_wal_is_rejected_and_preserved() {
    let serve = ["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"];
    type Change = fn(&Path);
    let changes: [(Change, &str); 3] = [
        (|file| fs::write(file, "").unwrap(), "is empty"),
        (|file| fs::remove_file(file).unwrap(), "is missing"),
        (|file| _ = fs::copy(file.with_file_name("early.sqlite"), file).unwrap(), "was replaced"),
    ];

    for (change, expected) in changes {
        let receiver = killed_receiver(9);
        let file = receiver.path("telemetry.sqlite");
        let log = receiver.path("telemetry.sqlite-wal");
        let before = fs::read(&file).unwrap();

        change(&file);
        for command in [&serve[..], &["backup", "new.sqlite"], &["import", "telemetry.key"]] {
            let message = receiver.fail(command);
            assert!(message.contains("telemetry.sqlite-wal") && message.contains(expected), "{command:?}: {message}");
        }
        assert!(fs::metadata(&log).unwrap().len() > 0);

        // `restore` still works, and keeps both the replaced file and its WAL.
        receiver.succeed(&["restore", "early.sqlite"]);
        receiver.verify(0);
        let kept = receiver.path("telemetry.sqlite.replaced");
        fs::write(&kept, before).unwrap();
        assert_eq!(report_count(&receiver, "telemetry.sqlite.replaced"), 9, "{expected}");
    }
}

#[test]
fn hyphen_means_stdin_or_stdout() {
    let receiver = killed_receiver(3);
    let Output { status, stdout, stderr } = receiver.run(&["backup", "-"]);
    assert!(status.success() && stdout.starts_with(b"SQLite format 3\0"), "{}", String::from_utf8_lossy(&stderr));
    fs::write(receiver.path("backup.sqlite"), stdout).unwrap();

    receiver.succeed(&["restore", "early.sqlite"]);
    let backup = File::open(receiver.path("backup.sqlite")).unwrap();
    assert!(receiver.command(&["restore", "-"]).stdin(backup).output().unwrap().status.success());
    receiver.verify(3);

    let key = receiver.succeed(&["key", "-"]);
    assert!(key.len() == 65 && key.trim().bytes().all(|digit| digit.is_ascii_hexdigit()), "{key}");

    for options in [
        &["verify", "--database", "-"][..],
        &["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0", "--database", "-"],
        &["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0", "--key-file", "-"],
        &["copy", "--from", "telemetry.sqlite", "--to", "-"],
    ] {
        let message = receiver.fail(options);
        assert!(message.contains(" - "), "{message}");
    }
    assert!(!receiver.path("-").exists());
}

#[test]
fn keys_backups_and_restored_databases_are_synced_with_their_directory() {
    skip_unless!(Strace);
    let receiver = killed_receiver(0);
    // Only the command's own thread matters, because SQLite's syncs could hide a missing one of ours.
    let calls = |option, arguments: &[&str]| {
        let strace = ["/usr/bin/strace", "-fyYz", "--output=trace", "--trace=write,fsync,/^rename,/^link", option];
        succeed(&mut receiver.wrapped_command(&strace, arguments));

        let trace = fs::read_to_string(receiver.path("trace")).unwrap();
        let calls = trace.lines().filter_map(|line| describe_call(line.split_once("<command> ")?.1));
        calls.collect::<Vec<_>>().join(", ")
    };

    let new_file = "fsync part, rename, fsync directory";
    assert_contains(&calls("-q", &["import", "-", "--database", "other.sqlite", "--key-file", "other.key"]), new_file);
    assert_contains(&calls("-q", &["backup", "new.sqlite"]), new_file);

    // Opening the database of an earlier release backs it up first.
    write_database(&receiver.path("old.sqlite"), DATABASE);
    fs::write(receiver.path("old.key"), KEY_FILE).unwrap();
    assert_contains(&calls("-q", &["verify", "--database", "old.sqlite", "--key-file", "old.key"]), new_file);

    let restore = calls("--inject=/^link:error=EPERM", &["restore", "new.sqlite"]);
    assert_contains(&restore, "write part, fsync part");
    assert_contains(&restore, "fsync replaced, fsync directory, rename, fsync directory");
}

/// Shortens a line such as `fsync(3</tmp/a.part>) = 0` to the call and the file's extension: `fsync part`.
fn describe_call(line: &str) -> Option<String> {
    if line.starts_with("rename") {
        return Some("rename".to_owned());
    }

    let path = Path::new(line.split(['<', '>']).nth(1)?);
    let target = if path.is_dir() { "directory" } else { path.extension()?.to_str()? };
    Some(format!("{} {target}", line.split_once('(')?.0))
}

#[test]
fn killed_backup_leaves_no_partial_file_at_the_destination() {
    let receiver = killed_receiver(3);
    interrupt(|strace| {
        remove_files(&receiver, "new.sqlite");
        let output = receiver.wrapped_command(strace, &["backup", "new.sqlite"]).output().unwrap();
        if fs::metadata(receiver.path("new.sqlite")).is_ok_and(|file| file.len() > 0) {
            assert_eq!(report_count(&receiver, "new.sqlite"), 3);
        }
        output.status.success()
    });
}

#[test]
fn interrupted_backup_and_restore_delete_their_partial_files() {
    skip_unless!(Strace);
    let receiver = killed_receiver(3);

    for command in [["backup", "new.sqlite"], ["restore", "early.sqlite"]] {
        let mut stopped = stop_before_renaming(&receiver, &command);
        assert!(!files_named(&receiver, ".part").is_empty());

        for signal in [Signal::TERM, Signal::CONT] {
            kill_process(Pid::from_child(&stopped.0), signal).unwrap();
        }

        assert!(!stopped.0.wait().unwrap().success());
        assert_eq!(files_named(&receiver, ".part"), [""; 0], "{command:?}");
    }
    assert_eq!(report_count(&receiver, "telemetry.sqlite"), 3);
}

#[test]
fn restore_deletes_its_input_if_it_is_interrupted_while_waiting_for_more() {
    let receiver = killed_receiver(0);
    let mut restore = receiver.command(&["restore", "-"]);
    let mut process = restore.env("TMPDIR", receiver.directory.path()).stdin(Stdio::piped()).spawn().unwrap();
    let mut input = process.stdin.take().unwrap();

    // This is more than a pipe holds, so the command is copying by the time that it returns.
    input.write_all(&vec![0; 1 << 21]).unwrap();
    assert_eq!(files_named(&receiver, "telemetry-receiver-backup.").len(), 1);
    kill_process(Pid::from_child(&process), Signal::TERM).unwrap();

    // A shell ends its script only if the command died of the signal.
    assert_eq!(process.wait().unwrap().signal(), Some(Signal::TERM.as_raw()));
    assert_eq!(files_named(&receiver, "telemetry-receiver-backup."), [""; 0]);
}

/// Ctrl+C also ends the command before the pipe, so `restore` can fail on its input before it has handled the signal.
#[test]
fn restore_dies_of_a_signal_that_arrives_while_it_fails() {
    skip_unless!(Strace);
    let receiver = killed_receiver(0);
    let errors = receiver.path("errors");
    let stderr = File::create(&errors).unwrap();

    // The signal arrives with the error message. With -D, the child process is the command itself.
    let only_errors = format!("--trace-path={}", errors.display());
    let strace = ["/usr/bin/strace", "-D", "-f", "-o", "trace", &only_errors, "--inject=write:signal=TERM"];
    let status = receiver.wrapped_command(&strace, &["restore", "-"]).stderr(stderr).status().unwrap();

    assert_contains(&fs::read_to_string(errors).unwrap(), "the file is empty");
    assert_eq!(status.signal(), Some(Signal::TERM.as_raw()), "{status}");
}

#[test]
fn backup_deletes_the_partial_file_of_a_killed_backup_but_not_of_a_running_one() {
    skip_unless!(Strace);
    let receiver = killed_receiver(3);
    let running = stop_before_renaming(&receiver, &["backup", "new.sqlite"]);
    let partial = files_named(&receiver, ".part").remove(0);
    fs::write(receiver.path("new.sqlite.upload.part"), "a user's file").unwrap();

    receiver.succeed(&["backup", "new.sqlite"]);
    assert!(receiver.path(&partial).exists());

    drop(running);
    fs::remove_file(receiver.path("new.sqlite")).unwrap();
    receiver.succeed(&["backup", "new.sqlite"]);
    assert_eq!(files_named(&receiver, ".part"), ["new.sqlite.upload.part"]);
}

/// Runs a command until it is about to rename a file, and suspends it. If it is resumed, the renaming fails.
fn stop_before_renaming(receiver: &TestReceiver, arguments: &[&str]) -> Running {
    let trace = format!("{}.trace", arguments[0]);
    // With -D, the child process is the command itself.
    let strace = ["/usr/bin/strace", "-D", "-f", "-o", &trace, "--inject=/^rename:error=EIO:signal=STOP:when=1"];
    let process = Running(receiver.wrapped_command(&strace, arguments).spawn().unwrap());

    wait_until(|| fs::read_to_string(receiver.path(&trace)).is_ok_and(|trace| trace.contains("stopped by SIGSTOP")));
    process
}

/// Returns the sorted names of the receiver's files that contain `text`.
fn files_named(receiver: &TestReceiver, text: &str) -> Vec<String> {
    let files = fs::read_dir(receiver.directory.path()).unwrap().map(|file| file.unwrap().file_name());
    let mut names: Vec<_> = files.map(|name| name.into_string().unwrap()).filter(|name| name.contains(text)).collect();
    names.sort();
    names
}

/// Wherever `restore` is killed, the database still opens, and either it or the `.replaced` file has all reports.
#[test]
fn killed_restore_loses_nothing() {
    let receiver = killed_receiver(3);
    let files = ["telemetry.sqlite", "telemetry.sqlite-wal"].map(|name| (name, fs::read(receiver.path(name)).unwrap()));
    interrupt(|strace| {
        remove_files(&receiver, "telemetry.sqlite");
        for (name, bytes) in &files {
            fs::write(receiver.path(name), bytes).unwrap();
        }
        let output = receiver.wrapped_command(strace, &["restore", "early.sqlite"]).output().unwrap();

        let found = report_count(&receiver, "telemetry.sqlite");
        assert!(found == 3 || (found == 0 && report_count(&receiver, "telemetry.sqlite.replaced") == 3), "{strace:?}");

        // Files left by the interrupted run must not block a retry.
        receiver.succeed(&["restore", "early.sqlite"]);
        output.status.success()
    });
}

#[test]
fn killed_import_can_be_repeated() {
    let receiver = killed_receiver(0);
    let lines = [1, 2, 3, 4, 5].map(|days| format!("{}\n", exported(&report(1, 1, "26.1.0"), days, days.into())));
    fs::write(receiver.path("export"), lines.concat()).unwrap();
    interrupt(|strace| {
        remove_files(&receiver, "telemetry.sqlite");
        let completed = receiver.wrapped_command(strace, &["import", "export"]).output().unwrap().status.success();
        receiver.succeed(&["import", "export"]);
        receiver.verify(5);
        completed
    });
}

/// `hash` triggers only the backup and the schema migration. The store's unit tests interrupt the later steps.
#[test]
fn killed_upgrade_loses_nothing_and_leaves_one_complete_backup() {
    let receiver = killed_receiver(0);
    fs::write(receiver.path("telemetry.key"), include_str!("../../data/database-583a358.key")).unwrap();

    interrupt(|strace| {
        remove_files(&receiver, "telemetry.sqlite");
        write_database(&receiver.path("telemetry.sqlite"), include_str!("../../data/database-583a358.sql"));
        let completed = receiver.wrapped_command(strace, &["hash", "any"]).output().unwrap().status.success();

        receiver.verify(3);
        let copy = receiver.path("telemetry.sqlite.before-update");
        assert_eq!(query_file(&copy, "SELECT key FROM receipt").len(), 3, "{strace:?}");
        let names = fs::read_dir(receiver.directory.path()).unwrap().map(|file| file.unwrap().file_name());
        let unfinished: Vec<_> = names.filter(|name| name.to_str().unwrap().contains(".part")).collect();
        assert_eq!(unfinished, [""; 0], "{strace:?}");
        completed
    });
}

fn remove_files(receiver: &TestReceiver, prefix: &str) {
    let files = fs::read_dir(receiver.directory.path()).unwrap().map(|file| file.unwrap());
    for file in files.filter(|file| file.file_name().to_str().unwrap().starts_with(prefix)) {
        fs::remove_file(file.path()).unwrap();
    }
}

/// Calls `run` with strace arguments that kill the command at ever later file system calls, until `run` succeeds.
#[track_caller]
fn interrupt(mut run: impl FnMut(&[&str]) -> bool) {
    skip_unless!(Strace);

    let names = "rename,renameat,renameat2,link,linkat";
    let mut interrupted = 0;
    for (calls, option, step) in [
        (names, "--quiet=all", 1),
        // Simulate file systems without hard links, or without `RENAME_NOREPLACE`.
        ("rename,renameat,renameat2", "--inject=link,linkat:error=EPERM", 1),
        ("rename,renameat,link,linkat", "--inject=renameat2:error=EINVAL", 1),
        ("unlink,unlinkat,fsync,fdatasync", "--quiet=all", if is_long_run() { 1 } else { 5 }),
    ] {
        let is_interrupted = |number: &usize| {
            let kill = format!("--inject={calls}:signal=KILL:when={number}");
            !run(&["/usr/bin/strace", "-f", "-o", "/dev/null", option, &kill])
        };
        let count = (1..50).step_by(step).take_while(is_interrupted).count();
        assert!(count < 49, "{calls}: it never ends");
        interrupted += count;
    }
    assert!(interrupted > 0);
}

#[test]
fn restore_never_deletes_the_backup() {
    let receiver = killed_receiver(3);
    receiver.succeed(&["backup", "telemetry.sqlite.new"]);

    receiver.succeed(&["restore", "telemetry.sqlite.new"]);
    assert_eq!(report_count(&receiver, "telemetry.sqlite.new"), 3);

    receiver.succeed(&["backup", "telemetry.sqlite.new.part"]);
    assert_contains(&receiver.fail(&["restore", "./telemetry.sqlite.new.part"]), "Fix: rename the file");
    assert_eq!(report_count(&receiver, "telemetry.sqlite.new.part"), 3);
}

#[test]
fn backup_into_a_closed_pipe_fails() {
    let receiver = TestReceiver::start();
    receiver.import(&[], (1..=300).map(|number| exported(&report(number, number, "26.1.0"), 1, number)));
    let mut backup = receiver.command(&["backup", "-"]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();

    // The backup is larger than the pipe's buffer, so the command can't have finished yet.
    drop(backup.stdout.take());

    let output = backup.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert_contains(&String::from_utf8_lossy(&output.stderr), "can't write the output");
}

#[test]
fn restore_reads_a_pipe_by_its_path() {
    let receiver = killed_receiver(3);
    receiver.succeed(&["backup", "backup.sqlite"]);
    receiver.succeed(&["restore", "early.sqlite"]);

    let pipe = ["/bin/sh", "-c", r#"/bin/cat backup.sqlite | "$0" "$@""#];
    succeed(&mut receiver.wrapped_command(&pipe, &["restore", "/dev/stdin"]));

    receiver.verify(3);
}

#[test]
fn copy_changes_no_file_of_its_source() {
    let receiver = killed_receiver(3);
    fs::create_dir(receiver.path("source")).unwrap();
    for name in ["telemetry.sqlite", "telemetry.sqlite-wal"] {
        fs::copy(receiver.path(name), receiver.path(&format!("source/{name}"))).unwrap();
    }
    receiver.succeed(&["backup", "source/backup.sqlite"]);
    receiver.import(&[], []);
    fs::copy(receiver.path("telemetry.sqlite"), receiver.path("source/stopped.sqlite")).unwrap();
    let before = files_in(&receiver.path("source"));

    for source in ["source/backup.sqlite", "source/stopped.sqlite", "source/telemetry.sqlite"] {
        let copy = ["copy", "--from", source, "--to", "telemetry.sqlite", "--key-file", "telemetry.key"];

        assert_contains(&receiver.succeed(&copy), "the source database contains 3 reports");
        assert!(files_in(&receiver.path("source")) == before, "{source}");
    }
}

#[test]
fn copy_migrates_only_a_temporary_copy_of_an_older_file() {
    let receiver = TestReceiver::start();
    for directory in ["source", "temporary"] {
        fs::create_dir(receiver.path(directory)).unwrap();
    }
    write_database(&receiver.path("source/old.sqlite"), DATABASE);
    fs::write(receiver.path("source/old.key"), KEY_FILE).unwrap();
    fs::write(receiver.path("new.sqlite"), "").unwrap();
    let before = files_in(&receiver.path("source"));

    let mut copy = receiver.command(&["copy", "--from", "source/old.sqlite", "--to", "new.sqlite"]);
    let output = succeed(copy.env("TMPDIR", receiver.path("temporary")));

    assert!(!output.starts_with("Copied 0"), "{output}");
    assert!(files_in(&receiver.path("source")) == before);
    assert!(files_in(&receiver.path("temporary")).is_empty());
}

/// Returns the contents of a directory's files, except for the index that SQLite needs to read a WAL.
fn files_in(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(directory).unwrap().map(|file| file.unwrap().path());
    let paths = paths.filter(|path| path.extension().is_none_or(|extension| extension != "sqlite-shm"));
    paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
}

#[test]
fn restore_keeps_the_newer_catalogue_and_names_the_fields_that_were_erased_since() {
    let mut receiver = serve(&fields(&[("site", "label"), ("plan", "label")]));
    receiver.import(&[], [exported(&json!({ "id": "a", "site": "Aberg", "plan": "gold" }), 1, 1)]);
    receiver.succeed(&["erase", "--field", "plan"]);
    receiver.succeed(&["backup", "backup.sqlite"]);

    receiver.succeed(&["erase", "--field", "site"]);
    reload(&receiver, &fields(&[("site", "ignored")]));
    receiver.signal(Signal::TERM);
    receiver.wait();
    let notes = receiver.notes(&["restore", "backup.sqlite"]);

    assert_contains(&notes, "site was erased after this backup was taken");
    assert!(!notes.contains("plan"), "{notes}");
    assert_contains(&receiver.succeed(&["catalogue", "--stored"]), r#"{"path": "site", "type": "ignored"}"#);
}
