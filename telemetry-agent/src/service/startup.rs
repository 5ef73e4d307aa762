//! Waits for a service that has only just been started.
//!
//! `systemctl restart` returns as soon as the program has been executed. The state directory then still describes the
//! previous agent, and the new one may be about to reject its options.

use std::path::Path;
use std::thread;
use std::time::Duration;

use super::process;
use super::unit::Unit;

/// The process age after which commands stop waiting. The agent needs milliseconds, but a wrapper may take longer.
const MAX_STARTUP_TIME: Duration = Duration::from_secs(5);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Returns whether a state directory has a status from the process with this ID.
pub(crate) type HasStatus = fn(&Path, &str) -> bool;

/// Waits until the service's process has written its status or exited. Returns `true` if it had only just started.
pub(super) fn wait(unit: &Unit, state_dir: &Path, has_status: HasStatus) -> bool {
    let is_young = || process::age(unit).is_some_and(|age| age < MAX_STARTUP_TIME);
    if !is_young() {
        return false;
    }

    while is_young() && !has_status(state_dir, unit.process_id()) {
        thread::sleep(POLL_INTERVAL);
    }
    true
}
