//! Caches the unfiltered departures of each period, because their search reads every field on every day.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::time::Instant;

use super::Departures;
use crate::dashboard::query::Query;
use crate::dashboard::query::by_version::{RETRY_DELAY, Source};
use crate::dashboard::url_parameters::Period;

#[derive(Default)]
pub(crate) struct DeparturesCache(Mutex<HashMap<Period, Entry>>);

/// What a page gets without waiting for the search.
pub(crate) enum Progress {
    Done(Arc<Departures>),
    Pending,
    /// The search failed less than [`RETRY_DELAY`] ago.
    Failed,
}

struct Entry {
    source: Source,
    /// The departures, or when their search failed.
    result: Result<Arc<Departures>, Instant>,
}

impl DeparturesCache {
    /// Returns the query's departures, unless that takes a search.
    pub(in crate::dashboard) async fn without_search(&self, query: &Query<'_>) -> sqlx::Result<Progress> {
        if !Departures::needs_search(query) {
            return Ok(Progress::Done(Departures::read(query).await?.into()));
        }

        let source = Source::read(query).await?;
        let entries = self.lock();
        let entry = entries.get(&query.url.period).filter(|entry| entry.source == source);

        Ok(match entry.map(|entry| &entry.result) {
            Some(Ok(departures)) => Progress::Done(Arc::clone(departures)),
            Some(Err(failed)) if failed.elapsed() < RETRY_DELAY => Progress::Failed,
            Some(Err(_)) | None => Progress::Pending,
        })
    }

    /// Returns the query's departures, and searches unless they are cached.
    pub(in crate::dashboard) async fn get_or_search(&self, query: &Query<'_>) -> sqlx::Result<Arc<Departures>> {
        if let Progress::Done(departures) = self.without_search(query).await? {
            return Ok(departures);
        }

        let source = Source::read(query).await?;
        let departures = Departures::read(query).await.map(Arc::new);

        let result = departures.as_ref().map(Arc::clone).map_err(|_| Instant::now());
        self.lock().insert(query.url.period, Entry { source, result });
        departures
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Period, Entry>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
