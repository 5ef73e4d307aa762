//! Counts the responses to senders, for the log and for `/metrics`.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use axum::http::StatusCode;

use crate::values::day::Day;

/// Every status that a report can get. Their counters start at 0, because Prometheus' `increase()` misses the first
/// event of a counter that did not exist before.
const STATUSES: [u16; 10] = [200, 202, 400, 401, 408, 413, 415, 422, 429, 503];

/// What became of the reports of a request, or of many requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Outcome {
    pub(crate) stored: u64,
    /// Reports that were stored before.
    pub(crate) repeated: u64,
    /// Reports without a valid field, whose sender got the response of `--answer`.
    pub(crate) unknown: u64,
    /// Fields that were not stored.
    pub(crate) dropped: u64,
}

/// The metrics that come from the database, and so are the same for all of its receivers.
#[derive(Debug)]
pub(crate) struct Stored {
    pub(crate) last_report: Option<SystemTime>,
    pub(crate) last_counted_day: Day,
    /// The number of active installations.
    pub(crate) installations: u64,
    /// Those that first reported on the last complete day.
    pub(crate) first_time: u64,
}

/// The counts since this process started, which all requests share.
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

/// The counts at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RequestCounts {
    /// The number of responses with each status.
    responses: BTreeMap<u16, u64>,
    total: Outcome,
}

impl Default for RequestCounts {
    fn default() -> Self {
        Self { responses: STATUSES.map(|status| (status, 0)).into(), total: Outcome::default() }
    }
}

impl RequestCounts {
    /// Returns a line for the log with what happened since the earlier counts, or `None` if nothing did.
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
            let refused = count - earlier.responses.get(status).unwrap_or(&0);
            if refused > 0 {
                line += &format!(", {refused} rejected with HTTP {status}");
            }
        }

        let dropped = self.total.dropped - earlier.total.dropped;
        if dropped > 0 {
            line += &format!("; dropped fields: {dropped}");
        }
        Some(line)
    }

    /// Returns all metrics in the text format of Prometheus.
    pub(crate) fn metrics(&self, stored: &Stored) -> String {
        let last_report = stored.last_report.and_then(|time| time.duration_since(SystemTime::UNIX_EPOCH).ok());

        [
            Metric::gauge("telemetry_receiver_build_info", "The receiver's version.")
                .with_label("version", [(env!("CARGO_PKG_VERSION"), 1)]),
            Metric::counter("telemetry_receiver_requests_total", "Report requests, by HTTP status code.")
                .with_label("status", self.responses.clone()),
            Metric::counter(
                "telemetry_receiver_unknown_reports_total",
                "Reports that contained no catalogue fields and were sent the --answer response.",
            )
            .with_value(self.total.unknown),
            Metric::counter(
                "telemetry_receiver_dropped_fields_total",
                "Fields dropped because the catalogue doesn't allow them.",
            )
            .with_value(self.total.dropped),
            Metric::gauge(
                "telemetry_receiver_last_report_timestamp_seconds",
                "Unix time of the last report, or 0 if none has arrived.",
            )
            .with_value(last_report.unwrap_or_default().as_secs()),
            Metric::gauge(
                "telemetry_receiver_last_counted_day_timestamp_seconds",
                "Unix time of the start of the last counted day. This is yesterday (UTC) unless counting is behind.",
            )
            .with_value(stored.last_counted_day.start_in_seconds()),
            Metric::gauge(
                "telemetry_receiver_installations",
                "Installations that reported in the last seven days, excluding new ones.",
            )
            .with_value(stored.installations),
            Metric::gauge(
                "telemetry_receiver_first_time",
                "Installations that reported for the first time on the last complete day.",
            )
            .with_value(stored.first_time),
        ]
        .concat()
    }
}

/// Writes one metric.
struct Metric {
    kind: &'static str,
    name: &'static str,
    help: &'static str,
}

impl Metric {
    fn counter(name: &'static str, help: &'static str) -> Self {
        Self { kind: "counter", name, help }
    }

    fn gauge(name: &'static str, help: &'static str) -> Self {
        Self { kind: "gauge", name, help }
    }

    fn with_value(&self, value: u64) -> String {
        format!("{}{} {value}\n", self.header(), self.name)
    }

    /// Writes a sample for each value of a label.
    fn with_label(&self, label: &str, samples: impl IntoIterator<Item = (impl Display, u64)>) -> String {
        let mut text = self.header();
        for (label_value, value) in samples {
            text += &format!("{}{{{label}=\"{label_value}\"}} {value}\n", self.name);
        }
        text
    }

    fn header(&self) -> String {
        let Self { kind, name, help } = self;
        format!("# HELP {name} {help}\n# TYPE {name} {kind}\n")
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
