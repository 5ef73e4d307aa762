//! Tracks which days have reports, counts and sets, and which need a rollup.
//!
//! A day passes through three stages:
//!
//! | stage | it has | when something changes |
//! |---|---|---|
//! | *open* | reports, sets and counts | it is rolled up again from its reports |
//! | *closed*, after `--retention` | sets and counts | its counts stay. Its sets are updated, because later days need them |
//! | closed, a week later | counts | nothing happens |
//!
//! In the first two stages, a day has a row in `telemetry_day`. It is *dirty* while it needs a rollup.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use sqlx::AssertSqlSafe;

use super::counts::DAYS;
use crate::policy::ACTIVE_DAYS;
use crate::store::database::driver::Transaction;
use crate::store::database::statement::{Value, read_by_name};
use crate::store::sets::{ALL, METHOD};
use crate::store::tables::fields::field_rules::short_hash;
use crate::values::day::{Day, Days};

/// The version of the rollup algorithm, stored in [`METHOD`]. Change it whenever the same reports would produce
/// different numbers. Every open day is then rolled up again.
const CURRENT_METHOD: &str = "8";

/// The state of every day in the database.
#[derive(Debug)]
pub(crate) struct Calendar {
    /// The row number of the newest report, for each day that has reports.
    pub(crate) with_reports: BTreeMap<Day, i64>,
    /// The days that have counts, each with the number of reports that were rolled up.
    pub(crate) with_counts: BTreeMap<Day, i64>,
    /// The days that have sets, or will after the next rollup.
    pub(crate) with_sets: BTreeMap<Day, DayState>,
    /// The open days that weren't rolled up by the [current method](CURRENT_METHOD).
    outdated: BTreeSet<Day>,
}

/// A row of `telemetry_day`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DayState {
    /// `None` if the day is dirty.
    pub(crate) rolled_up: Option<RolledUp>,
    /// The date from which `--retention` is measured, or `None` if the day is closed.
    pub(crate) retained_since: Option<Day>,
}

/// The last report included in a day's rollup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RolledUp {
    /// The day was rolled up after it ended.
    Whole { newest_report: i64 },
    /// The day was rolled up while in progress, which happens only on the first day of data.
    SoFar { newest_report: i64 },
}

impl RolledUp {
    pub(crate) const WITHOUT_REPORTS: Self = Self::Whole { newest_report: 0 };

    /// Decodes the `counted` column: the report number, negated while the day is in progress.
    fn from_column(number: i64) -> Self {
        if number < 0 { Self::SoFar { newest_report: -number } } else { Self::Whole { newest_report: number } }
    }

    /// Encodes the value for the `counted` column.
    pub(crate) fn column(self) -> i64 {
        match self {
            Self::Whole { newest_report } => newest_report,
            Self::SoFar { newest_report } => -newest_report,
        }
    }
}

impl Calendar {
    /// Returns whether a day has reports, counts or sets.
    pub(crate) fn has(&self, day: Day) -> bool {
        self.with_reports.contains_key(&day) || self.with_counts.contains_key(&day) || self.with_sets.contains_key(&day)
    }

    /// Returns whether a day is within `--retention`, so that it can be rolled up again from its reports.
    pub(crate) fn is_open(&self, day: Day) -> bool {
        self.with_sets.get(&day).is_some_and(|state| state.retained_since.is_some())
    }

    /// Returns whether new reports for a day are ignored. An expired day that never had reports still accepts them.
    pub(crate) fn ignores_new_reports(&self, day: Day) -> bool {
        !self.is_open(day) && self.with_counts.get(&day).is_some_and(|reports| *reports > 0)
    }

    /// Returns whether a day has neither stored nor counted reports. It can still have active installations.
    pub(crate) fn is_empty(&self, day: Day) -> bool {
        !self.with_reports.contains_key(&day) && self.with_counts.get(&day).is_none_or(|reports| *reports == 0)
    }

    pub(crate) fn is_dirty(&self, day: Day) -> bool {
        self.with_sets.get(&day).is_some_and(|state| state.rolled_up.is_none())
    }

    /// Counts the days before `end` that need a rollup.
    pub(crate) fn dirty_days(&self, end: Day) -> usize {
        self.with_sets.range(..end).filter(|(_, state)| state.rolled_up.is_none()).count()
    }

