//! Finds the *group* that a version hurt, such as one platform, the users of one feature, or the small machines.
//!
//! Sums follow the largest installations, so a table misses five times the failures on a rare platform. The search
//! therefore gives each installation the same weight:
//!
//! 1. Each installation that upgraded gets a [score](scores).
//! 2. The [candidate] is the group whose mean score leads by the most standard errors. It goes by the values from before
//!    the version's first report, so that an effect of the version, such as a full queue, can't pass for its cause.
//! 3. The table, filtered by the candidate, must [confirm](is_confirmed) it. So the group's figures are those of the page
//!    that it links to. The scores include those who skipped releases, so that table also decides which version is the
//!    rise's [origin], and gets the group.

mod candidate;
pub(super) mod scores;

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use self::candidate::Search;
use self::scores::ScoresByVersion;
use super::{Averages, ByVersion, HIGHLIGHT_FACTOR, Side, Version};
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::counters::day::paths;
use crate::dashboard::query::counters::measure::Measure;
use crate::dashboard::query::known_days::KnownDay;
use crate::dashboard::query::segment::groups;
use crate::filter::Selection;
use crate::values::day::{Day, WEEK};
use crate::values::version::compare_ignoring_commit;

/// The installations that a version hurt more than its other upgraders.
pub(crate) struct Group {
    /// The filter that selects the group.
    pub(crate) filter: Selection,
    /// The version's row in the table with that filter.
    pub(crate) members: Version,
    /// Its row in the table of all other installations.
    pub(crate) others: Version,
}

/// A version's row in one of several tables.
#[derive(Clone, Copy)]
struct Place<'t> {
    table: usize,
    version: &'t Version,
}

/// Finds the groups of the unfiltered `tables` of these `counters` of a measure. Each table's are keyed by their version.
pub(super) async fn find(
    query: &Query<'_>,
    measure: &Measure,
    counters: &[&Field],
    tables: &[ByVersion],
    scores: Vec<ScoresByVersion>,
) -> sqlx::Result<Vec<BTreeMap<String, Group>>> {
    // Each filter costs a pass over all days, so the rows with the same candidate are confirmed together.
    let mut by_filter = BTreeMap::<_, (Selection, Vec<Place<'_>>)>::new();
    for (place, filter) in candidates(query, measure, tables, scores).await? {
        by_filter.entry(filter.to_string()).or_insert((filter, Vec::new())).1.push(place);
    }

    let mut confirmed = Vec::new();
    for (filter, places) in by_filter.into_values() {
        confirmed.extend(confirm(query, measure, counters, &filter, places).await?);
    }

    // Several versions can propose a group for the same origin. The oldest was closest to it, so its proposal stays.
    confirmed.sort_by(|(one, _), (other, _)| compare_ignoring_commit(&one.version.sort_key, &other.version.sort_key));

    let mut groups: Vec<_> = tables.iter().map(|_| BTreeMap::new()).collect();
    for (place, group) in confirmed {
        groups[place.table].entry(group.members.sort_key.clone()).or_insert(group);
    }
    Ok(groups)
}

/// Proposes a group for each row that has one.
async fn candidates<'t>(
    query: &Query<'_>,
    measure: &Measure,
    tables: &'t [ByVersion],
    scores: Vec<ScoresByVersion>,
) -> sqlx::Result<Vec<(Place<'t>, Selection)>> {
    // All tables of a measure have the same versions, so each version's earlier values are loaded once.
    let mut by_day = BTreeMap::<_, Vec<_>>::new();
    for (table, mut scores) in scores.into_iter().enumerate() {
        for version in &tables[table].versions {
            let scores = scores.remove(&version.sort_key).unwrap_or_default();
            if version.upgrade.is_some()
                && let Some(search) = Search::new(scores)
            {
                by_day.entry(version.first_report).or_default().push((Place { table, version }, search));
            }
        }
    }

    let mut fields = groups::fields(query.catalogue);
    fields.retain(|field| field.path != measure.counter.path);

    let mut candidates = Vec::new();
    for (first_report, mut searches) in by_day {
        let Some(day) = day_before_release(query, first_report) else { continue };
        let scored: Bitmap = searches.iter().flat_map(|(_, search)| search.installations()).collect();

        for fields in fields.chunks(query.numbers_per_query()) {
            let mut sets = query.snapshot.sets(day, &paths(fields)).await?;
            sets.retain(|_, installations| {
                *installations &= &scored;
                !installations.is_empty()
            });

            for (_, search) in &mut searches {
                for field in fields {
                    search.try_field(query.catalogue, field, &sets);
                }
            }
        }
        candidates.extend(searches.into_iter().filter_map(|(place, search)| Some((place, search.candidate()?))));
    }
    Ok(candidates)
}

