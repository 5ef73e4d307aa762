//! Reads how many installations were new on each day, and how many of them were retained.
//!
//! These numbers come from the stored counts, so they remain available after `--retention`.

use std::collections::BTreeMap;

use sqlx::AssertSqlSafe;

use crate::policy::ACTIVE_DAYS;
use crate::store::database::driver::Transaction;
use crate::store::database::statement::read_by_name;
use crate::store::sets::{ALL, NEW, RETAINED};
use crate::store::tables::days::counts::DAYS;
use crate::values::day::{Day, WEEK};

/// The ages, in weeks, at which a cohort's retained installations are counted.
pub(crate) const COHORT_WEEKS: [i64; 3] = [1, 4, 8];

/// The installations that were new on one day.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DailyCohort {
    pub(crate) day: Day,
    /// The number of new installations, or `None` if unknown.
    pub(crate) new: Option<u64>,
    /// The number retained at each of [`COHORT_WEEKS`]. Weeks that are unfinished or unknown are omitted.
    pub(crate) retained: BTreeMap<i64, u64>,
}

/// Returns the age in days at which it is known whether an installation was retained for `weeks` weeks.
///
/// It is retained for 4 weeks if it reports in its fifth week, so this is the last day of that week.
pub(crate) fn days_until_retained(weeks: i64) -> i64 {
    (weeks + 1) * WEEK - 1
}

/// A count summed across all releases.
struct TotalRow {
    day: Day,
    field: String,
    value: String,
    active: Option<i64>,
}

read_by_name!(TotalRow { day, field, value, active });

impl Transaction {
    /// Loads each day's cohort up to `last`. The first week of data is skipped: its installations predate the receiver.
    pub(crate) async fn daily_cohorts(&mut self, last: Day) -> sqlx::Result<Vec<DailyCohort>> {
        let query = format!(
            "{DAYS} SELECT counts.day, field, value, CAST(SUM(active) AS BIGINT) AS active
            FROM days CROSS JOIN telemetry_count AS counts
            WHERE counts.day = days.day AND field IN ('{ALL}', '{NEW}', '{RETAINED}')
            GROUP BY counts.day, field, value"
        );
        let rows: Vec<TotalRow> = self.fetch(AssertSqlSafe(query), [Day::EPOCH.into(), last.into()]).await?;
        let Some(first) = rows.iter().map(|row| row.day).min() else { return Ok(Vec::new()) };

        let totals = Totals(rows.iter().map(|row| ((row.day, &*row.field, &*row.value), row.active)).collect());
        Ok((first + ACTIVE_DAYS).through(last).map(|day| totals.cohort(day)).collect())
    }
}

/// Installation counts across all releases, keyed by day, field and value.
struct Totals<'r>(BTreeMap<(Day, &'r str, &'r str), Option<i64>>);

impl Totals<'_> {
    fn cohort(&self, day: Day) -> DailyCohort {
        // A day has no counts if there were no reports for a week, so it had no new installations.
        if !self.has_counts(day) {
            return DailyCohort { day, new: Some(0), retained: BTreeMap::new() };
        }

        let new = self.get(day, NEW, "");
        let mut retained = BTreeMap::new();
        for weeks in COHORT_WEEKS {
            if let Some(new) = new
                && let Some(count) = self.get(day + days_until_retained(weeks), RETAINED, &weeks.to_string())
            {
                // Clamp, because an import can add installations to a cohort whose `new` count is already frozen.
                retained.insert(weeks, count.min(new));
            }
        }
        DailyCohort { day, new, retained }
    }

    fn has_counts(&self, day: Day) -> bool {
        self.0.contains_key(&(day, ALL, ""))
    }

    fn get(&self, day: Day, field: &str, value: &str) -> Option<u64> {
        self.0.get(&(day, field, value)).copied().flatten().map(i64::unsigned_abs)
    }
}
