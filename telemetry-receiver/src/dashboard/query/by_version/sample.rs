//! Chooses the days that a table reads. A large fleet is read on only some days of each week.

use std::cmp::Reverse;

use crate::dashboard::query::Query;
use crate::dashboard::query::counters::measure::Measure;
use crate::dashboard::query::known_days::{KnownDay, week_until};
use crate::values::day::{Day, WEEK};

/// The approximate budget of installations × days to read. Larger fleets are sampled on fewer days.
const MAX_INSTALLATION_DAYS: u64 = 10_000_000;

/// The approximate budget of values to keep in memory, at 4 bytes each. Every counter keeps two weeks of them.
const MAX_KEPT_VALUES: u64 = 25_000_000;

/// The days sampled for a table.
pub(super) struct Sample {
    /// The days, oldest first. They start up to two weeks before `since`, so that the first reports can be paired.
    pub(super) days: Vec<KnownDay>,
    /// The first sampled day in the period on which the filter can be evaluated.
    pub(super) since: Day,
    pub(super) weekdays: usize,
    /// How many of a field's labels can be compared in one pass over the days.
    pub(super) counters_at_once: usize,
}

impl Sample {
    /// Returns `None` if no day of the period is known.
    pub(super) fn choose(query: &Query<'_>, measure: &Measure) -> Option<Self> {
        let last = query.timeline.last;
        let installations = query.timeline.installations(last);

        let mut period = measure.rate_days().comparable(query.url.period.first_day(last)..=last);
        period.retain(|day| query.filter_days.get(day.day()).is_some());

        let weekdays = affordable_weekdays(period.len() as u64, installations);
        let chosen = busiest_days(query, weekdays);
        let is_chosen = |day: &KnownDay| chosen.iter().any(|chosen| (*chosen - day.day()) % WEEK == 0);

        let since = period.into_iter().find(is_chosen)?.day();
        let days = measure.rate_days().comparable(since - 2 * WEEK..=last).into_iter().filter(is_chosen).collect();

        let values_per_counter = (2 * weekdays as u64 + 1) * installations.max(1);
        Some(Self { days, since, weekdays, counters_at_once: (MAX_KEPT_VALUES / values_per_counter).max(1) as usize })
    }
}

/// Returns how many days of each week can be read in a period with this many days.
fn affordable_weekdays(days: u64, installations: u64) -> usize {
    let week = WEEK.unsigned_abs();
    (week * MAX_INSTALLATION_DAYS / (days * installations).max(1)).clamp(1, week) as usize
}

/// Returns the days of the last week with the most reports. A product can be idle at weekends, or report only on Mondays.
fn busiest_days(query: &Query<'_>, count: usize) -> Vec<Day> {
    let reported = |day| query.timeline.totals_of(day).iter().filter_map(|count| count.installations).sum::<i64>();

    let week = week_until(query.timeline.last);
    let mut days: Vec<_> = week.start().through(*week.end()).collect();
    days.sort_by_key(|day| Reverse((reported(*day), *day)));
    days.truncate(count);
    days
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_fleets_are_sampled_on_fewer_weekdays() {
        assert_eq!(affordable_weekdays(85, 100_000), 7);
        assert_eq!(affordable_weekdays(85, 300_000), 2);
        assert_eq!(affordable_weekdays(85, 1_000_000), 1);
        assert_eq!(affordable_weekdays(85, 50_000_000), 1);
    }
}
