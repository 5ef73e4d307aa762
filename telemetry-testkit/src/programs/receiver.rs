//! The real receiver, as a child process.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};

use crate::wait::{POLL_INTERVAL, TIMEOUT};
use crate::{Fleet, Running, allow_many_open_files, required_variables};

/// The file in the receiver's directory that captures its standard error.
const LOG_FILE: &str = "log";

/// A receiver that listens on free loopback ports. Dropping it kills the process.
#[derive(Debug)]
pub struct Receiver {
    /// The `serve` process.
    pub process: Running,
    program: PathBuf,
    directory: PathBuf,
    /// The URL that accepts reports, such as `http://127.0.0.1:8480/v1/reports`.
    pub endpoint_url: String,
    /// The dashboard's URL, such as `http://127.0.0.1:8481`.
    pub dashboard_url: String,
}

impl Receiver {
    /// Starts the receiver in `directory`, ignoring the caller's environment variables.
    pub fn start(program: &Path, directory: &Path, options: &[&str]) -> Result<Self> {
        let mut command = Command::new(program);
        command.env_clear().envs(required_variables()).current_dir(directory);
        Self::start_with(command, program, options)
    }

    /// Starts the receiver with a prepared command, which may run `program` through a wrapper such as `strace`.
    /// If the receiver exits before it listens, this fails at once, with its log.
    pub fn start_with(mut command: Command, program: &Path, options: &[&str]) -> Result<Self> {
        allow_many_open_files();

        let directory = command.get_current_dir().context("the command has no working directory")?.to_owned();
        let log_file = directory.join(LOG_FILE);
        command.args(["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"]).args(options);
        let mut process = Running(command.stderr(File::create(&log_file)?).spawn()?);

        let start = Instant::now();
        loop {
            // Check for an exit first, so that the log contains its cause.
            let exit_status = process.0.try_wait()?;
            let log = fs::read_to_string(&log_file)?;
            if let Some(status) = exit_status {
                bail!("the receiver exited during startup ({status}):\n{log}");
            }
            if let Some((endpoint_url, dashboard_url)) = logged_urls(&log) {
                return Ok(Self { process, program: program.to_owned(), directory, endpoint_url, dashboard_url });
            }

            ensure!(start.elapsed() < TIMEOUT, "the receiver isn't listening after {TIMEOUT:?}:\n{log}");
            sleep(POLL_INTERVAL);
        }
    }

    /// Returns the endpoint's host and port, such as `127.0.0.1:8480`.
    pub fn endpoint_address(&self) -> String {
        host_and_port(&self.endpoint_url)
    }

    /// Returns the dashboard's host and port, such as `127.0.0.1:8481`.
    pub fn dashboard_address(&self) -> String {
        host_and_port(&self.dashboard_url)
    }

    /// Returns everything that the receiver has logged so far.
    pub fn log(&self) -> Result<String> {
        Ok(fs::read_to_string(self.directory.join(LOG_FILE))?)
    }

    /// Imports the reports of a fleet, and returns what the command prints.
    pub fn import(&self, fleet: &Fleet, options: &[&str]) -> Result<String> {
        let mut import = Command::new(&self.program);
        import.env_clear().envs(required_variables()).current_dir(&self.directory).args(["import", "-"]).args(options);
        let mut import = import.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;

        let mut input = BufWriter::new(import.stdin.take().context("no input")?);
        fleet.export(&mut input)?;
        input.flush()?;
        drop(input);

        let output = import.wait_with_output()?;
        ensure!(output.status.success(), "the import failed");
        Ok(String::from_utf8(output.stdout)?)
    }
}

/// Returns the endpoint's URL and the dashboard's, once the receiver has logged both.
fn logged_urls(log: &str) -> Option<(String, String)> {
    let url_after = |phrase: &str| Some(log.split_once(phrase)?.1.split_once('\n')?.0.to_owned());

    let endpoint = url_after("Accepting reports at ")?;
    let dashboard = url_after("Serving the dashboard at ")?;
    Some((endpoint, dashboard))
}

fn host_and_port(url: &str) -> String {
    url.split('/').nth(2).unwrap_or_default().to_owned()
}
