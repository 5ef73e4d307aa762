//! Counts the reports and installations of each version. All counters of a measure share the result.

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use super::MIN_INSTALLATIONS;
use super::reports::Rows;
use crate::dashboard::audience::Share;
use crate::dashboard::query::counters::measure::Measure;
use crate::dashboard::query::segment::Members;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::store::sets::{ACTIVE, ONE_DAY, persistent};
use crate::values::day::Day;
use crate::values::version::compare_ignoring_commit;

#[derive(Default)]
pub(super) struct Census {
    pub(super) overflow_days: BTreeSet<Day>,
    /// The selected senders of each version, keyed by its sort key.
    versions: BTreeMap<String, VersionSenders>,
    /// The versions that have sent the field so far. Others may not implement it, so showing 0 for them would mislead.
    pub(super) with_field: BTreeSet<String>,
    /// The share of active installations' reports that could be attributed to a version.
    attributed: Share,
    /// How many of the same reports follow another within a week, and so cover a known number of days.
    with_predecessor: u64,
}

/// A version that gets a row in each of a measure's tables.
pub(super) struct Listed<'c> {
    pub(super) sort_key: &'c str,
    pub(super) name: &'c str,
    pub(super) filter: RowFilter,
    pub(super) installations: u64,
    pub(super) reports: u64,
    /// The first day with sets on which anybody reported the version.
    pub(super) first_report: Day,
}

#[derive(Default)]
struct VersionSenders {
    /// The exact version strings that the row groups.
    names: BTreeSet<String>,
    reports: u64,
    persistent: Bitmap,
    /// The daily maximum of installations without a persistent identifier. A sum would count them repeatedly.
    unidentified: u64,
}

impl Census {
    /// Records which versions sent the field on a day. The day need not be in the period.
    pub(super) fn record_versions_with_field(&mut self, measure: &Measure, rows: &Rows) {
        for version in &rows.versions {
            // The reports that a rate with `per` leaves out have no rows.
            if measure.per.is_some() || rows.with_field.contains(&version.sort_key) {
                self.with_field.insert(version.sort_key.clone());
            }
        }
    }

    /// Adds the `selected` installations' reports.
    pub(super) fn add_day(&mut self, rows: &Rows, selected: &Members) {
        let active = selected.sets.installations(ACTIVE);
        self.attributed.count += rows.attributed.and_cardinality(&active);
        self.attributed.of += rows.senders.and_cardinality(&active);
        self.with_predecessor += rows.with_predecessor.and_cardinality(&active);
        if rows.overflows.intersect(&selected.installations) {
            self.overflow_days.insert(rows.day);
        }

        for version in &rows.versions {
            let senders = &version.installations & &selected.installations;
            if senders.is_empty() {
                continue;
            }

            let counted = self.versions.entry(version.sort_key.clone()).or_default();
            counted.names.extend(version.names.iter().cloned());
            counted.reports += senders.cardinality();
            counted.unidentified = counted.unidentified.max(senders.range_cardinality(ONE_DAY..));
            counted.persistent |= persistent(&senders);
        }
    }

    /// Returns the versions that have the field and enough installations, oldest first. `path` is the version field, and
    /// `first_days` has the first day of each of its values.
    pub(super) fn listed(&self, path: &str, first_days: &BTreeMap<String, Day>) -> Vec<Listed<'_>> {
        let versions = self.versions.iter().filter(|(sort_key, _)| self.with_field.contains(*sort_key));
        let mut listed: Vec<_> =
            versions.filter_map(|(sort_key, senders)| senders.listed(sort_key, path, first_days)).collect();
        listed.sort_by(|one, other| compare_ignoring_commit(one.sort_key, other.sort_key));
        listed
    }

    /// Returns whether at least half of the reports could be attributed to a version.
    pub(super) fn are_most_reports_attributed(&self) -> bool {
        2 * self.attributed.count >= self.attributed.of
    }

    /// Returns whether at least half of the reports cover a known number of days.
    pub(super) fn are_days_known(&self) -> bool {
        2 * self.with_predecessor >= self.attributed.of
    }
}

impl VersionSenders {
    /// Returns `None` if the version has too few installations.
    fn listed<'c>(&'c self, sort_key: &'c str, path: &str, first_days: &BTreeMap<String, Day>) -> Option<Listed<'c>> {
        let installations = self.persistent.cardinality() + self.unidentified;
        if installations < MIN_INSTALLATIONS {
            return None;
        }

        Some(Listed {
            sort_key,
            name: if self.names.len() == 1 { self.names.first()? } else { sort_key },
            filter: RowFilter::versions(path, self.names.iter().map(String::as_str)).pop()?,
            installations,
            reports: self.reports,
            first_report: *self.names.iter().filter_map(|name| first_days.get(name)).min()?,
        })
    }
}
