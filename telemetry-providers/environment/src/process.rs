//! Identifies another local process through `/proc`. On platforms other than Linux, no process ever matches.

use std::path::Path;
use std::time::{Duration, SystemTime};

use crate::file;

/// Linux records start times with 10 ms resolution, and .NET reports them a few milliseconds late.
const START_TOLERANCE: Duration = Duration::from_millis(100);

const MAX_MOUNTS_BYTES: usize = 1024 * 1024;

/// A process. The start time distinguishes it from a process with the same PID in another container.
#[derive(Clone, Copy)]
pub(crate) struct Process {
    pub(crate) id: u32,
    pub(crate) started: SystemTime,
}

/// Returns `true` if the process with this PID started at `started`, and isn't the current process.
///
/// PIDs aren't unique across containers, so the PID alone could match an unrelated process.
pub(crate) fn is_started_at(root: &Path, process: u32, started: SystemTime) -> bool {
    if process == std::process::id() {
        return false;
    }
    let Some(actual) = start_time(root, process) else { return false };

    let difference = actual.duration_since(started).unwrap_or_else(|negative| negative.duration());
    difference < START_TOLERANCE
}

/// Whether another process has the same root directory as this one. Each container has its own.
pub(crate) fn shares_root(root: &Path, process: u32) -> bool {
    let own = root_mount(root, "self");
    own.is_some() && own == root_mount(root, &process.to_string())
}

/// The file system mounted at `/`.
#[derive(PartialEq, Eq)]
struct Mount {
    device: String,
    /// The directory within the device that forms the mount's root.
    directory: String,
}

/// Finds a process's root mount in `mountinfo`, whose lines look like `28 1 254:0 / / rw - ext4 /dev/vda rw`.
fn root_mount(root: &Path, process: &str) -> Option<Mount> {
    let mounts = file::read(&root.join("proc").join(process).join("mountinfo"), MAX_MOUNTS_BYTES)?;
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
    let stat = file::read(&root.join("proc").join(process.to_string()).join("stat"), 4096)?;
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
