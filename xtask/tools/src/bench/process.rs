//! Reads process statistics from Linux's `/proc`. See proc(5).

use std::path::Path;
use std::time::Duration;
use std::{fs, thread};

use anyhow::{Context, Result};

/// The unit of CPU time in `/proc/PID/stat`.
const TICK: Duration = Duration::from_millis(10);

const SAMPLE_INTERVAL: Duration = Duration::from_millis(10);

/// The index of `utime` among the fields after the program's name. `stime` follows it.
const UTIME_INDEX: usize = 11;

/// The index of `cutime`. `cstime` follows it.
const CUTIME_INDEX: usize = 13;

/// Reads a number from the `status` file of a process or thread, which has lines such as `Threads:  2`.
pub(super) fn status(directory: &Path, name: &str) -> Result<f64> {
    let file = directory.join("status");
    let text = fs::read_to_string(&file)?;

    let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    let number = value.and_then(|value| value.split_whitespace().next()?.parse().ok());
    number.with_context(|| format!("{} has no {name}", file.display()))
}

/// Reads a size such as `VmRSS` from the `status` file, in MiB.
pub(super) fn mebibytes(directory: &Path, name: &str) -> Result<f64> {
    Ok(status(directory, name)? / 1024.0)
}

/// Returns the peak resident set size in MiB.
pub(super) fn peak_memory(directory: &Path) -> Result<f64> {
    mebibytes(directory, "VmHWM")
}

/// Samples `RssAnon` until the process exits, and returns its peak in MiB.
///
/// The kernel's own [peak](peak_memory) includes SQLite's memory-mapped pages, although it can reclaim them.
pub(super) fn sample_anonymous_memory(directory: &Path) -> f64 {
    let mut peak = 0.0;
    while let Ok(current) = mebibytes(directory, "RssAnon") {
        peak = current.max(peak);
        thread::sleep(SAMPLE_INTERVAL);
    }
    peak
}

/// Returns the number of voluntary context switches across all threads.
pub(super) fn context_switches(directory: &Path) -> Result<f64> {
    let mut total = 0.0;
    for thread in fs::read_dir(directory.join("task"))? {
        total += status(&thread?.path(), "voluntary_ctxt_switches")?;
    }
    Ok(total)
}

/// Returns a process's user and system CPU time.
pub(super) fn cpu_time(directory: &Path) -> Result<Duration> {
    user_and_system_time(directory, UTIME_INDEX)
}

/// Returns the total CPU time of this process's terminated descendants.
pub(super) fn cpu_time_of_children() -> Result<Duration> {
    user_and_system_time(Path::new("/proc/self"), CUTIME_INDEX)
}

fn user_and_system_time(directory: &Path, first_field: usize) -> Result<Duration> {
    let text = fs::read_to_string(directory.join("stat"))?;

    // The program's name is in parentheses and may contain spaces.
    let (_, fields) = text.rsplit_once(") ").context("no fields")?;
    let ticks = fields.split(' ').skip(first_field).take(2).map(str::parse::<u32>).sum::<Result<u32, _>>()?;
    Ok(TICK * ticks)
}
