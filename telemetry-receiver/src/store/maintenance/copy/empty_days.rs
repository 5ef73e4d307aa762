//! Decides which database's figures stay on the target's *empty days*.
//!
//! An empty day has no reports, but counts the active installations of the week before it. Totals can't be merged, so
//! the source wins such a day only if all of these hold:
//!
//! 1. The source has counts for the day.
//! 2. The target has no reports in the following week.
//! 3. Up to the end of that week, the source's last report is later than the target's.
//! 4. The source has at least as many active installations on the day.
//!
//! For example, the target's 70 weekly senders stop after 10 March, so its active installations fall from 70 on 11 March
//! to 10 on 17 March. A source with 12 daily senders wins only 17 March.
//!
//! Stored reports can be merged, so the fourth condition doesn't apply to them.

use std::collections::BTreeSet;

use crate::policy::ACTIVE_DAYS;
use crate::store::database::driver::Transaction;
use crate::store::sets::ALL;
use crate::store::tables::days::day_states::Calendar;
use crate::values::day::Day;

/// The target's empty days that need special treatment. The others keep their counts, or are recounted from reports.
#[derive(Debug, Default)]
pub(super) struct EmptyDays {
    /// The days that are deleted, so that the source's closed days take their place.
    pub(super) replaced: BTreeSet<Day>,
    /// The expired gaps, such as weekends, that get no reports. They would be recounted without the week before them.
    pub(super) frozen: BTreeSet<Day>,
}

impl EmptyDays {
    pub(super) async fn find(source: &mut Transaction, target: &mut Transaction) -> sqlx::Result<Self> {
        let source_calendar = source.calendar().await?;
        let target_calendar = target.calendar().await?;

        let mut found = Self::default();
        for &day in BTreeSet::from_iter(target_calendar.with_counts.keys().chain(target_calendar.with_sets.keys())) {
            if !target_calendar.is_empty(day) {
                continue;
            }

            if source_continues(&source_calendar, &target_calendar, day) {
                let is_as_large = active_installations(source, day).await? >= active_installations(target, day).await?;
                if is_as_large && !source_calendar.is_open(day) {
                    found.replaced.insert(day);
                }
            } else if !target_calendar.is_open(day) && !target_calendar.knows_week_before(day) {
                found.frozen.insert(day);
            }
        }
        Ok(found)
    }
}

/// Checks the first three conditions, which mean that the source goes on where the target's reports have stopped.
fn source_continues(source: &Calendar, target: &Calendar, day: Day) -> bool {
    if !source.with_counts.contains_key(&day) {
        return false;
    }

    // A gap between the target's own reports stays: its senders may report weekly, or the day was erased on purpose.
    let week_end = day + ACTIVE_DAYS;
    if day.through(week_end).any(|later| !target.is_empty(later)) {
        return false;
    }

    // A source that ended no later than the target adds nothing but the installations that the target has erased.
    let last_report = |calendar: &Calendar| {
        calendar.with_counts.range(..=week_end).rfind(|(_, reports)| **reports > 0).map(|(day, _)| *day)
    };
    last_report(source) > last_report(target)
}

/// Loads a day's number of active installations. If it is unknown, the result is `None`, which is below any number.
async fn active_installations(database: &mut Transaction, day: Day) -> sqlx::Result<Option<i64>> {
    let counts = database.counts(day..=day, &[ALL]).await?;
    Ok(counts.iter().filter_map(|count| count.active).reduce(|total, active| total + active))
}
