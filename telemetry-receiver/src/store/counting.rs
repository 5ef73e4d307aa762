//! Counts the days that have ended and changed, in one pass from the oldest to the newest.
//!
//! Who counts on a day follows from who reported on each. Only what installations said last rolls forward from day to day.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use roaring::RoaringBitmap;
use tokio::time;

use super::calendar::{Calendar, WEEK};
use super::database::Store;
use super::database::driver::Transaction;
use super::database::error::StoreError;
use super::snapshot::{ACTIVE, ALL, Bitmap, Count, FIRST, NEW, RELEASE, Sets, lasting, special, who_has};
use super::values::{Reader, Values};
use crate::values::day::Day;

/// In the first days of all data, no installation is new.
const BEGINNING: i64 = 7;

/// So many earlier reports of nodes are shortened at once. The memory has to hold them.
const SHORTENED: usize = 100_000;

/// A visitor waits for a count no longer than this.
const PATIENCE: Duration = Duration::from_secs(5);

/// What earlier days tell about who counts.
#[derive(Debug, Default)]
struct Past {
    /// The first day of all data.
    beginning: Option<Day>,
    /// Who reported at all.
    seen: RoaringBitmap,
    /// Who counts since a second report.
    regular: RoaringBitmap,
}

impl Past {
    /// Adds the next day, on which these reported. Returns who did so for the first time, and who counts from now on.
    fn add(&mut self, day: Day, who: &RoaringBitmap) -> [RoaringBitmap; 2] {
        if !who.is_empty() {
            self.beginning = Some(self.beginning.map_or(day, |first| first.min(day)));
        }
        let is_beginning = self.beginning.is_none_or(|first| day.0 < first.0 + BEGINNING);
        let who = lasting(who);
        let first = if is_beginning { RoaringBitmap::new() } else { &who - &self.seen };
        let new = &who - &first - &self.regular;
        self.regular |= &new;
        self.seen |= who;
        [first, new]
    }
}

/// The result of `verify`.
#[derive(Debug, Default)]
pub(crate) struct Verified {
    pub(crate) days: usize,
    pub(crate) reports: i64,
    /// Such as `2026-11-28 environment.os Debian 25.1`.
    pub(crate) differences: Vec<String>,
}

impl Store {
    /// Counts all days that have changed. Needs the lock.
    pub(crate) async fn count_days(&self, today: Day) -> sqlx::Result<()> {
        self.count_days_since(today, self.first_kept(None, today).await?, &mut |_, _| {}).await
    }

    /// The same with another retention: days before `first` stay as long after their import. Calls back before each day, with the
    /// number of days that are left.
    pub(crate) async fn count_days_since(
        &self,
        today: Day,
        first: Day,
        next: &mut (dyn FnMut(Day, usize) + Send),
    ) -> sqlx::Result<()> {
        let mut calendar = self.snapshot().await?.calendar().await?;
        let stored = calendar.days.clone();
        calendar.mark(today, first);
        let end = calendar.end(today);
        let mut left = calendar.marked(end);
        if left == 0 {
            return Ok(());
        }
        // A new catalogue can mark other days meanwhile, without the lock.
        let changed: Vec<_> = calendar.days.iter().filter(|(day, state)| stored.get(day) != Some(state)).collect();
        let mut transaction = self.begin().await?;
        transaction.write_days(changed.into_iter().map(|(day, state)| (*day, *state))).await?;
        transaction.commit().await?;

        let mut reported = self.snapshot().await?.reported().await?;
        let days: BTreeSet<_> = calendar.days.keys().chain(reported.keys()).copied().filter(|day| *day < end).collect();
        let mut past = Past { beginning: calendar.first_closed(), ..Past::default() };
        let mut written = (Day(0), Sets::new());
        for day in days {
            let is_open = calendar.is_open(day);
            let mut reading = None;
            if calendar.days.get(&day).is_some_and(|state| state.counted.is_none()) {
                next(day, left);
                left -= 1;
                let found = if is_open { self.read_day(day).await? } else { self.read_sets(day, &calendar).await? };
                reported.insert(day, who_has(&found.sets, ALL).into_owned());
                reading = Some(found);
            }
            let who = reported.get(&day).cloned().unwrap_or_default();
            let [first, new] = past.add(day, &who);
            if !is_open && reading.is_none() {
                continue;
            }
            let week = reported.range(Day(day.0 - WEEK)..day).filter(|(day, _)| calendar.days.contains_key(day));
            let absent = week.fold(RoaringBitmap::new(), |all, (_, who)| all | lasting(who)) - &who;
            // Without a lasting identifier, an installation counts on the day of its report.
            let active = (&who - lasting(&who)) | ((&who | &absent) & &past.regular);
            let mut sets = Sets::from([(special(FIRST), first), (special(NEW), new)]);
            if (day.0 - WEEK..day.0).all(|day| calendar.is_known(Day(day))) {
                sets.insert(special(ACTIVE), active);
            }
            let mut values = match reading {
                Some(values) => values,
                // After a change on an earlier day, an installation may not be new any more.
                None if self.snapshot().await?.sets(day, &[FIRST, ACTIVE, NEW]).await? == sets => continue,
                None => self.read_day(day).await?,
            };
            values.sets.extend(sets);
            if day == today {
                values.newest = values.newest.map(i64::wrapping_neg);
            }
            let day_before = Day(day.0 - 1);
            if written.0 != day_before {
                written.1 = self.snapshot().await?.sets(day_before, &[]).await?;
            }
            written = (day, self.write_day(day, values, &absent, written.1).await?);
        }
        Ok(())
    }

