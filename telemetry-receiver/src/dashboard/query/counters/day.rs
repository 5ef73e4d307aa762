//! Lazily loads one counter's values on one day.
//!
//! With a million installations, a counter's buckets and digits take up to 10 MB a day, and a page sums two weeks of
//! each counter. The [stored sum](crate::store::tables::days::counter_sums) is therefore used wherever possible.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use croaring::Bitmap;

use super::labels::LabelSums;
use super::measure::Measure;
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::{KnownDay, week_until};
use crate::store::sets::integer_overflows::{can_overflow, overflows};
use crate::store::sets::numbers::Numbers;
use crate::store::sets::{Sets, digits_of};
use crate::store::tables::days::counter_sums::StoredSum;

/// Lazily loads and caches a counter's sets for one day.
pub(in crate::dashboard::query) struct CounterDay<'a> {
    pub(super) query: &'a Query<'a>,
    pub(super) counter: &'a Field,
    pub(super) day: KnownDay,
    /// All installations that reported on the day.
    pub(super) reported: Arc<Bitmap>,
    /// The installations whose values are integer overflows, which every sum excludes.
    overflows: Bitmap,
    stored_sum: Option<StoredSum>,
    /// The sets loaded so far.
    sets: Sets,
    /// The senders that were last summed from `sets`, and their sum. A total, its rate and its labels ask for the same.
    last_sum: Option<(Bitmap, f64)>,
}

impl<'a> CounterDay<'a> {
    /// Creates the reader for one of a measure's counters.
    ///
    /// The labels of a field and their sum must cover the same reports, so an overflow in one applies to all.
    pub(in crate::dashboard::query) async fn open(
        query: &'a Query<'a>,
        measure: &Measure,
        counter: &'a Field,
        day: KnownDay,
        reported: &Arc<Bitmap>,
    ) -> sqlx::Result<Self> {
        let mut opened = Self::open_alone(query, counter, day, reported).await?;
        if counter.derived_from.is_some() && can_overflow(counter) {
            let counters: Vec<_> = measure.labels.iter().chain([&measure.counter]).collect();
            opened.overflows |= opened.overflows_of(&counters).await?;
        }
        Ok(opened)
    }

    /// Creates the reader for a counter that has no labels.
    pub(in crate::dashboard::query) async fn open_alone(
        query: &'a Query<'a>,
        counter: &'a Field,
        day: KnownDay,
        reported: &Arc<Bitmap>,
    ) -> sqlx::Result<Self> {
        let reported = Arc::clone(reported);
        let mut opened = Self {
            query,
            counter,
            day,
            reported,
            overflows: Bitmap::new(),
            stored_sum: None,
            sets: Sets::default(),
            last_sum: None,
        };
        if !counter.is_counter() || counter.kind.scale().is_none() {
            return Ok(opened);
        }

        // A stored sum covers all active installations, which a filtered page needs only for last week's baseline.
        if !query.url.is_filtered() || week_until(query.timeline.last).contains(&day.day()) {
            opened.stored_sum = query.snapshot.sums(day, &[&counter.path]).await?.into_values().next();
        }
        if can_overflow(counter) {
            opened.overflows = match &opened.stored_sum {
                Some(stored) => stored.overflows.clone(),
                None => opened.overflows_of(&[counter]).await?,
            };
        }
        Ok(opened)
    }

    /// Loads the counter's buckets or labels.
    pub(in crate::dashboard::query) async fn ranges(&mut self) -> sqlx::Result<&Sets> {
        self.read(&self.counter.path).await?;
        Ok(&self.sets)
    }

    /// Loads the counter's bucket sets, and the sets that encode each value's position within its bucket.
    pub(in crate::dashboard::query) async fn numbers(&mut self) -> sqlx::Result<&Sets> {
        self.read(&digits_of(&self.counter.path)).await?;
        self.ranges().await
    }

    /// Loads the senders whose reports lack the counter.
    pub(super) async fn lacking(&mut self) -> sqlx::Result<Bitmap> {
        self.ranges().await?;
        Ok(&*self.reported - &*self.sets.installations(&self.counter.path))
    }

