//! Decides which imported reports are new, and which are already stored.
//!
//! A report with an idempotency key is recognized by that key when it is inserted. This module is about all others.
//! Their content can't identify them, because identical servers send identical reports, and each must be counted. Nor can
//! their time or their identifiers, because clocks differ, and users import a file again to correct a time zone or a
//! catalogue. So each day's reports are *paired* with the day's stored *rows*, one to one, and only the rest are new.
//!
//! A report's *content* is its JSON, without the columns beside it. Its *identifiers* are its installation and its node.
//!
//! First, the command's files are merged (`merge.rs`). Two files hold the same report if its content is equal, no
//! identifier differs, and the times are *near*: at most two seconds apart. A missing identifier differs from none.
//!
//! Then reports are paired with rows (`pairing.rs`). Each step is finished before the next, so that a weak resemblance
//! never takes a row from the report that it belongs to:
//!
//! | step | content | identifiers | time | typical cause |
//! |---|---|---|---|---|
//! | 1 | equal | equal | near, or else any | the file was imported before, or the report also arrived over HTTP |
//! | 2 | equal | any, unless the report has its installation in a column, and the row has another | near, or else any | an identifier was added or corrected |
//! | 3 | equal | any | the same second, if it has a row to spare | the identifier's column was corrected |
//! | 4 | different, but no value differs | none differs | near | a table has a column for each field; other files skip this step |
//!
//! Content is compared by its hash, and `rows.rs` finds the content of the rows that have another hash or none. An erased
//! row is paired only in step 3, where it keeps its report from returning under a corrected identifier. If the
//! installation is part of the content, its time doesn't matter.
//!
//! For example, these all have the same content, and their installation is in a column:
//!
//! | report | row | result |
//! |---|---|---|
//! | A at 08:00 | A at 08:00 | paired in step 1 |
//! | A at 09:00 | | new, because A's only row is taken |
//! | B at 10:00 | no installation at 10:00 | paired in step 2, and the row gets B |
//! | C at 11:00 | X at 11:00 | paired in step 3, and the row's X is corrected to C |
//! | D at 12:00 | Y at 20:00 | new, because both the installation and the time differ |
//!
//! Some pairs are *guesses*: C may have been another server that reported in the same second as X. The summary counts
//! them, and advises importing all files in one command, where X's own report would claim its row in step 1.

mod fingerprint;
mod index;
mod merge;
mod pairing;
mod rows;
mod values;

use std::collections::{HashMap, HashSet};

use self::fingerprint::{Fingerprint, Partner, ReportKey, ShortHash};
use self::merge::merge_files;
use self::pairing::Pairing;
use self::rows::Rows;
use self::values::DayValues;
use super::reports_by_day::ReportsByDay;
use crate::failure::BoxError;
use crate::store::database::lock::LockedStore;
use crate::store::maintenance::backfill::StoredReports;
use crate::values::day::Day;
use crate::values::identifier::Key;

/// Finds the imported reports that are already stored, one day at a time.
pub(super) struct Deduplicator<'a> {
    pub(super) store: &'a LockedStore,
    pub(super) key: &'a Key,
    pub(super) reports: &'a ReportsByDay,
    /// Whether each whole line is a report, which enables step 4.
    pub(super) is_whole_line: bool,
    pub(super) skips_retries: bool,
}

/// What to do with one day's reports that have no idempotency key.
#[derive(Default)]
pub(super) struct DayPlan {
    /// One decision for each of those reports, in input order.
    pub(super) decisions: Vec<Decision>,
    /// The number of reports whose row may belong to a different report.
    pub(super) guesses: usize,
}

#[derive(Clone, Copy)]
pub(super) enum Decision {
    /// Store the report under this key. It is a likely retry if its node has already sent the same content.
    Insert { key: ReportKey, is_likely_retry: bool },
    /// Update the row with this key, which is in the database or comes from an earlier file.
    Backfill { key: ReportKey },
    /// Leave the report out, because of `--skip-retries`.
    SkipRetry,
}

impl Deduplicator<'_> {
    pub(super) async fn plan(&self, day: Day, stored: &StoredReports) -> Result<DayPlan, BoxError> {
        if !self.reports.has_keyless_reports(day) {
            return Ok(DayPlan::default());
        }

        let mut reports = Vec::new();
        self.reports.each_keyless_report(day, |position, from_file| {
            reports.push(Fingerprint::new(position, from_file));
            Ok(())
        })?;
        let partners = merge_files(&mut reports);

        let rows = Rows::new(stored, &reports, self.key);
        let mut pairing = Pairing::new(&reports, &rows, partners);
        pairing.pair_by_content();
        if self.is_whole_line {
            let values = DayValues::load(self, day, pairing.unpaired_reports(), pairing.free_rows()).await?;
            pairing.pair_by_values(&values);
        }

        let guesses = pairing.count_guesses();
        let decisions = self.decide(&reports, &rows, &pairing.into_partners());
        Ok(DayPlan { decisions, guesses })
    }

    fn decide(&self, reports: &[Fingerprint], rows: &Rows, partners: &[Option<Partner>]) -> Vec<Decision> {
        let mut new_keys = NewKeys::new(rows, self.key);

        // A stored report counts as sent first, wherever it is in the files.
        let is_stored = |report: &&Fingerprint| matches!(partners[report.position], Some(Partner::Row(_)));
        let mut sent: HashSet<_> =
            reports.iter().filter(is_stored).map(|report| (report.sender, report.content)).collect();

        let mut decisions = Vec::with_capacity(reports.len());
        for (report, partner) in reports.iter().zip(partners) {
            let decision = match *partner {
                Some(Partner::Row(row)) => Decision::Backfill { key: rows.all()[row].key },
                Some(Partner::EarlierReport(earlier)) => match decisions[earlier] {
                    Decision::Insert { key, .. } | Decision::Backfill { key } => Decision::Backfill { key },
                    Decision::SkipRetry => Decision::SkipRetry,
                },
                None => {
                    // Without an identifier, identical reports could come from different servers.
                    let is_likely_retry =
                        report.sender.is_identified() && !sent.insert((report.sender, report.content));
                    if is_likely_retry && self.skips_retries {
                        Decision::SkipRetry
                    } else {
                        Decision::Insert { key: new_keys.next(report), is_likely_retry }
                    }
                }
            };
            decisions.push(decision);
        }
        decisions
    }
}

/// Numbers the copies of each content, so that every new report gets a key of its own.
///
/// The keys must stay the same in all releases: `copy` recognizes a file that both databases imported by them.
struct NewKeys<'a> {
    rows: &'a Rows,
    key: &'a Key,
    /// The next number for each content.
    numbers: HashMap<ShortHash, usize>,
}

impl<'a> NewKeys<'a> {
    fn new(rows: &'a Rows, key: &'a Key) -> Self {
        let mut numbers = HashMap::new();
        for content in rows.all().iter().filter_map(|row| row.content) {
            *numbers.entry(content).or_default() += 1;
        }
        Self { rows, key, numbers }
    }

    fn next(&mut self, report: &Fingerprint) -> ReportKey {
        let number = self.numbers.entry(report.content).or_default();

        // A key is in use if `erase` has deleted a copy with a lower number.
        loop {
            let new_key = report.key.numbered(*number, self.key);
            *number += 1;
            if !self.rows.is_key_stored(new_key) {
                return new_key;
            }
        }
    }
}
