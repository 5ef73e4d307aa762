//! The control group: the installations that had the same version on both days of a pair.

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use super::attribution::VersionReports;
use super::highlight::Moves;
use super::outliers::outliers;
use super::pairs::Pairs;
use super::reports::Reports;

/// The group covers most of the fleet, so it is summed once, and each version then subtracts its own installations.
pub(super) struct ControlGroup<'r> {
    earlier: &'r Reports<'r>,
    later: &'r Reports<'r>,
    installations: Bitmap,
    pairs: Pairs,
    /// The installations whose gauge moved to a higher bucket, and to a lower one. Both are empty for a counter.
    rose: Bitmap,
    fell: Bitmap,
}

impl<'r> ControlGroup<'r> {
    /// Finds the `selected` installations that stayed on the same version, if it is listed in `with_field`.
    pub(super) fn new(
        earlier: &'r Reports<'r>,
        later: &'r Reports<'r>,
        selected: &Bitmap,
        with_field: &BTreeSet<String>,
    ) -> Self {
        let earlier_versions: BTreeMap<_, _> =
            earlier.versions.iter().map(|version| (&version.sort_key, version)).collect();

        let mut installations = Bitmap::new();
        for version in later.versions.iter().filter(|version| with_field.contains(&version.sort_key)) {
            if let Some(same) = earlier_versions.get(&version.sort_key) {
                installations |= &version.installations & &same.installations;
            }
        }
        installations &= selected;
        installations -= &earlier.isolated_outliers | &later.isolated_outliers;

        // These installations didn't upgrade, so their outliers can't be due to a regression and are all excluded.
        let [before, after] = [earlier, later].map(|reports| outliers(&[reports.subset(&installations)]));
        installations -= before | after;

        let pairs = Pairs::new(earlier, later, &installations);
        let [rose, fell] = if later.values.field.is_counter() {
            Default::default()
        } else {
            [later.higher_than(earlier), earlier.higher_than(later)].map(|moved| moved & &installations)
        };
        Self { earlier, later, installations, pairs, rose, fell }
    }

    /// Counts the installations whose gauge moved to another bucket, except the `excluded` ones.
    pub(super) fn moves(&self, excluded: &Bitmap) -> Moves {
        let [up, down] = [&self.rose, &self.fell].map(|moved| moved.andnot_cardinality(excluded));
        Moves { up, down }
    }

    /// Returns the pairs of all other versions, scaled to the same total weight as this version's `upgrades`.
    pub(super) fn pairs_for(&self, version: &VersionReports, upgrades: u64) -> Pairs {
        let own = &self.installations & &version.installations;
        let others = self.installations.cardinality() - own.cardinality();
        if others == 0 {
            return Pairs::default();
        }

        let own_pairs = Pairs::new(self.earlier, self.later, &own);
        self.pairs.without(&own_pairs).weighted(upgrades as f64 / others as f64)
    }
}
