//! Finds each selected installation's report on an earlier day. All counters of a measure share the result.

use std::collections::{BTreeSet, HashMap};

use croaring::Bitmap;

use super::attribution::VersionReports;
use super::pairs::{Pair, Report, WeightLimit};
use super::reports::{Reports, Rows};
use crate::store::sets::columns::mark;
use crate::values::version::{compare_ignoring_commit, without_build_metadata};

/// Stands for the earlier row of an installation that has none.
const NO_ROW: u32 = u32::MAX;

/// Some of a day's rows, grouped by the index of their version.
pub(super) type RowsByVersion = Vec<Vec<u32>>;

/// How the selected rows of a day relate to the rows of one earlier day.
pub(super) struct Pairing {
    /// For each row of the later day, the row of the same installation on the earlier day.
    earlier_rows: Vec<u32>,
    /// The rows whose earlier version is older.
    pub(super) upgraded: RowsByVersion,
    /// The rows whose earlier version is the same.
    pub(super) stayed: RowsByVersion,
}

/// One counter's reports on both days of a [`Pairing`].
#[derive(Clone, Copy)]
pub(super) struct PairedDays<'r> {
    pub(super) pairing: &'r Pairing,
    pub(super) earlier: &'r Reports,
    pub(super) later: &'r Reports,
    /// The limit of the later day.
    pub(super) limit: WeightLimit,
}

/// Returns the rows of the `selected` installations.
pub(super) fn select(rows: &Rows, selected: &Bitmap) -> RowsByVersion {
    let mut by_version = vec![Vec::new(); rows.versions.len()];
    for (row, is_selected) in mark(&rows.installations, [(1, selected)]).into_iter().enumerate() {
        if is_selected == 1
            && let Some(of_version) = by_version.get_mut(rows.version(row))
        {
            of_version.push(row as u32);
        }
    }
    by_version
}

impl Pairing {
    /// Pairs the `selected` rows of the later day, if their earlier version is among those `with_field`.
    pub(super) fn new(earlier: &Rows, later: &Rows, selected: &RowsByVersion, with_field: &BTreeSet<String>) -> Self {
        let earlier_rows = find_rows(&later.installations, &earlier.installations);

        // A bare commit hash or a non-numeric name can't be ordered against a version.
        let is_ordered = |version: &VersionReports| without_build_metadata(&version.sort_key).is_some();
        let has_field = |version: &VersionReports| with_field.contains(&version.sort_key);
        let can_precede: Vec<_> =
            earlier.versions.iter().map(|version| is_ordered(version) && has_field(version)).collect();
        let indexes: HashMap<_, _> = earlier.versions.iter().map(|version| &version.sort_key).zip(0..).collect();

        let mut pairing = Self { earlier_rows, upgraded: Vec::new(), stayed: Vec::new() };
        for (version, rows) in later.versions.iter().zip(selected) {
            let is_older = |other: &VersionReports| compare_ignoring_commit(&other.sort_key, &version.sort_key).is_lt();
            let older_versions = if is_ordered(version) { earlier.versions.partition_point(is_older) } else { 0 };
            let same_version = if has_field(version) { indexes.get(&version.sort_key).copied() } else { None };

            let mut upgraded = Vec::new();
            let mut stayed = Vec::new();
            for &row in rows {
                let Some(before) = pairing.earlier_row(row).map(|row| earlier.version(row)) else { continue };
                if Some(before) == same_version {
                    stayed.push(row);
                } else if before < older_versions && can_precede[before] {
                    upgraded.push(row);
                }
            }
            pairing.upgraded.push(upgraded);
            pairing.stayed.push(stayed);
        }
        pairing
    }

    fn earlier_row(&self, row: u32) -> Option<usize> {
        let earlier = self.earlier_rows[row as usize];
        (earlier != NO_ROW).then_some(earlier as usize)
    }
}

impl PairedDays<'_> {
    /// Returns the earlier report of a row's installation, unless it has none or that is an isolated outlier.
    #[inline(always)]
    pub(super) fn earlier_report(self, row: u32) -> Option<Report> {
        self.earlier.ordinary(self.pairing.earlier_row(row)?)
    }

    /// Returns the index of the version that a row's installation had on the earlier day.
    pub(super) fn earlier_version(self, row: u32) -> Option<usize> {
        Some(self.earlier.rows.version(self.pairing.earlier_row(row)?))
    }

    /// Returns both reports of a row's installation, unless either is an isolated outlier.
    #[inline(always)]
    pub(super) fn pair(self, row: u32) -> Option<Pair> {
        Some(Pair { before: self.earlier_report(row)?, after: self.later.ordinary(row as usize)? })
    }
}

/// Returns the index of each of the `wanted` installations `among` others, or [`NO_ROW`]. Both lists must ascend.
fn find_rows(wanted: &[u32], among: &[u32]) -> Vec<u32> {
    let mut next = 0;
    let find = |installation: &u32| {
        while among.get(next).is_some_and(|other| other < installation) {
            next += 1;
        }
        if among.get(next) == Some(installation) { next as u32 } else { NO_ROW }
    };
    wanted.iter().map(find).collect()
}
