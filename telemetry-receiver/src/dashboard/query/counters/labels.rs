//! The events of each of a counter's labels, and their shares.

use std::collections::BTreeMap;

use super::measure::Measure;
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::totals::expired::ExpiredTotals;
use crate::values::day::Day;
use crate::values::fields::DIGITS;

/// The sums of a field's label counters over some reports.
#[derive(Clone, Default)]
pub(crate) struct LabelSums {
    /// The sum of each label counter, keyed by its path.
    pub(super) by_path: BTreeMap<String, f64>,
    /// The sum of the counter that has all labels together.
    pub(super) all: f64,
    pub(crate) days: u64,
}

impl LabelSums {
    /// Collects the sum of each label, and that of `all` labels together, over an unknown number of days.
    pub(crate) fn new<'f>(labels: impl Iterator<Item = (&'f Field, f64)>, all: f64) -> Self {
        Self { by_path: labels.map(|(label, sum)| (label.path.clone(), sum)).collect(), all, days: 0 }
    }

    /// Loads the stored totals of those days that have expired.
    pub(crate) async fn of_expired_days(
        query: &Query<'_>,
        measure: &Measure,
        days: &[Day],
    ) -> sqlx::Result<BTreeMap<Day, Self>> {
        let mut by_day = BTreeMap::<_, Self>::new();
        if days.is_empty() {
            return Ok(by_day);
        }

        for label in &measure.labels {
            let totals = ExpiredTotals::of_counter(query, label).await?;
            for &day in days {
                if let Some(total) = totals.on(day) {
                    by_day.entry(day).or_default().by_path.insert(label.path.clone(), total);
                }
            }
        }

        let all = ExpiredTotals::of_labels(query, &measure.counter, &measure.labels).await?;
        for (day, sums) in &mut by_day {
            sums.all = all.on(*day).unwrap_or_default();
        }
        Ok(by_day)
    }

    /// Adds up the events of these label counters.
    pub(crate) fn total(&self, labels: &[&Field]) -> f64 {
        let sums = labels.iter().filter_map(|label| self.by_path.get(&label.path));
        sums.fold(0.0, |total, sum| total + sum)
    }

    /// Returns the events that are in the sum of all labels but in no label's counter, because their labels were stored
    /// under an earlier list. Sets hold rounded values, so a difference within that rounding is 0.
    pub(crate) fn unlisted(&self) -> f64 {
        let difference = self.all - self.by_path.values().sum::<f64>();
        let rounding = self.all / f64::from(1 << DIGITS);
        if difference > rounding { difference } else { 0.0 }
    }

    /// Returns the daily average of some of the events, or `None` without a day.
    pub(crate) fn per_day(&self, events: f64) -> Option<f64> {
        (self.days > 0).then(|| events / self.days as f64)
    }

    /// Returns the fraction that some events are of all, or `None` if there are none.
    ///
    /// The labels and their sum are rounded separately, so only the labels' own total makes the shares add up to 100%.
    pub(crate) fn share(&self, events: f64) -> Option<f64> {
        let all = self.by_path.values().sum::<f64>() + self.unlisted();
        (all > 0.0).then(|| events / all)
    }

    pub(super) fn add(&mut self, other: Self) {
        for (path, sum) in other.by_path {
            *self.by_path.entry(path).or_default() += sum;
        }
        self.all += other.all;
        self.days += other.days;
    }
}
