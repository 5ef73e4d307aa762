//! Deletes old reports, and later their sets. Counts stay.

use std::collections::BTreeSet;

use roaring::{MultiOps, RoaringBitmap};

use super::calendar::WEEK;
use super::database::{LAST_DAY, Store};
use super::snapshot::{ACTIVE, ALL, BACK, Count, GONE, NEW, Sets, lasting, special};
use crate::values::day::Day;

/// Reports are stored for so many days without `--retention`.
const DEFAULT: i64 = 90;

/// Reports that are deleted in one transaction, so that new ones never wait for long.
const BATCH: i64 = 500;

/// The setting with the last `--retention`, in days.
const RETENTION: &str = "retention";

/// The setting with the day on which the clock was doubted.
const DOUBTED_DAY: &str = "doubted day";

/// When a receiver trusted its clock, and when it did not. Others with the same database can have other clocks.
#[derive(Debug, Default)]
pub(crate) struct Clock {
    trusted: Option<Day>,
    doubted: Option<Day>,
}

impl Store {
    /// The first day whose reports are stored. Notes the given number of days, and uses the noted one if none is given: otherwise, a second
    /// receiver without `--retention` would delete what the first one keeps.
    pub(crate) async fn first_kept(&self, given: Option<i64>, today: Day) -> sqlx::Result<Day> {
        if let Some(days) = given {
            self.note(RETENTION, &days.to_string()).await?;
        }
        let noted = self.setting(RETENTION).await?.and_then(|days| days.parse().ok());
        Ok(Day(today.0 - noted.unwrap_or(DEFAULT)))
    }

    /// Whether old reports can be deleted. After the clock has jumped by more than a day, all could look old. So they stay until the next
    /// day.
    pub(crate) async fn can_delete(&self, clock: &mut Clock, today: Day) -> sqlx::Result<bool> {
        let noted = async |name| Ok::<_, sqlx::Error>(self.setting(name).await?.and_then(|day| day.parse().ok()));
        let trusted = clock.trusted.or(noted(LAST_DAY).await?).unwrap_or(today);
        let doubted = clock.doubted.or(noted(DOUBTED_DAY).await?);
        if trusted.0.abs_diff(today.0) <= 1 || doubted == Some(Day(today.0 - 1)) {
            clock.trusted = Some(today);
            self.note(LAST_DAY, &today.to_string()).await?;
            return Ok(true);
        }
        clock.doubted = Some(today);
        if doubted != Some(today) {
            tracing::warn!(
                "The clock jumped from {trusted} to {today}. Old reports are deleted on the next day, not now"
            );
            self.note(DOUBTED_DAY, &today.to_string()).await?;
        }
        Ok(false)
    }

    async fn note(&self, setting: &str, value: &str) -> sqlx::Result<()> {
        if self.setting(setting).await?.as_deref() == Some(value) {
            return Ok(());
        }
        let mut transaction = self.begin().await?;
        transaction.set(setting, value).await?;
        transaction.commit().await
    }

