//! The two segments of installations that a page puts side by side.

use super::Segment;
use crate::dashboard::error::PageError;
use crate::dashboard::query::Query;
use crate::filter::{WeekFilter, counter_of_week, path_of_sets};
use crate::store::sets::{Sets, is_special};
use crate::values::day::{Day, WEEK};

pub(crate) struct Comparison {
    /// The selected installations on the last day.
    pub(crate) selected: Segment,
    /// All installations on the last day.
    pub(crate) all: Segment,
    pub(crate) baseline: Baseline,
}

/// What the selected installations are compared with.
pub(crate) enum Baseline {
    /// The same selection at the start of the period.
    Start(Day, Segment),
    /// All installations of the last day.
    All,
    /// Without a filter, there is nothing to compare in the first two weeks.
    Nothing,
}

impl Comparison {
    /// Reads both segments with their values of these fields.
    pub(crate) async fn read(query: &Query<'_>, fields: &[String]) -> Result<Self, PageError> {
        let fields: Vec<_> = fields.iter().map(String::as_str).collect();
        let Some(selected) = query.segment(query.timeline.last, &fields).await? else {
            return Err(why_unknown(query).await?);
        };

        let is_filtered = query.url.is_filtered();
        let baseline = match query.past() {
            Some(start) if !is_filtered || query.url.compares_with_start => {
                read_start(query, start, &fields, &selected).await?
            }
            _ if is_filtered => Baseline::All,
            _ => Baseline::Nothing,
        };

        let all = if is_filtered { selected.all() } else { selected.clone() };
        Ok(Self { selected, all, baseline })
    }

    /// Returns the installations of the baseline.
    pub(crate) fn other(&self) -> Option<&Segment> {
        match &self.baseline {
            Baseline::Start(_, segment) => Some(segment),
            Baseline::All => Some(&self.all),
            Baseline::Nothing => None,
        }
    }

    /// Returns whether the baseline is the start of the period rather than all installations.
    pub(crate) fn is_over_time(&self) -> bool {
        matches!(self.baseline, Baseline::Start(..))
    }

    /// Returns whether any installation can be followed across days. If not, there is no churn and there are no cohorts.
    pub(crate) fn has_persistent_identifiers(&self) -> bool {
        self.all.persistent() > 0
    }

    /// Adds derived sets to both `selected` and `all`.
    pub(in crate::dashboard::query) fn add_to_last_day(&mut self, sets: Sets) {
        self.selected.add_sets(sets);
        self.all = self.selected.all();
    }

    /// Returns the segments that determine a field's rows. Using all installations keeps the rows stable across filters.
    pub(in crate::dashboard::query) fn row_sources(&self) -> Vec<&Segment> {
        match &self.baseline {
            Baseline::Start(_, segment) => vec![&self.all, segment],
            Baseline::All | Baseline::Nothing => vec![&self.all],
        }
    }
}

/// Reads the selection at the start of the period, with the values that can be compared with those of `last_day`.
async fn read_start(query: &Query<'_>, start: Day, fields: &[&str], last_day: &Segment) -> sqlx::Result<Baseline> {
    let fields = comparable_fields(query, start, fields).await?;
    let Some(mut segment) = query.segment(start, &fields).await? else { return Ok(Baseline::Nothing) };

    if !segment.can_be_filtered() {
        for field in fields.iter().filter_map(|path| query.catalogue.field(path)) {
            segment.find_overlap(field, last_day);
        }
    }
    Ok(Baseline::Start(start, segment))
}

/// Explains why the filter can't be evaluated on the last day.
async fn why_unknown(query: &Query<'_>) -> sqlx::Result<PageError> {
    if query.snapshot.is_upgrading().await? {
        return Ok(PageError::UPGRADING);
    }

    for field in query.needed_sets(&[]) {
        if query.has_last_week() && query.awaits_recount(path_of_sets(&field)).await? {
            return Ok(PageError::RECOUNTING);
        }
    }

    let is_falling = |field: &String| matches!(WeekFilter::of(field), Some((WeekFilter::Falling, _)));
    let lacks_earlier_week = query.has_last_week() && query.needed_sets(&[]).iter().any(is_falling);
    Ok(if lacks_earlier_week { PageError::NO_EARLIER_WEEK } else { PageError::DELETED })
}

/// Drops the fields that are still in their [first week](crate::dashboard::query::known_days) at the start, and the
/// counters whose week then has days as a gauge, on which they are too low.
async fn comparable_fields<'f>(query: &Query<'_>, start: Day, fields: &[&'f str]) -> sqlx::Result<Vec<&'f str>> {
    let mut comparable = fields.to_vec();

    let week_before = start - WEEK;
    if query.days.get(week_before).is_some() && query.timeline.has_reports(week_before) {
        let stored = query.snapshot.fields_on(week_before).await?;
        comparable.retain(|field| is_special(field) || stored.contains(*field));
    }

    if comparable.iter().any(|field| counter_of_week(field).is_some()) {
        let mut gauges = query.snapshot.former_gauges().await?;
        gauges.retain(|_, last_day| *last_day > week_before);
        comparable.retain(|field| counter_of_week(field).is_none_or(|counter| !gauges.contains_key(counter)));
    }
    Ok(comparable)
}
