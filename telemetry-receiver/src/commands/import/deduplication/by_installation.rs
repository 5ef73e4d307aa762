//! Matches reports whose installation is in a separate column, which the content hash doesn't cover.
//!
//! A whole fleet can then send the same content. Among the copies of its content, a report matches:
//!
//! 1. one from its own installation;
//! 2. or else one with the same timestamp, because an earlier catalogue may have chosen the wrong identifier;
//! 3. or else one without an identifier. A report that has no value in the column matches any copy.
//!
//! For example, the database has a copy from A at 08:00. The same content from B at 20:00 is a new report. From B at
//! 08:00, it corrects the stored identifier, unless this import has also read it from A.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::mem;

use super::{Hash, MISSING, Matcher, ShortHash, installation_of, numbered_key, read_hash, short_hash};
use crate::commands::import::reports_by_day::FileReport;
use crate::store::maintenance::backfill::{StoredReports, TIME_TOLERANCE};
use crate::store::tables::reports::NewReport;
use crate::values::identifier::Key;

#[derive(Debug, Default)]
pub(super) struct ByInstallation {
    copies: Vec<KnownCopy>,
    /// The number of copies, by content hash.
    counts: HashMap<ShortHash, usize>,
    /// The keys of all stored reports, including erased ones.
    stored_keys: HashSet<ShortHash>,
    /// The keys of the erased reports, by timestamp.
    erased_keys: HashMap<i64, Vec<Hash>>,
    /// The installations that have matched a copy with a different identifier.
    corrected: HashSet<ShortHash>,
    unmatched: Unmatched,
    /// The indexes of the copies that aren't in `unmatched`.
    matched: Vec<usize>,
}

impl ByInstallation {
    pub(super) fn new(stored: &StoredReports) -> Self {
        let mut matcher = Self::default();

        // Early releases stored no content hash. Their reports are recognized by their keys when they are inserted.
        for report in stored.reports().into_iter().filter(|report| !report.content.is_empty()) {
            matcher.stored_keys.insert(short_hash(&report.key));
            matcher.add(KnownCopy {
                key: read_hash(&report.key),
                content: short_hash(&report.content),
                installation: short_hash(&report.installation),
                received: report.received,
                is_confirmed: false,
            });
        }

        for report in stored.erased() {
            matcher.stored_keys.insert(short_hash(&report.key));
            matcher.erased_keys.entry(report.received).or_default().push(read_hash(&report.key));
        }
        matcher
    }

    /// Adds a copy that the next file can match.
    fn add(&mut self, copy: KnownCopy) {
        *self.counts.entry(copy.content).or_default() += 1;
        self.matched.push(self.copies.len());
        self.copies.push(copy);
    }

    /// Returns the index of the copy that a report matches. A report with its own column has no `content_with_time`.
    fn find(&self, from_file: &FileReport) -> Option<usize> {
        let report = &from_file.report;
        let content = short_hash(&report.content);

        let own = self.unmatched.of_installation(content, installation_of(report));
        if let Some(index) = own.or_else(|| self.unmatched.at_time(content, report.received, 0)) {
            return Some(index);
        }

        // A report that arrived over HTTP has a random key, and a timestamp from a different clock than the table's.
        // Among several senders of this content, however, a similar time proves nothing.
        let was_imported = self.stored_keys.contains(&short_hash(&report.key));
        if !was_imported
            && self.unmatched.has_single_sender(content)
            && let Some(index) = self.unmatched.at_time(content, report.received, TIME_TOLERANCE)
        {
            return Some(index);
        }

        if from_file.has_installation_column {
            self.unmatched.of_installation(content, MISSING)
        } else {
            self.unmatched.with_content(content).next().map(|(_, index)| index)
        }
    }

    /// Swaps the timestamp of a matched copy with that of an unmatched one from `received`, if there is one.
    ///
    /// A wrong identifier, such as a row number, can equal another report's right one. That report then takes the wrong
    /// copy, and the report that it displaces must still find one by its timestamp.
    fn trade_timestamps(&mut self, matched: usize, received: i64) {
        if self.copies[matched].received == received {
            return;
        }
        let Some(other) = self.unmatched.at_time(self.copies[matched].content, received, 0) else { return };

        self.unmatched.remove(other, &self.copies[other]);
        self.copies[other].received = mem::replace(&mut self.copies[matched].received, received);
        self.unmatched.insert(other, &self.copies[other]);
    }

