//! Decides where an imported report's country may come from.
//!
//! A collector can add the sender's country, as `serve --country-header` does, so such a column needs no entry in the
//! catalogue. A report's own `country` is a field like any other, and is stored only if the catalogue lists it.

use crate::catalogue::{COUNTRY, COUNTRY_CATALOGUE, Catalogue};
use crate::commands::report_files::Format;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CountrySource {
    ColumnOnly,
    ColumnOrReport,
}

/// Adds the country to a catalogue that neither defines nor ignores it, and returns where it may come from.
pub(super) fn add_country(catalogue: &mut Catalogue, format: &Format) -> Result<CountrySource, String> {
    // This includes paths such as `country.code`.
    let is_listed = catalogue.paths().any(|path| path.split(['.', '[']).next() == Some(COUNTRY));
    if !catalogue.paths().any(|path| path == COUNTRY) {
        catalogue.add(COUNTRY_CATALOGUE)?;
    }

    // If the whole row is the report, the collector's columns are among its fields.
    let is_whole_row = matches!(format, Format::Lines { report: None, .. });
    Ok(if is_listed || is_whole_row { CountrySource::ColumnOrReport } else { CountrySource::ColumnOnly })
}
