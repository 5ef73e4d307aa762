//! Assigns keys to imported reports that have no idempotency key, so that already stored ones are deduplicated.
//!
//! Such reports are matched by day and content. However, identical servers send identical reports, and each must be
//! counted. Each copy in a file therefore matches a different copy in the database or in another file. For example, if
//! the database has two copies of a report and a file has three, one is new.

mod by_installation;
mod in_order;

use std::collections::HashSet;

use self::by_installation::ByInstallation;
use self::in_order::InOrder;
use super::reports_by_day::{FileReport, ReportsByDay};
use crate::store::maintenance::backfill::StoredReports;
use crate::store::tables::reports::NewReport;
use crate::values::identifier::Key;

/// Deduplicates one day's reports. Pass it each file's reports in turn.
pub(super) struct Deduplicator {
    matcher: Box<dyn Matcher + Send>,
    /// The number of the current file. 0 stands for the database.
    file: usize,
    /// The installation, node and content hashes that [`is_likely_retry`](Self::is_likely_retry) has seen.
    seen_by_node: HashSet<(ShortHash, ShortHash, ShortHash)>,
}

impl Deduplicator {
    pub(super) fn new(stored: &StoredReports, imported: &ReportsByDay) -> Self {
        let matcher: Box<dyn Matcher + Send> = if imported.has_installation_column() {
            Box::new(ByInstallation::new(stored))
        } else {
            Box::new(InOrder::new(stored))
        };
        Self { matcher, file: 0, seen_by_node: HashSet::new() }
    }

    /// Returns `true` if the report has no idempotency key and its node has already sent the same content.
    pub(super) fn is_likely_retry(&mut self, from_file: &FileReport) -> bool {
        let report = &from_file.report;
        // Without an identifier, identical reports could come from different servers.
        let has_identifier = report.has_identifier();
        if from_file.has_key || !has_identifier {
            return false;
        }

        let sent = (installation_of(report), short_hash(&report.node), short_hash(&report.content));
        let is_first = self.seen_by_node.insert(sent);
        !is_first
    }

    /// Returns `true` if this keyless report is already in the database or an earlier file.
    pub(super) fn is_known(&mut self, from_file: &FileReport) -> bool {
        self.switch_to(from_file.file);
        self.matcher.has_match(from_file)
    }

    /// Assigns a key to a keyless report, reusing the key of a match in the database or an earlier file.
    pub(super) fn with_key(&mut self, from_file: FileReport, key: &Key) -> NewReport {
        if from_file.has_key {
            return from_file.report;
        }

        self.switch_to(from_file.file);
        let new_key = format!("{:032x}", self.matcher.assign_key(&from_file, key));

        // A report without an identifier uses its key as the node ID, so keep the two in sync.
        let mut report = from_file.report;
        if !report.has_identifier() {
            report.node.clone_from(&new_key);
        }
        report.key = new_key;
        report
    }

    fn switch_to(&mut self, file: usize) {
        if file != self.file {
            self.file = file;
            self.matcher.start_file();
        }
    }
}

/// Decides which of several identical copies a report matches.
trait Matcher {
    /// Makes all copies available again, because each file can match each copy once.
    fn start_file(&mut self);

    /// Returns `true` if a likely retry has a copy of its own.
    fn has_match(&self, from_file: &FileReport) -> bool;

    /// Uses up the copy that the report matches, or adds one if there is none. Returns that copy's key.
    fn assign_key(&mut self, from_file: &FileReport, key: &Key) -> Hash;
}

/// A hash as a number, which needs less memory than its 32 hexadecimal digits.
type Hash = u128;

/// The first half of a hash, which is enough to tell one day's reports apart.
type ShortHash = u64;

/// Stands for a missing hash.
const MISSING: ShortHash = 0;

/// Returns the key of a new report. The default key is a hash of the day and body, so further copies mix in their number.
fn numbered_key(report: &NewReport, earlier_copies: usize, key: &Key) -> String {
    match earlier_copies {
        0 => report.key.clone(),
        _ => key.hash("body", &[report.key.as_bytes(), &(earlier_copies + 1).to_be_bytes()]),
    }
}

fn installation_of(report: &NewReport) -> ShortHash {
    report.installation.as_deref().map_or(MISSING, short_hash)
}

/// Parses a hex hash. Reports stored by early releases have no content hash and get 0, which never matches.
fn read_hash(digits: &str) -> Hash {
    Hash::from_str_radix(digits, 16).unwrap_or_default()
}

fn short_hash(digits: &str) -> ShortHash {
    digits.get(..16).and_then(|half| ShortHash::from_str_radix(half, 16).ok()).unwrap_or(MISSING)
}
