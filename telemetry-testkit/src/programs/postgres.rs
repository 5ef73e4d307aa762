//! A temporary PostgreSQL server, run by `postgres.sh`.
#![allow(clippy::unwrap_used, reason = "a panic fails the calling test")]

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;

use crate::{Certificate, wait_until};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/programs/postgres.sh");

/// Without TLS, the server listens only on a Unix socket, so this port doesn't have to be free.
const DEFAULT_PORT: &str = "5432";

/// A PostgreSQL server. It stops and deletes its files when this value is dropped or the process exits.
#[derive(Debug)]
pub struct Postgres {
    /// The directory with the server's socket, log and data.
    pub directory: PathBuf,
    script: Mutex<Child>,
    port: String,
}

impl Postgres {
    /// Returns whether Debian's package `postgresql` is installed.
    pub fn is_installed() -> bool {
        bin_directory().is_some()
    }

    /// Starts a server without `fsync`, which would slow down the tests.
    pub fn start() -> Self {
        Self::with(&[])
    }

    /// Starts a server with further command-line options, such as `["-c", "fsync=on"]`.
    pub fn with(options: &[&str]) -> Self {
        Self::spawn(DEFAULT_PORT, options, &[])
    }

    /// Starts a server that also accepts TLS connections on this port of 127.0.0.1.
    pub fn encrypted(port: &str, certificate: &Certificate) -> Self {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, certificate.pem()).unwrap();
        Self::spawn(port, &[], &[("TELEMETRY_TEST_CERTIFICATE", file.path())])
    }

    /// Performs an action on the server's processes: `kill`, `start`, `pause` or `resume`.
    pub fn control(&self, action: &str) {
        let mut script = self.script.lock().unwrap();
        writeln!(script.stdin.as_mut().unwrap(), "{action}").unwrap();
        assert_eq!(read_line(&mut script), "done");
    }

    /// Returns the URL of a database for the superuser `test`. It has no port, so that tests can add their own.
    pub fn url(&self, database: &str) -> String {
        format!("postgres:///{database}?host={}&user=test", self.directory.display())
    }

    /// Runs a statement, and returns one line per row.
    pub fn sql(&self, database: &str, statement: &str) -> String {
        self.run("psql", &["--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--command", statement, database])
    }

    /// Changes a setting for new and existing sessions.
    pub fn set(&self, name: &str, value: &str) {
        self.sql("postgres", &format!("ALTER SYSTEM SET {name} = '{value}'"));
        self.sql("postgres", "SELECT pg_reload_conf()");
        // The reload is asynchronous. Once a new session sees the value, the existing ones have been signalled.
        wait_until(|| self.sql("postgres", &format!("SHOW {name}")).trim_end() == value);
    }

    /// Terminates the sessions of all other clients, and waits until they are gone.
    pub fn disconnect_clients(&self) {
        let terminate = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
            WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
        self.sql("postgres", terminate);
    }

    /// Runs a statement in a transaction that stays open until the returned `psql` process exits.
    pub fn transaction(&self, database: &str, statement: &str) -> Child {
        let mut command = self.command("psql", &["--no-psqlrc", "--quiet", database]);
        let mut session = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        writeln!(session.stdin.as_mut().unwrap(), "BEGIN; {statement};\n\\echo done").unwrap();
        read_line(&mut session);
        session
    }

    /// Returns the command that connects a client program, such as `pg_dump`, to this server.
    pub fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(bin_directory().unwrap().join(program));
        command.args(["--username", "test", "--port", &self.port, "--host"]).arg(&self.directory).args(arguments);
        command
    }

    /// Runs a client program, which must succeed, and returns its output.
    pub fn run(&self, program: &str, arguments: &[&str]) -> String {
        crate::succeed(&mut self.command(program, arguments))
    }

    fn spawn(port: &str, options: &[&str], variables: &[(&str, &Path)]) -> Self {
        let mut command = Command::new("/bin/sh");
        command.arg(SCRIPT).args(options).env("PGPORT", port).envs(variables.iter().copied());
        let mut script = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();

        // The script prints the directory when the server is ready.
        let directory = read_line(&mut script);
        assert!(!directory.is_empty(), "can't start PostgreSQL");
        Self { directory: directory.into(), script: Mutex::new(script), port: port.to_owned() }
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        // `wait` closes the script's input, which makes it stop the server.
        if let Ok(script) = self.script.get_mut() {
            let _ = script.wait();
        }
    }
}

/// Returns the directory with the programs of the newest installed version.
fn bin_directory() -> Option<PathBuf> {
    let versions = fs::read_dir("/usr/lib/postgresql").ok()?;
    versions.flatten().map(|version| version.path().join("bin")).filter(|path| path.join("initdb").exists()).max()
}

/// Reads a one-line reply. Any output that was buffered after it is lost.
fn read_line(child: &mut Child) -> String {
    let mut line = String::new();
    BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
    line.trim_end().to_owned()
}
