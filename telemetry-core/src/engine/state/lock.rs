//! The state directory's lock. It uses a dedicated file, because the host may lock the directory itself.
//!
//! On Unix it uses `flock`. `fcntl` locks are per process, so two handles in one process would both acquire the lock
//! and add the saved counts to the same counters.

use std::fs::File;
use std::io;
use std::path::Path;

#[cfg(unix)]
use rustix::fs::{FlockOperation, flock};

pub(super) const FILE: &str = "telemetry.lock";

/// Releases the lock on drop. The file is never deleted, because two processes could then lock different files.
pub(super) struct Lock {
    #[cfg_attr(not(unix), expect(dead_code, reason = "closing the file unlocks it"))]
    file: File,
}

pub(super) enum LockError {
    /// Another process or handle holds the lock.
    Held,
    /// The file can't be opened or created.
    Open(io::Error),
    /// The file system doesn't support locks.
    #[cfg_attr(windows, expect(dead_code, reason = "Windows locks a file by opening it"))]
    Unsupported,
}

#[cfg(unix)]
impl Lock {
    pub(super) fn try_take(directory: &Path) -> Result<Self, LockError> {
        let file = telemetry_files::open_path(&directory.join(FILE), telemetry_files::Access::Append)
            .map_err(LockError::Open)?;

        // If root creates the lock file, the server's usual user must still be able to open it later.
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

/// Unlocks explicitly. Closing the file isn't enough, because a forked child may hold a copy of the descriptor.
#[cfg(unix)]
impl Drop for Lock {
    fn drop(&mut self) {
        let _ = flock(&self.file, FlockOperation::Unlock);
    }
}

#[cfg(windows)]
impl Lock {
    /// Acquires the lock by opening the file with sharing disabled.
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
