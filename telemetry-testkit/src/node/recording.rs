//! Recorded responses of real nodes.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use jiff::Timestamp;
use regex_lite::Regex;

use super::files::{read, root};
use super::grpc::{GrpcCall, READ_STREAM};
use super::node_time;
use super::responses::{FIRST_EPOCH, GOSSIP, INFO, OPTIONS, PROJECTIONS, Responses, STATISTICS, SUBSCRIPTIONS};
use crate::peers::answer::Answer;

/// Maps each request path to the file with its recorded body.
const BODIES: [(&str, &str); 7] = [
    (INFO, "info.json"),
    (GOSSIP, "gossip.json"),
    (OPTIONS, "info-options.json"),
    (STATISTICS, "stats-flat.json"),
    (PROJECTIONS, "projections-continuous.json"),
    (SUBSCRIPTIONS, "subscriptions.json"),
    (FIRST_EPOCH, "epoch-0.json"),
];

/// How long a replayed node has been running when it starts.
const UPTIME: Duration = Duration::from_hours(30 * 24);

/// A folder with the responses of one node, and the telemetry message that the node itself logged.
#[derive(Debug, Clone)]
pub struct Recording {
    folder: PathBuf,
}

impl Recording {
    /// Opens a folder such as `23.10/single-loaded` or `specified`.
    pub fn open(name: &str) -> Result<Self> {
        let folder = root().join(name);
        ensure!(folder.join("answers.tsv").is_file(), "no recorded node is called {name}");
        Ok(Self { folder })
    }

    /// Returns the sorted names of all recordings.
    pub fn names() -> Result<Vec<String>> {
        let mut names = Vec::new();
        collect_names(&root(), &mut names)?;
        names.sort();
        Ok(names)
    }

    /// Reads one of the recording's files, such as `gossip.json`.
    pub fn text(&self, file: &str) -> Result<String> {
        read(&self.folder.join(file))
    }

    /// Returns the specification's telemetry message, without a trailing newline. Only `specified` contains one.
    pub fn own_telemetry(&self) -> Result<String> {
        self.text("own-telemetry.json")
    }

    /// Returns `true` if the recorded node had authentication enabled.
    pub(crate) fn is_secured(&self) -> Result<bool> {
        let info: serde_json::Value = serde_json::from_str(&self.text("info.json")?)?;
        Ok(info["authentication"]["type"] != "insecure")
    }

    pub(crate) fn responses(&self) -> Result<Responses> {
        let rows = self.text("answers.tsv")?;
        let mut responses = rows.lines().skip(1).map(|row| self.parse_row(row)).collect::<Result<Responses>>()?;

        responses.set(READ_STREAM, self.grpc_response()?);
        Ok(responses)
    }

    /// Returns the gRPC response recorded from another node, with this node's epoch ID patched in if it is known.
    fn grpc_response(&self) -> Result<Answer> {
        let call = GrpcCall::recorded("defaults")?;
        let text = self.text("epoch-0.json").or_else(|_| self.text("own-telemetry.log.jsonl")).unwrap_or_default();

        match Regex::new(r#"(?:epochId|firstEpochId)[\\": ]+([0-9a-f-]{36})"#)?.captures(&text) {
            Some(found) => call.response_with_epoch_id(&found[1]),
            None => Ok(call.answer),
        }
    }

    fn parse_row(&self, row: &str) -> Result<(String, Answer)> {
        let cells: Vec<_> = row.split('\t').collect();
        let [path, status, content_type, _size] = cells[..] else { bail!("this row needs four cells: {row}") };

        // A question mark means that the node never responded.
        let answer = if status == "?" { Answer::never() } else { Answer::status(status.parse().context("status")?) };
        Ok((path.to_owned(), self.with_body(answer, path, content_type)?))
    }

    fn with_body(&self, answer: Answer, path: &str, content_type: &str) -> Result<Answer> {
        if content_type.is_empty() {
            return Ok(answer);
        }

        let Some((_, file)) = BODIES.iter().find(|(known, _)| *known == path) else {
            bail!("{path} has no recorded body");
        };
        let body = with_past_start_time(&self.text(file)?)?;
        Ok(answer.with_header("content-type", content_type).with_body(body))
    }
}

/// Replaces the node's start time, which would lie in the future on a machine whose clock lags.
///
/// This edits the text, because parsing it would change the order and the number formats that the node sent.
fn with_past_start_time(body: &str) -> Result<String> {
    let start = node_time(Timestamp::now().checked_sub(UPTIME)?);
    let recorded = Regex::new(r#""proc-startTime": "[^"]+""#)?;
    Ok(recorded.replace(body, format!(r#""proc-startTime": {start}"#)).into_owned())
}

fn collect_names(folder: &Path, names: &mut Vec<String>) -> Result<()> {
    if folder.join("answers.tsv").is_file() {
        // Use forward slashes on Windows too.
        names.push(folder.strip_prefix(root())?.to_string_lossy().replace('\\', "/"));
    }

    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            collect_names(&path, names)?;
        }
    }
    Ok(())
}

/// The top-level keys of KurrentDB's own telemetry messages.
const TOP_LEVEL_KEYS: [&str; 11] = [
    "version", "tag", "edition", "uptime", "cluster", "configuration", "database", "environment", "gossip",
    "persistentSubscriptions", "projections",
];

/// Fields that this workspace adds to KurrentDB's sections, such as `environment.gpuCount`.
const ADDED_FIELDS: &[&str] = &[];

/// Returns a report without the sections and fields that KurrentDB's own messages lack.
///
/// This works on the lines of the report, because tests compare its exact text, which parsing would lose.
pub fn without_added_fields(report: &str) -> String {
    let mut kept = Vec::new();
    let mut section = "";
    let mut is_in_added_section = false;

    for line in report.lines() {
        let indent = line.len() - line.trim_start().len();
        let key = line.trim_start().strip_prefix('"').and_then(|rest| rest.split('"').next());
        match (indent, key) {
            (0, _) => is_in_added_section = false,
            (2, Some(key)) => {
                section = key;
                is_in_added_section = !TOP_LEVEL_KEYS.contains(&key);
            }
            _ => {}
        }

        let is_added_field = key.is_some_and(|key| ADDED_FIELDS.contains(&&*format!("{section}.{key}")));
        if !is_in_added_section && !is_added_field {
            kept.push(line);
        }
    }

    // Removing an object's last entry leaves a trailing comma.
    kept.join("\n").replace(",\n}", "\n}").replace(",\n  }", "\n  }")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn added_sections_are_removed() {
        let report = "{\n  \"version\": \"1\",\n  \"caches\": {\n    \"count\": 1\n  },\n  \"uptime\": \"0\",\n  \"zones\": {\n    \"count\": 1\n  }\n}";
        assert_eq!(without_added_fields(report), "{\n  \"version\": \"1\",\n  \"uptime\": \"0\"\n}");
    }
}
