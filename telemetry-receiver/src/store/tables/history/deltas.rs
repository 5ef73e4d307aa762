//! Stores day-to-day changes, so that a page can track installations over time without reading every day in full.
//!
//! To find the installations that had a value at any time in 90 days, a page needs the first day, and then only the few
//! percent that arrived or changed. A day's *deltas* are a copy of its sets, reduced to those installations:
//!
//! | installation | day before | day | in the deltas of `os` |
//! |---|---|---|---|
//! | 1 | Debian | Debian | no |
//! | 2 | Debian | Ubuntu | as Ubuntu |
//! | 3 | inactive | Debian | as Debian |
//! | 4 | Debian | inactive | no |
//! | 5 | unknown | Debian, in its first report | as Debian, but not as active |
//!
//! Deltas have the same shape as a day's sets, so the same code reads both. `rollup/deltas.rs` defines what counts as a
//! change for each kind of field. Installations without a persistent identifier can't be tracked, so they are omitted.
//!
//! [Counter sums](crate::store::tables::days::counter_sums) are stored alongside the deltas.
//!
//! # Validity
//!
//! Deltas are computed from two days' sets after each rollup. They are only a cache: without them, the whole day is read.
//!
//! They are rows of `telemetry_set` whose fields begin with [`DELTAS`]. The bare prefix is the field of the *validity
//! marker*, an empty set. A day's deltas are valid while it and the day before are clean and have a marker. Replacing a
//! day's sets deletes the marker. Its value includes a fingerprint of the field rules, by which deltas are computed.

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use crate::catalogue::Catalogue;
use crate::catalogue::field::label_path_of;
use crate::store::database::driver::Transaction;
use crate::store::sets::{DELTAS, NEW, ONE_DAY, RETAINED, Sets};
use crate::store::tables::days::counter_sums::StoredSum;
use crate::store::tables::fields::field_rules::FieldRules;
use crate::values::day::Day;

/// Part of the validity marker. Increment it when the contents of deltas change, so that all days are recomputed.
const FORMAT: u32 = 7;

/// Reads deltas. Use it only with the snapshot that created it.
#[derive(Debug)]
pub(crate) struct DeltaReader {
    /// The days that have a current validity marker.
    pub(crate) valid_days: BTreeSet<Day>,
    /// The field rules under which the deltas were computed.
    pub(super) rules: FieldRules,
    /// Fields whose kind in the caller's catalogue differs from `rules`. Their deltas can't be used.
    mismatched: BTreeSet<String>,
}

impl DeltaReader {
    /// Adapts the reader to a page's catalogue. The stored rules may come from another process, or an older file.
    pub(crate) fn for_catalogue(self, catalogue: &Catalogue) -> Self {
        Self { mismatched: self.rules.changed_by(catalogue), ..self }
    }

    /// Loads a day's sets for these fields, including at least the installations that are new or have changed.
    ///
    /// Others may be included, but only with a persistent identifier. As in a whole day, not all of them are
    /// `ACTIVE`. The only other special fields available are `RELEASE`, [`NEW`] and [`RETAINED`].
    pub(crate) async fn deltas(&self, snapshot: &mut Transaction, day: Day, fields: &[&str]) -> sqlx::Result<Sets> {
        if !self.has_deltas(day) || fields.iter().any(|field| self.mismatched.contains(*field)) {
            let mut whole_day = snapshot.sets(day, fields).await?;
            whole_day.retain(|_, installations| {
                installations.remove_range(ONE_DAY..);
                true
            });
            return Ok(whole_day);
        }

        // The new and retained sets are small, so they aren't stored twice.
        let stored_name = |field: &&str| match *field {
            NEW | RETAINED => (*field).to_owned(),
            _ => format!("{DELTAS}{field}"),
        };
        let stored_names: Vec<_> = fields.iter().map(stored_name).collect();
        let stored = snapshot.sets(day, &stored_names.iter().map(String::as_str).collect::<Vec<_>>()).await?;

        Ok(stored.renamed(|field| field.trim_prefix(DELTAS).to_owned()))
    }

