//! Runs a test's server in a child process, for tests that change process-wide state such as the logger.

use std::path::PathBuf;
use std::process::{Command, Output};
use std::time::Duration;
use std::{env, thread};

use tempfile::TempDir;
use usage_telemetry::{Product, Setup, Telemetry};

/// The environment variable that marks a child process and passes it an empty directory.
const CHILD: &str = "TELEMETRY_TEST_CHILD";

pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);
pub(crate) const HOW_TO_OPT_OUT: &str = "You can opt out of sending telemetry by setting the ORBIT_TELEMETRY_OPTOUT ";

pub(crate) fn orbit() -> Setup {
    Setup::new(Product::new("Orbit", "Example Ltd", "https://orbit.example/telemetry"), "4.2.0")
}

/// Waits for a preview, which the engine returns only after logging the notice and the startup warnings.
pub(crate) fn wait_for_start(telemetry: &Telemetry) {
    telemetry.preview().wait(TIMEOUT).unwrap().unwrap();
}

#[derive(Debug)]
pub(crate) struct ChildOutput {
    pub(crate) log: String,
    pub(crate) stderr: String,
}

impl ChildOutput {
    pub(crate) fn capture(child: &mut Command) -> Self {
        let Output { status, stdout, stderr } = child.output().unwrap();
        let printed = Self { log: String::from_utf8(stdout).unwrap(), stderr: String::from_utf8(stderr).unwrap() };

        assert!(status.success(), "{printed:?}");
        assert!(printed.log.contains("1 passed"), "{printed:?}");
        printed
    }
}

/// Reruns the current test in a child process and returns its output. In the child, runs `server` and returns `None`.
pub(crate) fn in_child(server: impl FnOnce()) -> Option<ChildOutput> {
    if is_child() {
        server();
        return None;
    }

    let directory = tempfile::tempdir().unwrap();
    Some(ChildOutput::capture(&mut child(&directory)))
}

/// Builds the command that reruns the current test with a clean environment.
pub(crate) fn child(directory: &TempDir) -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["--exact", thread::current().name().unwrap(), "--nocapture"]);
    command.env_clear().envs(telemetry_testkit::required_variables()).env(CHILD, directory.path());
    command
}

pub(crate) fn is_child() -> bool {
    env::var_os(CHILD).is_some()
}

pub(crate) fn child_directory() -> PathBuf {
    env::var_os(CHILD).unwrap().into()
}
