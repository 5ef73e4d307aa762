//! The `compare` command, which compares the node's built-in report (the *message*) with the agent's report.

mod fields;
mod node_log;

use std::collections::BTreeSet;
use std::error::Error;
use std::path::Path;
use std::process::ExitCode;
use std::time::SystemTime;

use serde_json::{Value, json};
use telemetry_core::{Absence, Builder, Catalogue, Report};

use self::fields::{covers, display, flatten, is_within};
use self::node_log::{Message, last_message};
use crate::host;
use crate::options::Options;
use crate::output::{self, aligned};

/// Prints the node's and the agent's reports side by side. Exits with 1 if any difference is unexplained.
pub(crate) fn compare(builder: Builder, options: &Options, node_log: &Path) -> Result<ExitCode, Box<dyn Error>> {
    let message = last_message(node_log)?;

    let (builder, node) = super::inspect(host::read_only(builder, options)?, &options.node)?;
    output::warn(&options.node.warnings());
    let report = host::preview(builder)?.into_report();
    if let Some(unreadable) = node.unreadable() {
        return Err(unreadable.into());
    }

    let rows = rows(&message, &report)?;
    output::print(&format!("{}\n{}\n", table(&rows), summary(&rows, &message)))?;

    let is_explained = rows.iter().all(|row| row.comparison != Comparison::Unexplained);
    Ok(if is_explained { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// One field, with its values in the node's message and the agent's report.
struct Row {
    path: String,
    in_message: String,
    in_report: String,
    comparison: Comparison,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Comparison {
    Equal,
    /// The values differ for this reason.
    Explained(String),
    Unexplained,
}

/// Returns a row for each field in either report, in catalogue order. Undeclared fields come last.
fn rows(message: &Message, report: &Report) -> Result<Vec<Row>, serde_json::Error> {
    let declared: Vec<_> = Catalogue::of_linked().fields().map(|field| field.path).collect();
    let mut message_fields = flatten(&message.object, &declared);
    let report_fields = flatten(&serde_json::from_str(report.text())?, &declared);

    // Newer nodes have this flag in a plugin's section.
    let tcp_plugin = message.object.get(TCP_PLUGIN).and_then(|plugin| plugin["enabled"].as_bool());
    if let Some(is_enabled) = tcp_plugin
        && declared.iter().any(|path| path == EXTERNAL_TCP)
    {
        message_fields.entry(EXTERNAL_TCP.to_owned()).or_insert(is_enabled.into());
    }

    let mut rows = Vec::new();
    for path in message_fields.keys().chain(report_fields.keys()).collect::<BTreeSet<_>>() {
        let in_message = message_fields.get(path);
        let in_report = report_fields.get(path);

        rows.push(Row {
            path: path.clone(),
            in_message: display(in_message),
            in_report: display(in_report),
            comparison: compare_field(path, in_message, in_report, report.absent()),
        });
    }

    rows.sort_by_key(|row| declared.iter().position(|pattern| covers(pattern, &row.path)).unwrap_or(usize::MAX));
    Ok(rows)
}

fn compare_field(path: &str, in_message: Option<&Value>, in_report: Option<&Value>, absent: &[Absence]) -> Comparison {
    if in_message == in_report {
        return Comparison::Equal;
    }

    // If the agent omitted the field, prefer the cause that it recorded.
    let absence = absent.iter().find(|absence| is_within(path, absence.path()));
    if let (None, Some(absence)) = (in_report, absence) {
        return Comparison::Explained(absence.cause().to_string());
    }

    match expected_difference(path, in_message, in_report) {
        Some(reason) => Comparison::Explained(reason.to_owned()),
        None => Comparison::Unexplained,
    }
}

fn table(rows: &[Row]) -> String {
    let cells = rows.iter().map(|row| {
        let (in_report, note) = match &row.comparison {
            Comparison::Equal => ("equal", ""),
            Comparison::Explained(reason) => (row.in_report.as_str(), reason.as_str()),
            Comparison::Unexplained => (row.in_report.as_str(), "UNEXPLAINED"),
        };
        [row.path.as_str(), row.in_message.as_str(), in_report, note].map(str::to_owned)
    });
    aligned(["FIELD", "NODE'S REPORT", "AGENT'S REPORT", ""], cells)
}

fn summary(rows: &[Row], message: &Message) -> String {
    let equal = rows.iter().filter(|row| row.comparison == Comparison::Equal).count();
    let unexplained = rows.iter().filter(|row| row.comparison == Comparison::Unexplained).count();
    let explained = rows.len() - equal - unexplained;

    let when = match message.written.and_then(|written| SystemTime::now().duration_since(written).ok()) {
        Some(age) => format!("{} ago", output::format_duration(age)),
        None => "at an unknown time".to_owned(),
    };
    format!("{equal} equal, {explained} explained, {unexplained} unexplained; the node logged its report {when}")
}

const RESTARTS: &str = "changes after a restart or an election";
const NO_ELECTION: &str = "the node hasn't taken part in an election, so its report has no leader";
const REPORTED_AS_LABEL: &str = "the agent reports a label from a fixed list instead of free text";
const READ_LOCALLY: &str = "read from this machine, because the node's API doesn't expose it";
const COUNTS: &str = "may have changed since the node's report; only the leader reports these counts";

const EXTERNAL_TCP: &str = "configuration.enableExternalTcp";

/// The section whose `enabled` flag replaces [`EXTERNAL_TCP`] in the message of newer nodes.
const TCP_PLUGIN: &str = "tcpApi";

/// The leader ID that a node reports until its first election. A 23.10 read-only replica always reports it.
const NO_LEADER: &str = "00000000-0000-0000-0000-000000000000";

/// The fields and `section.*` patterns whose values may differ, each with the reason.
const EXPECTED: [(&str, &str); 16] = [
    ("uptime", "measured at a different time"),
    ("cluster.*", RESTARTS),
    ("gossip.*", RESTARTS),
    ("configuration.authenticationType", REPORTED_AS_LABEL),
    ("configuration.authorizationType", REPORTED_AS_LABEL),
    ("database.activeChunkNumber", "the database has grown since the node's report"),
    ("database.epochNumber", "the node reports the last election that it took part in"),
    ("environment.os", REPORTED_AS_LABEL),
    ("environment.osVersion", "the node includes this in `os`"),
    ("environment.coreCount", READ_LOCALLY),
    ("environment.isContainer", READ_LOCALLY),
    ("environment.isKubernetes", READ_LOCALLY),
    ("environment.processorArchitecture", READ_LOCALLY),
    ("environment.totalDiskSpace", READ_LOCALLY),
    ("persistentSubscriptions.*", COUNTS),
    ("projections.*", COUNTS),
];

/// The sections and top-level fields in a node's built-in report.
const BUILT_IN_FIELDS: [&str; 10] = [
    "cluster.*", "configuration.*", "database.*", "edition", "environment.*", "gossip.*", "persistentSubscriptions.*",
    "projections.*", "tag", "version",
];

/// Returns why the values of a field can differ, or `None` if they have to be equal.
fn expected_difference(path: &str, in_message: Option<&Value>, in_report: Option<&Value>) -> Option<&'static str> {
    let listed = EXPECTED.iter().find(|(pattern, _)| covers(pattern, path)).map(|(_, reason)| *reason);
    let is_built_in = BUILT_IN_FIELDS.iter().any(|pattern| covers(pattern, path));

    match (in_message, in_report) {
        (Some(leader), _) if path == "cluster.leaderId" && leader == NO_LEADER => Some(NO_ELECTION),
        (None, Some(_)) if path == EXTERNAL_TCP => Some("read from gossip, because the node's report lacks this flag"),
        (Some(_), None) if path == TCP_PLUGIN => Some("the agent reports its flag as configuration.enableExternalTcp"),
        (Some(section), None) if *section == json!({}) => {
            Some("a section from a node plugin, which the agent doesn't report")
        }
        (None, Some(_)) if listed.is_none() && !is_built_in => Some("a section that only the agent reports"),
        _ => listed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_expected(path: &str, in_message: Option<i32>, in_report: Option<i32>) -> bool {
        expected_difference(path, in_message.map(Value::from).as_ref(), in_report.map(Value::from).as_ref()).is_some()
    }

    #[test]
    fn volatile_and_agent_only_fields_may_differ() {
        assert!(is_expected("uptime", Some(1), Some(2)));
        assert!(is_expected("gossip.81e9ca2a-8acc-41ed-b9d0-65a652b36801", Some(1), None));
        assert!(is_expected("diskCaches.count", None, Some(2)));
    }

    #[test]
    fn nil_leader_id_is_explained_by_missing_election() {
        let in_report = json!("81e9ca2a-8acc-41ed-b9d0-65a652b36801");
        let reason = |in_message| expected_difference("cluster.leaderId", Some(&json!(in_message)), Some(&in_report));

        assert_eq!(reason("00000000-0000-0000-0000-000000000000"), Some(NO_ELECTION));
        assert_eq!(reason("b02f1ba6-98a3-473f-ade7-dcd1476b2149"), Some(RESTARTS));
    }

    #[test]
    fn stable_fields_must_match() {
        for path in ["version", "configuration.clusterSize", "database.firstEpochId", "environment.totalMemory"] {
            assert!(!is_expected(path, Some(1), Some(2)), "{path}");
            assert!(!is_expected(path, None, Some(2)), "{path}");
        }
        assert!(!is_expected("unknown", Some(1), None));
    }
}
