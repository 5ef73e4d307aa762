//! A PostgreSQL server with a temporary directory. Dropping the value, or the end of the process, removes both.

use std::fs;
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::Mutex;

use telemetry_testkit::Certificate;

use crate::support::wait_until;

pub(crate) struct Server {
    script: Child,
    pipes: Mutex<Option<(ChildStdin, BufReader<ChildStdout>)>>,
    /// With its socket.
    pub(crate) directory: PathBuf,
    /// Only a server with TLS needs one that is free.
    port: String,
}

/// `None` if the tests can't run. Then it says what they need.
pub(crate) fn installed() -> Option<()> {
    if programs().is_none() {
        skip("postgresql");
    }
    programs().map(drop)
}

/// Says what a test needs. The test harness would hide `eprintln!`.
pub(crate) fn skip(package: &str) {
    let _ = writeln!(io::stderr(), "Skipped: install Debian's package `{package}`");
}

/// Where Debian has the programs of each version.
fn programs() -> Option<PathBuf> {
    let versions = fs::read_dir("/usr/lib/postgresql").ok()?;
    versions.map(|version| version.unwrap().path().join("bin")).filter(|path| path.join("initdb").exists()).max()
}

impl Server {
    pub(crate) fn start() -> Self {
        Self::start_with("5432", &[])
    }

    /// Starts a server that also listens on this port of 127.0.0.1, with TLS.
    pub(crate) fn encrypted(port: &str, certificate: &Certificate) -> Self {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, certificate.pem()).unwrap();
        Self::start_with(port, &[("TELEMETRY_TEST_CERTIFICATE", file.path())])
    }

    fn start_with(port: &str, variables: &[(&str, &Path)]) -> Self {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/postgres/server.sh");
        let mut command = Command::new("/bin/sh");
        command.arg(script).env("PGPORT", port).envs(variables.iter().copied());
        let mut script = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let pipes = (script.stdin.take().unwrap(), BufReader::new(script.stdout.take().unwrap()));
        let mut server =
            Self { script, pipes: Mutex::new(Some(pipes)), directory: PathBuf::new(), port: port.to_owned() };
        server.directory = server.read_line().into();
        server
    }

    /// Runs a command of the script: `kill`, `start`, `pause` or `resume`.
    pub(crate) fn tell(&self, command: &str) {
        writeln!(self.pipes.lock().unwrap().as_mut().unwrap().0, "{command}").unwrap();
        assert_eq!(self.read_line(), "done");
    }

    fn read_line(&self) -> String {
        let mut line = String::new();
        self.pipes.lock().unwrap().as_mut().unwrap().1.read_line(&mut line).unwrap();
        line.trim_end().to_owned()
    }

    pub(crate) fn url(&self, database: &str) -> String {
        format!("postgres:///{database}?host={}&user=test", self.directory.display())
    }

    /// Runs a statement, and returns its rows as lines.
    pub(crate) fn sql(&self, database: &str, statement: &str) -> String {
        let options = ["--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--command", statement, database];
        String::from_utf8(self.run("psql", &options)).unwrap()
    }

    /// Changes a setting, also for the sessions that exist.
    pub(crate) fn set(&self, name: &str, value: &str) {
        self.sql("postgres", &format!("ALTER SYSTEM SET {name} = '{value}'"));
        self.sql("postgres", "SELECT pg_reload_conf()");
        // The server reads the file later. It tells the old sessions before it starts one with the new value.
        wait_until(|| self.sql("postgres", &format!("SHOW {name}")).trim_end() == value);
    }

    /// Ends the sessions of all other clients, and waits until they are gone.
    pub(crate) fn disconnect_clients(&self) {
        let terminate = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
            WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
        self.sql("postgres", terminate);
    }

    /// Begins a transaction, which lasts until the end of the returned program.
    pub(crate) fn transaction(&self, database: &str, statement: &str) -> Child {
        let mut command = self.command("psql", &["--no-psqlrc", "--quiet", database]);
        let mut session = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        writeln!(session.stdin.as_mut().unwrap(), "BEGIN; {statement};\n\\echo done").unwrap();
        BufReader::new(session.stdout.as_mut().unwrap()).read_line(&mut String::new()).unwrap();
        session
    }

    pub(crate) fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(programs().unwrap().join(program));
        command.args(["--username", "test", "--port", &self.port, "--host"]).arg(&self.directory).args(arguments);
        command
    }

    pub(crate) fn run(&self, program: &str, arguments: &[&str]) -> Vec<u8> {
        let output = self.command(program, arguments).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        output.stdout
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        *self.pipes.lock().unwrap() = None;
        let _ = self.script.wait();
    }
}
