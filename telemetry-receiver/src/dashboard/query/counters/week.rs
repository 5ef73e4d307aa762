//! Adds up one counter over seven days.
//!
//! A total sums the week's reports from the installations selected on the last day. Filtering each day separately would
//! be wrong: `crashes=1..` would select whoever crashed that day, and so always include all crashes. Only installations
//! without a persistent identifier are selected day by day.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use croaring::Bitmap;

use super::day::CounterDay;
use super::labels::LabelSums;
use super::measure::Measure;
use super::rates::{RateDay, RateSums};
use crate::catalogue::field::Field;
use crate::dashboard::audience::{MIN_SAMPLE_SIZE, Share};
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::{KnownDay, week_until};
use crate::dashboard::query::segment::Segment;
use crate::dashboard::query::totals::coverage::CoverageChange;
use crate::dashboard::query::totals::outliers::{INSTALLATIONS_PER_OUTLIER, MAX_OUTLIERS, PeakGroup};
use crate::dashboard::query::totals::{EarlierOutliers, OutlierGroup, Summands, Total};
use crate::store::sets::{ACTIVE, ALL, ONE_DAY, persistent};
use crate::values::day::Day;

/// The installations that reported on one day.
pub(super) struct Senders {
    pub(super) day: KnownDay,
    /// All senders, including inactive ones.
    pub(super) reported: Arc<Bitmap>,
    /// The senders that the filter selects.
    pub(super) selected: Bitmap,
    /// The active installations with a persistent identifier on the week's last day.
    all_tracked: Arc<Bitmap>,
    /// Computed on demand, because most pages don't need it.
    all: OnceLock<Bitmap>,
}

/// A counter's values over one week, limited to the days on which it was stored.
pub(super) struct CounterWeek<'a> {
    measure: &'a Measure,
    counter: &'a Field,
    days: Vec<(Arc<Senders>, CounterDay<'a>)>,
}

impl Senders {
    /// Returns the senders that an unfiltered page would include.
    pub(super) fn all(&self) -> &Bitmap {
        self.all.get_or_init(|| &*self.reported - persistent(&(&*self.reported - &*self.all_tracked)))
    }

    /// Loads the known days of the week ending on `last`. `segment` is the selection on that day.
    pub(super) async fn of_week(query: &Query<'_>, last: Day, segment: &Segment) -> sqlx::Result<Vec<Arc<Self>>> {
        let Some(members) = segment.members() else { return Ok(Vec::new()) };
        let tracked = persistent(&members.installations);
        let all_tracked = Arc::new(members.sets.persistent(ACTIVE));

        let mut week = Vec::new();
        for day in query.days.among(week_until(last)) {
            let reported = query.snapshot.sets(day, &[ALL]).await?.installations(ALL).into_owned();
            let mut unidentified = reported.clone();
            unidentified.remove_range(..ONE_DAY);

            let mut selected = &reported & &tracked;
            if !unidentified.is_empty() {
                match query.segment(day.day(), &[]).await?.as_ref().and_then(Segment::members) {
                    Some(members_of_day) => selected |= &unidentified & &members_of_day.installations,
                    // The day lacks a filtered field, so only installations with a persistent identifier can be selected.
                    // That is better than skipping the day, as long as they are the majority.
                    None if segment.unidentified() > segment.persistent() => continue,
                    None => {}
                }
            }

            let all_tracked = Arc::clone(&all_tracked);
            week.push(Arc::new(Self { day, reported: reported.into(), selected, all_tracked, all: OnceLock::new() }));
        }
        Ok(week)
    }

    /// Like [`Self::of_week`], but loads the selection.
    pub(super) async fn of_earlier_week(query: &Query<'_>, last: Day) -> sqlx::Result<Vec<Arc<Self>>> {
        let Some(segment) = query.segment(last, &[]).await? else { return Ok(Vec::new()) };
        Self::of_week(query, last, &segment).await
    }
}

