//! What the installations with each version reported for a counter, over the whole period.
//!
//! A version with a fault is soon replaced, so the last week would not show it. Each day of the period adds its
//! installations to the version that they had on that day, and the filter applies to each day, too.
//!
//! The average divides by the days on which installations were active, and not by their reports. One that reports 7
//! crashes once a week then weighs as much as one that reports 1 each day.

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use super::Query;
use super::counter_day::CounterDay;
use super::known_days::KnownDay;
use super::row_filter::{RowFilter, VersionRow};
use super::totals::{Outliers, Summands};
use crate::catalogue::field::{Field, Kind};
use crate::catalogue::filter::{Condition, GONE, RELEASE, Values};
use crate::dashboard::audience::Share;
use crate::store::calendar::WEEK;
use crate::store::sets::{ALL, ONE_DAY, Sets, persistent, union};
use crate::values::day::Day;
use crate::values::fields::ANY;
use crate::values::ranges::Range;

/// With fewer installations, a version has no row.
pub(crate) const MIN_INSTALLATIONS: u64 = 10;

/// About how many installations are read on all days together. A larger fleet is read on fewer days.
const MAX_INSTALLATION_DAYS: u64 = 10_000_000;

/// About how many days are read even of the largest fleet.
const MIN_DAYS: u64 = 11;

pub(crate) struct ByVersion {
    /// The first day that was read.
    pub(crate) since: Day,
    /// The distance between the days that were read. It is 1 unless the fleet is large.
    pub(crate) step: u64,
    pub(crate) versions: Vec<Version>,
    /// The days on which an [implausible](crate::store::implausible) number is left out.
    pub(crate) implausible_days: BTreeSet<Day>,
}

/// One version, or the development builds of one.
pub(crate) struct Version {
    pub(crate) filter: RowFilter,
    /// For one installation and day.
    pub(crate) average: f64,
    /// On how many of its days with a report an installation counted anything.
    pub(crate) days_with_any: Share,
    pub(crate) installations: u64,
}

/// What the days so far have added to one row.
#[derive(Default)]
struct Tally {
    versions: BTreeSet<String>,
    has_sent_counter: bool,
    sum: f64,
    active_days: u64,
    days_with_any: Share,
    recognised: Bitmap,
    /// The most installations without a persistent identifier on one day. Those of two days can be the same.
    unrecognised: u64,
}

impl ByVersion {
    /// `None` without a known day, or if the filter would distort the result.
    pub(crate) async fn read(query: &Query<'_>, counter: &Field) -> sqlx::Result<Option<Self>> {
        // A filter on what was counted would select the days with crashes, and those who are gone have a single day.
        let selection = &query.url.selection;
        if selection.has(&counter.path) || selection.has_week() || selection.has(GONE) {
            return Ok(None);
        }

        let last = query.timeline.last;
        let mut known = query.days_of(&counter.path).await?;
        known.intersect(&query.filter_days);
        let mut days = known.among(query.url.period.first_day(last)..=last);

        let step = step(days.len() as u64, query.timeline.installations(last));
        days.retain(|day| (last - day.day()).unsigned_abs().is_multiple_of(step));
        let Some(since) = days.first().map(|first| first.day()) else { return Ok(None) };

        let mut reader = Reader::new(query, counter);
        for day in days {
            reader.add_day(day).await?;
        }

        let Reader { path, tallies, implausible_days, .. } = reader;
        let versions = tallies.into_values().filter_map(|tally| tally.finish(path)).collect();
        Ok(Some(Self { since, step, versions, implausible_days }))
    }
}

/// Adds up the days one after the other, because each can have many megabytes.
struct Reader<'a> {
    query: &'a Query<'a>,
    counter: &'a Field,
    /// The sets that have the versions.
    path: &'a str,
    tallies: BTreeMap<VersionRow, Tally>,
    implausible_days: BTreeSet<Day>,
}

impl<'a> Reader<'a> {
    fn new(query: &'a Query<'a>, counter: &'a Field) -> Self {
        let versions = query.catalogue.field(query.catalogue.release()).filter(|field| field.kind == Kind::Version);
        let path = versions.map_or(RELEASE, |field| &field.path);
        Self { query, counter, path, tallies: BTreeMap::new(), implausible_days: BTreeSet::new() }
    }

