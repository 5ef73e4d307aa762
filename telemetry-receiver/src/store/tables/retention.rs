//! Stores the retention period, by which every receiver of a database deletes reports.

use crate::policy::DEFAULT_RETENTION_DAYS;
use crate::store::database::{Store, settings};
use crate::values::day::Day;

impl Store {
    /// Returns the first day whose reports are kept.
    pub(crate) async fn retention_start(&self, today: Day) -> sqlx::Result<Day> {
        Ok(today - self.stored_retention().await?.unwrap_or(DEFAULT_RETENTION_DAYS))
    }

    /// Saves `--retention`, in days, if it is set. Returns the first day whose reports are kept.
    ///
    /// The value is saved as the default, so that a second receiver without `--retention` doesn't expire data early.
    pub(crate) async fn apply_retention(&self, retention: Option<i64>, today: Day) -> sqlx::Result<Day> {
        let Some(days) = retention else { return self.retention_start(today).await };

        // Don't read the setting back, because another process may already have replaced it.
        self.set_if_changed(settings::RETENTION, &days.to_string()).await?;
        Ok(today - days)
    }

    /// Returns the last `--retention` in days, or `None` if it has never been set.
    pub(crate) async fn stored_retention(&self) -> sqlx::Result<Option<i64>> {
        Ok(self.setting(settings::RETENTION).await?.and_then(|days| days.parse().ok()))
    }

    /// Stores a retention period unless there already is one. Returns `true` if it was stored.
    pub(in crate::store) async fn insert_retention(&self, days: i64) -> sqlx::Result<bool> {
        let insert = "INSERT INTO setting (name, value) VALUES ($1, $2) ON CONFLICT (name) DO NOTHING";
        let days = days.to_string();

        let mut transaction = self.begin().await?;
        let inserted = transaction.execute(insert, [settings::RETENTION.into(), days.as_str().into()]).await?;
        transaction.commit().await?;
        Ok(inserted > 0)
    }
}
