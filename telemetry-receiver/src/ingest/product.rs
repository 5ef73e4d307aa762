//! Binds the database to one product for good, and rejects the reports of any other.

use axum::http::{HeaderMap, StatusCode};
use tokio::sync::OnceCell;

use super::headers::reported_product;
use super::response::Refusal;
use super::writer::NotStored;
use crate::store::database::error::{StoreError, UNAVAILABLE};
use crate::store::database::{Store, settings};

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
