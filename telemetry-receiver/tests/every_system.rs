//! The real program on every system, with the real clock: what depends on how a system opens, locks and replaces files.
//!
//! The tests in `receiver` cover much more, but they need Linux.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, ChildStderr, Command, Stdio};
use std::time::Duration;

use telemetry_testkit::required_variables;

const PROGRAM: &str = env!("CARGO_BIN_EXE_telemetry-receiver");

#[test]
fn a_stored_report_survives_a_kill() {
    let directory = tempfile::tempdir().unwrap();
    Receiver::start(directory.path()).post_report("26.1.0");

    let restarted = Receiver::start(directory.path());

    assert_eq!(stored_versions(directory.path()), ["26.1.0"]);
    assert_eq!(status_of(&restarted.dashboard, "GET / HTTP/1.1", ""), 200);
}

#[test]
fn a_backup_is_restored_but_not_under_a_running_receiver() {
    let directory = tempfile::tempdir().unwrap();
    let receiver = Receiver::start(directory.path());
    receiver.post_report("26.1.0");
    succeed(command(directory.path()).args(["backup", "backup.sqlite"]));
    receiver.post_report("26.2.0");

    let refused = command(directory.path()).args(["restore", "backup.sqlite"]).output().unwrap();
    let message = String::from_utf8(refused.stderr).unwrap();
    assert!(message.contains("the receiver is running. Fix: stop it first"), "{message}");
    assert_eq!(message.contains("systemctl"), cfg!(target_os = "linux"), "{message}");

    drop(receiver);
    succeed(command(directory.path()).args(["restore", "backup.sqlite"]));
    assert_eq!(stored_versions(directory.path()), ["26.1.0"]);
}

#[test]
fn an_export_of_the_agent_is_imported_from_standard_input() {
    let directory = tempfile::tempdir().unwrap();
    let line = serde_json::json!({
        "consent": true,
        "idempotencyKey": "00000000-0000-0000-0000-000000000001",
        "text": r#"{"version": "26.1.0"}"#,
        "time": jiff::Timestamp::now().to_string(),
    });
    let export = directory.path().join("export.jsonl");
    fs::write(&export, format!("{line}\n")).unwrap();

    succeed(command(directory.path()).args(["import", "-"]).stdin(File::open(export).unwrap()));

    assert_eq!(stored_versions(directory.path()), ["26.1.0"]);
}

/// The main thread has 1 MiB on Windows. A debug build needs more of its stack than a release build.
#[test]
#[cfg(unix)]
fn a_small_stack_is_enough() {
    let directory = tempfile::tempdir().unwrap();
    let with_small_stack = || limited("-s 256", directory.path());

    Receiver::run(with_small_stack()).post_report("26.1.0");

    assert!(succeed(with_small_stack().arg("export")).contains("26.1.0"));
    succeed(with_small_stack().arg("verify"));
}

/// A shell on macOS has a soft limit of 256 files, which the receiver can raise. It has to live with a hard one.
#[test]
#[cfg(unix)]
fn idle_connections_do_not_use_up_few_open_files() {
    telemetry_testkit::allow_many_open_files();

    for (limit, has_warning) in [("-S -n 256", false), ("-n 256", true)] {
        let directory = tempfile::tempdir().unwrap();
        let receiver = Receiver::run(limited(limit, directory.path()));

        let _idle = [(); 260].map(|()| TcpStream::connect(&receiver.reports).unwrap());
        receiver.post_report("26.1.0");

        let warning = "to 64 concurrent connections: the open file limit is 256";
        assert_eq!(receiver.start_log.contains(warning), has_warning, "{}", receiver.start_log);
    }
}

