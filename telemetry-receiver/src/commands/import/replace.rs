//! `import --replace`: recounts expired days from the files.

use std::collections::BTreeSet;

use super::reports_by_day::ReportsByDay;
use crate::commands::terminal::{print, quantity};
use crate::failure::BoxError;
use crate::policy::ACTIVE_DAYS;
use crate::store::database::lock::LockedStore;
use crate::store::maintenance::erase::{forget_day, restore_sets_of_empty_day};
use crate::store::tables::days::day_states::{Calendar, week_before};
use crate::values::day::Day;

/// Makes room for the reports of expired days, for `--replace`.
pub(super) async fn clear_expired_days(
    store: &LockedStore,
    calendar: &Calendar,
    reports: &ReportsByDay,
) -> Result<(), BoxError> {
    let expired: Vec<_> = reports.counts().filter(|(day, _)| calendar.ignores_new_reports(*day)).collect();
    prepare_empty_days(store, calendar, &expired.iter().map(|(day, _)| *day).collect()).await?;

    for (day, in_files) in expired {
        forget_day(store, day).await?;

        let counted = quantity(calendar.with_counts[&day], "report");
        print(&format!("Replacing {day}: {counted} before, {in_files} now"))?;
    }
    Ok(())
}

/// Prepares the expired days without reports, such as weekends, before and between the replaced days.
///
/// They need sets again, or the rollup would treat the week after them as unknown. Those that follow a replaced day are
/// recounted with it, if the whole week before them is known. The others keep their counts.
async fn prepare_empty_days(store: &LockedStore, calendar: &Calendar, replaced: &BTreeSet<Day>) -> sqlx::Result<()> {
    let (Some(&first), Some(&last)) = (replaced.first(), replaced.last()) else { return Ok(()) };
    let will_be_known = |day| replaced.contains(&day) || calendar.is_empty(day) || calendar.is_known(day);

    for (&day, _) in calendar.with_counts.range(first - ACTIVE_DAYS..last) {
        let is_near = replaced.range(day - ACTIVE_DAYS..=day + ACTIVE_DAYS).next().is_some();
        if !is_near || !calendar.is_empty(day) || calendar.is_open(day) {
            continue;
        }

        let follows_replaced_day = week_before(day).any(|earlier| replaced.contains(&earlier));
        if follows_replaced_day && week_before(day).all(will_be_known) {
            forget_day(store, day).await?;
        } else {
            restore_sets_of_empty_day(store, day).await?;
        }
    }
    Ok(())
}
