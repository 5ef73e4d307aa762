//! The SQLite backend for the tests: a file in the receiver's directory. Mirrors `postgres/database.rs`.

use std::path::Path;

use crate::support::query_file;

pub(crate) fn create(_: &Path) {}

/// Does nothing, because the unpacked archive already contains the SQLite file.
pub(crate) fn restore(_: &Path) {}

pub(crate) fn variables(_: &Path) -> Vec<(&'static str, String)> {
    Vec::new()
}

/// Returns the value to pass to `--database`.
pub(crate) fn location(directory: &Path) -> String {
    directory.join("telemetry.sqlite").to_str().unwrap().to_owned()
}

/// Runs a query and returns its first column.
pub(crate) fn query(directory: &Path, query: &'static str) -> Vec<String> {
    query_file(&directory.join("telemetry.sqlite"), query)
}

/// Returns `None`, because the caller already reads the SQLite file along with the rest of the directory.
pub(crate) fn dump(_: &Path) -> Option<Vec<u8>> {
    None
}
