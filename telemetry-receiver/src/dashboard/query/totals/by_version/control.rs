//! The control group: the installations that had the same version on both days of a pair.

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use super::outliers::{Subset, outliers};
use super::pairs::Pairs;
use super::reports::{Reports, VersionReports};

/// It contains most of a fleet, so it is summed once for all versions, each of which then subtracts its own part.
pub(super) struct ControlGroup<'r> {
    earlier: &'r Reports<'r>,
    later: &'r Reports<'r>,
    installations: Bitmap,
    pairs: Pairs,
}

impl<'r> ControlGroup<'r> {
    /// Finds the `selected` installations that stayed on one of the versions `with_counter`.
    pub(super) fn new(
        earlier: &'r Reports<'r>,
        later: &'r Reports<'r>,
        selected: &Bitmap,
        with_counter: &BTreeSet<String>,
    ) -> Self {
        let earlier_versions: BTreeMap<_, _> = earlier.versions.iter().map(|version| (&version.age, version)).collect();

        let mut installations = Bitmap::new();
        for version in later.versions.iter().filter(|version| with_counter.contains(&version.age)) {
            if let Some(same) = earlier_versions.get(&version.age) {
                installations |= &version.installations & &same.installations;
            }
        }
        installations &= selected;
        installations -= &earlier.isolated_outliers | &later.isolated_outliers;

        // No upgrade has caused these outliers, so none of them is a victim.
        let [before, after] =
            [earlier, later].map(|reports| outliers(&[Subset { reports, installations: &installations }]));
        installations -= before | after;

        let pairs = Pairs::new(earlier, later, &installations);
        Self { earlier, later, installations, pairs }
    }

    /// Returns the pairs of all other versions. Together they weigh as much as this version's `upgrades`.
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
