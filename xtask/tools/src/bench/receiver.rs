//! Measures the receiver's throughput on SQLite and PostgreSQL against baselines that only store the request bodies.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime};
use std::{fs, str};

use anyhow::{Context, Result, bail};
use serde_json::Value;
use telemetry_testkit::{Fleet, Postgres};

use super::connection::Connection;
use super::pgbench::insert_rate;
use super::{Budgets, build, median, process, show};
use crate::terminal::{headline, line};
use crate::workspace::{self, Receiver, Running};

/// The number of times that the receiver and the baseline are each measured.
const ROUNDS: usize = 5;

/// How long each program is measured in a round.
const ROUND_TIME: Duration = Duration::from_secs(3);

/// The concurrency levels to measure. Each sender has one request in flight at a time.
const SENDERS: [usize; 2] = [64, 256];

/// Turns sequence numbers into random-looking idempotency keys. The factor is odd, so the keys never collide.
const KEY_FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;

pub(super) fn measure(other_receiver: Option<&Path>, budgets: &mut Budgets) -> Result<()> {
    let program = build("telemetry-receiver", &["--bins", "--example", "raw"])?;
    let reports = reports()?;

    for senders in SENDERS {
        headline(format_args!("Receiver with SQLite and {senders} senders on the same machine"));
        compare("axum", budgets, || {
            let baseline = measure_baseline(&program.with_file_name("examples/raw"), &reports, senders)?;
            Ok(Round { baseline, receiver: measure_receiver(&program, &[], &reports, senders)? })
        })?;
    }

    if let Some(other_receiver) = other_receiver {
        let senders = SENDERS[0];
        headline(format_args!("Both receivers with SQLite and {senders} senders on the same machine"));
        compare("the other", budgets, || {
            let baseline = measure_receiver(other_receiver, &[], &reports, senders)?.rate;
            Ok(Round { baseline, receiver: measure_receiver(&program, &[], &reports, senders)? })
        })?;
    }

    if !Postgres::is_installed() {
        line("Skipping PostgreSQL: it isn't installed. Fix: install the Debian package `postgresql`");
        return Ok(());
    }

    let bodies: Vec<_> = reports.iter().map(|report| report.join(&identifier(1))).collect();
    let key = tempfile::NamedTempFile::new()?;
    fs::write(&key, "0".repeat(64))?;
    for senders in SENDERS {
        headline(format_args!("Receiver with PostgreSQL and {senders} senders on the same machine"));
        compare("pgbench", budgets, || {
            // As in production, a commit returns only after the report is on disk.
            let server = Postgres::with(&["-c", "fsync=on"]);
            let baseline = insert_rate(&server, &bodies, senders, ROUND_TIME)?;
            let options =
                ["--database", &server.url("postgres"), "--key-file", key.path().to_str().context("no UTF-8")?];
            Ok(Round { baseline, receiver: measure_receiver(&program, &options, &reports, senders)? })
        })?;
    }
    Ok(())
}

/// Returns a fleet's reports, each split at its two identifiers. Joining the parts with a new ID simulates a new node.
fn reports() -> Result<Vec<Vec<String>>> {
    let mut export = Vec::new();
    Fleet::new(300, 1, SystemTime::now()).export(&mut export)?;

    let split = |line: &str| {
        let line: Value = serde_json::from_str(line)?;
        let mut report: Value = serde_json::from_str(line["text"].as_str().context("no text")?)?;
        report["cluster"]["nodeId"] = "|".into();
        report["database"]["firstEpochId"] = "|".into();
        Ok(report.to_string().split('|').map(str::to_owned).collect())
    };

    str::from_utf8(&export)?.lines().map(split).collect()
}

fn identifier(number: u64) -> String {
    format!("{number:08x}-0000-4000-8000-000000000000")
}

/// One measurement each of the receiver and the baseline.
struct Round {
    /// The baseline's throughput, in request bodies per second.
    baseline: f64,
    receiver: Measurement,
}

struct Measurement {
    /// Reports accepted per second.
    rate: f64,
    /// The peak memory usage in MiB.
    memory: f64,
}

/// Runs all rounds and prints the medians, because other load on the machine can slow down a single round.
fn compare(other: &str, budgets: &mut Budgets, round: impl Fn() -> Result<Round>) -> Result<()> {
    let rounds = (0..ROUNDS).map(|_| round()).collect::<Result<Vec<_>>>()?;
    let median = |value: fn(&Round) -> f64| median(rounds.iter().map(value).collect());

    show("reports per second", median(|round| round.receiver.rate), "");
    show(&format!("bodies per second stored by {other}"), median(|round| round.baseline), "");
    let ratio = median(|round| round.baseline / round.receiver.rate);
    budgets.check(&format!("bodies stored by {other} per report stored"), ratio, "", 1.33, "");
    budgets.check("most memory", median(|round| round.receiver.memory), "MiB", 64.0, "");
    Ok(())
}

fn measure_receiver(program: &Path, options: &[&str], reports: &[Vec<String>], senders: usize) -> Result<Measurement> {
    let directory = tempfile::tempdir_in(workspace::target()?)?;
    let receiver = Receiver::start(program, directory.path(), options)?;
    let rate = send(&receiver.endpoint_url, reports, senders)?;
    Ok(Measurement { rate, memory: process::peak_memory(&receiver.process.directory())? })
}

/// Returns the requests per second of the baseline server, which only stores the bodies in SQLite.
fn measure_baseline(program: &Path, reports: &[Vec<String>], senders: usize) -> Result<f64> {
    let directory = tempfile::tempdir_in(workspace::target()?)?;
    let mut command = Command::new(program);
    let mut process = Running(command.arg(directory.path().join("raw.sqlite")).stdout(Stdio::piped()).spawn()?);

    let mut url = String::new();
    BufReader::new(process.0.stdout.take().context("no output")?).read_line(&mut url)?;
    send(url.trim_end(), reports, senders)
}

/// Sends reports for one round, each from a different node, and returns the number accepted per second.
fn send(url: &str, reports: &[Vec<String>], senders: usize) -> Result<f64> {
    let next = AtomicU64::new(0);
    let started = Instant::now();
    let send = || -> Result<()> {
        let mut connection = Connection::open(url)?;
        while started.elapsed() < ROUND_TIME {
            let number = next.fetch_add(1, Ordering::Relaxed);
            let report = reports[number as usize % reports.len()].join(&identifier(number));
            connection.post(number.wrapping_mul(KEY_FACTOR), &report)?;
        }
        Ok(())
    };

    thread::scope(|scope| {
        let senders: Vec<_> = (0..senders).map(|_| scope.spawn(send)).collect();
        senders.into_iter().try_for_each(|sender| sender.join().unwrap_or_else(|_| bail!("a sender panicked")))
    })?;

    Ok(next.into_inner() as f64 / started.elapsed().as_secs_f64())
}
