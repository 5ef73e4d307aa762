//! Converts between a field's path and the `field` column of sets and counts. They differ only for increases.
//!
//! Existing databases store increases under a name that begins with a dot. The path itself can't begin with a dot,
//! because proxies often block such URLs.

use crate::catalogue::field::{increase_of, total_of_increase};
use crate::store::database::statement::Value;
use crate::store::sets::{DIGITS, EXACT, NODES, OLDEST, RARE, REPORTS, is_special};

/// The field prefix of the counts that hold a number's total.
pub(super) const TOTAL: &str = ".total.";

const INCREASE: &str = ".increase.";

/// Returns the path of the reported field whose values a set or count holds, if it holds any.
pub(in crate::store) fn reported_path<'a>(field: &'a str, value: &'a str) -> Option<&'a str> {
    let path = match field {
        RARE => value,
        _ => [DIGITS, EXACT, TOTAL].iter().find_map(|prefix| field.strip_prefix(prefix)).unwrap_or(field),
    };
    let path = total_of_increase(path).unwrap_or(path);

    let is_own = is_special(path) || [REPORTS, NODES, OLDEST].contains(&path);
    (!is_own).then_some(path)
}

pub(super) fn to_column(field: &str) -> Value<'_> {
    match total_of_increase(field) {
        Some(total) if !is_special(field) => Value::Text(format!("{INCREASE}{total}").into()),
        _ => field.into(),
    }
}

pub(super) fn from_column(column: String) -> String {
    column.strip_prefix(INCREASE).map(increase_of).unwrap_or(column)
}
