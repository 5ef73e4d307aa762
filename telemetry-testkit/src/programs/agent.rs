//! The real agent, as a child process.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use tempfile::NamedTempFile;

use crate::{Running, required_variables};

/// How long to wait for the agent. It is generous to allow for busy machines.
pub const AGENT_TIMEOUT: Duration = Duration::from_mins(1);

/// A builder for the agent's command line.
#[derive(Clone, Debug)]
pub struct Agent {
    program: PathBuf,
    options: BTreeMap<String, String>,
    variables: BTreeMap<String, String>,
}

impl Agent {
    /// Creates a command line for `program`, with no options.
    pub fn new(program: &Path) -> Self {
        Self { program: program.to_owned(), options: BTreeMap::new(), variables: BTreeMap::new() }
    }

    /// Sets an option, or changes its value.
    pub fn option(mut self, name: &str, value: impl Display) -> Self {
        self.options.insert(name.to_owned(), value.to_string());
        self
    }

    /// Sets an environment variable.
    pub fn variable(mut self, name: &str, value: impl Display) -> Self {
        self.variables.insert(name.to_owned(), value.to_string());
        self
    }

    /// Runs a subcommand to completion.
    pub fn to_its_end(&self, command: &[&str]) -> Result<Output> {
        Ok(self.command(command).output()?)
    }

    /// Starts `telemetry-agent run`.
    pub fn start(&self) -> Result<RunningAgent> {
        let log = NamedTempFile::new()?;
        let child = self.command(&["run"]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log.reopen()?).spawn()?;
        Ok(RunningAgent { _process: Running(child), log })
    }

    /// Builds the command, which inherits only the essential environment variables.
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command.env_clear().envs(required_variables()).envs(&self.variables).args(arguments);
        command.args(self.options.iter().flat_map(|(name, value)| [name, value]));
        command
    }
}

/// A running agent. Dropping it kills the process.
#[derive(Debug)]
pub struct RunningAgent {
    _process: Running,
    log: NamedTempFile,
}

impl RunningAgent {
    /// Waits until the log contains this text. Returns the whole log.
    pub fn wait_for(&self, text: &str) -> Result<String> {
        self.wait_until(text, |log| log.contains(text).then(|| log.to_owned()))
    }

    /// Waits until `find` finds something in the log.
    pub fn wait_until<T>(&self, what: &str, find: impl Fn(&str) -> Option<T>) -> Result<T> {
        let start = Instant::now();
        loop {
            let log = fs::read_to_string(&self.log)?;
            match find(&log) {
                Some(found) => return Ok(found),
                None if start.elapsed() > AGENT_TIMEOUT => bail!("the agent never wrote {what:?}, but:\n{log}"),
                None => sleep(Duration::from_millis(20)),
            }
        }
    }
}

/// Returns the report that follows this heading in the agent's log.
pub fn logged_report(log: &str, heading: &str) -> Result<String> {
    let (_, after) = log.split_once(heading).with_context(|| format!("no {heading:?} in:\n{log}"))?;
    let (_, text) = after.split_once('\n').context("nothing after the heading")?;
    let (report, _) = text.split_once("\n}\n").context("no end of the report")?;
    ensure!(report.starts_with("{\n"), "the report does not begin under its heading:\n{log}");
    Ok(format!("{report}\n}}"))
}
