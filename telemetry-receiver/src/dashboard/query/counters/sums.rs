//! Divides the sums of counters by that of another counter, over the same installations and days.
//!
//! | installation | version | failed | served | is included |
//! |---|---|---|---|---|
//! | 1 | 2.0 | 3 | 900 | yes |
//! | 2 | 2.0 | | 100 | yes, with 0 failures |
//! | 3 | 2.0 | 2 | | yes, with 0 served |
//! | 4 | 1.0 | | 500 | no, because [1.0 has never sent](super::rollouts) `failed` |
//!
//! The rate is 5 / 1,000. The shares of a counter's labels are rates too, whose denominator is the sum of all labels.
//! An expired day has no rate, because its stored totals include every version.

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use super::day::CounterDay;
use super::rollouts;
use super::week::Senders;
use crate::catalogue::field::Field;
use crate::dashboard::audience::MIN_SAMPLE_SIZE;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::{KnownDay, KnownDays, week_until};
use crate::dashboard::query::segment::Segment;
use crate::dashboard::query::segment::comparison::Baseline;
use crate::dashboard::query::totals::expired::ExpiredTotals;
use crate::store::sets::{ALL, Sets};
use crate::values::day::{Day, WEEK};
use crate::values::fields::DIGITS;

/// The rates of counters that have the same denominator.
pub(crate) struct Rates {
    counters: Vec<Field>,
    pub(crate) denominator: Field,
    /// The days on which the counters can be divided by the denominator.
    known: KnownDays,
    /// The first day after all those on which either was a gauge.
    first_complete: Day,
    /// The versions that have never sent the counters, or never the denominator.
    left_out: BTreeSet<String>,
    pub(crate) last_week: Sums,
    /// The sums of all installations in the last week, or of the selected ones in an earlier week.
    pub(crate) baseline: Option<Sums>,
    /// The last day of the earlier week.
    pub(crate) baseline_day: Option<Day>,
}

/// The sums of some installations' reports.
#[derive(Clone, Default)]
pub(crate) struct Sums {
    /// The sum of each counter, keyed by its path.
    counters: BTreeMap<String, f64>,
    denominator: f64,
    pub(crate) days: u64,
    /// Whether any of the installations was left out for its version.
    pub(crate) lacks_versions: bool,
}

impl Rates {
    /// Sums the last week. `counters` must be one reported counter, or label counters of one field.
    pub(super) async fn read(
        query: &Query<'_>,
        counters: &[&Field],
        denominator: &Field,
        left_out: BTreeSet<String>,
        last_week: &[Senders],
    ) -> sqlx::Result<Self> {
        let mut known = query.days_of(&denominator.path).await?;
        let mut first_complete = query.first_day_as_counter(denominator).await?;
        if let Some(counter) = counters.first() {
            known.intersect(&query.days_of(&counter.path).await?);
            first_complete = first_complete.max(query.first_day_as_counter(counter).await?);

            // A gauge has lost values. That distorts a rate, unless both sides come from one field and so lost the same.
            if counter.reported_path() != denominator.reported_path() {
                known = known.since(first_complete);
            }
        }

        let mut rates = Self {
            counters: counters.iter().copied().cloned().collect(),
            denominator: denominator.clone(),
            known,
            first_complete,
            left_out,
            last_week: Sums::default(),
            baseline: None,
            baseline_day: None,
        };
        (rates.last_week, _) = rates.sum_week(query, last_week, |senders| &senders.selected).await?;
        Ok(rates)
    }

    /// Adds the baseline, if it has enough installations.
    ///
    /// Unlike a total, a rate doesn't grow with the rollout of its counter, so any complete week can be compared.
    pub(super) async fn compare(
        &mut self,
        query: &Query<'_>,
        baseline: &Baseline,
        last_week: &[Senders],
    ) -> sqlx::Result<()> {
        let (sums, installations) = match *baseline {
            Baseline::Start(start, _) => {
                let is_complete =
                    |last| last - WEEK + 1 >= self.first_complete && self.known.are_known(week_until(last));
                self.baseline_day = query.timeline.start(query.url.period, |day| day >= start && is_complete(day));
                let Some(day) = self.baseline_day else { return Ok(()) };
                self.sum_week(query, &Senders::of_earlier_week(query, day).await?, |senders| &senders.selected).await?
            }
            Baseline::All => self.sum_week(query, last_week, Senders::all).await?,
            Baseline::Nothing => return Ok(()),
        };

        if installations >= MIN_SAMPLE_SIZE {
            self.baseline = Some(sums);
        }
        Ok(())
    }

    /// Sums the selected installations on each day of a chart. A day without sets or without reports is `None`.
    pub(crate) async fn daily_sums(&self, query: &Query<'_>) -> sqlx::Result<Vec<Option<Sums>>> {
        let mut days = Vec::new();
        for day in query.chart_days() {
            days.push(self.sum_chart_day(query, day).await?);
        }
        Ok(days)
    }

