//! Reads sample reports for the `catalogue` command.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use serde_json::Value;

use super::retries::Retries;
use crate::catalogue::Catalogue;
use crate::cli::options::SampleOptions;
use crate::commands::report_files::{Files, Format, Object};
use crate::commands::terminal::note;
use crate::failure::BoxError;

/// A larger sample would use a lot of memory and rarely reveal anything new.
const MAX_REPORTS: usize = 10_000;

/// The reports in the input files, or a random sample of them.
pub(super) struct Samples {
    pub(super) reports: Vec<Object>,
    /// The other fields of each report's line, such as a column with the installation identifier.
    pub(super) beside: Vec<Object>,
    /// The number of reports before sampling.
    pub(super) total: usize,
    /// The fields that are columns of a table.
    pub(super) columns: BTreeSet<String>,
    pub(super) retries: Retries,
}

impl Samples {
    /// Reads the input files, skipping reports collected without consent.
    pub(super) fn read(options: &SampleOptions, known: &Catalogue) -> Result<Self, BoxError> {
        let files = Files::open(&options.files, Format::Lines { time: None, report: options.report.clone() })?;

        // Keep the reports whose indexes have the lowest hashes, which gives an unbiased, deterministic sample. Taking
        // every nth report would be biased, because startup reports and heartbeats can alternate.
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        let mut kept = BTreeMap::new();
        let mut total = 0;
        let mut columns = BTreeSet::new();
        let mut retries = Retries::default();
        let unreadable = files.each(known, |entry| {
            retries.add(&entry);
            if entry.has_consent
                && let Value::Object(report) = entry.report
            {
                if entry.has_cells && options.report.is_none() {
                    columns.extend(report.keys().cloned());
                }

                total += 1;
                kept.insert(hasher.hash_one(total), (report, entry.others));
                if kept.len() > MAX_REPORTS {
                    kept.pop_last();
                }
            }
            Ok(())
        })?;

        if let Some(unreadable) = unreadable {
            note(&unreadable);
        }
        if kept.is_empty() {
            return Err("no reports found in the files. \
                Fix: if each report is nested in a field, select that field with --report"
                .into());
        }
        let (reports, beside) = kept.into_values().unzip();
        Ok(Self { reports, beside, total, columns, retries })
    }
}
