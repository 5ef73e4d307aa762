//! Estimates totals for the days whose sets `--retention` has deleted.
//!
//! A total covers the active installations, and only sets can single those out. What remains of an expired day is a
//! [`Count`] for each bucket, with the sum of all reports in it. An estimate assumes that the installations in a bucket
//! have the same value:
//!
//! | bucket | sum | reported | for the first time | active | a counter's total | a gauge's total |
//! |---|---|---|---|---|---|---|
//! | 5 to 8 | 60 | 10 | 2 | 12 | 8 × 6 = 48 | 12 × 6 = 72 |
//!
//! Counts can't be filtered, so a filtered page has no estimates.

pub(super) mod counter;
pub(crate) mod gauge;

use std::collections::BTreeMap;

use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::week_until;
use crate::store::tables::counts::Count;
use crate::values::day::{Day, WEEK};

/// Loads a field's counts for each day that may need an estimate, or none if the page needs no estimates.
async fn read_counts(query: &Query<'_>, field: &Field) -> sqlx::Result<CountsByDay> {
    let last = query.timeline.last;
    let Some(start) = query.start else { return Ok(CountsByDay::new()) };
    if query.url.is_filtered() || query.days.are_known(*week_until(start).start()..=last) {
        return Ok(CountsByDay::new());
    }

    // The baseline is the week until the start, and the week before it shows whether the field is new. At the other
    // end, a baseline week can begin on an expired day and reach into the stored ones.
    let first_stored = query.first_stored_day().unwrap_or(last);
    let days = start - 2 * WEEK..=last.min(first_stored + WEEK);

    let mut by_day = BTreeMap::<_, Vec<_>>::new();
    for count in query.stored_counts(days.clone(), &[&field.path]).await? {
        by_day.entry(count.day).or_default().push(count);
    }

    // From the field's first day on, a day without counts is one on which no installation had the field.
    if let Some(&first) = by_day.keys().next() {
        for day in first.through(*days.end()) {
            by_day.entry(day).or_default();
        }
    }
    Ok(by_day)
}

/// A field's counts on consecutive days, one for each bucket and release.
type CountsByDay = BTreeMap<Day, Vec<Count>>;