    /// Deletes the reports of days that are kept since before `first`, and sets that no day with reports needs. Needs the lock.
    pub(crate) async fn delete_before(&self, first: Day, today: Day) -> sqlx::Result<()> {
        let mut calendar = self.snapshot().await?.calendar().await?;
        for (day, state) in &mut calendar.days {
            if state.kept.is_some_and(|kept| kept < first) {
                self.close_day(*day).await?;
                state.kept = None;
            }
        }
        let is_closed = |day: &&Day| **day < first && calendar.days.contains_key(day) && !calendar.is_open(**day);
        for day in calendar.reported.keys().filter(is_closed) {
            let delete = "DELETE FROM telemetry_report WHERE number IN (
                SELECT number FROM telemetry_report WHERE day = $1 ORDER BY number LIMIT $2)";
            let mut deleted = 1;
            while deleted > 0 {
                let mut transaction = self.begin().await?;
                deleted = transaction.execute(delete, [(*day).into(), BATCH.into()]).await?;
                transaction.commit().await?;
            }
        }
        let is_needed = |day: Day| (day.0..=day.0 + WEEK).any(|day| calendar.is_open(Day(day)));
        let (gone, kept): (BTreeSet<_>, BTreeSet<_>) =
            calendar.days.keys().copied().partition(|day| day.0 < today.0 - WEEK && !is_needed(*day));
        if !gone.is_empty() {
            self.delete_sets(&gone, &kept).await?;
        }
        self.shrink().await
    }

    /// Keeps how many came and left on a day, because its sets will be deleted. From now on, its counts stay as they are.
    async fn close_day(&self, day: Day) -> sqlx::Result<()> {
        let mut transaction = self.begin().await?;
        let mut sets = transaction.sets(day, &[ACTIVE, NEW]).await?;
        let before = transaction.sets(Day(day.0 - 1), &[ACTIVE]).await?.remove(&special(ACTIVE));
        // Otherwise, it is unknown who counted.
        if let Some((now, before)) = sets.remove(&special(ACTIVE)).zip(before) {
            let (now, before) = (lasting(&now), lasting(&before));
            let new = sets.remove(&special(NEW)).unwrap_or_default();
            let numbers = [(NEW, new.len()), (BACK, (&now - &before - new).len()), (GONE, (before - now).len())];
            let counts = numbers.map(|(field, number)| {
                let (field, active) = (field.to_owned(), Some(number.cast_signed()));
                Count { day, field, active, ..Count::default() }
            });
            // After an interruption, a day without counted reports is closed again.
            let delete = "DELETE FROM telemetry_count WHERE day = $1 AND field IN ($2, $3, $4)";
            transaction.execute(delete, [day.into(), NEW.into(), BACK.into(), GONE.into()]).await?;
            transaction.write_counts(&counts).await?;
        }
        transaction.execute("UPDATE telemetry_day SET kept = NULL WHERE day = $1", [day.into()]).await?;
        transaction.commit().await
    }

    /// Deletes the sets of these days. Of who reported remains each installation's first and second day, as long as it has other sets.
    async fn delete_sets(&self, gone: &BTreeSet<Day>, kept: &BTreeSet<Day>) -> sqlx::Result<()> {
        let mut reported = self.snapshot().await?.reported().await?;
        let alive = kept.iter().filter_map(|day| reported.remove(day)).union();
        // Some days have no set of who reported.
        gone.iter().for_each(|day| _ = reported.entry(*day).or_default());
        let (mut seen, mut twice) = (RoaringBitmap::new(), RoaringBitmap::new());
        for (day, who) in reported {
            let who = lasting(&who);
            let rest = (&who - &twice) & &alive;
            let rest = if rest.is_empty() { Sets::new() } else { Sets::from([(special(ALL), rest)]) };
            let mut transaction = self.begin().await?;
            transaction.replace_sets(day, &rest).await?;
            transaction.execute("DELETE FROM telemetry_day WHERE day = $1", [day.into()]).await?;
            transaction.commit().await?;
            twice |= &who & &seen;
            seen |= who;
        }
        let numbers = "SELECT number FROM telemetry_installation WHERE erased IS NULL";
        let mut numbers: Vec<i64> = self.snapshot().await?.fetch_column(numbers, []).await?;
        numbers.retain(|number| !u32::try_from(*number).is_ok_and(|number| alive.contains(number)));
        for numbers in numbers.chunks(5_000) {
            let mut transaction = self.begin().await?;
            let delete = "DELETE FROM telemetry_installation WHERE number IN ({rows})";
            transaction.execute_rows(delete, numbers.iter().map(|number| [(*number).into()])).await?;
            transaction.commit().await?;
        }
        Ok(())
    }

    /// Gives free space back in small steps, if the file was created so.
    async fn shrink(&self) -> sqlx::Result<()> {
        let Some(pools) = self.connections.sqlite() else { return Ok(()) };
        let free =
            "SELECT 1 FROM pragma_freelist_count, pragma_auto_vacuum WHERE freelist_count > 0 AND auto_vacuum = 2";
        while sqlx::query(free).fetch_optional(&pools.writing).await?.is_some() {
            sqlx::query("PRAGMA incremental_vacuum(500)").execute(&pools.writing).await?;
        }
        Ok(())
    }
}
