//! Assigns keys to imported reports that have no idempotency key, so that already stored ones are deduplicated.
//!
//! Such reports are matched by day and content. However, identical servers send identical reports, and each must be
//! counted. The nth copy in a file therefore matches the nth copy in the database or in another file. For example, if
//! the database has two copies of a report and a file has three, one is new.

use std::collections::{HashMap, HashSet};

use super::reports_by_day::FileReport;
use crate::store::tables::reports::NewReport;
use crate::values::identifier::Key;

/// A hash as a number, which needs less memory than its 32 hexadecimal digits.
type Hash = u128;

/// Identifies a report by its content and the number of identical reports before it in the same file or database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Occurrence {
    content: Hash,
    earlier_copies: usize,
}

/// Deduplicates one day's reports. Add the stored reports first, then each file's reports in turn.
#[derive(Debug, Default)]
pub(super) struct Deduplicator {
    keys: HashMap<Occurrence, Hash>,
    /// The number of the current file. 0 stands for the database.
    file: usize,
    /// The number of reports seen so far in the current file, by content hash.
    seen_in_file: HashMap<Hash, usize>,
    /// The node and content hashes that [`is_likely_retry`](Self::is_likely_retry) has seen.
    seen_by_node: HashSet<(Hash, Hash)>,
}

impl Deduplicator {
    /// Adds a report that is already in the database.
    pub(super) fn add_known(&mut self, content: &str, key: &str) {
        let occurrence = self.next_occurrence(content);
        self.mark_as_seen(occurrence);
        self.keys.insert(occurrence, read_hash(key));
    }

    /// Returns `true` if the report has no idempotency key and its node has already sent the same content.
    pub(super) fn is_likely_retry(&mut self, from_file: &FileReport) -> bool {
        let report = &from_file.report;
        // Without an identifier, identical reports could come from different servers.
        let has_identifier = report.node != report.key;
        if from_file.has_key || !has_identifier {
            return false;
        }

        let is_first = self.seen_by_node.insert((read_hash(&report.node), read_hash(&report.content)));
        !is_first
    }

    /// Returns `true` if this keyless report is already in the database or an earlier file.
    pub(super) fn is_known(&mut self, from_file: &FileReport) -> bool {
        let occurrence = self.find_occurrence(from_file);
        self.keys.contains_key(&occurrence)
    }

    /// Assigns a key to a keyless report, reusing the key of a match in the database or an earlier file.
    pub(super) fn with_key(&mut self, from_file: FileReport, key: &Key) -> NewReport {
        if from_file.has_key {
            return from_file.report;
        }

        let occurrence = self.find_occurrence(&from_file);
        let mut report = from_file.report;
        self.mark_as_seen(occurrence);

        // The default key is a hash of the day and body, so mix in the occurrence number for identical reports.
        let unused_key = || match occurrence.earlier_copies {
            0 => read_hash(&report.key),
            before => read_hash(&key.hash("body", &[report.key.as_bytes(), &(before + 1).to_be_bytes()])),
        };
        let new_key = format!("{:032x}", self.keys.entry(occurrence).or_insert_with(unused_key));

        // A report without an identifier uses its key as the node ID, so keep the two in sync.
        if report.node == report.key {
            report.node.clone_from(&new_key);
        }
        report.key = new_key;
        report
    }

    /// Switches to the report's file and returns its occurrence there, matching with or without the timestamp field.
    fn find_occurrence(&mut self, from_file: &FileReport) -> Occurrence {
        if from_file.file != self.file {
            self.file = from_file.file;
            self.seen_in_file.clear();
        }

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
        let content = read_hash(content);
        Occurrence { content, earlier_copies: self.seen_in_file.get(&content).copied().unwrap_or_default() }
    }

    fn mark_as_seen(&mut self, occurrence: Occurrence) {
        self.seen_in_file.insert(occurrence.content, occurrence.earlier_copies + 1);
    }
}

/// Parses a hex hash. Reports stored by early releases have no content hash and get 0, which never matches.
fn read_hash(digits: &str) -> Hash {
    Hash::from_str_radix(digits, 16).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identical_reports_are_matched_one_to_one_across_database_and_files() {
        let directory = tempfile::tempdir().unwrap();
        let key = Key::read_or_create(&directory.path().join("key")).unwrap();
        let [content, content_with_time, known_key, other_known_key, own_key] =
            ["a", "b", "c", "d", "f"].map(|digit| digit.repeat(32));
        let mut deduplicator = Deduplicator::default();
        deduplicator.add_known(&content, &known_key);
        deduplicator.add_known(&content_with_time, &other_known_key);

        let mut keys_in_file = |file, reports| -> Vec<String> {
            let report = NewReport { content: content.clone(), key: own_key.clone(), ..NewReport::default() };
            let report =
                FileReport { report, has_key: false, file, content_with_time: Some(content_with_time.clone()) };
            (0..reports).map(|_| deduplicator.with_key(report.clone(), &key).key).collect()
        };
        let first = keys_in_file(1, 4);
        let second = keys_in_file(2, 5);

        assert_eq!(first[..2], [known_key, other_known_key]);
        assert!(first.iter().all(|key| second.contains(key)));
        assert_eq!(second.iter().collect::<HashSet<_>>().len(), 5);
    }
}
