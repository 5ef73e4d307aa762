//! Concurrent writers, killed writers and resource limits. Each test reruns itself in a child process.

use std::collections::HashSet;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::{self, sleep};
use std::time::Duration;
use std::{env, fs};

use telemetry_core::testing::{PRODUCT, deliver};
use telemetry_core::{DeliverError, Receipt, Telemetry};
use telemetry_record_sink::{Record, RecordDirectory, RecordSink, Sha256};

/// The environment variable that marks a child process and passes it the history directory.
const CHILD: &str = "TELEMETRY_RECORD_TEST_DIRECTORY";

enum Role {
    /// The original test process, with the command that reruns the test as a child.
    Parent(Command),
    /// The child process, with the history directory to write to.
    Child(PathBuf),
}

/// Returns whether this process is the parent or the child. `setup` holds shell commands to run before the child.
fn role(setup: &str, directory: &Path) -> Role {
    if let Some(directory) = env::var_os(CHILD) {
        return Role::Child(directory.into());
    }

    // The test harness names each thread after its test.
    let test = thread::current().name().unwrap().to_owned();
    let program = env::current_exe().unwrap();
    let mut command = if setup.is_empty() {
        Command::new(program)
    } else {
        let mut shell = Command::new("sh");
        shell.arg("-c").arg(format!("{setup} exec \"$0\" \"$@\"")).arg(program);
        shell
    };
    command.args(["--exact", &test, "--test-threads=1", "--nocapture"]).env(CHILD, directory).stdout(Stdio::piped());
    Role::Parent(command)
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

    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path().join("telemetry/record");
    match role("umask 000;", &directory) {
        Role::Child(directory) => return drop(record(&directory).unwrap()),
        Role::Parent(mut child) => assert!(child.status().unwrap().success()),
    }

    for entry in fs::read_dir(&directory).unwrap().map(Result::unwrap) {
        assert_eq!(entry.metadata().unwrap().permissions().mode() & 0o7777, 0o600, "{entry:?}");
    }
    assert_eq!(fs::metadata(&directory).unwrap().permissions().mode() & 0o077, 0);
}

#[test]
fn concurrent_processes_keep_the_hash_chain_intact() {
    const LINES: usize = 50;
    let temp = tempfile::tempdir().unwrap();
    let record = |directory: &Path| {
        for _ in 0..LINES {
            record(directory).unwrap();
        }
    };

    let mut children = match role("", temp.path()) {
        Role::Child(directory) => return record(&directory),
        Role::Parent(mut child) => [(); 3].map(|()| child.spawn().unwrap()),
    };
    record(temp.path());
    assert!(children.iter_mut().all(|child| child.wait().unwrap().success()));
    assert_eq!(check(temp.path()), 1 + 4 * LINES);

    fs::remove_file(temp.path().join("lock")).unwrap();
    record(temp.path());
    assert_eq!(check(temp.path()), 1 + 5 * LINES);
}

#[test]
#[cfg(unix)]
fn full_disk_leaves_no_partial_line() {
    let temp = tempfile::tempdir().unwrap();
    // Limit files to 4 KiB, so that a write fails mid-line, as on a full disk.
    match role("trap '' XFSZ; ulimit -f 8;", temp.path()) {
        Role::Child(directory) => {
            let recorded = std::iter::from_fn(|| record(&directory).ok()).take(100).count();
            assert!((1..100).contains(&recorded), "{recorded}");
            assert!(matches!(record(&directory), Err(DeliverError::Unreachable(_))));
            return;
        }
        Role::Parent(mut child) => assert!(child.status().unwrap().success()),
    }

    let lines = check(temp.path());
    record(temp.path()).unwrap();
    assert_eq!(check(temp.path()), lines + 1);
}

/// `cargo xtask release` raises the number of kills through `TELEMETRY_TEST_KILLS`.
#[test]
fn no_recorded_line_is_lost_after_a_kill() {
    let kills = env::var_os("TELEMETRY_TEST_KILLS").map_or(25, |kills| kills.to_str().unwrap().parse().unwrap());
    let mut temp = tempfile::tempdir().unwrap();

    for kill in 0..kills {
        if kill % 25 == 0 {
            temp = tempfile::tempdir().unwrap();
        }
        let mut child = match role("", temp.path()) {
            Role::Child(directory) => record_forever(&directory),
            Role::Parent(mut child) => child.spawn().unwrap(),
        };

        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok);
        let hash = |line: String| line.rsplit_once("taken ")?.1.strip_suffix('.')?.parse::<Sha256>().ok();
        let first = lines.by_ref().find_map(hash).unwrap();

        // Vary the delay, so that kills land in every phase of a write.
        sleep(Duration::from_micros(kill * 7_919 % 2_500));
        child.kill().unwrap();
        child.wait().unwrap();

        // The next write removes any partial line left by the kill.
        record(temp.path()).unwrap();
        check(temp.path());
        let opened = Record::open(temp.path()).unwrap();
        let recorded: HashSet<_> = opened.events().map(|event| event.hash()).collect();
        for confirmed in [first].into_iter().chain(lines.filter_map(hash)) {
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
