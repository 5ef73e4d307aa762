//! Detects a state directory that telemetry was using when the host forked.
//!
//! The child inherits the counters, including the restored counts, but not the telemetry thread. Restarting telemetry
//! in the child would restore those counts a second time. The lock doesn't prevent this, because a daemon closes its
//! file descriptors and its parent exits.

use std::path::{Path, PathBuf};
use std::process;
use std::sync::{Arc, Mutex, PoisonError, Weak};

/// The directories in use. Only `Builder::start` locks this, so telemetry's threads can't hold it during a fork.
static CLAIMS: Mutex<Vec<Weak<ClaimEntry>>> = Mutex::new(Vec::new());

struct ClaimEntry {
    directory: PathBuf,
    process: u32,
}

/// Marks a directory as in use until dropped. A forked child never drops it, because the owning thread is gone.
pub(super) struct Claim {
    _entry: Arc<ClaimEntry>,
    is_inherited: bool,
}

impl Claim {
    pub(super) fn new(directory: &Path) -> Self {
        let own = Arc::new(ClaimEntry { directory: directory.to_owned(), process: process::id() });

        let mut claims = CLAIMS.lock().unwrap_or_else(PoisonError::into_inner);
        claims.retain(|other| other.strong_count() > 0);
        let mut others = claims.iter().filter_map(Weak::upgrade);
        let is_inherited = others.any(|other| other.directory == own.directory && other.process != own.process);
        claims.push(Arc::downgrade(&own));

        Self { _entry: own, is_inherited }
    }

    /// Whether the parent process was using the directory when it forked this one.
    pub(super) fn is_inherited(&self) -> bool {
        self.is_inherited
    }
}
