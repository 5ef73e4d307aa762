//! Refuses an import that would store wrong values because it lacks the receiver's catalogue.
//!
//! Without a catalogue file, reports are read with the built-in types, but counted with those that the database remembers.
//! If a catalogue has made `clusterSize` a label, 5 and 7 would both be counted as 4, the index of their bucket.

use super::reader::FileContents;
use crate::failure::BoxError;
use crate::files::temporary_failure;
use crate::store::tables::field_rules::FieldRules;
use crate::store::tables::reports::read_fields;
use crate::values::day::Day;

/// Fails if a report from one of these days was read differently from how the database's `rules` will count it.
pub(super) fn check(contents: &FileContents, days: &[Day], rules: &FieldRules) -> Result<(), BoxError> {
    if days.is_empty() {
        return Ok(());
    }

    // Every report is filed under its release.
    if rules.release_path != contents.catalogue.release() {
        return Err(needs_catalogue(&rules.release_path));
    }

    for path in rules.swapped_labels_and_numbers(&contents.catalogue) {
        // A label such as `large` isn't a valid count, so it has been dropped.
        if contents.summary.has_dropped(&path) || is_reported(contents, days, &path)? {
            return Err(needs_catalogue(&path));
        }
    }
    Ok(())
}

fn is_reported(contents: &FileContents, days: &[Day], path: &str) -> Result<bool, BoxError> {
    for chunk in days.iter().flat_map(|day| contents.reports.chunks(*day)) {
        for from_file in chunk.map_err(|cause| temporary_failure(&cause))? {
            if read_fields(&from_file.report.fields)?.contains_key(path) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

fn needs_catalogue(path: &str) -> BoxError {
    let help = "Fix: pass the receiver's catalogue with --catalogue";
    format!("can't import these reports without the catalogue that defines {path} for this database. {help}").into()
}
