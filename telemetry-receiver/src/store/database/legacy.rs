//! The tables from before migration 15, which exist until `maintenance::upgrade` has converted them.

use sqlx::AssertSqlSafe;

use super::driver::Transaction;
use super::{Store, settings};

pub(crate) struct OldTable {
    pub(crate) name: &'static str,
    /// The key column for batched deletes in SQLite.
    pub(crate) column: &'static str,
    pub(crate) batch_size: u32,
}

pub(crate) const OLD_TABLES: [OldTable; 8] = [
    OldTable { name: "old_report", column: "rowid", batch_size: 2_000 },
    OldTable { name: "old_inbox", column: "rowid", batch_size: 2_000 },
    OldTable { name: "receipt", column: "key", batch_size: 2_000 },
    OldTable { name: "installation", column: "rowid", batch_size: 2_000 },
    OldTable { name: "counted_day", column: "rowid", batch_size: 2_000 },
    // These rows are large: a set of a million installations takes up to 128 KiB.
    OldTable { name: "installation_set", column: "rowid", batch_size: 200 },
    OldTable { name: "telemetry_fleet", column: "rowid", batch_size: 2_000 },
    OldTable { name: "telemetry_active", column: "day", batch_size: 2_000 },
];

impl Store {
    /// Returns whether an earlier release's reports must be moved before the next rollup.
    pub(crate) async fn has_old_reports(&self) -> sqlx::Result<bool> {
        Ok(self.setting(settings::UPGRADE).await?.is_some())
    }
}

impl Transaction {
    /// Marks a new database as upgraded, dropping the empty legacy tables that the migrations have just created.
    pub(super) async fn skip_upgrade(&mut self) -> sqlx::Result<()> {
        for table in &OLD_TABLES {
            self.drop_table(table).await?;
        }
        self.delete_setting(settings::UPGRADE).await
    }

    pub(in crate::store) async fn drop_table(&mut self, table: &OldTable) -> sqlx::Result<()> {
        self.execute(AssertSqlSafe(format!("DROP TABLE {}", table.name)), []).await.map(drop)
    }
}
