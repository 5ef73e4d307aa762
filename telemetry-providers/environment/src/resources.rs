//! Measures the CPU cores, memory and disk space available to a process.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use sysinfo::{MemoryRefreshKind, System};
use telemetry_core::{CollectError, Context};

use crate::{CreatedAtStart, file};

const MAX_FILE_BYTES: usize = 64 * 1024;

/// Returns the number of cores in the CPU affinity of this process.
pub(crate) fn available_cores() -> Option<u32> {
    affinity().or_else(available_parallelism)
}

/// Returns the number of cores in the CPU affinity mask of the process with this PID.
pub(crate) fn available_cores_to(root: &Path, process: u32) -> Option<u32> {
    let status = file::read_proc(root, process, "status", MAX_FILE_BYTES)?;
    let status = String::from_utf8_lossy(&status);
    count(status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:"))?)
}

/// Returns the machine's total number of online cores.
#[cfg(target_os = "linux")]
pub(crate) fn online_cores(root: &Path) -> Option<u32> {
    let list = file::read(&root.join("sys/devices/system/cpu/online"), MAX_FILE_BYTES)?;
    count(std::str::from_utf8(&list).ok()?)
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn online_cores(_root: &Path) -> Option<u32> {
    available_parallelism()
}

/// Counts the cores in a CPU list such as `0-3,8`.
fn count(list: &str) -> Option<u32> {
    let mut total: u32 = 0;

    for range in list.trim().split(',') {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        let first: u32 = first.parse().ok()?;
        let last: u32 = last.parse().ok()?;

        total = total.checked_add(last.checked_sub(first)?)?.checked_add(1)?;
    }
    Some(total)
}

/// Returns the smallest of `cores` and `limits`.
pub(crate) fn limited_cores(cores: u32, limits: impl IntoIterator<Item = u32>) -> u32 {
    limits.into_iter().fold(cores, u32::min)
}

/// Reads the affinity mask directly. The standard library would reread the cgroups and round fractional quotas down.
#[cfg(target_os = "linux")]
fn affinity() -> Option<u32> {
    let cores = rustix::thread::sched_getaffinity(None).ok()?.count();
    Some(cores).filter(|cores| *cores > 0)
}

#[cfg(not(target_os = "linux"))]
fn affinity() -> Option<u32> {
    None
}

/// The fallback for non-Linux platforms, and for machines with more cores than fit in a `cpu_set_t`.
fn available_parallelism() -> Option<u32> {
    let cores = std::thread::available_parallelism().ok()?;
    Some(u32::try_from(cores.get()).unwrap_or(u32::MAX))
}

/// Returns the machine's memory in bytes.
pub(crate) fn total_memory() -> Option<u64> {
    let mut system = System::new().ok()?;
    system.refresh_memory_specifics(MemoryRefreshKind::nothing().with_ram());
    Some(system.total_memory()).filter(|bytes| *bytes > 0)
}

/// Returns the smallest of `machine` and `limits`. A limit of zero means no limit.
pub(crate) fn limited_memory(machine: u64, limits: impl IntoIterator<Item = u64>) -> u64 {
    limits.into_iter().filter(|limit| *limit > 0).fold(machine, u64::min)
}

/// The timeout for measuring the data directory, which may be on an unresponsive network file system.
const DATA_DIR_TIMEOUT: Duration = Duration::from_secs(1);

const NO_RESPONSE: CollectError = CollectError::Unavailable("timed out accessing the data directory");

/// Returns the size in bytes of the file system that contains `path`.
pub(crate) async fn disk_size(cx: &Context, path: &Path) -> Result<u64, CollectError> {
    let is_created_at_start = cx.setting().is_some_and(|CreatedAtStart(directory)| directory == path);
    let path = path.to_owned();

    let measure = move || {
        let path = if is_created_at_start { nearest_existing(&path) } else { path };
        file_system_size(&path)
    };
    cx.blocking(DATA_DIR_TIMEOUT, measure, NO_RESPONSE).await?
}

/// Returns `path` if it exists, or else its nearest existing ancestor, which is where it will be created.
fn nearest_existing(path: &Path) -> PathBuf {
    // Without the dot, the last ancestor of a relative path would be empty instead of the working directory.
    let path = Path::new(".").join(path);

    // Stop at a dangling symlink, because its target may be on a different file system.
    let is_missing = |path: &Path| path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound);
    path.ancestors().find(|ancestor| !is_missing(ancestor)).unwrap_or(&path).to_owned()
}

#[cfg(unix)]
fn file_system_size(path: &Path) -> Result<u64, CollectError> {
    let system = rustix::fs::statvfs(path).map_err(|_| UNREADABLE)?;
    let bytes = system.f_blocks.checked_mul(system.f_frsize);
    bytes.filter(|bytes| *bytes > 0).ok_or(NO_SIZE)
}

/// Uses `fs4`, because `sysinfo` would enumerate every disk and still miss network drives.
#[cfg(not(unix))]
fn file_system_size(path: &Path) -> Result<u64, CollectError> {
    let path = path.canonicalize().map_err(|_| UNREADABLE)?;
    let bytes = fs4::total_space(path).map_err(|_| UNREADABLE)?;
    Some(bytes).filter(|bytes| *bytes > 0).ok_or(NO_SIZE)
}

const UNREADABLE: CollectError = CollectError::Unavailable("can't read the data directory");
const NO_SIZE: CollectError = CollectError::NotThere("the data directory's file system doesn't report a size");

#[cfg(test)]
mod tests {
    use telemetry_core::testing::{PRODUCT, collect_in};
    use telemetry_core::{Reading, Telemetry};

    use super::*;
    use crate::{DataDirectory, EnvironmentProvider};

    #[test]
    fn cpu_lists_are_parsed_into_core_counts() {
        assert_eq!(["0", "0-3\n", "\t0-3,8,10-11\n", "127"].map(count), [1, 4, 7, 1].map(Some));
        assert_eq!(["", "\n", "3-0", "a", "0-", "0,,1", "0-4294967295"].map(count), [None; 7]);
    }

    #[test]
    fn available_cores_is_at_least_available_parallelism() {
        // The standard library's count can be lower, because it also applies the cgroup quota.
        assert!(available_cores() >= available_parallelism());
        assert!(available_parallelism() > Some(0));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn total_memory_matches_proc_meminfo() {
        let meminfo = std::fs::read_to_string("/proc/meminfo").unwrap();
        let kibibytes = meminfo.split_ascii_whitespace().nth(1).unwrap().parse::<u64>().unwrap();
        assert_eq!(total_memory(), Some(kibibytes * 1024), "{meminfo}");
    }

    #[track_caller]
    fn check(path: &str, expected: CollectError) {
        let host = Telemetry::builder(PRODUCT).setting(DataDirectory(path.into()));
        let size = collect_in(host, &EnvironmentProvider).unwrap().total_disk_space;
        assert_eq!(size, Reading::Absent(expected), "{path}");
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn disk_size_is_omitted_for_a_virtual_file_system() {
        check("/proc", NO_SIZE);
    }

    #[test]
    fn disk_size_is_omitted_for_a_missing_directory() {
        check("/no/such/directory", UNREADABLE);
        check("/dev/null/data", UNREADABLE);
        check("", UNREADABLE);
    }
}