/// Windows lets nobody else read a file that is locked.
#[test]
fn the_key_can_be_read_during_a_restore() {
    let directory = tempfile::tempdir().unwrap();
    Receiver::start(directory.path()).post_report("26.1.0");
    succeed(command(directory.path()).args(["backup", "backup.sqlite"]));
    let backup = fs::read(directory.path().join("backup.sqlite")).unwrap();

    // No pipe holds this much, so `restore` has taken its locks when the write ends. It then waits for more.
    let mut restore = command(directory.path()).args(["restore", "-"]).stdin(Stdio::piped()).spawn().unwrap();
    restore.stdin.as_mut().unwrap().write_all(&[backup, vec![0; 1024 * 1024]].concat()).unwrap();

    let key = fs::read(directory.path().join("telemetry.key"));
    restore.kill().unwrap();
    restore.wait().unwrap();
    assert!(!key.unwrap().is_empty());
}

/// A running receiver. Dropping it kills the process.
struct Receiver {
    process: Child,
    /// Stays open, so that the receiver can go on writing its log.
    _log: BufReader<ChildStderr>,
    /// The log until the receiver took reports.
    #[cfg_attr(not(unix), expect(dead_code, reason = "only the test of open files reads it"))]
    start_log: String,
    /// Such as `127.0.0.1:8480`.
    reports: String,
    dashboard: String,
}

impl Receiver {
    fn start(directory: &Path) -> Self {
        Self::run(command(directory))
    }

    fn run(mut serve: Command) -> Self {
        serve.args(["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"]);
        let mut process = serve.stderr(Stdio::piped()).spawn().unwrap();

        let mut log = BufReader::new(process.stderr.take().unwrap());
        let mut start_log = String::new();
        while !start_log.contains("Serving the dashboard at") {
            assert_ne!(log.read_line(&mut start_log).unwrap(), 0, "the receiver has ended: {start_log}");
        }

        let reports = address_after("Accepting reports at http://", &start_log);
        let dashboard = address_after("Serving the dashboard at http://", &start_log);
        Self { process, _log: log, start_log, reports, dashboard }
    }

    #[track_caller]
    fn post_report(&self, version: &str) {
        let report = format!(r#"{{"version": "{version}"}}"#);
        assert_eq!(status_of(&self.reports, "POST /v1/reports HTTP/1.1", &report), 202);
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Returns the host and port that follow this text in a log.
fn address_after(text: &str, log: &str) -> String {
    let (_, url) = log.split_once(text).unwrap();
    url.split(['/', '\n']).next().unwrap().to_owned()
}

/// Sends a request, and returns the status of the response.
fn status_of(address: &str, request_line: &str, body: &str) -> u16 {
    let headers = format!("Host: {address}\r\nConnection: close\r\nContent-Length: {}\r\n", body.len());
    let mut connection = TcpStream::connect(address).unwrap();
    connection.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    connection.write_all(format!("{request_line}\r\n{headers}\r\n{body}").as_bytes()).unwrap();

    let mut response = String::new();
    connection.read_to_string(&mut response).unwrap();
    response.split(' ').nth(1).unwrap().parse().unwrap()
}

/// The version in each report of the database in this directory.
fn stored_versions(directory: &Path) -> Vec<String> {
    let export = succeed(command(directory).arg("export"));
    let version_in = |line: &str| {
        let line: serde_json::Value = serde_json::from_str(line).unwrap();
        line["version"].as_str().unwrap().to_owned()
    };
    export.lines().map(version_in).collect()
}

/// The program, with the database in this directory and without the variables of the test.
fn command(directory: &Path) -> Command {
    isolated(Command::new(PROGRAM), directory)
}

/// The same as [`command`], under a limit of `ulimit` such as `-s 256`.
#[cfg(unix)]
fn limited(limit: &str, directory: &Path) -> Command {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &format!(r#"ulimit {limit} && exec "$0" "$@""#), PROGRAM]);
    isolated(shell, directory)
}

fn isolated(mut command: Command, directory: &Path) -> Command {
    command.current_dir(directory).env_clear().envs(required_variables());
    // Otherwise, commands would prefer the database of an installed service.
    command.env("TELEMETRY_RECEIVER_DATABASE", "telemetry.sqlite");
    command
}

/// Runs a command, and returns what it prints.
#[track_caller]
fn succeed(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}
