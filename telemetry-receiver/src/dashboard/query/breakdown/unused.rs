//! Features that installations report, but that none of them uses.

use std::collections::BTreeSet;

use super::card_fields;
use crate::catalogue::field::{Field, Kind};
use crate::dashboard::error::PageError;
use crate::dashboard::query::Query;
use crate::dashboard::query::segment::comparison::Comparison;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::draft::names::words;
use crate::filter::{Condition, RELEASE, Values};
use crate::store::tables::days::counts::Count;
use crate::values::day::Day;
use crate::values::field_path;
use crate::values::ranges::{Range, Scale};
use crate::values::version::compare_versions;

/// A feature is unused after this many days without any use.
const IDLE_DAYS: i64 = 30;

/// Words that mark a field as a state or a failure, rather than a feature that users opt into.
const STATE_WORDS: [&str; 21] = [
    "arch", "architecture", "crash", "crashes", "distribution", "error", "errors", "failed", "failure", "failures",
    "os", "panic", "panics", "platform", "region", "retries", "state", "status", "timeout", "timeouts", "unhealthy",
];

/// Labels that mean that nothing was chosen.
const UNSET_LABELS: [&str; 8] = ["", "default", "disabled", "no", "none", "off", "other", "unknown"];

pub(crate) struct Unused<'a> {
    pub(crate) field: &'a Field,
    /// The unused labels. Empty for a flag or a count.
    pub(crate) labels: Vec<&'a str>,
    /// The releases that report the field, newest first. `None` if all do.
    pub(crate) releases: Option<Vec<String>>,
    /// How many installations report the field.
    pub(crate) installations: u64,
    /// The day of the last use or, if never used, the day the field was first reported.
    pub(crate) since: Day,
}

/// Returns the labels that users can choose, which are worth showing even when unused.
pub(crate) fn options(field: &Field) -> Vec<&str> {
    if !field.kind.has_labels() || !is_chosen_by_users(field) {
        return Vec::new();
    }

    let is_option =
        |label: &&String| field.names.contains_key(*label) || !UNSET_LABELS.contains(&label.to_lowercase().as_str());
    field.labels.iter().filter(is_option).map(String::as_str).collect()
}

/// Loads the features without any use in the last 30 days.
pub(crate) async fn find<'a>(query: &Query<'a>) -> Result<Vec<Unused<'a>>, PageError> {
    let mut fields = card_fields::all(query.catalogue);
    fields.retain(|field| is_chosen_by_users(field));
    let mut paths: Vec<_> = fields.iter().map(|field| field.path.clone()).collect();
    paths.push(RELEASE.to_owned());
    let selected = Comparison::read(query, &paths).await?.selected;

    let last = query.timeline.last;
    let idle_since = last - IDLE_DAYS + 1;
    if query.timeline.first > idle_since {
        return Ok(Vec::new());
    }
    let releases = selected.distribution(RELEASE).map(|releases| releases.values()).unwrap_or_default();
    let mut releases: Vec<_> = releases.into_iter().map(|(release, _)| release).collect();
    releases.sort_by(|one, other| compare_versions(other, one));

    let mut found = Vec::new();
    for field in fields {
        // Rule out the features in use on the last day before loading their history.
        let Some(distribution) = selected.distribution(&field.path) else { continue };
        let mut features = features(field);
        features.retain(|feature| distribution.share(feature).is_some_and(|users| users.count == 0));
        if features.is_empty() {
            continue;
        }

        // Any reported use counts, even from a single node or an installation that isn't active yet.
        let mut counts = query.snapshot.counts(query.timeline.first..=last, &[&field.path]).await?;
        counts.retain(|count| count.nodes > Some(0) && query.accepts_release(&count.release));
        features.retain(|feature| last_use(feature, &counts) < Some(idle_since));
        if features.is_empty() {
            continue;
        }

        let recent = counts.iter().filter(|count| count.day >= idle_since);
        let reported_by: BTreeSet<_> = recent.map(|count| count.release.as_str()).collect();
        let reporting = releases.iter().filter(|release| reported_by.contains(*release));
        let reporting: Vec<_> = reporting.map(ToString::to_string).collect();

        let mut labels = options(field);
        labels.retain(|label| features.iter().any(|feature| feature.accepts(&field.path, label)));
        let used_until = features.iter().filter_map(|feature| last_use(feature, &counts)).max();
        let first_report = counts.iter().map(|count| count.day).min();
        found.push(Unused {
            field,
            labels,
            releases: (reporting.len() < releases.len()).then_some(reporting),
            installations: distribution.reporting,
            since: used_until.or(first_report).unwrap_or(last),
        });
    }
    Ok(found)
}

/// Returns whether a field is a feature according to the catalogue, or else guesses from its name.
fn is_chosen_by_users(field: &Field) -> bool {
    let name = field_path::last_key(field_path::without_final_wildcards(&field.path));
    let is_state = || words(name).iter().any(|word| STATE_WORDS.contains(&word.as_str()));
    field.is_feature.unwrap_or_else(|| !field.is_size && !is_state())
}

/// Returns a filter for each feature that a field represents: an enabled flag, a count above 0, or each label.
fn features(field: &Field) -> Vec<RowFilter> {
    match field.kind {
        Kind::Flag => vec![RowFilter::users(field)],
        // Stored counts are daily, so filter on the field's own path rather than on a counter's weekly values.
        Kind::Count => {
            vec![RowFilter::new(Condition::new(&field.path, Values::Range(Range::above_zero(Scale::Whole))))]
        }
        _ => options(field).into_iter().map(|label| RowFilter::new(Condition::exactly(&field.path, label))).collect(),
    }
}

/// Returns the last day on which any node reported the feature.
fn last_use(feature: &RowFilter, counts: &[Count]) -> Option<Day> {
    counts.iter().filter(|count| feature.accepts(&count.field, &count.value)).map(|count| count.day).max()
}
