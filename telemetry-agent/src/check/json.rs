//! The output of `check --json`. Its keys and enum values are a stable interface and must not change.

use serde_json::{Value, json};
use telemetry_core::{Absence, Consent, Report};

use super::receiver::{Connection, ReceiverCheck};
use super::{Findings, Verdict};
use crate::findings::{EndpointSummary, Problem};

/// Renders the findings as one JSON object with sorted keys.
pub(super) fn render(findings: &Findings) -> String {
    let node = findings.node.as_ref();
    let problem = findings.obstacle().map(|obstacle| obstacle.problem);
    let will_be_sent = match findings.verdict() {
        Verdict::Sends(destinations) => !destinations.is_empty(),
        Verdict::SendsOnlyTo(..) | Verdict::OtherAgentSends(_) => true,
        Verdict::Unclear(_) | Verdict::DoesNotSend(_) => false,
    };

    let (consent, consent_reason) = consent(findings.consent);
    let opt_out = if matches!(findings.consent, Consent::OptedOut(_)) { consent_reason.clone() } else { None };

    let inputs = findings.settings.iter().enumerate().map(
        |(index, setting)| json!({ "decides": findings.is_cause(index), "name": setting.name, "value": setting.value }),
    );

    let object = json!({
        "absent": findings.report.iter().flat_map(Report::absent).map(absence).collect::<Vec<_>>(),
        "consent": consent,
        "consentReason": consent_reason,
        "fix": problem.map(Problem::json_fix),
        "inputs": inputs.collect::<Vec<_>>(),
        "lastFailure": findings.last_failure,
        "logged": findings.is_logged,
        "missing": findings.problem_count(),
        "nextDue": findings.next_due,
        "node": node.map(|node| node.endpoints.iter().map(endpoint).collect::<Vec<_>>()),
        "nodeError": node.and_then(|node| node.error.as_ref()),
        "nodeMessages": node.map_or(&[][..], |node| &node.messages),
        "optOut": opt_out,
        "reason": problem.map(|problem| &problem.reason),
        "receiver": receiver(&findings.receivers),
        "willBeSent": will_be_sent,
    });
    format!("{object:#}\n")
}

/// Describes the endpoint or, if there is none, the third-party destinations. The `inputs` key always lists both.
fn receiver(receivers: &[ReceiverCheck]) -> Value {
    let Some(first) = receivers.first() else {
        return json!({ "address": null, "headers": null, "reason": null, "state": "none" });
    };

    let (state, headers) = match &first.connection {
        Connection::Skipped { .. } => ("left alone", None),
        Connection::Reached { headers, .. } => ("reached", Some(headers)),
        Connection::Unreachable(_) => ("unreachable", None),
    };

    let shown = receivers.iter().filter(|receiver| receiver.is_endpoint == first.is_endpoint);
    let addresses: Vec<_> = shown.map(|receiver| receiver.address.as_str()).collect();
    json!({
        "address": addresses.join(", "),
        "headers": headers,
        "reason": first.problem().map(|problem| &problem.reason),
        "state": state,
    })
}

/// Returns the values of the `consent` and `consentReason` keys.
fn consent(consent: Consent) -> (&'static str, Option<String>) {
    match consent {
        Consent::Granted => ("granted", None),
        Consent::OptedOut(how) => ("opted out", Some(how.to_string())),
        Consent::Unknown(why) => ("unknown", Some(why.to_string())),
    }
}

fn endpoint(endpoint: &EndpointSummary) -> Value {
    let EndpointSummary { path, feeds, state, reason, .. } = endpoint;
    json!({ "endpoint": path, "feeds": feeds, "reason": reason, "state": state })
}

fn absence(absence: &Absence) -> Value {
    json!({ "path": absence.path(), "reason": absence.cause().to_string() })
}
