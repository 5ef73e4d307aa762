//! Finds the installations that downgraded. Each day's candidates are stored among its [deltas](super::deltas).
//!
//! An installation has the newest version among the nodes that reported. That version falls after a rollback, but also
//! when the newest node of a partly upgraded cluster misses a report. So a fall is *doubtful* if fewer nodes reported
//! than on some day of the week before. A doubtful fall isn't a downgrade if the version returns within a week:
//!
//! | versions on three days | result |
//! |---|---|
//! | 2 1 1, then 1 1, then 2 1 1 | a missed report |
//! | 2 1 1, then 1 1, then 3 1 1 | a missed report, and an upgrade |
//! | 2 1 1, then 1 1, then 1 1 1 | a downgrade |
//! | 2 1 1, then 1 1 1, then 2 1 1 | a downgrade, and a second attempt |
//!
//! Doubtful falls can't simply be ignored. If a restart changes a node's identifier, the day of an upgrade or a rollback
//! has an additional node, so real downgrades are often doubtful too. And since a fix often follows a rollback, a newer
//! version excuses a fall only on the next day, and only if a node was [clearly missing](MISSING_NODE).
//!
//! A silent installation loses its version after a week, so its next one is compared with the version that it
//! [had then](SILENT). Nothing shows whether the same nodes are back, so such a fall isn't a downgrade if that same version
//! returns within two weeks. A later return is a second attempt, and a newer version is no excuse, because a rollback
//! usually ends with a fix. The silence may have begun before the period.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;

use croaring::Bitmap;

use super::deltas::DeltaReader;
use crate::filter::DOWNGRADED;
use crate::store::database::driver::Transaction;
use crate::store::sets::numbers::Numbers;
use crate::store::sets::{ACTIVE, FIRST, NODES, OLDEST, RELEASE, Sets, digits_of, persistent, union};
use crate::store::tables::days::day_states::week_before;
use crate::values::day::{Day, WEEK};
use crate::values::ranges::Scale;
use crate::values::version::{compare_ignoring_commit, is_downgrade, release, without_build_metadata};

/// The special field of the installations whose fall on a day is doubtful.
const FEWER_NODES: &str = ".fewerNodes";

/// The special field of the doubtful installations that have fewer nodes than on every day of the week before, and whose
/// oldest version didn't fall.
const MISSING_NODE: &str = ".missingNode";

/// The special field of the installations that lose their version on a day, by that version. It omits partly upgraded
/// clusters, which may come back without their newest node.
const SILENT: &str = ".silent";

/// For how many days after a silence the return of the former version excuses a fall.
const MAX_DAYS_UNTIL_RETURN: i64 = 2 * WEEK;

/// Follows installations across the days on which they have no version.
struct Silences {
    /// The installations that are active on the last day. Most others are test systems that never report again.
    tracked: Bitmap,
    /// The installations that are silent now, as the field [`SILENT`].
    silent: Sets,
    /// The installations that came back with an older version, as the field [`DOWNGRADED`] of that day.
    falls: BTreeMap<Day, Sets>,
}

/// The installations that have fewer nodes on a day than in the week before.
#[derive(Default)]
struct FewerNodes {
    than_some_day: Bitmap,
    than_every_day: Bitmap,
}

impl DeltaReader {
    /// Loads the installations that downgraded between any two consecutive reports in the range.
    ///
    /// In the result, the version field `path` groups them by former version, and [`RELEASE`] by former release series.
    pub(crate) async fn downgrades(
        &self,
        snapshot: &mut Transaction,
        days: RangeInclusive<Day>,
        path: &str,
    ) -> sqlx::Result<Sets> {
        let last = *days.end();
        let mut downgrades = Sets::default();
        let mut silences = self.silences_at_start(snapshot, days.clone(), path).await?;

        // A day's falls are judged by the week after it. That window slides along, so that each day is loaded once.
        let mut window = VecDeque::new();
        for day in (*days.start() + 1).through(last) {
            for later in day.through(last.min(day + WEEK)).skip(window.len()) {
                window.push_back(self.deltas(snapshot, later, &[path]).await?);
            }
            let versions = window.pop_front().unwrap_or_default();
            let falls = self.falls(snapshot, day, path).await?;

            downgrades.merge(without_missed_reports(&falls, &window, path));
            silences.add_versions(day, versions, path);
            silences.add_silent(&falls);
        }

        for (version, fallen) in silences.falls.values().flat_map(|falls| falls.values(DOWNGRADED)) {
            downgrades.add(path, version, fallen.clone());
        }
        Ok(with_release_series(downgrades, path))
    }

