//! Searches for the groups that leave more often than their other peers.
//!
//! 1. Each field is read once, into the sums of each value's reports. A group's sums are those of its values, and the
//!    clearest group of the field becomes a *candidate* if it is [`LISTED`].
//! 2. The candidates are read as their filtered pages read them, clearest first. Each must be [`INDEPENDENT`] of those
//!    listed so far, so that containers, Kubernetes and Linux are one finding.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::comparison::{Comparison, Tally, Threshold};
use super::reports::{ReportDay, Reports};
use super::{Group, Members};
use crate::catalogue::field::{Field, Kind};
use crate::dashboard::query::Query;
use crate::dashboard::query::breakdown::card_fields;
use crate::dashboard::query::known_days::FALL_DAYS;
use crate::dashboard::query::segment::groups::{self, MIN_INSTALLATIONS};
use crate::dashboard::query::segment::levels::Levels;
use crate::dashboard::query::versions::version_path;
use crate::filter::{Condition, RELEASE, Selection, VERSION, WeekFilter, shown_path};
use crate::store::sets::{NODES, Sets};
use crate::values::fields::ANY;
use crate::values::version::{compare_versions, is_digit};

/// The thresholds are high, because a fleet has about 300 groups, and ages are only partly known.
const LISTED: Threshold = Threshold { left: MIN_INSTALLATIONS, standard_errors: 4.0, factor: 1.7 };

/// What a group still needs among the peers that also agree in the clearer groups.
const INDEPENDENT: Threshold = Threshold { standard_errors: 3.0, factor: 1.5, ..LISTED };

const MAX_GROUPS: usize = 5;

/// How many series are tried together with all older ones. Each try reads all series, and senders can invent them.
const MAX_SERIES_LIMITS: usize = 50;

struct Candidate {
    filter: Selection,
    standard_errors: f64,
}

/// The sums of the reports with each value of a few fields.
#[derive(Default)]
struct ValueTallies<'r>(Vec<DayTallies<'r>>);

struct DayTallies<'r> {
    reports: &'r ReportDay,
    /// The sums of each set of peers, keyed by field and then by value.
    fields: BTreeMap<String, BTreeMap<String, Vec<Tally>>>,
}

/// Returns the listed groups, with the most additional departures first. The query must be unfiltered.
pub(super) async fn find(query: &Query<'_>, reports: &Reports) -> sqlx::Result<Vec<Group>> {
    let mut candidates = version_candidates(query, reports).await?;
    for field in fields(query) {
        // Other products don't send KurrentDB's fields.
        if !query.snapshot.days_with(&field.path).await?.is_empty() {
            candidates.extend(field_candidate(query, reports, field).await?);
        }
    }
    candidates.sort_by(|one, other| other.standard_errors.total_cmp(&one.standard_errors));

    let mut groups = Vec::new();
    let mut clearer = Vec::new();
    for Candidate { filter, .. } in candidates {
        let filtered = query.with_filter(filter).await?;
        let members = Members::read(&filtered, reports).await?;

        if members.compare(&clearer).reaches(INDEPENDENT) {
            groups.push(Group::read(&filtered, reports, &members).await?);
            clearer.push(members);
        }
        if groups.len() == MAX_GROUPS {
            break;
        }
    }

    let additional = |group: &Group| group.left as f64 - group.expected().unwrap_or_default();
    groups.sort_by(|one, other| additional(other).total_cmp(&additional(one)));
    Ok(groups)
}

/// Returns the fields of a release's search, and the counters on the overview's cards.
fn fields<'c>(query: &Query<'c>) -> Vec<&'c Field> {
    let counters = card_fields::all(query.catalogue).into_iter().filter(|field| WeekFilter::Idle.applies_to(field));
    groups::fields(query.catalogue).into_iter().chain(counters).collect()
}

/// Proposes any number of versions and series, and one series with all older ones. Without that, a counter that old
/// releases lack would be listed instead of them.
async fn version_candidates(query: &Query<'_>, reports: &Reports) -> sqlx::Result<Vec<Candidate>> {
    let path = version_path(query);
    let mut tallies = ValueTallies::default();
    for day in &reports.days {
        tallies.add(day, &query.snapshot.sets(day.day, &[path, RELEASE]).await?);
    }

    // Reading the parameter selects what its link does, so that the version 7 includes 7.1.
    let conditions = |value: &str| {
        let filter = Selection::read([(VERSION, value)], query.catalogue);
        filter.map(|filter| filter.conditions().to_vec()).unwrap_or_default()
    };

    let days_by_series = tallies.values(RELEASE);
    let versions = tallies.values(path).into_keys().filter(|version| !days_by_series.contains_key(version));
    let names = versions.chain(days_by_series.keys().copied());
    let mut candidates: Vec<_> = names.filter_map(|name| tallies.best(query, conditions(name))).collect();

    let mut series: Vec<_> = days_by_series.keys().copied().filter(|name| name.starts_with(is_digit)).collect();
    series.sort_by_key(|name| Reverse(days_by_series[name]));
    series.truncate(MAX_SERIES_LIMITS);
    series.sort_by(|one, other| compare_versions(one, other));
    if let [_oldest, between @ .., _newest] = &series[..] {
        let with_older = between.iter().flat_map(|name| conditions(&format!("..{name}")));
        candidates.extend(tallies.best(query, with_older.collect()));
    }
    Ok(candidates)
}

