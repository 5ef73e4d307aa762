//! Puts a restored copy in the database's place, and saves the previous database under another name.
//!
//! The order of the links, renames and syncs matters: if the swap fails or is killed at any point, the old database
//! remains intact under at least one name.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use telemetry_files::{sync, sync_directory_of};

use crate::commands::unwritable;
use crate::failure::BoxError;
use crate::files::{directory, with_suffix};
use crate::store::database::backup::{REPLACED_SUFFIX, checkpoint};
use crate::store::database::error::Problem;
use crate::store::database::sqlite::wal::{self, INDEX, JOURNALS};

/// Replaces the database with `new`. Returns `None` if there was nothing to replace.
pub(super) async fn replace(database: &Path, new: &Path) -> Result<Option<Replaced>, BoxError> {
    // A program that has the database open would keep using the replaced file. Any other failure of the checkpoint is
    // harmless, because the WAL is then moved along with the file, and a damaged database must remain replaceable.
    if wal::check(database).is_ok()
        && let Err(cause) = checkpoint(database).await
        && Problem::new(&cause) == Problem::Locked
    {
        let fix = "stop the receiver and any tool that uses the database, such as Litestream";
        return Err(format!("can't restore while another program has {} open. Fix: {fix}", database.display()).into());
    }

    swap_files(database, new).map_err(|cause| {
        // On Windows, any program can block a rename by having the file open.
        if cfg!(windows) {
            let fix = "close any program that has the file open, such as a backup tool";
            format!("can't replace {}: {cause}. Fix: {fix}", database.display()).into()
        } else {
            unwritable(database, &cause)
        }
    })
}

/// The paths where `restore` saved previous databases.
pub(super) struct Replaced {
    /// The database that this restore replaced.
    pub(super) kept: PathBuf,
    /// The database saved by an earlier restore, if it had to be renamed.
    pub(super) renumbered: Option<PathBuf>,
}

/// Moves the database and its journals aside, and puts `new` in its place.
fn swap_files(database: &Path, new: &Path) -> io::Result<Option<Replaced>> {
    #[cfg(windows)]
    check_replaceable(database)?;

    let journals: Vec<_> = JOURNALS.into_iter().filter(|suffix| with_suffix(database, suffix).exists()).collect();

    let kept = with_suffix(database, REPLACED_SUFFIX);
    let has_old_files = database.exists() || !journals.is_empty();
    let renumbered = if has_old_files { renumber(&kept)? } else { None };

    // Hard-link the old file so that the new one can replace it atomically. If it were renamed instead, a crash could
    // leave no database, and the next start would create an empty one.
    if database.exists() {
        link_or_copy(database, &kept)?;
        sync_directory_of(database)?;
    }
    for suffix in &journals {
        fs::rename(with_suffix(database, suffix), with_suffix(&kept, suffix))?;
    }
    let _ = fs::remove_file(with_suffix(database, INDEX));

    if let Err(cause) = fs::rename(new, database) {
        // Unless a journal has moved, the database is unchanged, and `kept` would only look like a saved copy.
        if has_old_files && journals.is_empty() {
            let _ = undo_saving(&kept, renumbered.as_deref());
        }
        return Err(cause);
    }
    sync_directory_of(database)?;

    Ok(has_old_files.then_some(Replaced { kept, renumbered }))
}

/// Fails if another program prevents the file's deletion. A hard link to such a file couldn't be removed again either.
#[cfg(windows)]
fn check_replaceable(database: &Path) -> io::Result<()> {
    use std::os::windows::fs::OpenOptionsExt;

    /// The right to delete or rename a file. Requesting it changes nothing.
    const DELETE_ACCESS: u32 = 0x0001_0000;

    if database.exists() {
        File::options().access_mode(DELETE_ACCESS).open(database)?;
    }
    Ok(())
}

/// Removes `kept`, and returns its name to the database that an earlier restore saved.
fn undo_saving(kept: &Path, renumbered: Option<&Path>) -> io::Result<()> {
    fs::remove_file(kept)?;
    if let Some(renumbered) = renumbered {
        rename_database(renumbered, kept)?;
    }
    Ok(())
}

/// Creates a hard link, falling back to a copy on file systems that don't support them.
fn link_or_copy(from: &Path, to: &Path) -> io::Result<()> {
    if fs::hard_link(from, to).is_ok() {
        return Ok(());
    }

    fs::copy(from, to)?;
    // Windows syncs only files that are open for writing.
    sync(&File::options().write(true).open(to)?)
}

/// Renames a database such as `telemetry.sqlite.replaced` to `telemetry.sqlite.replaced.3`, with the next free number.
/// Returns the new path, or `None` if there is no such database.
fn renumber(kept: &Path) -> io::Result<Option<PathBuf>> {
    let prefix = format!("{}.", kept.file_name().unwrap_or_default().display());
    // A leftover journal such as `….replaced.2-wal` also reserves its number.
    let number_of = |name: &str| name.strip_prefix(&prefix)?.split('-').next()?.parse::<u32>().ok();
    let numbers = fs::read_dir(directory(kept))?.flatten().filter_map(|file| number_of(file.file_name().to_str()?));
    let renumbered = with_suffix(kept, &format!(".{}", numbers.max().unwrap_or_default() + 1));

    Ok(rename_database(kept, &renumbered)?.then_some(renumbered))
}

/// Renames a database and its journals. Returns `false` if none of those files exists.
fn rename_database(from: &Path, to: &Path) -> io::Result<bool> {
    let mut has_moved = false;
    for suffix in JOURNALS.into_iter().chain([""]) {
        match fs::rename(with_suffix(from, suffix), with_suffix(to, suffix)) {
            Ok(()) => has_moved = true,
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => {}
            Err(cause) => return Err(cause),
        }
    }
    Ok(has_moved)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_swap_leaves_the_files_as_they_were() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name);
        fs::write(path("db"), "live").unwrap();
        fs::write(path("db.replaced"), "earlier").unwrap();

        assert!(swap_files(&path("db"), &path("missing")).is_err());

        assert_eq!(fs::read_to_string(path("db")).unwrap(), "live");
        assert_eq!(fs::read_to_string(path("db.replaced")).unwrap(), "earlier");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 2);
    }

    #[test]
    fn failed_swap_keeps_the_copy_that_has_the_wal() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name);
        fs::write(path("db"), "live").unwrap();
        fs::write(path("db-wal"), "newest").unwrap();

        assert!(swap_files(&path("db"), &path("missing")).is_err());

        assert_eq!(fs::read_to_string(path("db.replaced")).unwrap(), "live");
        assert_eq!(fs::read_to_string(path("db.replaced-wal")).unwrap(), "newest");
    }
}
