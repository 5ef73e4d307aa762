//! Compares a counter or a gauge across versions, and measures how it changed for installations that upgraded.
//!
//! # Which version a report belongs to
//!
//! A report covers the days since the previous one. It therefore *belongs* to a version only if the previous report had
//! the same version, and all nodes of the installation run it.
//!
//! With daily releases, monthly reports or no identifiers, few reports qualify. If fewer than half do, each is attributed
//! to its [reported version](Attribution::Named), and upgrades aren't compared.
//!
//! # After upgrading
//!
//! The average of a version depends on who runs it: large customers make an old version look bad. So installations are
//! also compared with themselves. Each report is *paired* with the one 7 days earlier, or 14 days if that one belongs to
//! no version, provided that the earlier version is older. For an installation that reports each week:
//!
//! | day | version | crashes | belongs to | is paired with |
//! |---|---|---|---|---|
//! | 1 | 1.0 | 7 | 1.0 | |
//! | 8 | 2.0 | 9 | no version, because some of the 9 can be from 1.0 | |
//! | 15 | 2.0 | 21 | 2.0 | day 1 |
//! | 22 | 2.0 | 35 | 2.0 | nothing, because day 15 has the same version |
//!
//! 2.0 has an average of (21 + 35) / 14 = 4 a day. After upgrading, the installation went from 1 a day to 3: +200%.
//!
//! # Without upgrading
//!
//! An outage on day 15 would give the same +200%. So a *control group* is paired over the same two days: the
//! installations that stayed on another version. For each pair of days, it gets the same total weight as the upgrades.
//! If 80% of the upgrades were compared during an outage, then so is 80% of the control group.
//!
//! Both groups leave out [`outliers`], and [`highlight`] decides whether their difference is the version's effect.
//!
//! # Gauges
//!
//! A gauge is a measurement, not a count since the previous report. Each report therefore stands for one day, and a report
//! without the field is left out instead of being 0.
//!
//! # Rates
//!
//! A rate is divided by its denominator's sum over the same reports, instead of by their days. Nothing else differs.
//!
//! # Large fleets
//!
//! Only some days of each week are read, and always the same ones. The earlier report of a pair is then on a day that
//! has been read already, and every upgrade still falls between two such days.

mod attribution;
mod cache;
mod control;
mod highlight;
mod outliers;
mod pairs;
mod reports;
mod tally;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use self::attribution::{AttributedDay, Reader};
pub(crate) use self::cache::{ByVersionCache, Source, Tables};
pub(crate) use self::highlight::HIGHLIGHT_FACTOR;
use self::reports::{FieldValues, Reports};
use self::tally::Tally;
use super::totals::versions::version_path;
use crate::catalogue::field::Field;
use crate::dashboard::audience::Share;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::{KnownDay, week_until};
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::filter::{Condition, GONE, LARGEST, counted_field};
use crate::values::day::{Day, WEEK};
use crate::values::version::compare_versions;

/// The minimum number of installations for a row. [`Averages`] need this many with a value above 0.
pub(crate) const MIN_INSTALLATIONS: u64 = 10;

/// The minimum number of paired reports with a value above 0 for [`Averages`].
pub(crate) const MIN_COMPARED_REPORTS: u64 = 50;

/// The approximate budget of installations × days to read. Larger fleets are sampled on fewer days.
const MAX_INSTALLATION_DAYS: u64 = 10_000_000;

pub(crate) struct ByVersion {
    /// The first day of the period that was read.
    pub(crate) since: Day,
    /// How many days of each week were read. It is 7 unless the fleet is large.
    pub(crate) weekdays: usize,
    pub(crate) attribution: Attribution,
    /// Whether a counter's average is per day. It is per reporting day if reports are rare, or have no identifier.
    pub(crate) is_per_day: bool,
    /// The table's rows, newest version first.
    pub(crate) versions: Vec<Version>,
    /// The days on which an [overflow](crate::store::sets::integer_overflows) is left out.
    pub(crate) overflow_days: BTreeSet<Day>,
}

/// How reports are attributed to versions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Attribution {
    /// A report is attributed to its version only if the previous report had the same one.
    Unchanged,
    /// Every report is attributed to the version that it states.
    Named,
}

