//! Collects a download's rows in the requested format, a batch at a time, so that a large table needs little memory.

use axum::http::StatusCode;
use serde_json::{Map, Value};

use super::compressed_text::CompressedText;
use crate::dashboard::error::PageError;
use crate::dashboard::sheet::{Sheet, SheetCell};

/// An Excel file is built in memory, where each row takes about 1.4 KB.
const MAX_EXCEL_ROWS: usize = 100_000;

/// A download that is being written.
pub(super) enum File {
    /// RFC 4180 CSV with a header row.
    Csv(CompressedText),
    /// A JSON array with one object per row. [`end_json`] closes it.
    Json(CompressedText),
    /// The first sheet of an Excel file.
    Excel(Sheet),
}

impl File {
    /// Creates an empty file, or returns `None` if no format has this extension.
    pub(super) fn new(extension: &str) -> Option<Self> {
        match extension {
            "csv" => Some(Self::Csv(CompressedText::new())),
            "json" => Some(Self::Json(CompressedText::new())),
            "xlsx" => Some(Self::Excel(Sheet::default())),
            _ => None,
        }
    }

    /// Appends a batch of rows. All batches must have the same columns.
    pub(super) fn append(&mut self, batch: Sheet) -> Result<(), PageError> {
        match self {
            Self::Csv(text) => append_csv(text, &batch),
            Self::Json(text) => append_json(text, &batch),
            Self::Excel(sheet) => {
                if sheet.rows.len() + batch.rows.len() > MAX_EXCEL_ROWS {
                    return Err(too_large_for_excel());
                }
                sheet.columns = batch.columns;
                sheet.rows.extend(batch.rows);
            }
        }
        Ok(())
    }
}

/// Closes the array of a JSON file.
pub(super) fn end_json(mut text: CompressedText) -> CompressedText {
    text.push(if text.is_empty() { "[]\n" } else { "\n]\n" });
    text
}

fn append_csv(text: &mut CompressedText, batch: &Sheet) {
    if text.is_empty() {
        text.push(&(batch.columns.join(",") + "\r\n"));
    }

    for row in &batch.rows {
        let cells: Vec<_> = row.iter().map(SheetCell::csv).collect();
        text.push(&(cells.join(",") + "\r\n"));
    }
}

fn append_json(text: &mut CompressedText, batch: &Sheet) {
    for row in &batch.rows {
        let object: Map<_, _> = batch.columns.iter().cloned().zip(row.iter().map(SheetCell::json)).collect();

        // Line breaks within strings are escaped, so this only indents the object as an element of the array.
        let element = format!("\n{:#}", Value::Object(object)).replace('\n', "\n  ");
        text.push(if text.is_empty() { "[" } else { "," });
        text.push(&element);
    }
}

fn too_large_for_excel() -> PageError {
    let text = format!(
        "Can't create the Excel file: the table has more than {MAX_EXCEL_ROWS} rows. \
        Fix: download it as CSV, or choose a shorter period"
    );
    PageError::new(StatusCode::UNPROCESSABLE_ENTITY, text)
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;

    use super::*;

    fn batch(numbers: impl IntoIterator<Item = i64>) -> Sheet {
        let row = |number| vec![SheetCell::Number(number), SheetCell::Text("a\nb".to_owned())];
        Sheet { columns: vec!["number".to_owned(), "text".to_owned()], rows: numbers.into_iter().map(row).collect() }
    }

    async fn written(extension: &str, batches: impl IntoIterator<Item = Sheet>) -> String {
        let mut file = File::new(extension).unwrap();
        for batch in batches {
            file.append(batch).unwrap();
        }

        let text = match file {
            File::Csv(text) => text,
            File::Json(text) => end_json(text),
            File::Excel(_) => panic!("not a text format"),
        };
        String::from_utf8(text.into_body().unwrap().collect().await.unwrap().to_bytes().into()).unwrap()
    }

    #[tokio::test]
    async fn csv_has_one_header_for_all_batches() {
        let csv = written("csv", [batch([]), batch([1]), batch([]), batch([2])]).await;

        assert_eq!(csv, "number,text\r\n1,\"a\nb\"\r\n2,\"a\nb\"\r\n");
    }

    #[tokio::test]
    async fn json_has_one_array_for_all_batches() {
        let json = written("json", [batch([]), batch(0..3_000), batch([]), batch(3_000..5_000)]).await;

        let rows: Value = (0..5_000).map(|number| serde_json::json!({ "number": number, "text": "a\nb" })).collect();
        assert!(json == format!("{rows:#}\n"), "{}", &json[..200]);
        assert_eq!(written("json", [batch([])]).await, "[]\n");
    }

    #[test]
    fn excel_is_refused_at_the_first_row_above_the_limit() {
        let mut file = File::new("xlsx").unwrap();
        file.append(batch(0..99_999)).unwrap();
        file.append(batch([0])).unwrap();

        let error = file.append(batch([0])).unwrap_err();

        assert_eq!(error.status, 422);
        assert!(error.text.contains("more than 100000 rows. Fix: download it as CSV"), "{}", error.text);
    }
}
