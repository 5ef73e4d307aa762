//! Finds the node's own telemetry message in its log.
//!
//! A log file has one JSON event per line, whose text contains the message. The console prints a heading, and the
//! message on the following lines:
//!
//! ```text
//! [12192,31,15:18:36.289,INF] Telemetry not sent; opted out:
//! {
//!   "version": "23.10.0.0"
//! }
//! ```

use std::io;
use std::path::Path;
use std::time::SystemTime;

use serde_json::{Deserializer, Map, Value};
use telemetry_files::json::UntrustedObject;
use telemetry_http_client::file;
use telemetry_http_client::text::TextError;

use crate::node::NodeError;
use crate::output;

/// The default size at which a node rotates its log file.
const MAX_LOG_BYTES: u64 = 1024 * 1024 * 1024;

/// The byte order mark of the files that PowerShell 5.1 writes with `>`.
const UTF_16_BOM: [u8; 2] = [0xff, 0xfe];

/// The prefixes of the log lines that introduce a telemetry message.
const HEADINGS: [&str; 2] = ["Telemetry not sent; opted out:", "Sending telemetry data to "];

/// A node's built-in telemetry report, as found in its log.
#[derive(Debug)]
pub(super) struct Message {
    /// When the message was logged. `None` for console output, which has no dates.
    pub(super) written: Option<SystemTime>,
    pub(super) object: Map<String, Value>,
}

/// Returns the last message in a log file.
pub(super) fn last_message(path: &Path) -> Result<Message, NodeError> {
    let unreadable = |cause| NodeError::Log { path: path.to_owned(), cause };
    let log = file::read_bytes(path, MAX_LOG_BYTES).map_err(unreadable)?;
    if log.starts_with(&UTF_16_BOM) {
        return Err(unreadable(io::Error::other(TextError::Utf16)));
    }

    // PowerShell 5.1 also starts a UTF-8 file with a byte order mark.
    let log = String::from_utf8_lossy(&log);
    find(log.trim_start_matches('\u{feff}')).ok_or_else(|| NodeError::NoMessage { path: path.to_owned() })
}

fn find(log: &str) -> Option<Message> {
    let headings = HEADINGS.iter().flat_map(|heading| log.match_indices(heading));
    let mut positions: Vec<usize> = headings.map(|(position, _)| position).collect();
    positions.sort_unstable();

    positions.into_iter().rev().find_map(|position| message_at(log, position))
}

/// Parses the message whose heading is at `position`. Returns `None` if it is malformed or quoted in another event.
fn message_at(log: &str, position: usize) -> Option<Message> {
    let line_start = log[..position].rfind('\n').map_or(0, |line_end| line_end + 1);
    let line = log[line_start..].lines().next()?;

    if line.starts_with('{') { parse_json_event(line) } else { parse_console_output(&log[position..]) }
}

fn parse_json_event(line: &str) -> Option<Message> {
    let UntrustedObject(event) = serde_json::from_str(line).ok()?;

    // `@mt` is the text of the event, and `@t` its time.
    let text = event.get("@mt")?.as_str()?;
    if !HEADINGS.iter().any(|heading| text.starts_with(heading)) {
        return None;
    }

    let (_heading, object) = text.split_once('\n')?;
    let written = event.get("@t").and_then(Value::as_str).and_then(output::parse_time);
    let UntrustedObject(object) = serde_json::from_str(object).ok()?;
    Some(Message { written, object })
}

fn parse_console_output(from_heading: &str) -> Option<Message> {
    let (_heading, rest) = from_heading.split_once('\n')?;

    // Other lines follow the object, so only the first JSON value is read.
    let UntrustedObject(object) = Deserializer::from_str(rest).into_iter().next()?.ok()?;
    Some(Message { written: None, object })
}

#[cfg(test)]
mod tests {
    use telemetry_testkit::bad_json;

    use super::*;

    fn event(time: &str, template: &str) -> String {
        serde_json::json!({ "@t": time, "@mt": template, "@l": "Information" }).to_string()
    }

