//! Divides the sum of a counter by that of another, over the same installations and days.
//!
//! | installation | version | failed | served | is included |
//! |---|---|---|---|---|
//! | 1 | 2.0 | 3 | 900 | yes |
//! | 2 | 2.0 | | 100 | yes, with 0 failures |
//! | 3 | 2.0 | 2 | | yes, with 0 served |
//! | 4 | 1.0 | | 500 | no, because [1.0 has never sent](super::rollouts) `failed` |
//!
//! The rate is 5 / 1,000. With a `default` of 0, installation 4 would be included too. With `sendsZeros`, only
//! installation 1 would be. [`LeftOut`] applies these rules for the headline, the chart and "By version".
//!
//! An expired day has no rate, because its stored totals include every version.

use std::ops::{AddAssign, Mul, SubAssign};

use croaring::Bitmap;

use super::day::CounterDay;
use super::measure::Measure;
use super::rollouts;
use crate::catalogue::field::Field;
use crate::catalogue::rates::MissingCounter;
use crate::dashboard::audience::Share;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::week_until;
use crate::dashboard::query::segment::Segment;
use crate::store::sets::persistent;

/// An outlier of a rate has at least this many times the rate of the others.
const OUTLIER_FACTOR: f64 = 4.0;

/// The two sums of a rate.
#[derive(Clone, Copy, Default)]
pub(in crate::dashboard::query) struct Quotient {
    pub(in crate::dashboard::query) events: f64,
    pub(in crate::dashboard::query) denominator: f64,
}

/// A rate over some days.
#[derive(Clone, Default)]
pub(crate) struct RateSums {
    all: Quotient,
    /// The part of `all` that comes from outliers. They are searched only in the last week.
    pub(super) outliers: Quotient,
    pub(crate) days: u64,
    /// The installations whose reports are included.
    pub(super) installations: Bitmap,
    /// Whether any installation was left out for its version.
    pub(crate) lacks_versions: bool,
}

/// Both counters of a rate on one day.
pub(in crate::dashboard::query) struct RateDay<'d, 'a> {
    events: &'d mut CounterDay<'a>,
    pub(in crate::dashboard::query) denominator: CounterDay<'a>,
    pub(in crate::dashboard::query) left_out: LeftOut,
}

/// The senders of one day whose reports a rate leaves out.
#[derive(Default)]
pub(in crate::dashboard::query) struct LeftOut {
    /// Those that run a version without one of the counters.
    by_version: Bitmap,
    /// Those and all others that lack a counter whose zeros are sent.
    pub(in crate::dashboard::query) all: Bitmap,
}

/// Returns whether an installation with far more events than the `others` is an outlier of their rate. A large customer
/// isn't, but a crash loop is.
pub(in crate::dashboard::query) fn is_outlier(own: Quotient, others: Quotient) -> bool {
    // The two rates are cross-multiplied, because either denominator can be 0.
    own.events * others.denominator >= OUTLIER_FACTOR * others.events * own.denominator
}

impl RateSums {
    /// Returns `None` unless the denominator is above 0.
    pub(crate) fn rate(&self) -> Option<f64> {
        self.all.rate()
    }

    pub(crate) fn rate_without_outliers(&self) -> Option<f64> {
        let mut ordinary = self.all;
        ordinary -= self.outliers;
        ordinary.rate()
    }

    /// Loads how many of the included installations sent the `denominator` in the last week. `selected` is the last day's
    /// segment. Returns `None` if none did.
    pub(crate) async fn share_with(
        &self,
        query: &Query<'_>,
        denominator: &Field,
        selected: &Segment,
    ) -> sqlx::Result<Option<Share>> {
        let Some(members) = selected.members() else { return Ok(None) };
        let included = &self.installations & &members.installations;

        // Values carry forward, so the last day usually has everyone. Only it has those without a persistent identifier.
        let last = query.timeline.last;
        let mut lacking = included.clone();
        for day in query.days.among(week_until(last)).into_iter().rev() {
            let sets = query.snapshot.sets(day, &[&denominator.path]).await?;
            let with_value = sets.installations(&denominator.path);
            lacking -= if day.day() == last { with_value.into_owned() } else { persistent(&with_value) };
            if lacking.is_empty() {
                break;
            }
        }

        let of = included.cardinality();
        Ok(Some(Share { count: of - lacking.cardinality(), of }).filter(|share| share.count > 0))
    }

