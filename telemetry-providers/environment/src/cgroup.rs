//! Reads a process's memory and CPU limits from cgroups v1 and v2.
//!
//! `/proc/PID/cgroup` lists a process's cgroups, each of which is a directory under `/sys/fs/cgroup`:
//!
//! | version | line in the list | file with the memory limit |
//! |---|---|---|
//! | 1 | `4:memory:/a/b` | `/sys/fs/cgroup/memory/a/b/memory.limit_in_bytes` |
//! | 2 | `0::/a/b` | `/sys/fs/cgroup/a/b/memory.max` |
//!
//! The limits of the parents, here `/a` and `/`, apply as well. A machine can use both versions at once, but each
//! controller, such as `memory`, belongs to only one of them.

use std::fmt::Display;
use std::path::{Component, Path, PathBuf};

use telemetry_core::CollectError;

use crate::file;

/// A snapshot of a process's cgroup membership. All paths are resolved under `root`.
#[derive(Clone, Debug)]
pub(crate) struct Cgroups {
    root: PathBuf,
    /// The text of `/proc/PID/cgroup`, if it can be read.
    listed: Option<String>,
}

/// The size limit for `/proc/PID/cgroup`, which allows a 4 KiB path for each controller.
const MAX_LIST_BYTES: usize = 64 * 1024;

/// The size limit for a cgroup's files. The longest, `memory.stat`, is about 1 KiB.
const MAX_FILE_BYTES: usize = 16 * 1024;

/// Linux's `PATH_MAX`.
const MAX_PATH_BYTES: usize = 4096;

/// A cgroup controller, such as `memory` or `cpu`.
struct Controller {
    name: &'static str,
    /// The controller's possible cgroup v1 mount points, relative to `/sys/fs/cgroup`.
    mounts: &'static [&'static str],
}

const MEMORY: Controller = Controller { name: "memory", mounts: &["memory"] };
const CPU: Controller = Controller { name: "cpu", mounts: &["cpu", "cpu,cpuacct"] };

impl Cgroups {
    /// Reads the current process's cgroups.
    pub(crate) fn new(root: &Path) -> Self {
        Self::for_process(root, "self")
    }

    /// Reads the cgroups of `process`, which is a PID or `self`.
    pub(crate) fn for_process(root: &Path, process: impl Display) -> Self {
        let bytes = file::read_proc(root, process, "cgroup", MAX_LIST_BYTES);

        // Every process belongs to a cgroup, so treat an empty file as unreadable.
        let listed = bytes.filter(|bytes| !bytes.is_empty());
        Self { root: root.to_owned(), listed: listed.map(String::from_utf8_lossy_owned) }
    }

    /// Returns the memory limits of the process's group and all its parents, in bytes.
    pub(crate) fn memory_limits(&self) -> Vec<u64> {
        let Some(location) = self.location(&MEMORY) else { return Vec::new() };
        let limits_in = |file_name, parse: fn(&str) -> Option<u64>| -> Vec<u64> {
            self.read_up_the_tree(&location, file_name).iter().filter_map(|file| parse(&file.text)).collect()
        };

        match location.version {
            Version::One => {
                let visible = limits_in("memory.limit_in_bytes", parse_limit);
                let inherited = limits_in("memory.stat", parse_hierarchical_limit);
                [visible, inherited].concat()
            }
            Version::Two => limits_in("memory.max", parse_limit),
        }
    }

    /// Returns the CPU quotas of the process's group and all its parents, rounded up to whole cores.
    pub(crate) fn core_limits(&self) -> Vec<u32> {
        let Some(location) = self.location(&CPU) else { return Vec::new() };

        match location.version {
            Version::One => {
                self.read_up_the_tree(&location, "cpu.cfs_quota_us").iter().filter_map(cores_in_v1).collect()
            }
            Version::Two => self.read_up_the_tree(&location, "cpu.max").iter().filter_map(cores_in_v2).collect(),
        }
    }

    /// Returns `true` if a cgroup's name shows that Kubernetes created it.
    pub(crate) fn is_kubernetes(&self) -> Result<bool, CollectError> {
        match &self.listed {
            Some(listed) => Ok(listed.contains("kubepods")),
            None if cfg!(target_os = "linux") => Err(CollectError::Unavailable("can't read /proc/self/cgroup")),
            None => Ok(false),
        }
    }

    /// Whether the CPU quotas can be read. A container sees only its own groups.
    pub(crate) fn has_visible_cpu_limits(&self) -> bool {
        let Some(location) = self.location(&CPU) else { return false };
        let exists_in = |mount: &&str| self.mount_directory(mount).join(relative_path(location.group)).is_dir();

        !is_outside(location.group) && location.mounts.iter().any(exists_in)
    }

