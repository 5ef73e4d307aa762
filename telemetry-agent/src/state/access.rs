//! Finds out whether a running agent can still write the files that a report needs. Linux only.
//!
//! `check` can't simply try to write, because root can write anywhere. Nor does the status file help, because an agent
//! that has lost access can't update it. This module therefore checks owners and modes against the agent's user. It
//! reads them through `/proc/PID/root`, because a service with `DynamicUser=` can have an ID-mapped mount, where it
//! sees different owners from the rest of the system.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustix::fs::getxattr;

use super::LOCK;
#[cfg(feature = "record-sink")]
use super::record::RECORD;
use crate::findings::Problem;
use crate::log;

/// Returns the file access problem that will block the agent's next report, or `None` if none can be detected.
pub(crate) fn problem(folder: &Path, process_id: u64) -> Option<Problem> {
    let agent = Agent::from_proc(folder, PathBuf::from(format!("/proc/{process_id}")))?;

    #[cfg(feature = "record-sink")]
    if let Some(problem) = agent.history_problem() {
        return Some(problem);
    }
    agent.state_lock_problem().or_else(|| agent.log_problem())
}

/// The file that the core locks in the agent's folder.
const STATE_LOCK: &str = "telemetry.lock";

// The permission bits of a mode, for one class of users.
const READ: u32 = 0o4;
const WRITE: u32 = 0o2;
const SEARCH: u32 = 0o1;

/// The capability that bypasses file permission checks.
const CAP_DAC_OVERRIDE: u64 = 1 << 1;

struct Agent {
    /// The agent's `/proc/PID` directory.
    process: PathBuf,
    user: u32,
    groups: Vec<u32>,
    overrides_modes: bool,
    folder: Location,
}

/// A file or directory that the agent uses.
struct Location {
    /// The path under `/proc/PID/root`, which resolves in the agent's mount namespace.
    path: PathBuf,
    /// The path to show in messages.
    shown: PathBuf,
}

impl Location {
    fn join(&self, name: impl AsRef<Path>) -> Self {
        Self { path: self.path.join(&name), shown: self.shown.join(&name) }
    }

    fn parent(&self) -> Option<Self> {
        Some(Self { path: self.path.parent()?.to_owned(), shown: self.shown.parent()?.to_owned() })
    }
}

impl Agent {
    /// Reads the agent's user, groups and capabilities from its `/proc/PID` directory.
    ///
    /// Returns `None` unless the process has the folder's lock file open. An agent in a container stores a PID from its
    /// own namespace, which belongs to an unrelated process here.
    fn from_proc(folder: &Path, process: PathBuf) -> Option<Self> {
        let lock = open_files(&process).find(|file| is_same_file(&file.path, &folder.join(LOCK)))?;
        let folder = Location { shown: folder.to_owned(), ..lock.parent()? };

        let status = fs::read_to_string(process.join("status")).ok()?;
        let values = |name| status.lines().find_map(|line| line.strip_prefix(name)).map(str::split_whitespace);
        let capabilities = u64::from_str_radix(values("CapEff:")?.next()?, 16).ok()?;
        let overrides_modes = capabilities & CAP_DAC_OVERRIDE != 0;

        // Each line lists four IDs, of which the last is the filesystem ID.
        let user = values("Uid:")?.next_back()?.parse().ok()?;
        let groups = values("Groups:")?.chain(values("Gid:")?.next_back()).filter_map(|id| id.parse().ok()).collect();
        Some(Self { process, user, groups, overrides_modes, folder })
    }

    /// Checks access to the report history, and reports the outermost path that the agent can't use.
    #[cfg(feature = "record-sink")]
    fn history_problem(&self) -> Option<Problem> {
        let history = self.folder.join(RECORD);
        let needed_in_folder = if history.path.exists() { SEARCH } else { WRITE | SEARCH };

        self.mode_problem(&self.folder.parent()?, SEARCH)
            .or_else(|| self.mode_problem(&self.folder, needed_in_folder))
            .or_else(|| self.mode_problem(&history, READ | WRITE | SEARCH))
            .or_else(|| self.append_problem(&history.join(LOCK)))
            .or_else(|| self.append_problem(&history.join(newest_file(&history.path)?.file_name()?)))
    }

