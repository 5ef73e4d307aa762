//! The data behind the pages, as CSV, JSON and Excel files.
//!
//! Scripts parse these files, so documented columns must keep their names, order and values. Add new columns at the end.

mod excel;
mod file_name;
mod tables;
mod visible_count;

use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};

use self::excel::ChartSheet;
use super::error::PageError;
use super::query::Query;
use crate::catalogue::field::Kind;
use crate::catalogue::filter::counted_field;

const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

/// Responds with the download called `name`, such as `releases` or `fields/environment.os`.
pub(super) async fn respond(query: &Query<'_>, name: &str, extension: &str) -> Result<Response, PageError> {
    let catalogue = query.catalogue;
    let path = name.strip_prefix("fields/");
    let field = path.and_then(|path| counted_field(catalogue, path));

    let (table, charted_field) = match (field, name) {
        (Some(field), _) => (tables::field(query, field).await?, Some(field)),
        (None, "releases") => (tables::releases(query).await?, catalogue.field(catalogue.release())),
        (None, "installations") => (tables::installations(query).await?, None),
        (None, "unused") => (tables::unused(query).await?, None),
        (None, "flags") => (tables::fields(query, &[Kind::Flag]).await?, None),
        (None, "numbers") => (tables::fields(query, &[Kind::Count, Kind::Integer, Kind::Number]).await?, None),
        _ => return Err(PageError::NOT_FOUND),
    };

    let disposition = file_name::content_disposition(path.unwrap_or(name), &query.url.selection, extension);
    let headers = |content_type| [(CONTENT_TYPE, content_type), (CONTENT_DISPOSITION, disposition.as_str())];
    match extension {
        "csv" => Ok((headers("text/csv; charset=utf-8"), table.csv()).into_response()),
        "json" => Ok((headers("application/json"), table.json()).into_response()),
        "xlsx" => {
            let chart = match charted_field {
                Some(field) => ChartSheet::read(query, field).await?,
                None => None,
            };

            // Excel has limits, such as a million rows.
            let file = excel::workbook(table, chart.as_ref()).map_err(|cause| {
                PageError::new(StatusCode::UNPROCESSABLE_ENTITY, format!("Can't create the Excel file: {cause}"))
            })?;
            Ok((headers(XLSX), file).into_response())
        }
        _ => Err(PageError::NOT_FOUND),
    }
}
