//! File imports and their usage counters.

use std::str::Utf8Error;
use std::time::Instant;

use axum::body::Bytes;
use axum::extract::Path;
use axum::http::StatusCode;
use usage_telemetry::{Counter, CounterBy, Label, Section};

/// How imports are used.
#[derive(Section)]
#[section(reason = "Shows which formats to improve first")]
pub struct Imports {
    /// Files imported, successfully or not.
    files: Counter,
    /// Imports that failed.
    #[section(per = "files")]
    failed: Counter,
    /// Requests by format.
    requests: CounterBy<Format>,
    /// Files by size in kilobytes.
    sizes: CounterBy<Kilobytes>,
    /// Imports by duration in milliseconds.
    milliseconds: CounterBy<Milliseconds>,
}

#[derive(Clone, Copy, Label)]
enum Format {
    #[label("csv")]
    Csv,
    #[label("json")]
    Json,
}

usage_telemetry::ranges!(Kilobytes: 1, 100, 10_000);
usage_telemetry::ranges!(Milliseconds: 10, 100, 1_000);

pub static IMPORTS: Imports = Imports::new();

/// Imports a file, and counts the attempt.
pub async fn import(Path(format): Path<String>, file: Bytes) -> StatusCode {
    let format = match format.as_str() {
        "csv" => Format::Csv,
        "json" => Format::Json,
        _ => return StatusCode::NOT_FOUND,
    };

    let started = Instant::now();
    let result = read(&file);
    let elapsed = started.elapsed();

    IMPORTS.requests.add(format, 1);
    IMPORTS.files.add(1);
    IMPORTS.sizes.add((file.len() as u64 / 1024).into(), 1);
    IMPORTS.milliseconds.add((elapsed.as_millis() as u64).into(), 1);

    if result.is_err() {
        IMPORTS.failed.add(1);
        return StatusCode::UNPROCESSABLE_ENTITY;
    }
    StatusCode::NO_CONTENT
}

/// Checks that a file is text. A real server would parse and store it here.
fn read(file: &[u8]) -> Result<(), Utf8Error> {
    str::from_utf8(file).map(drop)
}
