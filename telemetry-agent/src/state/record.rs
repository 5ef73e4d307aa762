//! Where the report history is stored. The agent keeps one in the node's folder if it has a state directory.

use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};

use telemetry_core::Builder;
use telemetry_record_sink::{Record, RecordDirectory};

use super::folders;

telemetry_core::link!(telemetry_record_sink);

/// The history's subdirectory in a node's folder.
pub(super) const RECORD: &str = "record";

/// The history's subdirectory in the data directory of a server that embeds `usage-telemetry`.
const SERVER_RECORD: &str = "telemetry-reports";

/// Enables the report history in the node's folder, if there is one.
pub(crate) fn enable(builder: Builder, folder: Option<&Path>) -> Builder {
    match folder {
        Some(folder) => builder.setting(RecordDirectory::new(folder.join(RECORD))),
        None => builder,
    }
}

/// Fails if a newer release wrote the report history in `folder`.
pub(crate) fn check(folder: &Path) -> Result<(), Box<dyn Error>> {
    Ok(RecordDirectory::new(folder.join(RECORD)).check()?)
}

/// Fails if the current user can't append to the report history in `folder`.
pub(crate) fn check_files(folder: &Path) -> Result<(), Box<dyn Error>> {
    Ok(RecordDirectory::new(folder.join(RECORD)).check_files()?)
}

/// Opens the history in a state directory, a node's folder or the data directory of a server with `usage-telemetry`.
/// Multiple histories, as left by a change of the node's address, are merged.
pub(crate) fn open(state_dir: &Path) -> Result<Record, Box<dyn Error>> {
    let mut records = records_named(state_dir, RECORD)?;
    if records.is_empty() {
        records = records_named(state_dir, SERVER_RECORD)?;
    }

    // Timestamps have one-second resolution, so break ties by putting the older history first.
    records.sort_by_key(|record| fs::metadata(record).and_then(|record| record.modified()).ok());

    match records.as_slice() {
        // There is no history, so let `open` fail with an error that includes the path.
        [] => Ok(Record::open(&state_dir.join(RECORD))?),
        [only] => Ok(Record::open(only)?),
        records => Ok(Record::open_all(records)?),
    }
}

fn records_named(state_dir: &Path, name: &str) -> Result<Vec<PathBuf>, Box<dyn Error>> {
    Ok(folders::with_file(state_dir, name)?.into_iter().map(|folder| folder.join(name)).collect())
}