/// A table row: one version, or all of its development builds.
pub(crate) struct Version {
    pub(crate) filter: RowFilter,
    /// The version, such as `2.10.0`, or `2.11.0-dev` for several development builds.
    pub(crate) name: String,
    /// The averages before and after upgrading to this version, or `None` if there is too little data.
    pub(crate) upgrade: Option<Averages>,
    /// The control group's averages, or `None` if either group has too little data.
    pub(crate) control: Option<Averages>,
    /// Whether `upgrade` is an increase that gets a highlight.
    pub(crate) is_highlighted: bool,
    /// The average per installation and day, excluding outliers.
    pub(crate) average: f64,
    /// The same reports' rate, or `None` if their denominator is 0. For a field that isn't a rate, it equals `average`.
    pub(crate) rate: Option<f64>,
    /// The share of reporting days with a value above 0.
    pub(crate) days_with_any: Share,
    pub(crate) installations: u64,
}

/// The averages per installation per day, or the rates, for the earlier and the later of paired reports.
#[derive(Clone, Copy, Default)]
pub(crate) struct Averages {
    pub(crate) before: f64,
    pub(crate) after: f64,
}

impl ByVersion {
    /// Returns whether the overview shows highlights. They require an unfiltered page, and two reports a week apart.
    pub(crate) fn has_highlights(query: &Query<'_>) -> bool {
        !query.url.is_filtered() && query.timeline.last - query.timeline.first >= WEEK
    }

    /// Computes the tables of these fields, which must be a single one, or label counters of one field. Returns none
    /// without a known day, or if the filter would distort the result.
    async fn read(query: &Query<'_>, fields: &[&Field]) -> sqlx::Result<Vec<Self>> {
        let Some(first) = fields.first() else { return Ok(Vec::new()) };
        if is_distorted_by_filter(query, first) {
            return Ok(Vec::new());
        }
        let Some(sample) = Sample::choose(query, first).await? else { return Ok(Vec::new()) };

        let mut attribution = Attribution::Unchanged;
        let mut tallies = add_up(query, fields, &sample, attribution).await?;
        if !tallies.iter().all(Tally::are_most_reports_attributed) {
            attribution = Attribution::Named;
            tallies = add_up(query, fields, &sample, attribution).await?;
        }

        let table = |(field, tally): (&&Field, Tally)| {
            let mut versions = tally.versions(version_path(query));
            versions.sort_by(|one, other| compare_versions(&other.name, &one.name));
            for version in &mut versions {
                version.is_highlighted &= field.can_be_highlighted();
            }

            let Sample { since, weekdays, .. } = sample;
            let is_per_day = tally.are_days_known();
            Self { since, weekdays, attribution, is_per_day, versions, overflow_days: tally.overflow_days }
        };
        Ok(fields.iter().zip(tallies).map(table).collect())
    }

    /// Returns the first day that can be compared, if a counter or its denominator was a gauge during the period. Its
    /// days as a gauge are too low, which would be blamed on the next release.
    pub(crate) async fn late_start(query: &Query<'_>, field: &Field) -> sqlx::Result<Option<Day>> {
        let first = first_comparable_day(query, field).await?;
        Ok((first > query.url.period.first_day(query.timeline.last).max(Day::EPOCH)).then_some(first))
    }
}

impl Averages {
    /// Returns after ÷ before, such as 2.5 for +150%. It is infinite if the value was 0 before.
    pub(crate) fn factor(self) -> Option<f64> {
        (self.before >= 0.0).then(|| (self.after / self.before).max(0.0))
    }
}

/// The days sampled for a table.
struct Sample {
    /// The days, oldest first. They start up to two weeks before `since`, so that the first reports can be paired.
    days: Vec<KnownDay>,
    /// The first sampled day in the period on which the filter can be evaluated.
    since: Day,
    weekdays: usize,
}

impl Sample {
    /// Returns `None` if no day of the period is known.
    async fn choose(query: &Query<'_>, field: &Field) -> sqlx::Result<Option<Self>> {
        let last = query.timeline.last;
        let mut known = query.days_of(&field.path).await?;
        if let Some(denominator) = query.catalogue.denominator(field) {
            known.intersect(&query.days_of(&denominator.path).await?);
        }
        let earliest = first_comparable_day(query, field).await?;

        let mut period = known.among(earliest.max(query.url.period.first_day(last))..=last);
        period.retain(|day| query.filter_days.get(day.day()).is_some());

        let weekdays = affordable_weekdays(period.len() as u64, query.timeline.installations(last));
        let chosen = busiest_days(query, weekdays);
        let is_chosen = |day: &KnownDay| chosen.iter().any(|chosen| (*chosen - day.day()) % WEEK == 0);

        let Some(since) = period.into_iter().find(is_chosen).map(KnownDay::day) else { return Ok(None) };
        let days = known.among(earliest.max(since - 2 * WEEK)..=last).into_iter().filter(is_chosen).collect();
        Ok(Some(Self { days, since, weekdays }))
    }
}

