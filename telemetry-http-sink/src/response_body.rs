//! Parses the error message and the dropped fields from a receiver's response body.

use std::error::Error;
use std::fmt;

use http_body_util::{BodyExt, Limited};
use hyper::Response;
use hyper::body::Body;
use hyper::header::{CONTENT_TYPE, HeaderMap};
use serde_json::Value;
use telemetry_core::Line;
use telemetry_files::json::UntrustedValue;
use tokio::time::{Instant, timeout_at};

use crate::redaction::Secrets;

/// The response body limit in bytes.
const MAX_BODY_SIZE: usize = 64 * 1024;

/// The maximum number of dropped fields to list in a message.
const MAX_LISTED_FIELDS: usize = 5;

/// The receiver's error is truncated to this many characters, to leave room for the rest of the log message.
const MAX_ERROR_LENGTH: usize = 200;

/// The maximum length of a dropped field's name, and of its reason.
const MAX_NAME_LENGTH: usize = 80;

/// The body of a response, such as `{"error": "…", "dropped": [{"field": "…", "reason": "…"}], "droppedCount": 7}`.
#[derive(Debug, Default)]
pub(crate) struct ResponseBody {
    error: Option<String>,
    /// The first few dropped fields, formatted as `name: reason`.
    dropped: Vec<String>,
    dropped_count: u64,
}

impl ResponseBody {
    /// Reads a JSON body. Returns the empty default if the body isn't JSON, is too large or times out.
    pub(crate) async fn read<B>(response: Response<B>, secrets: &Secrets, deadline: Instant) -> Self
    where
        B: Body<Error: Into<Box<dyn Error + Send + Sync>>>,
    {
        if !is_json(response.headers()) {
            return Self::default();
        }

        let body = Limited::new(response.into_body(), MAX_BODY_SIZE);
        match timeout_at(deadline, body.collect()).await {
            Ok(Ok(body)) => Self::parse(&body.to_bytes(), secrets),
            _ => Self::default(),
        }
    }

    pub(crate) fn has_error(&self) -> bool {
        self.error.is_some()
    }

    /// Redacts each text before truncating it, because half of a token would not be recognized.
    fn parse(body: &[u8], secrets: &Secrets) -> Self {
        let UntrustedValue(body) = serde_json::from_slice(body).unwrap_or_default();
        let dropped = body["dropped"].as_array().map(Vec::as_slice).unwrap_or_default();

        Self {
            error: body["error"].as_str().map(|error| printable(&secrets.redact_text(error), MAX_ERROR_LENGTH)),
            dropped: dropped.iter().filter_map(|entry| dropped_field(entry, secrets)).take(MAX_LISTED_FIELDS).collect(),
            dropped_count: body["droppedCount"].as_u64().unwrap_or(dropped.len() as u64),
        }
    }
}

/// Formats the text after the status, such as `: no valid field (the receiver dropped 1 field: users: not a count)`.
impl fmt::Display for ResponseBody {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(error) = &self.error {
            write!(f, ": {error}")?;
        }

        match self.dropped_count {
            0 => return Ok(()),
            1 => write!(f, " (the receiver dropped 1 field")?,
            count => write!(f, " (the receiver dropped {count} fields")?,
        }

        if !self.dropped.is_empty() {
            write!(f, ": {}", self.dropped.join("; "))?;

            let unlisted = self.dropped_count.saturating_sub(self.dropped.len() as u64);
            if unlisted > 0 {
                write!(f, "; and {unlisted} more")?;
            }
        }
        write!(f, ")")
    }
}

fn dropped_field(entry: &Value, secrets: &Secrets) -> Option<String> {
    let name = printable(&secrets.redact_name(entry["field"].as_str()?), MAX_NAME_LENGTH);
    match entry["reason"].as_str() {
        Some(reason) => Some(format!("{name}: {}", printable(&secrets.redact_text(reason), MAX_NAME_LENGTH))),
        None => Some(name),
    }
}

/// Escapes an untrusted string to one line of printable ASCII, and truncates it.
fn printable(text: &str, max_length: usize) -> String {
    Line::new(text).as_str().chars().take(max_length).collect()
}

fn is_json(headers: &HeaderMap) -> bool {
    let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let media_type = content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    media_type == "application/json" || media_type.ends_with("+json")
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use telemetry_testkit::{Random, bad_json};

    use super::*;

    fn render(body: &str) -> String {
        ResponseBody::parse(body.as_bytes(), &Secrets::default()).to_string()
    }

    #[test]
    fn message_lists_at_most_five_dropped_fields() {
        assert_eq!(render(r#"{"dropped": [], "droppedCount": 0}"#), "");

        let one = r#"{"dropped": [{"field": "acme.users", "reason": "not in the catalogue"}], "droppedCount": 1}"#;
        assert_eq!(render(one), " (the receiver dropped 1 field: acme.users: not in the catalogue)");

        let nine = format!(r#"{{"dropped": [{}]}}"#, [r#"{"field": "a"}"#; 9].join(","));
        assert_eq!(render(&nine), " (the receiver dropped 9 fields: a; a; a; a; a; and 4 more)");
    }

    #[test]
    fn receiver_error_is_escaped_and_truncated() {
        let with_controls = r#"{"error": "too\nbad\u001b", "droppedCount": 7}"#;
        assert_eq!(render(with_controls), r": too\nbad\u{1b} (the receiver dropped 7 fields)");

        let long = format!(r#"{{"error": "{}"}}"#, "x".repeat(1000));
        assert_eq!(render(&long), format!(": {}", "x".repeat(MAX_ERROR_LENGTH)));
    }

    #[tokio::test(start_paused = true)]
    async fn body_over_64_kib_is_ignored() {
        for (size, is_read) in [(65_536, true), (65_537, false)] {
            let body = format!(r#"{{"error":"{}"}}"#, "x".repeat(size - 12));
            let response = Response::builder().header(CONTENT_TYPE, "application/json").body(body).unwrap();
            let body = ResponseBody::read(response, &Secrets::default(), Instant::now()).await;
            assert_eq!(body.has_error(), is_read, "{size} bytes");
        }
    }

    #[test]
    fn unrecognized_bodies_are_ignored() {
        for body in ["", "<html>", "7", "[]", r#"{"error": {"code": 7}}"#, r#"{"dropped": 7}"#, r#"{"dropped": [7]"#] {
            assert_eq!(render(body), "", "{body}");
        }
    }

    #[test]
    fn member_with_the_reserved_key_does_not_affect_the_others() {
        let body = format!(r#"{{"error": {}, "droppedCount": 1}}"#, bad_json::nested_in_strings());

        assert_eq!(render(&body), " (the receiver dropped 1 field)");
    }

    #[test]
    fn mutated_bodies_become_one_short_printable_line() {
        let dropped = json!([{ "field": "acme.users", "reason": "not in the catalogue" }]);
        let body = json!({ "error": "no valid field", "dropped": dropped, "droppedCount": 1 });

        for seed in 0..500 {
            let mutated = bad_json::mutate(&body, &mut Random(seed));
            let message = ResponseBody::parse(&mutated, &Secrets::default()).to_string();

            assert!(message.len() < 500, "seed {seed}: {message}");
            assert!(message.bytes().all(|byte| matches!(byte, b' '..=b'~')), "seed {seed}: {message}");
        }
    }
}
