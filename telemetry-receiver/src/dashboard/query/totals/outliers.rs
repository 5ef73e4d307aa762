//! Finds the *outliers* of a total: the few installations whose highest value is far above those of all others.

use std::collections::BTreeSet;

use croaring::Bitmap;

use super::Summands;
use crate::catalogue::field::Field;
use crate::filter::{Condition, Values};
use crate::store::sets::{ONE_DAY, Sets, persistent};
use crate::values::ranges::Range;

/// The maximum number of outliers.
pub(in crate::dashboard::query) const MAX_OUTLIERS: u64 = 10;

/// At most one in this many installations can be an outlier.
pub(in crate::dashboard::query) const INSTALLATIONS_PER_OUTLIER: u64 = 10;

/// The number of empty buckets that separate outliers from the rest.
pub(in crate::dashboard::query) const MIN_GAP_BUCKETS: i64 = 2;

/// The installations whose peak value falls in `range`.
pub(in crate::dashboard::query) struct PeakGroup {
    pub(super) range: Range,
    /// The outliers that have a persistent identifier.
    persistent: Bitmap,
    /// The number of outliers without a persistent identifier.
    unidentified: u64,
}

impl PeakGroup {
    /// Returns the groups of outliers, highest first. Walks down the buckets, starting a new group at each gap, until
    /// it exceeds the outlier limit for `reporting` installations. Only the bucket sets need to be loaded.
    pub(in crate::dashboard::query) fn find(field: &Field, days: &[Summands<'_>], reporting: u64) -> Vec<Self> {
        let limit = MAX_OUTLIERS.min(reporting / INSTALLATIONS_PER_OUTLIER);
        let Some(scale) = field.kind.scale() else { return Vec::new() };
        let values = days.iter().flat_map(|day| day.sets.values(&field.path));
        let indexes: BTreeSet<i64> = values.filter_map(|(index, _)| index.parse().ok()).collect();

        let mut groups = Vec::<Self>::new();
        let mut higher = Bitmap::new();
        for &index in indexes.range(1..).rev() {
            let mut peaking = Self::in_range(field, days, Range::single(scale, index));
            peaking.persistent -= &higher;
            if peaking.len() == 0 {
                continue;
            }
            higher |= &peaking.persistent;

            match groups.last_mut() {
                Some(group) if group.range.first - index <= MIN_GAP_BUCKETS => group.extend_down(peaking),
                Some(_) => groups.push(peaking),
                None => groups.push(Self { range: Range { last: i64::MAX, ..peaking.range }, ..peaking }),
            }
            if groups.iter().map(Self::len).sum::<u64>() > limit {
                break;
            }
        }

        // The lowest group holds the ordinary installations, however far above 0 it is.
        groups.pop();
        groups
    }

    /// Returns the installations whose value fell in the given bucket on any of these days.
    fn in_range(field: &Field, days: &[Summands<'_>], range: Range) -> Self {
        let mut found = Self { range, persistent: Bitmap::new(), unidentified: 0 };
        for day in days {
            if let Some(with_value) = day.sets.get(&field.path, &range.first.to_string()) {
                let installations = with_value & day.installations;
                found.unidentified += installations.range_cardinality(ONE_DAY..);
                found.persistent |= persistent(&installations);
            }
        }
        found
    }

    /// Merges in the next lower non-empty bucket.
    fn extend_down(&mut self, lower: Self) {
        self.range.first = lower.range.first;
        self.persistent |= lower.persistent;
        self.unidentified += lower.unidentified;
    }

    pub(in crate::dashboard::query) fn len(&self) -> u64 {
        self.persistent.cardinality() + self.unidentified
    }

    /// Returns these outliers as a set for one day.
    pub(in crate::dashboard::query) fn on_day(&self, field: &Field, sets: &Sets) -> Bitmap {
        // Without a persistent identifier, an outlier can be recognized only by its value.
        let mut unidentified = sets.matching(&[Condition::new(&field.path, Values::Range(self.range))]).into_owned();
        unidentified.remove_range(..ONE_DAY);
        unidentified | &self.persistent
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the ranges of the outliers on a day with this many installations in each bucket.
    fn outliers(counts: &[(i64, u32)]) -> Vec<String> {
        let field: Field = serde_json::from_value(json!({ "path": "x", "type": "count" })).unwrap();
        let mut sets = Sets::default();
        let mut all = 0;
        for (index, count) in counts {
            sets.add("x", &index.to_string(), (all..all + count).collect());
            all += count;
        }

        let day = Summands { sets: &sets, installations: &(0..all).collect() };
        let groups = PeakGroup::find(&field, &[day], u64::from(all));
        groups.iter().map(|group| group.range.parameter()).collect()
    }

    #[test]
    fn outliers_must_be_rare_and_separated_by_two_empty_buckets() {
        assert_eq!(outliers(&[(1, 100), (4, 2)]), ["5.."]);
        assert_eq!(outliers(&[(1, 100), (4, 3), (5, 1), (9, 2)]), ["129..", "5..16"]);

        // A single empty bucket isn't a gap, and neither is the distance from 0.
        assert_eq!(outliers(&[(1, 100), (3, 2)]), [""; 0]);
        assert_eq!(outliers(&[(0, 100), (9, 2)]), [""; 0]);

        // There can't be more than 10 outliers, or more than 10% of all installations.
        assert_eq!(outliers(&[(1, 1000), (4, 11)]), [""; 0]);
        assert_eq!(outliers(&[(1, 17), (4, 2)]), [""; 0]);
    }
}
