//! Breaks down the change in the installation count between the start of the period and the last day.
//!
//! Only these two days are compared, so an installation that came and went in between is in none of the figures. Each
//! installation that is selected on just one of the days is in exactly one figure, so the figures add up to the growth.

use croaring::Bitmap;

use crate::dashboard::audience::Share;
use crate::dashboard::query::Query;
use crate::dashboard::query::segment::Segment;
use crate::dashboard::query::segment::comparison::Comparison;
use crate::filter::Condition;
use crate::store::sets::{ACTIVE, Sets, persistent};
use crate::values::day::Day;

/// The gains and losses among the selected installations between the start of the period and the last day.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Churn {
    /// Active on the last day, and first active after the start.
    pub(crate) new: u64,
    /// Active on the last day, after being inactive at the start.
    pub(crate) returned: u64,
    /// Active at the start, but not on the last day.
    pub(crate) gone: u64,
    /// Active on both days, with values that didn't match the filter at the start.
    pub(crate) now_matching: u64,
    /// Active on both days, but didn't report a filtered field at the start. The actual value may be unchanged.
    pub(crate) now_reporting: u64,
    /// Active on both days, but matched the filter only at the start.
    pub(crate) no_longer_matching: u64,
    /// Installations without a persistent identifier at the start, which can't be matched to those of the last day.
    pub(crate) unidentified_at_start: u64,
}

impl Churn {
    /// Compares `selected`, the last day's segment, with the start. Returns `None` if any day since `start` is unknown,
    /// because new installations then can't be distinguished from returning ones.
    pub(in crate::dashboard::query) async fn read(
        query: &Query<'_>,
        start: Day,
        selected: &Segment,
    ) -> sqlx::Result<Option<Self>> {
        if !query.days.is_in_latest_run(start) {
            return Ok(None);
        }
        let Some(at_start) = query.segment(start, &[]).await? else { return Ok(None) };
        let Some((before, now)) = at_start.members().zip(selected.members()) else { return Ok(None) };

        let joined = persistent(&now.installations) - &before.installations;
        let left = persistent(&before.installations) - &now.installations;
        let arrived = &joined - &*before.sets.installations(ACTIVE);
        let gone = &left - &*now.sets.installations(ACTIVE);
        let new = arrived.and_cardinality(&query.newcomers_after(start).await?);

        let continuing = &joined - &arrived;
        let changed = with_all_fields(&before.sets, query.url.selection.conditions(), continuing.clone());

        Ok(Some(Self {
            new,
            returned: arrived.cardinality() - new,
            gone: gone.cardinality(),
            now_matching: changed.cardinality(),
            now_reporting: continuing.cardinality() - changed.cardinality(),
            no_longer_matching: left.cardinality() - gone.cardinality(),
            unidentified_at_start: at_start.unidentified(),
        }))
    }
}

/// The share of installations that are new in this period, among those with a persistent identifier.
#[derive(Clone, Copy)]
pub(crate) struct Newcomers {
    pub(crate) selected: Share,
    pub(crate) all: Share,
}

impl Newcomers {
    pub(crate) async fn read(query: &Query<'_>, comparison: &Comparison) -> sqlx::Result<Option<Self>> {
        let Some(start) = query.history_start else { return Ok(None) };
        let newcomers = query.newcomers_after(start).await?;

        let share = |segment: &Segment| {
            Some(Share {
                count: segment.members()?.installations.and_cardinality(&newcomers),
                of: segment.persistent(),
            })
        };
        let shares = share(&comparison.selected).zip(share(&comparison.all));
        Ok(shares.map(|(selected, all)| Self { selected, all }))
    }
}

/// Keeps the installations that report every field used by the conditions.
fn with_all_fields(sets: &Sets, conditions: &[Condition], mut installations: Bitmap) -> Bitmap {
    for field in conditions.iter().flat_map(Condition::fields) {
        installations &= &*sets.installations(field);
    }
    installations
}
