//! What the status file of a running agent says, and how events change it.

use std::process;
use std::time::SystemTime;

use serde_json::json;
use telemetry_core::{Absence, DeliverError, DeliveryStatus, NotSent, Notice, Outcome};

use super::file::{Omission, Process, Report, ReportCounts, ReportResult, StatusFile, Verbatim};
use crate::options::node::NodeOptions;
use crate::sending::Sending;
use crate::{output, system};

/// A clock in seconds that all processes share. Where the system has none that follows the timer of the next report, it
/// is the wall clock.
pub(super) fn monotonic() -> i64 {
    system::monotonic_seconds().unwrap_or_else(|| jiff::Timestamp::now().as_second())
}

/// The reports of this process.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// The status file. It begins with the reports of the previous process.
    pub(super) status: StatusFile,
    /// The last outcome of this process.
    pub(super) last: Option<Outcome>,
    /// The node's address, which tells several agents on one machine apart.
    pub(super) node_address: String,
}

impl Progress {
    /// The progress at the start, after a previous process wrote this status.
    pub(super) fn starting(node: &NodeOptions, sending: &Sending, previous: &StatusFile, started: SystemTime) -> Self {
        let status = StatusFile {
            absent: previous.absent.clone(),
            failures_in_row: previous.failures_in_row,
            gone: Some(Vec::new()),
            is_password_wrong: Some(false),
            is_refused_by_node: Some(false),
            last_failure: previous.last_failure.clone(),
            last_report: previous.last_report.clone(),
            last_success: last_success(previous).map(str::to_owned),
            node: Some(node.described()),
            process: Verbatim::new(Process {
                id: process::id().into(),
                started: output::format(started),
                user: Some(system::user()),
                version: Some(env!("CARGO_PKG_VERSION").to_owned()),
            }),
            reports: Verbatim::new(ReportCounts::default()),
            settings: Some(sending.clone()),
            ..StatusFile::default()
        };
        Self { status, last: None, node_address: node.address() }
    }

    /// Keeps the lines about opting out and about the receiver. `status` only shows them, and nothing else depends on them.
    pub(super) fn notice(&mut self, notice: &Notice) {
        self.status.notice = notice.summary().map(|line| line.as_str().to_owned()).collect();
        self.set_next_due(notice.next_due());
    }

    /// Stores the time by both clocks, so that `status` can correct it after the wall clock was set.
    pub(super) fn set_next_due(&mut self, until: Option<SystemTime>) {
        let left = until.map(|until| until.duration_since(SystemTime::now()).unwrap_or_default().as_secs());
        self.status.next_due = until.and_then(output::format);
        self.status.next_due_monotonic = left.map(|left| monotonic().saturating_add_unsigned(left));
    }

    pub(super) fn report(&mut self, outcome: &Outcome, now: SystemTime) {
        let mut counts = *self.status.reports;
        let (result, count) = match outcome.status() {
            // The next process makes a report that was stopped.
            DeliveryStatus::NotSent(NotSent::Stopped) => return,
            _ if outcome.is_delivered() => (ReportResult::Sent, &mut counts.sent),
            DeliveryStatus::NotSent(_) => (ReportResult::NotSent, &mut counts.not_sent),
            _ => (ReportResult::NotDelivered, &mut counts.not_delivered),
        };
        *count += 1;

        if let Some(due) = outcome.next_due() {
            self.set_next_due(Some(due));
        }

        let report = Verbatim::new(Report {
            cause: outcome.status().not_sent().map(|cause| cause.name().to_owned()),
            fix: fix(outcome).map(str::to_owned),
            idempotency_key: outcome.idempotency_key().map(|key| key.to_string()),
            is_broken: has_failed(outcome),
            is_postponed: outcome.is_postponed(),
            outcome: Some(outcome.to_string()),
            result: Some(result),
            time: output::format(now),
            undelivered: Some(undelivered(outcome)),
        });

        let status = &mut self.status;
        status.failures_in_row = if report.is_broken { status.failures_in_row + 1 } else { 0 };
        status.reports = Verbatim::new(counts);
        if report.is_broken {
            status.last_failure = Some(report.clone());
        }
        if result == ReportResult::Sent {
            status.last_success = report.time.clone();
        }

        // A receiver that is gone has no result in later reports, which can still go to others.
        for delivery in outcome.status().results() {
            if let Err(DeliverError::Gone(_)) = delivery.result() {
                status.gone.get_or_insert_default().push(delivery.destination().to_string());
            }
        }

        status.is_gone = is_gone(outcome);
        status.last_report = Some(report);
        status.absent = outcome.absent().iter().map(omission).collect();
        self.last = Some(outcome.clone());
    }

