//! Waits for a condition in another process.

use std::thread::sleep;
use std::time::{Duration, Instant};

/// Long enough for a debug build on a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_mins(2);

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Polls `condition` until it is true. On a timeout, panics with the caller's location.
#[track_caller]
pub fn wait_until(mut condition: impl FnMut() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(start.elapsed() < TIMEOUT, "the condition is still false after {TIMEOUT:?}");
        sleep(POLL_INTERVAL);
    }
}
