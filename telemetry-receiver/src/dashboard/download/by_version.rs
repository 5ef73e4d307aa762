//! The table "By version" of a counter, as a download.

use super::table::{Cell, Table};
use crate::catalogue::field::Field;
use crate::dashboard::error::PageError;
use crate::dashboard::query::Query;
use crate::dashboard::query::by_version::{ByVersion, Version};

const COLUMNS: [&str; 7] =
    ["version", "before_upgrading", "after_upgrading", "per_day", "days", "days_with_any", "installations"];

/// The significant digits of an average. The store knows large numbers to about 1%.
const DIGITS: usize = 4;

/// A row for each version, the newest first. It has no rows if the page has no table.
pub(super) async fn table(query: &Query<'_>, counter: &Field) -> Result<Table, PageError> {
    if !ByVersion::is_offered(query, counter) {
        return Err(PageError::NO_PAGE);
    }

    let versions = ByVersion::read(query, counter).await?.map(|table| table.versions).unwrap_or_default();
    Ok(Table { columns: COLUMNS.map(str::to_owned).into(), rows: versions.iter().map(row).collect() })
}

fn row(version: &Version) -> Vec<Cell> {
    let average = |average: Option<f64>| average.map_or(Cell::Unknown, |average| Cell::amount(average, DIGITS));
    vec![
        Cell::Text(version.name.clone()),
        average(version.upgrade.map(|upgrade| upgrade.before)),
        average(version.upgrade.map(|upgrade| upgrade.after)),
        average(Some(version.average)),
        Cell::Number(version.days_with_any.of.cast_signed()),
        Cell::Number(version.days_with_any.count.cast_signed()),
        Cell::Number(version.installations.cast_signed()),
    ]
}
