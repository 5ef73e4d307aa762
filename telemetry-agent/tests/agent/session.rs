//! Runs a session file's commands in a shell, and compares their output with the file. `UPDATE_EXPECT=1` updates it.
//!
//! A line that begins with `$ ` is a command. Indented lines are its output, with the exit code at the end if it is not 0.

use std::fmt::Display;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{fs, thread};

use expect_test::expect_file;
use regex_lite::Regex;
use rustix::process::{Pid, Signal, kill_process};
use telemetry_testkit::{ReservedPort, hiding_wrapper, isolating_variables, stopped_clock};
use tempfile::TempDir;

/// Shell helpers. `launch LOG COMMAND…` starts a background command with an empty log, and `await TEXT FILE` waits
/// until the file contains the text. `all_sections AGENT` lists the value for `--without` that leaves a report empty.
/// Background jobs are killed on exit.
const PRELUDE: &str = r#"
exec 2>&1
set -o pipefail
umask 022
trap 'kill -KILL $(jobs -p) 2> /dev/null' EXIT
launch() { : > "$1"; "${@:2}" 2> "$1" & }
await() { until grep -q "$1" $2; do sleep 0.05; done 2> /dev/null; }
all_sections() { "$1" fields --format json | grep -oP '"path": "\K\w+' | uniq | paste -sd,; }
"#;

/// The marker printed before each command's exit code.
const END: &str = "exit code: ";

/// The time limit for each command. A whole session can take much longer on a busy machine.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(100);

/// Patterns for text that varies between runs, each with its placeholder.
const REDACTIONS: [(&str, &str); 10] = [
    (r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME"),
    (r"agent\.\d{4}-\d\d-\d\d", "agent.DATE"),
    (r"\d{4}-\d\d\.jsonl", "MONTH.jsonl"),
    (r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b", "UUID"),
    (r"\b([0-9a-f]{64}|[0-9a-f]{16}|[0-9a-f]{12})\b", "HASH"),
    (r"\d+ +HASH", "SIZE  HASH"),
    (r"\b(process|user) \d+", "${1} ID"),
    (r"\b\d{10}\b", "SECONDS"),
    (r"\b(\d+)s ago", "SECONDS ago"),
    (r#"([a-z] |version=")0\.\d+\.\d+"#, "${1}VERSION"),
];

/// A shell in a temporary directory.
pub(crate) struct Session {
    directory: TempDir,
    variables: Vec<(&'static str, String)>,
    /// Refuses connections at the address in the variable `CLOSED`.
    _closed: ReservedPort,
}

impl Session {
    pub(crate) fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let closed = ReservedPort::new().unwrap();
        let address = closed.url().replace("http://", "");

        let session = Self { directory, variables: Vec::new(), _closed: closed };
        let path = session.path("").display().to_string();
        session.set("CLOSED", address).set("PWD", path.trim_end_matches('/'))
    }

    /// Sets an environment variable. Its value is replaced by `$NAME` in the output.
    pub(crate) fn set(mut self, name: &'static str, value: impl Display) -> Self {
        self.variables.push((name, value.to_string()));
        self
    }

    /// Freezes the clock in the month of the archived report histories, so that the date can't roll over mid-test.
    pub(crate) fn with_frozen_clock(mut self) -> Self {
        fs::write(self.path("clock"), "1797940800").unwrap();
        for (name, value) in stopped_clock(self.directory.path()).unwrap() {
            self = self.set(name, value.display());
        }
        self
    }

    /// Returns the path of a file in the shell's working directory.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Runs `sessions/NAME.txt`.
    #[track_caller]
    pub(crate) fn check(&self, name: &str) {
        let file = format!("{}/tests/agent/sessions/{name}.txt", env!("CARGO_MANIFEST_DIR"));
        let text = fs::read_to_string(&file).unwrap();
        let transcript = self.transcript(&text);

        expect_file![file].assert_eq(&transcript);
    }

    /// Runs a session's commands, and returns its text with their actual output.
    #[track_caller]
    fn transcript(&self, text: &str) -> String {
        let lines: Vec<_> = text.lines().filter(|line| !line.starts_with("  ")).collect();
        let all_output = self.run(lines.iter().filter_map(|line| line.strip_prefix("$ ")));

        let mut transcript = String::new();
        let mut unread = all_output.as_str();
        for line in lines {
            transcript += &format!("{line}\n");
            if !line.starts_with("$ ") {
                continue;
            }

            let Some((output, rest)) = unread.split_once(END) else {
                panic!("{line} did not end. Before it:\n{transcript}");
            };
            let (exit_code, rest) = rest.split_once('\n').unwrap();
            unread = rest;

            for line in output.lines().filter(|line| !line.is_empty()) {
                transcript += &format!("  {line}\n");
            }
            if exit_code != "0" {
                transcript += &format!("  [{exit_code}]\n");
            }
        }
        transcript
    }

    fn run<'a>(&self, commands: impl Iterator<Item = &'a str>) -> String {
        let script: String = commands.map(|command| format!("{command}\necho \"{END}$?\"\n")).collect();
        let programs = Path::new(env!("CARGO_BIN_EXE_telemetry-agent")).parent().unwrap();
        let path = format!("{}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", programs.display());

        // `timeout` has no limit of its own here. It forwards SIGTERM to the shell and all its children.
        let mut shell = Command::new("timeout");
        shell.args(["--kill-after=1", "0"]).args(hiding_wrapper());
        shell.args(["bash", "-c", &format!("{PRELUDE}{script}")]).current_dir(&self.directory);
        shell.env_clear().envs(self.variables.iter().map(|(name, value)| (name, value)));
        shell.envs(isolating_variables(path.as_ref()));

        let mut output = read_output(&mut shell);
        for password in ["s3cret", "changeit"] {
            assert!(!output.contains(password), "a password is shown: {output}");
        }

        for (name, value) in &self.variables {
            output = output.replace(value, &format!("${name}"));
        }
        for (pattern, replacement) in REDACTIONS {
            output = Regex::new(pattern).unwrap().replace_all(&output, replacement).into_owned();
        }
        output
    }
}

/// Runs the shell and returns its output. Stops the shell if a command exceeds [`COMMAND_TIMEOUT`].
fn read_output(shell: &mut Command) -> String {
    let mut shell = shell.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().unwrap();
    let pid = Pid::from_child(&shell);
    let (command_ended, ended_commands) = mpsc::channel();
    let watchdog = move || {
        loop {
            match ended_commands.recv_timeout(COMMAND_TIMEOUT) {
                Ok(()) => {}
                Err(RecvTimeoutError::Timeout) => kill_process(pid, Signal::TERM).unwrap(),
                Err(RecvTimeoutError::Disconnected) => break,
            }
        }
    };
    thread::Builder::new().spawn(watchdog).unwrap();

    let mut output = String::new();
    for line in BufReader::new(shell.stdout.take().unwrap()).split(b'\n') {
        let line = format!("{}\n", String::from_utf8_lossy(&line.unwrap()));
        if line.contains(END) {
            command_ended.send(()).unwrap();
        }
        output += &line;
    }

    shell.wait().unwrap();
    output
}
