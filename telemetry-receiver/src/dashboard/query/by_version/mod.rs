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
//! An upgrade can skip versions and bring their effects along, so [`turning_points`] chooses which pairs a version uses.
//!
//! # Without upgrading
//!
//! An outage on day 15 would give the same +200%. So a *control group* is paired over the same two days: the
//! installations that stayed on another version. For each pair of days, it gets the same total weight as the upgrades.
//! If 80% of the upgrades were compared during an outage, then so is 80% of the control group.
//!
//! Both groups leave out [`outliers`], and [`highlight`] decides whether their difference is the version's effect.
//! [`groups`] then searches for the installations that it hurt most.
//!
//! # Gauges
//!
//! A gauge is a measurement, not a count since the previous report. Each report therefore stands for one day, and a report
//! without the field is left out instead of being 0.
//!
//! # Rates
//!
//! A version's rate divides the plain sums of all of its reports, like the page's headline, so large customers weigh
//! more. Its changes must not move when traffic shifts between customers, so each pair is first
//! [scaled](pairs::Pair::scaled) to a common denominator, which [is limited](WeightLimit) for the largest ones.
//!
//! # Large fleets
//!
//! Only some days of each week are read, and always the same ones. The earlier report of a pair is then on a day that
//! has been read already, and every upgrade still falls between two such days.

mod attribution;
mod cache;
mod census;
mod control;
mod groups;
mod highlight;
mod outliers;
mod pairing;
mod pairs;
mod recoveries;
mod reports;
mod sample;
mod tally;
mod turning_points;
mod upgrades;

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use self::attribution::Reader;
pub(crate) use self::cache::{ByVersionCache, RETRY_DELAY, Source, Tables};
use self::census::Census;
pub(crate) use self::groups::Group;
use self::groups::scores::ScoresByVersion;
pub(crate) use self::highlight::HIGHLIGHT_FACTOR;
use self::pairing::{PairedDays, Pairing, select};
use self::pairs::WeightLimit;
use self::reports::ReportDay;
use self::sample::Sample;
use self::tally::{TalliedDay, Tally};
use super::counters::measure::Measure;
use super::versions::version_path;
use crate::catalogue::field::Field;
use crate::dashboard::audience::Share;
use crate::dashboard::query::Query;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::filter::{Condition, GONE, LARGEST, counted_field};
use crate::values::day::{Day, WEEK};

/// The minimum number of installations for a row. [`Averages`] need this many with a value above 0.
pub(crate) const MIN_INSTALLATIONS: u64 = 10;

/// The minimum number of paired reports with a value above 0 for [`Averages`].
pub(crate) const MIN_COMPARED_REPORTS: u64 = 50;

pub(crate) struct ByVersion {
    /// The first day of the period that was read.
    pub(crate) since: Day,
    /// How many days of each week were read. It is 7 unless the fleet is large.
    pub(crate) weekdays: usize,
    pub(crate) attribution: Attribution,
    /// Whether a counter's average is per day. It is per reporting day if reports are rare, or have no identifier.
    pub(crate) is_per_day: bool,
    /// The counter by which a rate is divided.
    pub(crate) denominator: Option<Field>,
    /// The table's rows, newest version first.
    pub(crate) versions: Vec<Version>,
    /// The days on which an [overflow](crate::store::sets::integer_overflows) is left out.
    pub(crate) overflow_days: BTreeSet<Day>,
    /// The installations that each version hurt most, by its sort key. Filtered tables have no groups.
    groups: BTreeMap<String, Group>,
}

/// How reports are attributed to versions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Attribution {
    /// A report is attributed to its version only if the previous report had the same one.
    Unchanged,
    /// Every report is attributed to the version that it states.
    Named,
}

/// The reason why a filter would distort a table.
#[derive(Clone, Copy)]
pub(crate) enum Distortion {
    /// It selects by the field or its denominator, which would favour the days with crashes, say.
    OwnValues,
    /// It selects by any counter's week, which has the same effect.
    RecentEvents,
    /// It is `_gone`, whose page covers only one day.
    OneDay,
}

/// A table row: one version, or all of its development builds.
#[derive(Clone)]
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
    /// The version that fixed the highlight.
    pub(crate) fix: Option<Fix>,
    /// The average per installation and day, excluding outliers.
    pub(crate) average: f64,
    /// The rate of all reports, or `None` if their denominator is 0. For a field that isn't a rate, it equals `average`.
    pub(crate) rate: Option<f64>,
    pub(crate) rate_without_outliers: Option<f64>,
    /// The share of reporting days with a value above 0.
    pub(crate) days_with_any: Share,
    /// The sum of all reports.
    pub(crate) total: f64,
    pub(crate) installations: u64,
    /// Identifies the row in other tables. Unlike `name`, it doesn't depend on the filter.
    sort_key: String,
    first_report: Day,
}

