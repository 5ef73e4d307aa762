//! Converts events into history lines. The crate documentation lists the keys.

use std::time::SystemTime;

use serde_json::{Value, json};
use telemetry_core::{Attempt, DeliveryResult, Destination, Disposition, LogEvent, Outcome, ReportEvent};

use crate::line::{Draft, LineKind, Sha256};

/// Builds the line for an event, or `None` if it isn't recorded. Failed attempts go into the outcome's line.
pub(crate) fn draft(event: &LogEvent, attempts: &[Attempt], now: SystemTime) -> Option<Draft> {
    match event {
        LogEvent::Notice(notice) => Some(Draft::new(LineKind::Notice, now).with("text", notice.to_string())),
        LogEvent::Report(report) => Some(draft_report(report, now)),
        LogEvent::Outcome(outcome) => Some(draft_outcome(outcome, attempts, now)),
        _ => None,
    }
}

fn draft_report(event: &ReportEvent, now: SystemTime) -> Draft {
    let text = event.report().text();
    Draft::new(LineKind::Report, now)
        .with("heading", event.disposition().to_string())
        .with("destinations", destinations(event.disposition()))
        .with("idempotencyKey", event.report().idempotency_key().map(|key| key.to_string()))
        .with("sha256", Sha256::of(text.as_bytes()).to_string())
        .with("text", text)
        .with("consent", event.has_consent())
}

fn destinations(disposition: &Disposition) -> Vec<String> {
    match disposition {
        Disposition::Sending(destinations) => destinations.iter().map(Destination::to_string).collect(),
        _ => Vec::new(),
    }
}

fn draft_outcome(outcome: &Outcome, attempts: &[Attempt], now: SystemTime) -> Draft {
    let status = outcome.status();
    let results: Vec<_> = status.results().iter().map(|result| describe(result, attempts)).collect();
    Draft::new(LineKind::Outcome, now)
        .with("outcome", outcome.to_string())
        .with("idempotencyKey", outcome.idempotency_key().map(|key| key.to_string()))
        .with("results", results)
        .with("notSent", status.not_sent().map(ToString::to_string))
}

/// Returns the JSON for one destination, with its attempts and final result.
fn describe(delivery: &DeliveryResult, failed_attempts: &[Attempt]) -> Value {
    let (result_key, result) = match delivery.result() {
        Ok(receipt) => ("answer", receipt.to_string()),
        Err(error) => ("error", error.to_string()),
    };

    let earlier = failed_attempts.iter().filter(|attempt| attempt.destination() == delivery.destination());
    let mut attempts: Vec<_> = earlier.map(describe_attempt).collect();

    // Only attempts that will be retried have an event. Add the final one, unless the retry wait was interrupted.
    if (attempts.len() as u64) < u64::from(delivery.attempts()) {
        attempts.push(json!({ "number": delivery.attempts(), result_key: result }));
    }

    json!({ "destination": delivery.destination().to_string(), "attempts": attempts, result_key: result })
}

fn describe_attempt(attempt: &Attempt) -> Value {
    let wait = u64::try_from(attempt.wait().as_millis()).unwrap_or(u64::MAX);
    json!({ "number": attempt.number(), "error": attempt.error().to_string(), "waitMs": wait })
}
