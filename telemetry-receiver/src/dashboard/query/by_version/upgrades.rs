//! The sums of the upgrades to one version, kept apart by their *origin*: the version that was left.

use std::collections::BTreeMap;

use super::highlight::Differences;
use super::pairs::{Pair, PairSums};
use crate::values::version::compare_ignoring_commit;

/// The pairs of some upgrades.
#[derive(Default)]
pub(super) struct Upgrades {
    pub(super) sums: PairSums,
    /// The differences within the pairs, for the significance test.
    pub(super) differences: Differences,
}

/// The upgrades from each origin's sort key, the oldest origin first.
pub(super) struct UpgradesByOrigin<'a>(Vec<(&'a String, &'a Upgrades)>);

impl Upgrades {
    /// Adds a [scaled](Pair::scaled) pair.
    #[inline]
    pub(super) fn add(&mut self, pair: &Pair) {
        self.sums.add(pair);
        self.differences.add(pair);
    }

    pub(super) fn merge(&mut self, other: &Self) {
        self.sums.add_weighted(&other.sums, 1.0);
        self.differences.merge(&other.differences);
    }
}

impl<'a> UpgradesByOrigin<'a> {
    pub(super) fn new(by_origin: &'a BTreeMap<String, Upgrades>) -> Self {
        let mut origins = Vec::from_iter(by_origin);
        origins.sort_by(|(one, _), (other, _)| compare_ignoring_commit(one, other));
        Self(origins)
    }

    /// Returns the origins from the version `since` on, but older than `before`. `None` is no limit.
    pub(super) fn origins(&self, since: Option<&str>, before: Option<&str>) -> &[(&'a String, &'a Upgrades)] {
        let older_than = |limit| self.0.partition_point(|(origin, _)| compare_ignoring_commit(origin, limit).is_lt());
        self.0.get(since.map_or(0, older_than)..before.map_or(self.0.len(), older_than)).unwrap_or_default()
    }

    /// Sums the upgrades from these [origins](Self::origins).
    pub(super) fn between(&self, since: Option<&str>, before: Option<&str>) -> Upgrades {
        let mut sum = Upgrades::default();
        for (_, upgrades) in self.origins(since, before) {
            sum.merge(upgrades);
        }
        sum
    }
}
