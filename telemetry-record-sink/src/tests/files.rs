//! Unexpected, invalid and missing files in the history directory.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

use super::{Fixture, NO_DAMAGE};
use crate::writer::Writer;
use crate::{Record, RecordDirectory, RecordError};

const NAME: &str = "2026-01.jsonl";

/// Calls `put` to create `name` in the history directory, and asserts that writing fails with `expected`.
#[track_caller]
fn check(name: &str, put: impl Fn(&Path), expected: &str) {
    let mut fixture = Fixture::new();
    fs::create_dir(fixture.directory()).unwrap();
    put(&fixture.directory().join(name));
    let message = fixture.report(0, 20).unwrap_err().to_string();
    let directory = fixture.directory();
    assert_eq!(message, format!("can't write to the report history in {}: {name}: {expected}", directory.display()));
    assert_eq!(fixture.writer.check_files().unwrap_err().to_string(), message, "a check says the same");
    assert!(!directory.join("elsewhere").exists());
}

const NOT_REGULAR: &str = "not a regular file. Fix: remove it";

#[test]
fn only_regular_files_without_hard_links_are_written() {
    for name in [NAME, "lock"] {
        check(name, |path| symlink("elsewhere", path).unwrap(), NOT_REGULAR);
        check(name, |path| symlink(path, path).unwrap(), NOT_REGULAR);
        check(name, |path| fs::create_dir(path).unwrap(), NOT_REGULAR);
        check(name, |path| assert!(Command::new("mkfifo").arg(path).status().unwrap().success()), NOT_REGULAR);

        let twice = |path: &Path| {
            fs::write(path, "").unwrap();
            fs::hard_link(path, path.with_extension("second")).unwrap();
        };
        check(name, twice, "the file has multiple hard links. Fix: remove the other links");
    }
}

#[test]
fn symlinked_history_directory_is_rejected() {
    let mut fixture = Fixture::new();
    fs::create_dir(fixture.temp.path().join("elsewhere")).unwrap();
    symlink("elsewhere", fixture.directory()).unwrap();
    let message = fixture.report(0, 20).unwrap_err().to_string();
    assert!(message.ends_with(": not a directory. Fix: remove it"), "{message}");
    assert!(fs::read_dir(fixture.temp.path().join("elsewhere")).unwrap().next().is_none());
}

#[test]
fn check_access_rejects_a_path_that_is_not_a_directory() {
    let fixture = Fixture::new();
    fixture.writer.check_access().unwrap();
    assert!(!fixture.directory().exists(), "it changes nothing");

    fs::write(fixture.directory(), "").unwrap();
    let message = fixture.writer.check_access().unwrap_err().to_string();
    assert!(message.ends_with(": not a directory. Fix: remove it"), "{message}");
}

#[test]
fn file_permissions_are_reset_to_0600() {
    let mut fixture = Fixture::with_days(1, 20);
    let path = fixture.directory().join(NAME);
    fs::set_permissions(&path, PermissionsExt::from_mode(0o666)).unwrap();
    fixture.report(1, 20).unwrap();
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o7777, 0o600);
}

#[test]
fn only_the_history_directory_is_created_private() {
    let mut fixture = Fixture::new();
    fixture.writer = Writer::at(fixture.temp.path().join("data/record"));
    fs::create_dir(fixture.temp.path().join("usual")).unwrap();

    fixture.report(0, 20).unwrap();

    let mode = |path| fs::metadata(fixture.temp.path().join(path)).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode("data"), mode("usual"));
    assert_eq!(mode("data/record"), 0o700);
}

#[test]
fn deleting_the_history_starts_a_new_chain() {
    let mut fixture = Fixture::with_days(2, 20);

    fs::remove_file(fixture.directory().join(NAME)).unwrap();
    fixture.report(2, 20).unwrap();
    assert_eq!(fixture.kinds(), ["begin", "report"]);
    assert_eq!(fixture.damages(), NO_DAMAGE);

    fs::remove_dir_all(fixture.directory()).unwrap();
    fixture.report(3, 20).unwrap();
    assert_eq!(fixture.kinds(), ["begin", "report"]);
    assert_eq!(fixture.damages(), NO_DAMAGE);
}

#[test]
fn opening_a_missing_history_is_an_error() {
    let message = Record::open(&Fixture::new().directory()).unwrap_err().to_string();
    assert!(
        message.starts_with("no report history found in ") && message.contains(": nothing has been recorded yet"),
        "{message}"
    );
}

#[test]
fn file_that_is_too_large_is_not_read() {
    let mut fixture = Fixture::with_days(1, 20);
    let file = fs::OpenOptions::new().write(true).open(fixture.directory().join(NAME)).unwrap();
    file.set_len(1 << 40).unwrap();

    let message = fixture.report(1, 20).unwrap_err().to_string();
    let too_large = ": one of its files is too large to be valid. Fix: move that file elsewhere";
    assert!(message.starts_with("can't write to ") && message.ends_with(too_large), "{message}");
    let read = Record::open(&fixture.directory()).unwrap_err().to_string();
    assert!(read.starts_with("can't read ") && read.ends_with(too_large), "{read}");
}

#[test]
fn newer_format_is_neither_read_nor_changed() {
    let mut fixture = Fixture::with_days(1, 20);
    assert!(RecordDirectory::new(fixture.directory()).check().is_ok());

    let (path, bytes) = fixture.files().remove(0);
    let newer = String::from_utf8(bytes).unwrap().replacen("\"format\":1", "\"format\":2", 1) + "{ truncated";
    fs::write(&path, &newer).unwrap();

    let expected = format!(
        "can't read the report history file {}: it uses format 2, but this version only supports up to 1. Fix: upgrade to a newer version",
        path.display()
    );
    let check = |error: RecordError| assert_eq!(error.to_string(), expected);
    check(RecordDirectory::new(fixture.directory()).check().unwrap_err());
    check(Record::open(&fixture.directory()).unwrap_err());
    check(fixture.report(2, 20).unwrap_err());
    assert_eq!(fs::read_to_string(&path).unwrap(), newer);
}

#[test]
#[cfg(target_os = "linux")]
fn history_is_written_on_a_file_system_without_locks() {
    use telemetry_testkit::{Rerun, skip_unless};

    if Rerun::is_child() {
        return assert_eq!(Fixture::with_days(1, 20).kinds(), ["begin", "report"]);
    }

    skip_unless!(Strace);
    let output = Rerun::wrapped(&["/usr/bin/strace", "-f", "--trace=flock", "--inject=flock:error=ENOLCK"]).run();
    assert!(output.stderr.contains("ENOLCK"), "{}", output.stderr);
}
