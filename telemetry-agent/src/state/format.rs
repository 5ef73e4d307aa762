//! The format version of a node's folder.

use std::io;
use std::path::{Path, PathBuf};

use crate::files::{self, OWNER_ONLY};

/// The file that stores the folder's format version.
const FORMAT_FILE: &str = "format";

/// The current format version. A release rejects folders with a higher version. A missing file means version 1.
const VERSION: u32 = 1;

/// A newer release wrote the folder.
#[derive(Debug, thiserror::Error)]
#[error(
    "can't use the state directory: {} specifies format {found}, but this version only supports up to {VERSION}. Fix: upgrade the agent or change --state-dir",
    file.display()
)]
pub(crate) struct NewerFormatError {
    file: PathBuf,
    found: u32,
}

/// Fails if a newer release wrote the folder.
pub(super) fn ensure_supported(folder: &Path) -> Result<(), NewerFormatError> {
    let file = folder.join(FORMAT_FILE);
    let text = files::read_to_string(&file).unwrap_or_default();
    let found = text.trim().parse().unwrap_or(1);
    if found > VERSION { Err(NewerFormatError { file, found }) } else { Ok(()) }
}

/// Writes the format version, unless the file is already up to date.
pub(super) fn write_version(folder: &Path) -> io::Result<()> {
    let file = folder.join(FORMAT_FILE);
    let text = format!("{VERSION}\n");

    match files::read_to_string(&file) {
        Ok(found) if found == text => Ok(()),
        _ => files::replace(&file, &text, OWNER_ONLY),
    }
}
