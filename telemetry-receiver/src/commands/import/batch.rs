//! Stores the imported reports in batches, each of which is one transaction.

use std::mem;

use super::deduplication::{Decision, Deduplicator};
use super::reports_by_day::{FileReport, ReportsByDay};
use super::summary::Summary;
use crate::cli::options::ImportOptions;
use crate::commands::terminal::Progress;
use crate::failure::BoxError;
use crate::files::temporary_failure;
use crate::store::database::lock::LockedStore;
use crate::store::maintenance::backfill::{self, ReportPosition, StoredReports, stored_reports};
use crate::store::tables::reports::{InsertOutcome, NewReport};
use crate::values::day::Day;
use crate::values::identifier::Key;

/// The approximate size of one transaction. A running receiver is blocked while each one is written.
const BATCH_BYTES: usize = 4 << 20;

/// Stores the new reports for these days, and backfills those that are already stored.
pub(super) async fn store_days(
    options: &ImportOptions,
    store: &LockedStore,
    key: &Key,
    reports: &ReportsByDay,
    days: &[Day],
    summary: &mut Summary,
) -> Result<(), BoxError> {
    let is_whole_line = options.time.is_some() && options.report.is_none();
    let deduplicator = Deduplicator { store, key, reports, is_whole_line, skips_retries: options.skip_retries };

    // Batches can span days. Each transaction rewrites most pages of the key index, so fewer, larger ones are faster.
    let mut batch = ImportBatch::default();
    let mut progress = Progress::default();

    for day in days {
        progress.show(&format!("Storing reports for {day}"));
        let known = stored_reports(store, *day).await?;
        let plan = deduplicator.plan(*day, &known).await?;
        summary.guesses += plan.guesses;

        let mut decisions = plan.decisions.into_iter();
        for chunk in reports.chunks(*day) {
            for FileReport { report, has_key, .. } in chunk.map_err(|cause| temporary_failure(&cause))? {
                let decision = if has_key { None } else { decisions.next() };
                batch.add(report, decision, &known);
            }
            if batch.bytes > BATCH_BYTES {
                mem::take(&mut batch).store(store, summary).await?;
            }
        }
    }
    Ok(batch.store(store, summary).await?)
}

/// Reports that are stored in one transaction.
#[derive(Default)]
struct ImportBatch {
    /// The reports to insert. One request per report, so that a key conflict doesn't reject the other reports.
    requests: Vec<Vec<NewReport>>,
    /// The context of each of those, in the same order.
    contexts: Vec<ReportContext>,
    /// The reports that are known to be stored, by the time that `requests` are.
    repeated: Vec<(NewReport, ReportPosition)>,
    skipped_retries: usize,
    /// The memory used by the reports.
    bytes: usize,
}

/// How a report relates to the other reports from the same day.
struct ReportContext {
    /// The report's position among its node's reports, if it is already stored.
    position: ReportPosition,
    is_likely_retry: bool,
}

impl ImportBatch {
    /// Adds a report. It has no `decision` if it has an idempotency key, because inserting it shows whether it is new.
    fn add(&mut self, mut report: NewReport, decision: Option<Decision>, known: &StoredReports) {
        match decision {
            None => {
                let position = known.position(&report);
                self.add_request(ReportContext { position, is_likely_retry: false }, report);
            }
            Some(Decision::Insert { key, is_likely_retry }) => {
                key.assign_to(&mut report);
                self.add_request(ReportContext { position: ReportPosition::Last, is_likely_retry }, report);
            }
            Some(Decision::Backfill { key }) => {
                key.assign_to(&mut report);
                let position = known.position(&report);
                self.bytes += report.size();
                self.repeated.push((report, position));
            }
            Some(Decision::SkipRetry) => self.skipped_retries += 1,
        }
    }

    fn add_request(&mut self, context: ReportContext, report: NewReport) {
        self.bytes += report.size();
        self.requests.push(vec![report]);
        self.contexts.push(context);
    }

    /// Inserts new reports and backfills existing ones.
    async fn store(self, store: &LockedStore, summary: &mut Summary) -> sqlx::Result<()> {
        let outcomes = store.insert(&self.requests).await?;

        let mut stored = 0;
        let mut repeated: Vec<_> = self.repeated.iter().map(|(report, position)| (report, position)).collect();
        let reports = self.requests.iter().flatten().zip(&self.contexts);
        for ((report, context), outcome) in reports.zip(outcomes.iter().flatten()) {
            match outcome {
                InsertOutcome::Stored => {
                    stored += 1;
                    summary.add_if_unidentified(report);
                    summary.likely_retries += usize::from(context.is_likely_retry);
                }
                InsertOutcome::Duplicate => repeated.push((report, &context.position)),
                InsertOutcome::KeyConflict => {}
            }
        }
        let backfilled = backfill::run(store, &repeated).await?;

        summary.stored += stored;
        summary.backfilled += backfilled;
        summary.skip("already stored", self.requests.len() + self.repeated.len() - stored - backfilled);
        summary.skip("because of --skip-retries", self.skipped_retries);
        Ok(())
    }
}
