//! Files on Windows, where they inherit the access rights of their directory.

use std::fs::{File, Metadata, OpenOptions};
use std::io;
use std::path::Path;

use crate::{Access, NOT_REGULAR};

pub(crate) fn open_path(path: &Path, access: Access) -> io::Result<File> {
    if path.symlink_metadata().is_ok_and(|found| !found.is_file()) {
        return Err(io::Error::other(NOT_REGULAR));
    }

    match access {
        Access::Read => File::open(path),
        Access::Append => File::options().read(true).append(true).create(true).open(path),
    }
}

pub(crate) fn private_options() -> OpenOptions {
    File::options()
}

pub(crate) fn check_owner(_file: &File, _directory: &Metadata) -> io::Result<()> {
    Ok(())
}

pub(crate) fn give_to_owner(_created: &File, _directory: &Metadata) {}

pub(crate) fn set_mode(_file: &File, _mode: u32) {}

/// Returns the error unchanged, because Windows has no fallback for `File::sync_all`.
pub(crate) fn sync_fallback(error: io::Error, _file: &File) -> io::Result<()> {
    Err(error)
}
