//! Writes that survive a crash or a power failure.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use crate::{create_private, give_to_owner, system};

/// Replaces a file atomically, so that readers see either the old content or the new, even after a crash.
///
/// The content is first written to a temporary file, named by appending `ending` (such as `.new`) to the path.
/// Concurrent writers must use different endings. On Unix, the file's mode is set to `mode` regardless of the umask.
///
/// # Errors
///
/// If the file can't be written. The old content is kept, unless only the final directory sync failed.
pub fn replace(path: &Path, ending: &str, content: &[u8], mode: u32) -> io::Result<()> {
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(ending);
    let temporary = Path::new(&temporary);

    // Remove a temporary file left by a crash instead of reusing it, because it could be a link to another file.
    match fs::remove_file(temporary) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }

    if let Err(error) = write_new(temporary, content, mode).and_then(|()| fs::rename(temporary, path)) {
        let _ = fs::remove_file(temporary);
        return Err(error);
    }
    sync_directory_of(path)
}

/// Flushes a file or directory to disk. Unlike [`File::sync_all`], this works on macOS network and FUSE volumes.
///
/// # Errors
///
/// If the system can't write it.
pub fn sync(file: &File) -> io::Result<()> {
    file.sync_all().or_else(|error| system::sync_fallback(error, file))
}

/// Syncs a file's parent directory, so that creating or renaming the file survives a power failure.
///
/// Does nothing if the directory can't be synced: on Windows, on some file systems, or without read permission.
///
/// # Errors
///
/// If the system can't write the directory.
pub fn sync_directory_of(file: &Path) -> io::Result<()> {
    // Windows can't open a directory as a file. NTFS journals directory entries anyway.
    if cfg!(not(unix)) {
        return Ok(());
    }

    match File::open(directory_of(file)) {
        Ok(directory) => sync_directory(&directory),
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(()),
        Err(error) => Err(error),
    }
}

/// Syncs an open directory. Does nothing on file systems that don't support it, such as a VM's shared folder.
///
/// # Errors
///
/// If the system can't write the directory.
pub fn sync_directory(directory: &File) -> io::Result<()> {
    sync(directory).or_else(|error| match error.kind() {
        ErrorKind::PermissionDenied | ErrorKind::InvalidInput | ErrorKind::Unsupported => Ok(()),
        _ => Err(error),
    })
}

fn write_new(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    let mut file = create_private(path)?;
    system::set_mode(&file, mode);
    give_to_owner(&file, &fs::metadata(directory_of(path))?);

    file.write_all(content)?;
    sync(&file)
}

fn directory_of(file: &Path) -> &Path {
    file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names_in(directory: &Path) -> Vec<String> {
        let entries = fs::read_dir(directory).unwrap();
        let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[test]
    fn replace_removes_only_its_own_stale_temporary_file() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("file");
        for name in ["file", "file.new", "file.other"] {
            fs::write(directory.path().join(name), "the old text").unwrap();
        }

        replace(&file, ".new", b"new", 0o600).unwrap();

        assert_eq!(fs::read_to_string(&file).unwrap(), "new");
        assert_eq!(names_in(directory.path()), ["file", "file.other"]);
    }

    #[test]
    fn failed_replace_leaves_no_temporary_file() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("file");
        fs::create_dir(&file).unwrap();

        replace(&file, ".new", b"new", 0o600).unwrap_err();

        assert_eq!(names_in(directory.path()), ["file"]);
    }

    #[test]
    #[cfg(unix)]
    fn replace_does_not_follow_symlinks() {
        let directory = tempfile::tempdir().unwrap();
        let [file, temporary, other] = ["file", "file.new", "other"].map(|name| directory.path().join(name));
        fs::write(&other, "other").unwrap();
        for link in [&file, &temporary] {
            std::os::unix::fs::symlink(&other, link).unwrap();
        }

        replace(&file, ".new", b"new", 0o600).unwrap();

        assert_eq!(fs::read_to_string(&file).unwrap(), "new");
        assert_eq!(fs::read_to_string(&other).unwrap(), "other");
    }

    #[test]
    #[cfg(unix)]
    fn replace_sets_the_file_mode() {
        use std::os::unix::fs::MetadataExt;

        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("file");

        for mode in [0o644, 0o600] {
            replace(&file, ".new", b"", mode).unwrap();
            assert_eq!(file.metadata().unwrap().mode() & 0o777, mode);
        }
    }
}