    /// Returns the first day that can't be rolled up yet: today, unless it is the very first day, which is shown live.
    pub(crate) fn rollup_end(&self, today: Day) -> Day {
        let first = self.with_reports.keys().chain(self.with_counts.keys()).min();
        if first == Some(&today) { today + 1 } else { today }
    }

    /// Returns the days in a range that have counts but no reports left, with their former number of reports.
    ///
    /// This includes the closed days that never had any, because they count active installations too.
    pub(crate) fn expired_days(&self, days: Days) -> Vec<(Day, i64)> {
        self.with_counts
            .range(days.first..=days.last)
            .filter(|(day, reports)| !self.with_reports.contains_key(day) && (**reports > 0 || !self.is_open(**day)))
            .map(|(day, reports)| (*day, *reports))
            .collect()
    }

    /// Returns the first day that has counts but is not open.
    pub(crate) fn first_closed(&self) -> Option<Day> {
        self.with_counts.keys().copied().find(|day| !self.is_open(*day))
    }

    /// Returns whether the seven days before a day are [known](Self::is_known), as its active installations require.
    pub(crate) fn knows_week_before(&self, day: Day) -> bool {
        week_before(day).all(|earlier| self.is_known(earlier))
    }

    /// Returns the open days whose active installations are unknown, because the week before them has expired.
    pub(crate) fn blank_days(&self) -> BTreeSet<Day> {
        self.with_sets.keys().copied().filter(|day| self.is_open(*day) && !self.knows_week_before(*day)).collect()
    }

    /// Returns whether a day's reporting installations are known: either it still has sets, or it never had data.
    pub(crate) fn is_known(&self, day: Day) -> bool {
        self.with_sets.contains_key(&day) || !self.with_counts.contains_key(&day)
    }

    /// Opens the days that have received reports, and marks changed days dirty. The database isn't modified.
    ///
    /// Days before `retention_start` must have been imported, so their retention begins today.
    pub(crate) fn open_and_mark_dirty(&mut self, today: Day, retention_start: Day) {
        let end = self.rollup_end(today);
        let retained_since = |day| if day < retention_start { today } else { day };

        // Clamp retention starts that are in the future, which happens if the clock was ahead during an import.
        for (day, state) in &mut self.with_sets {
            state.retained_since = state.retained_since.map(|since| since.min(today.max(*day)));
        }

        let mut changed = self.outdated.clone();
        let with_reports: Vec<_> = self.with_reports.range(..end).map(|(day, _)| *day).collect();
        for day in with_reports {
            if self.ignores_new_reports(day) {
                continue;
            }
            let state = self.with_sets.entry(day).or_insert(DayState { rolled_up: None, retained_since: None });
            state.retained_since.get_or_insert(retained_since(day));

            if !self.is_up_to_date(day, today) {
                changed.insert(day);
            }
        }

        // Values roll forward for a week, so a change also makes the next seven days dirty.
        for &day in changed.range(..end) {
            for (_, state) in self.with_sets.range_mut(day..=day + ACTIVE_DAYS) {
                state.rolled_up = None;
            }
        }

        // Add days without reports, because installations remain active on them.
        for day in self.weeks_after_reports(end) {
            if !self.with_counts.contains_key(&day) {
                self.with_sets
                    .entry(day)
                    .or_insert(DayState { rolled_up: None, retained_since: Some(retained_since(day)) });
            }
        }

        // A change can affect later, clean days. The newest day is rolled up last, so marking it dirty makes an
        // interrupted rollup restart until it has checked them all.
        if self.dirty_days(end) > 0
            && let Some((_, newest)) = self.with_sets.range_mut(..end).next_back()
        {
            newest.rolled_up = None;
        }
    }

    /// Returns whether all of a day's reports are rolled up.
    pub(in crate::store::tables) fn is_up_to_date(&self, day: Day, today: Day) -> bool {
        let newest_stored = self.with_reports.get(&day).copied().unwrap_or_default();
        match self.with_sets.get(&day).and_then(|state| state.rolled_up) {
            Some(RolledUp::Whole { newest_report }) => day != today && newest_report >= newest_stored,
            Some(RolledUp::SoFar { newest_report }) => day == today && newest_report == newest_stored,
            None => false,
        }
    }

