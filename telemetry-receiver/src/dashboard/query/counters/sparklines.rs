//! The total of each counter on every day of the period.
//!
//! A counter's row compares only two weeks, so it would hide a spike between them. Sparklines reveal it from the
//! [stored sums](crate::store::tables::days::counter_sums), which avoid loading any sets but can't be filtered.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Counters;
use super::day::CounterDay;
use super::outages;
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::KnownDay;
use crate::dashboard::query::totals::has_total;
use crate::store::sets::integer_overflows::can_overflow;
use crate::store::sets::{ACTIVE, ALL};
use crate::values::day::Day;

/// The total for each day of the period, or `None` if it is unknown.
type DailyTotals = Vec<(Day, Option<f64>)>;

/// The daily totals of some counters, by path.
#[derive(Default)]
pub(crate) struct Sparklines(BTreeMap<String, DailyTotals>);

impl Sparklines {
    /// Loads the counters among these fields, except for rates. The result is empty on filtered pages and public dashboards.
    pub(crate) async fn read(query: &Query<'_>, counters: &Counters, fields: &[&Field]) -> sqlx::Result<Self> {
        let mut sparklines = Self::default();
        let Some(start) = query.start else { return Ok(sparklines) };
        if query.url.is_filtered() || !query.audience.sees_totals() {
            return Ok(sparklines);
        }

        let is_plain = |field: &&&Field| field.is_counter() && has_total(field) && counters.rate(field).is_none();
        for counter in fields.iter().filter(is_plain) {
            sparklines.0.insert(counter.path.clone(), daily_totals(query, counters, counter, start).await?);
        }
        Ok(sparklines)
    }

    pub(crate) fn of(&self, counter: &Field) -> Option<&DailyTotals> {
        self.0.get(&counter.path)
    }
}

async fn daily_totals(
    query: &Query<'_>,
    counters: &Counters,
    counter: &Field,
    start: Day,
) -> sqlx::Result<DailyTotals> {
    let last = query.timeline.last;
    let known = query.days_of(&counter.path).await?;
    let amounts = query.snapshot.stored_amounts(start..=last, &counter.path).await?;

    let mut totals = Vec::new();
    for day in start.through(last) {
        // Stored days that an earlier release counted can lack the amounts of increases.
        let is_stored =
            query.snapshot.has_sum(day, &counter.path) && (amounts.contains_key(&day) || !counter.is_increase());
        // The store is unaware of units, so its amount also excludes byte sizes that merely look like overflows.
        let has_valid_amount = is_stored && can_overflow(counter);

        let total = match known.get(day) {
            None => counters.expired_total(counter, day),
            // Leave a gap, so that an outage doesn't look like a total of 0.
            Some(_) if !query.timeline.has_reports(day) => None,
            // A missing amount means 0, because products may omit counters that are 0.
            Some(_) if has_valid_amount => Some(amounts.get(&day).copied().unwrap_or(0.0)),
            Some(day) => Some(total_from_sets(query, counter, day).await?),
        };
        totals.push((day, total));
    }

    // Whether any other counter carries over after an outage depends on its sender.
    if counter.is_increase() {
        outages::correct(&query.timeline, &mut totals);
    }
    Ok(totals)
}

async fn total_from_sets(query: &Query<'_>, counter: &Field, day: KnownDay) -> sqlx::Result<f64> {
    let sets = query.snapshot.sets(day, &[ALL, ACTIVE]).await?;
    let reported = Arc::new(sets.installations(ALL).into_owned());
    let senders = &*reported & &*sets.installations(ACTIVE);

    CounterDay::open_alone(query, counter, day, &reported).await?.sum(&senders).await
}