    /// Returns the key for a report that has no match.
    fn new_key(&mut self, report: &NewReport, key: &Key) -> Hash {
        // Prefer the key that earlier releases derived, so that `copy` recognizes a file that both databases imported.
        let earlier_copies = self.counts.get(&short_hash(&report.content)).copied().unwrap_or_default();
        let mut new_key = numbered_key(report, earlier_copies, key);

        // The key is in use only if a copy was erased. If that had the same timestamp, it was this very report under a
        // different identifier, and its key keeps it from being stored again.
        if self.stored_keys.contains(&short_hash(&new_key))
            && let Some(erased_key) = self.erased_keys.get_mut(&report.received).and_then(Vec::pop)
        {
            return erased_key;
        }

        while self.stored_keys.contains(&short_hash(&new_key)) {
            new_key = key.hash("body", &[new_key.as_bytes()]);
        }
        read_hash(&new_key)
    }
}

impl Matcher for ByInstallation {
    fn start_file(&mut self) {
        for index in self.matched.drain(..) {
            self.unmatched.insert(index, &self.copies[index]);
        }
    }

    fn has_match(&self, from_file: &FileReport) -> bool {
        let Some(index) = self.find(from_file) else { return false };

        // If the sender's first report needed no correction, another identifier means another installation's report.
        let installation = installation_of(&from_file.report);
        self.copies[index].installation == installation || self.corrected.contains(&installation)
    }

    fn assign_key(&mut self, from_file: &FileReport, key: &Key) -> Hash {
        let report = &from_file.report;
        let Some(index) = self.find(from_file) else {
            let new_key = self.new_key(report, key);
            self.add(KnownCopy {
                key: new_key,
                content: short_hash(&report.content),
                installation: installation_of(report),
                received: report.received,
                is_confirmed: from_file.has_installation_column,
            });
            return new_key;
        };

        self.unmatched.remove(index, &self.copies[index]);
        self.matched.push(index);
        self.trade_timestamps(index, report.received);

        let copy = &mut self.copies[index];
        if copy.installation != installation_of(report) {
            self.corrected.insert(installation_of(report));
        }
        if from_file.has_installation_column {
            copy.installation = installation_of(report);
            copy.is_confirmed = true;
        }
        copy.key
    }
}

/// A report in the database, or one that this import has already read.
#[derive(Debug)]
struct KnownCopy {
    key: Hash,
    content: ShortHash,
    installation: ShortHash,
    received: i64,
    /// Whether this import read the installation. All its files share a catalogue, so none corrects another.
    is_confirmed: bool,
}

/// The copies that the current file can still match. Each entry starts with a content hash, and ends with a copy's index.
#[derive(Debug, Default)]
struct Unmatched {
    by_installation: BTreeSet<(ShortHash, ShortHash, usize)>,
    /// Only the copies whose installation can be corrected.
    by_time: BTreeSet<(ShortHash, i64, usize)>,
}

impl Unmatched {
    fn insert(&mut self, index: usize, copy: &KnownCopy) {
        self.by_installation.insert((copy.content, copy.installation, index));
        if !copy.is_confirmed {
            self.by_time.insert((copy.content, copy.received, index));
        }
    }

    fn remove(&mut self, index: usize, copy: &KnownCopy) {
        self.by_installation.remove(&(copy.content, copy.installation, index));
        self.by_time.remove(&(copy.content, copy.received, index));
    }

    fn of_installation(&self, content: ShortHash, installation: ShortHash) -> Option<usize> {
        let mut copies = self.by_installation.range((content, installation, 0)..=(content, installation, usize::MAX));
        copies.next().map(|&(_, _, index)| index)
    }

    fn at_time(&self, content: ShortHash, time: i64, tolerance: i64) -> Option<usize> {
        let mut copies = self.by_time.range((content, time - tolerance, 0)..=(content, time + tolerance, usize::MAX));
        copies.next().map(|&(_, _, index)| index)
    }

    fn has_single_sender(&self, content: ShortHash) -> bool {
        let installations = || self.with_content(content).map(|(installation, _)| installation);
        installations().next() == installations().next_back()
    }

    /// Returns the installation and index of each copy, sorted by installation.
    fn with_content(&self, content: ShortHash) -> impl DoubleEndedIterator<Item = (ShortHash, usize)> {
        let copies = self.by_installation.range((content, 0, 0)..=(content, ShortHash::MAX, usize::MAX));
        copies.map(|&(_, installation, index)| (installation, index))
    }
}
