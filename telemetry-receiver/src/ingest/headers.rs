//! Reads the product, the idempotency key and the sender's country from the request headers.

use std::collections::BTreeMap;

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use percent_encoding::percent_decode_str;
use serde_json::Value;

use crate::catalogue::COUNTRY;

/// The code that proxies use for an unknown country.
const UNKNOWN_COUNTRY: &str = "XX";

/// The prefix of the product name in the `ce-source` header.
const SOURCE_PREFIX: &str = "urn:telemetry-product:";

/// Normalizes a country code, such as `de` to `DE`. Rejects `T1`, which stands for Tor.
pub(crate) fn read_country(code: &str) -> Option<String> {
    let code = code.to_ascii_uppercase();
    let is_country = code.len() == 2 && code.bytes().all(|byte| byte.is_ascii_alphabetic()) && code != UNKNOWN_COUNTRY;
    is_country.then_some(code)
}

/// Sets the country from this header, discarding any country in the report itself.
pub(super) fn set_country(fields: &mut BTreeMap<&str, Value>, headers: &HeaderMap, name: &HeaderName) {
    fields.remove(COUNTRY);

    // The last header wins: a proxy may append its own after one that the sender forged.
    let code = headers.get_all(name).iter().next_back().and_then(|code| code.to_str().ok());
    if let Some(country) = code.and_then(read_country) {
        fields.insert(COUNTRY, country.into());
    }
}

/// Returns the key shared by all attempts to send one report. An empty key is ignored.
pub(super) fn idempotency_key(headers: &HeaderMap) -> Option<&[u8]> {
    headers.get("idempotency-key").map(HeaderValue::as_bytes).filter(|key| !key.is_empty())
}

/// Returns the product in the `ce-source` header.
pub(super) fn reported_product(headers: &HeaderMap) -> Option<String> {
    let encoded = headers.get("ce-source")?.to_str().ok()?.strip_prefix(SOURCE_PREFIX)?;

    // Decode twice: the name is encoded for the URN, and again for the CloudEvents header. Some senders encode once.
    let decoded_once = percent_decode_str(encoded).decode_utf8_lossy();
    let name = percent_decode_str(&decoded_once).decode_utf8_lossy();
    (!name.is_empty()).then(|| name.into_owned())
}
