//! Finds the *group* that a version hurt, such as one platform, the users of one feature, or the small machines.
//!
//! Sums follow the largest installations, so a table misses five times the failures on a rare platform. The search
//! therefore gives each installation the same weight:
//!
//! 1. Each installation that upgraded gets a [score](scores).
//! 2. The [candidate] is the group whose mean score leads by the most standard errors. It goes by the values from before
//!    the version's first report, so that an effect of the version, such as a full queue, can't pass for its cause.
//! 3. The table, filtered by the candidate, must [confirm](is_confirmed) it. So the group's figures are those of the page
//!    that it links to.

mod candidate;
pub(super) mod scores;

use std::collections::BTreeMap;
use std::mem;

use croaring::Bitmap;

use self::candidate::{MIN_SCORES, Search};
use super::{Averages, ByVersion, HIGHLIGHT_FACTOR, Side, Version};
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::counters::day::paths;
use crate::dashboard::query::counters::measure::Measure;
use crate::dashboard::query::known_days::KnownDay;
use crate::dashboard::query::totals::versions::version_path;
use crate::filter::{Selection, counted_field};
use crate::store::sets::NODES;
use crate::values::day::{Day, WEEK};

/// The installations that a version hurt more than its other upgraders.
pub(crate) struct Group {
    /// The filter that selects the group.
    pub(crate) filter: Selection,
    /// The version's row in the table with that filter.
    pub(crate) members: Version,
    /// Its row in the table of all other installations, if that has one.
    pub(crate) others: Option<Version>,
}

/// One version's row in one of several tables.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    table: usize,
    row: usize,
}

/// Adds their groups to the unfiltered `tables` of these `counters` of a measure.
pub(super) async fn add(
    query: &Query<'_>,
    measure: &Measure,
    counters: &[&Field],
    tables: &mut [ByVersion],
) -> sqlx::Result<()> {
    // Each filter costs a pass over all days, so the rows with the same candidate are confirmed together.
    let mut by_filter = BTreeMap::<_, (Selection, Vec<Place>)>::new();
    for (place, filter) in candidates(query, measure, tables).await? {
        by_filter.entry(filter.to_string()).or_insert((filter, Vec::new())).1.push(place);
    }

    for (filter, mut places) in by_filter.into_values() {
        let filtered = query.with_filter(filter.clone()).await?;

        let mut members = filtered_rows(&filtered, Side::Selected, measure, counters, tables, &places).await?;
        let is_highlighted = |place: &Place| members.get(place).is_some_and(|row| row.is_highlighted);
        places.retain(is_highlighted);
        let mut others = filtered_rows(&filtered, Side::Others, measure, counters, tables, &places).await?;

        for place in places {
            let others = others.remove(&place);
            if let Some(members) = members.remove(&place).filter(|members| is_confirmed(members, others.as_ref())) {
                let group = Group { filter: filter.clone(), members, others };
                tables[place.table].versions[place.row].group = Some(Box::new(group));
            }
        }
    }
    Ok(())
}

/// Proposes a group for each row that has one, and frees the rows' scores.
async fn candidates(
    query: &Query<'_>,
    measure: &Measure,
    tables: &mut [ByVersion],
) -> sqlx::Result<Vec<(Place, Selection)>> {
    // All tables of a measure have the same versions, so each version's earlier values are loaded once.
    let mut by_version = BTreeMap::<_, Vec<_>>::new();
    for (table, by_version_of_counter) in tables.iter_mut().enumerate() {
        for (row, version) in by_version_of_counter.versions.iter_mut().enumerate() {
            let scores = mem::take(&mut version.scores);
            if version.upgrade.is_some() && scores.len() >= MIN_SCORES {
                let names: Vec<_> = version.filter.exact_values().map(str::to_owned).collect();
                by_version.entry(names).or_default().push((Place { table, row }, Search::new(scores)));
            }
        }
    }

    let mut fields: Vec<_> = query.catalogue.fields().iter().filter(|field| field.can_describe_group()).collect();
    fields.retain(|field| ![measure.counter.path.as_str(), query.catalogue.release(), NODES].contains(&&*field.path));
    fields.extend(counted_field(query.catalogue, NODES));

    let mut candidates = Vec::new();
    for (names, mut searches) in by_version {
        let Some(day) = day_before_release(query, &names).await? else { continue };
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

/// Returns the day before the first report of any of these versions. Values carry forward, so it has everyone's last
/// report of that week. For a version that is older than the stored sets, it is the end of their first week.
async fn day_before_release(query: &Query<'_>, names: &[String]) -> sqlx::Result<Option<KnownDay>> {
    let mut first_report = query.timeline.last;
    for name in names {
        let days = query.snapshot.days_with_value(version_path(query), name).await?;
        first_report = days.into_iter().fold(first_report, Day::min);
    }

    let known = query.days.among(Day::EPOCH..=query.timeline.last);
    let Some(oldest) = known.first() else { return Ok(None) };
    let wanted = (first_report - 1).max(oldest.day() + WEEK - 1);
    Ok(known.into_iter().find(|day| day.day() >= wanted))
}

/// Computes the rows at these `places` for one side of the query's filter. A row is missing if that has too few
/// installations.
async fn filtered_rows(
    query: &Query<'_>,
    side: Side,
    measure: &Measure,
    counters: &[&Field],
    tables: &[ByVersion],
    places: &[Place],
) -> sqlx::Result<BTreeMap<Place, Version>> {
    let mut indexes: Vec<_> = places.iter().map(|place| place.table).collect();
    indexes.sort_unstable();
    indexes.dedup();

    let wanted: Vec<_> = indexes.iter().map(|index| counters[*index]).collect();
    let filtered = ByVersion::read_without_groups(query, side, measure, &wanted).await?;

    let mut rows = BTreeMap::new();
    for (table, filtered) in indexes.into_iter().zip(filtered) {
        for version in filtered.versions {
            if let Some(row) = tables[table].versions.iter().position(|other| other.sort_key == version.sort_key) {
                rows.insert(Place { table, row }, version);
            }
        }
    }
    Ok(rows)
}

/// Returns whether a highlighted group stands out from the other upgraders, and mostly lacks its rise without upgrading.
/// Otherwise, an outage on one platform would be blamed on the version.
fn is_confirmed(members: &Version, others: Option<&Version>) -> bool {
    let factor = |averages: Option<Averages>| averages.and_then(Averages::factor).unwrap_or(1.0);
    let own = factor(members.upgrade);
    let others = factor(others.and_then(|others| others.upgrade));

    others.is_finite() && factor(members.control).powi(2) < own && own >= HIGHLIGHT_FACTOR * others.max(1.0)
}
