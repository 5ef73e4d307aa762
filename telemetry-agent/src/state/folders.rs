//! Finds the per-node folders in a state directory.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::format::{self, NewerFormatError};
use crate::files::{self, if_exists, permission_hint};

/// Why a state directory can't be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UnreadableError {
    #[error("can't read the state directory {}: {cause}{}", path.display(), permission_hint(cause))]
    System { path: PathBuf, cause: io::Error },
    #[error(transparent)]
    NewerFormat(#[from] NewerFormatError),
}

/// Returns the state directory if it contains `name`, or else its subfolders that do. Fails on a newer format.
pub(crate) fn with_file(state_dir: &Path, name: &str) -> Result<Vec<PathBuf>, UnreadableError> {
    let folders =
        search(state_dir, name).map_err(|cause| UnreadableError::System { path: state_dir.to_owned(), cause })?;

    for folder in &folders {
        format::ensure_supported(folder)?;
    }
    Ok(folders)
}

/// Finds the folders that contain `name` or have a newer format, in which files may be named differently. Unreadable
/// folders such as `lost+found`, and untrusted links, are an error only if nothing is found.
fn search(state_dir: &Path, name: &str) -> io::Result<Vec<PathBuf>> {
    let is_newer = |folder: &Path| format::ensure_supported(folder).is_err();
    let is_match =
        |folder: &Path| if_exists(fs::metadata(folder.join(name))).map(|found| found.is_some() || is_newer(folder));
    if is_match(state_dir)? {
        return Ok(vec![state_dir.to_owned()]);
    }

    let mut folders = Vec::new();
    let mut denied = None;
    for entry in if_exists(fs::read_dir(state_dir))?.into_iter().flatten() {
        let folder = entry?.path();
        match files::check_link(&folder).and_then(|()| is_match(&folder)) {
            Ok(true) => folders.push(folder),
            Ok(false) => {}
            Err(cause) => denied = Some(cause),
        }
    }

    match denied {
        Some(cause) if folders.is_empty() => Err(cause),
        _ => Ok(folders),
    }
}
