//! Fallbacks for status files from earlier releases, which record some facts only as message text.
//!
//! The phrases must match what those releases wrote, so don't update them when a message is reworded.

use super::file::{Report, StatusFile};

/// Returns `true` if delivery to `destination` failed for a reason other than HTTP 410.
pub(super) fn delivery_failed(report: &Report, destination: &str) -> bool {
    let outcome = report.outcome.as_deref().unwrap_or_default();
    let is_gone = report.fix.as_deref() == Some("restart the agent when the receiver takes reports again");

    outcome.contains(&format!("not delivered to {destination}:")) && !is_gone
}

/// Returns `true` if the node rejected the agent's password. `report` is that process's last report.
pub(super) fn is_password_wrong(file: &StatusFile, report: Option<&Report>) -> bool {
    latest_message(file, report).contains("correct --user or the password, and restart the agent")
}

/// Returns `true` if the agent lacks consent. `report` is that process's last report.
pub(super) fn lacks_consent(file: &StatusFile, report: Option<&Report>) -> bool {
    let refusals = ["not sent: consent unknown", "not sent: opted out", "Telemetry reports would otherwise go"];

    let message = latest_message(file, report);
    refusals.iter().any(|refusal| message.contains(refusal))
}

/// Returns the report's outcome or, before the first report, the startup notice, which also shows the node's consent.
fn latest_message(file: &StatusFile, report: Option<&Report>) -> String {
    report.map_or_else(|| file.notice.join("\n"), |report| report.outcome.clone().unwrap_or_default())
}
