//! Compares a counter's last week with all installations, or with a week at the start of the period.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use croaring::Bitmap;

use super::measure::{Measure, UsableDays};
use super::week::{CounterWeek, Senders};
use super::{Compared, WeekFigures};
use crate::catalogue::field::Field;
use crate::dashboard::audience::MIN_SAMPLE_SIZE;
use crate::dashboard::query::Query;
use crate::dashboard::query::segment::comparison::Baseline;
use crate::dashboard::query::totals::expired::began_before;
use crate::values::day::{Day, WEEK};

/// Adds the baselines to the figures of a page's counters.
pub(super) struct Baselines<'a> {
    query: &'a Query<'a>,
    /// The senders of the earlier weeks loaded so far, keyed by each week's last day. Most counters need the same week.
    senders: BTreeMap<Day, Vec<Arc<Senders>>>,
}

impl<'a> Baselines<'a> {
    pub(super) fn new(query: &'a Query<'a>) -> Self {
        Self { query, senders: BTreeMap::new() }
    }

    /// Adds the baselines to the `figures` of one of a measure's counters.
    pub(super) async fn add(
        &mut self,
        baseline: &Baseline,
        measure: &Measure,
        counter: &Field,
        mut last_week: CounterWeek<'_>,
        figures: &mut WeekFigures,
    ) -> sqlx::Result<()> {
        let start = match *baseline {
            Baseline::Start(start, _) => start,
            Baseline::All => {
                figures.total.baseline = last_week.baseline(Senders::all).await?;
                compare_rate(figures, &mut last_week, Senders::all).await?;
                return compare_labels(figures, &mut last_week, Senders::all).await;
            }
            Baseline::Nothing => return Ok(()),
        };

        let coverage = last_week.coverage(last_week.day_count()).await?;
        // Free the last week's sets before loading those of another.
        drop(last_week);

        if let Some(day) = self.day_for_total(measure, counter, figures, start).await? {
            if measure.days.has_sets(day) {
                let mut week = self.open(measure, counter, day).await?;
                week.compare(day, &mut figures.total).await?;
                figures.total.coverage_change = week.coverage_change(coverage).await?;
            } else {
                figures.expired.compare_counter(day, coverage, &mut figures.total);
            }
        }

        if let Some(day) = self.day_for_quotients(&mut figures.rate, measure.rate_days(), start) {
            compare_rate(figures, &mut self.open(measure, counter, day).await?, |senders| &senders.selected).await?;
        }
        if let Some(day) = self.day_for_quotients(&mut figures.labels, &measure.days, start) {
            compare_labels(figures, &mut self.open(measure, counter, day).await?, |senders| &senders.selected).await?;
        }
        Ok(())
    }

    /// Opens the week that ends on `last`.
    async fn open<'m>(&mut self, measure: &'m Measure, counter: &'m Field, last: Day) -> sqlx::Result<CounterWeek<'m>>
    where
        'a: 'm,
    {
        let senders = match self.senders.entry(last) {
            Entry::Occupied(loaded) => loaded.into_mut(),
            Entry::Vacant(missing) => missing.insert(Senders::of_earlier_week(self.query, last).await?),
        };
        CounterWeek::open(self.query, measure, counter, senders).await
    }

    /// Chooses the last day of the week with which a rate or the shares of labels are compared, if the page has them.
    ///
    /// Unlike a total, they depend neither on the weekday nor on the rollout of their counter, so any whole week will do.
    fn day_for_quotients<T>(&self, figure: &mut Option<Compared<T>>, days: &UsableDays, start: Day) -> Option<Day> {
        let figure = figure.as_mut()?;
        let is_comparable = |day| day >= start && days.has_sets(day) && days.has_all_values(day);

        figure.baseline_day = self.query.timeline.start(self.query.url.period, is_comparable);
        figure.baseline_day
    }

    /// Returns the last day of the week with which a total is compared: `start`, or else whole weeks later.
    async fn day_for_total(
        &self,
        measure: &Measure,
        counter: &Field,
        figures: &WeekFigures,
        start: Day,
    ) -> sqlx::Result<Option<Day>> {
        let Query { timeline, url, .. } = self.query;
        let days = &measure.days;
        let has_week = |last| days.has_sets(last) || figures.expired.has_week(timeline, last);

        // In the first week of data, one-day installations are active, and only sets can exclude them.
        let has_one_day_installations = |last| last - WEEK + 1 < timeline.first + WEEK && !days.has_sets(last);

        // Usage varies by weekday, so comparing partial weeks would show a spurious change.
        let is_comparable = |day| {
            has_week(day)
                && days.has_all_values(day)
                && !has_one_day_installations(day)
                && timeline.gap_at_edge_of_week(day).is_none()
        };

        // A counter that began during the period would seem to grow as installations upgrade to the release that sends it.
        // An increase is known a week later than its total.
        let has_begun = has_week(if counter.is_increase() { start + WEEK } else { start })
            || began_before(self.query, counter, start).await?;
        if !has_begun || !is_comparable(timeline.last) {
            return Ok(None);
        }
        Ok(timeline.start(url.period, |day| day >= start && is_comparable(day)))
    }
}

/// Makes a segment of this week the baseline of the rate, if it has enough installations.
async fn compare_rate(
    figures: &mut WeekFigures,
    week: &mut CounterWeek<'_>,
    segment: impl Fn(&Senders) -> &Bitmap,
) -> sqlx::Result<()> {
    if let Some(rate) = &mut figures.rate {
        let sums = week.rate_sums(segment, &[]).await?;
        rate.baseline = (sums.installations.cardinality() >= MIN_SAMPLE_SIZE).then_some(sums);
    }
    Ok(())
}

/// Makes a segment of this week the baseline of the labels, if it has enough installations.
async fn compare_labels(
    figures: &mut WeekFigures,
    week: &mut CounterWeek<'_>,
    segment: impl Fn(&Senders) -> &Bitmap,
) -> sqlx::Result<()> {
    if let Some(labels) = &mut figures.labels
        && week.has_enough(&segment)
    {
        labels.baseline = Some(week.label_sums(segment).await?);
    }
    Ok(())
}