/// Filtering on the values would bias the sample, say towards days with crashes, and `_gone` covers only one day.
fn is_distorted_by_filter(query: &Query<'_>, field: &Field) -> bool {
    let selection = &query.url.selection;
    let is_filtered_by = |counted: &Field| {
        let paths = selection.conditions().iter().flat_map(Condition::fields);
        let mut fields = paths.filter_map(|path| counted_field(query.catalogue, path));
        fields.any(|filtered| filtered.reported_path() == counted.reported_path())
            || (counted.is_size && selection.has(LARGEST))
    };

    let is_by_value = is_filtered_by(field) || query.catalogue.denominator(field).is_some_and(is_filtered_by);
    is_by_value || selection.has_week() || selection.has(GONE)
}

/// Returns the first day on which a counter and its denominator have all their values.
async fn first_comparable_day(query: &Query<'_>, field: &Field) -> sqlx::Result<Day> {
    let mut first = Day::EPOCH;
    if field.is_counter() {
        for counter in [field].into_iter().chain(query.catalogue.denominator(field)) {
            first = first.max(query.first_day_as_counter(counter).await?);
        }
    }
    Ok(first)
}

/// Tallies the sampled days for each field. A day can take many megabytes, so it is dropped once no later day can be
/// paired with it.
async fn add_up(
    query: &Query<'_>,
    fields: &[&Field],
    sample: &Sample,
    attribution: Attribution,
) -> sqlx::Result<Vec<Tally>> {
    let mut reader = Reader::new(query, attribution);
    let mut tallies: Vec<_> = fields.iter().map(|_| Tally::default()).collect();
    let mut recent = BTreeMap::<Day, Vec<Reports<'_>>>::new();

    for &known in &sample.days {
        let day = known.day();
        let by_field = read_reports(query, fields, &reader.read(known).await?).await?;
        let segment = if day >= sample.since { query.segment(day, &[]).await? } else { None };

        for (index, (tally, reports)) in tallies.iter_mut().zip(&by_field).enumerate() {
            tally.record_versions_with_field(reports);
            if let Some(selected) = segment.as_ref().and_then(|segment| segment.members()) {
                let earlier = [day - WEEK, day - 2 * WEEK].into_iter().filter_map(|day| recent.get(&day));
                tally.add_day(reports, earlier.map(|by_field| &by_field[index]), selected);
            }
        }

        if attribution == Attribution::Unchanged {
            recent.insert(day, by_field);
            recent.retain(|earlier, _| *earlier > day - 2 * WEEK);
        }
    }
    Ok(tallies)
}

/// Loads a day's reports for each field. Each counter is loaded once, even if it is the denominator of all others.
async fn read_reports<'a>(
    query: &Query<'a>,
    fields: &[&'a Field],
    day: &AttributedDay,
) -> sqlx::Result<Vec<Reports<'a>>> {
    let catalogue: &'a _ = query.catalogue;
    let denominators: Vec<_> = fields.iter().map(|field| catalogue.denominator(field)).collect();

    let mut values = BTreeMap::new();
    for field in fields.iter().chain(denominators.iter().flatten()) {
        if !values.contains_key(&field.path) {
            values.insert(&field.path, Arc::new(FieldValues::read(query, field, day).await?));
        }
    }

    let values_of = |field: &Field| Arc::clone(&values[&field.path]);
    let reports = |(field, denominator): (&&Field, &Option<&Field>)| {
        Reports::new(day, values_of(field), denominator.map(values_of))
    };
    Ok(fields.iter().zip(&denominators).map(reports).collect())
}

/// Returns how many days of each week can be read in a period with this many days.
fn affordable_weekdays(days: u64, installations: u64) -> usize {
    let week = WEEK.unsigned_abs();
    (week * MAX_INSTALLATION_DAYS / (days * installations).max(1)).clamp(1, week) as usize
}

/// Returns the days of the last week with the most reports. A product can be idle at weekends, or report only on Mondays.
fn busiest_days(query: &Query<'_>, count: usize) -> Vec<Day> {
    let reported = |day| query.timeline.totals_of(day).iter().filter_map(|count| count.installations).sum::<i64>();

    let week = week_until(query.timeline.last);
    let mut days: Vec<_> = week.start().through(*week.end()).collect();
    days.sort_by_key(|day| Reverse((reported(*day), *day)));
    days.truncate(count);
    days
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_fleets_are_sampled_on_fewer_weekdays() {
        assert_eq!(affordable_weekdays(85, 100_000), 7);
        assert_eq!(affordable_weekdays(85, 300_000), 2);
        assert_eq!(affordable_weekdays(85, 1_000_000), 1);
        assert_eq!(affordable_weekdays(85, 50_000_000), 1);
    }
}
