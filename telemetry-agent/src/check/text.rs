//! The text output of `check`: a one-line verdict, followed by details and two tables.

use super::receiver::{Connection, ReceiverCheck};
use super::{Findings, Verdict};
use crate::findings::NodeSummary;
use crate::output::aligned;
use crate::service::Marker;

pub(super) fn render(findings: &Findings) -> String {
    let mut text = format!("{}\n", verdict(findings));

    let details = details(findings);
    if !details.is_empty() {
        text += &format!("\n{}\n", details.join("\n"));
    }

    if let Some(node) = &findings.node
        && node.unreadable.is_none()
    {
        text += &format!("\n{}", endpoint_table(node));
    }

    text + &format!("\n{}", settings_table(findings))
}

fn verdict(findings: &Findings) -> String {
    match findings.verdict() {
        Verdict::Sends(destinations) => format!("Reports will be sent to {}", destinations.join(", ")),
        Verdict::SendsOnlyTo(working, problem) => {
            format!("Reports will be sent only to {}: {problem}", working.join(", "))
        }
        Verdict::OtherAgentSends(problem) => problem.to_string(),
        Verdict::Unclear(problem) => format!("Can't tell whether reports will be sent: {problem}"),
        Verdict::DoesNotSend(problem) => format!("Reports will not be sent: {problem}"),
    }
}

fn details(findings: &Findings) -> Vec<String> {
    let mut lines = Vec::new();
    let obstacle = findings.obstacle();
    let read_problem = findings.node.as_ref().and_then(|node| node.unreadable.as_ref());

    if Marker::ReloadPending.is_set() {
        let note = "The unit files have changed, but systemd hasn't loaded them, so this may not apply. Fix: run \
                    `systemctl daemon-reload`, then run this command again";
        lines.push(note.to_owned());
    }
    // An obstacle may be the running agent's own, which a restart would remove.
    if Marker::RestartPending.is_set() && obstacle.is_none() {
        let note = "This applies after the service is restarted. Until then, the running agent uses its old settings";
        lines.push(note.to_owned());
    }
    if let Some(due) = &findings.next_due
        && matches!(findings.verdict(), Verdict::Sends(_) | Verdict::Unclear(_))
    {
        lines.push(format!("The running agent's next report is due at {due}"));
    }
    lines.extend(findings.last_failure.clone());
    lines.extend(findings.caveat.clone());

    let Some(report) = &findings.report else { return lines };

    // The verdict may show a more serious problem instead, such as a missing endpoint.
    if let Some(problem) = read_problem
        && obstacle.is_none_or(|obstacle| obstacle.problem.reason != problem.reason)
    {
        lines.push(format!("Another problem: {problem}"));
    }

    lines.extend(findings.receivers.iter().flat_map(connection_lines));
    lines.extend(findings.sink_notes.iter().cloned());

    match &findings.node {
        Some(node) => lines.extend(node.notes.iter().cloned()),
        None => lines.push("No node is configured, so reports will describe only this machine".to_owned()),
    }

    // An unreadable node has already been reported, so don't repeat that for each of its sections.
    if read_problem.is_none() {
        for absent in report.absent_by_cause() {
            lines.push(format!("Currently omitted from reports: {absent}"));
        }
    }

    lines
}

fn connection_lines(receiver: &ReceiverCheck) -> Vec<String> {
    let address = &receiver.address;
    match &receiver.connection {
        Connection::Skipped { reason } => vec![format!("Did not connect to {address}: {reason}")],
        Connection::Reached { description, headers } => vec![
            format!("{address} {description}"),
            format!("The receiver will see this machine's IP address and these headers: {}", headers.join(", ")),
        ],
        // The problem is printed with those of the other settings.
        Connection::Unreachable(_) => Vec::new(),
    }
}

fn endpoint_table(node: &NodeSummary) -> String {
    let rows = node
        .endpoints
        .iter()
        .map(|endpoint| [endpoint.path.to_owned(), endpoint.shown_state.to_owned(), endpoint.feeds.join(", ")]);
    aligned(["NODE ENDPOINT", "STATE", "FIELDS"], rows)
}

fn settings_table(findings: &Findings) -> String {
    let rows = findings.settings.iter().enumerate().map(|(index, setting)| {
        let mark = if findings.is_cause(index) { "  <- cause" } else { "" };
        [setting.title.clone(), format!("{}{mark}", setting.value)]
    });
    aligned(["SETTING", "VALUE"], rows)
}
