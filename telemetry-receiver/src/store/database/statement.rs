//! Query parameters and result rows that work with both SQLite and PostgreSQL.

use std::borrow::Cow;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use sqlx::error::BoxDynError;
use sqlx::postgres::PgRow;
use sqlx::sqlite::SqliteRow;
use sqlx::{Database, Decode, FromRow, Type};
use tokio::time;

use super::error::Problem;
use crate::values::day::Day;

/// The client-side timeout for a statement, because a server can accept connections and then hang.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(10);

/// Statements slower than this trigger a warning, at most once per [`WARNING_INTERVAL`].
const SLOW_THRESHOLD: Duration = Duration::from_secs(1);
const WARNING_INTERVAL: Duration = Duration::from_hours(1);

/// Expands `$code` for both the `Sqlite` and `Postgres` variants of an enum, whose payloads have different types.
macro_rules! with_backend {
    ($kind:ident, $value:expr, $name:pat => $code:expr) => {
        match $value {
            $kind::Sqlite($name) => $code,
            $kind::Postgres($name) => $code,
        }
    };
}
pub(crate) use with_backend;

/// A bind parameter. `None` is NULL.
#[derive(Clone, Debug)]
pub(crate) enum Value<'a> {
    Integer(Option<i64>),
    Float(Option<f64>),
    Text(Cow<'a, str>),
    Bytes(Vec<u8>),
}

/// Binds a list of [`Value`]s to a query.
macro_rules! bind {
    ($query:expr, $values:expr) => {
        $values.into_iter().fold($query, |query, value| match value {
            Value::Integer(value) => query.bind(value),
            Value::Float(value) => query.bind(value),
            Value::Text(value) => query.bind(value),
            Value::Bytes(value) => query.bind(value),
        })
    };
}

pub(crate) use bind;

/// Implements `FromRow` for both databases. Fields are read by column name, so expressions need `AS`.
///
/// `#[derive(sqlx::FromRow)]` does the same, but each build would compile `sqlx` and SQLite a second time for it.
macro_rules! read_by_name {
    ($name:ident { $($field:ident),+ $(,)? }) => {
        read_by_name!($name { $($field),+ } from sqlx::sqlite::SqliteRow);
        read_by_name!($name { $($field),+ } from sqlx::postgres::PgRow);
    };
    ($name:ident { $($field:ident),+ } from $row:ty) => {
        impl sqlx::FromRow<'_, $row> for $name {
            fn from_row(row: &$row) -> sqlx::Result<Self> {
                Ok(Self { $($field: sqlx::Row::try_get(row, stringify!($field))?),+ })
            }
        }
    };
}

pub(crate) use read_by_name;

/// A result row that can be decoded from either database: a struct that uses `read_by_name!`, or a tuple.
pub(crate) trait Record: for<'r> FromRow<'r, SqliteRow> + for<'r> FromRow<'r, PgRow> + Send + Unpin {}

impl<T> Record for T where T: for<'r> FromRow<'r, SqliteRow> + for<'r> FromRow<'r, PgRow> + Send + Unpin {}

/// Runs a statement with [`STATEMENT_TIMEOUT`]. A timeout is treated as an outage.
pub(super) async fn with_timeout<T>(statement: impl Future<Output = sqlx::Result<T>>) -> sqlx::Result<T> {
    let start = Instant::now();
    let Ok(result) = time::timeout(STATEMENT_TIMEOUT, statement).await else {
        let seconds = STATEMENT_TIMEOUT.as_secs();
        return Err(
            Problem::Outage(format!("timed out waiting for a query to finish (the limit is {seconds} s)")).into()
        );
    };

    if result.is_ok() && start.elapsed() > SLOW_THRESHOLD {
        warn_slow_query(start.elapsed());
    }
    result
}

fn warn_slow_query(time: Duration) {
    static LAST_WARNING: Mutex<Option<Instant>> = Mutex::new(None);

    let mut last_warning = LAST_WARNING.lock().unwrap_or_else(PoisonError::into_inner);
    if last_warning.is_none_or(|last| last.elapsed() > WARNING_INTERVAL) {
        *last_warning = Some(Instant::now());
        let seconds = time.as_secs_f64();
        tracing::warn!("The database is slow: a query took {seconds:.1} s. Fix: check whether its disk is overloaded");
    }
}

// A `Day` is stored as the number of days since the Unix epoch.
impl<D: Database> Type<D> for Day
where
    i64: Type<D>,
{
    fn type_info() -> D::TypeInfo {
        <i64 as Type<D>>::type_info()
    }

    fn compatible(known: &D::TypeInfo) -> bool {
        <i64 as Type<D>>::compatible(known)
    }
}

impl<'r, D: Database> Decode<'r, D> for Day
where
    i64: Decode<'r, D>,
{
    fn decode(value: D::ValueRef<'r>) -> Result<Self, BoxDynError> {
        <i64 as Decode<'r, D>>::decode(value).map(Self)
    }
}

impl From<Day> for Value<'_> {
    fn from(day: Day) -> Self {
        Self::Integer(Some(day.0))
    }
}

impl From<i64> for Value<'_> {
    fn from(value: i64) -> Self {
        Self::Integer(Some(value))
    }
}

impl<'a> From<&'a str> for Value<'a> {
    fn from(value: &'a str) -> Self {
        Self::Text(value.into())
    }
}

impl<'a> From<&'a String> for Value<'a> {
    fn from(value: &'a String) -> Self {
        Self::Text(value.into())
    }
}
