//! The figures for a page's counters, which all cover the same seven days. Uses `totals`.

mod baseline;
pub(super) mod day;
pub(crate) mod labels;
pub(crate) mod measure;
pub(crate) mod outages;
pub(crate) mod rates;
pub(crate) mod rollouts;
pub(crate) mod sparklines;
mod week;

use std::collections::BTreeMap;
use std::sync::Arc;

use self::baseline::Baselines;
use self::labels::LabelSums;
use self::measure::Measure;
use self::rates::RateSums;
use self::rollouts::Rollouts;
use self::week::{CounterWeek, Senders};
use super::totals::expired::ExpiredTotals;
use super::totals::{Total, has_total};
use crate::catalogue::field::{Field, Kind};
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::{KnownDays, week_until};
use crate::dashboard::query::segment::Segment;
use crate::dashboard::query::segment::comparison::Comparison;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::filter::week_of;
use crate::values::day::Day;

/// The totals of a page's counters, as daily averages.
#[derive(Default)]
pub(crate) struct Counters {
    by_path: BTreeMap<String, Counter>,
}

/// The sums of the last week, and of its baseline.
pub(crate) struct Compared<T> {
    pub(crate) last_week: T,
    /// The sums of all installations in the last week, or of the selected ones in an earlier week.
    pub(crate) baseline: Option<T>,
    /// The last day of the earlier week.
    pub(crate) baseline_day: Option<Day>,
}

/// What a page knows about one counter.
struct Counter {
    measure: Measure,
    /// The number of days that the figures cover.
    days: u64,
    /// `None` if the counter has no total, or the audience may not see it.
    figures: Option<WeekFigures>,
    /// The stored totals, keyed by label, for labels that have no counters.
    label_totals: Option<BTreeMap<String, f64>>,
}

/// The figures of a counter that has a total.
struct WeekFigures {
    /// The total, which for a field with label counters is that of their sum.
    total: Total,
    rate: Option<Compared<RateSums>>,
    labels: Option<Compared<LabelSums>>,
    /// The totals of expired days.
    expired: ExpiredTotals,
}

impl Counters {
    /// Loads the counters among these fields, and adds their weekly values to the comparison's last day.
    ///
    /// The counters are loaded one at a time, because a week of data for each can take many megabytes.
    pub(crate) async fn read(query: &Query<'_>, comparison: &mut Comparison, fields: &[&Field]) -> sqlx::Result<Self> {
        let fields: Vec<_> = fields.iter().copied().filter(|field| field.is_counter()).collect();
        if fields.is_empty() || !query.has_last_week() {
            return Ok(Self::default());
        }

        let last_week = Senders::of_week(query, query.timeline.last, &comparison.selected).await?;
        let rollouts = Rollouts::read(query, &fields).await?;
        let mut baselines = Baselines::new(query);

        let mut counters = Self::default();
        for field in fields {
            let measure = Measure::with_rollouts(query, field, &rollouts).await?;
            let counter = measure.counter_of(field);

            // Pages show who used each label of a field, but the figures are those of the labels' sum.
            if counter.path != field.path {
                open_week(query, comparison, &measure, field, &last_week).await?;
            }
            let mut week = open_week(query, comparison, &measure, counter, &last_week).await?;
            let days = week.day_count();

            let mut figures = WeekFigures::read(query, &comparison.selected, &measure, counter, &mut week).await?;
            match &mut figures {
                Some(figures) => baselines.add(&comparison.baseline, &measure, counter, week, figures).await?,
                None => drop(week),
            }

            let mut totals = None;
            if field.kind == Kind::Counts && query.audience.sees_totals() && query.url.selection.is_by_release() {
                totals = Some(label_totals(query, field, &measure.days.known).await?);
            }
            counters.by_path.insert(field.path.clone(), Counter { measure, days, figures, label_totals: totals });
        }
        Ok(counters)
    }

    /// Returns `None` unless the field is one of the page's counters.
    pub(crate) fn measure(&self, field: &Field) -> Option<&Measure> {
        Some(&self.by_path.get(&field.path)?.measure)
    }

    /// Returns `None` if the field isn't a rate, or has no [total](Self::total).
    pub(crate) fn rate(&self, field: &Field) -> Option<&Compared<RateSums>> {
        self.figures(field)?.rate.as_ref()
    }

