//! Matches the nth copy of a report in a file with the nth copy in the database or in another file.

use std::collections::HashMap;

use super::{Hash, Matcher, ShortHash, numbered_key, read_hash, short_hash};
use crate::commands::import::reports_by_day::FileReport;
use crate::store::maintenance::backfill::StoredReports;
use crate::values::identifier::Key;

/// The matcher for reports that contain their own identifiers, so that identical ones are interchangeable.
#[derive(Debug, Default)]
pub(super) struct InOrder {
    keys: HashMap<Occurrence, Hash>,
    /// The number of reports seen so far in the current file, by content hash.
    seen_in_file: HashMap<ShortHash, usize>,
}

/// Identifies a report by its content and the number of identical reports before it in the same file or database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Occurrence {
    content: ShortHash,
    earlier_copies: usize,
}

impl InOrder {
    pub(super) fn new(stored: &StoredReports) -> Self {
        let mut matcher = Self::default();
        for report in stored.reports() {
            matcher.add_known(&report.content, &report.key);
        }
        matcher
    }

    fn add_known(&mut self, content: &str, key: &str) {
        let occurrence = self.next_occurrence(content);
        self.mark_as_seen(occurrence);
        self.keys.insert(occurrence, read_hash(key));
    }

    /// Returns the report's occurrence in its file, matching with or without the timestamp field.
    fn find_occurrence(&self, from_file: &FileReport) -> Occurrence {
        let occurrence = self.next_occurrence(&from_file.report.content);
        if !self.keys.contains_key(&occurrence)
            && let Some(with_time) = from_file.content_with_time.as_ref().map(|content| self.next_occurrence(content))
            && self.keys.contains_key(&with_time)
        {
            return with_time;
        }
        occurrence
    }

    /// Returns the next occurrence of this content in the current file, without recording it.
    fn next_occurrence(&self, content: &str) -> Occurrence {
        let content = short_hash(content);
        Occurrence { content, earlier_copies: self.seen_in_file.get(&content).copied().unwrap_or_default() }
    }

    fn mark_as_seen(&mut self, occurrence: Occurrence) {
        self.seen_in_file.insert(occurrence.content, occurrence.earlier_copies + 1);
    }
}

impl Matcher for InOrder {
    fn start_file(&mut self) {
        self.seen_in_file.clear();
    }

    fn has_match(&self, from_file: &FileReport) -> bool {
        self.keys.contains_key(&self.find_occurrence(from_file))
    }

    fn assign_key(&mut self, from_file: &FileReport, key: &Key) -> Hash {
        let occurrence = self.find_occurrence(from_file);
        self.mark_as_seen(occurrence);

        let new_key = || read_hash(&numbered_key(&from_file.report, occurrence.earlier_copies, key));
        *self.keys.entry(occurrence).or_insert_with(new_key)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;
    use crate::store::tables::reports::NewReport;

    #[test]
    fn identical_reports_are_matched_one_to_one_across_database_and_files() {
        let directory = tempfile::tempdir().unwrap();
        let key = Key::read_or_create(&directory.path().join("key")).unwrap();
        let [content, content_with_time, known_key, other_known_key, own_key] =
            ["a", "b", "c", "d", "f"].map(|digit| digit.repeat(32));
        let mut matcher = InOrder::default();
        matcher.add_known(&content, &known_key);
        matcher.add_known(&content_with_time, &other_known_key);

        let mut keys_in_file = |file, reports| -> Vec<Hash> {
            let report = NewReport { content: content.clone(), key: own_key.clone(), ..NewReport::default() };
            let content_with_time = Some(content_with_time.clone());
            let report = FileReport { report, has_key: false, has_installation_column: false, file, content_with_time };
            matcher.start_file();
            (0..reports).map(|_| matcher.assign_key(&report, &key)).collect()
        };
        let first = keys_in_file(1, 4);
        let second = keys_in_file(2, 5);

        assert_eq!(first[..2], [read_hash(&known_key), read_hash(&other_known_key)]);
        assert!(first.iter().all(|key| second.contains(key)));
        assert_eq!(second.iter().collect::<HashSet<_>>().len(), 5);
    }
}
