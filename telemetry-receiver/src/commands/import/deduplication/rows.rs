//! A day's stored rows, in the form in which they are compared with reports.

use std::collections::{HashMap, HashSet};

use super::fingerprint::{Fingerprint, ReportKey, Sender, ShortHash, short_hash};
use crate::store::maintenance::backfill::{StoredReport, StoredReports};
use crate::values::identifier::Key;

pub(super) struct Rows {
    /// In insertion order.
    rows: Vec<Row>,
    positions: HashMap<ReportKey, usize>,
}

pub(super) struct Row {
    /// The row's index in [`Rows::all`].
    pub(super) position: usize,
    pub(super) key: ReportKey,
    /// The content that equal reports have. `None` if the row has no content hash, and no report has its key.
    pub(super) content: Option<ShortHash>,
    pub(super) sender: Sender,
    pub(super) time: i64,
    pub(super) kind: RowKind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RowKind {
    Complete,
    /// An early release stored the row without a content hash.
    WithoutHash,
    /// Only the key and the time are left.
    Erased,
}

impl Rows {
    /// Converts the stored rows, and gives a report's content to those that hold it under another hash or under none.
    pub(super) fn new(stored: &StoredReports, reports: &[Fingerprint], key: &Key) -> Self {
        let rows: Vec<_> =
            (0..).zip(stored.in_insertion_order()).map(|(position, row)| Row::new(position, row)).collect();
        let positions = rows.iter().map(|row| (row.key, row.position)).collect();

        let mut rows = Self { rows, positions };
        if !rows.rows.is_empty() {
            rows.recognize_time_fields(reports);
            rows.recognize_keys(reports, key);
        }
        rows
    }

    pub(super) fn all(&self) -> &[Row] {
        &self.rows
    }

    /// Returns whether a row has this key. A key that was derived from a report's text is stored only by an import.
    pub(super) fn is_key_stored(&self, key: ReportKey) -> bool {
        self.positions.contains_key(&key)
    }

    /// A report that arrived over HTTP was hashed with its own time field, which `--time` removes from a line.
    fn recognize_time_fields(&mut self, reports: &[Fingerprint]) {
        let without_time: HashMap<_, _> =
            reports.iter().filter_map(|report| Some((report.content_with_time?, report.content))).collect();

        for content in self.rows.iter_mut().filter_map(|row| row.content.as_mut()) {
            if let Some(replacement) = without_time.get(content) {
                *content = *replacement;
            }
        }
    }

    /// A row that has one of a report's numbered keys was imported from the same text, even if its hash is gone.
    fn recognize_keys(&mut self, reports: &[Fingerprint], key: &Key) {
        // Equal reports share their keys, so following them once is enough.
        let mut followed = HashSet::new();

        for report in reports.iter().filter(|report| followed.insert(report.key)) {
            let numbered_keys = (0..).map(|number| report.key.numbered(number, key));
            for position in numbered_keys.map_while(|numbered| self.positions.get(&numbered)) {
                self.rows[*position].content = Some(report.content);
            }
        }
    }
}

impl Row {
    fn new(position: usize, stored: &StoredReport) -> Self {
        // The earliest releases stored only keys. Such a row looks erased, but has no time that step 3 could compare.
        let kind = if stored.is_erased() && stored.has_time() {
            RowKind::Erased
        } else if stored.content.is_empty() {
            RowKind::WithoutHash
        } else {
            RowKind::Complete
        };

        Self {
            position,
            key: ReportKey::parse(&stored.key),
            content: short_hash(&stored.content),
            sender: Sender::new(stored.own_installation(), &stored.node, &stored.key),
            time: stored.received,
            kind,
        }
    }
}
