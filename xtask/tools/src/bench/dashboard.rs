//! Times the dashboard with a million installations.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use telemetry_testkit::{Fleet, http};
use tempfile::TempDir;

use super::connection::Connection;
use super::{Budgets, build, median, milliseconds, process, show};
use crate::terminal::{headline, line};
use crate::workspace::{self, Receiver};

/// The size of the seed fleet, whose installations are duplicated up to a million.
const SEED_INSTALLATIONS: u32 = 370;
const SEED_DAYS: u32 = 90;

/// The number of times that each page is loaded.
const ROUNDS: usize = 5;

/// The limit in `packaging/kubernetes/receiver/receiver.yaml`, in MiB.
const MEMORY_LIMIT: f64 = 768.0;

/// The overview as its first visitor gets it. `vs=start` changes only its links, but bypasses the cache.
const FIRST_OVERVIEW: &str = "/?vs=start";

/// The overview from the cache, which waiting for the highlights has filled.
const REPEATED_OVERVIEW: &str = "/";

const PAGES: [&str; 17] = [
    FIRST_OVERVIEW,
    REPEATED_OVERVIEW,
    "/?period=1y&vs=start",
    "/?period=all&version=25.9",
    "/?environment.isKubernetes=true&vs=start",
    "/?environment.isKubernetes=true",
    "/?environment.isKubernetes=true&persistentSubscriptions.count=1..",
    "/?_back=25.9",
    "/?_largest=true",
    "/fields/version",
    "/fields/environment.os",
    "/fields/environment.os?environment.isKubernetes=true",
    "/fields/environment.totalMemory",
    "/fields/persistentSubscriptions.count",
    "/fields/persistentSubscriptions.count?environment.isKubernetes=true&environment.os=Debian",
    "/api/v1/releases.csv?period=all",
    "/api/v1/fields/environment.osVersion.csv?period=1y",
];

/// The pages that are timed again with a fleet that has counters.
const PAGES_WITH_COUNTERS: [&str; 7] = [
    FIRST_OVERVIEW,
    REPEATED_OVERVIEW,
    "/?environment.isKubernetes=true",
    "/?_largest=true",
    "/fields/usage.reads",
    "/fields/usage.reads?environment.isKubernetes=true",
    "/fields/usage.crashes",
];

/// The pages that are timed with a fleet that has a rate, and a counter with six labels.
const PAGES_WITH_RATES: [&str; 6] = [
    FIRST_OVERVIEW,
    "/?environment.isKubernetes=true",
    "/fields/requests.failed",
    "/fields/requests.failed?environment.isKubernetes=true",
    "/fields/requests.milliseconds",
    "/fields/requests.milliseconds?environment.isKubernetes=true",
];

pub(super) fn measure(other_receiver: Option<&Path>, budgets: &mut Budgets) -> Result<()> {
    let program = build("telemetry-receiver", &["--bins", "--example", "million"])?;
    let fleet = Fleet::until_yesterday(SEED_INSTALLATIONS, SEED_DAYS);

    line("Each receiver needs about 10 GB of disk space.");
    headline("Dashboard with a million installations per day for 90 days");
    measure_installations(&program, other_receiver, &fleet, &PAGES, budgets)?;

    headline("The same data with six counters");
    measure_installations(&program, other_receiver, &fleet.clone().with_counters(), &PAGES_WITH_COUNTERS, budgets)?;

    headline("The same data with a rate, and a counter with six labels");
    measure_installations(&program, other_receiver, &fleet.with_requests(), &PAGES_WITH_RATES, budgets)
}

fn measure_installations(
    program: &Path,
    other_receiver: Option<&Path>,
    fleet: &Fleet,
    pages: &[&str],
    budgets: &mut Budgets,
) -> Result<()> {
    let copier = program.with_file_name("examples/million");
    let current = LargeReceiver::start(program, &copier, fleet)?;
    show("all highlights after startup", current.wait_for_highlights().as_secs_f64(), "s");

    let other = other_receiver.map(|program| LargeReceiver::start(program, &copier, fleet)).transpose()?;
    if let Some(other) = &other {
        other.wait_for_highlights();
    }

    for page in pages {
        let time = median_time(&current.receiver, page)?;
        let label = match *page {
            FIRST_OVERVIEW => "first overview",
            REPEATED_OVERVIEW => "repeated overview",
            _ => page,
        };
        show(label, time, "ms");
        if let Some(other) = &other {
            let other_time = median_time(&other.receiver, page)?;
            show("  the other receiver", other_time, &format!("ms   {:.1} times as long", other_time / time));
        }
    }

    budgets.check("peak memory", current.peak_memory()?, "MiB", MEMORY_LIMIT, "");
    if let Some(other) = other {
        show("  the other receiver", other.peak_memory()?, "MiB");
    }
    Ok(())
}

/// A running receiver with a million installations.
struct LargeReceiver {
    receiver: Receiver,
    memory_sampler: JoinHandle<f64>,
    _directory: TempDir,
}

impl LargeReceiver {
    /// Imports a fleet and runs `copier` to multiply its installations. Each receiver binary does its own rollup,
    /// because the stored data differs between releases.
    fn start(program: &Path, copier: &Path, fleet: &Fleet) -> Result<Self> {
        // The database grows to gigabytes, and the default temporary directory may be a tmpfs.
        let directory = tempfile::tempdir_in(workspace::target()?)?;
        fs::write(directory.path().join("telemetry.catalogue.json"), fleet.catalogue())?;

        Receiver::start(program, directory.path(), &[])?.import(fleet, &[])?;
        workspace::succeed(Command::new(copier).arg(directory.path().join("telemetry.sqlite")))?;

        let receiver = Receiver::start(program, directory.path(), &[])?;
        let process = receiver.process.directory();
        let memory_sampler = thread::Builder::new().spawn(move || process::sample_anonymous_memory(&process))?;
        Ok(Self { receiver, memory_sampler, _directory: directory })
    }

    /// Waits for the background task, which would otherwise slow down the first pages, and returns how long that took.
    fn wait_for_highlights(&self) -> Duration {
        let started = Instant::now();
        let address = self.receiver.dashboard_address();

        while http::get(&address, "/").body.contains("Still comparing") {}
        started.elapsed()
    }

    /// Stops the receiver, and returns its highest memory usage since startup, in MiB.
    fn peak_memory(self) -> Result<f64> {
        drop(self.receiver);
        self.memory_sampler.join().ok().context("can't sample the receiver's memory")
    }
}

fn median_time(receiver: &Receiver, page: &str) -> Result<f64> {
    let times = (0..ROUNDS).map(|_| load_time(receiver, page)).collect::<Result<Vec<_>>>();
    Ok(median(times.with_context(|| format!("can't read {page}"))?))
}

/// Returns a page's load time in milliseconds.
fn load_time(receiver: &Receiver, page: &str) -> Result<f64> {
    let started = Instant::now();
    Connection::open(&receiver.dashboard_url)?.get(page)?;
    Ok(milliseconds(started.elapsed()))
}
