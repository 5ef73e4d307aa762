//! The real receiver, as a child process.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::{Fleet, Running, required_variables};

/// The file in the receiver's directory that captures its standard error.
const LOG_FILE: &str = "log";

/// A running receiver with a new database, for the demo and for measurements.
#[derive(Debug)]
pub struct Receiver {
    /// The `serve` process.
    pub process: Running,
    program: PathBuf,
    directory: PathBuf,
    /// The report endpoint and the dashboard.
    pub urls: [String; 2],
}

impl Receiver {
    /// Starts the receiver in `directory`, ignoring the caller's environment variables.
    pub fn start(program: &Path, directory: &Path, options: &[&str]) -> Result<Self> {
        let log = directory.join(LOG_FILE);
        let mut command = Command::new(program);
        command.env_clear().envs(required_variables()).current_dir(directory).stderr(File::create(&log)?);
        command.args(["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"]).args(options);
        let program = program.to_owned();
        let directory = directory.to_owned();
        let mut receiver = Self { process: Running(command.spawn()?), program, directory, urls: Default::default() };

        while receiver.urls.iter().any(String::is_empty) {
            ensure!(receiver.process.0.try_wait()?.is_none(), "the receiver exited:\n{}", fs::read_to_string(&log)?);
            sleep(Duration::from_millis(20));

            let text = fs::read_to_string(&log)?;
            let url_after = |phrase: &str| text.lines().find_map(|line| Some(line.split_once(phrase)?.1.to_owned()));

            // Benchmarks also start earlier releases, which word these lines differently.
            let reports = url_after("Accepting reports at ").or_else(|| url_after("Taking reports at "));
            let dashboard = url_after("Serving the dashboard at ").or_else(|| url_after("The dashboard is at "));
            receiver.urls = [reports, dashboard].map(Option::unwrap_or_default);
        }
        Ok(receiver)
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
