//! Reads and writes the daily totals in `telemetry_count`.
//!
//! A *count* is the size of a [set](crate::store::sets) within one release. Counts never expire, but they can only be
//! filtered by release.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use sqlx::AssertSqlSafe;

use super::field_names::{TOTAL, from_column, to_column};
use super::sets::{field_condition, parameters};
use crate::store::database::driver::Transaction;
use crate::store::database::statement::{Value, read_by_name};
use crate::store::sets::ALL;
use crate::values::day::Day;

/// A CTE, `days`, that lists the days from $1 to $2 that have counts. Joining on it lets the database seek to the
/// requested fields of each day instead of scanning all fields.
pub(in crate::store::tables) const DAYS: &str = "WITH RECURSIVE days (day) AS (
    SELECT MIN(day) FROM telemetry_count WHERE day BETWEEN $1 AND $2
    UNION ALL
    SELECT (SELECT MIN(counts.day) FROM telemetry_count AS counts WHERE counts.day > days.day AND counts.day <= $2)
    FROM days WHERE days.day IS NOT NULL
)";

// The values of a total's counts. They record how the field was summed, because a catalogue can change that later.

pub(crate) const GAUGE: &str = "gauge";
pub(crate) const COUNTER: &str = "counter";
/// The integer overflows that [`COUNTER`] excludes. The store is unaware of units, and for bytes they are ordinary values.
pub(crate) const OVERFLOWS: &str = "overflows";

/// Returns the special field whose counts hold a number's total in `sum`. They cover only active installations, and
/// have no release.
pub(crate) fn total_field(path: &str) -> String {
    format!("{TOTAL}{path}")
}

/// How many installations of one release had a given value on a day. `None` means unknown.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Count {
    pub(crate) day: Day,
    /// A path, or one of the [special fields](crate::store::sets::ALL).
    pub(crate) field: String,
    /// `true`, `false`, a label, a version, or the index of one of the [`ranges`](crate::values::ranges).
    pub(crate) value: String,
    /// The release series, such as `26.1`; empty if the reports had no version.
    pub(crate) release: String,
    /// The installations that reported the value on this day.
    pub(crate) installations: Option<i64>,
    /// How many of `installations` were reporting for the first time.
    pub(crate) first_time: Option<i64>,
    /// The active installations whose last report contained the value. The dashboard shows this number.
    pub(crate) active: Option<i64>,
    /// The nodes that reported the value on this day.
    pub(crate) nodes: Option<i64>,
    /// The sum of the nodes' numeric values. For `.all` and `.dropped`, the number of reports.
    pub(crate) sum: Option<f64>,
}

read_by_name!(Count { day, field, value, release, installations, first_time, active, nodes, sum });

impl Count {
    /// Adds another count to this one. A total becomes `None` if either side is unknown.
    pub(crate) fn add(&mut self, other: &Self) {
        let sum = |one: Option<i64>, other: Option<i64>| Some(one? + other?);

        self.installations = sum(self.installations, other.installations);
        self.first_time = sum(self.first_time, other.first_time);
        self.active = sum(self.active, other.active);
        self.nodes = sum(self.nodes, other.nodes);
        self.sum = self.sum.zip(other.sum).map(|(one, other)| one + other);
    }
}

impl Transaction {
    /// Loads the counts for these days and fields.
    pub(crate) async fn counts(&mut self, days: RangeInclusive<Day>, fields: &[&str]) -> sqlx::Result<Vec<Count>> {
        self.counts_where(days, &field_condition(3, fields)?, fields).await
    }

    /// Loads the counts of all fields on a day.
    pub(crate) async fn all_counts(&mut self, day: Day) -> sqlx::Result<Vec<Count>> {
        self.counts_where(day..=day, "", &[]).await
    }

    /// Loads the fields that have any count on this day.
    pub(in crate::store) async fn counted_fields(&mut self, day: Day) -> sqlx::Result<BTreeSet<String>> {
        let query = "SELECT DISTINCT field FROM telemetry_count WHERE day = $1";
        Ok(self.fetch_column(query, [day.into()]).await?.into_iter().map(from_column).collect())
    }

