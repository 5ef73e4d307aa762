//! The two tables of the overview's "Departures" card.

use std::iter;

use axum::http::StatusCode;

use crate::dashboard::error::PageError;
use crate::dashboard::query::Query;
use crate::dashboard::query::departures::cache::DeparturesCache;
use crate::dashboard::query::departures::{Departures, Group, Week};
use crate::dashboard::sheet::{Sheet, SheetCell};
use crate::dashboard::url_parameters::FieldTable;

/// Builds the table of the groups, or that of the weeks. Unlike the overview, it waits for the search.
pub(super) async fn table(
    query: &Query<'_>,
    cache: &DeparturesCache,
    table: Option<FieldTable>,
) -> Result<Sheet, PageError> {
    if let Some(cause) = Departures::why_not_shown(query) {
        return Err(PageError::new(StatusCode::NOT_FOUND, format!("Departures are unavailable: {cause}")));
    }

    let build = match table {
        None => groups,
        Some(FieldTable::WEEKS) => weeks,
        Some(_) => return Err(PageError::bad_request("Invalid table: expected weeks, or no table".to_owned())),
    };
    Ok(build(&*cache.get_or_search(query).await?))
}

/// Builds a row for the page's selection, followed by one for each group.
fn groups(departures: &Departures) -> Sheet {
    let row = |name: SheetCell, group: &Group| {
        vec![
            name,
            count(departures.days.is_some().then_some(group.left)),
            group.expected().map_or(SheetCell::Unknown, SheetCell::sum),
            group.factor.filter(|factor| factor.is_finite()).map_or(SheetCell::Unknown, SheetCell::sum),
            count(group.active),
        ]
    };

    let selection = row(SheetCell::Unknown, &departures.selection);
    let groups = departures.groups.iter().map(|group| row(SheetCell::Text(group.filter.to_string()), group));
    let columns = ["group", "left", "expected", "factor", "active"].map(str::to_owned).into();
    Sheet { columns, rows: iter::once(selection).chain(groups).collect() }
}

fn weeks(departures: &Departures) -> Sheet {
    let row = |week: &Week| vec![SheetCell::Day(*week.days.start()), count(Some(week.left))];
    Sheet { columns: ["week", "left"].map(str::to_owned).into(), rows: departures.weeks.iter().map(row).collect() }
}

fn count(count: Option<u64>) -> SheetCell {
    count.map_or(SheetCell::Unknown, |count| SheetCell::Number(count.cast_signed()))
}