    /// When the next report is due.
    pub(super) fn next_due(&self) -> Option<SystemTime> {
        output::parse(self.status.next_due.as_ref()?)
    }

    /// One object, with its keys in alphabetical order.
    pub(super) fn json(&self) -> String {
        format!("{:#}\n", json!(self.status))
    }
}

/// When a receiver last took a report. The status of an earlier release lacks this key, but its last report may tell.
fn last_success(status: &StatusFile) -> Option<&str> {
    let last_sent = status.last_report.as_ref().filter(|report| report.result == Some(ReportResult::Sent));
    let time = status.last_success.as_deref().or_else(|| last_sent?.time.as_deref())?;
    output::parse(time).is_some().then_some(time)
}

/// Whether the operator has to fix something. This includes unknown consent, and a receiver that gets no more reports.
fn has_failed(outcome: &Outcome) -> bool {
    let is_unsent = matches!(outcome.status(), DeliveryStatus::NotSent(NotSent::ConsentUnknown(_) | NotSent::Gone));
    outcome.is_broken() || is_unsent
}

fn is_gone(outcome: &Outcome) -> bool {
    matches!(outcome.status(), DeliveryStatus::NotSent(NotSent::Gone))
        || matches!(error(outcome), Some(DeliverError::Gone(_)))
}

/// The destinations that did not take the report, except those that want no more reports.
fn undelivered(outcome: &Outcome) -> Vec<String> {
    let results = outcome.status().results().iter();
    let failed = results.filter(|delivery| !matches!(delivery.result(), Ok(_) | Err(DeliverError::Gone(_))));
    failed.map(|delivery| delivery.destination().to_string()).collect()
}

/// Why a receiver did not take the report.
fn error(outcome: &Outcome) -> Option<&DeliverError> {
    outcome.status().results().iter().find_map(|delivery| delivery.result().err())
}

/// The fix after status 410.
pub(super) const GONE: &str = "restart the agent once the receiver is accepting reports again";

/// How to fix a failed delivery. The other reasons have their fixes.
pub(crate) fn fix(outcome: &Outcome) -> Option<&'static str> {
    match error(outcome)? {
        DeliverError::Gone(_) => Some(GONE),
        DeliverError::TooLarge(_) => Some("exclude a section with --without"),
        _ => None,
    }
}

fn omission(absence: &Absence) -> Verbatim<Omission> {
    Verbatim::new(Omission { cause: Some(absence.cause().to_string()), path: Some(absence.path().to_owned()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_success_comes_from_the_status_of_any_release() {
        let check = |json: serde_json::Value, expected: Option<&str>| {
            assert_eq!(last_success(&Verbatim::<StatusFile>::from(json.clone())), expected, "{json}");
        };
        let time = "2026-01-01T00:00:00Z";
        let last = |result: &str| json!({ "result": result, "time": "2026-01-02T00:00:00Z" });
        check(json!({ "lastSuccess": time, "lastReport": last("not_delivered") }), Some(time));
        check(json!({ "lastReport": last("sent") }), Some("2026-01-02T00:00:00Z"));
        check(json!({ "lastReport": last("not_sent") }), None);
        check(json!({ "lastSuccess": "yesterday" }), None);
        check(json!(null), None);
    }
}
