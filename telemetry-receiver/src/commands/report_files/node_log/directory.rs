//! Finds the log files below a directory.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::commands::report_files::unreadable;
use crate::failure::BoxError;
use crate::files::is_stdio;

const PASS_DIRECTORY: &str = if cfg!(windows) {
    // PowerShell 5.1 turns the final backslash of a path with spaces into a quote.
    "pass the `logs` directory of the node's installation, without wildcards or a final backslash"
} else {
    "pass the node's log directory, such as /var/log/kurrentdb or /var/log/eventstore"
};

/// The extensions of archives, and of compressed files other than gzip.
const ARCHIVE_EXTENSIONS: [&str; 11] = ["7z", "bz2", "lz4", "lzma", "tar", "tgz", "txz", "xz", "zip", "zst", "zstd"];

/// The files to import.
#[derive(Default)]
pub(crate) struct LogFiles {
    pub(crate) paths: Vec<PathBuf>,
    /// A note for each archive that was found in a directory. Those are skipped, so that one can't stop a nightly job.
    pub(crate) notes: Vec<String>,
}

/// Replaces each directory in `paths` with the log files below it. Fails if there are only archives.
pub(crate) fn log_files(paths: &[PathBuf]) -> Result<LogFiles, BoxError> {
    let mut files = LogFiles::default();
    for path in paths {
        if is_stdio(path) || !is_directory(path)? {
            files.paths.push(path.clone());
            continue;
        }

        let found = search(path, &mut BTreeSet::new())?;
        if found.is_empty() {
            return Err(format!("{} has no files named logYYYYMMDD.json. Fix: {PASS_DIRECTORY}", path.display()).into());
        }
        for file in found {
            if is_archive(&file) {
                let fix = "replace it with the logs that it contains, either plain or gzipped";
                files.notes.push(format!("Skipped the archive {}. Fix: {fix}", file.display()));
            } else {
                files.paths.push(file);
            }
        }
    }

    if files.paths.is_empty() {
        return Err(files.notes.join("\n").into());
    }
    Ok(files)
}

fn is_directory(path: &Path) -> Result<bool, BoxError> {
    match fs::metadata(path) {
        Ok(metadata) => Ok(metadata.is_dir()),
        Err(cause) if cause.kind() == io::ErrorKind::PermissionDenied => Err(unreadable(path, &cause)),
        // This includes a pattern that no shell has expanded.
        Err(cause) => Err(format!("{}. Fix: {PASS_DIRECTORY}", unreadable(path, &cause)).into()),
    }
}

/// Returns the log files below a directory. Follows links, but visits each directory only once.
fn search(directory: &Path, visited: &mut BTreeSet<PathBuf>) -> Result<BTreeSet<PathBuf>, BoxError> {
    let mut files = BTreeSet::new();
    if !visited.insert(fs::canonicalize(directory).unwrap_or_else(|_| directory.to_owned())) {
        return Ok(files);
    }

    for entry in fs::read_dir(directory).map_err(|cause| unreadable(directory, &cause))? {
        let path = entry.map_err(|cause| unreadable(directory, &cause))?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();

        match fs::metadata(&path) {
            // Logs often have their own volume, whose `lost+found` only root can read.
            Ok(metadata) if metadata.is_dir() && name != "lost+found" => files.extend(search(&path, visited)?),
            Ok(metadata) if metadata.is_file() && is_main_log(&name) => _ = files.insert(path),
            // A link into a closed directory may hide a node's logs, whereas a broken link hides nothing.
            Err(cause) if cause.kind() == io::ErrorKind::PermissionDenied => return Err(unreadable(&path, &cause)),
            _ => {}
        }
    }
    Ok(files)
}

/// Accepts `log.json` and `log20261218_001.json.gz`, but not `log-stats20261218.json` or `logconfig.json`.
fn is_main_log(name: &str) -> bool {
    name.strip_prefix("log").is_some_and(|rest| rest.starts_with(['2', '_', '.']) && rest.contains(".json"))
}

/// Checks every extension, because one can follow another, as in `log.json.tar.gz` and `log.json.xz.1`.
fn is_archive(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    name.split('.').any(|extension| ARCHIVE_EXTENSIONS.contains(&extension))
}
