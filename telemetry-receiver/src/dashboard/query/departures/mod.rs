//! Finds who leaves more often than comparable installations.
//!
//! An installation has *left* if it has been silent for over two weeks. It left on the day of its last report, with that
//! day's values. Comparing leavers with those who stayed would mislead in three ways: newcomers and small installations
//! always leave more often, and those who stayed have had time to upgrade. So each leaver is compared with its *peers*:
//! the installations that reported on the same day, and have about its age and size.
//!
//! [`reports`] finds the leavers and their peers, [`comparison`] has the statistics, and [`search`] tries each group.

pub(crate) mod cache;
mod comparison;
mod reports;
mod search;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use croaring::Bitmap;

use self::comparison::{Comparison, Tally};
use self::reports::{ReportDay, Reports};
use super::Query;
use super::segment::Segment;
use super::segment::derived::size_field;
use super::timeline::{Counted, Timeline};
use super::weekdays::Weekdays;
use crate::dashboard::audience::Audience;
use crate::filter::{GONE, LARGEST, NEWCOMERS, Selection};
use crate::values::day::{Day, WEEK};

/// An installation has left once it has been silent for longer than this. A week would include holidays and outages.
const SILENT_DAYS: i64 = 2 * WEEK;

/// With fewer departures than this, a search could find only the most extreme groups.
pub(crate) const MIN_FOR_SEARCH: u64 = 50;

/// The days for which the share of leavers is given.
const SHARE_DAYS: i64 = 4 * WEEK;

pub(crate) struct Departures {
    /// The days on which a last report counts. `None` if none of them has a report that counts and can be filtered.
    pub(crate) days: Option<RangeInclusive<Day>>,
    /// Whether the days begin later because earlier ones have expired.
    pub(crate) has_expired_days: bool,
    /// Whether the fleet has days that count, but the filter's values are unknown on all of them.
    pub(crate) is_filter_too_new: bool,
    /// Whether the counts with a filter, or of a group, are scaled up from some days of each week.
    pub(crate) is_sampled: bool,
    /// The departures of each week, oldest first.
    pub(crate) weeks: Vec<Week>,
    /// The page's selection, which without a filter has no other peers.
    pub(crate) selection: Group,
    /// The groups that leave more often, with the most additional departures first. Empty with a filter.
    pub(crate) groups: Vec<Group>,
}

pub(crate) struct Week {
    /// The week's days. Only the first week can have fewer than seven.
    pub(crate) days: RangeInclusive<Day>,
    pub(crate) left: u64,
}

/// The installations that one filter selects on each day.
pub(crate) struct Group {
    pub(crate) filter: Selection,
    pub(crate) left: u64,
    /// How many times as often they left as their other peers. It is infinite if none of those left.
    pub(crate) factor: Option<f64>,
    /// How many the filter selects on the last day.
    pub(crate) active: Option<u64>,
    /// The days that their reports cover.
    days: f64,
}

/// The installations that a filter selects on each sampled day. It selects none on a day that is unknown for it.
struct Members<'r>(Vec<(&'r ReportDay, Bitmap)>);

impl Departures {
    /// Returns whether a page has departures. Like "Gone", they need a day to compare with.
    pub(crate) fn are_shown(query: &Query<'_>) -> bool {
        Self::why_not_shown(query).is_none()
    }

