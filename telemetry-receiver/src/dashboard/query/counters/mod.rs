//! The figures for a page's counters, which all cover the same seven days. Uses `totals`.

pub(super) mod day;
pub(crate) mod outages;
mod rollouts;
pub(crate) mod sparklines;
pub(crate) mod sums;
mod week;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use self::rollouts::Rollouts;
use self::sums::Rates;
use self::week::{CounterWeek, Senders};
use super::totals::expired::{ExpiredTotals, began_before};
use super::totals::{Total, has_total};
use crate::catalogue::field::{Field, Kind};
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::{KnownDays, week_until};
use crate::dashboard::query::segment::comparison::{Baseline, Comparison};
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::filter::week_of;
use crate::values::day::{Day, WEEK};

/// The totals of a page's counters, as daily averages.
#[derive(Default)]
pub(crate) struct Counters {
    by_path: BTreeMap<String, CounterFigures>,
}

/// The figures of one counter. Those that it lacks, or that the audience may not see, are `None`.
#[derive(Default)]
struct CounterFigures {
    /// The number of days that the figures cover.
    days: u64,
    /// The total, which for a field with label counters is that of their sum.
    total: Option<Total>,
    rate: Option<Rates>,
    /// The label counters, divided by their sum.
    labels: Option<Rates>,
    /// The stored totals, keyed by label, for labels that have no counters.
    label_totals: Option<BTreeMap<String, f64>>,
    /// The totals of expired days.
    expired: Option<ExpiredTotals>,
}

/// Compares counters with a week at the start of the period.
struct EarlierWeeks<'a> {
    query: &'a Query<'a>,
    /// The senders of the weeks loaded so far, keyed by each week's last day. Most counters need the same week.
    senders: BTreeMap<Day, Vec<Senders>>,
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

        let last = query.timeline.last;
        let last_week = Senders::of_week(query, last, &comparison.selected).await?;
        let rollouts = read_rollouts(query, &fields).await?;
        let mut earlier_weeks = EarlierWeeks { query, senders: BTreeMap::new() };

        let mut counters = Self::default();
        for field in fields {
            let mut known = query.days_of(&field.path).await?;
            let mut week = open_week(query, comparison, field, &known, &last_week).await?;

            let figures = counters.by_path.entry(field.path.clone()).or_default();
            figures.days = week.day_count();
            if !query.audience.sees_totals() {
                continue;
            }

            // From here on, the sum of a field's labels stands for the field.
            let mut counter = field;
            if let Some(sum) = query.stored_label_sum(field).await? {
                counter = sum;
                known = query.days_of(&sum.path).await?;
                week = open_week(query, comparison, sum, &known, &last_week).await?;

                let labels = query.catalogue.label_counters_of(field);
                figures.labels = Some(Rates::read(query, &labels, sum, BTreeSet::new(), &last_week).await?);
            }
            if field.kind == Kind::Counts && query.url.selection.is_by_release() {
                figures.label_totals = Some(label_totals(query, field, &known).await?);
            }
            if !has_total(counter) {
                continue;
            }

            let Some(mut total) = week.total(&comparison.selected).await? else { continue };
            let expired = ExpiredTotals::of_counter(query, counter).await?;
            match comparison.baseline {
                Baseline::Start(start, _) => {
                    earlier_weeks.compare(counter, week, &known, &expired, start, &mut total).await?;
                }
                Baseline::All => total.baseline = week.baseline(Senders::all).await?,
                Baseline::Nothing => {}
            }
            figures.total = Some(total);
            figures.expired = Some(expired);

            if let Some(denominator) = query.catalogue.denominator(counter) {
                let left_out = rollouts.versions_without([field, denominator]);
                figures.rate = Some(Rates::read(query, &[counter], denominator, left_out, &last_week).await?);
            }
            for rates in [&mut figures.rate, &mut figures.labels].into_iter().flatten() {
                rates.compare(query, &comparison.baseline, &last_week).await?;
            }
        }
        Ok(counters)
    }

    /// Returns `None` if the field isn't a rate, or has no [total](Self::total).
    pub(crate) fn rate(&self, field: &Field) -> Option<&Rates> {
        self.by_path.get(&field.path)?.rate.as_ref()
    }

    /// Returns the events of a counter's labels, or `None` if it has no label counters or no [total](Self::total).
    pub(crate) fn labels(&self, field: &Field) -> Option<&Rates> {
        self.total(field).and(self.by_path.get(&field.path)?.labels.as_ref())
    }

    /// Returns `None` if the field has no total, or the audience may not see it.
    pub(crate) fn total(&self, field: &Field) -> Option<&Total> {
        self.by_path.get(&field.path)?.total.as_ref()
    }

    /// Returns a counter's total on a day whose sets have expired.
    pub(crate) fn expired_total(&self, field: &Field, day: Day) -> Option<f64> {
        self.by_path.get(&field.path)?.expired.as_ref()?.on(day)
    }

    /// Returns how many days a counter's figures cover: seven, unless it first appeared during that week.
    pub(crate) fn days(&self, field: &Field) -> u64 {
        self.by_path.get(&field.path).map_or(0, |figures| figures.days)
    }

    /// Returns whether a field without label counters has totals. These come from stored counts, so only release filters apply.
    pub(crate) fn has_label_totals(&self, field: &Field) -> bool {
        self.by_path.get(&field.path).is_some_and(|figures| figures.label_totals.is_some() && figures.labels.is_none())
    }

    /// Sums the labels of a row over all reports, including those of inactive installations.
    pub(crate) fn label_total(&self, field: &Field, row: &RowFilter) -> Option<f64> {
        let path = week_of(&field.path);
        let totals = self.by_path.get(&field.path)?.label_totals.as_ref()?;
        let of_row = totals.iter().filter(|(label, _)| row.accepts(&path, label));
        Some(of_row.fold(0.0, |sum, (_, total)| sum + total))
    }
}

