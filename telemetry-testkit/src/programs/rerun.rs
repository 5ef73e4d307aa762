//! Tests that run themselves again in a child process, to change process-wide state such as limits or the logger.
#![allow(clippy::unwrap_used, reason = "a panic fails the calling test")]

use std::ffi::OsStr;
use std::io::{BufRead, BufReader, Write};
use std::process::{ChildStdout, Command, Stdio};
use std::{env, thread};

use crate::{Running, required_variables};

/// The environment variable that marks the child process.
const CHILD: &str = "TELEMETRY_TEST_RERUN";

/// A command that runs the current test again, with only the essential environment variables.
///
/// The test harness exits successfully if its filter matches no test, so a rerun also checks that the test ran.
#[derive(Debug)]
pub struct Rerun(Command);

/// What a rerun has printed.
#[derive(Debug)]
pub struct RerunOutput {
    /// The standard output, including the lines of the test harness.
    pub stdout: String,
    /// The standard error.
    pub stderr: String,
}

/// A rerun in progress. Dropping it kills the process.
#[derive(Debug)]
pub struct RunningRerun {
    process: Running,
    stdout: BufReader<ChildStdout>,
}

impl Rerun {
    /// Returns `true` in the child process.
    pub fn is_child() -> bool {
        env::var_os(CHILD).is_some()
    }

    /// Creates the command. Call it on the test's own thread, because the harness names that thread after the test.
    pub fn this_test() -> Self {
        Self::with(Command::new(env::current_exe().unwrap()))
    }

    /// Creates a command that first runs `setup`, such as `ulimit -n 32`, in the shell that then becomes the test.
    pub fn after(setup: &str) -> Self {
        Self::wrapped(&["sh", "-euc", &format!("{setup}\nexec \"$0\" \"$@\"")])
    }

    /// Creates a command that runs `wrapper`, followed by the test binary and its arguments.
    pub fn wrapped(wrapper: &[&str]) -> Self {
        let mut command = Command::new(wrapper[0]);
        command.args(&wrapper[1..]).arg(env::current_exe().unwrap());
        Self::with(command)
    }

    /// Sets an environment variable.
    pub fn variable(self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.variables([(name, value)])
    }

    /// Sets several environment variables.
    pub fn variables(mut self, variables: impl IntoIterator<Item = (impl AsRef<OsStr>, impl AsRef<OsStr>)>) -> Self {
        self.0.envs(variables);
        self
    }

    /// Redirects the standard error.
    pub fn stderr(mut self, stderr: impl Into<Stdio>) -> Self {
        self.0.stderr(stderr);
        self
    }

    /// Runs the test, which must pass.
    #[track_caller]
    pub fn run(mut self) -> RerunOutput {
        let output = self.0.output().unwrap();
        let stdout = String::from_utf8_lossy_owned(output.stdout);
        let stderr = String::from_utf8_lossy_owned(output.stderr);

        assert!(output.status.success(), "the rerun failed ({}):\n{stdout}{stderr}", output.status);
        assert!(stdout.contains("test result: ok. 1 passed;"), "the rerun ran no test:\n{stdout}{stderr}");
        RerunOutput { stdout, stderr }
    }

    /// Starts the test with pipes for its standard input and output, and waits until the harness has found it.
    #[track_caller]
    pub fn start(mut self) -> RunningRerun {
        let mut process = Running(self.0.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap());
        let stdout = BufReader::new(process.0.stdout.take().unwrap());
        let mut rerun = RunningRerun { process, stdout };

        assert!(rerun.lines().any(|line| line == "running 1 test"), "the rerun ran no test");
        rerun
    }

    fn with(mut command: Command) -> Self {
        // With `--quiet`, the harness doesn't print the test's name in front of the test's first line.
        command.args(["--exact", "--include-ignored", "--nocapture", "--quiet", "--test-threads=1"]);
        command.arg(thread::current().name().unwrap());
        command.env_clear().envs(required_variables()).env(CHILD, "1");
        Self(command)
    }
}

impl RunningRerun {
    /// Writes a line to the test's standard input.
    pub fn write_line(&mut self, line: &str) {
        writeln!(self.process.0.stdin.as_mut().unwrap(), "{line}").unwrap();
    }

    /// Returns the unread lines of the test's standard output.
    pub fn lines(&mut self) -> impl Iterator<Item = String> {
        (&mut self.stdout).lines().map_while(Result::ok)
    }

    /// Kills the process and waits for it. Its output remains readable.
    pub fn kill(&mut self) {
        self.process.0.kill().unwrap();
        self.process.0.wait().unwrap();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Calls `rerun` on a thread whose name matches no test, and returns its panic message.
    fn panic_without_a_matching_test(rerun: fn()) -> String {
        let thread = thread::Builder::new().name("no_such_test".to_owned()).spawn(rerun).unwrap();
        let panic = thread.join().unwrap_err();
        panic.downcast_ref::<&str>().map(ToString::to_string).or_else(|| panic.downcast_ref().cloned()).unwrap()
    }

    #[test]
    fn rerun_fails_if_no_test_matches() {
        let run = panic_without_a_matching_test(|| drop(Rerun::this_test().run()));
        let start = panic_without_a_matching_test(|| drop(Rerun::this_test().start()));

        assert!(run.starts_with("the rerun ran no test"), "{run}");
        assert_eq!(start, "the rerun ran no test");
    }

    #[test]
    #[should_panic = "the rerun failed"]
    fn rerun_fails_if_the_child_fails() {
        assert!(!Rerun::is_child());
        Rerun::this_test().run();
    }
}
