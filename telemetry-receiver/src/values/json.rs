//! Lenient JSON parsing.
//!
//! Python writes `NaN`, and JavaScript can leave a lone surrogate when it truncates a string. `serde_json` would reject
//! the whole report, so this module replaces the invalid values and keeps the rest.

use std::ops::Range;

use serde_json::{Map, Value};
use telemetry_files::json::UntrustedValue;

use super::field_path;

/// The initial buffer capacity, which is enough for most serialized reports.
const INITIAL_CAPACITY: usize = 4096;

/// The length of an escape such as `\ud83d`.
const ESCAPE_LENGTH: usize = 6;

/// The two halves of a UTF-16 surrogate pair.
const HIGH_SURROGATES: Range<u32> = 0xd800..0xdc00;
const LOW_SURROGATES: Range<u32> = 0xdc00..0xe000;

/// The characters that separate JSON values.
const PUNCTUATION: [char; 10] = [',', ':', '[', ']', '{', '}', ' ', '\t', '\r', '\n'];

/// Parses JSON, falling back to [`repair`] if it is invalid. Never pass the result to `serde_json::from_value`,
/// which gives one key a special meaning.
pub(crate) fn read(text: &str) -> serde_json::Result<Value> {
    let UntrustedValue(value) = serde_json::from_str(text).or_else(|_| serde_json::from_str(&repair(text)))?;
    Ok(value)
}

/// Looks up a path such as `body` or `request.body`. Keys may themselves contain dots.
pub(crate) fn find<'a>(object: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    object.get(path).or_else(|| {
        let (first, rest) = field_path::split_first(path)?;
        find(object.get(first)?.as_object()?, rest)
    })
}

/// Serializes a value with sorted keys, so that equal values produce identical strings.
pub(crate) fn write(value: &Value) -> String {
    // This runs for every report, so preallocate to avoid reallocations.
    let mut text = Vec::with_capacity(INITIAL_CAPACITY);
    let _ = serde_json::to_writer(&mut text, value);
    String::from_utf8(text).unwrap_or_default()
}

/// Replaces lone surrogates with `U+FFFD`, out-of-range numbers with `1e308`, and `NaN` or `Infinity` with `null`, and
/// escapes control characters. Valid JSON is left unchanged.
pub(crate) fn repair(text: &str) -> String {
    let mut repaired = String::with_capacity(text.len());

    let mut rest = text;
    while let Some(start) = rest.find('"') {
        let (before, from_string) = rest.split_at(start);
        let (string, after) = from_string.split_at(string_length(from_string));
        repair_numbers(before, &mut repaired);
        repair_string(string, &mut repaired);
        rest = after;
    }
    repair_numbers(rest, &mut repaired);

    repaired
}

/// Returns the length of the string literal at the start of `text`, including its quotes.
fn string_length(text: &str) -> usize {
    let mut is_escaped = false;
    for (index, byte) in text.bytes().enumerate().skip(1) {
        if byte == b'"' && !is_escaped {
            return index + 1;
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    text.len()
}

fn repair_string(mut text: &str, repaired: &mut String) {
    while let Some(first) = text.chars().next() {
        let is_high = begins_with_escape(text, &HIGH_SURROGATES);

        let length = if is_high && begins_with_escape(&text[ESCAPE_LENGTH..], &LOW_SURROGATES) {
            repaired.push_str(&text[..2 * ESCAPE_LENGTH]);
            2 * ESCAPE_LENGTH
        } else if is_high || begins_with_escape(text, &LOW_SURROGATES) {
            repaired.push(char::REPLACEMENT_CHARACTER);
            ESCAPE_LENGTH
        } else if text.starts_with(r"\\") {
            // Consume both backslashes, so that the second doesn't start an escape.
            repaired.push_str(r"\\");
            2
        } else if first.is_ascii_control() {
            repaired.push_str(&format!("\\u{:04x}", u32::from(first)));
            1
        } else {
            repaired.push(first);
            first.len_utf8()
        };

        text = &text[length..];
    }
}

/// Returns whether `text` starts with an escape such as `\ud83d` whose code unit is in `range`.
fn begins_with_escape(text: &str, range: &Range<u32>) -> bool {
    let digits = text.strip_prefix("\\u").and_then(|rest| rest.get(..4));
    digits.is_some_and(|digits| u32::from_str_radix(digits, 16).is_ok_and(|number| range.contains(&number)))
}

/// Replaces non-finite numbers in `text`, which must be outside any string literal.
fn repair_numbers(text: &str, repaired: &mut String) {
    for piece in text.split_inclusive(PUNCTUATION) {
        let (value, punctuation) = piece.split_at(piece.trim_end_matches(PUNCTUATION).len());

        repaired.push_str(match value.parse::<f64>() {
            // `NaN` and `Infinity`.
            Ok(_) if value.ends_with(char::is_alphabetic) => "null",
            Ok(f64::INFINITY) => "1e308",
            Ok(f64::NEG_INFINITY) => "-1e308",
            _ => value,
        });
        repaired.push_str(punctuation);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn invalid_values_are_repaired_without_rejecting_the_document() {
        for (text, expected) in [
            (r#""\ud83d""#, json!("\u{fffd}")),
            (r#""a\ude00b""#, json!("a\u{fffd}b")),
            (r#""\ud83d\ude00 \ud83d""#, json!("\u{1f600} \u{fffd}")),
            (r#""\\ud83d \" \ud83d""#, json!("\\ud83d \" \u{fffd}")),
            ("\"a\tb\"", json!("a\tb")),
            ("1e999", json!(1e308)),
            ("-1e999", json!(-1e308)),
            ("NaN", json!(null)),
            ("-Infinity", json!(null)),
        ] {
            let text = format!("{{\"a\": {text},\"b\":[1e999, 2.50]}}");
            assert_eq!(read(&text).unwrap(), json!({ "a": expected, "b": [1e308, 2.5] }), "{text}");
        }
    }

    #[test]
    fn repair_leaves_valid_json_unchanged() {
        for valid in [r#"{"a\\":"\"\u00e9\\",  "b":[1E5,-0.0, null ,true],"":{}}"#, "[]", "\"\\\\\""] {
            assert_eq!(repair(valid), valid);
        }
    }

    #[test]
    fn syntax_errors_are_still_rejected() {
        for text in ["", "{", "{\"a\":\"", "{\"a\":\"\\", "{\"a\":\"\\u", "{\"a\":'b'}", "{\"\\ud83d\"", "nan nan"] {
            assert!(read(text).is_err(), "{text}");
        }
    }

    /// Report hashes depend on the key order, which enabling `serde_json`'s `preserve_order` feature would change.
    #[test]
    fn keys_are_sorted() {
        let json = read(r#"{"b":{"z":1,"y":2},"a":3,"b":{"z":4,"y":5}}"#).unwrap();
        assert_eq!(json.to_string(), r#"{"a":3,"b":{"y":5,"z":4}}"#);
    }
}