    /// Finds the process's group for a controller.
    fn location(&self, controller: &Controller) -> Option<Location<'_>> {
        let lines: Vec<_> = self.listed.as_deref()?.lines().filter_map(Line::parse).collect();

        let has_controller = |line: &&Line<'_>| line.controllers.split(',').any(|name| name == controller.name);
        if let Some(line) = lines.iter().find(has_controller) {
            return Some(Location { version: Version::One, mounts: controller.mounts, group: line.group });
        }

        // In hybrid mode, where the other lines are v1 hierarchies, v2 is usually mounted at `unified`.
        let line = lines.iter().find(|line| line.controllers.is_empty())?;
        let mounts: &[&str] = if lines.len() > 1 { &["unified", ""] } else { &[""] };
        Some(Location { version: Version::Two, mounts, group: line.group })
    }

    /// Reads `file_name` in the cgroup and each of its ancestors, using the first mount point where it is found.
    ///
    /// In a container, the mount is often the group itself, so only the topmost directory exists.
    fn read_up_the_tree(&self, location: &Location<'_>, file_name: &str) -> Vec<LimitFile> {
        let group = relative_path(location.group);

        for mount in location.mounts {
            let mount = self.mount_directory(mount);
            let paths = group.ancestors().map(|group| mount.join(group).join(file_name));

            let files: Vec<_> = paths.filter_map(LimitFile::read).collect();
            if !files.is_empty() {
                return files;
            }
        }
        Vec::new()
    }

    fn mount_directory(&self, mount: &str) -> PathBuf {
        self.root.join("sys/fs/cgroup").join(mount)
    }
}

/// The location of a process's cgroup for one controller.
struct Location<'a> {
    version: Version,
    /// The candidate mount points, relative to `/sys/fs/cgroup`.
    mounts: &'static [&'static str],
    group: &'a str,
}

/// A line of `/proc/self/cgroup`: `number:controllers:group`, without controllers in version 2.
struct Line<'a> {
    controllers: &'a str,
    group: &'a str,
}

impl<'a> Line<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let (_, rest) = line.split_once(':')?;
        let (controllers, group) = rest.split_once(':')?;
        Some(Self { controllers, group })
    }
}

/// A cgroup limit file, such as `memory.max`.
struct LimitFile {
    path: PathBuf,
    text: String,
}

impl LimitFile {
    fn read(path: PathBuf) -> Option<Self> {
        let text = String::from_utf8(file::read(&path, MAX_FILE_BYTES)?).ok()?;
        Some(Self { path, text })
    }
}

#[derive(Clone, Copy)]
enum Version {
    One,
    Two,
}

/// Returns the cgroup's path relative to the mount point, or an empty path if it is outside our cgroup namespace.
fn relative_path(group: &str) -> PathBuf {
    if group.len() > MAX_PATH_BYTES || is_outside(group) {
        return PathBuf::new();
    }
    Path::new(group).components().filter(|component| matches!(component, Component::Normal(_))).collect()
}

/// Returns `true` if the cgroup is outside this process's cgroup namespace, which the kernel shows with `..`.
fn is_outside(group: &str) -> bool {
    Path::new(group).components().any(|component| component == Component::ParentDir)
}

/// Parses a limit. `max` and `-1` mean no limit.
fn parse_limit(text: &str) -> Option<u64> {
    text.trim().parse().ok()
}

/// Parses the limit in cgroup v1's `memory.stat`. It covers parents that a container can't see, such as its ECS task.
fn parse_hierarchical_limit(statistics: &str) -> Option<u64> {
    parse_limit(statistics.lines().find_map(|line| line.strip_prefix("hierarchical_memory_limit "))?)
}

/// Parses a cgroup v1 CPU limit, whose quota and period are in separate files.
fn cores_in_v1(quota_file: &LimitFile) -> Option<u32> {
    let quota = parse_limit(&quota_file.text)?;
    let period = file::read_small(&quota_file.path.with_file_name("cpu.cfs_period_us"))?;
    cores(quota, parse_limit(&period)?)
}

/// Parses a cgroup v2 CPU limit, whose quota and period are on one line, such as `150000 100000`.
fn cores_in_v2(limit_file: &LimitFile) -> Option<u32> {
    let (quota, period) = limit_file.text.split_once(' ')?;
    cores(parse_limit(quota)?, parse_limit(period)?)
}

/// Converts a CPU quota and period to cores, rounding up.
fn cores(quota: u64, period: u64) -> Option<u32> {
    if quota == 0 || period == 0 {
        return None;
    }
    Some(u32::try_from(quota.div_ceil(period)).unwrap_or(u32::MAX))
}

// Some fixture file names are invalid on Windows, which has no cgroups anyway.
#[cfg(all(test, unix))]
mod tests;
