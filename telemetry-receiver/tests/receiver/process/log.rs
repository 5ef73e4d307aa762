//! The receiver's log: in the journal, on a terminal, and when nobody reads it.

use std::fs;
use std::io::{BufRead, BufReader, Lines, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio};

use rustix::fs::fstat;
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use telemetry_testkit::{Running, http, skip_unless, succeed};

use crate::support::{self, PROGRAM, report};

const SERVE: [&str; 5] = ["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"];

/// An environment variable that causes a warning.
const MISSPELLED: &str = "TELEMETRY_RECEIVER_RETENSION";

/// A receiver whose standard error is a socket, as under systemd.
struct Service {
    process: Running,
    /// The end of the socket that the receiver writes to.
    stderr: UnixStream,
    lines: Lines<BufReader<UnixStream>>,
    _directory: tempfile::TempDir,
}

impl Service {
    fn start(configure: impl FnOnce(&mut Command)) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let (journal, stderr) = UnixStream::pair().unwrap();
        let socket = fstat(&stderr).unwrap();

        let mut command = support::command(directory.path(), directory.path(), &[]);
        command.args(SERVE).stderr(OwnedFd::from(stderr.try_clone().unwrap()));
        command.env("JOURNAL_STREAM", format!("{}:{}", socket.st_dev, socket.st_ino));
        configure(&mut command);

        let process = Running(command.spawn().unwrap());
        Self { process, stderr, lines: BufReader::new(journal).lines(), _directory: directory }
    }

    /// Reads the log up to the next line that contains `text`, and returns that line.
    fn line_with(&mut self, text: &str) -> String {
        self.lines.by_ref().map(Result::unwrap).find(|line| line.contains(text)).unwrap()
    }

    /// Fills the socket's buffer, so that the receiver's next write blocks.
    fn stall_log(&mut self) {
        self.stderr.set_nonblocking(true).unwrap();
        while self.stderr.write(b"\n").is_ok() {}
        self.stderr.set_nonblocking(false).unwrap();
    }
}

#[test]
fn journal_gets_priorities_instead_of_timestamps() {
    let mut service = Service::start(|command| _ = command.env(MISSPELLED, "1d"));
    assert!(service.line_with(MISSPELLED).starts_with("<4> WARN "));
    assert!(service.line_with("Accepting reports").starts_with("<6> INFO "));

    // With its clock in 1970, the receiver logs an error and keeps running.
    let mut service = Service::start(|command| {
        fs::write(command.get_current_dir().unwrap().join("clock"), "0").unwrap();
    });
    assert!(service.line_with("Rejecting all reports").starts_with("<3>ERROR "));
}

#[test]
fn journal_files_a_failed_start_as_an_error() {
    for (option, value) in [("--retention", "never"), ("--catalogue", "missing.json")] {
        let mut service = Service::start(|command| _ = command.args([option, value]));

        assert!(service.line_with(value).starts_with("<3>telemetry-receiver: "), "{option}");
    }
}

/// A service's child processes inherit the variable, even if their standard error goes elsewhere.
#[test]
fn other_streams_than_the_journal_keep_their_timestamps() {
    let mut service = Service::start(|command| _ = command.env("JOURNAL_STREAM", "1:1"));

    assert!(service.line_with("Accepting reports").starts_with("2026-12-22T12:00:00"));
}

/// A full disk makes the very task that stores reports log two lines.
#[test]
fn reports_are_stored_while_the_log_is_stalled() {
    let mut service = Service::start(|_| {});
    let address = service.line_with("Accepting reports").split('/').nth(2).unwrap().to_owned();
    let request = http::report_request(&[], &report(1, 1, "26.1.0").to_string());
    let post = || http::send(&address, request.as_bytes()).unwrap().status;
    let pid = Pid::from_child(&service.process.0);
    let limit_files = |size| prlimit(Some(pid), Resource::Fsize, Rlimit { current: size, maximum: None }).unwrap();
    service.line_with("Serving the dashboard");

    service.stall_log();
    limit_files(Some(0));
    assert_eq!(post(), 503);
    limit_files(None);

    assert_eq!(post(), 202);
    service.line_with("Can't store reports");
    service.line_with("Resumed storing reports");
}

#[test]
fn no_color_turns_colours_off() {
    skip_unless!(Script);
    let has_colours = |no_color: &str| {
        let mut script = Command::new("/usr/bin/script");
        script.args(["--quiet", "--return", "--command", &format!("'{PROGRAM}' key -"), "/dev/null"]);
        script.env(MISSPELLED, "1d").env("NO_COLOR", no_color).stdin(Stdio::null());
        succeed(&mut script).contains('\x1b')
    };

    assert!(has_colours(""));
    assert!(!has_colours("1"));
}