/// The row of a version that fixed another's highlight.
#[derive(Clone)]
pub(crate) struct Fix {
    pub(crate) filter: RowFilter,
    sort_key: String,
}

/// The averages per installation per day, or the rates, for the earlier and the later of paired reports.
#[derive(Clone, Copy, Default)]
pub(crate) struct Averages {
    pub(crate) before: f64,
    pub(crate) after: f64,
    /// `false` for a rate none of whose pairs has a denominator in both reports. Only its factor has a meaning then.
    pub(crate) has_figures: bool,
}

/// The installations that a table covers.
#[derive(Clone, Copy)]
enum Side {
    /// Those that the page's filter selects.
    Selected,
    /// All others. Unlike an inverted filter, this includes those that lack the filter's field.
    Others,
}

impl ByVersion {
    /// Returns whether the overview shows highlights. They require an unfiltered page, and two reports a week apart.
    pub(crate) fn has_highlights(query: &Query<'_>) -> bool {
        !query.url.is_filtered() && query.timeline.last - query.timeline.first >= WEEK
    }

    /// Returns this table's row for a version from another table.
    pub(crate) fn row_like(&self, other: &Version) -> Option<&Version> {
        self.versions.iter().find(|version| version.sort_key == other.sort_key)
    }

    pub(crate) fn group_of(&self, version: &Version) -> Option<&Group> {
        self.groups.get(&version.sort_key)
    }

    /// Returns the highlighted row that stands for a version on the overview: its own, or that of its group, with the
    /// group. The version may be from another table.
    pub(crate) fn highlight(&self, version: &Version) -> Option<(&Version, Option<&Group>)> {
        let own = self.row_like(version).filter(|row| row.is_highlighted);

        // If the others got worse too, naming only the group would make them look unharmed.
        let hurts_all = |group: &Group| own.is_some() && group.others.is_highlighted;
        match self.group_of(version) {
            Some(group) if !hurts_all(group) => Some((&group.members, Some(group))),
            _ => Some((own?, None)),
        }
    }

    /// Computes the tables of these `counters` of a measure. Returns none without a known day, or if the filter would
    /// distort the result.
    async fn read(query: &Query<'_>, measure: &Measure, counters: &[&Field]) -> sqlx::Result<Vec<Self>> {
        let (tables, scores) = Self::read_without_groups(query, Side::Selected, measure, counters).await?;
        let groups = groups::find(query, measure, counters, &tables, scores).await?;
        Ok(tables.into_iter().zip(groups).map(|(table, groups)| Self { groups, ..table }).collect())
    }

    /// Returns each counter's table, and the scores from which its groups can be found.
    async fn read_without_groups(
        query: &Query<'_>,
        side: Side,
        measure: &Measure,
        counters: &[&Field],
    ) -> sqlx::Result<(Vec<Self>, Vec<ScoresByVersion>)> {
        let (mut tables, scores) = Self::compare(query, side, measure, counters).await?;
        recoveries::remove_highlights(query, side, measure, counters, &mut tables).await?;
        Ok((tables, scores))
    }

    /// Computes each counter's table by itself.
    async fn compare(
        query: &Query<'_>,
        side: Side,
        measure: &Measure,
        counters: &[&Field],
    ) -> sqlx::Result<(Vec<Self>, Vec<ScoresByVersion>)> {
        if counters.is_empty() || Distortion::find(query, measure).is_some() {
            return Ok(Default::default());
        }
        let Some(sample) = Sample::choose(query, measure) else { return Ok(Default::default()) };

        let first_days = query.snapshot.first_days(version_path(query)).await?;

        let mut tables = Vec::new();
        let mut scores = Vec::new();
        let mut attribution = Attribution::Unchanged;
        for counters in counters.chunks(sample.counters_at_once) {
            let (mut census, mut tallies) = add_up(query, side, measure, counters, &sample, attribution).await?;
            if attribution == Attribution::Unchanged && !census.are_most_reports_attributed() {
                attribution = Attribution::Named;
                (census, tallies) = add_up(query, side, measure, counters, &sample, attribution).await?;
            }

            let listed = census.listed(version_path(query), &first_days);
            for (counter, tally) in counters.iter().zip(tallies) {
                tables.push(Self {
                    since: sample.since,
                    weekdays: sample.weekdays,
                    attribution,
                    is_per_day: census.are_days_known(),
                    denominator: measure.denominator(counter).cloned(),
                    versions: tally.versions(&listed),
                    overflow_days: census.overflow_days.clone(),
                    groups: BTreeMap::new(),
                });
                scores.push(tally.into_scores());
            }
        }
        Ok((tables, scores))
    }
}

