//! Separates random outliers, such as from a full disk, from *victims*: installations hit by a version's regression.
//!
//! Outliers are found separately for each day, at three levels:
//!
//! 1. In the whole fleet, before any filter, one or two outliers are dropped. A small version or segment has too few
//!    installations to show that a machine in a crash loop is an outlier.
//! 2. A version's average drops the outliers of that version, because a few large customers would make it look bad.
//! 3. Report pairs exclude the outliers of both days, except post-upgrade outliers that [are victims](are_victims).

use std::collections::BTreeMap;

use croaring::Bitmap;

use crate::catalogue::field::Field;
use crate::dashboard::query::totals::{Outliers, Summands};
use crate::store::sets::Sets;

/// Fewer outliers than this are treated as coincidence rather than a regression.
const MIN_VICTIMS: u64 = 3;

/// To blame a version, outlier values must be this many times as frequent in it as in each baseline.
const VICTIM_FREQUENCY: u64 = 3;

/// The reports of some installations on one day.
#[derive(Clone, Copy)]
pub(super) struct Subset<'r> {
    pub(super) field: &'r Field,
    /// The day's values, which also cover other installations.
    pub(super) numbers: &'r Sets,
    pub(super) installations: &'r Bitmap,
}

pub(super) fn outliers(subsets: &[Subset<'_>]) -> Bitmap {
    let mut outliers = Bitmap::new();
    let Some(field) = subsets.first().map(|subset| subset.field) else { return outliers };

    let summands = subsets.iter().map(|subset| Summands { sets: subset.numbers, installations: subset.installations });
    let reporting = subsets.iter().map(|subset| subset.installations.cardinality()).sum();
    for part in Outliers::find(field, &summands.collect::<Vec<_>>(), reporting) {
        for subset in subsets {
            outliers |= part.on_day(field, subset.numbers) & subset.installations;
        }
    }
    outliers
}

/// Returns the whole fleet's outliers, unless there are enough of them to suggest a regression.
pub(super) fn isolated_outliers(fleet: Subset<'_>) -> Bitmap {
    let outliers = outliers(&[fleet]);
    if outliers.cardinality() < MIN_VICTIMS { outliers } else { Bitmap::new() }
}

/// Returns whether a version caused the `outliers` among its reports, because such values are rare in all `baselines`.
///
/// Comparing with the whole fleet a week earlier rules out routine bursts. Comparing with the other versions on the
/// same day rules out an outage that hits only a few installations.
pub(super) fn are_victims(outliers: &Bitmap, version: Subset<'_>, baselines: &[Subset<'_>]) -> bool {
    if outliers.cardinality() < MIN_VICTIMS {
        return false;
    }

    let with_outliers = version.buckets().into_iter().filter(|(_, bucket)| bucket.intersect(outliers));
    let Some(lowest) = with_outliers.map(|(index, _)| index).min() else { return false };

    baselines.iter().all(|baseline| {
        let as_high = baseline.buckets().into_iter().filter(|(index, _)| *index >= lowest);
        let as_high: u64 = as_high.map(|(_, bucket)| bucket.and_cardinality(baseline.installations)).sum();

        // The two shares are cross-multiplied, because a baseline can be empty.
        outliers.cardinality() * baseline.installations.cardinality()
            >= VICTIM_FREQUENCY * as_high * version.installations.cardinality()
    })
}

impl<'r> Subset<'r> {
    /// Returns the installations in each of the field's buckets, by index. They aren't limited to the subset.
    pub(super) fn buckets(self) -> BTreeMap<i64, &'r Bitmap> {
        let values = self.numbers.values(&self.field.path);
        values.filter_map(|(index, installations)| Some((index.parse().ok()?, installations))).collect()
    }
}
