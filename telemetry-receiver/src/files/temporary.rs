//! Deletes temporary copies of the reports, even if the command is interrupted. Nothing would ever expire in them.
//!
//! A [`Temporary`] is deleted when it is dropped, or when a signal ends the process. SIGKILL and a power cut allow
//! neither, so the next process that creates the same file deletes the [abandoned](delete_abandoned) ones.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use telemetry_files::Access;
use tempfile::NamedTempFile;

use super::{directory, with_suffix};
use crate::system;

/// The end of a partial file's name, such as `backup.sqlite.Xq3f9a.part`.
const PART: &str = ".part";

/// The length of the random part of that name.
const RANDOM_LENGTH: usize = 6;

/// The suffix of the empty file that is locked while a partial file is in use. A lock on the partial file itself would
/// block SQLite on Windows, macOS and NFS.
const LOCK: &str = "-lock";

/// The suffixes of the files that are deleted together. The lock is last, because it guards the others.
const SUFFIXES: [&str; 5] = ["", "-journal", "-wal", "-shm", LOCK];

/// The paths of this process's temporary files and directories.
static IN_USE: Mutex<Vec<Entry>> = Mutex::new(Vec::new());

/// Deletes a path when it is dropped, or [on termination](delete_on_termination).
pub(crate) struct Temporary(Entry);

#[derive(Clone, PartialEq, Eq)]
enum Entry {
    File(PathBuf),
    Directory(PathBuf),
}

impl Temporary {
    /// Takes charge of a file, and of those that SQLite creates beside it.
    pub(crate) fn file(path: &Path) -> Self {
        Self::new(Entry::File(path.to_owned()))
    }

    /// Takes charge of a directory and its contents.
    pub(crate) fn directory(path: &Path) -> Self {
        Self::new(Entry::Directory(path.to_owned()))
    }

    fn new(entry: Entry) -> Self {
        in_use().push(entry.clone());
        Self(entry)
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        self.0.delete();
        in_use().retain(|entry| *entry != self.0);
    }
}

impl Entry {
    fn delete(&self) {
        match self {
            Self::File(path) => delete_file(path),
            Self::Directory(path) => _ = fs::remove_dir_all(path),
        }
    }
}

/// Makes Ctrl+C and other signals delete every [`Temporary`] before they end the process.
pub(crate) fn delete_on_termination() -> io::Result<()> {
    system::run_on_termination(|| {
        for entry in in_use().iter() {
            entry.delete();
        }
    })
}

/// Deletes a file, and those that SQLite creates beside it. Ignores errors, because most of them don't exist.
pub(crate) fn delete_file(path: &Path) {
    for suffix in SUFFIXES {
        let _ = fs::remove_file(with_suffix(path, suffix));
    }
}

/// Deletes the partial files that killed processes have left for `path`, but not those of running ones.
pub(crate) fn delete_abandoned(path: &Path) {
    let Ok(files) = fs::read_dir(directory(path)) else { return };

    for file in files.flatten() {
        let Some(part) = partial_file_of(path, &file.file_name()) else { continue };

        // Without a lock file, this may be a user's file, such as `backup.sqlite.upload.part`.
        let lock = telemetry_files::open_path(&with_suffix(&part, LOCK), Access::Read);
        if lock.is_ok_and(|lock| lock.try_lock_shared().is_ok()) {
            delete_file(&part);
        }
    }
}

/// Creates a partial file for `path`. It isn't [abandoned](delete_abandoned) while the returned lock is open.
pub(super) fn create_partial(path: &Path) -> io::Result<(NamedTempFile, File)> {
    let prefix = with_suffix(Path::new(path.file_name().unwrap_or_default()), ".");
    let mut builder = tempfile::Builder::new();
    builder.prefix(&prefix).rand_bytes(RANDOM_LENGTH).suffix(PART);

    let created = builder.make_in(directory(path), |part| {
        let lock = create_lock(&with_suffix(part, LOCK))?;
        Ok((telemetry_files::create_private(part)?, lock))
    })?;

    let ((file, lock), part) = created.into_parts();
    Ok((NamedTempFile::from_parts(file, part), lock))
}

fn create_lock(path: &Path) -> io::Result<File> {
    let lock = telemetry_files::create_private(path)?;
    // If the file system has no locks, no other process can take this one either, so it deletes nothing.
    let _ = lock.lock();

    // Until now, the file looked abandoned. If another process has deleted it, this error makes `tempfile` try again.
    if !path.exists() {
        return Err(io::ErrorKind::AlreadyExists.into());
    }

    // The service must be able to clean up after a command that ran as root.
    telemetry_files::give_to_owner(&lock, &fs::metadata(directory(path))?);
    Ok(lock)
}

/// Returns the partial file for `path` that has this name, or to which the journal or lock with this name belongs.
fn partial_file_of(path: &Path, name: &OsStr) -> Option<PathBuf> {
    let ending = name.as_encoded_bytes().strip_prefix(path.file_name()?.as_encoded_bytes())?;
    let (random, suffix) = str::from_utf8(ending).ok()?.strip_prefix('.')?.split_once(PART)?;

    let is_random = random.len() == RANDOM_LENGTH && random.bytes().all(|byte| byte.is_ascii_alphanumeric());
    (is_random && SUFFIXES.contains(&suffix)).then(|| with_suffix(path, &format!(".{random}{PART}")))
}

fn in_use() -> MutexGuard<'static, Vec<Entry>> {
    IN_USE.lock().unwrap_or_else(PoisonError::into_inner)
}
