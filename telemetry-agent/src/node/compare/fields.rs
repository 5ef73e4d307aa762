//! Flattens a message or a report into fields such as `cluster.nodeState`.
//!
//! A node's message can contain arbitrary text from plugins, so undeclared values and unsafe names are redacted.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use telemetry_core::{Identifier, Line};

/// The maximum displayed length of a name or value.
const MAX_SHOWN: usize = 64;

/// The values by path. An undeclared field is `null`, and an undeclared section is an empty object.
pub(super) type Fields = BTreeMap<String, Value>;

/// Flattens a report. `declared` lists every field that this build can send, such as `version` and `gossip.*`.
pub(super) fn flatten(message: &Map<String, Value>, declared: &[String]) -> Fields {
    let mut fields = Fields::new();

    for (key, value) in message {
        let is_declared_section = declared.iter().any(|path| path != key && is_within(path, key));

        if let (Value::Object(section), true) = (value, is_declared_section) {
            fields.extend(flatten_section(key, section, declared));
        } else if value.is_object() {
            fields.insert(sanitize(key).to_owned(), json!({}));
        } else if declared.contains(key) {
            fields.insert(key.clone(), value.clone());
        } else {
            fields.insert(sanitize(key).to_owned(), Value::Null);
        }
    }
    fields
}

/// Formats a value as one short line, or as a dash if it is missing.
pub(super) fn display(value: Option<&Value>) -> String {
    match value {
        None => "-".to_owned(),
        Some(Value::Null | Value::Object(_) | Value::Array(_)) => "…".to_owned(),
        Some(value) => Line::new(value).as_str().chars().take(MAX_SHOWN).collect(),
    }
}

/// Whether a pattern such as `version` or `gossip.*` matches a path.
pub(super) fn covers(pattern: &str, path: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(prefix) => path.starts_with(prefix),
        None => path == pattern,
    }
}

/// Whether `path` equals `parent` or is below it.
pub(super) fn is_within(path: &str, parent: &str) -> bool {
    path.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

fn flatten_section(name: &str, section: &Map<String, Value>, declared: &[String]) -> Fields {
    // The keys of a section such as `gossip` are identifiers.
    let is_map = declared.contains(&format!("{name}.*"));

    let mut fields = Fields::new();
    for (key, value) in section {
        let path = format!("{name}.{}", sanitize(key));
        let is_declared = declared.contains(&path) || (is_map && is_identifier(key));

        fields.insert(path, if is_declared { value.clone() } else { Value::Null });
    }
    fields
}

/// Returns the key if it is safe to show, or else a placeholder.
fn sanitize(key: &str) -> &str {
    let is_short = (1..=MAX_SHOWN).contains(&key.len());
    let is_word = key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');

    if (is_short && is_word) || is_identifier(key) { key } else { "(invalid name)" }
}

fn is_identifier(key: &str) -> bool {
    key.parse::<Identifier>().is_ok()
}
