//! Reads and writes the [sets](crate::store::sets) in `telemetry_set`.
//!
//! Every transaction that changes sets or counts replaces their *revision*, which lets any process detect that its cached
//! results are stale. Storing a report doesn't change the sets; only the rollup does.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::RangeInclusive;

use croaring::{Bitmap, Portable};
use sqlx::error::BoxDynError;
use sqlx::{AssertSqlSafe, Database, Decode, Type};

use super::field_names::{from_column, to_column};
use crate::store::database::driver::Transaction;
use crate::store::database::settings;
use crate::store::database::statement::{Value, read_by_name};
use crate::store::sets::{ALL, DELTAS, Sets};
use crate::values::day::Day;

/// The size at which a batch of sets is flushed, because the driver holds several copies of it.
const BYTES_PER_STATEMENT: usize = 1 << 20;

/// The stored size up to which a day's fields are [loaded together](batches).
const BYTES_PER_BATCH: i64 = 8 << 20;

#[cfg(test)]
tokio::task_local! {
    /// Replaces [`BYTES_PER_BATCH`], so that a small fleet can take the paths of a large one.
    pub(crate) static TEST_BYTES_PER_BATCH: i64;
}

impl Transaction {
    /// Loads the sets revision, which defaults to 0.
    pub(crate) async fn sets_revision(&mut self) -> sqlx::Result<u64> {
        Ok(self.json_setting(settings::SETS_REVISION).await?.unwrap_or_default())
    }

    /// Loads the sets of these fields on a day.
    pub(crate) async fn sets(&mut self, day: Day, fields: &[&str]) -> sqlx::Result<Sets> {
        self.sets_where(day, &field_condition(2, fields)?, fields).await
    }

    /// Loads the installations that have one value on a day.
    pub(crate) async fn set_of_value(&mut self, day: Day, field: &str, value: &str) -> sqlx::Result<Bitmap> {
        let query = "SELECT installations FROM telemetry_set WHERE day = $1 AND field = $2 AND value = $3";
        let mut sets = self.fetch_column(query, [day.into(), to_column(field), value.into()]).await?;
        Ok(sets.pop().map(|StoredSet(installations)| installations).unwrap_or_default())
    }

    /// Loads all of a day's sets except the deltas. Replacing the day's sets with the result thus drops stale deltas.
    pub(crate) async fn all_sets(&mut self, day: Day) -> sqlx::Result<Sets> {
        self.sets_where(day, "AND SUBSTR(field, 1, 2) <> $2", &[DELTAS]).await
    }

    /// Loads a day's stored deltas, valid or not, without their field prefix.
    pub(crate) async fn stored_deltas(&mut self, day: Day) -> sqlx::Result<Sets> {
        let stored = self.sets_where(day, "AND SUBSTR(field, 1, 2) = $2 AND field <> $2", &[DELTAS]).await?;
        Ok(stored.renamed(|field| field[DELTAS.len()..].to_owned()))
    }

    /// Loads a day's sets that match an SQL condition. `texts` are bound to `$2` onwards.
    async fn sets_where(&mut self, day: Day, condition: &str, texts: &[&str]) -> sqlx::Result<Sets> {
        let query = format!("SELECT field, value, installations FROM telemetry_set WHERE day = $1 {condition}");

        // A small fleet's page can load 50,000 sets, so even looking up the columns by name would show.
        let rows: Vec<(String, String, StoredSet)> =
            self.fetch(AssertSqlSafe(query), parameters(&[day], texts)).await?;
        Ok(rows.into_iter().map(|(field, value, StoredSet(set))| (from_column(field), value, set)).collect())
    }

    /// Loads the sets for these fields over a range of days, omitting days that have none.
    pub(crate) async fn sets_by_day(
        &mut self,
        days: RangeInclusive<Day>,
        fields: &[&str],
    ) -> sqlx::Result<BTreeMap<Day, Sets>> {
        let query = format!(
            "SELECT sets.day, field, value, installations FROM telemetry_day AS days CROSS JOIN telemetry_set AS sets
            WHERE days.day BETWEEN $1 AND $2 AND sets.day = days.day {}",
            field_condition(3, fields)?
        );
        let parameters = parameters(&[*days.start(), *days.end()], fields);
        let rows: Vec<SetRow> = self.fetch(AssertSqlSafe(query), parameters).await?;

        let mut by_day = BTreeMap::<Day, Sets>::new();
        for row in rows {
            by_day.entry(row.day).or_default().add(&from_column(row.field), &row.value, row.installations.0);
        }
        Ok(by_day)
    }

