//! Caches the unfiltered "By version" tables in memory.
//!
//! With a million installations, a table takes most of a second, and the overview needs one for each counter and gauge.
//! A table changes only with its [`Source`], usually once a day. Filtered tables aren't cached: their number is unbounded.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::ByVersion;
use crate::catalogue::Catalogue;
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::counters::measure::Measure;
use crate::dashboard::url_parameters::Period;
use crate::values::day::Day;

/// How long the overview goes without a table that failed, before it asks for it again.
pub(crate) const RETRY_DELAY: Duration = Duration::from_mins(1);

#[derive(Default)]
pub(crate) struct ByVersionCache(Mutex<Option<Cached>>);

/// The cached tables of some fields.
#[derive(Default)]
pub(crate) struct Tables {
    by_path: HashMap<String, Arc<ByVersion>>,
    /// The paths of the fields whose tables have yet to be computed.
    pub(crate) missing: Vec<String>,
    /// Whether any table failed less than [`RETRY_DELAY`] ago.
    pub(crate) has_failures: bool,
}

/// The inputs whose change invalidates the cache.
#[derive(Clone)]
pub(crate) struct Source {
    /// The revision of the stored sets, which other processes can also change.
    revision: u64,
    /// Compared by pointer, because reloading the catalogue creates a new `Arc`.
    catalogue: Arc<Catalogue>,
    last: Day,
}

struct Cached {
    source: Source,
    /// When `source` was current. Revisions can't order snapshots, because they are random.
    opened: Instant,
    /// The entries, keyed by period and field path.
    entries: HashMap<(Period, String), Entry>,
}

#[derive(Clone)]
enum Entry {
    /// The table, or `None` if the field has no known day.
    Computed(Option<Arc<ByVersion>>),
    Failed(Instant),
}

impl ByVersionCache {
    /// Returns the tables of these counters of a measure, and computes them unless they are cached. Computing them
    /// together reads each day's versions once. Returns none without a known day, or if the filter would distort them.
    pub(in crate::dashboard) async fn tables(
        &self,
        query: &Query<'_>,
        measure: &Measure,
        fields: &[&Field],
    ) -> sqlx::Result<Vec<Arc<ByVersion>>> {
        if query.url.is_filtered() {
            return compute(query, measure, fields).await;
        }

        let source = Source::read(query).await?;
        let cached = |field: &&Field| match self.entry(&source, query.url.period, field)? {
            Entry::Computed(table) => Some(table),
            Entry::Failed(_) => None,
        };
        let cached: Vec<_> = fields.iter().map(cached).collect();

        let missing = fields.iter().zip(&cached).filter(|(_, table)| table.is_none());
        let missing: Vec<_> = missing.map(|(field, _)| *field).collect();
        let result = compute(query, measure, &missing).await;
        for (index, field) in missing.iter().enumerate() {
            let entry = match &result {
                Ok(tables) => Entry::Computed(tables.get(index).cloned()),
                Err(_) => Entry::Failed(Instant::now()),
            };
            self.insert(&source, query, field, entry);
        }

        let mut computed = result?.into_iter();
        Ok(cached.into_iter().filter_map(|table| table.unwrap_or_else(|| computed.next())).collect())
    }

    /// Computes and caches the tables of one field, or of its label counters.
    pub(in crate::dashboard) async fn compute_in_background(
        &self,
        query: &Query<'_>,
        fields: &[&Field],
    ) -> sqlx::Result<()> {
        let Some(first) = fields.first() else { return Ok(()) };

        match Measure::read(query, first).await {
            Ok(measure) => self.tables(query, &measure, fields).await.map(drop),
            Err(cause) => {
                let source = Source::read(query).await?;
                for field in fields {
                    self.insert(&source, query, field, Entry::Failed(Instant::now()));
                }
                Err(cause)
            }
        }
    }

    /// Returns the cached tables of these fields, without computing any. The query must be unfiltered.
    pub(in crate::dashboard) async fn cached(&self, query: &Query<'_>, fields: &[&Field]) -> sqlx::Result<Tables> {
        let mut tables = Tables::default();
        if fields.is_empty() {
            return Ok(tables);
        }

        let source = Source::read(query).await?;
        for field in fields {
            match self.entry(&source, query.url.period, field) {
                Some(Entry::Computed(table)) => tables.by_path.extend(table.map(|table| (field.path.clone(), table))),
                Some(Entry::Failed(time)) if time.elapsed() < RETRY_DELAY => tables.has_failures = true,
                Some(Entry::Failed(_)) | None => tables.missing.push(field.path.clone()),
            }
        }
        Ok(tables)
    }

    fn entry(&self, source: &Source, period: Period, field: &Field) -> Option<Entry> {
        let cached = self.lock();
        let cached = cached.as_ref().filter(|cached| cached.source == *source)?;
        cached.entries.get(&(period, field.path.clone())).cloned()
    }

    /// Stores an entry. One from another source replaces all others, unless it comes from an older snapshot.
    fn insert(&self, source: &Source, query: &Query<'_>, field: &Field, entry: Entry) {
        let mut cached = self.lock();
        cached.take_if(|cached| cached.source != *source && cached.opened <= query.snapshot.opened);

        let empty = || Cached { source: source.clone(), opened: query.snapshot.opened, entries: HashMap::new() };
        let cached = cached.get_or_insert_with(empty);
        if cached.source == *source {
            cached.entries.insert((query.url.period, field.path.clone()), entry);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Option<Cached>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Tables {
    pub(crate) fn of(&self, field: &Field) -> Option<&ByVersion> {
        self.by_path.get(&field.path).map(Arc::as_ref)
    }
}

impl Source {
    pub(in crate::dashboard) async fn read(query: &Query<'_>) -> sqlx::Result<Self> {
        let revision = query.snapshot.sets_revision().await?;
        Ok(Self { revision, catalogue: Arc::clone(query.catalogue), last: query.timeline.last })
    }
}

impl PartialEq for Source {
    fn eq(&self, other: &Self) -> bool {
        self.revision == other.revision && Arc::ptr_eq(&self.catalogue, &other.catalogue) && self.last == other.last
    }
}

async fn compute(query: &Query<'_>, measure: &Measure, fields: &[&Field]) -> sqlx::Result<Vec<Arc<ByVersion>>> {
    Ok(ByVersion::read(query, measure, fields).await?.into_iter().map(Arc::new).collect())
}
