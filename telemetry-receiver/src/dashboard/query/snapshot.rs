//! A page's only way to the database: one transaction, the deltas that are valid in it, and the sets loaded so far.
//!
//! A second transaction could see other data, and would need another connection, with cold caches. Nothing here depends
//! on the page's filter, so the queries of several filters can share a snapshot.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::SystemTime;

use croaring::Bitmap;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::known_days::KnownDay;
use super::set_cache::{Key, SetCache};
use crate::catalogue::Catalogue;
use crate::store::database::driver::Transaction;
use crate::store::database::settings;
use crate::store::sets::{Sets, digits_of};
use crate::store::tables::days::counter_sums::StoredSum;
use crate::store::tables::days::counts::Count;
use crate::store::tables::fields::unknown_fields::UnknownFields;
use crate::store::tables::history::cohorts::DailyCohort;
use crate::store::tables::history::deltas::DeltaReader;
use crate::values::day::Day;
use crate::values::fields::ANY;

pub(super) struct Snapshot {
    /// When the snapshot was taken.
    pub(super) opened: Instant,
    catalogue: Arc<Catalogue>,
    transaction: Mutex<Transaction>,
    deltas: DeltaReader,
    cache: Mutex<SetCache>,
}

/// One day's sets, and what is stored beside them.
impl Snapshot {
    pub(super) async fn new(mut transaction: Transaction, catalogue: &Arc<Catalogue>) -> sqlx::Result<Self> {
        Ok(Self {
            opened: Instant::now(),
            catalogue: Arc::clone(catalogue),
            deltas: transaction.delta_reader().await?.for_catalogue(catalogue),
            transaction: Mutex::new(transaction),
            cache: Mutex::default(),
        })
    }

    /// Exchanges the sets loaded so far with those of a snapshot that has the same [revision](Self::sets_revision).
    pub(super) async fn swap_cache(&self, other: &mut SetCache) {
        mem::swap(&mut *self.cache.lock().await, other);
    }

    /// Loads a day's sets. A label counter isn't stored if it is 0, so this adds its zeros.
    pub(super) async fn sets(&self, day: KnownDay, fields: &[&str]) -> sqlx::Result<Sets> {
        let mut sets = self.sets_as_stored(day, fields).await?;

        let counters = fields.iter().filter_map(|path| self.catalogue.label_counters.get(*path));
        for counter in counters.filter(|counter| counter.counted_label().is_some()) {
            let with_field = self.set(day, counter.reported_path(), ANY).await?;
            let zeros = with_field - &*sets.installations(&counter.path);
            if !zeros.is_empty() {
                sets.add(&counter.path, "0", zeros);
            }
        }
        Ok(sets)
    }

    /// Loads the installations that have one value on a day, without reading the field's other sets.
    pub(super) async fn set(&self, day: KnownDay, field: &str, value: &str) -> sqlx::Result<Bitmap> {
        let mut cache = self.cache.lock().await;
        let key = Key::of_value(day.day(), field, value);
        if let Some(sets) = cache.get(&key).or_else(|| cache.get(&Key::of_field(day.day(), field))) {
            return Ok(sets.get(field, value).cloned().unwrap_or_default());
        }

        let installations = self.transaction.lock().await.set_of_value(day.day(), field, value).await?;
        let mut sets = Sets::default();
        sets.add(field, value, installations.clone());
        cache.insert(key, sets);
        Ok(installations)
    }

    /// Loads the buckets and digits of these numbers. Unlike [`Self::sets`], it adds no zeros, which no sum needs.
    pub(super) async fn numbers(&self, day: KnownDay, paths: &[&str]) -> sqlx::Result<Sets> {
        let digits: Vec<_> = paths.iter().map(|path| digits_of(path)).collect();
        let fields: Vec<_> = paths.iter().copied().chain(digits.iter().map(String::as_str)).collect();
        self.sets_as_stored(day, &fields).await
    }

    /// Loads a day's [deltas](crate::store::tables::history::deltas), which include all new or changed installations.
    pub(super) async fn deltas(&self, day: KnownDay, fields: &[&str]) -> sqlx::Result<Sets> {
        self.deltas.deltas(&mut *self.transaction.lock().await, day.day(), fields).await
    }

    /// Loads the whole day if it is `first`, and otherwise only its deltas.
    pub(super) async fn first_day_or_deltas(
        &self,
        first: KnownDay,
        day: KnownDay,
        fields: &[&str],
    ) -> sqlx::Result<Sets> {
        if day == first { self.sets(day, fields).await } else { self.deltas(day, fields).await }
    }

    pub(super) async fn sums(&self, day: KnownDay, counters: &[&str]) -> sqlx::Result<BTreeMap<String, StoredSum>> {
        self.deltas.sums(&mut *self.transaction.lock().await, day.day(), counters).await
    }

    pub(super) fn has_sum(&self, day: Day, counter: &str) -> bool {
        self.deltas.has_sum(day, counter)
    }

    pub(super) async fn overflows(&self, day: KnownDay, counters: &[&str]) -> sqlx::Result<Option<Bitmap>> {
        self.deltas.overflows(&mut *self.transaction.lock().await, day.day(), counters).await
    }

    pub(super) async fn fields_on(&self, day: Day) -> sqlx::Result<BTreeSet<String>> {
        self.transaction.lock().await.fields_on(day).await
    }

    pub(super) async fn field_sizes(&self, day: Day) -> sqlx::Result<BTreeMap<String, i64>> {
        self.transaction.lock().await.field_sizes(day).await
    }

