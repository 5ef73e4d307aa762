//! The lock of a state directory. It is on a file of telemetry's own, because the host may lock the directory itself.
//!
//! On Unix it is an `flock`. An `fcntl` lock would not do: it belongs to the process, so two handles in one process would
//! both get it, and each would add the saved counts to the same counters.

use std::fs::File;
use std::io;
use std::path::Path;

#[cfg(unix)]
use rustix::fs::{FlockOperation, flock};

pub(super) const FILE: &str = "telemetry.lock";

/// Dropping it unlocks the directory. The file stays, because deleting it would let two processes lock different files.
pub(super) struct Lock {
    #[cfg_attr(not(unix), expect(dead_code, reason = "closing the file unlocks it"))]
    file: File,
}

/// Why the lock was not taken.
pub(super) enum LockError {
    /// Another process or handle has it.
    Held,
    /// The file can't be opened or created.
    Open(io::Error),
    /// The file system has no locks.
    #[cfg_attr(windows, expect(dead_code, reason = "Windows locks a file by opening it"))]
    Unsupported,
}

#[cfg(unix)]
impl Lock {
    pub(super) fn try_take(directory: &Path) -> Result<Self, LockError> {
        let file = telemetry_files::open_path(&directory.join(FILE), telemetry_files::Access::Append)
            .map_err(LockError::Open)?;

        // After a run as root, the server's own user must still be able to open it.
        let directory = directory.metadata().map_err(LockError::Open)?;
        if telemetry_files::check_owner(&file, &directory).is_ok() {
            telemetry_files::give_to_owner(&file, &directory);
        }

        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => Ok(Self { file }),
            Err(rustix::io::Errno::WOULDBLOCK) => Err(LockError::Held),
            Err(_) => Err(LockError::Unsupported),
        }
    }
}

/// Closing the file is not enough, because a fork of the host may have a copy of its descriptor.
#[cfg(unix)]
impl Drop for Lock {
    fn drop(&mut self) {
        let _ = flock(&self.file, FlockOperation::Unlock);
    }
}

#[cfg(windows)]
impl Lock {
    /// Whoever has the file open has the lock.
    pub(super) fn try_take(directory: &Path) -> Result<Self, LockError> {
        use std::os::windows::fs::OpenOptionsExt;

        const SHARING_VIOLATION: i32 = 32;

        match File::options().write(true).create(true).truncate(false).share_mode(0).open(directory.join(FILE)) {
            Ok(file) => Ok(Self { file }),
            Err(error) if error.raw_os_error() == Some(SHARING_VIOLATION) => Err(LockError::Held),
            Err(error) => Err(LockError::Open(error)),
        }
    }
}

#[cfg(not(any(unix, windows)))]
impl Lock {
    pub(super) fn try_take(_directory: &Path) -> Result<Self, LockError> {
        Err(LockError::Unsupported)
    }
}

/// Whether somebody has locked the directory itself. To find out, it holds a shared lock for a moment.
#[cfg(unix)]
pub(super) fn is_directory_locked(directory: &Path) -> bool {
    let Ok(file) = File::open(directory) else { return false };
    let probe = Lock { file };
    flock(&probe.file, FlockOperation::NonBlockingLockShared) == Err(rustix::io::Errno::WOULDBLOCK)
}

/// Only Unix can lock a directory.
#[cfg(not(unix))]
pub(super) fn is_directory_locked(_directory: &Path) -> bool {
    false
}
