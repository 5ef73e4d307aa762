//! A gate that opens once.

use std::pin::pin;
use std::sync::{Arc, Condvar, Mutex};
use std::task::{Context as Task, Wake, Waker};

use super::*;

/// Clones share the gate.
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

/// An executor that blocks the thread that wakes it.
impl Wake for Gate {
    fn wake(self: Arc<Self>) {
        self.wait();
    }
}

/// Blocks telemetry's thread until the gate opens: it wakes a host that requested a report. Telemetry must be waiting for a
/// sink to take the notice.
pub fn hold_end(telemetry: &Telemetry) -> Gate {
    let release = Gate::default();
    let waker = Waker::from(Arc::new(release.clone()));
    assert!(pin!(telemetry.report_now()).poll(&mut Task::from_waker(&waker)).is_pending());
    release
}

/// A provider of `alpha` that opens the first gate, and then blocks its thread until the second one opens.
pub fn blocking() -> (impl Provider, Gate, Gate) {
    let started = Gate::default();
    let release = Gate::default();
    let at_work = started.clone();
    let released = release.clone();
    let provider = by(async move |_| {
        at_work.open();
        released.wait();
        Ok(Alpha { count: 7 })
    });
    (provider, started, release)
}
