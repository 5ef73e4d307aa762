//! Passes each answer about consent to the counters, which pause while it is temporarily unknown.
//!
//! This happens on the thread that gives the answer, so that it applies to the very next increment.

use std::sync::{Arc, Weak};

use super::{Consent, Doubt};
use crate::engine::counters::ReportingGuard;

/// The counters, and the inputs to their consent other than the host's choice.
pub(crate) struct Counting {
    /// Weak, because the handle of a stopped engine must not pause the counters of the next one.
    counters: Weak<ReportingGuard>,
    at_start: Consent,
    /// The latest combined result of the sources, or `None` until they first respond.
    response: Option<Consent>,
}

impl Counting {
    /// `counters` is `None` for an engine that doesn't report them, such as a preview's.
    pub(crate) fn new(counters: Option<&Arc<ReportingGuard>>, at_start: Consent, response: Option<Consent>) -> Self {
        Self { counters: counters.map(Arc::downgrade).unwrap_or_default(), at_start, response }
    }

    pub(super) fn record_response(&mut self, response: Consent) {
        // A server that is still starting may also time out. Ending the pause for that would cost the counts it kept.
        if response == Consent::Unknown(Doubt::NoAnswer) && self.response.is_some_and(Consent::is_temporary) {
            return;
        }
        self.response = Some(response);
    }

    pub(super) fn follow(&self, choice: Consent) {
        let Some(counters) = self.counters.upgrade() else { return };

        let consent = self.at_start.and(choice);
        match self.response {
            Some(response) => counters.follow(consent.and(response)),
            // The sources may yet withhold consent.
            None if consent.is_granted() => {}
            None => counters.follow(consent),
        }
    }

    /// Whether there are counters that only a source's temporary doubt keeps from counting.
    pub(super) fn waits_for_source(&self, choice: Consent) -> bool {
        let has_counters = self.counters.upgrade().is_some_and(|counters| counters.has_counters());
        has_counters && self.at_start.and(choice).is_granted() && self.response.is_some_and(Consent::is_temporary)
    }
}
