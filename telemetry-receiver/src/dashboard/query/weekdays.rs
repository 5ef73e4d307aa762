//! Chooses the days of the week on which a large fleet is read, when reading every day would take too long.

use std::cmp::Reverse;

use super::Query;
use super::known_days::week_until;
use crate::values::day::{Day, WEEK};

/// The approximate budget of installations × days to read. Larger fleets are sampled on fewer days.
const MAX_INSTALLATION_DAYS: u64 = 10_000_000;

/// The chosen days of the last week.
pub(super) struct Weekdays(Vec<Day>);

impl Weekdays {
    /// Chooses as many as can be read in a period with this many days.
    pub(super) fn affordable(query: &Query<'_>, days: usize) -> Self {
        let installations = query.timeline.installations(query.timeline.last);
        Self(busiest_days(query, affordable_weekdays(days as u64, installations)))
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    pub(super) fn includes(&self, day: Day) -> bool {
        self.0.iter().any(|chosen| (*chosen - day) % WEEK == 0)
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