    /// Counts the days before this one, and then deletes reports that are kept since before `first`. Waits for the lock.
    pub(crate) async fn keep_up(&self, today: Day, first: Day) -> Result<(), StoreError> {
        let work = async {
            self.move_reports().await?;
            self.count_days_since(today, first, &mut |_, _| {}).await?;
            Ok(self.delete_before(first, today).await?)
        };
        self.lock().await?.run(work).await
    }

    /// Counts the first day of all while it lasts, so that a visitor sees the first report at once, and after its end. Other work can
    /// take longer than visitors wait.
    pub(crate) async fn count_today(&self) -> Result<(), StoreError> {
        let count = async {
            let count = async { Ok(self.count_days(Day::today()).await?) };
            self.lock().await?.run(count).await
        };
        time::timeout(PATIENCE, count).await.unwrap_or(Ok(()))
    }

    /// Whether reports have to be moved, or days counted.
    pub(crate) async fn has_work(&self, today: Day) -> sqlx::Result<bool> {
        let mut calendar = self.snapshot().await?.calendar().await?;
        calendar.mark(today, today);
        Ok(calendar.marked(calendar.end(today)) > 0 || self.has_old_reports().await?)
    }

    /// Counts all days with reports again, and tells what was wrong. Needs the lock.
    pub(crate) async fn verify(&self, today: Day) -> sqlx::Result<Verified> {
        self.count_days(today).await?;
        // It still sees the old counts after the days are counted again.
        let mut before = self.snapshot().await?;
        let calendar = before.calendar().await?;
        let mut transaction = self.begin().await?;
        transaction.execute("UPDATE telemetry_day SET counted = NULL WHERE kept IS NOT NULL", []).await?;
        transaction.commit().await?;
        self.count_days(today).await?;
        let (mut after, mut differences) = (self.snapshot().await?, Vec::new());
        for day in calendar.days.keys().copied().filter(|day| calendar.is_open(*day)) {
            let (stored, right) = (before.numbers(day).await?, after.numbers(day).await?);
            let names: BTreeSet<_> = stored.keys().chain(right.keys()).collect();
            differences.extend(names.into_iter().filter(|name| stored.get(*name) != right.get(*name)).cloned());
        }
        let query = "SELECT day, COUNT(*) FROM telemetry_report WHERE node <> '' GROUP BY day";
        let days: Vec<(Day, i64)> = after.fetch(query, []).await?;
        Ok(Verified { days: days.len(), reports: days.iter().map(|(_, reports)| reports).sum(), differences })
    }

    /// The values in the reports of a day. Shortens the earlier reports of each node: servers that
    /// report every hour would need much more disk.
    async fn read_day(&self, day: Day) -> sqlx::Result<Values> {
        let mut reader = Reader::new(self.snapshot().await?.marks().await?);
        let mut shortened = Vec::new();
        let newest = self
            .each_installation(day, |(installation, nodes)| {
                reader.add((installation, nodes));
                if shortened.len() < SHORTENED {
                    shortened.extend(nodes.iter().flat_map(|node| node.shortened.iter().cloned()));
                }
                Ok(())
            })
            .await?;
        for shortened in shortened.chunks(512) {
            let update = "WITH changed (number, fields) AS ({rows}) UPDATE telemetry_report SET fields = changed.fields
                FROM changed WHERE telemetry_report.number = changed.number";
            let mut transaction = self.begin().await?;
            transaction
                .execute_rows(update, shortened.iter().map(|(number, fields)| [(*number).into(), fields.into()]))
                .await?;
            transaction.commit().await?;
        }
        Ok(Values { newest: Some(newest), ..reader.finish_common() })
    }

    /// The same, if the reports are deleted: later days need to know who did not report on this one.
    async fn read_sets(&self, day: Day, calendar: &Calendar) -> sqlx::Result<Values> {
        let mut sets = self.snapshot().await?.sets(day, &[]).await?;
        if calendar.days.contains_key(&Day(day.0 - 1)) {
            // The day before tells again what the others said last.
            let all = who_has(&sets, ALL).into_owned();
            sets.values_mut().for_each(|who| *who &= &all);
        }
        sets.retain(|(field, _), who| ![FIRST, ACTIVE, NEW].contains(&&**field) && !who.is_empty());
        Ok(Values { sets, ..Values::default() })
    }

