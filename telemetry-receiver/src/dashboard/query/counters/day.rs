//! Lazily loads one counter's values on one day.
//!
//! With a million installations, a counter's buckets and digits take up to 2.4 MB a day, and a page sums two weeks of
//! each counter. The [stored sum](crate::store::tables::days::counter_sums) is therefore used wherever possible.

use std::borrow::Cow;

use croaring::Bitmap;

use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::KnownDay;
use crate::store::sets::integer_overflows::{can_overflow, overflows};
use crate::store::sets::numbers::Numbers;
use crate::store::sets::{Sets, digits_of};
use crate::store::tables::days::counter_sums::StoredSum;

/// Lazily loads and caches a counter's sets for one day.
pub(in crate::dashboard::query) struct CounterDay<'a> {
    query: &'a Query<'a>,
    counter: &'a Field,
    day: KnownDay,
    /// All installations that reported on the day.
    reported: &'a Bitmap,
    /// The installations whose values are integer overflows, which every sum excludes.
    overflows: Bitmap,
    stored_sum: Option<StoredSum>,
    /// The sets loaded so far.
    sets: Sets,
}

impl<'a> CounterDay<'a> {
    /// Creates the reader for one counter and day. `sets` contains whatever the caller has already loaded.
    pub(in crate::dashboard::query) async fn open(
        query: &'a Query<'a>,
        counter: &'a Field,
        day: KnownDay,
        reported: &'a Bitmap,
        sets: Sets,
    ) -> sqlx::Result<Self> {
        let mut opened = Self::open_alone(query, counter, day, reported, sets).await?;

        // The labels of a field and their sum must cover the same reports, so an overflow in one applies to all.
        if let Some(field) = counter.derived_from.as_deref().and_then(|path| query.catalogue.field(path)) {
            let labels = query.catalogue.label_counters_of(field);
            for related in labels.into_iter().chain(query.catalogue.label_sum(&field.path)) {
                opened.overflows |= Self::open_alone(query, related, day, reported, Sets::default()).await?.overflows;
            }
        }
        Ok(opened)
    }

    async fn open_alone(
        query: &'a Query<'a>,
        counter: &'a Field,
        day: KnownDay,
        reported: &'a Bitmap,
        sets: Sets,
    ) -> sqlx::Result<Self> {
        let mut opened = Self { query, counter, day, reported, overflows: Bitmap::new(), stored_sum: None, sets };
        let Some(scale) = counter.kind.scale() else { return Ok(opened) };

        opened.stored_sum = query.stored_sum(day, &counter.path).await?;
        if can_overflow(counter) {
            opened.overflows = match &opened.stored_sum {
                Some(stored) => stored.overflows.clone(),
                None => overflows(&Numbers::new(opened.numbers().await?, &counter.path, scale), reported),
            };
        }
        Ok(opened)
    }

    /// Loads the counter's buckets or labels.
    pub(in crate::dashboard::query) async fn ranges(&mut self) -> sqlx::Result<&Sets> {
        self.read(&self.counter.path).await?;
        Ok(&self.sets)
    }

    /// Loads the counter's values in full, for a caller that needs the sums of many segments.
    pub(in crate::dashboard::query) async fn into_numbers(mut self) -> sqlx::Result<Sets> {
        self.numbers().await?;
        Ok(self.sets)
    }

    pub(in crate::dashboard::query) fn overflows(&self) -> &Bitmap {
        &self.overflows
    }

    pub(in crate::dashboard::query) fn has_overflow(&self, senders: &Bitmap) -> bool {
        senders.intersect(&self.overflows)
    }

    pub(in crate::dashboard::query) fn without_overflows<'s>(&self, senders: &'s Bitmap) -> Cow<'s, Bitmap> {
        if self.has_overflow(senders) { Cow::Owned(senders - &self.overflows) } else { Cow::Borrowed(senders) }
    }

    /// Sums the values of `senders`, excluding integer overflows. Returns 0 for a counter with labels.
    pub(in crate::dashboard::query) async fn sum(&mut self, senders: &Bitmap) -> sqlx::Result<f64> {
        let path = &self.counter.path;
        let Some(scale) = self.counter.kind.scale() else { return Ok(0.0) };
        let senders = self.without_overflows(senders);

        if let Some(sum) =
            self.stored_sum.as_ref().and_then(|stored| stored.sum_for(path, scale, &senders, self.reported))
        {
            return Ok(sum);
        }

        Ok(Numbers::new(self.numbers().await?, path, scale).sum(&senders))
    }

    /// Loads the counter's bucket sets, and the sets that encode each value's position within its bucket.
    async fn numbers(&mut self) -> sqlx::Result<&Sets> {
        self.read(&digits_of(&self.counter.path)).await?;
        self.ranges().await
    }

    /// Loads a field's sets, unless they are cached.
    async fn read(&mut self, field: &str) -> sqlx::Result<()> {
        if self.sets.values(field).next().is_none() {
            self.sets.merge(self.query.stored_sets(self.day, &[field]).await?);
        }
        Ok(())
    }
}