    async fn add_day(&mut self, day: KnownDay) -> sqlx::Result<()> {
        let Self { query, counter, path, .. } = *self;
        let Some(above_zero) = counter.kind.scale().map(Range::above_zero) else { return Ok(()) };
        let group = query.group(day.day(), &[ALL, path]).await?;
        let Some(selected) = group.as_ref().and_then(|group| group.members()) else { return Ok(()) };
        let reported = selected.sets.holders(ALL);
        let senders = &selected.installations & &*reported;

        let mut numbers = CounterDay::open(query, counter, day, &reported, Sets::default()).await?;
        if numbers.has_implausible(&senders) {
            self.implausible_days.insert(day.day());
        }

        // A few large installations would be taken for a fault of their version.
        let plausible = numbers.plausible(&senders);
        let ranges = numbers.ranges().await?;
        let with_counter = &*ranges.holders(&counter.path) & &senders;
        let with_any = ranges.matching(&[Condition::new(&counter.path, Values::Range(above_zero))]).into_owned();
        let summands = Summands { sets: ranges, installations: &plausible };
        let mut left_out = &senders - &*plausible;
        for outliers in Outliers::find(counter, &[summands], with_counter.cardinality()) {
            left_out |= outliers.on_day(counter, ranges);
        }

        for (row, versions) in rows(&selected.sets, path) {
            let installations = &*union(versions.values().copied()) & &selected.installations;
            if installations.is_empty() {
                continue;
            }
            let ordinary = &installations - &left_out;
            let ordinary_senders = &ordinary & &senders;

            let tally = self.tallies.entry(row).or_default();
            tally.versions.extend(versions.into_keys().map(str::to_owned));
            tally.has_sent_counter |= installations.intersect(&with_counter);
            tally.sum += numbers.sum(&ordinary_senders).await?;
            tally.active_days += ordinary.cardinality();
            tally.days_with_any.count += ordinary_senders.and_cardinality(&with_any);
            tally.days_with_any.of += ordinary_senders.cardinality();
            tally.recognised |= persistent(&installations);
            tally.unrecognised = tally.unrecognised.max(installations.range_cardinality(ONE_DAY..));
        }
        Ok(())
    }
}

impl Tally {
    /// `None` if the version gets no row.
    fn finish(self, path: &str) -> Option<Version> {
        let installations = self.recognised.cardinality() + self.unrecognised;
        if !self.has_sent_counter || installations < MIN_INSTALLATIONS || self.active_days == 0 {
            return None;
        }

        Some(Version {
            filter: RowFilter::versions(path, self.versions.iter().map(String::as_str)).pop()?,
            average: self.sum / self.active_days as f64,
            days_with_any: self.days_with_any,
            installations,
        })
    }
}

/// The versions of a day by their row, each with its installations.
fn rows<'s>(sets: &'s Sets, path: &str) -> BTreeMap<VersionRow, BTreeMap<&'s str, &'s Bitmap>> {
    let mut rows = BTreeMap::<_, BTreeMap<_, _>>::new();
    for (version, holders) in sets.values(path).filter(|(version, _)| *version != ANY) {
        rows.entry(VersionRow::of(version)).or_default().insert(version, holders);
    }
    rows
}

/// The distance between the days that are read. It is never whole weeks, because weekdays differ.
fn step(days: u64, installations: u64) -> u64 {
    let affordable_days = (MAX_INSTALLATION_DAYS / installations.max(1)).max(MIN_DAYS);
    let step = days.div_ceil(affordable_days).max(1);
    if step.is_multiple_of(WEEK.unsigned_abs()) { step + 1 } else { step }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_fleet_is_read_on_fewer_days_with_changing_weekdays() {
        assert_eq!(step(85, 100_000), 1);
        assert_eq!(step(85, 300_000), 3);
        assert_eq!(step(85, 50_000_000), 8);
        assert_eq!(step(77, 1_000_000), 8);
    }
}