    /// Loads those of these fields that aren't cached, in one query.
    async fn sets_as_stored(&self, day: KnownDay, fields: &[&str]) -> sqlx::Result<Sets> {
        let mut cache = self.cache.lock().await;
        let mut sets = Sets::default();
        let mut missing = Vec::new();
        for field in BTreeSet::from_iter(fields.iter().copied()) {
            match cache.get(&Key::of_field(day.day(), field)) {
                Some(cached) => sets.merge(cached),
                None => missing.push(field),
            }
        }
        if missing.is_empty() {
            return Ok(sets);
        }

        let mut loaded = self.transaction.lock().await.sets(day.day(), &missing).await?;
        for field in missing {
            let of_field = loaded.take(&[field]);
            cache.insert(Key::of_field(day.day(), field), of_field.clone());
            sets.merge(of_field);
        }
        Ok(sets)
    }
}

/// Queries over several days, whose results aren't cached. The store's methods of the same names describe them.
impl Snapshot {
    pub(super) async fn counts(&self, days: RangeInclusive<Day>, fields: &[&str]) -> sqlx::Result<Vec<Count>> {
        self.transaction.lock().await.counts(days, fields).await
    }

    pub(super) async fn stored_amounts(
        &self,
        days: RangeInclusive<Day>,
        counter: &str,
    ) -> sqlx::Result<BTreeMap<Day, f64>> {
        self.transaction.lock().await.stored_amounts(days, counter).await
    }

    pub(super) async fn sets_by_day(
        &self,
        days: RangeInclusive<Day>,
        fields: &[&str],
    ) -> sqlx::Result<BTreeMap<Day, Sets>> {
        self.transaction.lock().await.sets_by_day(days, fields).await
    }

    pub(super) async fn values_by_day(
        &self,
        days: RangeInclusive<Day>,
        fields: &[&str],
    ) -> sqlx::Result<BTreeMap<Day, BTreeSet<String>>> {
        self.transaction.lock().await.values_by_day(days, fields).await
    }

    pub(super) async fn reported_on_expired_days(&self) -> sqlx::Result<BTreeMap<Day, Bitmap>> {
        self.transaction.lock().await.reported_on_expired_days().await
    }

    pub(super) async fn days_with(&self, field: &str) -> sqlx::Result<BTreeSet<Day>> {
        Ok(self.transaction.lock().await.days_with(field).await?.into_iter().collect())
    }

    pub(super) async fn days_with_value(&self, field: &str, value: &str) -> sqlx::Result<BTreeSet<Day>> {
        self.transaction.lock().await.days_with_value(field, value).await
    }

    pub(super) async fn first_days(&self, field: &str) -> sqlx::Result<BTreeMap<String, Day>> {
        self.transaction.lock().await.first_days(field).await
    }

    pub(super) async fn daily_cohorts(&self, last: Day) -> sqlx::Result<Vec<DailyCohort>> {
        self.transaction.lock().await.daily_cohorts(last).await
    }

    pub(super) async fn downgrades(&self, days: RangeInclusive<Day>) -> sqlx::Result<Sets> {
        self.deltas.downgrades(&mut *self.transaction.lock().await, days, self.catalogue.release()).await
    }
}

/// The state of the receiver and of its fields.
impl Snapshot {
    pub(super) async fn product(&self) -> sqlx::Result<Option<String>> {
        self.transaction.lock().await.setting(settings::PRODUCT).await
    }

    pub(super) async fn sets_revision(&self) -> sqlx::Result<u64> {
        self.transaction.lock().await.sets_revision().await
    }

    pub(super) async fn is_upgrading(&self) -> sqlx::Result<bool> {
        self.transaction.lock().await.is_upgrading(Day::today()).await
    }

    pub(super) async fn awaits_recount(&self, day: Day) -> sqlx::Result<bool> {
        self.transaction.lock().await.awaits_recount(day).await
    }

    pub(super) async fn last_counted_day(&self) -> sqlx::Result<Day> {
        self.transaction.lock().await.last_counted_day(Day::today()).await
    }

    pub(super) async fn first_day_with_reports(&self, first: Day) -> sqlx::Result<Option<Day>> {
        self.transaction.lock().await.first_day_with_reports(first).await
    }

    pub(super) async fn newest_day_with_reports(&self, last: Day) -> sqlx::Result<Option<Day>> {
        self.transaction.lock().await.newest_day_with_reports(last).await
    }

    pub(super) async fn last_report_time(&self) -> sqlx::Result<Option<SystemTime>> {
        self.transaction.lock().await.last_report_time().await
    }

    pub(super) async fn count_reports_on(&self, day: Day, limit: u64) -> sqlx::Result<u64> {
        self.transaction.lock().await.count_reports_on(day, limit).await
    }

    pub(super) async fn unknown_fields(&self) -> sqlx::Result<UnknownFields> {
        self.transaction.lock().await.unknown_fields().await
    }

    pub(super) async fn last_day_as_gauge(&self, path: &str) -> sqlx::Result<Option<Day>> {
        self.transaction.lock().await.last_day_as_gauge(path).await
    }

    pub(super) async fn former_gauges(&self) -> sqlx::Result<BTreeMap<String, Day>> {
        self.transaction.lock().await.former_gauges().await
    }

    pub(super) fn listed_labels(&self, path: &str) -> impl Iterator<Item = &str> {
        self.deltas.listed_labels(path)
    }
}
