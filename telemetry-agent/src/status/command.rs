//! The `status` command: its options, its exit codes, and its text and JSON output.

use std::error::Error;
use std::process::ExitCode;
use std::time::SystemTime;

use clap::Args;
use serde_json::json;

use super::file::STATUS;
use super::{Status, StatusError, describe_report, text_or_unknown};
use crate::options::StateDirOption;
use crate::output;

/// The exit code if the last report failed.
const FAILED: u8 = 1;

/// The exit code if no agent is running, or its report is overdue.
const NOT_ALIVE: u8 = 3;

#[derive(Args, Debug)]
pub(crate) struct StatusOptions {
    #[command(flatten)]
    state_dir: StateDirOption,

    /// Print a JSON object with the keys status, isRunning, isOverdue and, if `send` has been run, lastSend.
    #[arg(long)]
    json: bool,

    /// Check only that an agent is running and isn't overdue, ignoring failed reports.
    #[arg(long)]
    alive: bool,
}

impl StatusOptions {
    /// Prints the status and returns the exit code documented in `--help`.
    pub(crate) fn run(&self) -> Result<ExitCode, Box<dyn Error>> {
        let status = match Status::find(self.state_dir.path()?) {
            // For a liveness probe, a missing status means that no agent is running.
            Err(error) if self.alive && !matches!(error, StatusError::Unreadable(_)) => {
                output::print_error(error);
                return Ok(ExitCode::from(NOT_ALIVE));
            }
            // Nor must a liveness probe wait for the node.
            status if self.alive => status?,
            status => status?.after_startup(),
        };

        output::print(&if self.json { status.json() } else { output::escaped(&status.text()) })?;

        if !status.is_running || status.is_overdue {
            Ok(ExitCode::from(NOT_ALIVE))
        } else if status.has_failed() && !self.alive {
            Ok(ExitCode::from(FAILED))
        } else {
            Ok(ExitCode::SUCCESS)
        }
    }
}

impl Status {
    fn has_failed(&self) -> bool {
        self.file.is_corrupt() || self.file.last_report.as_ref().is_some_and(|report| report.is_broken)
    }

    fn text(&self) -> String {
        let lines = if self.file.is_corrupt() { self.lines_for_damaged_file() } else { self.lines() };
        lines.iter().map(|line| format!("{line}\n")).collect()
    }

    fn lines_for_damaged_file(&self) -> Vec<String> {
        let running = if self.is_running { "An agent is running" } else { "No agent is running" };
        let file = self.folder.join(STATUS);
        vec![
            running.to_owned(),
            format!("The status file {} is corrupt. Fix: free up disk space or restart the agent", file.display()),
        ]
    }

    fn lines(&self) -> Vec<String> {
        let mut lines = vec![self.process()];
        if self.is_running {
            lines.extend_from_slice(&self.file.notice);
        }

        if let Some(last_report) = &self.file.last_report {
            lines.push(format!("Last scheduled report {}", describe_report(last_report)));
            lines.extend(self.absent());
        } else {
            lines.push("No scheduled report yet".to_owned());
        }

        if let Some(last_failure) = &self.file.last_failure
            && self.file.last_failure != self.file.last_report
        {
            lines.push(format!("Last failure {}", describe_report(last_failure)));
        }
        if let Some(last_send) = &self.last_send {
            lines.push(format!("Last `send` {}", describe_report(last_send)));
        }

        lines.push(self.next_report());
        lines
    }

    fn process(&self) -> String {
        let running = if self.is_running { "An agent is running" } else { "No agent is running. Last run" };
        let process = &self.file.process;
        let version = text_or_unknown(&process.version);
        let started = text_or_unknown(&process.started);

        format!("{running}: process {}, version {version}, started at {started}", process.id)
    }

    fn next_report(&self) -> String {
        let due = text_or_unknown(&self.file.next_due);

        if !self.is_running {
            "No reports are scheduled until the agent is started".to_owned()
        } else if self.is_overdue {
            format!("The next report is overdue (it was due at {due})")
        } else if output::parse_time(due).is_some_and(|due| due < SystemTime::now()) {
            format!("A report has been in progress since {due}")
        } else if self.file.last_report.as_ref().is_some_and(|report| report.is_postponed) {
            format!("The next report is due as soon as the node responds, or at {due}")
        } else {
            format!("The next report is due at {due}")
        }
    }

    /// Lists the fields omitted from the last report, with one line per cause.
    fn absent(&self) -> Vec<String> {
        // A `Vec` rather than a map, to keep the causes in report order.
        let mut paths_by_cause: Vec<(&str, Vec<&str>)> = Vec::new();
        for absence in &self.file.absent {
            let (Some(cause), Some(path)) = (&absence.cause, &absence.path) else { continue };
            match paths_by_cause.iter_mut().find(|(known, _)| *known == cause) {
                Some((_, paths)) => paths.push(path),
                None => paths_by_cause.push((cause, vec![path])),
            }
        }

        let line =
            |(cause, paths): &(&str, Vec<&str>)| format!("Omitted from that report: {} ({cause})", paths.join(", "));
        paths_by_cause.iter().map(line).collect()
    }

    fn json(&self) -> String {
        let Self { file, last_send, is_running, is_overdue, .. } = self;
        let mut object = json!({ "isOverdue": is_overdue, "isRunning": is_running, "status": file });
        if last_send.is_some() {
            object["lastSend"] = json!(last_send);
        }
        format!("{object:#}\n")
    }
}
