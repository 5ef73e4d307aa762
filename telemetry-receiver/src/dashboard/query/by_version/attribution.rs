//! Determines which version each of a day's reports belongs to, and how many days it covers. No field affects that.

use std::collections::BTreeMap;
use std::sync::Arc;

use croaring::Bitmap;

use super::Attribution;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::KnownDay;
use crate::dashboard::query::versions::{rows, version_path};
use crate::policy::ACTIVE_DAYS;
use crate::store::sets::{ALL, FIRST, OLDEST, persistent, union};
use crate::values::version::compare_ignoring_commit;

/// The installations that reported on one day.
pub(super) struct AttributedDay {
    pub(super) day: KnownDay,
    pub(super) senders: Arc<Bitmap>,
    pub(super) intervals: Intervals,
    /// The senders that are in any of the `intervals`.
    pub(super) with_predecessor: Bitmap,
    /// The reports that belong to each version, the oldest version first.
    pub(super) versions: Vec<VersionReports>,
}

/// The reports of a day that belong to one row of the table.
pub(super) struct VersionReports {
    /// The version string that identifies and orders the row.
    pub(super) sort_key: String,
    /// The exact version strings that this row groups.
    pub(super) names: Vec<String>,
    pub(super) installations: Bitmap,
}

/// A day's senders, keyed by the number of days (at most seven) since their previous report.
pub(super) type Intervals = BTreeMap<u64, Bitmap>;

/// Loads one day at a time.
pub(super) struct Reader<'a> {
    query: &'a Query<'a>,
    attribution: Attribution,
}

impl<'a> Reader<'a> {
    pub(super) fn new(query: &'a Query<'a>, attribution: Attribution) -> Self {
        Self { query, attribution }
    }

    pub(super) async fn read(&self, day: KnownDay) -> sqlx::Result<AttributedDay> {
        let senders = self.query.snapshot.set(day, ALL, "").await?;
        let intervals = self.intervals(day, &senders).await?;
        let with_predecessor = union(intervals.values()).into_owned();

        let versions = match self.attribution {
            Attribution::Unchanged => self.versions(day, &with_predecessor).await?,
            Attribution::Named => self.versions(day, &senders).await?,
        };
        Ok(AttributedDay { day, senders: senders.into(), intervals, with_predecessor, versions })
    }

    /// Searches the preceding week for each sender's previous report.
    async fn intervals(&self, day: KnownDay, senders: &Bitmap) -> sqlx::Result<Intervals> {
        // Without the first reports, the search can end once all others are found.
        let mut remaining = persistent(senders) - self.query.snapshot.set(day, FIRST, "").await?;
        let day = day.day();

        let mut intervals = Intervals::new();
        for earlier in self.query.days.among(day - ACTIVE_DAYS..=day - 1).into_iter().rev() {
            if remaining.is_empty() {
                break;
            }
            let found = &remaining & &*self.query.snapshot.sets(earlier, &[ALL]).await?.installations(ALL);
            remaining -= &found;
            intervals.insert((day - earlier.day()).unsigned_abs(), found);
        }
        Ok(intervals)
    }

    /// Groups the `candidates` by the version that their report is attributed to, oldest version first.
    async fn versions(&self, day: KnownDay, candidates: &Bitmap) -> sqlx::Result<Vec<VersionReports>> {
        if candidates.is_empty() {
            return Ok(Vec::new());
        }

        let path = version_path(self.query);
        let newest = self.query.snapshot.sets(day, &[path]).await?;
        let mut versions = Vec::new();
        for (sort_key, row) in rows(&newest, path) {
            let installations = &*union(row.values().copied()) & candidates;
            versions.push(VersionReports {
                sort_key,
                names: row.into_keys().map(str::to_owned).collect(),
                installations,
            });
        }
        self.keep_if_oldest_on(day, &mut versions).await?;

        // Values carry forward between reports, so the previous day holds the version of the previous report.
        if self.attribution == Attribution::Unchanged {
            let Some(day_before) = self.query.days.get(day.day() - 1) else { return Ok(Vec::new()) };
            self.keep_if_oldest_on(day_before, &mut versions).await?;
        }

        versions.retain(|version| !version.installations.is_empty());
        versions.sort_by(|one, other| compare_ignoring_commit(&one.sort_key, &other.sort_key));
        Ok(versions)
    }

    /// Restricts each version to the installations whose oldest node ran it on `day`.
    async fn keep_if_oldest_on(&self, day: KnownDay, versions: &mut [VersionReports]) -> sqlx::Result<()> {
        let mut path = OLDEST;
        let mut sets = self.query.snapshot.sets(day, &[path]).await?;
        // Days rolled up by an early release lack this field.
        if sets.values(path).next().is_none() {
            path = version_path(self.query);
            sets = self.query.snapshot.sets(day, &[path]).await?;
        }

        let mut oldest = rows(&sets, path);
        for version in versions {
            let row = oldest.remove(&version.sort_key).unwrap_or_default();
            version.installations &= &*union(row.into_values());
        }
        Ok(())
    }
}
