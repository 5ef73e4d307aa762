//! Copies of a database file.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions, Connection, SqliteConnection};

use super::error::{Problem, StoreError};
use super::{Location, Store, log, sqlite};
use crate::files::{NewFile, directory, with_ending};

/// The ending of the copy that an update of the tables leaves beside a file. It is the way back to the release before.
const EARLIER: &str = ".before-update";

/// The update needs so much besides the copy and the new tables, in bytes.
const LOG: u64 = 64 << 20;

/// `serve` deletes that copy after so long.
const KEPT: Duration = Duration::from_secs(7 * 24 * 3600);

impl Store {
    /// Writes a copy of the database into an empty file.
    pub(crate) async fn backup(&self, path: &Path) -> Result<(), StoreError> {
        let pools = self.connections.sqlite().ok_or(StoreError::NoBackup)?;
        let mut connection = pools.reading.acquire().await?;
        Ok(copy(&mut connection, path).await?)
    }

    /// Deletes the copy from before an update when it is old.
    pub(crate) fn delete_earlier(&self) {
        let Some(copy) = self.location.file().map(earlier) else { return };
        let age = fs::metadata(&copy).and_then(|file| file.modified()).ok().and_then(|time| time.elapsed().ok());
        if age.is_some_and(|age| age > KEPT) {
            let _ = fs::remove_file(copy);
        }
    }
}

/// Copies a database with its log, and finds damaged pages. It changes neither file.
pub(crate) async fn copy_file(from: &Path, to: &Path) -> Result<(), StoreError> {
    let options = SqliteConnectOptions::new().filename(from).read_only(true).disable_statement_logging();
    // Then a file on a disk that can't be written can be read, too.
    let has_log = with_ending(&log::file_of(from), log::LOGS[0]).exists();
    let mut connection = options.immutable(!has_log).connect().await?;
    sqlite::create_if_missing(to)?;
    copy(&mut connection, to).await?;
    Ok(connection.close().await?)
}

async fn copy(connection: &mut SqliteConnection, path: &Path) -> sqlx::Result<()> {
    let copied = sqlx::query("VACUUM INTO $1").bind(path.to_string_lossy().into_owned()).execute(connection).await;
    if copied.is_err() {
        // On a full disk, SQLite leaves it.
        let _ = fs::remove_file(with_ending(path, "-journal"));
    }
    copied?;
    Ok(log::set_number(path)?)
}

fn earlier(path: &Path) -> PathBuf {
    with_ending(&log::file_of(path), EARLIER)
}

/// Copies a file whose tables will change. Without room for a copy, the update goes on.
pub(crate) async fn keep_earlier(location: &Location) {
    let Some(path) = location.file().filter(|path| path.exists() && !earlier(path).exists()) else { return };
    let copy = async || {
        let options = SqliteConnectOptions::new().filename(path).read_only(true).disable_statement_logging();
        let mut connection = options.connect().await?;
        let is_old = "SELECT name FROM sqlite_master WHERE name = 'receipt' AND NOT EXISTS (
            SELECT 1 FROM sqlite_master WHERE name = 'telemetry_report')";
        if sqlx::query(is_old).fetch_optional(&mut connection).await?.is_some() {
            let size = fs::metadata(path)?.len();
            if fs4::available_space(directory(path))? < 2 * size + LOG {
                return Err(io::Error::other("the disk has too little room for it and the new tables").into());
            }
            tracing::info!("Updating the tables of an earlier release, after a copy to {}", earlier(path).display());
            let new = NewFile::create(&earlier(path))?;
            copy(&mut connection, new.file.path()).await?;
            new.finish()?;
        }
        connection.close().await
    };
    if let Err(cause) = copy().await {
        tracing::warn!("The tables of the database change, and no copy leads back: {}", Problem::new(&cause));
    }
}

/// Moves the log of a database into its file, unless another program uses it.
pub(crate) async fn empty_log(path: &Path) -> sqlx::Result<()> {
    let mut connection = SqliteConnectOptions::new().filename(path).disable_statement_logging().connect().await?;
    sqlx::query("PRAGMA wal_checkpoint(TRUNCATE)").execute(&mut connection).await?;
    connection.close().await
}
