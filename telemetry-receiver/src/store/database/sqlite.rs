//! What only SQLite needs.

use std::io;
use std::path::Path;
use std::time::Duration;

use sqlx::sqlite::{SqliteAutoVacuum, SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteSynchronous};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, SqlitePool};

use super::error::{Problem, StoreError};
use super::statement::Value;

/// How long a command waits for the receiver, and the receiver for a command.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// Rows that SQLite's thread reads ahead. With fewer, it waits for its reader again and again.
const ROWS: usize = 1024;

/// Fails if a file has something other than the tables of a receiver. It changes nothing.
pub(super) async fn refuse_other_files(path: &Path) -> Result<(), StoreError> {
    let options = SqliteConnectOptions::new().filename(path).busy_timeout(BUSY_TIMEOUT).disable_statement_logging();
    let mut connection = options.connect().await?;
    let query = "SELECT name FROM sqlite_master WHERE type = 'table'";
    let tables: Vec<String> = match sqlx::query_scalar(query).fetch_all(&mut connection).await {
        Err(cause) if matches!(Problem::new(&cause), Problem::OtherProgram) => return Err(StoreError::OtherFile),
        tables => tables?,
    };
    connection.close().await?;
    let is_own = tables.is_empty() || tables.iter().any(|name| ["receipt", "telemetry_report"].contains(&&**name));
    if is_own { Ok(()) } else { Err(StoreError::OtherFile) }
}

/// The most rows of parameters in one statement.
const MOST: usize = 512;

#[derive(Debug)]
pub(crate) struct Pools {
    pub(crate) reading: SqlitePool,
    pub(crate) writing: SqlitePool,
}

pub(crate) fn pools(path: &Path) -> Pools {
    // An image may have no directory for temporary files.
    let options = SqliteConnectOptions::new().filename(path).disable_statement_logging().busy_timeout(BUSY_TIMEOUT);
    let options = options.row_buffer_size(ROWS).pragma("temp_store", "MEMORY");
    // On a full disk, pages can still be read: nothing may be written for them. Mapping the file saves a copy of each set.
    let reading = options.clone().read_only(true).pragma("mmap_size", "1073741824");
    // 4 MiB of memory, so that fewer pages are read, and a log of 32 MiB: pages that change often move to the file less often.
    // While another program reads, the log gets longer. Then SQLite shortens it again.
    let writing = options
        // Applies to new files.
        .auto_vacuum(SqliteAutoVacuum::Incremental)
        .journal_mode(SqliteJournalMode::Wal)
        .synchronous(SqliteSynchronous::Full)
        .pragma("secure_delete", "ON")
        .pragma("cache_size", "-4096")
        .pragma("wal_autocheckpoint", "8000")
        .pragma("journal_size_limit", "33554432");
    // The driver would warn of each slow connection.
    let pool = || SqlitePoolOptions::new().acquire_slow_threshold(Duration::MAX).test_before_acquire(false);
    Pools {
        reading: pool().max_connections(4).connect_lazy_with(reading),
        // SQLite lets one connection write at a time.
        writing: pool().max_connections(1).connect_lazy_with(writing),
    }
}

/// The next rows, and a statement in which `{rows}` stands for a query that returns them.
pub(super) fn next_rows<'v, const COLUMNS: usize>(
    statement: &str,
    rows: &mut impl ExactSizeIterator<Item = [Value<'v>; COLUMNS]>,
) -> Option<(AssertSqlSafe<String>, Vec<Value<'v>>)> {
    // With few lengths, few statements are prepared. Parameters without a value are NULL.
    let length = rows.len().next_power_of_two().min(MOST);
    let values: Vec<_> = rows.by_ref().take(length).flatten().collect();
    // SQLite looks up numbered parameters by name, which is slow if there are many.
    let row = format!("({})", ["?"].repeat(COLUMNS).join(","));
    let query = format!("SELECT * FROM (VALUES {}) WHERE column1 IS NOT NULL", [row.as_str()].repeat(length).join(","));
    // Without FAIL, SQLite copies each page that it changes, to undo only this statement. Here an error ends the transaction.
    let statement = statement.replace("INSERT INTO", "INSERT OR FAIL INTO").replace("{rows}", &query);
    (!values.is_empty()).then_some((AssertSqlSafe(statement), values))
}

/// Creates the file if it is missing. Only this user can read it.
pub(super) fn create_if_missing(path: &Path) -> Result<(), StoreError> {
    match telemetry_files::create_private(path) {
        Err(cause) if cause.kind() != io::ErrorKind::AlreadyExists => {
            Err(StoreError::Create { path: path.to_owned(), cause })
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use sqlx::SqlSafeStr;

    use super::*;

    #[test]
    fn rows_are_split_into_few_lengths() {
        let mut rows = vec![[Value::from(1)]; 600].into_iter();
        let parts = std::iter::from_fn(|| next_rows("{rows}", &mut rows));
        let lengths = parts.map(|(sql, values)| (sql.into_sql_str().as_str().matches('?').count(), values.len()));
        assert_eq!(lengths.collect::<Vec<_>>(), [(512, 512), (128, 88)]);
    }
}