    /// Returns the events of a counter's labels, or `None` if it has no label counters or no [total](Self::total).
    pub(crate) fn labels(&self, field: &Field) -> Option<&Compared<LabelSums>> {
        self.figures(field)?.labels.as_ref()
    }

    /// Returns `None` if the field has no total, or the audience may not see it.
    pub(crate) fn total(&self, field: &Field) -> Option<&Total> {
        Some(&self.figures(field)?.total)
    }

    /// Returns a counter's total on a day whose sets have expired.
    pub(crate) fn expired_total(&self, field: &Field, day: Day) -> Option<f64> {
        self.figures(field)?.expired.on(day)
    }

    /// Returns how many days a counter's figures cover: seven, unless it first appeared during that week.
    pub(crate) fn days(&self, field: &Field) -> u64 {
        self.by_path.get(&field.path).map_or(0, |counter| counter.days)
    }

    /// Returns whether a field without label counters has totals. These come from stored counts, so only release filters apply.
    pub(crate) fn has_label_totals(&self, field: &Field) -> bool {
        let counter = self.by_path.get(&field.path);
        counter.is_some_and(|counter| counter.label_totals.is_some() && counter.measure.labels.is_empty())
    }

    /// Sums the labels of a row over all reports, including those of inactive installations.
    pub(crate) fn label_total(&self, field: &Field, row: &RowFilter) -> Option<f64> {
        let path = week_of(&field.path);
        let totals = self.by_path.get(&field.path)?.label_totals.as_ref()?;
        let of_row = totals.iter().filter(|(label, _)| row.accepts(&path, label));
        Some(of_row.fold(0.0, |sum, (_, total)| sum + total))
    }

    fn figures(&self, field: &Field) -> Option<&WeekFigures> {
        self.by_path.get(&field.path)?.figures.as_ref()
    }
}

impl<T> Compared<T> {
    fn new(last_week: T) -> Self {
        Self { last_week, baseline: None, baseline_day: None }
    }
}

impl WeekFigures {
    /// Sums the last week of one of a measure's counters. Returns `None` if the page shows no total for it.
    async fn read(
        query: &Query<'_>,
        selected: &Segment,
        measure: &Measure,
        counter: &Field,
        week: &mut CounterWeek<'_>,
    ) -> sqlx::Result<Option<Self>> {
        if !query.audience.sees_totals() || !has_total(counter) {
            return Ok(None);
        }
        let Some(total) = week.total(selected).await? else { return Ok(None) };

        let expired = if measure.is_sum_of_labels(counter) {
            ExpiredTotals::of_labels(query, counter, &measure.labels).await?
        } else {
            ExpiredTotals::of_counter(query, counter).await?
        };
        let mut figures = Self { total, rate: None, labels: None, expired };
        if measure.denominator(counter).is_some() {
            let sums = week.rate_sums(|senders| &senders.selected, &figures.total.outliers).await?;
            figures.rate = Some(Compared::new(sums));
        }
        if measure.is_sum_of_labels(counter) {
            figures.labels = Some(Compared::new(week.label_sums(|senders| &senders.selected).await?));
        }
        Ok(Some(figures))
    }
}

/// Opens a counter's last week, and adds its weekly values to the comparison's last day unless that has them.
async fn open_week<'a>(
    query: &'a Query<'a>,
    comparison: &mut Comparison,
    measure: &'a Measure,
    counter: &'a Field,
    last_week: &[Arc<Senders>],
) -> sqlx::Result<CounterWeek<'a>> {
    let week = CounterWeek::open(query, measure, counter, last_week).await?;

    // The counter's own page and a filter by its week have loaded the whole week already.
    if !comparison.selected.has_sets_of(&week_of(&counter.path)) {
        comparison.add_to_last_day(query.week_from(&week.days(), &counter.path, query.timeline.last).await?);
    }
    Ok(week)
}

/// Loads each label's daily average for the last week from the stored counts, since sets don't hold these sums.
async fn label_totals(query: &Query<'_>, field: &Field, known: &KnownDays) -> sqlx::Result<BTreeMap<String, f64>> {
    let week = week_until(query.timeline.last);
    let days = known.among(week.clone()).len();

    let mut totals = BTreeMap::<_, f64>::new();
    for count in query.snapshot.counts(week, &[&field.path]).await? {
        if known.get(count.day).is_some() && query.accepts_release(&count.release) {
            *totals.entry(count.value).or_default() += count.sum.unwrap_or_default() / days as f64;
        }
    }
    Ok(totals)
}