    /// Replaces the sets of a day, and its counts if it has reports. `before` has the sets of the day before. Who is `absent` reported
    /// in that week, but not on the day.
    async fn write_day(
        &self,
        day: Day,
        mut values: Values,
        absent: &RoaringBitmap,
        before: Sets,
    ) -> sqlx::Result<Sets> {
        // Who did not report on the day keeps the values of the day before.
        for ((field, value), who) in before {
            let said = who & absent;
            if ![ALL, FIRST, ACTIVE, NEW].contains(&&*field) && !said.is_empty() {
                *values.sets.entry((field, value)).or_default() |= said;
            }
        }
        let counts = values.newest.map(|_| count_values(day, &values, absent));
        // New reports wait for this transaction only.
        let mut transaction = self.begin().await?;
        transaction.replace_sets(day, &values.sets).await?;
        if let Some(counts) = counts {
            transaction.execute("DELETE FROM telemetry_count WHERE day = $1", [day.into()]).await?;
            transaction.write_counts(&counts).await?;
        }
        let update = "UPDATE telemetry_day SET counted = $2 WHERE day = $1";
        transaction.execute(update, [day.into(), values.newest.unwrap_or_default().into()]).await?;
        transaction.commit().await?;
        Ok(values.sets)
    }
}

/// How many installations have each value, by release.
fn count_values(day: Day, values: &Values, absent: &RoaringBitmap) -> Vec<Count> {
    let (nobody, reported) = (RoaringBitmap::new(), who_has(&values.sets, ALL));
    let (everybody, all) = (&*reported | absent, special(ALL));
    let (first, active) = (&values.sets[&special(FIRST)], values.sets.get(&special(ACTIVE)));
    let mut who: BTreeMap<_, _> = values.sets.iter().filter(|((field, _), _)| !field.starts_with('.')).collect();
    values.nodes.keys().for_each(|key| _ = who.entry(key).or_insert(&nobody));
    who.insert(&all, &everybody);
    let releases = values.sets.iter().filter(|((field, _), _)| field == RELEASE);
    let mut releases: BTreeMap<_, _> = releases.map(|((_, release), who)| (release, who)).collect();
    values.nodes.values().flatten().for_each(|(release, _)| _ = releases.entry(release).or_insert(&nobody));
    let mut counts = Vec::new();
    for (release, on) in releases {
        let (reported, first, active_on) = (&*reported & on, first & on, active.unwrap_or(&nobody) & on);
        for (key, who) in &who {
            let nodes = values.nodes.get(*key).into_iter().flatten().find(|(known, _)| known == release);
            let (nodes, sum) = nodes.map(|(_, count)| *count).unwrap_or_default();
            // Most releases lack most values.
            if nodes == 0 && sum == 0.0 && who.is_disjoint(on) {
                continue;
            }
            let [installations, first_time, active_now] =
                [&reported, &first, &active_on].map(|set| set.intersection_len(who).cast_signed());
            if installations + first_time + active_now + nodes == 0 && sum == 0.0 {
                continue;
            }
            let is_unknown = **key == all && !values.is_identified;
            counts.push(Count {
                day,
                field: key.0.clone(),
                value: key.1.clone(),
                release: release.clone(),
                installations: Some(if is_unknown { 0 } else { installations }),
                first_time: Some(first_time),
                active: active.map(|_| active_now),
                nodes: Some(nodes),
                sum: Some(sum),
            });
        }
    }
    counts
}

impl Transaction {
    /// Who reported on each day.
    pub(super) async fn reported(&mut self) -> sqlx::Result<BTreeMap<Day, RoaringBitmap>> {
        let query = "SELECT day, installations FROM telemetry_set WHERE field = '.all'";
        let sets: Vec<(Day, Bitmap)> = self.fetch(query, []).await?;
        Ok(sets.into_iter().map(|(day, Bitmap(who))| (day, who)).collect())
    }

    /// The counts and sets of a day by their names.
    async fn numbers(&mut self, day: Day) -> sqlx::Result<BTreeMap<String, (Option<Count>, RoaringBitmap)>> {
        let counts = self.counts(day..=day, &[]).await?.into_iter().map(|count| {
            // The last digits of a sum depend on the order of the reports.
            let sum = count.sum.map(|sum| f64::from(sum as f32));
            let name = format!("{day} {} {} {}", count.field, count.value, count.release);
            (name, (Some(Count { sum, ..count }), RoaringBitmap::new()))
        });
        let sets = self.sets(day, &[]).await?.into_iter();
        let sets = sets.map(|((field, value), who)| (format!("{day} installations with {field} {value}"), (None, who)));
        Ok(counts.chain(sets).collect())
    }
}