/// Proposes the clearest group of a field.
async fn field_candidate(query: &Query<'_>, reports: &Reports, field: &Field) -> sqlx::Result<Option<Candidate>> {
    let path = field.path.as_str();
    let is_number = field.kind.scale().is_some() && path != NODES;
    let tallies = if is_number {
        tally_number(query, reports, field).await?
    } else {
        tally_values(query, reports, field).await?
    };

    let mut conditions = Vec::new();
    if is_number {
        conditions.extend([WeekFilter::Falling, WeekFilter::Idle].map(|filter| Condition::flagged(filter, path)));
    }

    // Peers have about the same size, so its ranges could only find what is left of the difference between them.
    if field.is_counter() || !field.is_size {
        let values = tallies.values(&shown_path(field));
        let of_values = groups::conditions(field, values);

        if has_several_labels(field) {
            conditions.extend(of_values.iter().map(|with_label| Condition { is_negated: true, ..with_label.clone() }));
        }
        conditions.extend(of_values);
    }
    Ok(tallies.best(query, conditions))
}

/// Sums the reports with each value of a field, and under [`ANY`], all that have the field.
async fn tally_values<'r>(query: &Query<'_>, reports: &'r Reports, field: &Field) -> sqlx::Result<ValueTallies<'r>> {
    let mut tallies = ValueTallies::default();
    for day in &reports.days {
        let mut sets = query.snapshot.sets(day.day, &[&field.path]).await?;
        if has_several_labels(field) {
            sets.add(&field.path, ANY, sets.installations(&field.path).into_owned());
        }
        tallies.add(day, &sets);
    }
    Ok(tallies)
}

/// Sums the reports at each [level](Levels) of a number, and those in which it is idle or falling.
async fn tally_number<'r>(query: &Query<'_>, reports: &'r Reports, field: &Field) -> sqlx::Result<ValueTallies<'r>> {
    let path = field.path.as_str();
    let levels_path = shown_path(field);
    let known_days = query.days_of(&levels_path).await?;

    let mut tallies = ValueTallies::default();
    let mut earlier_levels = BTreeMap::new();
    for day in reports.days.iter().filter(|day| known_days.get(day.day.day()).is_some()) {
        let levels = Levels::read(query, field, day.day).await?;

        let mut sets = Sets::default();
        for (level, installations) in levels.iter() {
            sets.add(&levels_path, &level.to_string(), installations.clone());
        }
        if field.is_counter() {
            sets.add(&WeekFilter::Idle.field(path), "true", levels.idle(field));
        }

        if let Some(earlier) = known_days.get(day.day.day() - FALL_DAYS)
            && WeekFilter::Falling.applies_to(field)
        {
            let earlier = match earlier_levels.remove(&earlier.day()) {
                Some(levels) => levels,
                None => Levels::read(query, field, earlier).await?,
            };
            sets.add(&WeekFilter::Falling.field(path), "true", levels.falling(&earlier));
        }

        tallies.add(day, &sets);
        earlier_levels.insert(day.day.day(), levels);
        earlier_levels.retain(|earlier, _| day.day.day() - *earlier < FALL_DAYS);
    }
    Ok(tallies)
}

/// Returns whether an installation can have several labels of a field, so that lacking one is a group of its own.
fn has_several_labels(field: &Field) -> bool {
    field.kind.has_labels() && (field.kind != Kind::Label || field.is_repeated())
}

impl<'r> ValueTallies<'r> {
    fn add(&mut self, reports: &'r ReportDay, sets: &Sets) {
        let installations: Vec<_> = sets.iter().map(|(.., installations)| installations).collect();

        let mut fields = BTreeMap::<_, BTreeMap<_, _>>::new();
        for ((field, value, _), tallies) in sets.iter().zip(reports.tally(&installations)) {
            fields.entry(field.to_owned()).or_default().insert(value.to_owned(), tallies);
        }
        self.0.push(DayTallies { reports, fields });
    }

    /// Returns the values of a field, each with the days that its reports cover.
    fn values(&self, field: &str) -> BTreeMap<&str, u64> {
        let mut values = BTreeMap::new();
        for (value, tallies) in self.0.iter().filter_map(|day| day.fields.get(field)).flatten() {
            *values.entry(value.as_str()).or_default() += tallies.iter().map(|tally| tally.days).sum::<u64>();
        }

        values.retain(|value, days| *value != ANY && *days > 0);
        values
    }

    /// Returns the clearest of these groups that is listed, and that a link can select. Earlier ones win ties.
    fn best(&self, query: &Query<'_>, conditions: Vec<Condition>) -> Option<Candidate> {
        let mut best = None::<Candidate>;
        for condition in conditions {
            let comparison = self.compare(&condition);
            let standard_errors = comparison.standard_errors();
            let is_clearest = best.as_ref().is_none_or(|best| standard_errors > best.standard_errors);

            if is_clearest
                && comparison.reaches(LISTED)
                && let Some(filter) = groups::filter(condition, query.catalogue)
            {
                best = Some(Candidate { filter, standard_errors });
            }
        }
        best
    }

    /// Compares a group with its other peers. No report may have two of the condition's values.
    fn compare(&self, condition: &Condition) -> Comparison {
        let field = condition.fields().pop_first().unwrap_or_default();

        let mut comparison = Comparison::default();
        for day in &self.0 {
            let Some(values) = day.fields.get(field) else { continue };
            let matching = condition.find(field, values);

            for (index, peers) in day.reports.peers.iter().enumerate().filter(|(_, peers)| peers.left > 0) {
                let mut members = matching.values().map(|tallies| tallies[index]).sum();
                if condition.is_negated {
                    members = values.get(ANY).map_or(members, |with_field| with_field[index]) - members;
                }
                comparison.add(members, *peers);
            }
        }
        comparison
    }
}
