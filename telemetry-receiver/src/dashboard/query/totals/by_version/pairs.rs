//! Sums of reports and of pairs of reports, and the outliers that they leave out.

use croaring::Bitmap;

use super::reports::Reports;
use super::{Averages, MIN_COMPARED_REPORTS, MIN_INSTALLATIONS};
use crate::dashboard::query::totals::{Outliers, Summands};

/// From this many outliers on, the version is taken to be their cause. Fewer are chance, such as a full disk.
const MIN_VICTIMS: u64 = 3;

/// The sums of some reports, each of which is paired with an earlier one of the same installation.
#[derive(Default)]
pub(super) struct Pairs {
    before: Rate,
    after: Rate,
    /// The installations with a value above 0 in either report of a pair.
    with_any: Bitmap,
}

/// The sum of some reports, and the days that they cover.
#[derive(Clone, Copy, Default)]
pub(super) struct Rate {
    sum: f64,
    days: f64,
    /// It measures how much evidence there is, so it is never weighted.
    reports_with_any: u64,
}

/// The reports of some installations on one day.
pub(super) struct Subset<'r> {
    pub(super) reports: &'r Reports<'r>,
    pub(super) installations: Bitmap,
}

impl Pairs {
    /// Pairs the reports that these installations sent on two days.
    pub(super) fn new(earlier: &Reports<'_>, later: &Reports<'_>, installations: &Bitmap) -> Self {
        Self {
            before: Rate::new(earlier, installations),
            after: Rate::new(later, installations),
            with_any: (installations & &earlier.with_any) | (installations & &later.with_any),
        }
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.before.add(other.before);
        self.after.add(other.after);
        self.with_any |= &other.with_any;
    }

    /// Subtracts the pairs of some of the installations.
    pub(super) fn without(&self, part: &Self) -> Self {
        Self {
            before: self.before.without(part.before),
            after: self.after.without(part.after),
            with_any: &self.with_any - &part.with_any,
        }
    }

    pub(super) fn weighted(self, weight: f64) -> Self {
        Self { before: self.before.weighted(weight), after: self.after.weighted(weight), ..self }
    }

    /// Returns `None` if too little was counted to tell.
    pub(super) fn averages(&self) -> Option<Averages> {
        let compared_reports = self.before.reports_with_any + self.after.reports_with_any;
        if self.with_any.cardinality() < MIN_INSTALLATIONS || compared_reports < MIN_COMPARED_REPORTS {
            return None;
        }
        Some(Averages { before: self.before.per_day()?, after: self.after.per_day()? })
    }
}

impl Rate {
    pub(super) fn new(reports: &Reports<'_>, installations: &Bitmap) -> Self {
        Self {
            sum: reports.sum(installations),
            days: reports.days(installations) as f64,
            reports_with_any: installations.and_cardinality(&reports.with_any),
        }
    }

    pub(super) fn add(&mut self, other: Self) {
        self.sum += other.sum;
        self.days += other.days;
        self.reports_with_any += other.reports_with_any;
    }

    pub(super) fn per_day(self) -> Option<f64> {
        (self.days > 0.0).then(|| self.sum / self.days)
    }

    fn without(self, part: Self) -> Self {
        Self {
            sum: self.sum - part.sum,
            days: self.days - part.days,
            reports_with_any: self.reports_with_any - part.reports_with_any,
        }
    }

    fn weighted(self, weight: f64) -> Self {
        Self { sum: weight * self.sum, days: weight * self.days, ..self }
    }
}

/// Returns the installations whose pairs are left out. `before` contains the earlier reports.
pub(super) fn left_out(before: &[Subset<'_>], later_outliers: &Bitmap) -> Bitmap {
    let mut left_out = outliers(before);
    if later_outliers.cardinality() < MIN_VICTIMS {
        left_out |= later_outliers;
    }
    left_out
}

/// Finds the outliers across these subsets.
pub(super) fn outliers(batches: &[Subset<'_>]) -> Bitmap {
    let mut outliers = Bitmap::new();
    let Some(counter) = batches.first().map(|batch| batch.reports.counter) else { return outliers };

    let summands =
        batches.iter().map(|batch| Summands { sets: &batch.reports.numbers, installations: &batch.installations });
    let reporting = batches.iter().map(|batch| batch.installations.cardinality()).sum();
    for part in Outliers::find(counter, &summands.collect::<Vec<_>>(), reporting) {
        for batch in batches {
            outliers |= part.on_day(counter, &batch.reports.numbers) & &batch.installations;
        }
    }
    outliers
}
