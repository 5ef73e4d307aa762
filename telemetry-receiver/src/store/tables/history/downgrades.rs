//! Finds the installations that downgraded. Each day's candidates are stored among its [deltas](super::deltas).
//!
//! An installation has the newest version among the nodes that reported. That version falls after a rollback, but also
//! when the newest node of a partly upgraded cluster misses a report. So a fall is *doubtful* if fewer nodes reported
//! than on some day of the week before. A doubtful fall isn't a downgrade if the version returns within a week:
//!
//! | versions on three days | result |
//! |---|---|
//! | 2 1 1, then 1 1, then 2 1 1 | a missed report |
//! | 2 1 1, then 1 1, then 1 1 1 | a downgrade |
//! | 2 1 1, then 1 1 1, then 2 1 1 | a downgrade, and a second attempt |
//!
//! Doubtful falls can't simply be ignored. If a restart changes a node's identifier, the day of an upgrade or a rollback
//! has an additional node, so real downgrades are often doubtful too.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::RangeInclusive;

use croaring::Bitmap;

use super::deltas::DeltaReader;
use crate::catalogue::filter::DOWNGRADED;
use crate::store::database::driver::Transaction;
use crate::store::sets::numbers::Numbers;
use crate::store::sets::{NODES, RELEASE, Sets, digits_of, persistent, union};
use crate::store::tables::day_states::week_before;
use crate::values::day::{Day, WEEK};
use crate::values::ranges::Scale;
use crate::values::version::{compare_ignoring_commit, is_downgrade, release, without_build_metadata};

/// The special field of the installations whose fall on a day is doubtful.
const FEWER_NODES: &str = ".fewerNodes";

impl DeltaReader {
    /// Loads the installations that downgraded between any two consecutive days in the range.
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

        // The versions of the week after `day` are needed only for doubtful falls, and each day is loaded once.
        let mut versions_by_day = BTreeMap::new();
        for day in (*days.start() + 1).through(last) {
            let falls = if self.has_deltas(day) && path == self.rules.release_path {
                self.deltas(snapshot, day, &[DOWNGRADED, FEWER_NODES]).await?
            } else {
                snapshot.version_falls(day, path).await?
            };

            let doubtful = falls.installations(FEWER_NODES);
            versions_by_day.remove(&day);
            if !doubtful.is_empty() {
                for later in (day + 1).through(last.min(day + WEEK)) {
                    if let Entry::Vacant(missing) = versions_by_day.entry(later) {
                        missing.insert(self.deltas(snapshot, later, &[path]).await?);
                    }
                }
            }

            for (version, fallen) in falls.values(DOWNGRADED) {
                let mut missed_report = fallen & &*doubtful;
                // On the last day, the version has had no chance to return.
                if day < last {
                    missed_report &= &*union(versions_by_day.values().filter_map(|later| later.get(path, version)));
                }

                let downgraded = fallen - &missed_report;
                downgrades.add(path, version, downgraded.clone());
                downgrades.add(RELEASE, &release(version), downgraded);
            }
        }
        Ok(downgrades)
    }
}

impl Transaction {
    /// Loads the installations whose version fell on a day, as the fields [`DOWNGRADED`] and [`FEWER_NODES`].
    pub(in crate::store) async fn version_falls(&mut self, day: Day, path: &str) -> sqlx::Result<Sets> {
        let day_before = self.sets(day - 1, &[path]).await?;
        let mut falls = falls_between(&day_before, &self.sets(day, &[path]).await?, path);

        let doubtful = self.with_fewer_nodes(day, &falls.installations(DOWNGRADED)).await?;
        if !doubtful.is_empty() {
            falls.add(FEWER_NODES, "", doubtful);
        }
        Ok(falls)
    }

    /// Loads the candidates that have fewer nodes on a day than on some day of the week before.
    async fn with_fewer_nodes(&mut self, day: Day, candidates: &Bitmap) -> sqlx::Result<Bitmap> {
        let mut with_fewer = Bitmap::new();
        if candidates.is_empty() {
            return Ok(with_fewer);
        }

        let by_nodes = self.group_by_nodes(day, candidates).await?;
        for earlier in week_before(day) {
            for (earlier_nodes, group) in self.group_by_nodes(earlier, candidates).await? {
                let smaller = by_nodes.iter().filter(|(nodes, _)| *nodes < earlier_nodes).map(|(_, group)| group);
                with_fewer |= group & &*union(smaller);
            }
        }
        Ok(with_fewer)
    }

    /// Groups these installations by the number of their nodes on a day.
    async fn group_by_nodes(&mut self, day: Day, installations: &Bitmap) -> sqlx::Result<Vec<(f64, Bitmap)>> {
        let sets = self.sets(day, &[NODES, &digits_of(NODES)]).await?;
        Ok(Numbers::new(&sets, NODES, Scale::Whole).nonzero(installations).collect())
    }
}

/// Returns the installations whose version fell since the day before, by former version, as the field [`DOWNGRADED`].
fn falls_between(day_before: &Sets, day: &Sets, path: &str) -> Sets {
    let versions = sorted_versions(day, path);

    let mut falls = Sets::default();
    let mut older = 0;
    let mut on_older = Bitmap::new();
    for (version_before, set_before) in sorted_versions(day_before, path) {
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
