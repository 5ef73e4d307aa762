//! Runs a test's server in a child process, for tests that change process-wide state such as the logger.

use std::env;
use std::path::PathBuf;
use std::time::Duration;

use telemetry_testkit::{Rerun, RerunOutput};
use usage_telemetry::{Product, Setup, Telemetry};

/// The environment variable that passes an empty directory to the child process.
const DIRECTORY: &str = "TELEMETRY_TEST_DIRECTORY";

pub(crate) const TIMEOUT: Duration = Duration::from_mins(1);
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
    /// Runs the child with an empty directory of its own.
    pub(crate) fn capture(rerun: Rerun) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let RerunOutput { stdout, stderr } = rerun.variable(DIRECTORY, directory.path()).run();
        Self { log: stdout, stderr }
    }
}

/// Reruns the current test in a child process and returns its output. In the child, runs `server` and returns `None`.
pub(crate) fn in_child(server: impl FnOnce()) -> Option<ChildOutput> {
    if Rerun::is_child() {
        server();
        return None;
    }

    Some(ChildOutput::capture(Rerun::this_test()))
}

pub(crate) fn child_directory() -> PathBuf {
    env::var_os(DIRECTORY).unwrap().into()
}
