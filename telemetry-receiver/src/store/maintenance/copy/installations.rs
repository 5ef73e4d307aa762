//! Copies the installations, and translates their numbers in the source's sets.

use std::collections::HashMap;

use croaring::Bitmap;

use crate::store::database::Store;
use crate::store::database::driver::Transaction;
use crate::store::database::statement::read_by_name;
use crate::store::sets::ONE_DAY;
use crate::values::day::Day;

/// The maximum number of installations written per transaction.
const INSTALLATIONS_PER_BATCH: i64 = if cfg!(test) { 5 } else { 5_000 };

/// Maps source installation numbers to target numbers, because each database assigns its own.
#[derive(Default)]
pub(super) struct Renumbering(HashMap<i64, i64>);

impl Renumbering {
    pub(super) fn translate(&self, installations: &Bitmap) -> Bitmap {
        let translate = |number: u32| match number {
            // Single-day numbers have no hash, so they are copied unchanged.
            ONE_DAY.. => Some(number),
            _ => u32::try_from(*self.0.get(&number.into())?).ok(),
        };
        installations.iter().filter_map(translate).collect()
    }
}

/// A row of `telemetry_installation`.
struct InstallationRow {
    number: i64,
    hash: String,
    erased: Option<Day>,
}

read_by_name!(InstallationRow { number, hash, erased });

/// Assigns each source installation a number in the target, and copies its erasure date.
pub(super) async fn copy_installations(source: &mut Transaction, target: &Store) -> sqlx::Result<Renumbering> {
    let next = "SELECT number, hash, erased FROM telemetry_installation WHERE number > $1 ORDER BY number LIMIT $2";

    let erased_in_target = target.erased_installations().await?;
    let mut renumbering = Renumbering::default();
    let mut last_number = -1;
    loop {
        let batch: Vec<InstallationRow> =
            source.fetch(next, [last_number.into(), INSTALLATIONS_PER_BATCH.into()]).await?;
        let Some(last) = batch.last() else { return Ok(renumbering) };
        last_number = last.number;

        let in_target = target.upsert_installations(batch.iter().map(|row| (&row.hash, row.erased)).collect()).await?;
        for row in &batch {
            // The source's sets still contain such an installation. Without a number, it is dropped from their copies.
            let is_erased_only_in_target = erased_in_target.erased_on(&row.hash) > row.erased;
            if !is_erased_only_in_target && let Some(&number) = in_target.get(&row.hash) {
                renumbering.0.insert(row.number, number);
            }
        }
    }
}
