//! Reads facts from the status files of earlier releases, which have them only in their messages.
//!
//! The phrases here are those that these releases wrote. They stay as they are when a message is reworded.

use super::file::{Report, StatusFile};

/// Whether this destination did not take the report, although it wants reports.
pub(super) fn has_missed(report: &Report, destination: &str) -> bool {
    let outcome = report.outcome.as_deref().unwrap_or_default();
    let is_gone = report.fix.as_deref() == Some("restart the agent when the receiver takes reports again");

    outcome.contains(&format!("not delivered to {destination}:")) && !is_gone
}

/// Whether the node refused the agent's password. `report` is the last one of that process.
pub(super) fn is_password_wrong(file: &StatusFile, report: Option<&Report>) -> bool {
    latest_message(file, report).contains("correct --user or the password, and restart the agent")
}

/// Whether the agent lacks consent. `report` is the last one of that process.
pub(super) fn is_refused(file: &StatusFile, report: Option<&Report>) -> bool {
    let refusals = ["not sent: consent unknown", "not sent: opted out", "Telemetry reports would otherwise go"];

    let message = latest_message(file, report);
    refusals.iter().any(|refusal| message.contains(refusal))
}

/// The outcome of the report. Before the first one, the notice tells what the node has answered.
fn latest_message(file: &StatusFile, report: Option<&Report>) -> String {
    report.map_or_else(|| file.notice.join("\n"), |report| report.outcome.clone().unwrap_or_default())
}
