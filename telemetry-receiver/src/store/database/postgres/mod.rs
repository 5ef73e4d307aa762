//! PostgreSQL's pools, SQL dialect, schemas, sequences and URLs.

mod dialect;
mod password_file;
mod pools;
mod schema;
mod search;
mod sequences;
mod url;

pub(super) use self::dialect::{bind_rows, translate};
pub(crate) use self::pools::{Pools, pools};
pub(super) use self::schema::Schema;
pub(super) use self::sequences::{advance_sequences, is_sequence_key};
pub(crate) use self::url::Servers;