    /// Returns the days before `end` that can have active installations: those with reports or sets, plus a week.
    fn weeks_after_reports(&self, end: Day) -> BTreeSet<Day> {
        let with_sets =
            self.with_counts.iter().filter(|(day, reports)| **reports > 0 && self.with_sets.contains_key(day));
        let report_days = self.with_reports.iter().chain(with_sets).map(|(day, _)| *day);

        report_days.flat_map(with_week_after).filter(|day| *day < end).collect()
    }
}

/// Returns the value of a day's [`METHOD`] set. It covers the fields from which counters are derived, so changing them
/// outdates every open day.
pub(crate) fn method_marker(lifetime_totals: &BTreeSet<String>, with_label_counters: &BTreeSet<String>) -> String {
    let sources: Vec<_> = lifetime_totals.iter().chain(with_label_counters).collect();
    format!("{CURRENT_METHOD} {}", short_hash(&json!(sources)))
}

/// Returns a day and the seven days after it.
pub(crate) fn with_week_after(day: Day) -> impl Iterator<Item = Day> {
    day.through(day + ACTIVE_DAYS)
}

/// Returns the seven days before a day.
pub(crate) fn week_before(day: Day) -> impl Iterator<Item = Day> {
    (day - ACTIVE_DAYS).through(day - 1)
}

struct DayRow {
    day: Day,
    counted: Option<i64>,
    kept: Option<Day>,
}

read_by_name!(DayRow { day, counted, kept });

impl Transaction {
    /// Loads the state of every day.
    pub(crate) async fn calendar(&mut self) -> sqlx::Result<Calendar> {
        Ok(Calendar { with_counts: self.rolled_up_days(Day::EPOCH).await?, ..self.calendar_without_counts().await? })
    }

    /// Returns whether any day needs a rollup. Unlike [`Self::calendar`], it skips the counts of expired days.
    pub(crate) async fn has_dirty_days(&mut self, today: Day) -> sqlx::Result<bool> {
        let mut calendar = self.calendar_without_counts().await?;
        let oldest = calendar.with_reports.keys().chain(calendar.with_sets.keys()).copied().fold(today, Day::min);

        // Include one earlier day. If all days have expired, today would otherwise look like the first day of data.
        let first = self.newest_counts_before(oldest).await?.unwrap_or(oldest);
        calendar.with_counts = self.rolled_up_days(first).await?;

        calendar.open_and_mark_dirty(today, today);
        Ok(calendar.dirty_days(calendar.rollup_end(today)) > 0)
    }

    async fn calendar_without_counts(&mut self) -> sqlx::Result<Calendar> {
        let rows: Vec<DayRow> = self.fetch("SELECT day, counted, kept FROM telemetry_day", []).await?;
        let state =
            |row: &DayRow| DayState { rolled_up: row.counted.map(RolledUp::from_column), retained_since: row.kept };

        Ok(Calendar {
            with_reports: self.newest_reports().await?,
            with_counts: BTreeMap::new(),
            with_sets: rows.iter().map(|row| (row.day, state(row))).collect(),
            outdated: self.outdated_days().await?,
        })
    }

    /// Returns whether a day was last rolled up while it was in progress.
    pub(crate) async fn is_partial(&mut self, day: Day) -> sqlx::Result<bool> {
        let query = "SELECT day FROM telemetry_day WHERE day = $1 AND counted < 0";
        let found: Vec<Day> = self.fetch_column(query, [day.into()]).await?;
        Ok(!found.is_empty())
    }

    /// Returns whether an open day has yet to get the current derived counters. Closed days never will.
    pub(crate) async fn awaits_recount(&mut self, day: Day) -> sqlx::Result<bool> {
        let query = "SELECT day FROM telemetry_day WHERE day = $1 AND kept IS NOT NULL AND NOT EXISTS (
            SELECT 1 FROM telemetry_set WHERE day = $1 AND field = $2 AND value LIKE $3)";

