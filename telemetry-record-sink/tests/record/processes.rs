//! Concurrent writers, killed writers and resource limits. Each test reruns itself in a child process.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::thread::{self, sleep};
use std::time::Duration;
use std::{env, fs};

use telemetry_core::testing::{PRODUCT, deliver};
use telemetry_core::{DeliverError, Receipt, Telemetry};
use telemetry_record_sink::{Record, RecordDirectory, RecordSink, Sha256};
use telemetry_testkit::Rerun;

/// The environment variable that passes the history directory to a child process.
const DIRECTORY: &str = "TELEMETRY_TEST_DIRECTORY";

/// Returns the directory that the parent has passed, or `None` in the parent.
fn child_directory() -> Option<PathBuf> {
    Rerun::is_child().then(|| env::var_os(DIRECTORY).unwrap().into())
}

/// Records a sample report.
fn record(directory: &Path) -> Result<Receipt, DeliverError> {
    deliver::<RecordSink>(Telemetry::builder(PRODUCT).setting(RecordDirectory::new(directory)))
}

/// Verifies the history and returns its line count.
#[track_caller]
fn check(directory: &Path) -> usize {
    let record = Record::open(directory).unwrap();
    assert_eq!(record.verify(), []);
    record.events().count()
}

#[test]
#[cfg(unix)]
fn files_are_owner_only_regardless_of_umask() {
    use std::os::unix::fs::PermissionsExt;

    if let Some(directory) = child_directory() {
        return drop(record(&directory).unwrap());
    }

    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path().join("telemetry/record");
    Rerun::after("umask 000").variable(DIRECTORY, &directory).run();

    for entry in fs::read_dir(&directory).unwrap().map(Result::unwrap) {
        assert_eq!(entry.metadata().unwrap().permissions().mode() & 0o7777, 0o600, "{entry:?}");
    }
    assert_eq!(fs::metadata(&directory).unwrap().permissions().mode() & 0o077, 0);
}

#[test]
fn concurrent_processes_keep_the_hash_chain_intact() {
    const LINES: usize = 50;
    let record = |directory: &Path| {
        for _ in 0..LINES {
            record(directory).unwrap();
        }
    };

    if let Some(directory) = child_directory() {
        return record(&directory);
    }

    let temp = tempfile::tempdir().unwrap();
    thread::scope(|scope| {
        for _ in 0..3 {
            let rerun = Rerun::this_test().variable(DIRECTORY, temp.path());
            scope.spawn(|| rerun.run());
        }
        record(temp.path());
    });
    assert_eq!(check(temp.path()), 1 + 4 * LINES);

    fs::remove_file(temp.path().join("lock")).unwrap();
    record(temp.path());
    assert_eq!(check(temp.path()), 1 + 5 * LINES);
}

#[test]
#[cfg(unix)]
fn full_disk_leaves_no_partial_line() {
    if let Some(directory) = child_directory() {
        let recorded = std::iter::from_fn(|| record(&directory).ok()).take(100).count();
        assert!((1..100).contains(&recorded), "{recorded}");
        std::assert_matches!(record(&directory), Err(DeliverError::Unreachable(_)));
        return;
    }

    let temp = tempfile::tempdir().unwrap();
    // Limit files to 4 KiB, so that a write fails mid-line, as on a full disk.
    Rerun::after("trap '' XFSZ; ulimit -f 8").variable(DIRECTORY, temp.path()).run();

    let lines = check(temp.path());
    record(temp.path()).unwrap();
    assert_eq!(check(temp.path()), lines + 1);
}

/// `cargo xtask release` raises the number of kills through `TELEMETRY_TEST_KILLS`.
#[test]
fn no_recorded_line_is_lost_after_a_kill() {
    if let Some(directory) = child_directory() {
        record_forever(&directory);
    }

    let kills = env::var_os("TELEMETRY_TEST_KILLS").map_or(25, |kills| kills.to_str().unwrap().parse().unwrap());
    let mut temp = tempfile::tempdir().unwrap();

    for kill in 0..kills {
        if kill % 25 == 0 {
            temp = tempfile::tempdir().unwrap();
        }
        let mut child = Rerun::this_test().variable(DIRECTORY, temp.path()).start();

        let hash = |line: String| line.rsplit_once("taken ")?.1.strip_suffix('.')?.parse::<Sha256>().ok();
        let first = child.lines().find_map(hash).unwrap();

        // Vary the delay, so that kills land in every phase of a write.
        sleep(Duration::from_micros(kill * 7_919 % 2_500));
        child.kill();

        // The next write removes any partial line left by the kill.
        record(temp.path()).unwrap();
        check(temp.path());
        let opened = Record::open(temp.path()).unwrap();
        let recorded: HashSet<_> = opened.events().map(|event| event.hash()).collect();
        for confirmed in [first].into_iter().chain(child.lines().filter_map(hash)) {
            assert!(recorded.contains(&confirmed), "kill {kill} lost a line");
        }
    }
}

/// Records reports until the process is killed, and prints the hash of each line.
fn record_forever(directory: &Path) -> ! {
    loop {
        let hash = record(directory).unwrap().sha256_hex().unwrap();
        println!("taken {hash}.");
    }
}
