//! Reads the product, the idempotency key and the sender's country from the request headers.

use std::collections::BTreeMap;

use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use percent_encoding::percent_decode_str;
use serde_json::Value;
use tokio::sync::OnceCell;

use super::response::Refusal;
use super::writer::NotStored;
use crate::catalogue::COUNTRY;
use crate::store::database::error::{StoreError, UNAVAILABLE};
use crate::store::database::{Store, settings};

/// The code that proxies use for an unknown country.
const UNKNOWN_COUNTRY: &str = "XX";

/// The prefix of the product name in the `ce-source` header.
const SOURCE_PREFIX: &str = "urn:telemetry-product:";

/// The product whose reports a database accepts: `--product`, or else the first one seen in a report.
pub(crate) struct Product {
    store: Store,
    /// The value of `--product`.
    configured: Option<String>,
    /// The name in the database, once it is known. It never changes.
    stored: OnceCell<String>,
}

impl Product {
    /// Fails if the database belongs to a different product. If it is unreachable, the first report does the check.
    pub(crate) async fn open(store: Store, configured: Option<&str>) -> Result<Self, StoreError> {
        let stored = match configured {
            _ if !store.is_ready() => None,
            Some(name) => Some(store.setting_or_insert(settings::PRODUCT, name).await?),
            None => store.setting(settings::PRODUCT).await?,
        };

        if let (Some(stored), Some(configured)) = (&stored, configured)
            && stored != configured
        {
            return Err(StoreError::OtherProduct(stored.clone()));
        }
        Ok(Self { store, configured: configured.map(str::to_owned), stored: OnceCell::new_with(stored) })
    }

    /// Rejects a report from another product. If the database has no product yet, this one is stored.
    pub(crate) async fn check(&self, headers: &HeaderMap) -> Result<(), Refusal> {
        let Some(reported) = reported_product(headers) else { return Ok(()) };
        let first = self.configured.as_deref().unwrap_or(&reported);

        // Unboxed, this large future would slow down every request, although only the first needs it.
        let read_or_insert = || Box::pin(self.store.setting_or_insert(settings::PRODUCT, first));
        let expected = self.stored.get_or_try_init(read_or_insert).await.map_err(|_| NotStored::Failed(UNAVAILABLE))?;
        require_same(expected, &reported)
    }

    /// Does the same as [`check`](Self::check), but stores nothing.
    pub(super) async fn would_accept(&self, headers: &HeaderMap) -> Result<(), Refusal> {
        let Some(reported) = reported_product(headers) else { return Ok(()) };

        let expected = match self.stored.get().or(self.configured.as_ref()) {
            Some(name) => Some(name.clone()),
            None => self.store.setting(settings::PRODUCT).await.map_err(|_| NotStored::Failed(UNAVAILABLE))?,
        };
        expected.map_or(Ok(()), |expected| require_same(&expected, &reported))
    }
}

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
fn reported_product(headers: &HeaderMap) -> Option<String> {
    let encoded = headers.get("ce-source")?.to_str().ok()?.strip_prefix(SOURCE_PREFIX)?;

    // Decode twice: the name is encoded for the URN, and again for the CloudEvents header. Some senders encode once.
    let decoded_once = percent_decode_str(encoded).decode_utf8_lossy();
    let name = percent_decode_str(&decoded_once).decode_utf8_lossy();
    (!name.is_empty()).then(|| name.into_owned())
}

fn require_same(expected: &str, reported: &str) -> Result<(), Refusal> {
    if expected == reported {
        Ok(())
    } else {
        Err(Refusal::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            format!("this receiver only accepts reports from {expected}"),
        ))
    }
}
