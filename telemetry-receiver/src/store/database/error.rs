//! Why the database can't be used, and whether that is transient.

use std::fmt::Display;
use std::io;
use std::path::PathBuf;

use sqlx::error::DatabaseError;
use sqlx::migrate::MigrateError;
use sqlx::postgres::PgDatabaseError;
use tokio_rustls::rustls::Error as TlsError;

/// What senders and health checks are told. The log has the cause.
pub(crate) const UNAVAILABLE: &str = "the database can't be used now: the log of the receiver says why";

/// What an error of the database means.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Problem {
    /// The server is away, overloaded or read-only. That is transient.
    #[error("{0}")]
    Outage(String),
    #[error("another program has locked it")]
    Locked,
    #[error("the disk is full")]
    FullDisk,
    #[error("SQLite can't write the file or its directory: check their owner")]
    Unwritable,
    #[error("the file is damaged: use a backup, with `telemetry-receiver restore FILE`")]
    Damaged,
    #[error("the file belongs to another program")]
    OtherProgram,
    #[error("{0}")]
    Settings(String),
    #[error("{0}")]
    Other(String),
}

impl Problem {
    pub(crate) fn new(cause: &sqlx::Error) -> Self {
        match cause {
            sqlx::Error::Database(cause) => match cause.try_downcast_ref::<PgDatabaseError>() {
                Some(cause) => Self::of_postgres(cause),
                None => Self::of_sqlite(&**cause),
            },
            sqlx::Error::Tls(cause) => Self::of_tls(cause),
            sqlx::Error::Io(cause) => match cause.get_ref() {
                Some(inner) if inner.is::<TlsError>() => Self::of_tls(cause),
                _ => Self::Outage(cause.to_string()),
            },
            sqlx::Error::PoolTimedOut => Self::Outage("it does not answer, or has no free connection".to_owned()),
            sqlx::Error::ColumnDecode { source, .. } => Self::Other(source.to_string()),
            sqlx::Error::Configuration(_) | sqlx::Error::Migrate(_) => Self::Settings(cause.to_string()),
            cause => Self::Other(cause.to_string()),
        }
    }

    /// Whether it may be gone at the next attempt, even if the options of the receiver and the files stay as they are.
    pub(crate) fn is_transient(&self) -> bool {
        !matches!(self, Self::Unwritable | Self::Damaged | Self::OtherProgram | Self::Settings(_))
    }

    fn of_postgres(cause: &PgDatabaseError) -> Self {
        use postgres_code::*;

        match cause.code() {
            UNKNOWN_STATEMENT | DUPLICATE_STATEMENT => {
                Self::Other("PgBouncer pools transactions: add statement-cache-capacity=0 to the URL".to_owned())
            }
            // During an upgrade, a reader that takes the tables in another order can cause a deadlock.
            LOCK_NOT_AVAILABLE | DEADLOCK => Self::Locked,
            DEPENDENT_OBJECTS => Self::Other(dependents(cause)),
            code if code == READ_ONLY || code.starts_with(NO_RESOURCES) || code.starts_with(SHUTDOWN) => {
                Self::Outage(cause.message().to_owned())
            }
            _ => Self::Other(cause.message().to_owned()),
        }
    }

    fn of_sqlite(cause: &dyn DatabaseError) -> Self {
        use sqlite_code::*;

        let code = cause.code().and_then(|code| code.parse().ok()).unwrap_or(0);
        if [SHARED_MEMORY_SIZE, SHARED_MEMORY_MAP].contains(&code) {
            return Self::FullDisk;
        }

        // The higher bytes have details.
        match code & 0xff {
            BUSY => Self::Locked,
            READ_ONLY | CANT_OPEN => Self::Unwritable,
            CORRUPT => Self::Damaged,
            FULL => Self::FullDisk,
            NOT_A_DATABASE => Self::OtherProgram,
            _ => Self::Other(cause.message().to_owned()),
        }
    }

    /// This is no outage, because waiting does not help.
    fn of_tls(cause: &dyn Display) -> Self {
        let cause = cause.to_string().replace("UnknownIssuer", "unknown authority");
        Self::Other(format!("no TLS with the server: {cause}. Check sslmode, sslrootcert and the host in the URL"))
    }
}