impl EarlierWeeks<'_> {
    /// Adds the baseline to a counter's `total`, if there is a comparable week that ends on `start` or later.
    async fn compare(
        &mut self,
        counter: &Field,
        mut last_week: CounterWeek<'_>,
        known: &KnownDays,
        expired: &ExpiredTotals,
        start: Day,
        total: &mut Total,
    ) -> sqlx::Result<()> {
        let coverage = last_week.coverage(last_week.day_count()).await?;
        // Free the last week's sets before loading those of another.
        drop(last_week);

        let Some(day) = baseline_day(self.query, counter, known, expired, start).await? else { return Ok(()) };
        if !known.are_known(week_until(day)) {
            expired.compare_counter(day, coverage, total);
            return Ok(());
        }

        let senders = match self.senders.entry(day) {
            Entry::Occupied(loaded) => loaded.into_mut(),
            Entry::Vacant(missing) => missing.insert(Senders::of_earlier_week(self.query, day).await?),
        };
        let mut earlier_week = CounterWeek::open(self.query, counter, known, senders).await?;
        earlier_week.compare(day, total).await?;
        total.coverage_change = earlier_week.coverage_change(coverage).await?;
        Ok(())
    }
}

/// Opens a counter's last week, and adds its weekly values to the comparison's last day.
async fn open_week<'a>(
    query: &'a Query<'a>,
    comparison: &mut Comparison,
    counter: &'a Field,
    known: &KnownDays,
    last_week: &'a [Senders],
) -> sqlx::Result<CounterWeek<'a>> {
    let last = query.timeline.last;
    let mut week = CounterWeek::open(query, counter, known, last_week).await?;

    let mut values = week.values(last).await?;
    query.add_omitted_zeros(&mut values, &counter.path, last).await?;
    comparison.add_to_last_day(values);
    Ok(week)
}

/// Finds the versions that have sent the rates among these counters, and their denominators.
async fn read_rollouts(query: &Query<'_>, counters: &[&Field]) -> sqlx::Result<Rollouts> {
    if !query.audience.sees_totals() {
        return Ok(Rollouts::default());
    }

    let mut both_sides = Vec::new();
    for &counter in counters {
        // A label and the sum of all labels come from the same field, so no version sends only one of them.
        if let Some(denominator) = query.catalogue.denominator(counter)
            && denominator.derived_from.is_none()
        {
            both_sides.extend([counter, denominator]);
        }
    }
    Rollouts::read(query, &both_sides).await
}

/// Returns the last day of the week with which a counter's last week is compared: `start`, or else whole weeks later.
async fn baseline_day(
    query: &Query<'_>,
    counter: &Field,
    known: &KnownDays,
    expired: &ExpiredTotals,
    start: Day,
) -> sqlx::Result<Option<Day>> {
    let timeline = &query.timeline;
    let has_week = |last| known.are_known(week_until(last)) || expired.has_week(timeline, last);

    // In the first week of data, one-day installations are active, and only sets can exclude them.
    let has_one_day_installations =
        |last| last - WEEK + 1 < timeline.first + WEEK && !known.are_known(week_until(last));

    let first_day_as_counter = query.first_day_as_counter(counter).await?;
    let has_all_values = |last| has_week(last) && last - WEEK + 1 >= first_day_as_counter;

    // Usage varies by weekday, so comparing partial weeks would show a spurious change.
    let is_comparable =
        |day| has_all_values(day) && !has_one_day_installations(day) && timeline.gap_at_edge_of_week(day).is_none();

    // A counter that began during the period would seem to grow as installations upgrade to the release that sends it.
    // An increase is known a week later than its total.
    let has_begun = has_week(if counter.is_increase() { start + WEEK } else { start })
        || began_before(query, counter, start).await?;
    if !has_begun || !is_comparable(timeline.last) {
        return Ok(None);
    }
    Ok(timeline.start(query.url.period, |day| day >= start && is_comparable(day)))
}

/// Loads each label's daily average for the last week from the stored counts, since sets don't hold these sums.
async fn label_totals(query: &Query<'_>, field: &Field, known: &KnownDays) -> sqlx::Result<BTreeMap<String, f64>> {
    let week = week_until(query.timeline.last);
    let days = known.among(week.clone()).len();

    let mut totals = BTreeMap::<_, f64>::new();
    for count in query.stored_counts(week, &[&field.path]).await? {
        if known.get(count.day).is_some() && query.accepts_release(&count.release) {
            *totals.entry(count.value).or_default() += count.sum.unwrap_or_default() / days as f64;
        }
    }
    Ok(totals)
}
