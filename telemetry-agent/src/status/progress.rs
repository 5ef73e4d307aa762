//! What the status file of a running agent says, and how events change it.

use std::io;
use std::path::Path;
use std::process;
use std::time::SystemTime;

use serde_json::{Value, json};
use telemetry_core::{Absence, DeliverError, DeliveryStatus, Line, NotSent, Notice, Outcome};

use crate::options::node::NodeOptions;
use crate::sending::Sending;
use crate::{files, output, system};

/// The status file of the running agent.
pub(super) const STATUS: &str = "status.json";

/// The status file of the last `send`, which must not replace that of the running agent.
pub(super) const SEND_STATUS: &str = "send-status.json";

/// The content of a status file; `null` if it is damaged.
pub(super) fn read(path: &Path) -> io::Result<Value> {
    Ok(serde_json::from_slice(&files::bytes(path)?).unwrap_or_default())
}

/// Like [`read`], for commands that describe an agent, which may run as another user.
pub(super) fn read_of_any_user(path: &Path) -> io::Result<Value> {
    Ok(serde_json::from_slice(&files::bytes_of_any_user(path)?).unwrap_or_default())
}

/// A clock in seconds that all processes share. Where the system has none that follows the timer of the next report, it
/// is the wall clock.
pub(super) fn monotonic() -> i64 {
    system::monotonic_seconds().unwrap_or_else(|| jiff::Timestamp::now().as_second())
}

/// The reports of this process.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// The status file. It begins with the reports of the previous process.
    pub(super) status: Value,
    /// The last outcome of this process.
    pub(super) last: Option<Outcome>,
    /// The node's address, which tells several agents on one machine apart.
    pub(super) node_address: String,
}

impl Progress {
    /// The progress at the start, after a previous process wrote this status.
    pub(super) fn starting(node: &NodeOptions, sending: &Sending, previous: &Value, started: SystemTime) -> Self {
        let status = json!({
            "absent": previous.get("absent").cloned().unwrap_or_else(|| json!([])),
            "failuresInRow": previous["failuresInRow"].as_u64().unwrap_or(0),
            "gone": [],
            "isGone": false,
            "isPasswordWrong": false,
            "isRefusedByNode": false,
            "lastFailure": previous["lastFailure"],
            "lastReport": previous["lastReport"],
            "lastSuccess": last_success(previous),
            "nextDue": null,
            "nextDueMonotonic": null,
            "node": node.described(),
            "notice": [],
            "process": {
                "id": process::id(),
                "started": output::format(started),
                "user": system::user(),
                "version": env!("CARGO_PKG_VERSION"),
            },
            "reports": { "notDelivered": 0, "notSent": 0, "sent": 0 },
            "settings": sending.json(),
        });
        Self { status, last: None, node_address: node.address() }
    }

    /// Keeps the lines about opting out and about the receiver. `status` only shows them, and nothing else depends on them.
    pub(super) fn notice(&mut self, notice: &Notice) {
        self.status["notice"] = notice.summary().map(Line::as_str).collect();
        self.set_next_due(notice.next_due());
    }

    /// Stores the time by both clocks, so that `status` can correct it after the wall clock was set.
    pub(super) fn set_next_due(&mut self, until: Option<SystemTime>) {
        let left = until.map(|until| until.duration_since(SystemTime::now()).unwrap_or_default().as_secs());
        self.status["nextDue"] = json!(until.and_then(output::format));
        self.status["nextDueMonotonic"] = json!(left.map(|left| monotonic().saturating_add_unsigned(left)));
    }

    pub(super) fn report(&mut self, outcome: &Outcome, now: SystemTime) {
        let (result, counter) = match outcome.status() {
            // The next process makes a report that was stopped.
            DeliveryStatus::NotSent(NotSent::Stopped) => return,
            _ if outcome.is_delivered() => ("sent", "sent"),
            DeliveryStatus::NotSent(_) => ("not_sent", "notSent"),
            _ => ("not_delivered", "notDelivered"),
        };

        if let Some(due) = outcome.next_due() {
            self.set_next_due(Some(due));
        }

        let has_failed = has_failed(outcome);
        let report = json!({
            "cause": outcome.status().not_sent().map(NotSent::name),
            "fix": fix(outcome),
            "idempotencyKey": outcome.idempotency_key().map(|key| key.to_string()),
            "isBroken": has_failed,
            "isPostponed": outcome.is_postponed(),
            "outcome": outcome.to_string(),
            "result": result,
            "time": output::format(now),
            "undelivered": undelivered(outcome),
        });

        let status = &mut self.status;
        let failures = status["failuresInRow"].as_u64().unwrap_or(0);
        status["failuresInRow"] = json!(if has_failed { failures + 1 } else { 0 });
        status["reports"][counter] = json!(status["reports"][counter].as_u64().unwrap_or(0) + 1);
        if has_failed {
            status["lastFailure"] = report.clone();
        }
        if result == "sent" {
            status["lastSuccess"] = report["time"].clone();
        }

        // A receiver that is gone has no result in later reports, which can still go to others.
        for delivery in outcome.status().results() {
            if let (Err(DeliverError::Gone(_)), Some(gone)) = (delivery.result(), status["gone"].as_array_mut()) {
                gone.push(json!(delivery.destination().to_string()));
            }
        }

        status["isGone"] = json!(is_gone(outcome));
        status["lastReport"] = report;
        status["absent"] = outcome.absent().iter().map(absence).collect();
        self.last = Some(outcome.clone());
    }

    /// When the next report is due.
    pub(super) fn next_due(&self) -> Option<SystemTime> {
        output::parse(self.status["nextDue"].as_str()?)
    }

    /// One object, with its keys in alphabetical order.
    pub(super) fn json(&self) -> String {
        format!("{:#}\n", self.status)
    }
}

/// When a receiver last took a report. The status of an earlier release lacks this key, but its last report may tell.
fn last_success(status: &Value) -> Option<&str> {
    let last = &status["lastReport"];
    let time = match status["lastSuccess"].as_str() {
        Some(time) => time,
        None if last["result"] == "sent" => last["time"].as_str()?,
        None => return None,
    };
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

fn absence(absence: &Absence) -> Value {
    json!({ "cause": absence.cause().to_string(), "path": absence.path() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_success_comes_from_the_status_of_any_release() {
        let check = |status: Value, expected: Option<&str>| assert_eq!(last_success(&status), expected, "{status}");
        let time = "2026-01-01T00:00:00Z";
        let last = |result: &str| json!({ "result": result, "time": "2026-01-02T00:00:00Z" });
        check(json!({ "lastSuccess": time, "lastReport": last("not_delivered") }), Some(time));
        check(json!({ "lastReport": last("sent") }), Some("2026-01-02T00:00:00Z"));
        check(json!({ "lastReport": last("not_sent") }), None);
        check(json!({ "lastSuccess": "yesterday" }), None);
        check(Value::Null, None);
    }
}
