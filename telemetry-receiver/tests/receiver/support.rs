//! A receiver process with a temporary directory.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use jiff::Timestamp;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use sqlx::SqlitePool;
use telemetry_testkit::{DashboardPage, Fleet, Receiver, http, stopped_clock, succeed};
use tempfile::TempDir;

use crate::database;

pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_telemetry-receiver");

/// The time of all tests and receivers: 2026-12-22T12:00:00Z. It stands still, so that no minute or day ends during a test.
const NOW: Timestamp = Timestamp::constant(1_797_940_800, 0);

/// The library that stops the clock of a receiver.
static CLOCK: LazyLock<PathBuf> = LazyLock::new(|| stopped_clock(Path::new(env!("CARGO_TARGET_TMPDIR"))).unwrap());

/// A directory with a database, and the receiver that runs there.
pub(crate) struct TestReceiver {
    /// Declared first, so that the process is killed before its directory is deleted.
    running: Receiver,
    pub(crate) directory: TempDir,
    /// The directory of the receiver that it shares a database with, or its own.
    database: PathBuf,
    options: Vec<String>,
    /// Such as `127.0.0.1:8480`.
    pub(crate) reports: String,
    pub(crate) dashboard: String,
}

impl TestReceiver {
    pub(crate) fn start() -> Self {
        Self::with(&[])
    }

    pub(crate) fn with(options: &[&str]) -> Self {
        Self::traced(&[], options)
    }

