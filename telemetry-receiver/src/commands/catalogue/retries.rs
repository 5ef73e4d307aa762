//! Looks for the likely retries that `import --skip-retries` would leave out.
//!
//! This scans every report, because a random sample rarely contains both a report and its retry.

use std::collections::{HashMap, HashSet};
use std::hash::BuildHasher;

use crate::commands::report_files::{Entry, Object, time};
use crate::draft::installation::identify;
use crate::values::day::Day;

/// The hash set is cleared at this size to bound memory use. A retry usually follows soon after the original.
const MAX_SEEN: usize = 500_000;

/// The search ends after this many duplicates.
const MAX_DUPLICATES: usize = 1000;

#[derive(Default)]
pub(super) struct Retries {
    /// The timestamp field, by file number. It is guessed, because `catalogue` has no `--time` option.
    time_fields: HashMap<usize, Option<String>>,
    /// A hash of each report's file, day and content.
    seen: HashSet<u64>,
    /// The duplicate reports, kept in full because the identifier field isn't known yet.
    duplicates: Vec<Object>,
}

impl Retries {
    pub(super) fn add(&mut self, entry: &Entry) {
        if entry.key.is_some() || self.duplicates.len() == MAX_DUPLICATES {
            return;
        }
        if self.seen.len() == MAX_SEEN {
            self.seen.clear();
        }

        if let Some(hash) = self.hash(entry)
            && !self.seen.insert(hash)
        {
            self.duplicates.extend(entry.report.as_object().cloned());
        }
    }

    /// Returns `true` if any duplicate has an identifier. Anonymous duplicates could come from identical servers.
    pub(super) fn any(&self, identifiers: &[String]) -> bool {
        self.duplicates.iter().any(|report| identify(report, identifiers).is_some())
    }

    /// Returns `None` if the report's day is unknown.
    fn hash(&mut self, entry: &Entry) -> Option<u64> {
        let report = entry.report.as_object()?;
        let is_whole_line = entry.others.is_empty();
        let line = if is_whole_line { report } else { &entry.others };

        let guess = || time::guess_field(line).map(str::to_owned);
        let time_field = self.time_fields.entry(entry.file).or_insert_with(guess).as_ref()?;
        let day = Day::from(time::read(line.get(time_field)?)?);

        // Exclude the timestamp, because a retry arrives later than the original.
        let content: Vec<_> = report.iter().filter(|(name, _)| !is_whole_line || *name != time_field).collect();
        Some(self.seen.hasher().hash_one((entry.file, day, content)))
    }
}