    pub(crate) fn why_not_shown(query: &Query<'_>) -> Option<&'static str> {
        let selection = &query.url.selection;
        if query.audience == Audience::Public {
            Some("a public dashboard has none")
        } else if selection.has(GONE) || selection.is_by_history() {
            Some("this filter depends on whether an installation is still active")
        } else if query.timeline.counted == Counted::Reports {
            Some("the reports have no persistent identifier")
        } else if query.history_start.is_none() {
            Some("too few days of reports are stored")
        } else {
            None
        }
    }

    /// Returns whether the filter goes by age or size. Peers share both, so it has no other peers to be compared with.
    pub(crate) fn selects_whole_peers(query: &Query<'_>) -> bool {
        let size = size_field(query.catalogue).map(|field| field.path.as_str());
        [NEWCOMERS, LARGEST].into_iter().chain(size).any(|field| query.url.selection.has(field))
    }

    /// Returns the share of the selected installations that leaves in four weeks, or `None` if none reported.
    pub(crate) fn share_in_four_weeks(&self) -> Option<f64> {
        let Group { left, days, .. } = self.selection;
        (days > 0.0).then(|| 1.0 - (-SHARE_DAYS as f64 * left as f64 / days).exp())
    }

    fn needs_search(query: &Query<'_>) -> bool {
        !query.url.is_filtered() && !counted_days(query).is_empty()
    }

    async fn read(query: &Query<'_>) -> sqlx::Result<Self> {
        let period = query.days.among(query.url.period.first_day(query.timeline.last)..=query.timeline.last);
        Self::read_sample(query, &Weekdays::affordable(query, period.len())).await
    }

    async fn read_sample(query: &Query<'_>, sample: &Weekdays) -> sqlx::Result<Self> {
        // The peers don't depend on the filter, so that a group's page has the figures of the search.
        let all_days = counted_days(query);
        let reports = Reports::read(query, all_days.clone(), sample).await?;

        let mut groups = Vec::new();
        let (selection, left_by_day) = if query.url.is_filtered() {
            let members = Members::read(query, &reports).await?;
            let scale = reports.scale();
            let left_by_day = members.tallies().map(|(day, tally)| (day, scale.left * tally.left as f64));
            (Group::read(query, &reports, &members).await?, left_by_day.collect())
        } else {
            let fleet = Group::of_fleet(query, &reports);
            if fleet.left >= MIN_FOR_SEARCH {
                groups = search::find(query, &reports).await?;
            }
            (fleet, reports.totals.iter().map(|(day, tally)| (*day, tally.left as f64)).collect())
        };

        let with_reports: Vec<_> =
            reports.totals.iter().filter(|(_, tally)| tally.days > 0).map(|(day, _)| day).collect();
        let is_known = |day: &Day| query.filter_days.are_known(*day..=*day);
        let first = if with_reports.iter().copied().any(is_known) {
            all_days.start().through(*all_days.end()).find(is_known)
        } else {
            None
        };
        let days = first.map(|first| first..=*all_days.end());
        Ok(Self {
            weeks: days.as_ref().map(|days| weeks(days, &left_by_day)).unwrap_or_default(),
            is_filter_too_new: days.is_none() && !with_reports.is_empty(),
            days,
            has_expired_days: *all_days.start() > earliest_day(query),
            is_sampled: sample.count() < WEEK as usize,
            selection,
            groups,
        })
    }
}

impl Group {
    /// Returns how many of them would have left at the rate of their other peers.
    pub(crate) fn expected(&self) -> Option<f64> {
        Some(self.left as f64 / self.factor?)
    }

    /// Loads the figures of the query's filter, which selects these `members`.
    async fn read(query: &Query<'_>, reports: &Reports, members: &Members<'_>) -> sqlx::Result<Self> {
        let sum: Tally = members.tallies().map(|(_, tally)| tally).sum();
        let scale = reports.scale();

        Ok(Self {
            filter: query.url.selection.clone(),
            left: (scale.left * sum.left as f64).round() as u64,
            factor: if Departures::selects_whole_peers(query) { None } else { members.compare(&[]).factor() },
            active: query.segment(query.timeline.last, &[]).await?.as_ref().map(Segment::size),
            days: scale.days * sum.days as f64,
        })
    }

    fn of_fleet(query: &Query<'_>, reports: &Reports) -> Self {
        let Tally { left, days } = reports.totals.values().copied().sum();
        let active = Some(query.timeline.installations(query.timeline.last));
        Self { filter: Selection::default(), left, factor: None, active, days: days as f64 }
    }
}

impl<'r> Members<'r> {
    async fn read(query: &Query<'_>, reports: &'r Reports) -> sqlx::Result<Self> {
        let mut days = Vec::new();
        for day in &reports.days {
            let segment = query.segment(day.day.day(), &[]).await?;
            let members = segment.as_ref().and_then(Segment::members).map(|members| members.installations.clone());
            days.push((day, members.unwrap_or_default()));
        }
        Ok(Self(days))
    }

    /// Returns the sums of each day.
    fn tallies(&self) -> impl Iterator<Item = (Day, Tally)> {
        self.0.iter().map(|(day, members)| (day.day.day(), day.tally(&[members]).into_iter().flatten().sum()))
    }