    pub(in crate::dashboard::query) fn overflows(&self) -> &Bitmap {
        &self.overflows
    }

    pub(in crate::dashboard::query) fn has_overflow(&self, senders: &Bitmap) -> bool {
        senders.intersect(&self.overflows)
    }

    pub(super) fn without_overflows<'s>(&self, senders: &'s Bitmap) -> Cow<'s, Bitmap> {
        if self.has_overflow(senders) { Cow::Owned(senders - &self.overflows) } else { Cow::Borrowed(senders) }
    }

    /// Sums the values of `senders`, excluding integer overflows. Returns 0 for a counter with labels.
    pub(in crate::dashboard::query) async fn sum(&mut self, senders: &Bitmap) -> sqlx::Result<f64> {
        let path = &self.counter.path;
        let Some(scale) = self.counter.kind.scale() else { return Ok(0.0) };
        let senders = self.without_overflows(senders);

        if let Some(sum) =
            self.stored_sum.as_ref().and_then(|stored| stored.sum_for(path, scale, &senders, &self.reported))
        {
            return Ok(sum);
        }

        if let Some((summed, sum)) = &self.last_sum
            && *summed == *senders
        {
            return Ok(*sum);
        }

        let sum = Numbers::new(self.numbers().await?, path, scale).sum(&senders);
        self.last_sum = Some((senders.into_owned(), sum));
        Ok(sum)
    }

    /// Sums each label over `senders`. Returns `None` unless this counter is the sum of a field's labels.
    pub(in crate::dashboard::query) async fn label_sums(
        &mut self,
        measure: &Measure,
        senders: &Bitmap,
    ) -> sqlx::Result<Option<LabelSums>> {
        if !measure.is_sum_of_labels(self.counter) {
            return Ok(None);
        }
        let senders = self.without_overflows(senders);
        let can_use_stored = self.stored_sum.as_ref().is_some_and(|stored| stored.is_part_of(&senders, &self.reported));

        let mut by_path = BTreeMap::new();
        for labels in measure.labels.chunks(self.query.numbers_per_query()) {
            let mut labels: Vec<_> = labels.iter().collect();
            if can_use_stored {
                let stored = self.query.snapshot.sums(self.day, &paths(&labels)).await?;
                by_path.extend(labels.iter().filter_map(|label| {
                    let sum =
                        stored.get(&label.path)?.sum_for(&label.path, label.kind.scale()?, &senders, &self.reported);
                    Some((label.path.clone(), sum?))
                }));
                labels.retain(|label| !by_path.contains_key(&label.path));
            }

            if !labels.is_empty() {
                let sets = self.query.snapshot.numbers(self.day, &paths(&labels)).await?;
                let sum = |label: &&Field| Some((label.path.clone(), Numbers::of_field(&sets, label)?.sum(&senders)));
                by_path.extend(labels.iter().filter_map(sum));
            }
        }
        Ok(Some(LabelSums { by_path, all: self.sum(&senders).await?, days: 1 }))
    }

    /// Loads the installations that have an overflow in any of these counters.
    async fn overflows_of(&self, counters: &[&Field]) -> sqlx::Result<Bitmap> {
        if let Some(stored) = self.query.snapshot.overflows(self.day, &paths(counters)).await? {
            return Ok(stored);
        }

        let mut found = Bitmap::new();
        for counters in counters.chunks(self.query.numbers_per_query()) {
            let sets = self.query.snapshot.numbers(self.day, &paths(counters)).await?;
            for numbers in counters.iter().filter_map(|counter| Numbers::of_field(&sets, counter)) {
                found |= overflows(&numbers, &self.reported);
            }
        }
        Ok(found)
    }

    /// Loads a field's sets, unless they are cached.
    async fn read(&mut self, field: &str) -> sqlx::Result<()> {
        if self.sets.values(field).next().is_none() {
            self.sets.merge(self.query.snapshot.sets(self.day, &[field]).await?);
        }
        Ok(())
    }
}

pub(in crate::dashboard::query) fn paths<'f>(fields: &[&'f Field]) -> Vec<&'f str> {
    fields.iter().map(|field| field.path.as_str()).collect()
}
