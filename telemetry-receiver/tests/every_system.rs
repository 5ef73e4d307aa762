//! Cross-platform tests of the binary, on the real clock. They cover how each OS opens, locks and replaces files.
//!
//! The tests in `receiver` cover much more, but they need Linux.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use telemetry_testkit::{Receiver, http, required_variables, succeed};

const PROGRAM: &str = env!("CARGO_BIN_EXE_telemetry-receiver");

#[test]
fn a_stored_report_survives_a_kill() {
    let directory = tempfile::tempdir().unwrap();
    post_report(&serve(command(directory.path())), "26.1.0");

    let restarted = serve(command(directory.path()));
    let dashboard = restarted.dashboard_address();

    assert_eq!(stored_versions(directory.path()), ["26.1.0"]);
    assert_eq!(http::get(&dashboard, "/").status, 200);
}

#[test]
fn restore_succeeds_only_after_the_receiver_stops() {
    let directory = tempfile::tempdir().unwrap();
    let receiver = serve(command(directory.path()));
    post_report(&receiver, "26.1.0");
    succeed(command(directory.path()).args(["backup", "backup.sqlite"]));
    post_report(&receiver, "26.2.0");

    let rejected = command(directory.path()).args(["restore", "backup.sqlite"]).output().unwrap();
    let message = String::from_utf8(rejected.stderr).unwrap();
    assert!(message.contains("the receiver is running. Fix: stop it first"), "{message}");
    assert_eq!(message.contains("systemctl"), cfg!(target_os = "linux"), "{message}");

    drop(receiver);
    succeed(command(directory.path()).args(["restore", "backup.sqlite"]));
    assert_eq!(stored_versions(directory.path()), ["26.1.0"]);
}

#[test]
#[cfg(windows)]
fn restore_advises_closing_a_program_that_has_the_database_open() {
    use std::os::windows::fs::OpenOptionsExt;

    /// `FILE_SHARE_READ | FILE_SHARE_WRITE`, but not `FILE_SHARE_DELETE`, as a backup tool might open the file.
    const SHARE_MODE: u32 = 0x3;

    let directory = tempfile::tempdir().unwrap();
    post_report(&serve(command(directory.path())), "26.1.0");
    succeed(command(directory.path()).args(["backup", "backup.sqlite"]));
    let database = directory.path().join("telemetry.sqlite");
    let _open = File::options().read(true).share_mode(SHARE_MODE).open(database).unwrap();

    let rejected = command(directory.path()).args(["restore", "backup.sqlite"]).output().unwrap();

    let message = String::from_utf8(rejected.stderr).unwrap();
    assert!(message.contains("Fix: close any program that has the file open"), "{message}");
    assert!(!directory.path().join("telemetry.sqlite.replaced").exists());
}

#[test]
fn import_advises_the_log_directory_of_this_system() {
    let directory = tempfile::tempdir().unwrap();

    let rejected = command(directory.path()).args(["import", "--node-log", "missing"]).output().unwrap();

    let message = String::from_utf8(rejected.stderr).unwrap();
    let advice = if cfg!(windows) { "without wildcards or a final backslash" } else { "/var/log/kurrentdb" };
    assert!(message.contains(advice), "{message}");
}

#[test]
fn import_reads_an_agent_export_from_stdin() {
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

/// The main thread's stack is only 1 MiB on Windows. A debug build uses more stack than a release build.
#[test]
#[cfg(unix)]
fn receiver_runs_with_a_256_kib_stack() {
    let directory = tempfile::tempdir().unwrap();
    let with_small_stack = || command_with_ulimit("-s 256", directory.path());

    post_report(&serve(with_small_stack()), "26.1.0");

    assert!(succeed(with_small_stack().arg("export")).contains("26.1.0"));
    succeed(with_small_stack().arg("verify"));
}

/// macOS shells have a soft limit of 256 open files. The receiver can raise a soft limit, but not a hard one.
#[test]
#[cfg(unix)]
fn idle_connections_do_not_exhaust_a_low_open_file_limit() {
    telemetry_testkit::allow_many_open_files();

    for (limit, has_warning) in [("-S -n 256", false), ("-n 256", true)] {
        let directory = tempfile::tempdir().unwrap();
        let receiver = serve(command_with_ulimit(limit, directory.path()));
        let reports = receiver.endpoint_address();
        let log = receiver.log().unwrap();

        let _idle = [(); 260].map(|()| std::net::TcpStream::connect(&reports).unwrap());
        post_report(&receiver, "26.1.0");

        let warning = "to 64 concurrent connections: the open file limit is 256";
        assert_eq!(log.contains(warning), has_warning, "{log}");
    }
}

/// On Windows, locking a file stops other processes from reading it.
#[test]
fn key_file_stays_readable_during_a_restore() {
    let directory = tempfile::tempdir().unwrap();
    post_report(&serve(command(directory.path())), "26.1.0");
    succeed(command(directory.path()).args(["backup", "backup.sqlite"]));
    let backup = fs::read(directory.path().join("backup.sqlite")).unwrap();

    // This overfills the pipe buffer, so once the write returns, `restore` holds its locks and is waiting for input.
    let mut restore = command(directory.path()).args(["restore", "-"]).stdin(Stdio::piped()).spawn().unwrap();
    restore.stdin.as_mut().unwrap().write_all(&[backup, vec![0; 1024 * 1024]].concat()).unwrap();

    let key = fs::read(directory.path().join("telemetry.key"));
    restore.kill().unwrap();
    restore.wait().unwrap();
    assert!(!key.unwrap().is_empty());
}

#[test]
fn harness_reports_an_early_exit_with_the_log() {
    let directory = tempfile::tempdir().unwrap();

    let result = Receiver::start_with(command(directory.path()), PROGRAM.as_ref(), &["--catalogue", "missing.json"]);

    let message = result.unwrap_err().to_string();
    assert!(message.starts_with("the receiver exited during startup"), "{message}");
    assert!(message.contains("missing.json"), "{message}");
}

fn serve(command: Command) -> Receiver {
    Receiver::start_with(command, PROGRAM.as_ref(), &[]).unwrap()
}

#[track_caller]
fn post_report(receiver: &Receiver, version: &str) {
    let reports = receiver.endpoint_address();
    let request = http::report_request(&[], &format!(r#"{{"version": "{version}"}}"#));
    assert_eq!(http::send(&reports, request.as_bytes()).unwrap().status, 202);
}

fn stored_versions(directory: &Path) -> Vec<String> {
    let export = succeed(command(directory).arg("export"));
    let version_in = |line: &str| {
        let line: serde_json::Value = serde_json::from_str(line).unwrap();
        line["version"].as_str().unwrap().to_owned()
    };
    export.lines().map(version_in).collect()
}

/// Builds a receiver command that uses the database in `directory` and doesn't inherit the test's environment.
fn command(directory: &Path) -> Command {
    isolated(Command::new(PROGRAM), directory)
}

/// Like [`command`], but with a `ulimit` setting such as `-s 256`.
#[cfg(unix)]
fn command_with_ulimit(limit: &str, directory: &Path) -> Command {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &format!(r#"ulimit {limit} && exec "$0" "$@""#), PROGRAM]);
    isolated(shell, directory)
}

fn isolated(mut command: Command, directory: &Path) -> Command {
    command.current_dir(directory).env_clear().envs(required_variables());
    command
}
