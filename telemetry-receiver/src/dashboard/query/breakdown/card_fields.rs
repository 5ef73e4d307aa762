//! Chooses the fields on the overview's cards, and divides them into batches that fit in memory.

use super::{Shape, sets_of, version_of};
use crate::catalogue::Catalogue;
use crate::catalogue::field::{Field, Kind, label_path_of, total_of_increase};
use crate::dashboard::query::Query;
use crate::dashboard::query::by_version::ByVersion;
use crate::dashboard::query::segment::Segment;
use crate::store::tables::days::sets::batches;

/// Returns the fields shown on the overview's cards.
pub(crate) fn all(catalogue: &Catalogue) -> Vec<&Field> {
    let is_shown_with_its_name = |field: &Field| {
        let name = label_path_of(&field.path).and_then(|name| catalogue.field(name));
        name.is_some_and(|name| version_of(name, catalogue).is_some())
    };

    let mut fields: Vec<_> = catalogue.fields().iter().chain(&catalogue.increases).collect();
    fields.retain(|field| field.kind != Kind::Identifier && field.path != catalogue.release());
    fields.retain(|field| field.has_card != Some(false) && !is_shown_with_its_name(field));
    fields
}

/// Returns what the overview compares by version in a field's place: its label counters, or else the field itself.
pub(crate) fn compared_by_version<'c>(catalogue: &'c Catalogue, field: &'c Field) -> Vec<&'c Field> {
    match catalogue.label_sum(&field.path) {
        Some(sum) => [vec![sum], catalogue.label_counters_of(field)].concat(),
        None => vec![field],
    }
}

/// Returns whether a field on the overview can have a highlight. `all` is the last day's segment.
pub(crate) fn can_have_highlight(query: &Query<'_>, field: &Field, all: &Segment) -> bool {
    ByVersion::has_highlights(query)
        && field.can_be_highlighted()
        && (field.is_counter() || all.distribution_of(field).is_some())
        && Shape::new(field, all).is_compared_by_version(field, query)
}

/// Returns `true` for the increase of a total that nobody reports, so that other products don't query KurrentDB's.
pub(crate) fn lacks_its_total(field: &Field, all: &Segment) -> bool {
    total_of_increase(&field.path).is_some_and(|total| all.distribution(total).is_none())
}

/// Loads the fields on the overview that can have a highlight, counters first.
pub(crate) async fn read_with_highlights<'c>(query: &Query<'c>) -> sqlx::Result<Vec<&'c Field>> {
    let fields = all(query.catalogue);

    // A lifetime total has no highlight of its own, but shows whether anyone has its increase.
    let is_needed = |field: &Field| field.can_be_highlighted() || field.total.is_some();
    let gauges = fields.iter().filter(|field| field.kind.scale().is_some() && !field.is_counter() && is_needed(field));
    let paths: Vec<_> = gauges.map(|field| field.path.as_str()).collect();
    let Some(segment) = query.segment(query.timeline.last, &paths).await? else { return Ok(Vec::new()) };

    let mut fields: Vec<_> = fields.into_iter().flat_map(|field| compared_by_version(query.catalogue, field)).collect();
    fields.retain(|field| can_have_highlight(query, field, &segment) && !lacks_its_total(field, &segment));
    fields.sort_by_key(|field| !field.is_counter());
    Ok(fields)
}

/// Divides the fields other than counters into batches whose sets may be loaded together.
pub(crate) async fn read_batches<'f>(query: &Query<'_>, fields: &[&'f Field]) -> sqlx::Result<Vec<Vec<&'f Field>>> {
    let sizes = query.snapshot.field_sizes(query.timeline.last).await?;
    let size = |field: &Field| sets_of(field, query.catalogue).iter().filter_map(|path| sizes.get(path)).sum::<i64>();
    Ok(batches(fields.iter().filter(|field| !field.is_counter()).map(|&field| (field, size(field)))))
}
