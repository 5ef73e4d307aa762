//! Opens databases: files of SQLite, and PostgreSQL servers. Creates missing files and tables, and changes those of earlier releases.
//!
//! The same statements run on both, except for taking reports.

pub(crate) mod backup;
pub(crate) mod driver;
pub(crate) mod error;
pub(crate) mod lock;
pub(crate) mod log;
mod migration;
pub(crate) mod sqlite;
pub(crate) mod statement;

pub(crate) mod postgres;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::sync::OnceCell;

use self::driver::{Access, Connections, Transaction};
use self::error::{Problem, StoreError};
use self::postgres::Servers;
use crate::files::terminal::Failure;
use crate::files::{directory, is_standard};
use crate::values::identifier::Key;

/// The setting with the day on which the receiver last worked.
pub(crate) const LAST_DAY: &str = "last day";

/// A database.
#[derive(Clone, Debug)]
pub(crate) struct Store {
    location: Location,
    role: Role,
    pub(crate) connections: Arc<Connections>,
    /// Identifies the key. The database has it, too.
    pub(crate) fingerprint: String,
    is_ready: Arc<OnceCell<()>>,
}

/// What a file is opened as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// An upgrade first leaves a copy beside it.
    Database,
    /// It is a copy of a backup, and the backup itself is the way back from its upgrade.
    Backup,
}

impl Store {
    /// Whether a file has no reports yet, so that a new key fits. The receivers of a server share a key from the start.
    pub(crate) async fn is_new(location: &Location) -> Result<bool, StoreError> {
        let Some(path) = location.file() else { return Ok(false) };
        log::check(path)?;
        if fs::metadata(path).map_or(true, |file| file.len() == 0) {
            return Ok(true);
        }
        sqlite::refuse_other_files(path).await.map(|()| false)
    }

    /// Opens a database, or creates the file. A server may be out of reach: then it is opened later.
    pub(crate) async fn open_or_create(location: &Location, key: &Key) -> Result<Self, StoreError> {
        if let Some(path) = location.file() {
            sqlite::create_if_missing(path)?;
            // The command may run as root, and the service as another user.
            if let (Ok(file), Ok(directory)) = (File::open(path), fs::metadata(directory(path))) {
                telemetry_files::give_to_owner(&file, &directory);
            }
        }
        let store = Self::new(location, key).await?;
        match store.prepare().await {
            Err(cause) if matches!(cause.problem(), Some(Problem::Outage(_))) => {
                tracing::warn!("Reports can't be stored yet: {cause}");
            }
            result => result?,
        }
        Ok(store)
    }

    /// Opens a database that exists.
    pub(crate) async fn open(location: &Location, key: &Key) -> Result<Self, StoreError> {
        let store = Self::new(location, key).await?;
        store.prepare().await?;
        Ok(store)
    }

    /// Opens the copy of a backup that is to replace a database.
    pub(crate) async fn open_backup(path: &Path, key: &Key) -> Result<Self, StoreError> {
        let store = Self { role: Role::Backup, ..Self::new(&Location::File(path.to_owned()), key).await? };
        store.prepare().await?;
        Ok(store)
    }

    async fn new(location: &Location, key: &Key) -> Result<Self, StoreError> {
        let connections = match location {
            Location::File(path) => {
                sqlite::refuse_other_files(path).await?;
                Connections::Sqlite(sqlite::pools(path))
            }
            Location::Postgres(servers) => Connections::Postgres(postgres::pools(servers)),
        };
        let connections = Arc::new(connections);
        let location = location.clone();
        Ok(Self {
            location,
            role: Role::Database,
            connections,
            fingerprint: key.fingerprint(),
            is_ready: Arc::default(),
        })
    }

    /// Creates missing tables, and checks the key. Another program may be doing the same.
    pub(crate) async fn prepare(&self) -> Result<(), StoreError> {
        self.is_ready.get_or_try_init(|| self.wait_and_migrate()).await.copied()
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.is_ready.initialized()
    }

    /// The database as it is at this moment.
    pub(crate) async fn snapshot(&self) -> sqlx::Result<Transaction> {
        self.prepare().await?;
        self.connections.begin(Access::Read).await
    }

    /// Begins a change. New reports wait until it ends.
    pub(crate) async fn begin(&self) -> sqlx::Result<Transaction> {
        self.prepare().await?;
        self.connections.begin(Access::Write).await
    }

    /// Finishes what is under way.
    pub(crate) async fn close(&self) {
        self.connections.close().await;
    }
}

