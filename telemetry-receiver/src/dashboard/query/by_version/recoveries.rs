//! Keeps a fix from being highlighted in the shares of other labels.
//!
//! Shares add up to 100%. If 2.0 raises `slow` from 10% to 60%, `fast` falls from 90% to 40%. When 2.1 fixes that, `fast`
//! rises by 125%, which is only its *recovery*. A label with `per` is divided by another counter, so it has none.

use std::collections::BTreeSet;

use super::highlight::is_undone;
use super::{Averages, ByVersion, Side, Version};
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::counters::measure::Measure;
use crate::values::version::compare_ignoring_commit;

/// Removes the highlights of recoveries from the `tables` of these `counters` of a measure.
pub(super) async fn remove_highlights(
    query: &Query<'_>,
    side: Side,
    measure: &Measure,
    counters: &[&Field],
    tables: &mut [ByVersion],
) -> sqlx::Result<()> {
    let labels = counters.iter().zip(tables).filter(|(counter, _)| counter.counted_label().is_some());
    let labels: Vec<_> = labels.map(|(_, table)| table).collect();
    if measure.per.is_some() || !labels.iter().any(|table| may_have_recovery(table)) {
        return Ok(());
    }

    // A label's own page computes only its table, but the fix is in another label's.
    let is_missing = |label: &&Field| counters.iter().all(|counter| counter.path != label.path);
    let missing: Vec<_> = measure.labels.iter().filter(is_missing).collect();
    let (other_labels, _) = ByVersion::compare(query, side, measure, &missing).await?;

    let all: Vec<_> = labels.iter().map(|table| &**table).chain(&other_labels).collect();
    let recoveries = find(&all);

    for (table, recoveries) in labels.into_iter().zip(recoveries) {
        for version in table.versions.iter_mut().filter(|version| recoveries.contains(&version.sort_key)) {
            version.is_highlighted = false;
            version.fix = None;
        }
    }
    Ok(())
}

/// Returns the sort keys of the versions in which each label's share recovers.
fn find(labels: &[&ByVersion]) -> Vec<BTreeSet<String>> {
    let mut fixed = Vec::new();
    for (label, table) in labels.iter().enumerate() {
        fixed.extend(table.versions.iter().filter_map(|version| Some((label, version, version.fix.as_ref()?))));
    }

    // The next regression undoes a recovery, and must not pass for its fix. So recoveries are found oldest first.
    fixed.sort_by(|(_, one, _), (_, other, _)| compare_ignoring_commit(&one.sort_key, &other.sort_key));

    let mut recoveries = vec![BTreeSet::new(); labels.len()];
    for (label, version, fix) in fixed {
        if recoveries[label].contains(&version.sort_key) {
            continue;
        }
        for (table, recoveries) in labels.iter().zip(&mut recoveries) {
            let Some(index) = table.versions.iter().position(|row| row.sort_key == fix.sort_key) else { continue };
            if starts_of_fall(table, index).any(|start| start.sort_key == version.sort_key) {
                recoveries.insert(fix.sort_key.clone());
            }
        }
    }
    recoveries
}

fn may_have_recovery(table: &ByVersion) -> bool {
    let mut rows = table.versions.iter().enumerate();
    rows.any(|(index, version)| version.is_highlighted && starts_of_fall(table, index).next().is_some())
}

/// Iterates over the older versions from which on a share has fallen enough to explain its rise in the row at `index`.
/// Any regression lowers all other shares a little, which is no excuse for tripling one.
fn starts_of_fall(table: &ByVersion, index: usize) -> impl Iterator<Item = &Version> {
    let factor = |version: &Version| version.upgrade.and_then(Averages::factor).unwrap_or(1.0);
    let rise = factor(&table.versions[index]);

    // The newest version is the first row.
    let falls = table.versions[index + 1..].iter().scan(1.0, move |fall, older| {
        *fall *= factor(older);
        Some((older, *fall))
    });
    falls.filter(move |(_, fall)| is_undone(rise, *fall)).map(|(older, _)| older)
}