    /// Gives the expired days among the [daily sums](Self::daily_sums) the counters' stored totals, but no denominator.
    pub(crate) async fn add_expired_totals(&self, query: &Query<'_>, days: &mut [Option<Sums>]) -> sqlx::Result<()> {
        let mut expired: Vec<_> = query.chart_days().into_iter().zip(days).filter(|(_, sums)| sums.is_none()).collect();
        if expired.is_empty() {
            return Ok(());
        }

        for counter in &self.counters {
            let totals = ExpiredTotals::of_counter(query, counter).await?;
            for (day, sums) in &mut expired {
                if let Some(total) = totals.on(*day) {
                    sums.get_or_insert_default().counters.insert(counter.path.clone(), total);
                }
            }
        }
        Ok(())
    }

    /// Sums the senders that `segment` picks on each day. Also returns how many installations that includes.
    async fn sum_week(
        &self,
        query: &Query<'_>,
        week: &[Senders],
        segment: impl Fn(&Senders) -> &Bitmap,
    ) -> sqlx::Result<(Sums, u64)> {
        let mut sums = Sums::default();
        let mut included = Bitmap::new();
        for senders in week.iter().filter(|senders| self.known.get(senders.day.day()).is_some()) {
            included |= self.add_day(query, senders.day, &senders.reported, segment(senders), &mut sums).await?;
        }
        Ok((sums, included.cardinality()))
    }

    async fn sum_chart_day(&self, query: &Query<'_>, day: Day) -> sqlx::Result<Option<Sums>> {
        let Some(known) = self.known.get(day) else { return Ok(None) };
        let segment = query.segment(day, &[ALL]).await?;
        let Some(members) = segment.as_ref().and_then(Segment::members) else { return Ok(None) };

        // Installations keep their values while they are silent, so an outage would show as a total of 0.
        let reported = members.sets.installations(ALL);
        if reported.is_empty() || members.installations.is_empty() {
            return Ok(None);
        }

        let mut sums = Sums::default();
        self.add_day(query, known, &reported, &(&members.installations & &*reported), &mut sums).await?;
        Ok(Some(sums))
    }

    /// Adds one day's reports of `senders` to the sums. Returns the senders that weren't left out.
    async fn add_day(
        &self,
        query: &Query<'_>,
        day: KnownDay,
        reported: &Bitmap,
        senders: &Bitmap,
        sums: &mut Sums,
    ) -> sqlx::Result<Bitmap> {
        let left_out = rollouts::running(query, day, senders, &self.left_out).await?;
        sums.lacks_versions |= !left_out.is_empty();

        let mut denominator = CounterDay::open(query, &self.denominator, day, reported, Sets::default()).await?;
        let mut counters = Vec::new();
        for counter in &self.counters {
            counters.push(CounterDay::open(query, counter, day, reported, Sets::default()).await?);
        }

        // An overflow in one counter removes its installation from all sums, so that they cover the same reports.
        let mut included = senders - left_out;
        for counter in counters.iter().chain([&denominator]) {
            included -= counter.overflows();
        }

        sums.days += 1;
        sums.denominator += denominator.sum(&included).await?;
        for (counter, mut values) in self.counters.iter().zip(counters) {
            *sums.counters.entry(counter.path.clone()).or_default() += values.sum(&included).await?;
        }
        Ok(included)
    }
}

impl Sums {
    /// Adds up these counters.
    pub(crate) fn total(&self, counters: &[&Field]) -> f64 {
        let sums = counters.iter().filter_map(|counter| self.counters.get(&counter.path));
        sums.fold(0.0, |total, sum| total + sum)
    }

    /// Returns the events that are in the sum of all labels but in no label's counter, because their labels were stored
    /// under an earlier list. Sets hold rounded values, so a difference within that rounding is 0.
    pub(crate) fn unlisted(&self) -> f64 {
        let difference = self.denominator - self.counters.values().sum::<f64>();
        let rounding = self.denominator / f64::from(1 << DIGITS);
        if difference > rounding { difference } else { 0.0 }
    }

    /// Returns the average [total](Self::total) of a day, or `None` without a day.
    pub(crate) fn daily_total(&self, counters: &[&Field]) -> Option<f64> {
        self.per_day(self.total(counters))
    }

    /// Divides the [total](Self::total) by the denominator. Returns `None` unless that is above 0.
    pub(crate) fn rate(&self, counters: &[&Field]) -> Option<f64> {
        self.per_denominator(self.total(counters))
    }

    pub(crate) fn per_day(&self, amount: f64) -> Option<f64> {
        (self.days > 0).then(|| amount / self.days as f64)
    }

    pub(crate) fn per_denominator(&self, amount: f64) -> Option<f64> {
        (self.denominator > 0.0).then(|| amount / self.denominator)
    }
}
