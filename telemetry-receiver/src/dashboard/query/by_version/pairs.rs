//! A report, a pair of an earlier and a later report from the same installation, and sums over both.

use super::{Averages, MIN_COMPARED_REPORTS, MIN_INSTALLATIONS};
use crate::dashboard::query::counters::rates::Quotient;
use crate::dashboard::query::totals::outliers::{INSTALLATIONS_PER_OUTLIER, MAX_OUTLIERS};

/// A pair of a rate weighs at most this share of its day's denominators, without those of the largest installations.
const MAX_WEIGHT: f64 = 0.05;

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

/// The denominator to which the larger report in a pair of a rate is scaled down, so that a few large customers can't
/// decide the change for everyone.
#[derive(Clone, Copy)]
pub(super) struct WeightLimit(f64);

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

impl WeightLimit {
    /// Derives the limit from the denominators of a day's selected reports.
    pub(super) fn new(denominators: impl Iterator<Item = f64>) -> Self {
        let mut denominators: Vec<_> = denominators.filter(|denominator| *denominator > 0.0).collect();
        if denominators.is_empty() {
            return Self(f64::INFINITY);
        }

        // Without the largest, the limit doesn't grow with the very customers that it should restrain.
        let largest = MAX_OUTLIERS.min(denominators.len() as u64 / INSTALLATIONS_PER_OUTLIER) as usize;
        denominators.select_nth_unstable_by(largest, |one, other| other.total_cmp(one));
        Self(MAX_WEIGHT * denominators[largest..].iter().sum::<f64>())
    }
}

impl Pair {
    /// Gives both reports of a rate [a common denominator](Quotient::with_common_denominator). Then only a change in the
    /// installation's own rate makes them differ, and not a change in its traffic. Other pairs stay as they are.
    #[inline]
    pub(super) fn scaled(self, limit: WeightLimit) -> Self {
        if self.after.denominator.is_none() {
            return self;
        }

        let (before, after) = (self.before.quotient(), self.after.quotient());
        let larger = before.denominator.max(after.denominator);
        let weight = if larger > limit.0 { limit.0 / larger } else { 1.0 };

        let [before, after] = Quotient::with_common_denominator(before, after);
        let report = |Quotient { events, denominator }, original| Report {
            value: events,
            denominator: Some(denominator),
            days: 1.0,
            ..original
        };
        Self { before: report(before * weight, self.before), after: report(after * weight, self.after) }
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
    /// Adds a [scaled](Pair::scaled) pair.
    #[inline]
    pub(super) fn add(&mut self, Pair { before, after }: &Pair) {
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

    pub(super) fn earlier_events(&self) -> f64 {
        self.before.total.events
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

#[cfg(test)]
mod tests {
    use std::iter;

    use super::*;

    fn pair(before: (f64, f64), after: (f64, f64)) -> Pair {
        let report = |(value, per)| Report { installation: 1, value, bucket: 1, days: 1.0, denominator: Some(per) };
        Pair { before: report(before), after: report(after) }
    }

    fn scaled_events(pair: Pair, limit: f64) -> (f64, f64) {
        let Pair { before, after } = pair.scaled(WeightLimit(limit));
        (before.value, after.value)
    }

    #[test]
    fn limit_ignores_the_ten_largest_but_at_most_a_tenth() {
        let limit = |large, small| WeightLimit::new(iter::repeat_n(1e6, large).chain(iter::repeat_n(100.0, small))).0;

        assert_eq!(limit(10, 200), 1_000.0);
        assert_eq!(limit(11, 200), 51_000.0);
        assert_eq!(limit(2, 18), 90.0);
        assert_eq!(limit(3, 17), 50_085.0);
    }

    #[test]
    fn day_without_denominators_has_no_limit() {
        assert_eq!(WeightLimit::new([0.0, 0.0].into_iter()).0, f64::INFINITY);
    }

    #[test]
    fn limit_scales_both_reports_by_the_larger_denominator() {
        let doubled = pair((8.0, 1_024.0), (48.0, 3_072.0));

        assert_eq!(scaled_events(doubled, 3_072.0), (6.0, 12.0));
        assert_eq!(scaled_events(doubled, 768.0), (1.5, 3.0));
    }

    #[test]
    fn report_without_a_denominator_keeps_its_events() {
        assert_eq!(scaled_events(pair((8.0, 1_024.0), (5.0, 0.0)), 2_000.0), (0.0, 5.0));
    }
}
