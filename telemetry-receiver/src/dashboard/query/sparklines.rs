//! The total of each counter on every day of the period.
//!
//! A counter's row compares two weeks, so it would hide a spike between them. The stored [amounts](crate::store::sums)
//! show it without reading any set, but only for all installations together.

use std::collections::BTreeMap;

use super::Query;
use super::totals::has_total;
use crate::catalogue::field::Field;
use crate::values::day::Day;

/// The days of the period, each with its total. An unknown day has none.
type DailyTotals = Vec<(Day, Option<f64>)>;

/// The daily totals of some counters, by path.
#[derive(Default)]
pub(crate) struct Sparklines(BTreeMap<String, DailyTotals>);

impl Sparklines {
    /// Reads the counters among these fields. There are none with a filter, or if the audience may not see totals.
    pub(crate) async fn read(query: &Query<'_>, fields: &[&Field]) -> sqlx::Result<Self> {
        let mut sparklines = Self::default();
        let Some(start) = query.start else { return Ok(sparklines) };
        if query.url.is_filtered() || !query.audience.sees_totals() {
            return Ok(sparklines);
        }

        for counter in fields.iter().filter(|field| field.is_counter() && has_total(field)) {
            sparklines.0.insert(counter.path.clone(), daily_totals(query, &counter.path, start).await?);
        }
        Ok(sparklines)
    }

    pub(crate) fn of(&self, counter: &Field) -> Option<&DailyTotals> {
        self.0.get(&counter.path)
    }
}

async fn daily_totals(query: &Query<'_>, path: &str, start: Day) -> sqlx::Result<DailyTotals> {
    let last = query.timeline.last;
    let known = query.days_of(path).await?;
    let amounts = query.snapshot.lock().await.stored_amounts(start..=last, path).await?;

    let total = |day: Day| {
        // Without reports, an outage would look like a day on which nothing happened.
        let is_known = known.get(day).is_some() && query.timeline.has_reports(day) && query.changes.has_sum(day, path);
        // A known day has no amount if the product omits its zeros.
        is_known.then(|| amounts.get(&day).copied().unwrap_or(0.0))
    };
    Ok(start.through(last).map(|day| (day, total(day))).collect())
}
