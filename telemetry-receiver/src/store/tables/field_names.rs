//! Converts between a field's path and the `field` column of sets and counts. They differ only for increases.
//!
//! Existing databases store increases under a name that begins with a dot. The path itself can't begin with a dot,
//! because proxies often block such URLs.

use crate::catalogue::field::{increase_of, total_of_increase};
use crate::store::database::statement::Value;
use crate::store::sets::is_special;

const INCREASE: &str = ".increase.";

pub(super) fn to_column(field: &str) -> Value<'_> {
    match total_of_increase(field) {
        Some(total) if !is_special(field) => Value::Text(format!("{INCREASE}{total}").into()),
        _ => field.into(),
    }
}

pub(super) fn from_column(column: String) -> String {
    column.strip_prefix(INCREASE).map(increase_of).unwrap_or(column)
}
