//! Identifies another local process through `/proc`. On platforms other than Linux, no process ever matches.

use std::fmt::Display;
use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

use crate::file;

/// Linux records start times with 10 ms resolution, and .NET reports them a few milliseconds late.
const START_TOLERANCE: Duration = Duration::from_millis(100);

/// .NET computes its start time once, so that time is off by every later step of the clock.
const MAX_CLOCK_STEP: Duration = Duration::from_mins(1);

/// The node's executables in the images and the packages. Linux truncates `EventStore.ClusterNode` to 15 bytes.
const NODE_NAMES: [&str; 4] = ["KurrentDB", "EventStore.Clus", "kurrentd", "eventstored"];

const MAX_MOUNTS_BYTES: usize = 1024 * 1024;
#[cfg(target_os = "linux")]
const MAX_STAT_BYTES: usize = 4096;
const MAX_STATUS_BYTES: usize = 64 * 1024;

/// A process. The start time distinguishes it from a process with the same PID in another container.
#[derive(Clone, Copy)]
pub(crate) struct Process {
    pub(crate) id: u32,
    pub(crate) started: SystemTime,
}

/// Finds the processes that could be the one that a node reports, with their PIDs and start times as seen from here.
///
/// A node in a container reports the PID that it has inside, so containers that start together can't be told apart.
/// Don't pick the nearest start time: after a small step of the clock, that is a neighbour's.
pub(crate) fn node_candidates(root: &Path, reported: Process) -> Vec<Process> {
    if is_started_at(root, reported.id, reported.started) {
        return vec![reported];
    }

    let entries = fs::read_dir(root.join("proc")).into_iter().flatten().flatten();
    let ids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());

    let mut candidates = Vec::new();
    for id in ids.filter(|id| inner_id_of_node(root, *id) == Some(reported.id)) {
        let Some(started) = start_time(root, id) else { continue };

        // Outside containers, the PID identifies a node however far the clock was stepped. Every container has a PID 1.
        let is_identified_by_pid = id == reported.id && id != 1;
        if is_identified_by_pid || difference(started, reported.started) < MAX_CLOCK_STEP {
            candidates.push(Process { id, started });
        }
    }
    candidates
}

/// Returns `true` if the process with this PID started at `started`, and isn't the current process.
///
/// PIDs aren't unique across containers, so the PID alone could match an unrelated process.
pub(crate) fn is_started_at(root: &Path, process: u32, started: SystemTime) -> bool {
    if process == std::process::id() {
        return false;
    }
    start_time(root, process).is_some_and(|actual| difference(actual, started) < START_TOLERANCE)
}

/// Whether another process has the same root directory as this one. Each container has its own.
pub(crate) fn shares_root(root: &Path, process: u32) -> bool {
    let own = root_mount(root, "self");
    own.is_some() && own == root_mount(root, process)
}

/// Returns the PID that a process has in its own container, or `None` if it isn't a node.
fn inner_id_of_node(root: &Path, process: u32) -> Option<u32> {
    let status = file::read_proc(root, process, "status", MAX_STATUS_BYTES)?;
    let status = String::from_utf8_lossy(&status);
    let value = |key| status.lines().find_map(|line| line.strip_prefix(key));

    let name = value("Name:")?.trim();
    if !NODE_NAMES.iter().any(|known| known.eq_ignore_ascii_case(name)) {
        return None;
    }

    // This line has one PID for each nested namespace, from ours inwards.
    value("NSpid:")?.split_whitespace().last()?.parse().ok()
}

fn difference(one: SystemTime, other: SystemTime) -> Duration {
    one.duration_since(other).unwrap_or_else(|negative| negative.duration())
}

/// The file system mounted at `/`.
#[derive(PartialEq, Eq)]
struct Mount {
    device: String,
    /// The directory within the device that forms the mount's root.
    directory: String,
}

/// Finds a process's root mount in `mountinfo`, whose lines look like `28 1 254:0 / / rw - ext4 /dev/vda rw`.
fn root_mount(root: &Path, process: impl Display) -> Option<Mount> {
    let mounts = file::read_proc(root, process, "mountinfo", MAX_MOUNTS_BYTES)?;
    let mounts = String::from_utf8(mounts).ok()?;

    // Search backwards, because later mounts shadow earlier ones.
    mounts.lines().rev().find_map(|line| match line.split(' ').collect::<Vec<_>>()[..] {
        [_id, _parent, device, directory, "/", ..] => {
            Some(Mount { device: device.to_owned(), directory: directory.to_owned() })
        }
        _ => None,
    })
}

#[cfg(target_os = "linux")]
fn start_time(root: &Path, process: u32) -> Option<SystemTime> {
    let stat = file::read_proc(root, process, "stat", MAX_STAT_BYTES)?;
    linux::boot_time()?.checked_add(linux::start_after_boot(&stat)?)
}

#[cfg(not(target_os = "linux"))]
fn start_time(_root: &Path, _process: u32) -> Option<SystemTime> {
    None
}

#[cfg(target_os = "linux")]
pub(crate) mod linux {
    use std::time::{Duration, SystemTime};

    use rustix::param::clock_ticks_per_second;
    use rustix::time::{ClockId, clock_gettime};

    pub(crate) fn boot_time() -> Option<SystemTime> {
        let estimate = || {
            let since_boot = Duration::try_from(clock_gettime(ClockId::Boottime)).ok()?;
            SystemTime::now().checked_sub(since_boot)
        };

        // Being preempted between the two clock reads makes an estimate too late, so use the earliest of three.
        (0..3).filter_map(|_| estimate()).min()
    }

    /// Parses field 22 of `/proc/PID/stat`: the start time in clock ticks since boot.
    pub(super) fn start_after_boot(stat: &[u8]) -> Option<Duration> {
        // Field 2 is a name in parentheses, which can itself contain spaces and parentheses.
        let name_end = stat.iter().rposition(|byte| *byte == b')')?;
        let from_field_3 = std::str::from_utf8(&stat[name_end + 1..]).ok()?;
        let ticks: u64 = from_field_3.split_ascii_whitespace().nth(22 - 3)?.parse().ok()?;

        let ticks_per_second = u32::try_from(clock_ticks_per_second()).ok()?;
        Duration::from_secs(ticks).checked_div(ticks_per_second)
    }
}
