//! Waits for a service that has only just been started.
//!
//! `systemctl restart` returns as soon as the program has been executed. The state directory then still describes the
//! previous agent, and the new one may be about to reject its options.

use std::path::Path;
use std::thread;
use std::time::Duration;

use super::process;
use super::unit::Unit;
use crate::status;

/// The process age after which commands stop waiting. The agent needs milliseconds, but a wrapper may take longer.
const MAX_STARTUP_TIME: Duration = Duration::from_secs(5);

/// Waits until the service's process has written its status or exited. Returns `true` if it had only just started.
pub(super) fn wait(unit: &Unit, state_dir: &Path) -> bool {
    let is_young = || process::age(unit).is_some_and(|age| age < MAX_STARTUP_TIME);
    if !is_young() {
        return false;
    }

    while is_young() && !status::is_written_by(state_dir, unit.process_id()) {
        thread::sleep(status::POLL_INTERVAL);
    }
    true
}