    /// Writes these texts into files, which their options name.
    pub(crate) fn with_files(files: &[(&str, &str)], options: &[&str]) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut options = options.to_vec();
        for (option, text) in files {
            let name = option.trim_start_matches('-');
            fs::write(directory.path().join(name), text).unwrap();
            options.extend([*option, name]);
        }
        Self::create(directory, &[], &options)
    }

    /// Starts it by another program, such as strace with these arguments.
    pub(crate) fn traced(tracer: &[&str], options: &[&str]) -> Self {
        Self::create(tempfile::tempdir().unwrap(), tracer, options)
    }

    fn create(directory: TempDir, tracer: &[&str], options: &[&str]) -> Self {
        database::create(directory.path());
        Self::start_in(directory, tracer, options)
    }

    /// Starts it at this time, such as `2019-05-01T00:00:00Z`.
    pub(crate) fn start_at(time: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        set_clock(directory.path(), time);
        Self::create(directory, &[], &[])
    }

    /// Sets the clock of the receiver, and of the commands in its directory.
    pub(crate) fn set_clock(&self, time: &str) {
        set_clock(self.directory.path(), time);
    }

    /// Starts it with a database of an earlier release, from an archive with the files that belong to it.
    pub(crate) fn released(archive: &str, options: &[&str]) -> Self {
        Self::start_in(unpack(archive), &[], options)
    }

    /// The same at this time, such as `2026-12-26T12:00:00Z`.
    pub(crate) fn released_at(time: &str, archive: &str, options: &[&str]) -> Self {
        let directory = unpack(archive);
        set_clock(directory.path(), time);
        Self::start_in(directory, &[], options)
    }

    /// Another receiver on the same database, if that is PostgreSQL.
    #[allow(dead_code, reason = "a file has one receiver")]
    pub(crate) fn beside(other: &Self, options: &[&str]) -> Self {
        Self::start_with(tempfile::tempdir().unwrap(), other.database.clone(), &[], options)
    }

    fn start_in(directory: TempDir, tracer: &[&str], options: &[&str]) -> Self {
        let database = directory.path().to_owned();
        Self::start_with(directory, database, tracer, options)
    }

    fn start_with(directory: TempDir, database: PathBuf, tracer: &[&str], options: &[&str]) -> Self {
        let command = command(directory.path(), &database, tracer);
        let running = Receiver::start_with(command, PROGRAM.as_ref(), options).unwrap();
        let [reports, dashboard] = running.addresses();
        let options = options.iter().map(ToString::to_string).collect();
        Self { running, directory, database, options, reports, dashboard }
    }

    /// Kills it, and starts it again with the same database.
    pub(crate) fn restart(&mut self) {
        self.signal(Signal::KILL);
        self.wait();
        let command = command(self.directory.path(), &self.database, &[]);
        let options: Vec<_> = self.options.iter().map(String::as_str).collect();
        self.running = Receiver::start_with(command, PROGRAM.as_ref(), &options).unwrap();
        [self.reports, self.dashboard] = self.running.addresses();
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(crate) fn log(&self) -> String {
        self.running.log().unwrap()
    }

    pub(crate) fn pid(&self) -> Pid {
        Pid::from_child(&self.running.process.0)
    }

    /// Sends a report.
    pub(crate) fn post(&self, headers: &[&str], body: &(impl ToString + ?Sized)) -> http::Response {
        http::send(&self.reports, http::report_request(headers, &body.to_string()).as_bytes()).unwrap()
    }

    /// Sends a report with this key, and returns the status.
    pub(crate) fn post_as(&self, key: u128, report: &Value) -> u16 {
        self.post(&[&format!("Idempotency-Key: {}", uuid(key))], report).status
    }

    /// Imports these lines of an export, with options such as the database. Returns what the command prints.
    #[track_caller]
    pub(crate) fn import(&self, options: &[&str], lines: impl IntoIterator<Item = Value>) -> String {
        let lines: String = lines.into_iter().map(|line| format!("{line}\n")).collect();
        fs::write(self.path("export"), lines).unwrap();
        self.succeed(&[&["import", "export"], options].concat())
    }

    /// Counts the totals again, and compares the number of reports.
    #[track_caller]
    pub(crate) fn verify(&self, reports: u64) {
        let database = self.options.chunks(2).find(|option| option[0] == "--database").unwrap_or_default();
        let command: Vec<_> = ["verify"].into_iter().chain(database.iter().map(String::as_str)).collect();
        let verified = self.succeed(&command);
        let expected = format!("Recounted {reports} report");
        assert!(verified.starts_with(&expected) && verified.contains("totals are correct"), "{expected} {verified}");
    }

    pub(crate) fn get(&self, path: &str) -> http::Response {
        http::get(&self.dashboard, path)
    }

    #[track_caller]
    pub(crate) fn page(&self, url: &str) -> DashboardPage {
        // On a busy machine, the overview needs several requests. Each one compares at least one more counter.
        let mut response = self.get(url);
        while response.body.contains("not compared yet") {
            response = self.get(url);
        }

        let page = DashboardPage::parse(url, &response.body);
        assert_eq!(response.status, 200, "{url}: {}", page.text());
        page
    }

    /// Checks that each number with a link leads to that many installations, and that there are at least `least` of them.
    #[track_caller]
    pub(crate) fn check_links(&self, page: &DashboardPage, least: usize) {
        let mut checked = 0;
        for link in page.links() {
            let (Some(count), Some(filter)) = (link.count(), link.url.strip_prefix("/?")) else { continue };

            // Only the last day is compared, so download fewer days, unless the filter depends on the period.
            let needs_period = filter.split('&').any(|name| name.starts_with('_') || name.starts_with("period="));
            let period = if needs_period { "" } else { "&period=30d" };

            let days = self.get(&format!("/api/v1/installations.json?{filter}{period}")).json();
            assert_eq!(days.as_array().unwrap().last().unwrap()["active"], count, "{} leads to {filter}", page.url);
            checked += 1;
        }
        assert!(checked >= least, "{} has only {checked} numbers with links", page.url);
    }

    /// The rows of a table, such as `installations` or `fields/version`, for all days.
    #[track_caller]
    pub(crate) fn table(&self, name: &str) -> Vec<Value> {
        let reply = self.get(&format!("/api/v1/{name}.json?period=all"));
        // There are no reports yet.
        if reply.status == 404 { Vec::new() } else { reply.json().as_array().unwrap().clone() }
    }

    /// How many installations reported on each day with reports, or how many reports it has if they tell no installation.
    pub(crate) fn days(&self) -> Vec<(String, u64)> {
        let row = |row: &Value| {
            let count = row.get("installations").unwrap_or(&row["reports"]).as_u64().unwrap();
            (row["day"].as_str().unwrap().to_owned(), count)
        };
        self.table("installations").iter().map(row).filter(|(_, count)| *count > 0).collect()
    }

    /// The lines of an export.
    #[track_caller]
    pub(crate) fn export(&self, options: &[&str]) -> Vec<Value> {
        let lines = self.succeed(&[&["export"], options].concat());
        lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Runs another command in the same directory.
    pub(crate) fn run(&self, arguments: &[&str]) -> Output {
        self.command(arguments).output().unwrap()
    }

    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        self.command_by(&[], arguments)
    }

    /// Runs a command by another program, such as strace with these arguments.
    pub(crate) fn command_by(&self, tracer: &[&str], arguments: &[&str]) -> Command {
        let mut command = command(self.directory.path(), &self.database, tracer);
        command.args(arguments);
        command
    }

    /// Runs another command, and returns what it prints.
    #[track_caller]
    pub(crate) fn succeed(&self, arguments: &[&str]) -> String {
        succeed(&mut self.command(arguments))
    }

    /// Runs another command, which has to fail. Returns its message.
    #[track_caller]
    pub(crate) fn fail(&self, arguments: &[&str]) -> String {
        fail(&mut self.command(arguments))
    }

    /// The first column of what a query finds. Only the view `usage` is for other programs.
    pub(crate) fn query(&self, query: &'static str) -> Vec<String> {
        database::query(&self.database, query)
    }

    /// Whether its files, its database or its metrics contain this text.
    pub(crate) fn knows(&self, text: &str) -> bool {
        let files = fs::read_dir(self.directory.path()).unwrap();
        let files = files.map(|file| fs::read(file.unwrap().path()).unwrap());
        let mut all = files.chain(database::dump(&self.database)).chain([self.get("/metrics").body.into()]);
        all.any(|bytes| bytes.windows(text.len()).any(|window| window == text.as_bytes()))
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(self.pid(), signal).unwrap();
    }

    /// Waits for its end, and returns whether it succeeded.
    pub(crate) fn wait(&mut self) -> bool {
        self.running.process.0.wait().unwrap().success()
    }
}

