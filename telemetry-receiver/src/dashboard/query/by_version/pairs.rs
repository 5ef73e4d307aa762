//! Totals for before-and-after comparisons of the same installations.

use croaring::Bitmap;

use super::reports::Reports;
use super::{Averages, MIN_COMPARED_REPORTS, MIN_INSTALLATIONS};

/// Totals over report pairs. A pair is an earlier and a later report from the same installation.
#[derive(Default)]
pub(super) struct Pairs {
    before: Rate,
    after: Rate,
    /// The installations with a value above 0 in either report of a pair.
    with_any: Bitmap,
}

/// A field's sum over a set of reports, and what it can be divided by.
#[derive(Clone, Copy, Default)]
pub(super) struct Rate {
    sum: f64,
    /// The number of days that the reports cover.
    days: f64,
    /// The sum of a rate's denominator. For any other field, it is the number of days.
    denominator: f64,
    /// The number of reports with a value above 0. This is the sample size, so it is never weighted.
    reports_with_any: u64,
}

impl Pairs {
    /// Pairs the reports that these installations sent on two days.
    pub(super) fn new(earlier: &Reports<'_>, later: &Reports<'_>, installations: &Bitmap) -> Self {
        Self {
            before: Rate::new(earlier, installations),
            after: Rate::new(later, installations),
            with_any: (installations & &earlier.values.with_any) | (installations & &later.values.with_any),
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

    /// Returns `None` if there is too little data for reliable averages.
    pub(super) fn averages(&self) -> Option<Averages> {
        let compared_reports = self.before.reports_with_any + self.after.reports_with_any;
        if self.with_any.cardinality() < MIN_INSTALLATIONS || compared_reports < MIN_COMPARED_REPORTS {
            return None;
        }
        Some(Averages { before: self.before.quotient()?, after: self.after.quotient()? })
    }
}

impl Rate {
    pub(super) fn new(reports: &Reports<'_>, installations: &Bitmap) -> Self {
        let days = reports.days(installations) as f64;
        Self {
            sum: reports.values.sum(installations),
            days,
            denominator: reports.denominator.as_ref().map_or(days, |denominator| denominator.sum(installations)),
            reports_with_any: installations.and_cardinality(&reports.values.with_any),
        }
    }

    pub(super) fn add(&mut self, other: Self) {
        self.sum += other.sum;
        self.days += other.days;
        self.denominator += other.denominator;
        self.reports_with_any += other.reports_with_any;
    }

    pub(super) fn per_day(self) -> Option<f64> {
        (self.days > 0.0).then(|| self.sum / self.days)
    }

    /// Returns a rate, or any other field's sum per day.
    pub(super) fn quotient(self) -> Option<f64> {
        (self.denominator > 0.0).then(|| self.sum / self.denominator)
    }

    fn without(self, part: Self) -> Self {
        Self {
            sum: self.sum - part.sum,
            days: self.days - part.days,
            denominator: self.denominator - part.denominator,
            reports_with_any: self.reports_with_any - part.reports_with_any,
        }
    }

    fn weighted(self, weight: f64) -> Self {
        Self { sum: weight * self.sum, days: weight * self.days, denominator: weight * self.denominator, ..self }
    }
}
