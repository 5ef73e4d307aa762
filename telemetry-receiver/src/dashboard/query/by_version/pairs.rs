//! A report, a pair of an earlier and a later report from the same installation, and sums over both.

use super::{Averages, MIN_COMPARED_REPORTS, MIN_INSTALLATIONS};
use crate::dashboard::query::counters::rates::Quotient;

/// What one installation reported on one day. Its nodes are combined into one report.
#[derive(Clone, Copy)]
pub(super) struct Report {
    pub(super) installation: u32,
    pub(super) value: f64,
    /// The index of the value's bucket.
    pub(super) bucket: i64,
    /// The number of days that the report stands for.
    pub(super) days: f64,
    /// The value of a rate's denominator.
    pub(super) denominator: Option<f64>,
}

#[derive(Clone, Copy)]
pub(super) struct Pair {
    pub(super) before: Report,
    pub(super) after: Report,
}

/// A field's sum over some reports, and what it can be divided by.
#[derive(Clone, Copy, Default)]
pub(super) struct Sums {
    /// The sum of the values, and that of a rate's denominator. Any other field is divided by the number of days.
    pub(super) total: Quotient,
    /// The number of days that the reports cover.
    days: f64,
    /// The number of reports with a value above 0. This is the sample size, so it is never weighted.
    pub(super) reports_with_any: u64,
}

/// The sums of both sides of some pairs.
#[derive(Clone, Default)]
pub(super) struct PairSums {
    before: Sums,
    after: Sums,
    with_any: Witnesses,
}

/// Installations with a value above 0 in either report of a pair. It keeps only as many as averages require.
#[derive(Clone, Default)]
struct Witnesses(Vec<u32>);

impl Report {
    /// Returns the value with a rate's denominator, or else with the number of days.
    #[inline]
    pub(super) fn quotient(&self) -> Quotient {
        Quotient { events: self.value, denominator: self.denominator.unwrap_or(self.days) }
    }
}

impl Pair {
    /// Gives both reports of a rate [a common denominator](Quotient::with_common_denominator). Then only a change in the
    /// installation's own rate makes them differ, and not a change in its traffic. Other pairs stay as they are.
    #[inline]
    pub(super) fn scaled(self) -> Self {
        if self.after.denominator.is_none() {
            return self;
        }

        let [before, after] = Quotient::with_common_denominator(self.before.quotient(), self.after.quotient());
        let report = |Quotient { events, denominator }, original| Report {
            value: events,
            denominator: Some(denominator),
            days: 1.0,
            ..original
        };
        Self { before: report(before, self.before), after: report(after, self.after) }
    }
}

impl Sums {
    #[inline]
    pub(super) fn add(&mut self, report: &Report) {
        self.total += report.quotient();
        self.days += report.days;
        self.reports_with_any += u64::from(report.value > 0.0);
    }

    pub(super) fn per_day(self) -> Option<f64> {
        Quotient { denominator: self.days, ..self.total }.rate()
    }

    fn add_weighted(&mut self, other: Self, weight: f64) {
        self.total += other.total * weight;
        self.days += weight * other.days;
        self.reports_with_any += other.reports_with_any;
    }
}

impl PairSums {
    #[inline]
    pub(super) fn add(&mut self, pair: &Pair) {
        let Pair { before, after } = &pair.scaled();
        self.before.add(before);
        self.after.add(after);
        if !self.with_any.are_enough() && (before.value > 0.0 || after.value > 0.0) {
            self.with_any.add(after.installation);
        }
    }

    pub(super) fn add_weighted(&mut self, other: &Self, weight: f64) {
        self.before.add_weighted(other.before, weight);
        self.after.add_weighted(other.after, weight);
        if !self.with_any.are_enough() {
            for &installation in &other.with_any.0 {
                self.with_any.add(installation);
            }
        }
    }

    /// Returns `None` if there is too little data for reliable averages.
    pub(super) fn averages(&self) -> Option<Averages> {
        let compared_reports = self.before.reports_with_any + self.after.reports_with_any;
        if !self.with_any.are_enough() || compared_reports < MIN_COMPARED_REPORTS {
            return None;
        }

        // If no pair of a rate has a denominator in both reports, its scaled events still have a factor.
        let [before, after] = [self.before.total, self.after.total].map(|total| total.rate().unwrap_or(total.events));
        Some(Averages { before, after, has_figures: self.before.total.rate().is_some() })
    }
}

impl Witnesses {
    fn are_enough(&self) -> bool {
        self.0.len() as u64 >= MIN_INSTALLATIONS
    }

    fn add(&mut self, installation: u32) {
        if !self.0.contains(&installation) {
            self.0.push(installation);
        }
    }
}
