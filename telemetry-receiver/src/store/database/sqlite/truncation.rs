//! Empties the WAL after an erasure, while other programs use the database.
//!
//! SQLite gives up at once if another checkpoint is running, and after the busy timeout if a reader still needs the WAL.
//! A running receiver can cause both, so a single attempt isn't enough.

use std::time::{Duration, Instant};

use sqlx::SqlitePool;
use tokio::time;

use crate::store::database::error::StoreError;

/// The pause between attempts, in which a waiting writer gets its turn.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Truncates the WAL. If that is blocked, calls `on_wait`, and retries until `timeout` has passed.
pub(crate) async fn run(writing: &SqlitePool, timeout: Duration, on_wait: impl FnOnce()) -> Result<(), StoreError> {
    if try_truncate(writing).await? {
        return Ok(());
    }

    on_wait();
    let start = Instant::now();
    while start.elapsed() < timeout {
        time::sleep(RETRY_INTERVAL).await;

        // Truncation blocks ingestion while it waits for readers, so don't try it while one is known to lag behind.
        if try_copy_all_pages(writing).await? && try_truncate(writing).await? {
            return Ok(());
        }
    }
    Err(StoreError::StillInWal)
}

async fn try_truncate(writing: &SqlitePool) -> sqlx::Result<bool> {
    let was_blocked: bool = sqlx::query_scalar("PRAGMA wal_checkpoint(TRUNCATE)").fetch_one(writing).await?;
    Ok(!was_blocked)
}

/// Copies the WAL into the database file without blocking anyone, and returns whether all of it is there.
async fn try_copy_all_pages(writing: &SqlitePool) -> sqlx::Result<bool> {
    let checkpoint = sqlx::query_as("PRAGMA wal_checkpoint(PASSIVE)");
    let (was_blocked, pages, copied_pages): (bool, i64, i64) = checkpoint.fetch_one(writing).await?;
    Ok(!was_blocked && copied_pages == pages)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use tempfile::TempDir;
    use tokio::sync::oneshot;

    use super::*;
    use crate::store::database::Role;
    use crate::store::database::sqlite::{create_if_missing, pools};

    /// Opens a connection, as another program would.
    async fn connect(directory: &TempDir, statements: &'static str) -> SqlitePool {
        let path = directory.path().join("db");
        create_if_missing(&path).unwrap();

        let pool = pools(&path, Role::Database).writing;
        sqlx::raw_sql(statements).execute(&pool).await.unwrap();
        pool
    }

    #[tokio::test]
    async fn truncation_waits_for_another_checkpoint() {
        let directory = tempfile::tempdir().unwrap();
        let own = connect(&directory, "CREATE TABLE report (number)").await;
        let other = connect(&directory, "PRAGMA busy_timeout = 3600000").await;
        let writer = connect(&directory, "SELECT 1").await;

        // The other checkpoint holds its lock while it waits for this transaction.
        let transaction = writer.begin_with("BEGIN IMMEDIATE").await.unwrap();
        tokio::spawn(async move { while !try_truncate(&other).await.unwrap() {} });
        while try_copy_all_pages(&own).await.unwrap() {}

        let (on_wait, waiting) = oneshot::channel();
        let commit = async {
            waiting.await.unwrap();
            transaction.commit().await.unwrap();
        };
        let (result, ()) = tokio::join!(run(&own, Duration::MAX, || on_wait.send(()).unwrap()), commit);

        result.unwrap();
    }

    #[tokio::test]
    async fn truncation_fails_if_a_reader_outlasts_the_timeout() {
        let directory = tempfile::tempdir().unwrap();
        let own = connect(&directory, "CREATE TABLE report (number); PRAGMA busy_timeout = 0").await;
        let reader = connect(&directory, "SELECT 1").await;
        let mut snapshot = reader.begin().await.unwrap();
        sqlx::query("SELECT * FROM report").execute(&mut *snapshot).await.unwrap();

        let result = run(&own, RETRY_INTERVAL, || {}).await;

        assert_matches!(result, Err(StoreError::StillInWal));
    }
}
