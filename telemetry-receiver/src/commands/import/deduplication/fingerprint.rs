//! The parts of a report that are compared. They are small, because a whole day's reports must fit in memory.

use std::fmt;
use std::num::NonZeroU64;

use crate::commands::import::reports_by_day::FileReport;
use crate::store::tables::reports::NewReport;
use crate::values::identifier::Key;

/// An imported report that has no idempotency key.
#[derive(Clone, Copy)]
pub(super) struct Fingerprint {
    /// The report's index among the day's fingerprints, which are in input order.
    pub(super) position: usize,
    pub(super) file: usize,
    /// The hash of its day and text, which all copies of the report share.
    pub(super) key: ReportKey,
    pub(super) content: ShortHash,
    /// See [`FileReport::content_with_time`].
    pub(super) content_with_time: Option<ShortHash>,
    pub(super) sender: Sender,
    /// Whether the installation's identifier is in a separate column, which `content` doesn't cover.
    pub(super) has_installation_column: bool,
    pub(super) time: i64,
}

impl Fingerprint {
    pub(super) fn new(position: usize, from_file: &FileReport) -> Self {
        let report = &from_file.report;
        let installation = report.installation.as_deref().unwrap_or_default();

        Self {
            position,
            file: from_file.file,
            key: ReportKey::parse(&report.key),
            content: short_hash(&report.content).unwrap_or(ShortHash::MIN),
            content_with_time: from_file.content_with_time.as_deref().and_then(short_hash),
            sender: Sender::new(installation, &report.node, &report.key),
            has_installation_column: from_file.has_installation_column,
            time: report.received,
        }
    }
}

/// What a report was found to be a copy of, by position.
#[derive(Clone, Copy)]
pub(super) enum Partner {
    /// A report in an earlier file of the same command.
    EarlierReport(usize),
    Row(usize),
}

/// The identifiers of a report or a row.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Sender {
    pub(super) installation: Option<ShortHash>,
    pub(super) node: Option<ShortHash>,
}

impl Sender {
    /// Reads the stored columns. If a node has no identifier, `node` repeats the installation or the key.
    pub(super) fn new(installation: &str, node: &str, key: &str) -> Self {
        let has_own_identifier = node != installation && node != key;
        Self { installation: short_hash(installation), node: if has_own_identifier { short_hash(node) } else { None } }
    }

    pub(super) fn is_identified(self) -> bool {
        self.installation.is_some() || self.node.is_some()
    }

    /// Returns `true` if both have an installation or both have a node, and it isn't the same.
    pub(super) fn differs_from(self, other: Self) -> bool {
        let differs =
            |one: Option<ShortHash>, other: Option<ShortHash>| one.is_some() && other.is_some() && one != other;
        differs(self.installation, other.installation) || differs(self.node, other.node)
    }
}

/// A report's key as a number, which needs less memory than its 32 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(in crate::commands::import) struct ReportKey(u128);

impl ReportKey {
    /// Makes this the key of `report`.
    pub(in crate::commands::import) fn assign_to(self, report: &mut NewReport) {
        let key = self.to_string();

        // A report without an identifier uses its key as the node ID, so keep the two in sync.
        if !report.has_identifier() {
            report.node.clone_from(&key);
        }
        report.key = key;
    }

    pub(super) fn parse(digits: &str) -> Self {
        Self(u128::from_str_radix(digits, 16).unwrap_or_default())
    }

    /// Returns the key for a copy of the report. The first copy keeps this key, and further ones mix in their number.
    pub(super) fn numbered(self, earlier_copies: usize, key: &Key) -> Self {
        match earlier_copies {
            0 => self,
            _ => Self::parse(&key.hash("body", &[self.to_string().as_bytes(), &(earlier_copies + 1).to_be_bytes()])),
        }
    }
}

impl fmt::Display for ReportKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// The first half of a hash, which is enough to tell one day's reports apart.
pub(super) type ShortHash = NonZeroU64;

/// Returns `None` for an empty column.
pub(super) fn short_hash(digits: &str) -> Option<ShortHash> {
    ShortHash::new(u64::from_str_radix(digits.get(..16)?, 16).ok()?)
}
