//! Recognizes a state directory that telemetry was using when the host forked.
//!
//! A fork inherits the counters, which contain the saved counts, but not telemetry's thread. If telemetry started again
//! there, it would add the saved counts a second time. The lock does not prevent that: a daemon closes its descriptors,
//! and its parent exits.

use std::path::{Path, PathBuf};
use std::process;
use std::sync::{Arc, Mutex, PoisonError, Weak};

/// The directories in use. Only `Builder::start` locks this, so telemetry's threads can't hold it during a fork.
static USES: Mutex<Vec<Weak<Use>>> = Mutex::new(Vec::new());

struct Use {
    directory: PathBuf,
    process: u32,
}

/// Marks a directory as in use until it is dropped. In a fork that is never, because its thread is gone.
pub(super) struct Claim {
    _use: Arc<Use>,
    is_inherited: bool,
}

impl Claim {
    pub(super) fn new(directory: &Path) -> Self {
        let own = Arc::new(Use { directory: directory.to_owned(), process: process::id() });

        let mut uses = USES.lock().unwrap_or_else(PoisonError::into_inner);
        uses.retain(|other| other.strong_count() > 0);
        let mut others = uses.iter().filter_map(Weak::upgrade);
        let is_inherited = others.any(|other| other.directory == own.directory && other.process != own.process);
        uses.push(Arc::downgrade(&own));

        Self { _use: own, is_inherited }
    }

    /// Whether telemetry was using the directory in the process of which this one is a fork.
    pub(super) fn is_inherited(&self) -> bool {
        self.is_inherited
    }
}