/// Returns the day before a version's first report. Values carry forward, so it has everyone's last report of that week.
/// For a version that is older than the stored sets, it is the end of their first week.
fn day_before_release(query: &Query<'_>, first_report: Day) -> Option<KnownDay> {
    let known = query.days.among(Day::EPOCH..=query.timeline.last);
    let wanted = (first_report - 1).max(known.first()?.day() + WEEK - 1);
    known.into_iter().find(|day| day.day() >= wanted)
}

/// Returns those of the `places` with this candidate that the filtered tables confirm, each with its origin's group.
async fn confirm<'t>(
    query: &Query<'_>,
    measure: &Measure,
    counters: &[&Field],
    filter: &Selection,
    mut places: Vec<Place<'t>>,
) -> sqlx::Result<Vec<(Place<'t>, Group)>> {
    let query = query.with_filter(filter.clone()).await?;

    let inside = filtered_tables(&query, Side::Selected, measure, counters, &places).await?;
    let members_at = |place: Place<'_>| origin(inside.get(&place.table)?, place.version);
    places.retain(|place| members_at(*place).is_some());

    let outside = filtered_tables(&query, Side::Others, measure, counters, &places).await?;
    let group_at = |place: Place<'t>| {
        let members = members_at(place)?.clone();
        let others = outside.get(&place.table)?.row_like(&members)?.clone();
        is_confirmed(&members, &others).then(|| (place, Group { filter: filter.clone(), members, others }))
    };
    Ok(places.into_iter().filter_map(group_at).collect())
}

/// Returns the row with which a version's rise began: the newest one up to that version whose highlight wasn't fixed by then.
fn origin<'t>(table: &'t ByVersion, version: &Version) -> Option<&'t Version> {
    let is_later = |sort_key: &str| compare_ignoring_commit(sort_key, &version.sort_key).is_gt();
    let is_open = |row: &Version| row.is_highlighted && row.fix.as_ref().is_none_or(|fix| is_later(&fix.sort_key));
    table.versions.iter().find(|row| !is_later(&row.sort_key) && is_open(row))
}

/// Computes the tables of these `places` for one side of the query's filter, keyed by their index.
async fn filtered_tables(
    query: &Query<'_>,
    side: Side,
    measure: &Measure,
    counters: &[&Field],
    places: &[Place<'_>],
) -> sqlx::Result<BTreeMap<usize, ByVersion>> {
    let indexes: BTreeSet<_> = places.iter().map(|place| place.table).collect();
    let wanted: Vec<_> = indexes.iter().map(|index| counters[*index]).collect();

    let (tables, _) = ByVersion::read_without_groups(query, side, measure, &wanted).await?;
    Ok(indexes.into_iter().zip(tables).collect())
}

/// Returns whether a highlighted group stands out from the other upgraders, and mostly lacks its rise without upgrading.
/// Otherwise, an outage on one platform would be blamed on the version.
fn is_confirmed(members: &Version, others: &Version) -> bool {
    // Without a figure for the others, the rise may have hit everyone.
    let Some(others) = others.upgrade.and_then(Averages::factor) else { return false };
    let [own, control] =
        [members.upgrade, members.control].map(|averages| averages.and_then(Averages::factor).unwrap_or(1.0));

    others.is_finite() && control.powi(2) < own && own >= HIGHLIGHT_FACTOR * others.max(1.0)
}