    /// Checks access to the core's lock file. The core waits until it can open that file, and then keeps it open.
    fn state_lock_problem(&self) -> Option<Problem> {
        let lock = self.folder.join(STATE_LOCK);
        if open_files(&self.process).any(|file| is_same_file(&file.path, &lock.path)) {
            return None;
        }
        self.mode_problem(&lock, READ | WRITE)
    }

    /// Checks access to the log directory. It is found by its open lock file, so `check` doesn't need `--log-dir`.
    fn log_problem(&self) -> Option<Problem> {
        // Without the log sink, reports don't depend on the log.
        if !cfg!(feature = "log-sink") {
            return None;
        }

        let directory = open_files(&self.process).find(|file| file.path.ends_with(log::LOCK))?.parent()?;
        self.mode_problem(&directory, WRITE | SEARCH)
            .or_else(|| self.append_problem(&directory.join(log::name_at(SystemTime::now()))))
    }

    /// Applies the rules of [`telemetry_files::check_owner`] for the agent's user, if the file exists.
    fn append_problem(&self, file: &Location) -> Option<Problem> {
        let metadata = fs::metadata(&file.path).ok()?;
        let trusted_users = [self.user, fs::metadata(file.path.parent()?).ok()?.uid()];
        if !trusted_users.contains(&metadata.uid()) {
            return Some(self.no_access(file));
        }

        if metadata.is_file() && metadata.nlink() > 1 {
            let path = file.shown.display();
            let reason = format!("the running agent can't write to {path} (the file has multiple hard links)");
            return Some(Problem::new(reason, "remove the other links"));
        }
        self.mode_problem(file, READ | WRITE)
    }

    fn mode_problem(&self, location: &Location, permissions: u32) -> Option<Problem> {
        let is_denied = !self.overrides_modes && self.lacks(&location.path, permissions);
        is_denied.then(|| self.no_access(location))
    }

    fn no_access(&self, location: &Location) -> Problem {
        let user = self.user;
        let reason = format!("the running agent (user {user}) has no access to {}", location.shown.display());
        let fix = if location.path.is_dir() {
            format!("make user {user} the owner of it and its contents, with write permission")
        } else {
            format!("make user {user} its owner, with write permission")
        };
        Problem::new(reason, fix)
    }

    /// Whether the path exists, and its mode denies the agent one of these permissions.
    fn lacks(&self, path: &Path, permissions: u32) -> bool {
        let Ok(file) = fs::metadata(path) else { return false };

        let granted = if file.uid() == self.user {
            file.mode() >> 6
        } else if has_access_control_list(path) {
            // An ACL can grant more than the mode shows.
            return false;
        } else if self.groups.contains(&file.gid()) {
            file.mode() >> 3
        } else {
            file.mode()
        };
        granted & permissions != permissions
    }
}

/// Returns a process's open files, except moved or deleted ones. `process` is its `/proc/PID` directory.
fn open_files(process: &Path) -> impl Iterator<Item = Location> {
    let descriptors = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();

    descriptors.filter_map(|descriptor| {
        let shown = fs::read_link(descriptor.path()).ok()?;
        let path = process.join("root").join(shown.strip_prefix("/").ok()?);
        is_same_file(&path, &descriptor.path()).then_some(Location { path, shown })
    })
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    let (Ok(one), Ok(other)) = (fs::metadata(one), fs::metadata(other)) else { return false };
    (one.dev(), one.ino()) == (other.dev(), other.ino())
}

fn has_access_control_list(path: &Path) -> bool {
    // With an empty buffer, the call returns only the size.
    getxattr(path, "system.posix_acl_access", &mut [0_u8; 0]).is_ok()
}

/// Returns the history file that is being appended to. Older files may belong to users that the agent ran as before.
#[cfg(feature = "record-sink")]
fn newest_file(history: &Path) -> Option<PathBuf> {
    let paths = fs::read_dir(history).ok()?.flatten().map(|entry| entry.path());
    let months = paths.filter(|path| path.extension().is_some_and(|extension| extension == "jsonl"));

    // `2026-11.jsonl` rolls over to `2026-11.2.jsonl`, so within a month, longer names are newer.
    months.max_by_key(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        (name.split('.').next().map(str::to_owned), name.len(), name)
    })
}
