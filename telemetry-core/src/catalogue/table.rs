//! The catalogue as a table for a terminal.

use super::{Catalogue, CatalogueField};
use crate::text::join_lines;

const HEADINGS: [&str; 6] = ["FIELD", "TYPE", "UNIT", "SENSITIVITY", "EXAMPLE", "MEANING"];

impl Catalogue {
    /// Returns the catalogue as a plain-text table for display in a terminal.
    #[must_use]
    pub fn table(&self) -> String {
        let mut rows = vec![HEADINGS.map(str::to_owned)];
        rows.extend(self.fields().map(|field| cells(&field)));

        let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or_default();
        let widths: Vec<_> = (0..HEADINGS.len()).map(width).collect();

        rows.iter().map(|row| aligned(row, &widths)).collect()
    }
}

fn cells(field: &CatalogueField) -> [String; HEADINGS.len()] {
    [
        field.path.clone(),
        field.kind.to_string(),
        field.unit.unwrap_or_default().to_owned(),
        field.sensitivity.to_string(),
        field.example.to_owned(),
        join_lines(field.meaning),
    ]
}

fn aligned(row: &[String], widths: &[usize]) -> String {
    let line: String = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}  ")).collect();
    format!("{}\n", line.trim_end())
}
