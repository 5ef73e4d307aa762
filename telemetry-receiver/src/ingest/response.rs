//! Error responses, and the fixed response configured with `--answer`.

use std::path::Path;
use std::time::SystemTime;

use axum::Json;
use axum::body::Bytes;
use axum::http::header::{ALLOW, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};

use super::writer::NotStored;
use crate::catalogue::value::Dropped;
use crate::failure::BoxError;
use crate::files::read_text;

/// Why a request was rejected.
#[derive(Debug)]
pub(crate) struct Refusal {
    status: StatusCode,
    body: Value,
}

impl Refusal {
    pub(super) fn new(status: StatusCode, text: impl Into<String>) -> Self {
        Self { status, body: json!({ "error": text.into() }) }
    }

    /// Rejects a report whose fields were all dropped, and lists them.
    pub(super) fn no_valid_field(dropped: &Dropped, number_in_list: Option<usize>) -> Self {
        let mut body = dropped.json();
        body["error"] = match number_in_list {
            Some(number) => format!("report {number} in the array has no fields that the catalogue allows").into(),
            None => "the report has no fields that the catalogue allows".into(),
        };
        Self { status: StatusCode::UNPROCESSABLE_ENTITY, body }
    }
}

impl From<NotStored> for Refusal {
    fn from(cause: NotStored) -> Self {
        let status = match cause {
            NotStored::Busy => StatusCode::TOO_MANY_REQUESTS,
            NotStored::Failed(_) => StatusCode::SERVICE_UNAVAILABLE,
        };
        Self::new(status, cause.to_string())
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let response = (self.status, Json(self.body)).into_response();

        match self.status {
            StatusCode::UNAUTHORIZED => with_header(response, WWW_AUTHENTICATE, "Bearer"),
            StatusCode::METHOD_NOT_ALLOWED => with_header(response, ALLOW, "GET, HEAD, POST, PUT"),
            StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => {
                with_header(response, RETRY_AFTER, &seconds_until_retry().to_string())
            }
            _ => response,
        }
    }
}

/// The `--answer` response for senders written for another collector, such as the latest version number.
pub(crate) struct FixedResponse {
    text: Bytes,
    content_type: &'static str,
}

impl FixedResponse {
    pub(crate) fn read(path: &Path) -> Result<Self, BoxError> {
        let text = read_text(path)?;
        let is_json = serde_json::from_str::<Value>(&text).is_ok();
        let content_type = if is_json { "application/json" } else { "text/plain; charset=utf-8" };
        Ok(Self { text: text.into(), content_type })
    }

    pub(super) fn response(&self) -> Response {
        ([(CONTENT_TYPE, self.content_type)], self.text.clone()).into_response()
    }
}

pub(super) fn with_header(mut response: Response, name: HeaderName, value: &str) -> Response {
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
    response
}

/// Returns a `Retry-After` of 10 to 40 seconds. The jitter spreads out retries, and the clock is random enough for it.
fn seconds_until_retry() -> u32 {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    10 + now.subsec_micros() % 31
}
