//! Enumerates the *groups* that a search tries, for whom a release hurt and for who leaves. A group is one filter.

use super::row_filter::RowFilter;
use crate::catalogue::Catalogue;
use crate::catalogue::field::Field;
use crate::filter::{Condition, Selection, counted_field};
use crate::store::sets::NODES;
use crate::values::fields::ANY;
use crate::values::ranges::Range;

/// Fewer installations than this can't be a group.
pub(in crate::dashboard::query) const MIN_INSTALLATIONS: u64 = 10;

/// Returns the fields that describe what an installation is, rather than what it does.
pub(in crate::dashboard::query) fn fields(catalogue: &Catalogue) -> Vec<&Field> {
    let mut fields: Vec<_> = catalogue.fields().iter().filter(|field| field.can_describe_group()).collect();
    fields.retain(|field| ![catalogue.release(), NODES].contains(&field.path.as_str()));
    fields.extend(counted_field(catalogue, NODES));
    fields
}

/// Returns the groups of a field: each value of a flag or a label, both sides of each bucket limit of a gauge, or a
/// counter's week from each bucket up. `values` are the stored ones, each with how often it occurs.
pub(in crate::dashboard::query) fn conditions<'v>(
    field: &Field,
    values: impl IntoIterator<Item = (&'v str, u64)>,
) -> Vec<Condition> {
    if field.path == NODES {
        return RowFilter::clusters().conditions;
    }

    // A rare value can't be a group. Senders can invent many of those.
    let values = values.into_iter().filter(|(value, _)| *value != ANY);
    let Some(scale) = field.kind.scale() else {
        let common = values.filter(|(_, count)| *count >= MIN_INSTALLATIONS);
        return common.map(|(value, _)| Condition::exactly(&field.path, value)).collect();
    };

    // The highest bucket's limit has all installations on one side.
    let mut limits: Vec<i64> = values.filter_map(|(bucket, _)| bucket.parse().ok()).collect();
    let highest = limits.iter().copied().max();
    limits.retain(|limit| Some(*limit) != highest);

    let mut ranges = Vec::new();
    for limit in limits {
        // Nearly every installation has a quiet day, so a counter's lower side would say nothing.
        if !field.is_counter() {
            ranges.push(Range { scale, first: i64::MIN, last: limit });
        }
        ranges.push(match limit {
            0 => Range::above_zero(scale),
            _ => Range { scale, first: limit + 1, last: i64::MAX },
        });
    }
    ranges.into_iter().flat_map(|range| RowFilter::range(field, range).conditions).collect()
}

/// Returns a group's filter, or `None` if its link would select other installations.
pub(in crate::dashboard::query) fn filter(condition: Condition, catalogue: &Catalogue) -> Option<Selection> {
    let filter = Selection::of(&[condition]);
    filter.as_read_from_url(catalogue).is_ok_and(|read| read == filter).then_some(filter)
}
