//! Finds unreadable sets, and removes those that the next rollup can rebuild.
//!
//! | damaged set | remedy |
//! |---|---|
//! | one of the [deltas](crate::store::tables::history::deltas) | they are recomputed from the other sets |
//! | any other set of an open day | the day is rolled up again from its reports |
//! | a closed day's active, new or retained set | it is recomputed from the `.all` sets |
//! | a closed day's `.all` set or value sets | none: the operator restores a backup or discards the day |

use std::collections::{BTreeMap, BTreeSet};

use crate::store::database::Store;
use crate::store::database::driver::Transaction;
use crate::store::database::lock::LockedStore;
use crate::store::sets::{ALL, DELTAS, Sets, is_reported_value};
use crate::store::tables::days::sets::StoredSet;
use crate::values::day::{Day, Days};

/// The days that had damaged sets.
#[derive(Debug, Default)]
pub(crate) struct Damage {
    /// Days that the next rollup will repair.
    pub(crate) repairable: Vec<Day>,
    /// Days that are left untouched, because they can't be rebuilt from their reports.
    pub(crate) beyond_repair: Vec<Day>,
}

/// Checks every set and removes the damaged ones that the next rollup can rebuild.
pub(crate) async fn remove_damaged_sets(store: &LockedStore) -> sqlx::Result<Damage> {
    let mut damage = Damage::default();
    for (day, damaged) in damaged_days(store, Days { first: Day::EPOCH, last: Day::MAX }).await? {
        if damaged.is_beyond_repair() {
            damage.beyond_repair.push(day);
            continue;
        }

        let mut transaction = store.begin().await?;
        remove_sets(&mut transaction, day, &damaged).await?;
        transaction.commit().await?;
        damage.repairable.push(day);
    }
    Ok(damage)
}

/// Returns the days in this range whose damaged sets can't be rebuilt.
pub(crate) async fn days_beyond_repair(store: &Store, days: Days) -> sqlx::Result<Vec<Day>> {
    let damaged = damaged_days(store, days).await?;
    Ok(damaged.into_iter().filter(|(_, damaged)| damaged.is_beyond_repair()).map(|(day, _)| day).collect())
}

async fn damaged_days(store: &Store, days: Days) -> sqlx::Result<BTreeMap<Day, DamagedDay>> {
    let mut snapshot = store.snapshot().await?;
    let calendar = snapshot.calendar().await?;
    let query = "SELECT DISTINCT day FROM telemetry_set WHERE day BETWEEN $1 AND $2";
    let with_sets: Vec<Day> = snapshot.fetch_column(query, [days.first.into(), days.last.into()]).await?;

    let mut damaged = BTreeMap::new();
    for day in with_sets {
        let fields = damaged_fields(&mut snapshot, day).await?;
        if !fields.is_empty() {
            damaged.insert(day, DamagedDay { fields, is_open: calendar.is_open(day) });
        }
    }
    Ok(damaged)
}

struct DamagedDay {
    /// The fields that have an unreadable set.
    fields: BTreeSet<String>,
    is_open: bool,
}

impl DamagedDay {
    fn is_beyond_repair(&self) -> bool {
        !self.is_open && self.fields.iter().any(|field| field == ALL || is_reported_value(field))
    }
}

async fn damaged_fields(transaction: &mut Transaction, day: Day) -> sqlx::Result<BTreeSet<String>> {
    let query = "SELECT field, installations FROM telemetry_set WHERE day = $1";
    let rows: Vec<(String, Vec<u8>)> = transaction.fetch(query, [day.into()]).await?;

    Ok(rows.into_iter().filter(|(_, bytes)| StoredSet::read(bytes).is_none()).map(|(field, _)| field).collect())
}

/// Removes a repairable day's damaged sets, and marks it dirty if necessary.
async fn remove_sets(transaction: &mut Transaction, day: Day, damaged: &DamagedDay) -> sqlx::Result<()> {
    transaction.delete_deltas(day).await?;
    if damaged.fields.iter().all(|field| field.starts_with(DELTAS)) {
        return Ok(());
    }

    if damaged.is_open {
        // Remove all sets. Until the rollup, a filter would mistake a single missing set for an empty one.
        transaction.replace_sets(day, &Sets::default()).await?;
    } else {
        for field in &damaged.fields {
            transaction.delete_sets(day, field).await?;
        }
    }
    transaction.mark_dirty([day]).await
}
