//! File imports and their usage counters.

use axum::body::Bytes;
use axum::extract::Path;
use axum::http::StatusCode;
use usage_telemetry::{Counter, CounterBy, Label, Section};

/// How imports are used.
#[derive(Section)]
#[section(reason = "Shows which formats to improve first")]
pub struct Imports {
    /// Files imported.
    files: Counter,
    /// Requests by format.
    requests: CounterBy<Format>,
    /// Files by size in kilobytes.
    sizes: CounterBy<Kilobytes>,
}

#[derive(Clone, Copy, Label)]
enum Format {
    #[label("csv")]
    Csv,
    #[label("json")]
    Json,
}

usage_telemetry::ranges!(Kilobytes: 1, 100, 10_000);

pub static IMPORTS: Imports = Imports::new();

/// Accepts a file. A real server would read it here.
pub async fn import(Path(format): Path<String>, file: Bytes) -> StatusCode {
    let format = match format.as_str() {
        "csv" => Format::Csv,
        "json" => Format::Json,
        _ => return StatusCode::NOT_FOUND,
    };

    IMPORTS.requests.add(format, 1);
    IMPORTS.files.add(1);
    IMPORTS.sizes.add((file.len() as u64 / 1024).into(), 1);

    StatusCode::NO_CONTENT
}