/// Why the database can't be opened or changed, and how to fix that.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StoreError {
    #[error("can't create {}: {cause}. Name a new file in a directory that can be written", path.display())]
    Create { path: PathBuf, cause: io::Error },
    #[error("can't lock {}: {cause}. The receiver has to be able to write in this directory", path.display())]
    Lock { path: PathBuf, cause: io::Error },
    #[error("the file of the database belongs to another program: give another --database")]
    OtherFile,
    #[error(
        "{} has the newest reports of a database whose file {problem}: put that file back, or use `telemetry-receiver restore BACKUP`, which keeps both",
        log.display()
    )]
    OtherLog { log: PathBuf, problem: &'static str },
    #[error("the database belongs to another key file: give the one that was created with it")]
    OtherKey,
    #[error("the database has reports of {0}: give another --database for this product")]
    OtherProduct(String),
    #[error("the database has the encoding {0}: create it with ENCODING 'UTF8' TEMPLATE template0")]
    Encoding(String),
    #[error("use pg_dump for a copy of a PostgreSQL database")]
    NoBackup,
    #[error(
        "the text is still in the database's log, because another program reads the database. End it, and run this again"
    )]
    StillInLog,
    #[error(
        "another program has locked the database for a minute: end it, or wait if it is a receiver that upgrades the tables"
    )]
    Locked,
    #[error("can't add a table or view to the database: {0}. If it is yours, rename it, and start again")]
    NameTaken(String),
    #[error("can't upgrade the tables, because {0}. Nothing was changed: drop what depends on them, and start again")]
    InUse(String),
    #[error("can't upgrade the tables, because of an {0}. Nothing was changed: drop that view, and start again")]
    BrokenView(String),
    #[error(
        "the database belongs to a newer release: install that one again, or restore the backup from before its upgrade"
    )]
    Newer,
    #[error("can't use the database: {0}")]
    Migrate(MigrateError),
    #[error("can't use the database: {}", Problem::new(.0))]
    Sql(#[from] sqlx::Error),
}

impl StoreError {
    /// Explains why a statement could not change the tables.
    pub(super) fn of_migration(error: sqlx::Error) -> Self {
        let Some(cause) = error.as_database_error() else { return Self::Sql(error) };
        let message = cause.message();

        // PostgreSQL's messages can be in another language, and SQLite has no codes for these problems.
        match cause.try_downcast_ref::<PgDatabaseError>() {
            Some(cause) if cause.code() == postgres_code::DEPENDENT_OBJECTS => Self::InUse(dependents(cause)),
            Some(cause) if cause.code() == postgres_code::DUPLICATE_TABLE => Self::NameTaken(message.to_owned()),
            _ if message.ends_with(" already exists") => Self::NameTaken(message.to_owned()),
            _ if message.starts_with("there is already another table") => Self::NameTaken(message.to_owned()),
            // SQLite checks all views when it renames a table, also those that don't use it.
            _ if message.starts_with("error in view ") => Self::BrokenView(message.to_owned()),
            _ => Self::Sql(error),
        }
    }

    /// What an error of the database means, if this is one.
    pub(crate) fn problem(&self) -> Option<Problem> {
        if let Self::Sql(cause) = self { Some(Problem::new(cause)) } else { None }
    }

    /// Whether it may be gone at the next attempt, even if the options of the receiver and the files stay as they are.
    pub(crate) fn is_transient(&self) -> bool {
        match self {
            Self::Locked => true,
            Self::Create { cause, .. } => cause.kind() == io::ErrorKind::StorageFull,
            cause => cause.problem().is_some_and(|problem| problem.is_transient()),
        }
    }
}

impl From<MigrateError> for StoreError {
    fn from(cause: MigrateError) -> Self {
        match cause {
            MigrateError::ExecuteMigration(cause, _) => Self::of_migration(cause),
            MigrateError::VersionMissing(_) => Self::Newer,
            MigrateError::Execute(cause) => Self::Sql(cause),
            cause => Self::Migrate(cause),
        }
    }
}

impl From<StoreError> for sqlx::Error {
    fn from(cause: StoreError) -> Self {
        match cause {
            StoreError::Sql(cause) => cause,
            StoreError::Migrate(cause) => cause.into(),
            cause => Self::Configuration(cause.into()),
        }
    }
}

/// What keeps PostgreSQL from dropping a table, such as `view growth depends on table daily`.
fn dependents(cause: &PgDatabaseError) -> String {
    cause.detail().unwrap_or(cause.message()).replace('\n', ", ")
}

/// PostgreSQL's manual lists these in the appendix "Error Codes".
mod postgres_code {
    pub(super) const READ_ONLY: &str = "25006";
    pub(super) const UNKNOWN_STATEMENT: &str = "26000";
    pub(super) const DEPENDENT_OBJECTS: &str = "2BP01";
    pub(super) const DEADLOCK: &str = "40P01";
    pub(super) const DUPLICATE_STATEMENT: &str = "42P05";
    pub(super) const DUPLICATE_TABLE: &str = "42P07";
    pub(super) const LOCK_NOT_AVAILABLE: &str = "55P03";

    // These are classes, which are the first two characters of a code.
    pub(super) const NO_RESOURCES: &str = "53";
    pub(super) const SHUTDOWN: &str = "57";
}

/// SQLite's manual lists these under "Result and Error Codes".
mod sqlite_code {
    pub(super) const BUSY: i32 = 5;
    pub(super) const READ_ONLY: i32 = 8;
    pub(super) const CORRUPT: i32 = 11;
    pub(super) const FULL: i32 = 13;
    pub(super) const CANT_OPEN: i32 = 14;
    pub(super) const NOT_A_DATABASE: i32 = 26;

    // On a full disk, the file with the index of the log can't grow.
    pub(super) const SHARED_MEMORY_SIZE: i32 = 4874;
    pub(super) const SHARED_MEMORY_MAP: i32 = 5386;
}