/// The setting with the product whose reports the database has.
pub(crate) const PRODUCT: &str = "product";

impl Store {
    pub(crate) async fn setting(&self, name: &str) -> sqlx::Result<Option<String>> {
        self.snapshot().await?.setting(name).await
    }

    /// The value of a setting, which is this one if there was none.
    pub(crate) async fn setting_or_insert(&self, name: &str, value: &str) -> sqlx::Result<String> {
        let mut transaction = self.begin().await?;
        let value = transaction.setting_or_insert(name, value).await?;
        transaction.commit().await?;
        Ok(value)
    }
}

impl Transaction {
    pub(crate) async fn setting(&mut self, name: &str) -> sqlx::Result<Option<String>> {
        let query = "SELECT value FROM setting WHERE name = $1";
        Ok(self.fetch_column(query, [name.into()]).await?.pop())
    }

    pub(crate) async fn setting_or_insert(&mut self, name: &str, value: &str) -> sqlx::Result<String> {
        let insert = "INSERT INTO setting (name, value) VALUES ($1, $2) ON CONFLICT (name) DO NOTHING";
        self.execute(insert, [name.into(), value.into()]).await?;
        self.setting(name).await?.ok_or(sqlx::Error::RowNotFound)
    }

    pub(crate) async fn set(&mut self, name: &str, value: &str) -> sqlx::Result<()> {
        let upsert = "INSERT INTO setting (name, value) VALUES ($1, $2)
            ON CONFLICT (name) DO UPDATE SET value = excluded.value";
        self.execute(upsert, [name.into(), value.into()]).await.map(drop)
    }

    pub(crate) async fn delete_setting(&mut self, name: &str) -> sqlx::Result<()> {
        self.execute("DELETE FROM setting WHERE name = $1", [name.into()]).await.map(drop)
    }
}

/// Where a database is.
#[derive(Clone, Debug)]
pub(crate) enum Location {
    File(PathBuf),
    Postgres(Servers),
}

impl Location {
    /// Reads the value of an option.
    pub(crate) fn read(text: &Path) -> Result<Self, Failure> {
        refuse_standard(text)?;
        match text.to_str().filter(|text| is_url(text)) {
            None => Ok(Self::File(text.to_owned())),
            Some(url) => Servers::read(url).map(Self::Postgres),
        }
    }

    /// The file, unless it is a server.
    pub(crate) fn file(&self) -> Option<&Path> {
        match self {
            Self::File(path) => Some(path),
            Self::Postgres(_) => None,
        }
    }

    /// The given key file, or the one beside the database.
    pub(crate) fn key_file(&self, given: Option<&Path>) -> Result<PathBuf, Failure> {
        match (given, self) {
            (Some(path), _) => refuse_standard(path).map(|()| path.to_owned()),
            (None, Self::File(path)) => Ok(path.with_extension("key")),
            (None, Self::Postgres(_)) => {
                Err("PostgreSQL needs --key-file, the same for all receivers: `telemetry-receiver key FILE` makes one"
                    .into())
            }
        }
    }
}

/// Databases and keys are used more than once.
fn refuse_standard(path: &Path) -> Result<(), Failure> {
    let text = "can't be standard input or output. Write ./- for a file of this name";
    if is_standard(path) { Err(format!("the path - of a database or key file {text}").into()) } else { Ok(()) }
}

/// Also true for a URL with a mistake: no message may show its password as the name of a file.
fn is_url(text: &str) -> bool {
    text.contains("://")
        || text.get(..8).is_some_and(|start| start.eq_ignore_ascii_case("postgres")) && text.contains([':', '@'])
}

/// Whether others could read a password in this value of an option.
pub(crate) fn has_password(text: &str) -> bool {
    let (address, parameters) = text.split_once('?').unwrap_or((text, ""));
    let address = address.split_once("://").map_or(address, |(_, address)| address);
    let user = address.rsplit_once('@').map_or("", |(user, _)| user);
    is_url(text) && (user.contains(':') || parameters.split('&').any(|parameter| parameter.starts_with("password=")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_found_in_urls() {
        for text in ["postgres://u:secret@h/db", "postgres://h/db?password=secret", "postgres//u:secret@h"] {
            assert!(has_password(text), "{text}");
        }
        for text in ["postgres://u@h:5432/db", "postgres://h/db?sslmode=require", "a:b@c.sqlite", "telemetry.sqlite"] {
            assert!(!has_password(text), "{text}");
        }
    }
}