    async fn silences_at_start(
        &self,
        snapshot: &mut Transaction,
        days: RangeInclusive<Day>,
        path: &str,
    ) -> sqlx::Result<Silences> {
        let last = *days.end();
        let tracked = snapshot.sets(last, &[ACTIVE]).await?.persistent(ACTIVE);
        let silent = self.silent_at_start(snapshot, days, path, &tracked).await?;
        Ok(Silences { tracked, silent, falls: BTreeMap::new() })
    }

    /// Loads the `tracked` installations that are silent on the first of these days, as the field [`SILENT`].
    async fn silent_at_start(
        &self,
        snapshot: &mut Transaction,
        days: RangeInclusive<Day>,
        path: &str,
        tracked: &Bitmap,
    ) -> sqlx::Result<Sets> {
        let (start, last) = days.into_inner();
        let mut sought = tracked - &*snapshot.sets(start, &[path]).await?.installations(path);

        // The search ends when all are found, so leave out those that have no earlier version to find.
        sought &= &*snapshot.sets(last, &[path]).await?.installations(path);
        for sets in snapshot.sets_by_day(start + 1..=last, &[FIRST]).await?.values() {
            sought -= &*sets.installations(FIRST);
        }

        let mut silent = Sets::default();
        for day in snapshot.days_with(path).await?.into_iter().rev().filter(|day| *day < start) {
            if sought.is_empty() {
                break;
            }
            for (version, fell_silent) in self.falls(snapshot, day + 1, path).await?.values(SILENT) {
                silent.add(SILENT, version, fell_silent & &sought);
                sought -= fell_silent;
            }

            // A partly upgraded cluster isn't among those, but its earlier silences have ended.
            sought -= &*self.deltas(snapshot, day, &[path]).await?.installations(path);
        }
        Ok(silent)
    }

    /// Loads a day's [falls](Transaction::version_falls), from its deltas if they have them.
    async fn falls(&self, snapshot: &mut Transaction, day: Day, path: &str) -> sqlx::Result<Sets> {
        if self.has_deltas(day) && path == self.rules.release_path {
            self.deltas(snapshot, day, &[DOWNGRADED, FEWER_NODES, MISSING_NODE, SILENT]).await
        } else {
            snapshot.version_falls(day, path).await
        }
    }
}

impl Silences {
    /// Compares a day's versions, or their deltas, with those that the installations had before their silence.
    fn add_versions(&mut self, day: Day, mut versions: Sets, path: &str) {
        for (_, falls) in self.falls.range_mut(day - MAX_DAYS_UNTIL_RETURN..) {
            let mut remaining = Sets::default();
            for (version, fallen) in falls.values(DOWNGRADED) {
                remaining.add(DOWNGRADED, version, fallen - &*union(versions.get(path, version)));
            }
            *falls = remaining;
        }

        let silent = self.silent.installations(SILENT);
        versions.retain(|_, on_version| {
            *on_version &= &*silent;
            !on_version.is_empty()
        });
        self.falls.insert(day, falls_between(&self.silent, SILENT, &versions, path));

        let reporting = versions.installations(path);
        self.silent.retain(|_, silent| {
            *silent -= &*reporting;
            !silent.is_empty()
        });
    }

    /// Adds the tracked installations that fall silent on a day.
    fn add_silent(&mut self, falls: &Sets) {
        for (version, silent) in falls.values(SILENT).filter(|(_, silent)| silent.intersect(&self.tracked)) {
            self.silent.add(SILENT, version, silent & &self.tracked);
        }
    }
}

impl Transaction {
    /// Loads the installations whose version fell or vanished on a day, as [`DOWNGRADED`] and this module's special fields.
    pub(in crate::store) async fn version_falls(&mut self, day: Day, path: &str) -> sqlx::Result<Sets> {
        let day_before = self.sets(day - 1, &[path, OLDEST]).await?;
        let sets = self.sets(day, &[path, OLDEST]).await?;
        let mut falls = falls_between(&day_before, path, &sets, path);

        let fewer_nodes = self.with_fewer_nodes(day, &falls.installations(DOWNGRADED)).await?;
        let oldest_falls = falls_between(&day_before, OLDEST, &sets, OLDEST);
        falls.add(FEWER_NODES, "", fewer_nodes.than_some_day);
        falls.add(MISSING_NODE, "", fewer_nodes.than_every_day - &*oldest_falls.installations(DOWNGRADED));

        let silent = day_before.persistent(path) - &*sets.installations(path);
        for (version, on_newest) in day_before.values(path) {
            if let Some(on_oldest) = day_before.get(OLDEST, version) {
                falls.add(SILENT, version, on_newest & &silent & on_oldest);
            }
        }

        falls.retain(|_, installations| !installations.is_empty());
        Ok(falls)
    }

