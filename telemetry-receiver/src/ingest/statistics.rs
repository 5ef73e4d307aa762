//! Counts the responses to senders, for the log and for `/metrics`.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use axum::http::StatusCode;

/// Every status that a report can get. Their counters start at 0, because Prometheus' `increase()` misses the first
/// event of a counter that did not exist before.
const STATUSES: [u16; 10] = [200, 202, 400, 401, 408, 413, 415, 422, 429, 503];

/// Report counts by outcome, for one request or summed over many.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Outcome {
    pub(crate) stored: u64,
    /// Duplicates of reports that were already stored.
    pub(crate) repeated: u64,
    /// Reports with no valid fields that received the `--answer` response.
    pub(crate) unknown: u64,
    /// Fields that were not stored.
    pub(crate) dropped: u64,
}

/// The request counts since startup, shared by all handlers.
#[derive(Debug, Default)]
pub(crate) struct Statistics(Mutex<RequestCounts>);

impl Statistics {
    pub(crate) fn count(&self, status: StatusCode, outcome: Outcome) {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);

        *counts.responses.entry(status.as_u16()).or_default() += 1;
        counts.total.stored += outcome.stored;
        counts.total.repeated += outcome.repeated;
        counts.total.unknown += outcome.unknown;
        counts.total.dropped += outcome.dropped;
    }

    pub(crate) fn counts(&self) -> RequestCounts {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// A snapshot of the request counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RequestCounts {
    /// The number of responses with each status.
    pub(crate) responses: BTreeMap<u16, u64>,
    pub(crate) total: Outcome,
}

impl Default for RequestCounts {
    fn default() -> Self {
        Self { responses: STATUSES.map(|status| (status, 0)).into(), total: Outcome::default() }
    }
}

impl RequestCounts {
    /// Returns a log line summarizing the activity since `earlier`, or `None` if there was none.
    pub(crate) fn describe_since(&self, earlier: &Self) -> Option<String> {
        if self == earlier {
            return None;
        }

        let stored = self.total.stored - earlier.total.stored;
        let repeated = self.total.repeated - earlier.total.repeated;
        let mut line = format!("{stored} stored, {repeated} repeated");

        let unknown = self.total.unknown - earlier.total.unknown;
        if unknown > 0 {
            line += &format!(", {unknown} with no known fields");
        }

        for (status, count) in self.responses.range(400..) {
            let rejected = count - earlier.responses.get(status).unwrap_or(&0);
            if rejected > 0 {
                line += &format!(", {rejected} rejected with HTTP {status}");
            }
        }

        let dropped = self.total.dropped - earlier.total.dropped;
        if dropped > 0 {
            line += &format!("; dropped fields: {dropped}");
        }
        Some(line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_line_covers_only_new_requests() {
        let statistics = Statistics::default();
        statistics.count(StatusCode::UNAUTHORIZED, Outcome::default());
        let earlier = statistics.counts();
        assert_eq!(statistics.counts().describe_since(&earlier), None);

        statistics.count(StatusCode::ACCEPTED, Outcome { stored: 2, dropped: 2, ..Outcome::default() });
        statistics.count(StatusCode::OK, Outcome { repeated: 1, ..Outcome::default() });
        statistics.count(StatusCode::OK, Outcome { unknown: 1, ..Outcome::default() });
        statistics.count(StatusCode::BAD_REQUEST, Outcome::default());

        assert_eq!(
            statistics.counts().describe_since(&earlier).unwrap(),
            "2 stored, 1 repeated, 1 with no known fields, 1 rejected with HTTP 400; dropped fields: 2"
        );
    }
}
