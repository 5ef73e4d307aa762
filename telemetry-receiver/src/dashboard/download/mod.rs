//! The data behind the pages, as CSV, JSON and Excel files.
//!
//! Scripts parse these files, so documented columns must keep their names, order and values. Add new columns at the end.

mod compressed_text;
mod departures;
mod excel;
mod file;
mod file_name;
mod tables;
mod visible_count;

use axum::body::Body;
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};

use self::compressed_text::CompressedText;
use self::excel::ChartSheet;
use self::file::File;
use super::error::PageError;
use super::page::field::FieldPage;
use super::query::Query;
use super::query::by_version::ByVersionCache;
use super::query::departures::cache::DeparturesCache;
use super::query::segment::comparison::Comparison;
use super::sheet::Sheet;
use super::url_parameters::FieldTable;
use crate::catalogue::field::{Field, Kind};
use crate::filter::{AGAINST, PERIOD};

const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

/// Responds with the download called `name`, such as `releases` or `fields/environment.os`, or with one `table` of the
/// page that it belongs to.
pub(super) async fn respond(
    query: &Query<'_>,
    cache: &ByVersionCache,
    departures: &DeparturesCache,
    name: &str,
    table: Option<FieldTable>,
    extension: &str,
) -> Result<Response, PageError> {
    let catalogue = query.catalogue;
    let path = name.strip_prefix("fields/");
    let field = match path {
        Some(path) => Some(query.audience.field(catalogue, path).ok_or(PageError::NOT_FOUND)?),
        None if name == "releases" => catalogue.field(catalogue.release()),
        None => None,
    };

    let mut file = File::new(extension).ok_or(PageError::NOT_FOUND)?;
    match table {
        _ if name == "departures" => file.append(departures::table(query, departures, table).await?)?,
        Some(table) => file.append(page_table(query, cache, field, table).await?)?,
        None => write_own_table(query, name, field, &mut file).await?,
    }

    let (content_type, body) = match file {
        File::Csv(text) => ("text/csv; charset=utf-8", text_body(text)?),
        File::Json(text) => ("application/json", text_body(file::end_json(text))?),
        File::Excel(sheet) => {
            let whole_page = if table.is_none() { field } else { None };
            (XLSX, workbook(query, cache, sheet, whole_page).await?.into())
        }
    };

    let stem = file_stem(query, name, table);
    let disposition = file_name::content_disposition(&stem, &query.url.selection, extension);
    Ok(([(CONTENT_TYPE, content_type), (CONTENT_DISPOSITION, disposition.as_str())], body).into_response())
}

/// Returns the part of a download's file name that precedes the filter, such as `releases_period=90d`.
fn file_stem(query: &Query<'_>, name: &str, table: Option<FieldTable>) -> String {
    let mut stem = name.trim_prefix("fields/").to_owned();
    if let Some(table) = table {
        stem += &format!("_{}", table.parameter);
    }

    // Unused features cover a fixed number of days.
    if name != "unused" {
        stem += &format!("_{PERIOD}={}", query.url.period.parameter);
    }
    if query.url.compares_with_start {
        stem += &format!("_{AGAINST}=start");
    }
    stem
}

/// Writes the table that a download has without the `table` parameter.
async fn write_own_table(
    query: &Query<'_>,
    name: &str,
    field: Option<&Field>,
    file: &mut File,
) -> Result<(), PageError> {
    match (name, field) {
        ("releases", _) => file.append(tables::releases(query).await?),
        (_, Some(field)) => tables::write_field(query, field, file).await,
        ("installations", None) => file.append(tables::installations(query).await?),
        ("unused", None) => file.append(tables::unused(query).await?),
        ("flags", None) => tables::write_fields(query, &[Kind::Flag], file).await,
        ("numbers", None) => tables::write_fields(query, &[Kind::Count, Kind::Integer, Kind::Number], file).await,
        _ => Err(PageError::NOT_FOUND),
    }
}

fn text_body(text: CompressedText) -> Result<Body, PageError> {
    text.into_body()
        .map_err(|cause| PageError::new(StatusCode::INTERNAL_SERVER_ERROR, format!("Can't create the file: {cause}")))
}

/// Builds a field's page and returns one of its tables, so that a download exists exactly if the page shows it.
async fn page_table(
    query: &Query<'_>,
    cache: &ByVersionCache,
    field: Option<&Field>,
    wanted: FieldTable,
) -> Result<Sheet, PageError> {
    let Some(field) = field else {
        let text = "Invalid table: only the downloads of fields, releases and departures have tables. Fix: remove the parameter";
        return Err(PageError::bad_request(text.to_owned()));
    };

    let page = FieldPage::read(query, cache, field).await?;
    let sheets = page.sheets();
    if let Some((_, sheet)) = sheets.iter().find(|(table, _)| *table == wanted) {
        return Ok(Sheet::clone(sheet));
    }

    let shown: Vec<_> = sheets.iter().map(|(table, _)| table.parameter).collect();
    let shown = if shown.is_empty() { "none".to_owned() } else { shown.join(", ") };
    let text = format!(
        "Table not found: with this filter and period, the field's page has no “{}” (its tables: {shown})",
        wanted.title
    );
    Err(PageError::new(StatusCode::NOT_FOUND, text))
}

/// Builds an Excel file of `sheet`, followed by the chart and the tables of the field's page, unless nothing is selected.
async fn workbook(
    query: &Query<'_>,
    cache: &ByVersionCache,
    sheet: Sheet,
    field: Option<&Field>,
) -> Result<Vec<u8>, PageError> {
    let mut charts = Vec::new();
    let mut page = None;
    if let Some(field) = field {
        charts = ChartSheet::read(query, field).await?;

        // The selected installations may have stopped sending the field, which leaves tables, but nothing to draw.
        if !charts.is_empty() || Comparison::read(query, &[]).await?.selected.size() > 0 {
            page = Some(FieldPage::read(query, cache, field).await?);
        }
    }
    let page_tables = page.as_ref().map(FieldPage::sheets).unwrap_or_default();

    excel::workbook(sheet, &charts, &page_tables).map_err(|cause| {
        PageError::new(StatusCode::UNPROCESSABLE_ENTITY, format!("Can't create the Excel file: {cause}"))
    })
}