impl<'a> CounterWeek<'a> {
    /// Opens the week of a measure's field, or of one of its counters.
    pub(super) async fn open(
        query: &'a Query<'a>,
        measure: &'a Measure,
        counter: &'a Field,
        week: &[Arc<Senders>],
    ) -> sqlx::Result<Self> {
        let mut days = Vec::new();
        for senders in week {
            if let Some(day) = measure.days.known.get(senders.day.day()) {
                days.push((
                    Arc::clone(senders),
                    CounterDay::open(query, measure, counter, day, &senders.reported).await?,
                ));
            }
        }
        Ok(Self { measure, counter, days })
    }

    /// Returns how many days an average covers. A new counter has fewer than seven.
    pub(super) fn day_count(&self) -> u64 {
        self.days.len() as u64
    }

    /// Returns the days on which a selected installation reported an overflow.
    fn overflow_days(&self) -> BTreeSet<Day> {
        let days = self.days.iter().filter(|(senders, day)| day.has_overflow(&senders.selected));
        days.map(|(senders, _)| senders.day.day()).collect()
    }

    pub(super) fn days(&self) -> Vec<KnownDay> {
        self.days.iter().map(|(senders, _)| senders.day).collect()
    }

    /// Loads the total of the `selected` installations, or `None` if none of them reports the counter.
    pub(super) async fn total(&mut self, selected: &Segment) -> sqlx::Result<Option<Total>> {
        let Some(distribution) = selected.distribution_of(self.counter) else { return Ok(None) };
        let Some(amount) = self.average(|senders| &senders.selected).await? else { return Ok(None) };

        let mut outliers = Vec::new();
        for (members, amount) in self.outliers(distribution.reporting).await? {
            outliers.push(OutlierGroup::new(self.counter, &distribution, members, amount));
        }
        Ok(Some(Total { amount, outliers, overflow_days: self.overflow_days(), ..Total::default() }))
    }

    /// Sums both sides of a rate over the senders that `segment` picks on each day. Its outliers are searched among
    /// the `candidates`, which have the most events.
    pub(super) async fn rate_sums(
        &mut self,
        segment: impl Fn(&Senders) -> &Bitmap,
        candidates: &[OutlierGroup],
    ) -> sqlx::Result<RateSums> {
        let mut week = RateSums::default();
        let mut by_candidate = BTreeMap::<_, RateSums>::new();

        for (senders, day) in &mut self.days {
            let mut highest = Bitmap::new();
            for group in candidates {
                highest |= group.members.on_day(self.counter, day.ranges().await?) & segment(senders);
            }

            let Some(mut rate) = RateDay::open(self.measure, day).await? else { continue };
            week.add(rate.sums(segment(senders)).await?);
            for installation in highest.to_vec() {
                // Without a persistent identifier, the same number stands for another installation on each day.
                let key = (installation, (installation >= ONE_DAY).then_some(senders.day.day()));
                by_candidate.entry(key).or_default().add(rate.sums(&[installation].into()).await?);
            }
        }

        week.find_outliers(&Vec::from_iter(by_candidate.into_values()));
        Ok(week)
    }

    /// Sums each label over the senders that `segment` picks on each day.
    pub(super) async fn label_sums(&mut self, segment: impl Fn(&Senders) -> &Bitmap) -> sqlx::Result<LabelSums> {
        let mut week = LabelSums::default();
        for (senders, day) in &mut self.days {
            week.add(day.label_sums(self.measure, segment(senders)).await?.unwrap_or_default());
        }
        Ok(week)
    }

    /// Returns whether a segment has enough senders to be a baseline.
    pub(super) fn has_enough(&self, segment: impl Fn(&Senders) -> &Bitmap) -> bool {
        let mut installations = Bitmap::new();
        self.days.iter().any(|(senders, _)| {
            installations |= segment(senders);
            installations.cardinality() >= MIN_SAMPLE_SIZE
        })
    }

