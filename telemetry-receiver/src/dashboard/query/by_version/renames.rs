//! Tells a new label from a renamed one.
//!
//! A release that renames `xls` to `excel`, or splits `0 to 49` in two, makes labels rise from 0 without any change in
//! usage. It also stops sending the old label, which a regression doesn't.

use super::{Averages, ByVersion, Side, Version};
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::counters::measure::Measure;

/// The labels that a version no longer sends must have had at least this fraction of the new label's events.
const MIN_REPLACED_FRACTION: f64 = 0.5;

/// Removes the highlights of renamed labels from the `tables` of these `counters` of a measure.
pub(super) async fn remove_highlights(
    query: &Query<'_>,
    side: Side,
    measure: &Measure,
    counters: &[&Field],
    tables: &mut [ByVersion],
) -> sqlx::Result<()> {
    let is_label = |index: &usize| counters[*index].counted_label().is_some();
    let labels: Vec<_> = (0..tables.len()).filter(is_label).collect();
    if !labels.iter().flat_map(|index| &tables[*index].versions).any(is_highlighted_from_0) {
        return Ok(());
    }

    let is_missing = |label: &&Field| counters.iter().all(|counter| counter.path != label.path);
    let missing: Vec<_> = measure.labels.iter().filter(is_missing).collect();
    let (other_tables, _) = ByVersion::compare(query, side, measure, &missing).await?;

    for &index in &labels {
        for row in 0..tables[index].versions.len() {
            let all_labels = labels.iter().map(|index| &tables[*index]).chain(&other_tables);
            if is_renamed(&tables[index].versions[row], all_labels) {
                tables[index].versions[row].is_highlighted = false;
            }
        }
    }
    Ok(())
}

fn is_highlighted_from_0(version: &Version) -> bool {
    version.is_highlighted && matches!(version.upgrade, Some(Averages { before: 0.0, .. }))
}

fn is_renamed<'t>(version: &Version, all_labels: impl Iterator<Item = &'t ByVersion>) -> bool {
    if !is_highlighted_from_0(version) {
        return false;
    }

    // A label that has only vanished under the filter, as `ok` does on a platform where all jobs fail, wasn't renamed.
    let dropped = all_labels.filter_map(|table| table.row_like(version)).filter(|label| !label.has_any);
    let replaced: f64 = dropped.filter_map(|label| label.upgrade).map(|label| label.before).sum();
    version.upgrade.is_some_and(|new| replaced >= MIN_REPLACED_FRACTION * new.after)
}