impl Averages {
    /// Returns after ÷ before, such as 2.5 for +150%. It is infinite if the value was 0 before.
    pub(crate) fn factor(self) -> Option<f64> {
        (self.before >= 0.0).then(|| (self.after / self.before).max(0.0))
    }
}

impl Distortion {
    /// Returns `None` if the page's filter allows a table of this measure.
    pub(crate) fn find(query: &Query<'_>, measure: &Measure) -> Option<Self> {
        let selection = query.url.selection.flattened(query.catalogue);
        let is_filtered_by = |counted: &Field| {
            let paths = selection.conditions().iter().flat_map(Condition::fields);
            let mut fields = paths.filter_map(|path| counted_field(query.catalogue, path));
            fields.any(|filtered| filtered.reported_path() == counted.reported_path())
                || (counted.is_size && selection.has(LARGEST))
        };

        if selection.has(GONE) {
            Some(Self::OneDay)
        } else if is_filtered_by(&measure.counter) || measure.denominator(&measure.counter).is_some_and(is_filtered_by)
        {
            Some(Self::OwnValues)
        } else if selection.has_week() {
            Some(Self::RecentEvents)
        } else {
            None
        }
    }
}

/// Tallies the sampled days for each counter. A day can take many megabytes, so it is dropped once no later day can be
/// paired with it.
async fn add_up<'c>(
    query: &Query<'_>,
    side: Side,
    measure: &Measure,
    counters: &[&'c Field],
    sample: &Sample,
    attribution: Attribution,
) -> sqlx::Result<(Census, Vec<Tally<'c>>)> {
    let reader = Reader::new(query, attribution);
    let mut census = Census::default();
    let mut tallies: Vec<_> = counters.iter().map(|counter| Tally::new(query, measure, counter)).collect();
    let mut recent = BTreeMap::<Day, ReportDay>::new();

    for &known in &sample.days {
        let day = known.day();
        let reports = ReportDay::read(query, measure, counters, reader.read(known).await?).await?;
        census.record_versions_with_field(measure, &reports.rows);

        let segment = if day >= sample.since { query.segment(day, &[]).await? } else { None };
        if let Some(members) = segment.as_ref().and_then(|segment| segment.members()) {
            let selected = match side {
                Side::Selected => members,
                Side::Others => &members.others(),
            };
            let earlier: Vec<_> = [day - WEEK, day - 2 * WEEK].iter().filter_map(|day| recent.get(day)).collect();
            census.add_day(&reports.rows, selected);
            add_day(&mut tallies, &census, &reports, &earlier, &selected.installations);
        }

        if attribution == Attribution::Unchanged {
            recent.insert(day, reports);
            recent.retain(|earlier, _| *earlier > day - 2 * WEEK);
        }
    }
    Ok((census, tallies))
}

/// Adds the `selected` installations' reports to each counter's tally. `earlier` lists the days to pair them with, in
/// order of preference.
fn add_day(tallies: &mut [Tally<'_>], census: &Census, day: &ReportDay, earlier: &[&ReportDay], selected: &Bitmap) {
    let selected = select(&day.rows, selected);
    let limit = WeightLimit::new(day.denominators(&selected));
    let pair_with = |earlier: &&ReportDay| Pairing::new(&earlier.rows, &day.rows, &selected, &census.with_field);
    let pairings: Vec<_> = earlier.iter().map(pair_with).collect();

    for (index, (tally, reports)) in tallies.iter_mut().zip(&day.by_counter).enumerate() {
        let earlier_reports = earlier.iter().map(|earlier| &earlier.by_counter[index]);
        let paired = pairings.iter().zip(earlier_reports);
        let paired: Vec<_> =
            paired.map(|(pairing, earlier)| PairedDays { pairing, earlier, later: reports, limit }).collect();
        tally.add_day(&TalliedDay { reports, selected: &selected, earlier: &paired });
    }
}
