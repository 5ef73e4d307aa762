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

use crate::store::database::Store;
use crate::store::database::driver::Transaction;
use crate::store::database::lock::LockedStore;
use crate::values::day::Day;

/// The setting that exists until step 2 has ended. Migration 15 writes it.
const UPGRADE_SETTING: &str = "update";

/// The setting in which earlier releases noted the first day within `--retention`.
const FIRST_DAY_SETTING: &str = "first day";

impl Store {
    /// Whether reports of an earlier release have to be moved before anything is counted.
    pub(crate) async fn has_old_reports(&self) -> sqlx::Result<bool> {
        Ok(self.setting(UPGRADE_SETTING).await?.is_some())
    }
}

impl LockedStore {
    /// Does all steps that are left of an upgrade.
    pub(crate) async fn move_reports(&self) -> sqlx::Result<()> {
        if self.has_old_reports().await? {
            let today = Day::today();
            self.move_reports_since(self.first_day_to_move(today).await?).await?;
            let days = self.convert_days(today).await?;

            let mut transaction = self.begin().await?;
            transaction.write_days(days.into_iter()).await?;
            transaction.note_old_tables().await?;
            transaction.delete_setting(UPGRADE_SETTING).await?;
            transaction.delete_setting(FIRST_DAY_SETTING).await?;
            transaction.commit().await?;
        }

        self.reopen_frozen_days().await?;
        self.drop_old_tables().await
    }

    /// The first day whose reports are moved. Those of earlier days are left behind, because the earlier release had
    /// begun to delete them.
    async fn first_day_to_move(&self, today: Day) -> sqlx::Result<Day> {
        let noted = self.setting(FIRST_DAY_SETTING).await?.and_then(|day| day.parse().ok());

        // A day in the future was noted while the clock was wrong.
        Ok(noted.filter(|day| *day <= today).unwrap_or_default())
    }
}

impl Transaction {
    /// Whether an upgrade is under way, so that days may lack their sets and filters don't work on them yet.
    ///
    /// That is the case while old reports move, and afterwards until their days are counted.
    pub(crate) async fn is_upgrading(&mut self) -> sqlx::Result<bool> {
        if self.setting(UPGRADE_SETTING).await?.is_some() {
            return Ok(true);
        }

        // Counting writes counts and sets together, so a day with counts alone has them from an earlier release.
        let query = "SELECT day FROM telemetry_day AS days WHERE day < $1 AND counted IS NULL AND kept IS NOT NULL
            AND EXISTS (SELECT 1 FROM telemetry_count AS counts WHERE counts.day = days.day)
            AND NOT EXISTS (SELECT 1 FROM telemetry_set AS sets WHERE sets.day = days.day) LIMIT 1";
        let waiting: Vec<Day> = self.fetch_column(query, [Day::today().into()]).await?;
        Ok(!waiting.is_empty())
    }

    /// Ends the upgrade of a new database, whose old tables are empty: the migrations have just created them.
    pub(crate) async fn skip_upgrade(&mut self) -> sqlx::Result<()> {
        self.drop_empty_old_tables().await?;
        self.delete_setting(UPGRADE_SETTING).await
    }
}