    /// Loads the values that these fields have on each day of a range. The database doesn't read the sets for this.
    pub(crate) async fn values_by_day(
        &mut self,
        days: RangeInclusive<Day>,
        fields: &[&str],
    ) -> sqlx::Result<BTreeMap<Day, BTreeSet<String>>> {
        let query = format!(
            "SELECT sets.day, value FROM telemetry_day AS days CROSS JOIN telemetry_set AS sets
            WHERE days.day BETWEEN $1 AND $2 AND sets.day = days.day {}",
            field_condition(3, fields)?
        );
        let rows: Vec<(Day, String)> =
            self.fetch(AssertSqlSafe(query), parameters(&[*days.start(), *days.end()], fields)).await?;

        let mut by_day = BTreeMap::<_, BTreeSet<_>>::new();
        for (day, value) in rows {
            by_day.entry(day).or_default().insert(value);
        }
        Ok(by_day)
    }

    /// Loads the days that have a set for this field, oldest first. A day can be filtered if it has an
    /// [`ACTIVE`](crate::store::sets::ACTIVE) set.
    pub(crate) async fn days_with(&mut self, field: &str) -> sqlx::Result<Vec<Day>> {
        let query = "SELECT day FROM telemetry_day AS days
            WHERE EXISTS (SELECT 1 FROM telemetry_set AS sets WHERE sets.day = days.day AND sets.field = $1)
            ORDER BY day";
        self.fetch_column(query, [to_column(field)]).await
    }

    /// Loads the days that have a set for this value.
    pub(crate) async fn days_with_value(&mut self, field: &str, value: &str) -> sqlx::Result<BTreeSet<Day>> {
        let query = "SELECT day FROM telemetry_day AS days WHERE EXISTS (
            SELECT 1 FROM telemetry_set AS sets WHERE sets.day = days.day AND sets.field = $1 AND sets.value = $2)";
        Ok(self.fetch_column(query, [to_column(field), value.into()]).await?.into_iter().collect())
    }

    /// Loads the first day on which each of a field's values has a set.
    pub(crate) async fn first_days(&mut self, field: &str) -> sqlx::Result<BTreeMap<String, Day>> {
        let query = "SELECT value, MIN(sets.day) FROM telemetry_day AS days CROSS JOIN telemetry_set AS sets
            WHERE sets.day = days.day AND sets.field = $1 GROUP BY value";
        let rows: Vec<(String, Day)> = self.fetch(query, [to_column(field)]).await?;
        Ok(rows.into_iter().collect())
    }

    /// Loads the days that have any set, including expired days.
    pub(crate) async fn days_with_sets(&mut self) -> sqlx::Result<Vec<Day>> {
        self.fetch_column("SELECT DISTINCT day FROM telemetry_set", []).await
    }

    /// Loads the fields that have any set on this day.
    pub(crate) async fn fields_on(&mut self, day: Day) -> sqlx::Result<BTreeSet<String>> {
        let query = "SELECT DISTINCT field FROM telemetry_set WHERE day = $1";
        Ok(self.fetch_column(query, [day.into()]).await?.into_iter().map(from_column).collect())
    }

    /// Loads the stored size of each of a day's fields, in bytes. The database doesn't read the sets for this.
    pub(crate) async fn field_sizes(&mut self, day: Day) -> sqlx::Result<BTreeMap<String, i64>> {
        let query = "SELECT field, SUM(LENGTH(installations)) FROM telemetry_set WHERE day = $1 GROUP BY field";
        let sizes: Vec<(String, i64)> = self.fetch(query, [day.into()]).await?;
        Ok(sizes.into_iter().map(|(field, size)| (from_column(field), size)).collect())
    }

    /// Loads the installations that reported on a day.
    pub(crate) async fn reported_on(&mut self, day: Day) -> sqlx::Result<Bitmap> {
        Ok(self.sets(day, &[ALL]).await?.installations(ALL).into_owned())
    }

    /// Loads the `.all` sets of expired days, which keep only installations on their first or second reporting day.
    pub(crate) async fn reported_on_expired_days(&mut self) -> sqlx::Result<BTreeMap<Day, Bitmap>> {
        // The subquery needs only the index. Without it, SQLite would scan the whole table.
        let query = "SELECT day, installations FROM telemetry_set WHERE field = '.all'
            AND day IN (SELECT day FROM telemetry_set WHERE field = '.all' EXCEPT SELECT day FROM telemetry_day)";
        let sets: Vec<(Day, StoredSet)> = self.fetch(query, []).await?;
        Ok(sets.into_iter().map(|(day, StoredSet(installations))| (day, installations)).collect())
    }

    pub(in crate::store) async fn replace_sets(&mut self, day: Day, sets: &Sets) -> sqlx::Result<()> {
        self.execute("DELETE FROM telemetry_set WHERE day = $1", [day.into()]).await?;
        self.write_sets(day, sets).await
    }

    /// Inserts sets for a day. They must not exist yet.
    pub(in crate::store) async fn write_sets(&mut self, day: Day, sets: &Sets) -> sqlx::Result<()> {
        let insert = "INSERT INTO telemetry_set (day, field, value, installations) {rows}";
        let mut rows = Vec::new();
        let mut size = 0;

        for (field, value, installations) in sets.iter() {
            let bytes = installations.serialize::<Portable>();
            size += bytes.len();
            rows.push([day.into(), to_column(field), value.into(), Value::Bytes(bytes)]);

            if size >= BYTES_PER_STATEMENT {
                self.execute_rows(insert, rows.drain(..)).await?;
                size = 0;
            }
        }
        self.execute_rows(insert, rows.into_iter()).await?;
        self.change_sets_revision().await
    }

    pub(in crate::store) async fn delete_sets(&mut self, day: Day, field: &str) -> sqlx::Result<()> {
        self.execute("DELETE FROM telemetry_set WHERE day = $1 AND field = $2", [day.into(), to_column(field)]).await?;
        self.change_sets_revision().await
    }

    /// Sets a random revision, because a counter would repeat its values after a backup is restored.
    pub(in crate::store) async fn change_sets_revision(&mut self) -> sqlx::Result<()> {
        let revision = getrandom::u32().map_err(|cause| io::Error::other(cause.to_string()))?;
        self.set(settings::SETS_REVISION, &revision.to_string()).await
    }
}

