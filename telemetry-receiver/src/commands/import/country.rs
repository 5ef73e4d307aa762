//! Decides where an imported report's country may come from.
//!
//! A collector can add the sender's country, as `serve --country-header` does, so such a column needs no entry in the
//! catalogue. A report's own `country` is a field like any other, and is stored only if the catalogue lists it.

use super::summary::Summary;
use crate::catalogue::value::UNKNOWN;
use crate::catalogue::{COUNTRY, COUNTRY_CATALOGUE, Catalogue};
use crate::commands::report_files::{Entry, Format, Object};
use crate::ingest::headers::read_country;
use crate::values::field_path::is_inside;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CountrySource {
    ColumnOnly,
    ColumnOrReport,
}

/// Adds the country to a catalogue that neither defines nor ignores it, and returns where it may come from.
pub(super) fn add_country(catalogue: &mut Catalogue, format: &Format) -> Result<CountrySource, String> {
    // This includes paths such as `country.code`.
    let is_listed = catalogue.paths().any(|path| is_inside(path, COUNTRY));
    if !catalogue.paths().any(|path| path == COUNTRY) {
        catalogue.add(COUNTRY_CATALOGUE)?;
    }

    // If the whole row is the report, the collector's columns are among its fields.
    let is_whole_row = matches!(format, Format::Lines { report: None, .. });
    Ok(if is_listed || is_whole_row { CountrySource::ColumnOrReport } else { CountrySource::ColumnOnly })
}

/// Removes the `country` that the sender put in its report.
pub(super) fn drop_own_country(entry: &mut Entry, summary: &mut Summary) {
    // In the receiver's own export, the country that it added is among the report's fields.
    if entry.is_receiver_export {
        return;
    }

    let country = entry.report.as_object_mut().and_then(|report| report.remove(COUNTRY));
    if country.is_some_and(|country| !country.is_null()) {
        summary.drop_value(UNKNOWN, COUNTRY, || None);
    }
}

/// Normalizes the country column in the same way as the proxy's country header.
pub(super) fn normalize_country(columns: &mut Object) {
    if let Some(country) = columns.get_mut(COUNTRY)
        && let Some(code) = country.as_str().filter(|code| code.len() == 2)
    {
        *country = read_country(code).into();
    }
}