        // A day that an earlier method counted keeps its derived counters until it is recounted.
        let method = self.current_marker().await?.replacen(CURRENT_METHOD, "%", 1);
        let found: Vec<Day> = self.fetch_column(query, [day.into(), METHOD.into(), method.as_str().into()]).await?;
        Ok(!found.is_empty())
    }

    /// Upserts rows into `telemetry_day`.
    pub(in crate::store) async fn write_days(
        &mut self,
        days: impl ExactSizeIterator<Item = (Day, DayState)>,
    ) -> sqlx::Result<()> {
        let upsert = "INSERT INTO telemetry_day (day, counted, kept) {rows}
            ON CONFLICT (day) DO UPDATE SET counted = excluded.counted, kept = excluded.kept";
        let rows = days.map(|(day, state)| {
            let rolled_up = state.rolled_up.map(RolledUp::column);
            let kept = state.retained_since.map(|since| since.0);
            [day.into(), Value::Integer(rolled_up), Value::Integer(kept)]
        });
        self.execute_rows(upsert, rows).await.map(drop)
    }

    /// Marks these days and the week after each as dirty.
    pub(in crate::store) async fn mark_dirty(&mut self, days: impl IntoIterator<Item = Day>) -> sqlx::Result<()> {
        let days: BTreeSet<_> = days.into_iter().flat_map(with_week_after).collect();
        let mark = "UPDATE telemetry_day SET counted = NULL WHERE day IN ({rows})";
        self.execute_rows(mark, days.into_iter().map(|day| [day.into()])).await?;

        // Later days may be affected even if no row matched above. The rollup detects that, but only if a day is dirty.
        let mark_newest = "UPDATE telemetry_day SET counted = NULL
            WHERE day = (SELECT MAX(day) FROM telemetry_day WHERE kept IS NOT NULL)";
        self.execute(mark_newest, []).await.map(drop)
    }

    pub(in crate::store) async fn mark_open_days_dirty(&mut self) -> sqlx::Result<()> {
        self.execute("UPDATE telemetry_day SET counted = NULL WHERE kept IS NOT NULL", []).await.map(drop)
    }

    /// Loads the row number of each day's newest report.
    async fn newest_reports(&mut self) -> sqlx::Result<BTreeMap<Day, i64>> {
        // Emulate an index skip scan over the days, because GROUP BY would read an entry for every report. Avoid
        // `MAX(number)` with `day =`, for which PostgreSQL may scan all later days by primary key.
        let query = "WITH RECURSIVE days (day) AS (
                SELECT MIN(day) FROM telemetry_report
                UNION ALL
                SELECT (SELECT MIN(report.day) FROM telemetry_report AS report WHERE report.day > days.day)
                FROM days WHERE day IS NOT NULL
            )
            SELECT day, (
                SELECT number FROM telemetry_report AS report WHERE report.day <= days.day
                ORDER BY report.day DESC, number DESC LIMIT 1
            )
            FROM days WHERE day IS NOT NULL";
        Ok(self.fetch(query, []).await?.into_iter().collect())
    }

    async fn outdated_days(&mut self) -> sqlx::Result<BTreeSet<Day>> {
        let query =
            "SELECT day FROM telemetry_day AS days WHERE kept IS NOT NULL AND counted IS NOT NULL AND NOT EXISTS (
            SELECT 1 FROM telemetry_set AS sets WHERE sets.day = days.day AND sets.field = $1 AND sets.value = $2)";
        let method = self.current_marker().await?;
        Ok(self.fetch_column(query, [METHOD.into(), method.as_str().into()]).await?.into_iter().collect())
    }

    async fn current_marker(&mut self) -> sqlx::Result<String> {
        Ok(method_marker(&self.lifetime_totals().await?, &self.with_label_counters().await?))
    }

    /// Loads the days from `first` on that have counts, each with the number of reports that were rolled up.
    async fn rolled_up_days(&mut self, first: Day) -> sqlx::Result<BTreeMap<Day, i64>> {
        // Without `counts.day >= $1`, PostgreSQL may read the whole table for the join.
        let query = format!(
            "{DAYS} SELECT days.day, CAST(SUM(COALESCE(counts.sum, 0)) AS BIGINT)
            FROM days CROSS JOIN telemetry_count AS counts
            WHERE counts.day = days.day AND counts.day >= $1 AND counts.field = '{ALL}' GROUP BY days.day"
        );
        Ok(self.fetch(AssertSqlSafe(query), [first.into(), Day::MAX.into()]).await?.into_iter().collect())
    }
}
