//! Moves the reports of earlier releases to `telemetry_report`, day by day, while new ones arrive. Until then, nothing is counted.

use std::collections::{BTreeMap, BTreeSet};

use super::calendar::{Counted, DayState, WEEK};
use super::database::Store;
use super::database::driver::Transaction;
use super::snapshot::{ACTIVE, ALL, Bitmap, FIRST, RELEASE, Sets, special, who_has};
use crate::values::day::Day;

/// The setting that exists until all reports are moved.
const SETTING: &str = "update";

/// About so many nodes move in one transaction. New reports wait for it.
const BATCH: i64 = if cfg!(test) { 50 } else { 2_000 };

/// Small databases move at once.
const FIRST_BATCHES: usize = 10;

const MOVE: &str = include_str!("../../migrations/move_reports.sql");

/// The tables that are empty then, or have nothing that is still used.
const OLD_TABLES: [&str; 8] = [
    "old_report", "old_inbox", "receipt", "installation", "counted_day", "installation_set", "telemetry_fleet",
    "telemetry_active",
];

impl Store {
    pub(crate) async fn has_old_reports(&self) -> sqlx::Result<bool> {
        Ok(self.setting(SETTING).await?.is_some())
    }

    /// Moves all reports that are left. Needs the lock.
    pub(crate) async fn move_reports(&self) -> sqlx::Result<()> {
        while self.has_old_reports().await? {
            let mut transaction = self.begin().await?;
            transaction.move_some().await?;
            transaction.commit().await?;
        }
        Ok(())
    }
}

impl Transaction {
    /// Moves the newest reports after the tables have changed. Others follow later.
    pub(super) async fn begin_moving(&mut self) -> sqlx::Result<()> {
        for _ in 0..FIRST_BATCHES {
            self.move_some().await?;
        }
        Ok(())
    }