    /// Compares the members with those of their other peers that agree with them in each of the `clearer` groups.
    fn compare(&self, clearer: &[Self]) -> Comparison {
        let mut comparison = Comparison::default();
        for (index, (day, members)) in self.0.iter().enumerate() {
            let clearer: Vec<_> = clearer.iter().map(|group| &group.0[index].1).collect();

            let (of_members, of_all) = day.tally_beside(members, &clearer);
            for (members, peers) in of_members.into_iter().zip(of_all) {
                comparison.add(members, peers);
            }
        }
        comparison
    }
}

/// Returns the days on which a last report counts, whatever the filter. The range is empty if it is too early to tell.
fn counted_days(query: &Query<'_>) -> RangeInclusive<Day> {
    let last = query.timeline.last;

    // A day needs the week before it, in which a weekly reporter's previous report lies.
    let first_known = query.days.latest_run().first().map_or(last, |first| first.day());
    let is_after_expired = !query.days.are_known(Day::EPOCH..=first_known);
    let first = if is_after_expired { earliest_day(query).max(first_known + WEEK) } else { earliest_day(query) };

    // Nobody can be heard during an outage, so its days are no silence.
    let silent_days = query.timeline.first.through(last).rev().filter(|day| !is_in_outage(&query.timeline, *day));
    let mut counted = silent_days.skip(SILENT_DAYS as usize + 1);
    first..=counted.next().unwrap_or(first - 1)
}

/// Returns whether a day is one of at least seven without any report. A shorter gap costs a weekly reporter only one
/// report, and is normal for a fleet that reports on one weekday.
fn is_in_outage(timeline: &Timeline, day: Day) -> bool {
    let is_silent_week = |first: Day| first.through(first + WEEK - 1).all(|day| !timeline.has_reports(day));
    (day - WEEK + 1).through(day).any(is_silent_week)
}

/// Returns the first day that counts if none has expired. Those who are "Gone" may have left a week before the period.
fn earliest_day(query: &Query<'_>) -> Day {
    (query.url.period.first_day(query.timeline.last) - WEEK).max(query.timeline.first + WEEK)
}

/// Sums the departures of each week. The last week ends with the last of these days.
fn weeks(days: &RangeInclusive<Day>, left_by_day: &BTreeMap<Day, f64>) -> Vec<Week> {
    let week_until = |last: Day| {
        let days = (last - WEEK + 1).max(*days.start())..=last;
        Week { left: left_by_day.range(days.clone()).map(|(_, left)| left).sum::<f64>().round() as u64, days }
    };

    let mut weeks: Vec<_> = days.start().through(*days.end()).rev().step_by(WEEK as usize).map(week_until).collect();
    weeks.reverse();
    weeks
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;

    use super::*;
    use crate::dashboard::url_parameters::DEFAULT_PERIOD;
    use crate::store::rollup;
    use crate::store::tests::support::{TestStore, catalogue, day, report_with};

    #[tokio::test]
    async fn sample_keeps_the_fleet_exact_and_scales_a_filter() {
        let fields = json!([{ "path": "mail", "type": "flag" }]);
        let store = TestStore::with_fields(&fields).await;

        // One of 20 installations leaves on each of 14 days. The first three have no mail.
        let mut reports = Vec::new();
        for number in 1..=20 {
            let last = if number <= 14 { i64::from(number) - 430 } else { -401 };
            let values = json!({ "version": "1.0.0", "mail": number > 3 });
            reports.extend((-440..=last).map(|day_no| report_with(number, day_no, &values)));
        }
        store.add(reports).await;
        rollup::run(&store, day(-400)).await.unwrap();

        let catalogue = Arc::new(catalogue(&fields));
        let query = Query::open_in_background(&store, &catalogue, DEFAULT_PERIOD).await.unwrap().unwrap();
        let one_weekday = Weekdays::affordable(&query, 100_000_000);
        let weeks = |departures: &Departures| departures.weeks.iter().map(|week| week.left).collect::<Vec<_>>();

        let fleet = Departures::read_sample(&query, &one_weekday).await.unwrap();
        assert!(fleet.is_sampled);
        assert_eq!(fleet.selection.left, 14);
        assert_eq!(weeks(&fleet), [0, 7, 7]);

        // The first and the eighth installation left on that weekday, so each stands for seven.
        let filtered = query.with_filter(Selection::read([("mail", "false")], &catalogue).unwrap()).await.unwrap();
        let without_mail = Departures::read_sample(&filtered, &one_weekday).await.unwrap();
        assert_eq!(without_mail.selection.left, 7);
        assert_eq!(weeks(&without_mail), [0, 7, 0]);
    }
}
