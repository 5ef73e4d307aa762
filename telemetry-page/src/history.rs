//! The outcomes of recent reports, which the page lists.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use telemetry_core::{LogEvent, Outcome};

const MAX_OUTCOMES: usize = 10;

/// The most recent outcomes since startup. Clones share the same list.
#[derive(Clone, Debug, Default)]
pub(crate) struct History(Arc<Mutex<VecDeque<PastReport>>>);

#[derive(Clone, Debug)]
pub(crate) struct PastReport {
    pub(crate) time: SystemTime,
    pub(crate) outcome: Arc<Outcome>,
}

impl History {
    pub(crate) fn observe(&self, event: &LogEvent) {
        let LogEvent::Outcome(outcome) = event else { return };

        let mut reports = self.lock();
        reports.push_front(PastReport { time: SystemTime::now(), outcome: Arc::clone(outcome) });
        reports.truncate(MAX_OUTCOMES);
    }

    pub(crate) fn newest_first(&self) -> Vec<PastReport> {
        self.lock().iter().cloned().collect()
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<PastReport>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