    async fn move_some(&mut self) -> sqlx::Result<()> {
        // Mostly, there is nothing to move. Several receivers may have started just now: in PostgreSQL, the others wait here.
        if self.execute("UPDATE setting SET value = value WHERE name = $1", [SETTING.into()]).await? == 0 {
            return Ok(());
        }
        // The reports of earlier days are being deleted. The clock may have been ahead when that was noted.
        let first = self.setting("first day").await?.and_then(|day| day.parse().ok());
        let first: Day = first.filter(|day| *day <= Day::today()).unwrap_or_default();
        let newest = "SELECT MAX(day) FROM (SELECT MAX(day) AS day FROM old_report UNION ALL SELECT MAX(day) FROM old_inbox) AS days";
        let newest: Option<Day> = self.fetch_column(newest, []).await?.pop().flatten();
        let Some(day) = newest.filter(|day| *day >= first) else { return self.finish_moving().await };
        let next = "SELECT installation, node FROM old_report WHERE day = $1 UNION ALL SELECT installation, node FROM old_inbox
            WHERE day = $1 ORDER BY installation, node LIMIT 1 OFFSET $2";
        let next: Option<(String, String)> = self.fetch(next, [day.into(), BATCH.into()]).await?.pop();
        if next.is_none() {
            // Only the sets of the first days are still needed. Dropping all at once could take long.
            let delete = "DELETE FROM installation_set WHERE day = $1
                AND day > $2 + (SELECT MIN(day) FROM old_report WHERE day >= $3)";
            self.execute(delete, [day.into(), WEEK.into(), first.into()]).await?;
        }
        let (installation, node) = next.unwrap_or_else(|| ("~".to_owned(), String::new()));
        let values = || [day.into(), (&installation).into(), (&node).into()];
        // Senders may have repeated some of them just now.
        let repeated = "DELETE FROM telemetry_report WHERE key IN (SELECT key FROM receipt WHERE day = $1
            AND ((installation, node) <= ($2, $3 || '!') OR node IS NULL))";
        for statement in [
            repeated,
            MOVE,
            "DELETE FROM old_report WHERE day = $1 AND (installation, node) <= ($2, $3)",
            "DELETE FROM old_inbox WHERE day = $1 AND (installation, node) <= ($2, $3)",
            "DELETE FROM receipt WHERE day = $1 AND ((installation, node) <= ($2, $3 || '!') OR node IS NULL
                AND EXISTS (SELECT 1 FROM telemetry_report AS report WHERE report.key = receipt.key))",
        ] {
            self.execute(statement, values()).await?;
        }
        Ok(())
    }

    /// Keeps the sets that later days need, and drops the old tables. All days with reports are counted again.
    async fn finish_moving(&mut self) -> sqlx::Result<()> {
        let calendar = self.calendar().await?;
        // Each of these days also has a set of who did not report on it, which may be empty.
        let with_sets = "SELECT day FROM telemetry_fleet WHERE EXISTS (SELECT 1 FROM installation_set AS sets
            WHERE sets.day = telemetry_fleet.day AND sets.sets = telemetry_fleet.sets AND sets.field = '' AND sets.value = '')";
        let with_sets: BTreeSet<Day> = self.fetch_column(with_sets, []).await?.into_iter().collect();
        let first = calendar.reported.keys().next().copied().unwrap_or_else(Day::today);
        // Without the sets of the week before, the first days can't be counted again.
        let is_incomplete = |day| calendar.counted.contains_key(&day) && !with_sets.contains(&day);
        let has_gap = (first.0 - WEEK..first.0).map(Day).any(is_incomplete);
        let mut sets = BTreeMap::new();
        for day in with_sets.iter().filter(|day| **day < first || has_gap && day.0 < first.0 + WEEK) {
            sets.insert(*day, self.old_sets(*day).await?);
        }
        let mut days: BTreeMap<_, _> =
            sets.keys().map(|day| (*day, DayState { counted: Some(Counted::WITHOUT_REPORTS), kept: None })).collect();
        for day in calendar.reported.keys().flat_map(|day| (day.0..=day.0 + WEEK).map(Day)) {
            if day < Day::today() {
                days.entry(day).or_insert(DayState { counted: None, kept: Some(day) });
            }
        }
        // Who reported before counts from the next report on.
        let begin = days.keys().next().copied().unwrap_or(first);
        let query = "SELECT number, first_day FROM installation WHERE first_day < $1";
        for (number, day) in self.fetch::<(i64, Day)>(query, [begin.into()]).await? {
            let number = u32::try_from(number).map_err(|cause| sqlx::Error::Decode(cause.into()))?;
            for day in [day, Day(begin.0 - 1)] {
                sets.entry(day).or_default().entry(special(ALL)).or_default().insert(number);
            }
        }
        self.write_days(days.into_iter()).await?;
        for (day, sets) in sets {
            self.replace_sets(day, &sets).await?;
        }
        for table in OLD_TABLES {
            self.execute(sqlx::AssertSqlSafe(format!("DROP TABLE {table}")), []).await?;
        }
        self.execute("DELETE FROM setting WHERE name IN ($1, 'first day')", [SETTING.into()]).await.map(drop)
    }

    /// Who reported a value on a day and who had it from an earlier day were two sets. Sets of pairs have no use any more.
    async fn old_sets(&mut self, day: Day) -> sqlx::Result<Sets> {
        let mut found = Sets::new();
        let reported = "SELECT field, value, installations FROM installation_set WHERE day = $1
            AND sets = (SELECT sets FROM counted_day WHERE day = $1)";
        let absent = "SELECT field, value, installations FROM installation_set WHERE day = $1
            AND sets = (SELECT sets FROM telemetry_fleet WHERE day = $1)";
        for (query, all) in [(reported, ALL), (absent, ACTIVE)] {
            for (field, value, Bitmap(who)) in self.fetch::<(String, String, Bitmap)>(query, [day.into()]).await? {
                let field = match &*field {
                    "" => all,
                    "." => RELEASE,
                    ".." => FIRST,
                    field if field.starts_with('.') => continue,
                    field => field,
                };
                *found.entry((field.to_owned(), value)).or_default() |= who;
            }
        }
        let active = &*who_has(&found, ACTIVE) | (&*who_has(&found, ALL) - &*who_has(&found, FIRST));
        found.insert(special(ACTIVE), active);
        Ok(found)
    }
}
