//! Thread synchronization for tests.

use std::pin::pin;
use std::sync::{Arc, Condvar, Mutex};
use std::task::{Context as Task, Wake, Waker};

use telemetry_core::{Provider, Telemetry};

use super::{Alpha, TIMEOUT, provider_fn};

/// A one-shot latch that threads can wait on. Clones share the same state.
#[derive(Clone, Default)]
pub struct Gate {
    is_open: Arc<Mutex<bool>>,
    opened: Arc<Condvar>,
}

impl Gate {
    pub fn is_open(&self) -> bool {
        *self.is_open.lock().unwrap()
    }

    pub fn open(&self) {
        *self.is_open.lock().unwrap() = true;
        self.opened.notify_all();
    }

    #[track_caller]
    pub fn wait(&self) {
        let is_open = self.is_open.lock().unwrap();
        let (is_open, _) = self.opened.wait_timeout_while(is_open, TIMEOUT, |is_open| !*is_open).unwrap();
        assert!(*is_open, "the gate stayed shut");
    }
}

/// As a waker, the gate blocks the waking thread until it opens.
impl Wake for Gate {
    fn wake(self: Arc<Self>) {
        self.wait();
    }
}

/// Stalls shutdown until the returned gate opens, by requesting a report with a waker that blocks the engine's thread.
/// Call it while the engine is still waiting for a sink to log the startup notice.
pub fn stall_shutdown(telemetry: &Telemetry) -> Gate {
    let release = Gate::default();
    let waker = Waker::from(Arc::new(release.clone()));
    assert!(pin!(telemetry.report_now()).poll(&mut Task::from_waker(&waker)).is_pending());
    release
}

/// Returns an `alpha` provider that opens the first gate and then blocks its thread until the second one opens.
pub fn blocking_provider() -> (impl Provider, Gate, Gate) {
    let started = Gate::default();
    let release = Gate::default();
    let entered = started.clone();
    let released = release.clone();
    let provider = provider_fn(async move |_| {
        entered.open();
        released.wait();
        Ok(Alpha { count: 7 })
    });
    (provider, started, release)
}
