//! Stores the sum of each counter on a day, so that a page need not read the number of every installation.
//!
//! A page adds what its installations reported on a day. Without a filter, these are all that counted on that day, and
//! a few newcomers: their first report did not make them count, but a second one has arrived since. The store can't know
//! yet who will come back. So it adds up those that count as one amount, and keeps the number of each of the others:
//!
//! | installation | counts on the day | reported | is stored |
//! |---|---|---|---|
//! | 1 | yes | 5 | in the amount, 12 |
//! | 2 | yes | 7 | in the amount, 12 |
//! | 3 | no | 4 | as 4 |
//!
//! That gives the sum of 1 and 2, and the sum of all three. For any other group, a page reads the whole day.
//!
//! An installation whose number is an [overflow](crate::store::sets::integer_overflows) is stored like the third one, so that a page can
//! leave it out, or keep it if the counter is in bytes.
//!
//! The sums are stored among the [changes](crate::store::tables::deltas) of their day, and are valid whenever those are.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use croaring::Bitmap;

use crate::store::database::driver::Transaction;
use crate::store::sets::numbers::Numbers;
use crate::store::sets::{DELTAS, Sets, digits_of};
use crate::values::day::Day;
use crate::values::ranges::Scale;

/// Stands before each field that is stored here.
pub(crate) const SUMS: &str = ".sum.";

/// The sum of one counter on one day.
#[derive(Debug)]
pub(crate) struct StoredSum {
    /// The installations whose numbers are overflows.
    pub(crate) overflows: Bitmap,
    /// What the installations that count on the day reported together, except for overflows.
    amount: f64,
    /// All other installations that reported on the day.
    others: Bitmap,
    /// Their numbers.
    sets: Sets,
}

impl StoredSum {
    /// The sum of `senders`, which are some of those that `reported` on the day. `None` if they lack one of the amount.
    pub(crate) fn of(&self, path: &str, scale: Scale, senders: &Bitmap, reported: &Bitmap) -> Option<f64> {
        let has_whole_amount = (reported - senders).is_subset(&self.others);
        has_whole_amount.then(|| self.amount + Numbers::new(&self.sets, path, scale).sum(senders))
    }
}

impl Transaction {
    /// The sum of a counter as it is stored, valid or not. `None` if there is none.
    pub(super) async fn stored_sum(&mut self, day: Day, path: &str) -> sqlx::Result<Option<StoredSum>> {
        let prefix = format!("{DELTAS}{SUMS}");
        let fields =
            [&amount_of(path), &overflows_of(path), path, &digits_of(path)].map(|field| format!("{prefix}{field}"));
        let stored = self.sets(day, &fields.each_ref().map(String::as_str)).await?;
        let sets = stored.renamed(|field| field[prefix.len()..].to_owned());

        let Some((amount, others)) = sets.values(&amount_of(path)).next() else { return Ok(None) };
        let amount = read_amount(amount)?;
        let overflows = sets.holders(&overflows_of(path)).into_owned();
        Ok(Some(StoredSum { overflows, amount, others: others.clone(), sets }))
    }

    /// The amounts of a counter on these days as they are stored, valid or not. It reads none of their sets.
    pub(crate) async fn stored_amounts(
        &mut self,
        days: RangeInclusive<Day>,
        path: &str,
    ) -> sqlx::Result<BTreeMap<Day, f64>> {
        let field = format!("{DELTAS}{SUMS}{}", amount_of(path));
        let query = "SELECT sets.day, value FROM telemetry_day AS days CROSS JOIN telemetry_set AS sets
            WHERE days.day BETWEEN $1 AND $2 AND sets.day = days.day AND field = $3";
        let parameters = [(*days.start()).into(), (*days.end()).into(), field.as_str().into()];

        let rows: Vec<(Day, String)> = self.fetch(query, parameters).await?;
        rows.into_iter().map(|(day, amount)| Ok((day, read_amount(&amount)?))).collect()
    }
}

fn read_amount(value: &str) -> sqlx::Result<f64> {
    value.parse().map_err(|_| sqlx::Error::Decode("a stored sum is damaged".into()))
}

/// The field of a set whose value is the amount of a counter, and which has the installations that the amount lacks.
pub(crate) fn amount_of(path: &str) -> String {
    format!(".amount.{path}")
}

/// The field of the set with the installations whose number is an overflow. Most days have none.
pub(crate) fn overflows_of(path: &str) -> String {
    format!(".overflows.{path}")
}
