//! Files on Linux and macOS, where they have an owner and a mode.

use std::fs::{File, Metadata, OpenOptions};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::Path;

use rustix::fs::{CWD, Mode, OFlags};
use rustix::io::Errno;
use rustix::process::geteuid;

use crate::{Access, NOT_REGULAR};

/// Like [`open_path`](crate::open_path), but relative to an open directory, which can't be swapped out. Unix only.
///
/// # Errors
///
/// If the file can't be opened, or is not a regular file.
pub fn open(directory: impl AsFd, name: &Path, access: Access) -> io::Result<File> {
    let flags = match access {
        Access::Read => OFlags::RDONLY,
        Access::Append => OFlags::RDWR | OFlags::APPEND | OFlags::CREATE,
    };
    let flags = flags | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;

    let file = match rustix::fs::openat(directory, name, flags, Mode::RUSR | Mode::WUSR) {
        Ok(file) => File::from(file),
        // A link, a socket or a directory.
        Err(Errno::LOOP | Errno::NXIO | Errno::ISDIR) => return Err(io::Error::other(NOT_REGULAR)),
        Err(cause) => return Err(cause.into()),
    };

    if file.metadata()?.is_file() { Ok(file) } else { Err(io::Error::other(NOT_REGULAR)) }
}

pub(crate) fn open_path(path: &Path, access: Access) -> io::Result<File> {
    open(CWD, path, access)
}

pub(crate) fn private_options() -> OpenOptions {
    let mut options = File::options();
    options.mode(0o600);
    options
}

pub(crate) fn check_owner(file: &File, directory: &Metadata) -> io::Result<()> {
    check_trusted(&file.metadata()?, &[geteuid().as_raw(), directory.uid()])
}

fn check_trusted(file: &Metadata, trusted_users: &[u32]) -> io::Result<()> {
    if !trusted_users.contains(&file.uid()) {
        return Err(io::Error::other(
            "the file is owned by another user. Fix: give it the same owner as its directory",
        ));
    }
    if file.nlink() > 1 {
        return Err(io::Error::other("the file has multiple hard links. Fix: remove the other links"));
    }
    Ok(())
}

pub(crate) fn give_to_owner(created: &File, directory: &Metadata) {
    const ROOT: u32 = 0;

    if directory.uid() == ROOT || !geteuid().is_root() {
        return;
    }
    if created.metadata().is_ok_and(|created| created.uid() == ROOT) {
        let _ = fchown(created, Some(directory.uid()), Some(directory.gid()));
    }
}

/// Ignores errors, because some file systems have no modes.
pub(crate) fn set_mode(file: &File, mode: u32) {
    let _ = file.set_permissions(PermissionsExt::from_mode(mode));
}

/// Falls back to `fsync` if `File::sync_all` failed because the file system doesn't support it.
///
/// On macOS, `sync_all` uses `F_FULLFSYNC`, which network and FUSE volumes reject. Any other error is returned
/// unchanged: after a failed write, a second sync can succeed even though the data is lost.
pub(crate) fn sync_fallback(error: io::Error, file: &File) -> io::Result<()> {
    const NOT_SUPPORTED: [Errno; 4] = [Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOTTY, Errno::INVAL];

    if Errno::from_io_error(&error).is_some_and(|number| NOT_SUPPORTED.contains(&number)) {
        Ok(rustix::io::retry_on_intr(|| rustix::fs::fsync(file))?)
    } else {
        Err(error)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;
    use std::process::Command;

    use super::*;

    /// Calls `create` with a fresh path, then asserts the result of opening that path in each access mode.
    #[track_caller]
    fn assert_open_result(create: impl FnOnce(&Path), expected: Result<(), &str>) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        create(&path);

        for access in [Access::Read, Access::Append] {
            let opened = open_path(&path, access).and_then(|file| check_owner(&file, &directory.path().metadata()?));
            assert_eq!(opened.map_err(|error| error.to_string()), expected.map_err(str::to_owned), "{access:?}");
        }
    }

    #[test]
    fn only_regular_files_are_opened() {
        assert_open_result(|path| fs::write(path, "").unwrap(), Ok(()));
        assert_open_result(|path| symlink("/etc/hosts", path).unwrap(), Err(NOT_REGULAR));
        assert_open_result(|path| symlink(path, path).unwrap(), Err(NOT_REGULAR));
        assert_open_result(
            |path| assert!(Command::new("mkfifo").arg(path).status().unwrap().success()),
            Err(NOT_REGULAR),
        );
    }

    #[test]
    fn hard_linked_file_is_rejected() {
        let linked = |path: &Path| {
            fs::write(path, "").unwrap();
            fs::hard_link(path, path.with_extension("second")).unwrap();
        };

        assert_open_result(linked, Err("the file has multiple hard links. Fix: remove the other links"));
    }

    #[test]
    fn file_owned_by_another_user_is_rejected() {
        let file = tempfile::NamedTempFile::new().unwrap().as_file().metadata().unwrap();
        let owner = file.uid();

        let refused = check_trusted(&file, &[owner + 2, owner + 1]).unwrap_err();
        assert_eq!(
            refused.to_string(),
            "the file is owned by another user. Fix: give it the same owner as its directory"
        );
        assert!(check_trusted(&file, &[owner + 2, owner]).is_ok());
    }

    #[test]
    fn sync_falls_back_to_fsync_only_when_unsupported() {
        let file = tempfile::tempfile().unwrap();

        for unsupported in [Errno::NOTSUP, Errno::NOTTY, Errno::INVAL] {
            sync_fallback(unsupported.into(), &file).unwrap();
        }
        for failure in [Errno::IO, Errno::NOSPC] {
            let error = sync_fallback(failure.into(), &file).unwrap_err();
            assert_eq!(Errno::from_io_error(&error), Some(failure));
        }
    }

    #[test]
    fn new_files_are_accessible_only_to_their_owner() {
        let directory = tempfile::tempdir().unwrap();
        let appended = open_path(&directory.path().join("appended"), Access::Append).unwrap();
        let created = crate::create_private(&directory.path().join("created")).unwrap();

        assert_eq!(appended.metadata().unwrap().mode() & 0o077, 0);
        assert_eq!(created.metadata().unwrap().mode() & 0o077, 0);
    }
}