/// A directory with the files of an archive. They are a database and what belongs to it.
fn unpack(archive: &str) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(archive);
    let mut tar = Command::new("tar");
    tar.arg("--extract").arg("--file").arg(archive).arg("--directory").arg(directory.path());
    assert!(tar.status().unwrap().success());
    database::restore(directory.path());
    directory
}

fn set_clock(directory: &Path, time: &str) {
    let time: Timestamp = time.parse().unwrap();
    fs::write(directory.join("clock"), time.as_second().to_string()).unwrap();
}

/// A command in this directory, which has a clock.
pub(crate) fn command(directory: &Path, database: &Path, tracer: &[&str]) -> Command {
    if !directory.join("clock").exists() {
        set_clock(directory, &time(0));
    }
    // Where files have a limit, writing is to fail instead of ending the program.
    let shell = ["/bin/sh", "-c", r#"trap "" XFSZ; exec "$0" "$@""#, PROGRAM];
    let words = [tracer, &shell].concat();
    let mut command = Command::new(words[0]);
    command.args(&words[1..]);
    command.env_clear().envs(database::variables(database)).current_dir(directory).stdin(Stdio::null());
    command.env("LD_PRELOAD", &*CLOCK);
    command
}

/// Runs a command of an operator who made a mistake. Returns the only line that it prints.
#[track_caller]
pub(crate) fn fail(command: &mut Command) -> String {
    let Output { status, stdout, stderr } = command.output().unwrap();
    let message = String::from_utf8(stderr).unwrap();

    // On a busy machine, a receiver that has just started can have the lock for long enough to cause this line.
    let lines = message.lines().filter(|line| !line.contains("Waiting for another receiver"));
    let is_one_line = stdout.is_empty() && lines.count() == 1;
    assert!(status.code() == Some(2) && is_one_line, "{command:?}: {status} {message}");
    message
}

pub(crate) fn query_file(file: &Path, query: &'static str) -> Vec<String> {
    with_database(file, async |pool| sqlx::query_scalar(query).fetch_all(pool).await)
}

/// Creates a database with these statements.
pub(crate) fn write_database(file: &Path, statements: &'static str) {
    with_database(file, async |pool| sqlx::raw_sql(statements).execute(pool).await);
}

pub(crate) fn with_database<T>(file: &Path, run: impl AsyncFnOnce(&SqlitePool) -> sqlx::Result<T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let options = sqlx::sqlite::SqliteConnectOptions::new().filename(file).create_if_missing(true);
        let pool = SqlitePool::connect_with(options).await.unwrap();
        let found = run(&pool).await.unwrap();
        pool.close().await;
        found
    })
}

/// A small report of one node.
pub(crate) fn report(installation: u128, node: u128, version: &str) -> Value {
    json!({
        "version": version,
        "cluster": { "nodeId": uuid(node) },
        "database": { "firstEpochId": uuid(installation) },
        "environment": { "coreCount": 4, "os": "Debian" },
    })
}

pub(crate) fn uuid(number: u128) -> String {
    let digits = format!("{number:032x}");
    [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]].join("-")
}

/// A line of an export, recorded this many days ago.
pub(crate) fn exported(report: &Value, days_ago: u64, key: u128) -> Value {
    json!({ "consent": true, "idempotencyKey": uuid(key), "text": report.to_string(), "time": time(days_ago) })
}

/// The time this many days ago, such as `2026-11-28T08:00:00Z`.
pub(crate) fn time(days_ago: u64) -> String {
    (NOW - Duration::from_secs(86_400 * days_ago)).to_string()
}

/// A simulated fleet that reports until yesterday, because a receiver counts complete days.
pub(crate) fn fleet(installations: u32, days: u32) -> Fleet {
    Fleet::new(installations, days, time(1).parse::<Timestamp>().unwrap().into())
}
