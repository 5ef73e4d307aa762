//! Finishes the upgrade of a database whose tables are older than migration 15.
//!
//! That migration creates the current tables and fills all but the largest, so that the receiver can soon accept reports.
//! The rest happens here, in short transactions, while new reports arrive:
//!
//! | step | what it does | in |
//! |---|---|---|
//! | 1 | moves the old reports to `telemetry_report` | `reports.rs` |
//! | 2 | converts the old sets that are still needed, and marks all days with reports dirty | `days.rs` |
//! | 3 | empties and drops the old tables | `old_tables.rs` |
//!
//! The rollup is suspended until step 2 ends, because a day's reports may be incomplete until then.
//!
//! It is safe to kill the process at any point. Step 1 copies and deletes each batch in one transaction, step 2 is
//! idempotent, and two settings track the remaining steps.

mod days;
mod old_tables;
mod reports;
#[cfg(test)]
mod tests;

use self::days::{convert_days, reopen_frozen_days};
use self::old_tables::{drop_old_tables, schedule_old_table_drop};
use self::reports::move_reports_since;
use crate::store::database::lock::LockedStore;
use crate::store::database::settings;
use crate::values::day::Day;

/// Runs the remaining steps of an upgrade.
pub(crate) async fn finish(store: &LockedStore) -> sqlx::Result<()> {
    if store.has_old_reports().await? {
        let today = Day::today();
        move_reports_since(store, first_day_to_move(store, today).await?).await?;
        let days = convert_days(store, today).await?;

        let mut transaction = store.begin().await?;
        transaction.write_days(days.into_iter()).await?;
        // The converted sets become visible in this transaction, so invalidate the dashboard's caches.
        transaction.change_sets_revision().await?;
        schedule_old_table_drop(&mut transaction).await?;
        transaction.delete_setting(settings::UPGRADE).await?;
        transaction.delete_setting(settings::FIRST_DAY).await?;
        transaction.commit().await?;
    }

    reopen_frozen_days(store).await?;
    drop_old_tables(store).await
}

/// Returns the first day to move. Earlier days are skipped, because the old release had begun to delete them.
async fn first_day_to_move(store: &LockedStore, today: Day) -> sqlx::Result<Day> {
    let stored = store.setting(settings::FIRST_DAY).await?.and_then(|day| day.parse().ok());

    // Ignore a future date, which must have been recorded while the clock was wrong.
    Ok(stored.filter(|day| *day <= today).unwrap_or_default())
}