    /// Loads the stored sums of those counters that have a valid one on the day, by path.
    pub(crate) async fn sums(
        &self,
        snapshot: &mut Transaction,
        day: Day,
        paths: &[&str],
    ) -> sqlx::Result<BTreeMap<String, StoredSum>> {
        let valid: Vec<_> = paths.iter().copied().filter(|path| self.has_sum(day, path)).collect();
        if valid.is_empty() { Ok(BTreeMap::new()) } else { snapshot.stored_sums(day, &valid).await }
    }

    /// Loads the installations with an integer overflow in any of these counters, or `None` unless all sums are valid.
    pub(crate) async fn overflows(
        &self,
        snapshot: &mut Transaction,
        day: Day,
        paths: &[&str],
    ) -> sqlx::Result<Option<Bitmap>> {
        if !paths.iter().all(|path| self.has_sum(day, path)) {
            return Ok(None);
        }
        snapshot.stored_overflows(day, paths).await.map(Some)
    }

    /// Iterates over the labels that any catalogue has listed for a field.
    pub(crate) fn listed_labels(&self, path: &str) -> impl Iterator<Item = &str> {
        self.rules.labels.get(path).into_iter().flatten().map(String::as_str)
    }

    /// Returns whether a counter's stored sum for a day is valid.
    pub(crate) fn has_sum(&self, day: Day, path: &str) -> bool {
        self.has_deltas(day) && !self.mismatched.contains(path)
    }

    pub(crate) fn has_deltas(&self, day: Day) -> bool {
        self.valid_days.contains(&day) && self.valid_days.contains(&(day - 1))
    }
}

/// Returns whether two fields' deltas cover the same installations, so that their values can be combined.
///
/// A label changes together with its version, such as `os` with `osVersion`, because "Debian 12" needs both.
pub(crate) fn change_together(one: &str, other: &str) -> bool {
    change_group(one) == change_group(other)
}

/// Returns a key shared by all fields that [change together](change_together).
pub(crate) fn change_group(field: &str) -> &str {
    label_path_of(field).unwrap_or(field)
}

impl Transaction {
    /// Creates a reader for the deltas that are valid in this snapshot.
    pub(crate) async fn delta_reader(&mut self) -> sqlx::Result<DeltaReader> {
        let rules = self.field_rules().await?;
        let valid_days = self.clean_days_with(DELTAS, &validity_marker(&rules)).await?;
        Ok(DeltaReader { valid_days, rules, mismatched: BTreeSet::new() })
    }

    /// Invalidates all deltas, so that the next rollup recomputes them.
    pub(in crate::store) async fn invalidate_deltas(&mut self) -> sqlx::Result<()> {
        self.execute("DELETE FROM telemetry_set WHERE field = $1", [DELTAS.into()]).await.map(drop)
    }

    pub(in crate::store) async fn delete_deltas(&mut self, day: Day) -> sqlx::Result<()> {
        let delete = "DELETE FROM telemetry_set WHERE day = $1 AND SUBSTR(field, 1, 2) = $2";
        self.execute(delete, [day.into(), DELTAS.into()]).await.map(drop)
    }

    /// Loads the days that have this set and aren't dirty.
    pub(crate) async fn clean_days_with(&mut self, field: &str, value: &str) -> sqlx::Result<BTreeSet<Day>> {
        let query = "SELECT day FROM telemetry_day AS days WHERE counted IS NOT NULL AND EXISTS (
            SELECT 1 FROM telemetry_set AS sets WHERE sets.day = days.day AND sets.field = $1 AND sets.value = $2)";
        Ok(self.fetch_column(query, [field.into(), value.into()]).await?.into_iter().collect())
    }
}

/// Returns the value that an up-to-date validity marker must have.
pub(crate) fn validity_marker(rules: &FieldRules) -> String {
    format!("{FORMAT} {}", rules.fingerprint())
}
