//! Finds, versions and migrates the per-node folders in a state directory.

use std::path::{Path, PathBuf};
use std::time::SystemTime;
use std::{fs, io};

use serde_json::{Map, Value, json};

use crate::files::{self, OWNER_ONLY, if_exists, permission_hint};
use crate::options::Options;
use crate::output;
use crate::system;

/// The lock file of a running agent.
pub(crate) const LOCK: &str = "lock";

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
        find(state_dir, name).map_err(|cause| UnreadableError::System { path: state_dir.to_owned(), cause })?;

    for folder in &folders {
        check(folder)?;
    }
    Ok(folders)
}

/// Finds the folders that contain `name` or have a newer format, in which files may be named differently. Unreadable
/// folders such as `lost+found`, and untrusted links, are an error only if nothing is found.
fn find(state_dir: &Path, name: &str) -> io::Result<Vec<PathBuf>> {
    let is_newer = |folder: &Path| check(folder).is_err();
    let has =
        |folder: &Path| if_exists(fs::metadata(folder.join(name))).map(|found| found.is_some() || is_newer(folder));
    if has(state_dir)? {
        return Ok(vec![state_dir.to_owned()]);
    }

    let mut folders = Vec::new();
    let mut denied = None;
    for entry in if_exists(fs::read_dir(state_dir))?.into_iter().flatten() {
        let folder = entry?.path();
        match files::check_link(&folder).and_then(|()| has(&folder)) {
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

/// The core's state file.
const STATE: &str = "telemetry.json";

// The state files of earlier releases, superseded by the core's state file.
const LAST_REPORT: &str = "last-report";
const SEEN_FIELDS: &str = "seen-fields";
const NOTICE: &str = "notice";

/// Migrates the state files of earlier releases to the core's state file.
pub(crate) fn migrate_legacy_files(root: &Path, folder: &Path) -> io::Result<()> {
    // The first release stored `last-report` directly in the state directory. But if that directory has a lock file, it
    // is itself a node's folder, so leave its files alone.
    let in_root = root.join(LAST_REPORT);
    if !root.join(LOCK).exists() && in_root.exists() {
        fs::rename(in_root, folder.join(LAST_REPORT))?;
    }

    let last_report = files::read_to_string(&folder.join(LAST_REPORT)).ok();
    let fields = files::read_to_string(&folder.join(SEEN_FIELDS)).ok();
    if !folder.join(STATE).exists() && (last_report.is_some() || fields.is_some()) {
        let fields: Option<Map<_, _>> = fields.map(|text| text.lines().map(parse_seen_field).collect());
        let state = json!({ "fields": fields, "lastReport": last_report.as_deref().and_then(unix_seconds) });
        files::replace(&folder.join(STATE), &state.to_string(), OWNER_ONLY)?;
    }

    for name in [LAST_REPORT, SEEN_FIELDS, NOTICE] {
        let _ = fs::remove_file(folder.join(name));
    }
    Ok(())
}

/// Parses a line of `seen-fields`: a field's path and, for a new field, the time when a notice first announced it.
fn parse_seen_field(line: &str) -> (String, Value) {
    let (path, announced) = line.split_once(' ').unwrap_or((line, ""));
    (path.to_owned(), json!(unix_seconds(announced)))
}

fn unix_seconds(time: &str) -> Option<u64> {
    let time = output::parse_time(time)?;
    Some(time.duration_since(SystemTime::UNIX_EPOCH).ok()?.as_secs())
}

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
pub(crate) fn check(folder: &Path) -> Result<(), NewerFormatError> {
    let file = folder.join(FORMAT_FILE);
    let text = files::read_to_string(&file).unwrap_or_default();
    let found = text.trim().parse().unwrap_or(1);
    if found > VERSION { Err(NewerFormatError { file, found }) } else { Ok(()) }
}

/// Writes the format version, unless the file is already up to date.
pub(crate) fn write_version(folder: &Path) -> io::Result<()> {
    let file = folder.join(FORMAT_FILE);
    let text = format!("{VERSION}\n");

    match files::read_to_string(&file) {
        Ok(found) if found == text => Ok(()),
        _ => files::replace(&file, &text, OWNER_ONLY),
    }
}

/// Returns bytes that identify this machine and node, from which the agent's `--spread` offset is derived.
pub(crate) fn identity(options: &Options) -> Vec<u8> {
    [system::machine_identity(), options.node.identity()].concat()
}
