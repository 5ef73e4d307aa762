//! Starts threads for the log and for calls that may never return.

use std::sync::mpsc;
use std::thread::Builder;
use std::time::Duration;

/// The stack size in bytes, regardless of `RUST_MIN_STACK`.
const STACK_SIZE: usize = 2 << 20;

pub(crate) fn thread() -> Builder {
    Builder::new().stack_size(STACK_SIZE)
}

/// Runs a call that may never return, such as a write to a disk that hangs. Returns `None` after the timeout.
///
/// If no thread can be started, the caller's own thread runs the call, without a timeout.
pub(crate) fn with_timeout<T: Send + 'static>(
    timeout: Duration,
    call: impl FnOnce() -> T + Clone + Send + 'static,
) -> Option<T> {
    let (sender, receiver) = mpsc::channel();
    // A failed `spawn` consumes the closure, so keep a copy.
    let call_here = call.clone();

    match thread().spawn(move || sender.send(call())) {
        Ok(_) => receiver.recv_timeout(timeout).ok(),
        Err(_) => Some(call_here()),
    }
}

/// Returns `true` if two more threads can be spawned: the engine's and the log's. Without both, nothing is logged.
pub(crate) fn are_available() -> bool {
    // The first thread starts the second, so that both exist at the same time.
    let start_second = || thread().spawn(|| ()).is_ok();
    thread().spawn(start_second).is_ok_and(|first| first.join().unwrap_or(false))
}
