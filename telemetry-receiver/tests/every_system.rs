//! The real program on every system, with the real clock: what depends on how a system opens, locks and replaces files.
//!
//! The tests in `receiver` cover much more, but they need Linux.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, ChildStderr, Command, Stdio};

use telemetry_testkit::required_variables;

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
    assert!(message.contains("the receiver is running: stop it first"), "{message}");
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

/// A running receiver. Dropping it kills the process.
struct Receiver {
    process: Child,
    /// Stays open, so that the receiver can go on writing its log.
    _log: BufReader<ChildStderr>,
    /// Such as `127.0.0.1:8480`.
    reports: String,
    dashboard: String,
}

impl Receiver {
    fn start(directory: &Path) -> Self {
        let mut serve = command(directory);
        serve.args(["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"]);
        let mut process = serve.stderr(Stdio::piped()).spawn().unwrap();

        let mut log = BufReader::new(process.stderr.take().unwrap());
        let reports = read_address(&mut log, "Taking reports at http://");
        let dashboard = read_address(&mut log, "The dashboard is at http://");
        Self { process, _log: log, reports, dashboard }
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

/// Reads the log until a line has this text, and returns the host and port that follow it.
fn read_address(log: &mut impl BufRead, before: &str) -> String {
    let line = log.lines().map(Result::unwrap).find(|line| line.contains(before)).unwrap();
    let (_, url) = line.split_once(before).unwrap();
    url.split('/').next().unwrap().to_owned()
}

/// Sends a request, and returns the status of the response.
fn status_of(address: &str, request_line: &str, body: &str) -> u16 {
    let headers = format!("Host: {address}\r\nConnection: close\r\nContent-Length: {}\r\n", body.len());
    let mut connection = TcpStream::connect(address).unwrap();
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
    let mut command = Command::new(env!("CARGO_BIN_EXE_telemetry-receiver"));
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