    pub(in crate::store) async fn days_with_counts_of(&mut self, field: &str) -> sqlx::Result<BTreeSet<Day>> {
        let query = format!(
            "{DAYS} SELECT day FROM days WHERE EXISTS (
                SELECT 1 FROM telemetry_count AS counts WHERE counts.day = days.day AND counts.field = $3)"
        );
        let days = self.fetch_column(AssertSqlSafe(query), parameters(&[Day::EPOCH, Day::MAX], &[field])).await?;
        Ok(days.into_iter().collect())
    }

    pub(in crate::store) async fn delete_counts(&mut self, day: Day, field: &str) -> sqlx::Result<()> {
        let delete = "DELETE FROM telemetry_count WHERE day = $1 AND field = $2";
        self.execute(delete, [day.into(), to_column(field)]).await.map(drop)
    }

    /// Loads the newest day before `end` that has counts.
    pub(in crate::store) async fn newest_counts_before(&mut self, end: Day) -> sqlx::Result<Option<Day>> {
        let query = "SELECT MAX(day) FROM telemetry_count WHERE day < $1";
        Ok(self.fetch_column(query, [end.into()]).await?.pop().flatten())
    }

    /// Finds the newest day up to `last` whose counts include a report.
    pub(crate) async fn newest_day_with_reports(&mut self, last: Day) -> sqlx::Result<Option<Day>> {
        self.newest_day_with("nodes", last).await
    }

    /// Returns whether the counts of any day up to `last` include a report with an installation identifier.
    pub(crate) async fn has_identified_reports(&mut self, last: Day) -> sqlx::Result<bool> {
        Ok(self.newest_day_with("installations", last).await?.is_some())
    }

    /// Inserts counts, which must not exist yet.
    pub(in crate::store) async fn write_counts(&mut self, counts: &[Count]) -> sqlx::Result<()> {
        let insert = "INSERT INTO telemetry_count
            (day, field, value, release, installations, first_time, active, nodes, sum) {rows}";
        let rows = counts.iter().map(|count| {
            [
                Value::from(count.day),
                to_column(&count.field),
                Value::from(&count.value),
                Value::from(&count.release),
                Value::Integer(count.installations),
                Value::Integer(count.first_time),
                Value::Integer(count.active),
                Value::Integer(count.nodes),
                Value::Float(count.sum),
            ]
        });
        self.execute_rows(insert, rows).await?;

        // The cached overview also shows the counts of days that have no sets.
        self.change_sets_revision().await
    }

    /// Loads the counts that match an SQL condition. `texts` are bound to `$3` onwards.
    async fn counts_where(
        &mut self,
        days: RangeInclusive<Day>,
        condition: &str,
        texts: &[&str],
    ) -> sqlx::Result<Vec<Count>> {
        let query = format!(
            "{DAYS} SELECT counts.day, field, value, release, installations, first_time, active, nodes, sum
            FROM days CROSS JOIN telemetry_count AS counts WHERE counts.day = days.day {condition}
            ORDER BY counts.day, field, value, release"
        );
        let rows: Vec<Count> =
            self.fetch(AssertSqlSafe(query), parameters(&[*days.start(), *days.end()], texts)).await?;
        Ok(rows.into_iter().map(|row| Count { field: from_column(row.field), ..row }).collect())
    }

    /// Finds the newest day up to `last` on which `column` is above 0 in a count of [`ALL`].
    async fn newest_day_with(&mut self, column: &'static str, last: Day) -> sqlx::Result<Option<Day>> {
        // Step back from day to day, and stop at the first match. `ORDER BY day DESC` would scan all of a day's fields.
        let highest = format!(
            "COALESCE((SELECT MAX(counts.{column}) FROM telemetry_count AS counts
                WHERE counts.day = days.day AND counts.field = '{ALL}'), 0)"
        );
        let query = format!(
            "WITH RECURSIVE days (day) AS (
                SELECT MAX(day) FROM telemetry_count WHERE day <= $1
                UNION ALL
                SELECT (SELECT MAX(counts.day) FROM telemetry_count AS counts WHERE counts.day < days.day)
                FROM days WHERE days.day IS NOT NULL AND {highest} <= 0
            )
            SELECT day FROM days WHERE {highest} > 0"
        );
        Ok(self.fetch_column(AssertSqlSafe(query), [last.into()]).await?.pop())
    }
}