    /// Loads the candidates that have fewer nodes on a day than in the week before.
    async fn with_fewer_nodes(&mut self, day: Day, candidates: &Bitmap) -> sqlx::Result<FewerNodes> {
        if candidates.is_empty() {
            return Ok(FewerNodes::default());
        }

        let by_nodes = self.group_by_nodes(day, candidates).await?;
        let mut with_fewer = Bitmap::new();
        let mut with_as_many = Bitmap::new();
        for earlier in week_before(day) {
            for (earlier_nodes, group) in self.group_by_nodes(earlier, candidates).await? {
                let smaller = by_nodes.iter().filter(|(nodes, _)| *nodes < earlier_nodes).map(|(_, group)| group);
                let smaller = union(smaller);
                with_fewer |= &group & &*smaller;
                with_as_many |= group - &*smaller;
            }
        }
        Ok(FewerNodes { than_every_day: &with_fewer - &with_as_many, than_some_day: with_fewer })
    }

    /// Groups these installations by the number of their nodes on a day.
    async fn group_by_nodes(&mut self, day: Day, installations: &Bitmap) -> sqlx::Result<Vec<(f64, Bitmap)>> {
        let sets = self.sets(day, &[NODES, &digits_of(NODES)]).await?;
        Ok(Numbers::new(&sets, NODES, Scale::Whole).nonzero(installations).collect())
    }
}

/// Returns a day's falls as the field `path`, apart from the doubtful ones that the versions of `week_after` excuse.
fn without_missed_reports(falls: &Sets, week_after: &VecDeque<Sets>, path: &str) -> Sets {
    let mut downgrades = Sets::default();
    for (version, fallen) in falls.values(DOWNGRADED) {
        let doubtful = fallen & &*falls.installations(FEWER_NODES);

        let missed_report = match week_after.front() {
            // On the last day, the version has had no chance to return.
            None => doubtful,
            Some(next_day) => {
                let returned = union(week_after.iter().filter_map(|later| later.get(path, version)));
                let lacked_node = fallen & &*falls.installations(MISSING_NODE);
                (&doubtful & &*returned) | at_least(version, &lacked_node, next_day, path)
            }
        };
        downgrades.add(path, version, fallen - &missed_report);
    }
    downgrades
}

/// Adds the field [`RELEASE`], which groups the versions of `path` by their release series.
fn with_release_series(versions: Sets, path: &str) -> Sets {
    let mut sets = Sets::default();
    for (version, on_version) in versions.values(path) {
        sets.add(RELEASE, &release(version), on_version.clone());
    }
    sets.merge(versions);
    sets
}

/// Returns the candidates that have this version or a newer one in `sets`.
fn at_least(version: &str, candidates: &Bitmap, sets: &Sets, path: &str) -> Bitmap {
    let mut found = Bitmap::new();
    for (other, on_other) in sets.values(path) {
        if on_other.intersect(candidates) && compare_ignoring_commit(other, version).is_ge() {
            found |= on_other & candidates;
        }
    }
    found
}

/// Returns the installations whose version fell since it was `before`, by former version, as the field [`DOWNGRADED`].
fn falls_between(before: &Sets, path_before: &str, day: &Sets, path: &str) -> Sets {
    let versions = sorted_versions(day, path);

    let mut falls = Sets::default();
    let mut older = 0;
    let mut on_older = Bitmap::new();
    for (version_before, set_before) in sorted_versions(before, path_before) {
        while let Some((version, set)) = versions.get(older)
            && compare_ignoring_commit(version, version_before).is_lt()
        {
            on_older |= set;
            older += 1;
        }

        // Downgrades are rare, so this avoids comparing nearly all pairs of versions.
        if !on_older.intersect(&set_before) {
            continue;
        }
        for (version, set) in &versions[..older] {
            if set.intersect(&set_before) && is_downgrade(version_before, version) {
                falls.add(DOWNGRADED, version_before, set & &set_before);
            }
        }
    }
    falls
}

/// Returns a day's versions, oldest first, each with its installations that have a persistent identifier.
fn sorted_versions<'s>(sets: &'s Sets, path: &str) -> Vec<(&'s str, Bitmap)> {
    // Skip commit hashes and other non-numeric versions, which can't be ordered.
    let versions = sets.values(path).filter(|(version, _)| without_build_metadata(version).is_some());
    let mut versions: Vec<_> = versions.map(|(version, set)| (version, persistent(set))).collect();
    versions.sort_by(|(one, _), (other, _)| compare_ignoring_commit(one, other));
    versions
}
