//! Finds out whether a running agent can still write its report history. Linux only.
//!
//! `check` can't find that out by trying, because root can write everything. The status file doesn't show it either, because
//! an agent that has lost its directory can't update that file. So this module compares owners and modes with the agent's
//! user. It reads them through `/proc/PID/root`, because a service with `DynamicUser=` can have an ID-mapped mount, and then
//! sees other owners than the rest of the system.

use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::getxattr;

use super::folders::LOCK;
use super::record::RECORD;
use crate::findings::Problem;

/// Returns why the agent with this process ID can't write the history in this folder; `None` if it can, or if that is unknown.
pub(crate) fn problem(folder: &Path, process_id: u64) -> Option<Problem> {
    let agent = Agent::holding(folder, &PathBuf::from(format!("/proc/{process_id}")))?;
    let denied = agent.first_denied(folder)?;

    let user = agent.user;
    let reason = format!("the running agent (user {user}) has no access to {}", denied.display());
    let fix = if denied.is_dir() {
        format!("make user {user} the owner of it and its contents, with write permission")
    } else {
        format!("make user {user} its owner, with write permission")
    };
    Some(Problem::new(reason, fix))
}

// The permission bits of a mode, for one class of users.
const READ: u32 = 0o4;
const WRITE: u32 = 0o2;
const SEARCH: u32 = 0o1;

/// The bit of the capability that overrides all modes.
const CAP_DAC_OVERRIDE: u64 = 1 << 1;

/// A running agent whose access depends on owners and modes.
struct Agent {
    user: u32,
    groups: Vec<u32>,
    /// The path that leads to its folder through its own mounts.
    folder: PathBuf,
}

impl Agent {
    /// Reads the agent from its directory in `/proc`.
    ///
    /// An agent in a container has stored an ID that belongs to another process here. So the process has to have the folder's
    /// lock file open.
    fn holding(folder: &Path, process: &Path) -> Option<Self> {
        let lock = fs::metadata(folder.join(LOCK)).ok()?;
        let is_lock = |path: &Path| fs::metadata(path).is_ok_and(|file| is_same_file(&file, &lock));

        let descriptors = fs::read_dir(process.join("fd")).ok()?;
        let descriptor = descriptors.flatten().map(|entry| entry.path()).find(|path| is_lock(path))?;
        let own_lock = process.join("root").join(fs::read_link(descriptor).ok()?.strip_prefix("/").ok()?);
        if !is_lock(&own_lock) {
            return None;
        }

        let status = fs::read_to_string(process.join("status")).ok()?;
        let values = |name| status.lines().find_map(|line| line.strip_prefix(name)).map(str::split_whitespace);
        let capabilities = u64::from_str_radix(values("CapEff:")?.next()?, 16).ok()?;
        if capabilities & CAP_DAC_OVERRIDE != 0 {
            return None;
        }

        // Of the four IDs in each line, the last one applies to files.
        let user = values("Uid:")?.next_back()?.parse().ok()?;
        let groups = values("Groups:")?.chain(values("Gid:")?.next_back()).filter_map(|id| id.parse().ok()).collect();
        Some(Self { user, groups, folder: own_lock.parent()?.to_owned() })
    }

    /// Returns the outermost path that the next report needs and the agent can't use. `folder` is the path to show.
    fn first_denied(&self, folder: &Path) -> Option<PathBuf> {
        if self.lacks(self.folder.parent()?, SEARCH) {
            return folder.parent().map(Path::to_owned);
        }

        let history = self.folder.join(RECORD);
        let needed = if history.exists() { SEARCH } else { WRITE | SEARCH };
        if self.lacks(&self.folder, needed) {
            return Some(folder.to_owned());
        }
        if self.lacks(&history, READ | WRITE | SEARCH) {
            return Some(folder.join(RECORD));
        }

        // The history also rejects a file that belongs to neither the writer nor the directory's owner.
        let trusted = [self.user, fs::metadata(&history).ok()?.uid()];
        let is_rejected = |path: &Path| fs::metadata(path).is_ok_and(|file| !trusted.contains(&file.uid()));

        let mut files = [Some(history.join(LOCK)), newest_file(&history)].into_iter().flatten();
        let denied = files.find(|file| self.lacks(file, READ | WRITE) || is_rejected(file))?;
        Some(folder.join(RECORD).join(denied.file_name()?))
    }

    /// Whether the path exists, and its mode denies the agent one of these permissions.
    fn lacks(&self, path: &Path, permissions: u32) -> bool {
        let Ok(file) = fs::metadata(path) else { return false };

        let granted = if file.uid() == self.user {
            file.mode() >> 6
        } else if has_access_control_list(path) {
            // The list can grant more than the mode shows.
            return false;
        } else if self.groups.contains(&file.gid()) {
            file.mode() >> 3
        } else {
            file.mode()
        };
        granted & permissions != permissions
    }
}

fn is_same_file(one: &Metadata, other: &Metadata) -> bool {
    (one.dev(), one.ino()) == (other.dev(), other.ino())
}

fn has_access_control_list(path: &Path) -> bool {
    // With an empty buffer, the call returns only the size.
    getxattr(path, "system.posix_acl_access", &mut [0_u8; 0]).is_ok()
}

/// The file that the history continues. Earlier months may belong to earlier users.
fn newest_file(history: &Path) -> Option<PathBuf> {
    let paths = fs::read_dir(history).ok()?.flatten().map(|entry| entry.path());
    let months = paths.filter(|path| path.extension().is_some_and(|extension| extension == "jsonl"));

    // `2026-11.jsonl` continues in `2026-11.2.jsonl`, so within a month, the longer name is the later one.
    months.max_by_key(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        (name.split('.').next().map(str::to_owned), name.len(), name)
    })
}
