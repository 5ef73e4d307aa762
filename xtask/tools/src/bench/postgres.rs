//! A PostgreSQL server for a measurement, and `pgbench` as the peer that only stores bodies.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::workspace;

/// `pgbench` takes at most 128 scripts.
const BODIES: usize = 100;

/// A PostgreSQL server with a temporary directory, and `pgbench`, which comes with it. Dropping it ends the server and removes its files.
pub(super) struct Postgres {
    /// It runs the server.
    script: Child,
    /// The directory with the server's socket.
    directory: String,
}

impl Postgres {
    pub(super) fn is_installed() -> bool {
        fs::exists("/usr/lib/postgresql").unwrap_or_default()
    }

    /// Starts a server that answers after a report is on disk.
    pub(super) fn start() -> Result<Self> {
        let path = workspace::root()?.join("telemetry-receiver/tests/postgres/server.sh");
        let mut script = Command::new("sh");
        script
            .arg(path)
            .args(["-c", "fsync=on", "-c", "max_connections=300"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut server = Self { script: script.spawn()?, directory: String::new() };

        // The script prints the directory when the server is ready.
        let mut line = String::new();
        BufReader::new(server.script.stdout.take().context("no output")?).read_line(&mut line)?;
        server.directory = line.trim_end().to_owned();
        ensure!(!server.directory.is_empty(), "can't start PostgreSQL");
        Ok(server)
    }

    pub(super) fn url(&self) -> String {
        format!("postgres:///postgres?host={}&user=test", self.directory)
    }

    /// Inserts bodies one by one for a while, and returns how many in a second.
    pub(super) fn insert(&self, bodies: &[String], connections: usize, time: Duration) -> Result<f64> {
        let table = "CREATE TABLE body (key TEXT PRIMARY KEY, body TEXT NOT NULL)";
        self.run(Command::new("psql").args(["--quiet", "--command", table]))?;

        let mut pgbench = Command::new("pgbench");
        pgbench.args(["--no-vacuum", "--protocol", "prepared", "--jobs", "2"]);
        pgbench.args(["--client", &connections.to_string(), "--time", &time.as_secs().to_string()]);

        let directory = tempfile::tempdir()?;
        for (number, body) in bodies.iter().take(BODIES).enumerate() {
            let script = directory.path().join(number.to_string());
            let insert = format!("INSERT INTO body (key, body) VALUES (:key, :body{number});\n");
            fs::write(&script, format!("\\set key random(1, {})\n{insert}", i64::MAX))?;
            pgbench.arg("--file").arg(script).arg("--define").arg(format!("body{number}={body}"));
        }

        let output = self.run(&mut pgbench)?;
        let rate = output.lines().find_map(|line| line.strip_prefix("tps = ")?.split(' ').next());
        Ok(rate.context("no rate found in the pgbench output")?.parse()?)
    }

    fn run(&self, command: &mut Command) -> Result<String> {
        let output = command.args(["--host", &self.directory, "--username", "test", "postgres"]).output()?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8(output.stdout)?)
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        // It runs until its input ends.
        drop(self.script.stdin.take());
        let _ = self.script.wait();
    }
}
