//! Step 3 of an upgrade: empties and drops the tables of earlier releases.
//!
//! A setting tracks the remaining tables. Dropping them by name alone would be unsafe, because a user might later
//! create their own table called `installation`.

use sqlx::AssertSqlSafe;

use crate::store::database::driver::Transaction;
use crate::store::database::error::Problem;
use crate::store::database::legacy::{OLD_TABLES, OldTable};
use crate::store::database::lock::LockedStore;
use crate::store::database::settings;

/// Drops the remaining old tables. A failure is logged and retried next time.
///
/// In PostgreSQL, an analyst's view or a running `pg_dump` can block this, which must not stop the rollup.
pub(super) async fn drop_old_tables(store: &LockedStore) -> sqlx::Result<()> {
    let Some(stored) = store.setting(settings::OLD_TABLES).await? else { return Ok(()) };
    let mut left: Vec<_> = stored.split(' ').collect();

    for table in &OLD_TABLES {
        if !left.contains(&table.name) {
            continue;
        }

        let others: Vec<_> = left.iter().copied().filter(|name| *name != table.name).collect();
        match drop_old_table(store, table, &others).await {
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

async fn drop_old_table(store: &LockedStore, table: &OldTable, others: &[&str]) -> sqlx::Result<()> {
    // Empty the table first, so that its data doesn't outlive `--retention` even if the drop fails.
    empty_old_table(store, table).await?;

    let mut transaction = store.begin().await?;
    transaction.drop_table(table).await?;
    if others.is_empty() {
        transaction.delete_setting(settings::OLD_TABLES).await?;
    } else {
        transaction.set(settings::OLD_TABLES, &others.join(" ")).await?;
    }
    transaction.commit().await
}

async fn empty_old_table(store: &LockedStore, table: &OldTable) -> sqlx::Result<()> {
    let OldTable { name, column, batch_size } = table;

    // SQLite overwrites every deleted page, which blocks ingestion, so delete in batches.
    let statement = match store.connections.sqlite() {
        Some(_) => {
            format!("DELETE FROM {name} WHERE {column} IN (SELECT {column} FROM {name} LIMIT {batch_size})")
        }
        None => format!("TRUNCATE {name}"),
    };

    loop {
        let mut transaction = store.begin().await?;
        let deleted = transaction.execute(AssertSqlSafe(statement.as_str()), []).await?;
        transaction.commit().await?;
        if deleted < u64::from(*batch_size) {
            return Ok(());
        }
    }
}

/// Schedules the old tables to be dropped.
pub(super) async fn schedule_old_table_drop(transaction: &mut Transaction) -> sqlx::Result<()> {
    transaction.set(settings::OLD_TABLES, &OLD_TABLES.map(|table| table.name).join(" ")).await
}
