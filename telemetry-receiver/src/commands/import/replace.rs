//! `import --replace`: recounts expired days from the files.

use super::reports_by_day::ReportsByDay;
use crate::commands::terminal::{print, quantity};
use crate::failure::BoxError;
use crate::policy::ACTIVE_DAYS;
use crate::store::database::lock::LockedStore;
use crate::store::maintenance::erase::forget_day;
use crate::store::tables::day_states::Calendar;
use crate::values::day::Day;

/// Makes room for the reports of expired days, for `--replace`.
pub(super) async fn clear_expired_days(
    store: &LockedStore,
    calendar: &Calendar,
    reports: &ReportsByDay,
) -> Result<(), BoxError> {
    for (day, in_files) in reports.counts().filter(|(day, _)| calendar.ignores_new_reports(*day)) {
        delete_totals(store, calendar, day).await?;

        let counted = quantity(calendar.with_counts[&day], "report");
        print(&format!("Replacing {day}: {counted} before, {in_files} now"))?;
    }
    Ok(())
}

/// Deletes the totals of a day whose reports have expired, so that it can be recounted from the files.
async fn delete_totals(store: &LockedStore, calendar: &Calendar, day: Day) -> sqlx::Result<()> {
    // Also delete the totals of empty days in the preceding week. Otherwise, the rollup would find totals without sets,
    // and treat those days' installation counts as unknown rather than zero.
    for (earlier, reports) in calendar.with_counts.range(day - ACTIVE_DAYS..day) {
        if *reports == 0 && !calendar.with_reports.contains_key(earlier) {
            forget_day(store, *earlier).await?;
        }
    }
    forget_day(store, day).await
}
