//! Step 3 of an upgrade: empties and drops the tables of earlier releases.
//!
//! A setting lists the tables that are left. Their names alone would not do, because an analyst may later create a
//! table called `installation`.

use sqlx::AssertSqlSafe;

use crate::store::database::driver::Transaction;
use crate::store::database::error::Problem;
use crate::store::database::lock::LockedStore;

/// The setting with the names of the tables that are left, separated by spaces.
const SETTING: &str = "old tables";

struct OldTable {
    name: &'static str,
    /// The column by which SQLite deletes a batch.
    column: &'static str,
    rows_in_batch: u32,
}

const OLD_TABLES: [OldTable; 8] = [
    OldTable { name: "old_report", column: "rowid", rows_in_batch: 2_000 },
    OldTable { name: "old_inbox", column: "rowid", rows_in_batch: 2_000 },
    OldTable { name: "receipt", column: "key", rows_in_batch: 2_000 },
    OldTable { name: "installation", column: "rowid", rows_in_batch: 2_000 },
    OldTable { name: "counted_day", column: "rowid", rows_in_batch: 2_000 },
    // The set of a million installations has up to 128 KiB.
    OldTable { name: "installation_set", column: "rowid", rows_in_batch: 200 },
    OldTable { name: "telemetry_fleet", column: "rowid", rows_in_batch: 2_000 },
    OldTable { name: "telemetry_active", column: "day", rows_in_batch: 2_000 },
];

impl LockedStore {
    /// Drops the old tables that are left. One that can't be dropped gets a warning, and another try the next time.
    ///
    /// In PostgreSQL, an analyst's view or a running `pg_dump` can be in the way. Neither is a reason not to count.
    pub(super) async fn drop_old_tables(&self) -> sqlx::Result<()> {
        let Some(noted) = self.setting(SETTING).await? else { return Ok(()) };
        let mut left: Vec<_> = noted.split(' ').collect();

        for table in &OLD_TABLES {
            if !left.contains(&table.name) {
                continue;
            }

            let others: Vec<_> = left.iter().copied().filter(|name| *name != table.name).collect();
            match self.drop_old_table(table, &others).await {
                Ok(()) => left = others,
                Err(cause) => tracing::warn!(
                    "Can't drop the obsolete table {}, which is no longer updated (query the usage view instead): {}",
                    table.name,
                    Problem::new(&cause)
                ),
            }
        }
        Ok(())
    }

    async fn drop_old_table(&self, table: &OldTable, others: &[&str]) -> sqlx::Result<()> {
        // Even if the table has to stay, its data must not outlast `--retention`.
        self.empty_old_table(table).await?;

        let mut transaction = self.begin().await?;
        transaction.drop_table(table).await?;
        if others.is_empty() {
            transaction.delete_setting(SETTING).await?;
        } else {
            transaction.set(SETTING, &others.join(" ")).await?;
        }
        transaction.commit().await
    }

    async fn empty_old_table(&self, table: &OldTable) -> sqlx::Result<()> {
        let OldTable { name, column, rows_in_batch } = table;

        // SQLite overwrites every deleted page while new reports wait, so it deletes in batches.
        let statement = match self.connections.sqlite() {
            Some(_) => {
                format!("DELETE FROM {name} WHERE {column} IN (SELECT {column} FROM {name} LIMIT {rows_in_batch})")
            }
            None => format!("TRUNCATE {name}"),
        };

        loop {
            let mut transaction = self.begin().await?;
            let deleted = transaction.execute(AssertSqlSafe(statement.as_str()), []).await?;
            transaction.commit().await?;
            if deleted < u64::from(*rows_in_batch) {
                return Ok(());
            }
        }
    }
}

impl Transaction {
    /// Notes that the old tables are not needed any more.
    pub(super) async fn note_old_tables(&mut self) -> sqlx::Result<()> {
        self.set(SETTING, &OLD_TABLES.map(|table| table.name).join(" ")).await
    }

    pub(super) async fn drop_empty_old_tables(&mut self) -> sqlx::Result<()> {
        for table in &OLD_TABLES {
            self.drop_table(table).await?;
        }
        Ok(())
    }

    async fn drop_table(&mut self, table: &OldTable) -> sqlx::Result<()> {
        self.execute(AssertSqlSafe(format!("DROP TABLE {}", table.name)), []).await.map(drop)
    }
}
