//! The numbers of one counter on one day, of which a page reads only as much as it needs.
//!
//! For a million installations, the ranges and digits of a counter take up to 2.4 MB a day, and a page adds two weeks of
//! each counter. So a sum comes from the [stored one](crate::store::sums) wherever that fits.

use std::borrow::Cow;

use croaring::Bitmap;

use super::Query;
use super::known_days::KnownDay;
use crate::catalogue::field::Field;
use crate::store::implausible::implausible;
use crate::store::numbers::Numbers;
use crate::store::sets::{Sets, digits_of};
use crate::store::sums::StoredSum;

/// Reads the sets of a counter when they are first needed, and keeps them.
pub(super) struct CounterDay<'a> {
    query: &'a Query<'a>,
    counter: &'a Field,
    day: KnownDay,
    /// All installations that reported on the day.
    reported: &'a Bitmap,
    /// Those among them whose numbers are [implausible](crate::store::implausible). No sum has these.
    implausible: Bitmap,
    stored_sum: Option<StoredSum>,
    /// What has been read so far.
    sets: Sets,
}

impl<'a> CounterDay<'a> {
    /// `sets` has whatever the caller has read of the day already.
    pub(super) async fn open(
        query: &'a Query<'a>,
        counter: &'a Field,
        day: KnownDay,
        reported: &'a Bitmap,
        sets: Sets,
    ) -> sqlx::Result<Self> {
        let mut opened = Self { query, counter, day, reported, implausible: Bitmap::new(), stored_sum: None, sets };
        let Some(scale) = counter.kind.scale() else { return Ok(opened) };

        opened.stored_sum = query.stored_sum(day, &counter.path).await?;
        opened.implausible = match &opened.stored_sum {
            Some(stored) => stored.implausible.clone(),
            None => implausible(opened.ranges().await?, &counter.path, scale, reported),
        };
        Ok(opened)
    }

    /// Sets that have at least the ranges of the counter, or its labels.
    pub(super) async fn ranges(&mut self) -> sqlx::Result<&Sets> {
        self.read(&self.counter.path).await?;
        Ok(&self.sets)
    }

    /// Whether any of these installations reported an implausible number.
    pub(super) fn has_implausible(&self, senders: &Bitmap) -> bool {
        senders.intersect(&self.implausible)
    }

    /// These installations, except those with an implausible number.
    pub(super) fn plausible<'s>(&self, senders: &'s Bitmap) -> Cow<'s, Bitmap> {
        if self.has_implausible(senders) { Cow::Owned(senders - &self.implausible) } else { Cow::Borrowed(senders) }
    }

    /// The sum of the plausible numbers of some of those that reported on the day. It is 0 for a counter with labels.
    pub(super) async fn sum(&mut self, senders: &Bitmap) -> sqlx::Result<f64> {
        let path = &self.counter.path;
        let Some(scale) = self.counter.kind.scale() else { return Ok(0.0) };
        let senders = self.plausible(senders);

        if let Some(sum) = self.stored_sum.as_ref().and_then(|stored| stored.of(path, scale, &senders, self.reported)) {
            return Ok(sum);
        }

        self.read(path).await?;
        self.read(&digits_of(path)).await?;
        Ok(Numbers::new(&self.sets, path, scale).sum(&senders))
    }

    /// Reads the sets of a field, unless they are here.
    async fn read(&mut self, field: &str) -> sqlx::Result<()> {
        if self.sets.values(field).next().is_none() {
            self.sets.merge(self.query.stored_sets(self.day, &[field]).await?);
        }
        Ok(())
    }
}
