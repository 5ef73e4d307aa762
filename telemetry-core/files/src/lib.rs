//! Opens, replaces and syncs files without following symlinks, and rejects files owned by other users.
//!
//! Files have owners and modes on Unix only. On Windows, a file inherits its directory's permissions, so the ownership
//! functions do nothing.
//!
//! [`json`] parses the contents of untrusted files and responses.

mod durable;
pub mod json;
#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(not(unix), path = "windows.rs")]
mod system;
// Only for the agent and the receiver.
#[doc(hidden)]
pub mod systemd;

use std::fs::{File, Metadata};
use std::io;
use std::path::Path;

pub use self::durable::{replace, sync, sync_directory, sync_directory_of};
#[cfg(unix)]
pub use self::system::open;

/// How to open a file.
#[derive(Clone, Copy, Debug)]
pub enum Access {
    /// For reading.
    Read,
    /// For reading and appending. Creates it with mode 0600 if it is missing.
    Append,
}

/// Opens a regular file without following a symlink or blocking on a FIFO.
///
/// # Errors
///
/// If the file can't be opened, or is not a regular file.
pub fn open_path(path: &Path, access: Access) -> io::Result<File> {
    system::open_path(path, access)
}

/// Creates a file with mode 0600, and opens it for reading and writing.
///
/// # Errors
///
/// If the path exists, or the file can't be created.
pub fn create_private(path: &Path) -> io::Result<File> {
    system::private_options().read(true).write(true).create_new(true).open(path)
}

/// Rejects hard-linked files, and files owned by anyone but the current user or the directory's owner. That owner is
/// trusted because they can change anything in the directory, and some file systems report one owner for all files.
///
/// # Errors
///
/// If the file is refused.
pub fn check_owner(file: &File, directory: &Metadata) -> io::Result<()> {
    system::check_owner(file, directory)
}

/// Transfers a file that root created to the directory's owner, whose process needs to write to it. Ignores errors,
/// because some file systems don't support ownership.
pub fn give_to_owner(created: &File, directory: &Metadata) {
    system::give_to_owner(created, directory);
}

const NOT_REGULAR: &str = "not a regular file. Fix: remove it";

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write;

    use super::*;

    #[test]
    fn append_creates_the_file_and_preserves_existing_content() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        assert_eq!(open_path(&path, Access::Read).unwrap_err().kind(), io::ErrorKind::NotFound);

        for line in ["one\n", "two\n"] {
            open_path(&path, Access::Append).unwrap().write_all(line.as_bytes()).unwrap();
        }

        assert_eq!(fs::read_to_string(&path).unwrap(), "one\ntwo\n");
    }

    #[test]
    fn opening_a_directory_fails() {
        let directory = tempfile::tempdir().unwrap();

        for access in [Access::Read, Access::Append] {
            assert_eq!(open_path(directory.path(), access).unwrap_err().to_string(), NOT_REGULAR);
        }
    }

    #[test]
    fn create_private_fails_if_the_file_exists() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        create_private(&path).unwrap();

        assert_eq!(create_private(&path).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
    }
}
