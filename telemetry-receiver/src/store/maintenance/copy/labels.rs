//! Detects a copy that would count the labels of expired days as numbers.

use std::collections::BTreeSet;

use super::empty_days::EmptyDays;
use crate::catalogue::Catalogue;
use crate::store::database::Store;
use crate::store::database::driver::Transaction;
use crate::store::tables::field_rules::FieldRules;
use crate::values::day::Day;

/// Returns a field whose labels on closed days [`run`](super::run) would turn into numbers, which can't be undone.
pub(crate) async fn label_that_becomes_a_number(
    target: &Store,
    source: &Store,
    built_in: &Catalogue,
) -> sqlx::Result<Option<String>> {
    let mut target = target.snapshot().await?;
    let mut source = source.snapshot().await?;
    let target_calendar = target.calendar().await?;
    let source_calendar = source.calendar().await?;
    let empty_days = EmptyDays::find(&mut source, &mut target).await?;

    // These are the rules that `run` will arrive at.
    let target_rules = target.field_rules().await?;
    let merged_rules = target_rules.merged_with(&source.field_rules().await?, built_in);
    let source_rules = source.applied_rules().await?.with_fallback_kinds(&merged_rules);

    let is_expired_in_target = |day| target_calendar.ignores_new_reports(day);
    let is_new = |day| !target_calendar.has(day) || empty_days.replaced.contains(&day);
    let is_copied_as_counts = |day| source_calendar.ignores_new_reports(day) && is_new(day);

    let numbers: BTreeSet<_> = merged_rules.kinds.keys().filter(|path| merged_rules.scale(path).is_some()).collect();
    for path in numbers {
        let in_target = days_with_labels(&mut target, &target_rules, path).await?;
        let in_source = days_with_labels(&mut source, &source_rules, path).await?;
        if in_target.into_iter().any(is_expired_in_target) || in_source.into_iter().any(is_copied_as_counts) {
            return Ok(Some(path.clone()));
        }
    }
    Ok(None)
}

/// Returns the days on which a field was counted as a label.
async fn days_with_labels(database: &mut Transaction, rules: &FieldRules, path: &str) -> sqlx::Result<Vec<Day>> {
    if !rules.is_text(path) {
        return Ok(Vec::new());
    }

    // A day with a sum has numbers, even if the field has become a label since.
    let days = "SELECT day FROM telemetry_count WHERE field = $1 GROUP BY day HAVING COUNT(NULLIF(sum, 0)) = 0";
    database.fetch_column(days, [path.into()]).await
}
