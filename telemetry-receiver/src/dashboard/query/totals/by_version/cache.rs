//! Caches the unfiltered "By version" tables in memory.
//!
//! With a million installations, a table takes most of a second, and the overview needs one for each counter. A table
//! changes only with its [`Source`], usually once a day. Filtered tables aren't cached, as their number is unbounded.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::ByVersion;
use crate::catalogue::Catalogue;
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::url_parameters::Period;
use crate::values::day::Day;

/// How long the overview may spend computing uncached tables. A table in progress is always finished.
const TIME_BUDGET: Duration = Duration::from_secs(1);

/// Tables keyed by counter path. A table is `None` if the counter has no known day.
pub(crate) type Tables = HashMap<String, Option<Arc<ByVersion>>>;

pub(crate) struct ByVersionCache {
    cached: Mutex<Cached>,
    time_budget: Duration,
}

#[derive(Default)]
struct Cached {
    source: Option<Source>,
    periods: HashMap<Period, Tables>,
}

/// The inputs whose change invalidates the cache.
#[derive(Clone)]
struct Source {
    /// The revision of the stored sets, which other processes can also increment.
    revision: u64,
    /// Compared by pointer, because reloading the catalogue creates a new `Arc`.
    catalogue: Arc<Catalogue>,
    last: Day,
}

impl Default for ByVersionCache {
    fn default() -> Self {
        Self::new(TIME_BUDGET)
    }
}

impl ByVersionCache {
    pub(crate) fn new(time_budget: Duration) -> Self {
        Self { cached: Mutex::default(), time_budget }
    }

    /// Returns a counter's table, or `None` without a known day or if the filter would distort it.
    pub(in crate::dashboard) async fn table(
        &self,
        query: &Query<'_>,
        counter: &Field,
    ) -> sqlx::Result<Option<Arc<ByVersion>>> {
        if query.url.is_filtered() {
            return Ok(ByVersion::read(query, counter).await?.map(Arc::new));
        }
        Ok(self.unfiltered_tables(query, &[counter]).await?.remove(&counter.path).flatten())
    }

    /// Returns the period's cached tables, and computes missing ones for these counters until the time budget runs out.
    /// At least one is computed, so that each request makes progress. The query must be unfiltered.
    pub(in crate::dashboard) async fn unfiltered_tables(
        &self,
        query: &Query<'_>,
        counters: &[&Field],
    ) -> sqlx::Result<Tables> {
        if counters.is_empty() {
            return Ok(Tables::new());
        }

        let source = Source::read(query).await?;
        let period = query.url.period;
        let mut tables = self.with_tables(&source, period, |cached| cached.clone());

        let started = Instant::now();
        for counter in counters {
            if tables.contains_key(&counter.path) {
                continue;
            }

            let table = ByVersion::read(query, counter).await?.map(Arc::new);
            self.with_tables(&source, period, |cached| cached.insert(counter.path.clone(), table.clone()));
            tables.insert(counter.path.clone(), table);

            if started.elapsed() >= self.time_budget {
                break;
            }
        }
        Ok(tables)
    }

    /// Calls `access` with a period's tables, first clearing the cache if `source` has changed.
    fn with_tables<T>(&self, source: &Source, period: Period, access: impl FnOnce(&mut Tables) -> T) -> T {
        let mut cached = self.cached.lock().unwrap_or_else(PoisonError::into_inner);
        if cached.source.as_ref() != Some(source) {
            *cached = Cached { source: Some(source.clone()), periods: HashMap::new() };
        }
        access(cached.periods.entry(period).or_default())
    }
}

impl Source {
    async fn read(query: &Query<'_>) -> sqlx::Result<Self> {
        let revision = query.snapshot.lock().await.sets_revision().await?;
        Ok(Self { revision, catalogue: Arc::clone(query.catalogue), last: query.timeline.last })
    }
}

impl PartialEq for Source {
    fn eq(&self, other: &Self) -> bool {
        self.revision == other.revision && Arc::ptr_eq(&self.catalogue, &other.catalogue) && self.last == other.last
    }
}