/// Divides items into batches by their [stored sizes](Transaction::field_sizes), keeping their order.
///
/// With a million installations, a day takes 100 MB, which is too much to load at once. A small fleet has one batch.
pub(crate) fn batches<T>(with_sizes: impl IntoIterator<Item = (T, i64)>) -> Vec<Vec<T>> {
    let limit = BYTES_PER_BATCH;
    #[cfg(test)]
    let limit = TEST_BYTES_PER_BATCH.try_get().unwrap_or(limit);

    let mut batches = Vec::<Vec<T>>::new();
    let mut room = 0;

    for (item, size) in with_sizes {
        match batches.last_mut() {
            Some(batch) if size <= room => batch.push(item),
            _ => {
                batches.push(vec![item]);
                room = limit;
            }
        }
        room -= size;
    }
    batches
}

/// Returns the parameters of a query: first the days, then the fields.
pub(super) fn parameters<'f>(days: &[Day], fields: &[&'f str]) -> Vec<Value<'f>> {
    let days = days.iter().copied().map(Value::from);
    days.chain(fields.iter().copied().map(to_column)).collect()
}

/// Returns a condition such as `AND field IN ($3, $4)`.
///
/// Fails without fields. SQLite would find nothing, and a caller that meant all fields could replace a day's sets with that.
pub(super) fn field_condition(first_parameter: usize, fields: &[&str]) -> sqlx::Result<String> {
    if fields.is_empty() {
        return Err(sqlx::Error::InvalidArgument("no fields to load".to_owned()));
    }

    let placeholders: Vec<_> = (first_parameter..).take(fields.len()).map(|number| format!("${number}")).collect();
    Ok(format!("AND field IN ({})", placeholders.join(", ")))
}

struct SetRow {
    day: Day,
    field: String,
    value: String,
    installations: StoredSet,
}

read_by_name!(SetRow { day, field, value, installations });

/// A set decoded from a database column.
pub(crate) struct StoredSet(pub(crate) Bitmap);

impl StoredSet {
    /// Deserializes a set. Returns `None` if the bytes are corrupt.
    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        // Keep the validating deserializer: the C library assumes that the bitmap is well-formed from here on.
        Bitmap::try_deserialize::<Portable>(bytes).map(Self)
    }
}

impl<D: Database> Type<D> for StoredSet
where
    Vec<u8>: Type<D>,
{
    fn type_info() -> D::TypeInfo {
        <Vec<u8> as Type<D>>::type_info()
    }

    fn compatible(known: &D::TypeInfo) -> bool {
        <Vec<u8> as Type<D>>::compatible(known)
    }
}

impl<'r, D: Database> Decode<'r, D> for StoredSet
where
    &'r [u8]: Decode<'r, D>,
{
    fn decode(value: D::ValueRef<'r>) -> Result<Self, BoxDynError> {
        let bytes = <&'r [u8] as Decode<'r, D>>::decode(value)?;
        Ok(Self::read(bytes).ok_or("a stored installation set is damaged. Fix: run `telemetry-receiver verify`")?)
    }
}
