//! Chooses the days that a table reads. A large fleet is read on only some days of each week.

use crate::dashboard::query::Query;
use crate::dashboard::query::counters::measure::Measure;
use crate::dashboard::query::known_days::KnownDay;
use crate::dashboard::query::weekdays::Weekdays;
use crate::values::day::{Day, WEEK};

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

        let chosen = Weekdays::affordable(query, period.len());
        let weekdays = chosen.count();
        let is_chosen = |day: &KnownDay| chosen.includes(day.day());

        let since = period.into_iter().find(is_chosen)?.day();
        let days = measure.rate_days().comparable(since - 2 * WEEK..=last).into_iter().filter(is_chosen).collect();

        let values_per_counter = (2 * weekdays as u64 + 1) * installations.max(1);
        Some(Self { days, since, weekdays, counters_at_once: (MAX_KEPT_VALUES / values_per_counter).max(1) as usize })
    }
}
