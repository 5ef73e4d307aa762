//! The pages of a receiver with a million reports of a year, while more arrive, and with a million installations.

use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, sleep};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result, ensure};
use telemetry_testkit::Fleet;

use super::connection::Connection;
use super::{Budgets, build, median, milliseconds, show};
use crate::terminal::headline;
use crate::workspace::Receiver;

/// With these installations, a year has a million reports.
const INSTALLATIONS: u32 = 1_400;
const DAYS: u32 = 73;
const REPEATS: u32 = 5;
const RETENTION: [&str; 2] = ["--retention", "400d"];

/// How often each page is read.
const ROUNDS: usize = 21;

/// The most time for the first page, and for any other one, in milliseconds.
const FIRST_PAGE_BUDGET: f64 = 100.0;
const OTHER_PAGE_BUDGET: f64 = 200.0;

/// Between two new reports.
const PAUSE: Duration = Duration::from_millis(10);

const PAGES: [&str; 14] = [
    "/",
    "/?period=1y",
    "/?period=all&version=25.1",
    "/?environment.isKubernetes=true&vs=start",
    "/?environment.isKubernetes=true",
    "/?environment.isKubernetes=true&persistentSubscriptions.count=1..",
    "/?_back=25.1",
    "/fields/version",
    "/fields/environment.os",
    "/fields/environment.os?environment.isKubernetes=true",
    "/fields/persistentSubscriptions.count",
    "/fields/persistentSubscriptions.count?environment.isKubernetes=true&environment.os=Debian",
    "/api/v1/releases.csv?period=all",
    "/api/v1/fields/environment.osVersion.csv?period=1y",
];

/// The fleet whose installations are copied until there are a million.
const COPIED_INSTALLATIONS: u32 = 370;
const COPIED_DAYS: u32 = 90;

pub(super) fn measure(budgets: &mut Budgets) -> Result<()> {
    let program = build("telemetry-receiver", &["--bins", "--example", "million"])?;
    measure_reports(&program, budgets)?;
    measure_installations(&program, budgets)
}

fn measure_installations(program: &Path, budgets: &mut Budgets) -> Result<()> {
    let directory = tempfile::tempdir()?;
    headline("The dashboard with a million installations on each of 90 days");
    Receiver::start(program, directory.path(), &[])?
        .import(&Fleet::until_yesterday(COPIED_INSTALLATIONS, COPIED_DAYS), &[])?;

    let copy = Command::new(program.with_file_name("examples/million"))
        .arg(directory.path().join("telemetry.sqlite"))
        .status()?;
    ensure!(copy.success(), "the installations could not be copied");

    let receiver = Receiver::start(program, directory.path(), &[])?;
    measure_pages(&receiver, budgets)
}

fn measure_pages(receiver: &Receiver, budgets: &mut Budgets) -> Result<()> {
    for page in PAGES {
        let times = (0..ROUNDS).map(|_| time(receiver, page)).collect::<Result<Vec<_>>>()?;
        let slowest = times.iter().copied().fold(0.0, f64::max);

        let budget = if page == "/" { FIRST_PAGE_BUDGET } else { OTHER_PAGE_BUDGET };
        budgets.check(page, median(times), "ms", budget, "(median)");
        show("", slowest, "ms (slowest)");
    }
    Ok(())
}

fn measure_reports(program: &Path, budgets: &mut Budgets) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let start = |options: &[&str]| Receiver::start(program, directory.path(), &[&RETENTION, options].concat());

    headline("The dashboard with a million reports of a year");
    let began = Instant::now();
    start(&[])?.import(&Fleet::until_yesterday(INSTALLATIONS, DAYS).repeating(REPEATS), &RETENTION)?;
    show("import", began.elapsed().as_secs_f64(), "s");

    let first = time(&start(&["--public"])?, "/")?;
    budgets.check("the first page after a start", first, "ms", OTHER_PAGE_BUDGET, "");

    let receiver = start(&[])?;
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        let sending = scope.spawn(|| send_until(&receiver, &is_done));
        let measured = measure_pages(&receiver, budgets);
        is_done.store(true, Ordering::Relaxed);
        show("reports that arrived meanwhile", sending.join().ok().context("the sender failed")?? as f64, "");
        measured
    })
}

/// The time until a page has arrived, in milliseconds.
fn time(receiver: &Receiver, page: &str) -> Result<f64> {
    let began = Instant::now();
    Connection::open(&receiver.urls[1])?.get(page)?;
    Ok(milliseconds(began.elapsed()))
}

/// Sends today's reports, again and again.
fn send_until(receiver: &Receiver, is_done: &AtomicBool) -> Result<u64> {
    let mut export = Vec::new();
    Fleet::new(INSTALLATIONS, 1, SystemTime::now()).export(&mut export)?;
    let lines = String::from_utf8(export)?;

    let mut connection = Connection::open(&receiver.urls[0])?;
    let mut sent = 0;
    for line in lines.lines().cycle().take_while(|_| !is_done.load(Ordering::Relaxed)) {
        let line: serde_json::Value = serde_json::from_str(line)?;
        connection.post(sent, line["text"].as_str().context("a line without a report")?)?;
        sent += 1;
        sleep(PAUSE);
    }
    Ok(sent)
}
