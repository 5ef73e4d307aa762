//! Why the database can't be used, and whether that can pass.

use std::fmt::Display;
use std::io;
use std::path::PathBuf;

use sqlx::error::DatabaseError;
use sqlx::migrate::MigrateError;
use sqlx::postgres::PgDatabaseError;
use tokio_rustls::rustls::Error as TlsError;

/// The answer to senders and probes. The log has the cause.
pub(crate) const UNAVAILABLE: &str = "the database can't be used now: the log of the receiver says why";

/// PostgreSQL's code for a table that can't be dropped because a view or a foreign key depends on it.
const DEPENDENT_OBJECTS: &str = "2BP01";

/// What an error of the database means.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Problem {
    /// The server is away, overloaded or read-only. That can pass without a change of settings.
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
        let cause = match cause {
            sqlx::Error::Database(cause) => cause,
            sqlx::Error::Tls(cause) => return Self::of_tls(cause),
            sqlx::Error::Io(cause) if cause.get_ref().and_then(|cause| cause.downcast_ref::<TlsError>()).is_some() => {
                return Self::of_tls(cause);
            }
            sqlx::Error::Io(cause) => return Self::Outage(cause.to_string()),
            sqlx::Error::PoolTimedOut => {
                return Self::Outage("it does not answer, or has no free connection".to_owned());
            }
            sqlx::Error::Configuration(_) | sqlx::Error::Migrate(_) => return Self::Settings(cause.to_string()),
            cause => return Self::Other(cause.to_string()),
        };
        let (code, text) = (cause.code().unwrap_or_default(), cause.message().to_owned());
        // PostgreSQL has codes of five characters. SQLite has numbers, with details above the first byte.
        match (&*code, code.parse().unwrap_or(0)) {
            ("26000" | "42P05", _) => {
                Self::Other("PgBouncer pools transactions: add statement-cache-capacity=0 to the URL".to_owned())
            }
            // A page that reads the tables in another order can cause a deadlock.
            ("55P03" | "40P01", _) => Self::Locked,
            (DEPENDENT_OBJECTS, _) => Self::Other(dependents(&**cause)),
            (code, _) if code.len() == 5 => {
                let is_outage = ["25006", "53", "57"].iter().any(|class| code.starts_with(class));
                if is_outage { Self::Outage(text) } else { Self::Other(text) }
            }
            // SQLite can't make its log or its shared memory larger.
            (_, 4874 | 5386) => Self::FullDisk,
            (_, code) => match code & 0xff {
                5 => Self::Locked,
                8 | 14 => Self::Unwritable,
                11 => Self::Damaged,
                13 => Self::FullDisk,
                26 => Self::OtherProgram,
                _ => Self::Other(text),
            },
        }
    }

    /// Waiting does not help.
    fn of_tls(cause: &dyn Display) -> Self {
        let cause = cause.to_string().replace("UnknownIssuer", "unknown authority");
        Self::Other(format!("no TLS with the server: {cause}. Check sslmode, sslrootcert and the host in the URL"))
    }

    /// Whether it can pass while the options of the receiver and the files stay as they are.
    pub(crate) fn can_pass(&self) -> bool {
        !matches!(self, Self::Unwritable | Self::Damaged | Self::OtherProgram | Self::Settings(_))
    }
}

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
        "another program has locked the database for a minute: end it, or wait if it is a receiver that updates the tables"
    )]
    Locked,
    #[error("can't add a table or view to the database: {0}. If it is yours, rename it, and start again")]
    NameTaken(String),
    #[error("can't upgrade the tables, because {0}. Nothing was changed: drop what depends on them, and start again")]
    InUse(String),
    #[error(
        "the database belongs to a newer release: install that one again, or restore the backup from before its update"
    )]
    Newer,
    #[error("can't use the database: {0}")]
    Migrate(MigrateError),
    #[error("can't use the database: {}", Problem::new(.0))]
    Sql(#[from] sqlx::Error),
}

impl StoreError {
    /// Explains why a statement could not change the tables.
    pub(super) fn of_migration(cause: sqlx::Error) -> Self {
        match cause.as_database_error() {
            Some(cause) if is_taken(cause) => Self::NameTaken(cause.message().to_owned()),
            Some(cause) if cause.code().is_some_and(|code| code == DEPENDENT_OBJECTS) => Self::InUse(dependents(cause)),
            _ => Self::Sql(cause),
        }
    }

    /// What an error of the database means, if this is one.
    pub(crate) fn problem(&self) -> Option<Problem> {
        if let Self::Sql(cause) = self { Some(Problem::new(cause)) } else { None }
    }

    /// Whether it can pass while the options of the receiver and the files stay as they are.
    pub(crate) fn can_pass(&self) -> bool {
        match self {
            Self::Locked => true,
            Self::Create { cause, .. } => cause.kind() == io::ErrorKind::StorageFull,
            cause => cause.problem().is_some_and(|problem| problem.can_pass()),
        }
    }
}

/// Whether a new table or view has the name of an existing one. The texts of PostgreSQL can be in another language.
fn is_taken(cause: &dyn DatabaseError) -> bool {
    cause.code().is_some_and(|code| code == "42P07") || cause.message().ends_with(" already exists")
}

/// What keeps PostgreSQL from dropping a table, such as `view growth depends on table daily`.
fn dependents(cause: &dyn DatabaseError) -> String {
    let detail = cause.try_downcast_ref::<PgDatabaseError>().and_then(PgDatabaseError::detail);
    detail.unwrap_or(cause.message()).replace('\n', ", ")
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
