//! Reads the rows of a query into structs with named fields.

/// Lets a query of either database return this struct. Each field is read from the column of its name, so an
/// expression needs `AS`.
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
