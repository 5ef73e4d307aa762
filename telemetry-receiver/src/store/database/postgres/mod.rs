//! PostgreSQL's pools, SQL dialect and URLs.

mod dialect;
mod pools;
mod url;

pub(super) use self::dialect::{bind_rows, translate};
pub(crate) use self::pools::{Pools, pools};
pub(crate) use self::url::Servers;
