//! Advances PostgreSQL sequences that are behind their tables.
//!
//! Logical replication copies rows, but not sequences. New rows would then get numbers that are taken, or that are so
//! low that they look as if they were already rolled up.

use sqlx::AssertSqlSafe;

use crate::store::database::Store;
use crate::store::database::driver::Transaction;

/// The tables whose `number` comes from a sequence.
const TABLES: [&str; 2] = ["telemetry_report", "telemetry_installation"];

impl Store {
    /// Advances the sequences of an open database, whose server may have been replaced in the meantime.
    pub(crate) async fn advance_sequences(&self) -> sqlx::Result<()> {
        if self.connections.sqlite().is_some() {
            return Ok(());
        }

        let mut transaction = self.begin().await?;
        advance_sequences(&mut transaction).await?;
        transaction.commit().await
    }
}

/// Advances lagging sequences, skipping those that the role can't update. Inserts work without that privilege.
pub(crate) async fn advance_sequences(transaction: &mut Transaction) -> sqlx::Result<()> {
    let find = "SELECT name FROM pg_get_serial_sequence($1, 'number') AS name
        WHERE has_sequence_privilege(name, 'SELECT') AND has_sequence_privilege(name, 'UPDATE')";

    for table in TABLES {
        let Some(sequence) = transaction.fetch_column::<String>(find, [table.into()]).await?.pop() else { continue };
        if highest_if_behind(transaction, table, &sequence).await?.is_none() {
            continue;
        }

        // Check again with inserts locked out. Otherwise, this could undo another receiver's progress.
        transaction.execute(AssertSqlSafe(format!("LOCK TABLE {table} IN EXCLUSIVE MODE")), []).await?;
        if let Some(highest) = highest_if_behind(transaction, table, &sequence).await? {
            let advance = "SELECT setval(CAST($1::TEXT AS REGCLASS), $2)";
            transaction.execute(advance, [(&sequence).into(), highest.into()]).await?;
            tracing::info!("Advanced the sequence {sequence} to {highest}, because it was behind its table");
        }
    }
    Ok(())
}

/// Returns whether a constraint is a sequence-generated primary key.
pub(crate) fn is_sequence_key(constraint: &str) -> bool {
    constraint.strip_suffix("_pkey").is_some_and(|table| TABLES.contains(&table))
}

/// Returns the table's highest number, unless the sequence's next value is higher.
async fn highest_if_behind(transaction: &mut Transaction, table: &str, sequence: &str) -> sqlx::Result<Option<i64>> {
    let query = format!(
        "SELECT highest FROM (SELECT MAX(number) AS highest FROM {table}) AS numbers, {sequence}
        WHERE highest >= last_value + CAST(is_called AS INTEGER)"
    );
    Ok(transaction.fetch_column(AssertSqlSafe(query), []).await?.pop())
}