    /// Returns the log event that an opted-out node with this version writes.
    fn message(version: &str) -> String {
        event("2026-11-22T17:48:32.3548700+00:00", &format!("{} \n{{\"version\": \"{version}\"}}", HEADINGS[0]))
    }

    #[track_caller]
    fn check_log(lines: &[&str], expected: Option<&str>) {
        for end in ["\n", "\r\n"] {
            let last = find(&lines.join(end));
            let version = last.and_then(|last| Some(last.object.get("version")?.as_str()?.to_owned()));
            assert_eq!(version.as_deref(), expected, "{lines:?}");
        }
    }

    #[test]
    fn finds_the_last_message_in_the_log() {
        check_log(&[&message("1"), &message("2"), ""], Some("2"));

        let sent = event("", "Sending telemetry data to {url} (visit for more information): \r\n{\"version\":\"3\"}");
        check_log(&[&message("1"), &sent, "{}"], Some("3"));
        check_log(&[&sent, &message("1")], Some("1"));
    }

    #[test]
    fn parses_multiline_message_from_console_output() {
        let object = ["{", "  \"version\": \"1\",", "  \"cluster\": {", "    \"nodeState\": \"Leader\"", "  }", "}"];

        for heading in [
            "[12192,31,15:18:36.289,INF] Telemetry not sent; opted out: ",
            "[12192,31,15:18:36.289,INF] TelemetrySink                  Telemetry not sent; opted out: ",
            "[12192,31,15:18:36.289,INF] Sending telemetry data to https://a/b: ",
        ] {
            check_log(&[&[heading], &object[..], &["[12192,31,15:18:36.290,INF] other"]].concat(), Some("1"));
            check_log(&[&[heading], &object[..5]].concat(), None);
            check_log(&[&[heading, "[12192,31,15:18:36.290,INF] other"], &object[..]].concat(), None);
        }

        check_log(&object, None);
    }

    #[test]
    fn utf_16_log_is_rejected_for_its_encoding() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log.json");
        let log = format!("\u{feff}{}", message("1"));
        std::fs::write(&path, log.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();

        let error = last_message(&path).unwrap_err().to_string();
        assert!(error.ends_with("log.json: expected UTF-8, found UTF-16"), "{error}");
    }

    #[test]
    fn utf_8_byte_order_mark_is_ignored() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log.json");
        std::fs::write(&path, format!("\u{feff}{}", message("1"))).unwrap();

        assert_eq!(last_message(&path).unwrap().object["version"], "1");
    }

    #[test]
    fn quoted_and_malformed_messages_are_skipped() {
        let quoted = event("", &format!("somebody wrote: {}\n{{\"version\": \"9\"}}", HEADINGS[0]));
        let broken = event("", "Telemetry not sent; opted out: \n{\"version\": ");
        let list = event("", "Telemetry not sent; opted out: \n[\"9\"]");
        let cut = &message("9")[..90];

        check_log(&[&message("1"), &quoted, "{\"version\": \"9\"}", &broken, &list, "\u{fffd}\0", cut], Some("1"));
        check_log(&[], None);
    }

    #[test]
    fn timestamp_is_parsed_from_the_log_event() {
        assert_eq!(find(&message("1")).unwrap().written, output::parse_time("2026-11-22T17:48:32.35487Z"));
        assert_eq!(find(&event("yesterday", "Telemetry not sent; opted out:\n{}")).unwrap().written, None);
    }

    #[test]
    fn reserved_key_is_an_ordinary_key() {
        let member = format!(r#""plugin": {{"{}": 1}}"#, bad_json::RESERVED_KEY);
        let text = format!("{}\n{{{member}, \"version\": \"1\"}}", HEADINGS[0]);

        check_log(&[&text], Some("1"));
        check_log(&[&event("", &text)], Some("1"));
        check_log(&[&message("1").replacen('{', &format!("{{{member},"), 1)], Some("1"));
    }
}
