//! Finishes the upgrade of a database whose tables are older than migration 15.
//!
//! That migration creates today's tables and fills all but the largest ones, so that the receiver can take reports
//! soon. The rest happens here, in short transactions, while new reports arrive:
//!
//! | step | what it does | in |
//! |---|---|---|
//! | 1 | moves the old reports to `telemetry_report` | `reports.rs` |
//! | 2 | converts the old sets that are still needed, and marks all days with reports for counting | `days.rs` |
//! | 3 | empties and drops the old tables | `old_tables.rs` |
//!
//! Nothing is counted before step 2 has ended, because a day may have only some of its reports until then.
//!
//! The process can be killed at any moment. Step 1 deletes what it has moved in the same transaction, step 2 can be
//! repeated, and two settings say which steps are left.

mod days;
mod old_tables;
mod reports;
#[cfg(test)]
mod tests;

use self::days::{convert_days, reopen_frozen_days};
use self::old_tables::{drop_old_tables, list_old_tables};
use self::reports::move_reports_since;
use crate::store::database::legacy::UPGRADE_SETTING;
use crate::store::database::lock::LockedStore;
use crate::values::day::Day;

/// The setting in which earlier releases noted the first day within `--retention`.
const FIRST_DAY_SETTING: &str = "first day";

/// Does all steps that are left of an upgrade.
pub(crate) async fn finish(store: &LockedStore) -> sqlx::Result<()> {
    if store.has_old_reports().await? {
        let today = Day::today();
        move_reports_since(store, first_day_to_move(store, today).await?).await?;
        let days = convert_days(store, today).await?;

        let mut transaction = store.begin().await?;
        transaction.write_days(days.into_iter()).await?;
        list_old_tables(&mut transaction).await?;
        transaction.delete_setting(UPGRADE_SETTING).await?;
        transaction.delete_setting(FIRST_DAY_SETTING).await?;
        transaction.commit().await?;
    }

    reopen_frozen_days(store).await?;
    drop_old_tables(store).await
}

/// The first day whose reports are moved. Those of earlier days are left behind, because the earlier release had
/// begun to delete them.
async fn first_day_to_move(store: &LockedStore, today: Day) -> sqlx::Result<Day> {
    let stored = store.setting(FIRST_DAY_SETTING).await?.and_then(|day| day.parse().ok());

    // A day in the future was noted while the clock was wrong.
    Ok(stored.filter(|day| *day <= today).unwrap_or_default())
}