    pub(super) fn add(&mut self, other: Self) {
        self.all += other.all;
        self.days += other.days;
        self.installations |= other.installations;
        self.lacks_versions |= other.lacks_versions;
    }

    /// Finds the outliers among the installations with the most events, whose sums these are.
    pub(super) fn find_outliers(&mut self, highest: &[Self]) {
        let mut others = self.all;
        for installation in highest {
            others -= installation.all;
        }
        for installation in highest.iter().filter(|installation| is_outlier(installation.all, others)) {
            self.outliers += installation.all;
        }
    }
}

impl<'d, 'a> RateDay<'d, 'a> {
    /// Opens the denominator of one of a measure's counters. Returns `None` if the counter has no rate on that day.
    pub(in crate::dashboard::query) async fn open(
        measure: &'a Measure,
        events: &'d mut CounterDay<'a>,
    ) -> sqlx::Result<Option<Self>> {
        let Some(denominator) = measure.denominator(events.counter) else { return Ok(None) };
        if measure.rate_days().known.get(events.day.day()).is_none() {
            return Ok(None);
        }

        let mut denominator = CounterDay::open_alone(events.query, denominator, events.day, &events.reported).await?;
        let left_out = LeftOut::read(measure, events, &mut denominator).await?;
        Ok(Some(Self { events, denominator, left_out }))
    }

    /// Returns the installations with an overflow in either counter. Both sums lack them, so that they cover the same reports.
    pub(in crate::dashboard::query) fn overflows(&self) -> Bitmap {
        self.events.overflows() | self.denominator.overflows()
    }

    /// Sums both counters over those of the `senders` that the rate includes.
    pub(in crate::dashboard::query) async fn sums(&mut self, senders: &Bitmap) -> sqlx::Result<RateSums> {
        let installations = senders - (self.overflows() | &self.left_out.all);
        let events = self.events.sum(&installations).await?;
        let denominator = self.denominator.sum(&installations).await?;

        Ok(RateSums {
            all: Quotient { events, denominator },
            outliers: Quotient::default(),
            days: 1,
            installations,
            lacks_versions: senders.intersect(&self.left_out.by_version),
        })
    }
}

impl LeftOut {
    /// Decides whom to leave out on the day of these two counters. Only a rate with `per` leaves anybody out.
    async fn read(
        measure: &Measure,
        events: &mut CounterDay<'_>,
        denominator: &mut CounterDay<'_>,
    ) -> sqlx::Result<Self> {
        let Some(per) = &measure.per else { return Ok(Self::default()) };
        let by_version = rollouts::running(events.query, events.day, &events.reported, &per.left_out.all()).await?;

        // A label has zeros wherever its field was sent, so it is missing only if the whole field is.
        let mut all = by_version.clone();
        if per.missing == MissingCounter::Unknown {
            all |= events.lacking().await? | denominator.lacking().await?;
        }
        Ok(Self { by_version, all })
    }
}

impl Quotient {
    /// Returns `None` unless the denominator is above 0.
    pub(in crate::dashboard::query) fn rate(self) -> Option<f64> {
        (self.denominator > 0.0).then(|| self.events / self.denominator)
    }

    /// Scales two quotients to a common denominator, as the Mantel-Haenszel estimator does. Their events then differ only
    /// if their rates do.
    ///
    /// 10 of 1,000 and 30 of 3,000 both become 7.5 of 750. If only one has a denominator, the other one keeps its events
    /// and this one loses them, so a release that only fails shows as a rise.
    #[inline]
    pub(in crate::dashboard::query) fn with_common_denominator(one: Self, other: Self) -> [Self; 2] {
        let both = one.denominator + other.denominator;
        let inverse = if both > 0.0 { 1.0 / both } else { 0.0 };
        [one * other.denominator * inverse, other * one.denominator * inverse]
    }
}

impl Mul<f64> for Quotient {
    type Output = Self;

    #[inline]
    fn mul(self, weight: f64) -> Self {
        Self { events: self.events * weight, denominator: self.denominator * weight }
    }
}

impl AddAssign for Quotient {
    #[inline]
    fn add_assign(&mut self, other: Self) {
        self.events += other.events;
        self.denominator += other.denominator;
    }
}

impl SubAssign for Quotient {
    fn sub_assign(&mut self, other: Self) {
        self.events -= other.events;
        self.denominator -= other.denominator;
    }
}
