//! Recognizes a `telemetry.json` that belongs to the host, or to another program.
//!
//! Such a file must never be written, but a damaged state file must be replaced. So a file is foreign only if it holds
//! something that no release writes. Early releases wrote fewer keys than this one, and later ones may add some.

use serde_json::{Deserializer, Map, Value};
use telemetry_files::json::UntrustedValue;

/// The keys that this release always writes. Later releases must keep them.
const REQUIRED_KEYS: [&str; 3] = ["counts", "fields", "lastReport"];

/// The other keys of this and earlier releases.
const OPTIONAL_KEYS: [&str; 6] = ["installation", "notice", "offOnPage", "sentInstallations", "spread", "waited"];

/// Returns `true` if a file with this content isn't a state file, not even a damaged one.
pub(super) fn is_foreign(content: &[u8]) -> bool {
    let text = decode(content);

    // Parse only the first value, because the host's file may have one on each line.
    match Deserializer::from_str(&text).into_iter().next() {
        Some(Ok(UntrustedValue(Value::Object(object)))) => has_foreign_keys(&object),
        Some(Ok(UntrustedValue(Value::Array(items)))) => !items.is_empty(),
        Some(Ok(UntrustedValue(Value::Null))) | None => false,
        Some(Ok(_)) => true,
        Some(Err(_)) => starts_with_foreign_key(&text),
    }
}

/// Returns `true` if this is the start of a JSON object or array. Use it for a file that is too large to be a state
/// file, because even decoding it could outlast the timeout.
pub(super) fn looks_like_json(content: &[u8]) -> bool {
    // Whitespace, NULs and a byte order mark have no printable ASCII byte in any encoding.
    matches!(content.iter().find(|byte| byte.is_ascii_graphic()), Some(b'{' | b'['))
}

/// Returns the text without a byte order mark or leading whitespace. Dropping NULs makes ASCII in UTF-16 readable.
fn decode(content: &[u8]) -> String {
    let text = String::from_utf8_lossy(content);
    text.trim_start_matches(['\u{feff}', char::REPLACEMENT_CHARACTER]).replace('\0', "").trim_start().to_owned()
}

fn has_foreign_keys(object: &Map<String, Value>) -> bool {
    let has_unknown_key = object.keys().any(|key| !is_known(key));
    let has_required_keys = REQUIRED_KEYS.iter().all(|key| object.contains_key(*key));
    has_unknown_key && !has_required_keys
}

/// Tells JSON with comments or trailing commas from a torn state file, whose first key is one of ours.
fn starts_with_foreign_key(text: &str) -> bool {
    let Some((_, after_quote)) = text.split_once('"') else { return false };
    let Some((first_key, _)) = after_quote.split_once('"') else { return false };
    text.starts_with(['{', '[', '/']) && !is_known(first_key)
}

fn is_known(key: &str) -> bool {
    REQUIRED_KEYS.contains(&key) || OPTIONAL_KEYS.contains(&key)
}
