//! Stores each counter's daily sum, so that pages don't have to read every installation's value.
//!
//! An unfiltered page sums the day's active installations, plus a few newcomers that have become active since. The
//! store can't predict which will return, so it keeps one subtotal (the *amount*) for the active installations, and the
//! other values individually:
//!
//! | installation | active | reported | is stored |
//! |---|---|---|---|
//! | 1 | yes | 5 | in the amount, 12 |
//! | 2 | yes | 7 | in the amount, 12 |
//! | 3 | no | 4 | as 4 |
//!
//! That gives the sum of 1 and 2, and the sum of all three. For any other group, a page reads the whole day.
//!
//! An integer overflow is also stored individually, so that a page can exclude it, or keep it for a counter in bytes.
//!
//! The sums are stored with the day's [deltas](crate::store::tables::history::deltas), and are valid whenever those are.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use croaring::Bitmap;

use crate::store::database::driver::Transaction;
use crate::store::sets::numbers::Numbers;
use crate::store::sets::{DELTAS, Sets, digits_of, union};
use crate::values::day::Day;
use crate::values::ranges::Scale;

/// The field prefix of the sets that store counter sums.
pub(crate) const SUMS: &str = ".sum.";

/// The sum of one counter on one day.
#[derive(Debug)]
pub(crate) struct StoredSum {
    /// The installations whose values are integer overflows.
    pub(crate) overflows: Bitmap,
    /// The sum over the day's active installations, excluding integer overflows.
    amount: f64,
    /// The installations that reported on the day but aren't included in `amount`.
    others: Bitmap,
    /// The bucket and digit sets that hold the values of `others`.
    sets: Sets,
}

impl StoredSum {
    /// Returns whether `senders`, a subset of `reported`, include every installation in the amount.
    pub(crate) fn is_part_of(&self, senders: &Bitmap, reported: &Bitmap) -> bool {
        senders.or_cardinality(&self.others) == reported.cardinality()
    }

    /// Sums the values of `senders`, a subset of `reported`. Returns `None` if it omits an installation in `amount`.
    pub(crate) fn sum_for(&self, path: &str, scale: Scale, senders: &Bitmap, reported: &Bitmap) -> Option<f64> {
        self.is_part_of(senders, reported).then(|| self.amount + Numbers::new(&self.sets, path, scale).sum(senders))
    }
}

impl Transaction {
    /// Loads the stored sums of those counters that have one, by path, without checking whether they are stale.
    pub(in crate::store::tables) async fn stored_sums(
        &mut self,
        day: Day,
        paths: &[&str],
    ) -> sqlx::Result<BTreeMap<String, StoredSum>> {
        let fields = |path: &&str| [amount_field(path), overflows_field(path), (*path).to_owned(), digits_of(path)];
        let mut stored = self.sets_of_sums(day, paths.iter().flat_map(fields)).await?;

        let mut sums = BTreeMap::new();
        for path in paths {
            let sets = stored.take(&fields(path));
            let Some((amount, others)) = sets.values(&amount_field(path)).next() else { continue };

            let amount = read_amount(amount)?;
            let overflows = sets.installations(&overflows_field(path)).into_owned();
            sums.insert((*path).to_owned(), StoredSum { overflows, amount, others: others.clone(), sets });
        }
        Ok(sums)
    }

    /// Loads the installations with an integer overflow in any of these counters, without checking whether they are stale.
    pub(in crate::store::tables) async fn stored_overflows(
        &mut self,
        day: Day,
        paths: &[&str],
    ) -> sqlx::Result<Bitmap> {
        let stored = self.sets_of_sums(day, paths.iter().copied().map(overflows_field)).await?;
        Ok(union(stored.iter().map(|(.., overflows)| overflows)).into_owned())
    }

    /// Loads a counter's daily subtotals, without reading their sets or checking whether they are stale.
    pub(crate) async fn stored_amounts(
        &mut self,
        days: RangeInclusive<Day>,
        path: &str,
    ) -> sqlx::Result<BTreeMap<Day, f64>> {
        let field = format!("{DELTAS}{SUMS}{}", amount_field(path));
        let query = "SELECT sets.day, value FROM telemetry_day AS days CROSS JOIN telemetry_set AS sets
            WHERE days.day BETWEEN $1 AND $2 AND sets.day = days.day AND field = $3";
        let parameters = [(*days.start()).into(), (*days.end()).into(), field.as_str().into()];

        let rows: Vec<(Day, String)> = self.fetch(query, parameters).await?;
        rows.into_iter().map(|(day, amount)| Ok((day, read_amount(&amount)?))).collect()
    }

    /// Loads these fields from among a day's stored sums.
    async fn sets_of_sums(&mut self, day: Day, fields: impl Iterator<Item = String>) -> sqlx::Result<Sets> {
        let prefix = format!("{DELTAS}{SUMS}");
        let fields: Vec<_> = fields.map(|field| format!("{prefix}{field}")).collect();

        let stored = self.sets(day, &fields.iter().map(String::as_str).collect::<Vec<_>>()).await?;
        Ok(stored.renamed(|field| field[prefix.len()..].to_owned()))
    }
}

fn read_amount(value: &str) -> sqlx::Result<f64> {
    value.parse().map_err(|_| sqlx::Error::Decode("a stored sum is damaged".into()))
}

/// Returns the name of the field that stores a counter's subtotal as its value, and excluded installations as its set.
pub(crate) fn amount_field(path: &str) -> String {
    format!(".amount.{path}")
}

/// Returns the name of the field that lists the installations whose counter overflowed. It is absent on most days.
pub(crate) fn overflows_field(path: &str) -> String {
    format!(".overflows.{path}")
}
