//! Parses the header file, which adds request headers such as an authorization token.

use std::path::Path;

use hyper::header::{HeaderMap, HeaderName, HeaderValue};
use telemetry_core::OpenError;
use telemetry_http_client::file;

use crate::cloud_event::EVENT_HEADERS;

/// The file size limit in bytes, which is well above what servers accept in headers.
const MAX_FILE_SIZE: u64 = 1024 * 1024;

/// The maximum number of headers. Servers accept far fewer, and a `HeaderMap` panics if it grows too large.
const MAX_HEADERS: usize = 1000;

/// Headers that the file can't set, because the sink or HTTP itself controls them. See also [`EVENT_HEADERS`].
const RESERVED: [&str; 17] = [
    "accept", "accept-encoding", "connection", "content-encoding", "content-length", "content-type", "expect", "host",
    "idempotency-key", "keep-alive", "proxy-authorization", "proxy-connection", "te", "trailer", "transfer-encoding",
    "upgrade", "user-agent",
];

/// Reads a file of `Name: value` lines. Empty lines and lines that begin with `#` are ignored.
///
/// # Errors
///
/// If the file is unreadable or invalid. The error never includes header values.
pub(crate) fn read(path: &Path) -> Result<HeaderMap, OpenError> {
    let name = path.display();
    let text = file::read(path, MAX_FILE_SIZE)
        .map_err(|cause| OpenError::new(format_args!("can't read the header file {name}: {cause}")))?;
    parse(&text).map_err(|error| OpenError::new(format_args!("invalid header file {name}: {error}")))
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum HeaderFileError {
    #[error("expected at least one header, such as `Authorization: Bearer TOKEN`")]
    Empty,
    #[error("expected a header on line {0}, such as `Authorization: Bearer TOKEN`")]
    NoHeader(usize),
    #[error("line {line} sets the reserved header {name}")]
    Reserved { line: usize, name: &'static str },
    #[error("expected at most {MAX_HEADERS} headers")]
    TooMany,
}

fn parse(text: &str) -> Result<HeaderMap, HeaderFileError> {
    let mut headers = HeaderMap::new();

    for (number, line) in (1..).zip(text.lines()) {
        if is_ignored(line) {
            continue;
        }

        let (name, value) = parse_line(line).ok_or(HeaderFileError::NoHeader(number))?;
        if let Some(name) = RESERVED.into_iter().chain(EVENT_HEADERS).find(|reserved| name == *reserved) {
            return Err(HeaderFileError::Reserved { line: number, name });
        }
        if headers.len() == MAX_HEADERS {
            return Err(HeaderFileError::TooMany);
        }
        headers.append(name, value);
    }

    if headers.is_empty() { Err(HeaderFileError::Empty) } else { Ok(headers) }
}

fn is_ignored(line: &str) -> bool {
    let line = line.trim_start();
    line.is_empty() || line.starts_with('#')
}

fn parse_line(line: &str) -> Option<(HeaderName, HeaderValue)> {
    let (name, value) = line.split_once(':')?;
    let value = value.trim();
    if !line.is_ascii() || value.is_empty() {
        return None;
    }

    let name = name.trim_end().parse().ok()?;
    let mut value = HeaderValue::from_str(value).ok()?;
    // Keep the value out of `Debug` output.
    value.set_sensitive(true);
    Some((name, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_file(text: &str, expected: Result<&str, HeaderFileError>) {
        let headers = parse(text);
        let shown = format!("{headers:?}");
        let lines = headers.map(|headers| {
            let lines = headers.iter().map(|(name, value)| format!("{name}: {}\n", value.to_str().unwrap()));
            lines.collect::<String>()
        });

        assert_eq!(lines, expected.map(str::to_owned), "{text:?}");
        assert!(!shown.contains("s3cret"), "{shown}");
    }

    #[test]
    fn header_lines_are_parsed_and_comments_skipped() {
        check_file("Authorization: Bearer s3cret", Ok("authorization: Bearer s3cret\n"));
        check_file("X-Key:s3cret\r\n\r\nX-Other: a:b \r\n", Ok("x-key: s3cret\nx-other: a:b\n"));
        check_file("X-Key: a\nx-key: b\n", Ok("x-key: a\nx-key: b\n"));
        check_file("# Of 2026\n\n  # Mine: s3cret\nX-Key: a#b\n", Ok("x-key: a#b\n"));
    }

    #[test]
    fn invalid_header_files_are_rejected_without_leaking_values() {
        check_file("", Err(HeaderFileError::Empty));
        check_file(" \n\n", Err(HeaderFileError::Empty));
        check_file("# X-Key: s3cret\n", Err(HeaderFileError::Empty));
        for line in ["s3cret", "X-Key:", "X Key: s3cret", ": s3cret", "X-Key: s3cret\u{1}", "X-Key: s3cr\u{e9}t"] {
            check_file(&format!("\nX-Fine: 1\n{line}\n"), Err(HeaderFileError::NoHeader(3)));
        }
    }

    #[test]
    fn header_file_is_limited_to_1000_headers() {
        let read = |count: usize| {
            let lines: Vec<_> = (0..count).map(|number| format!("X-{number}: a")).collect();
            parse(&lines.join("\n")).map(|headers| headers.len())
        };

        assert_eq!(read(1000), Ok(1000));
        assert_eq!(read(1001), Err(HeaderFileError::TooMany));
        assert_eq!(read(30_000), Err(HeaderFileError::TooMany));
    }

    #[test]
    fn reserved_headers_are_rejected() {
        for name in ["content-length", "content-type", "host", "idempotency-key", "user-agent", "ce-id", "ce-source"] {
            check_file(&format!("{}: s3cret", name.to_uppercase()), Err(HeaderFileError::Reserved { line: 1, name }));
        }
    }
}