    /// Makes this week, which ends on `last`, the baseline of a later week's total.
    pub(super) async fn compare(&mut self, last: Day, total: &mut Total) -> sqlx::Result<()> {
        total.overflow_days.extend(self.overflow_days());
        let Some(baseline) = self.baseline(|senders| &senders.selected).await? else { return Ok(()) };
        total.baseline = Some(baseline);
        total.baseline_day = Some(last);

        let Some(fall) = total.large_fall() else { return Ok(()) };
        let reporting = self.reporting(|senders| &senders.selected, MAX_OUTLIERS * INSTALLATIONS_PER_OUTLIER).await?;
        let groups = self.outliers(reporting).await?;
        let installations = groups.iter().map(|(members, _)| members.len()).sum();
        let amount = groups.iter().map(|(_, amount)| amount).sum();

        // A server that is always huge is an outlier in both weeks, and explains nothing.
        if amount - total.outlier_amount() > fall / 2.0 {
            total.earlier_outliers = Some(EarlierOutliers { installations, amount });
        }
        Ok(())
    }

    /// Compares this week's coverage with the last week's, or returns `None` if they are about the same.
    pub(super) async fn coverage_change(&mut self, now: Share) -> sqlx::Result<Option<CoverageChange>> {
        // The baseline has already loaded the first day, so a counter with a steady coverage needs no further query.
        let since_first_day = CoverageChange { before: self.coverage(1).await?, now };
        if !since_first_day.is_large() {
            return Ok(None);
        }

        let change = CoverageChange { before: self.coverage(self.day_count()).await?, now };
        Ok((change.is_large() && change.is_significant()).then_some(change))
    }

    /// Returns the [coverage](crate::dashboard::query::totals::coverage) among the selected installations in the week's first `days` days.
    pub(super) async fn coverage(&mut self, days: u64) -> sqlx::Result<Share> {
        let mut coverage = Share::default();
        for (senders, day) in self.days.iter_mut().take(days as usize) {
            // An installation is in only one bucket, so their union isn't needed.
            for (_, in_bucket) in day.ranges().await?.values(&self.counter.path) {
                coverage.count += in_bucket.and_cardinality(&senders.selected);
            }
            coverage.of += senders.selected.cardinality();
        }
        Ok(coverage)
    }

    /// Returns each group of outliers among the selected installations, with its average daily sum.
    async fn outliers(&mut self, reporting: u64) -> sqlx::Result<Vec<(PeakGroup, f64)>> {
        let mut summed = Vec::new();
        for (senders, day) in &mut self.days {
            summed.push((day.without_overflows(&senders.selected), day.ranges().await?));
        }
        let summands: Vec<_> = summed.iter().map(|(installations, sets)| Summands { sets, installations }).collect();

        let mut outliers = Vec::new();
        for members in PeakGroup::find(self.counter, &summands, reporting) {
            let mut sum = 0.0;
            for (senders, day) in &mut self.days {
                let of_day = members.on_day(self.counter, day.ranges().await?) & &senders.selected;
                sum += day.sum(&of_day).await?;
            }
            outliers.push((members, sum / self.days.len() as f64));
        }
        Ok(outliers)
    }

    /// Returns a segment's [average](Self::average), or `None` if too few of its installations report the counter.
    pub(super) async fn baseline(&mut self, segment: impl Fn(&Senders) -> &Bitmap) -> sqlx::Result<Option<f64>> {
        if self.reporting(&segment, MIN_SAMPLE_SIZE).await? < MIN_SAMPLE_SIZE {
            return Ok(None);
        }
        self.average(segment).await
    }

    /// Counts a segment's installations that report the counter, up to `enough`.
    async fn reporting(&mut self, segment: impl Fn(&Senders) -> &Bitmap, enough: u64) -> sqlx::Result<u64> {
        let mut reporting = Bitmap::new();
        for (senders, day) in &mut self.days {
            for (_, with_value) in day.ranges().await?.values(&self.counter.path) {
                reporting |= with_value & segment(senders);
                if reporting.cardinality() >= enough {
                    return Ok(enough);
                }
            }
        }
        Ok(reporting.cardinality())
    }

    /// Returns the average daily sum of the senders that `segment` picks, or `None` if there are no days.
    async fn average(&mut self, segment: impl Fn(&Senders) -> &Bitmap) -> sqlx::Result<Option<f64>> {
        if self.days.is_empty() {
            return Ok(None);
        }

        let mut sum = 0.0;
        for (senders, day) in &mut self.days {
            sum += day.sum(segment(senders)).await?;
        }
        Ok(Some(sum / self.days.len() as f64))
    }
}
