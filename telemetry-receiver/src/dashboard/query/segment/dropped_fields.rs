//! Finds the versions that have dropped a field which is sent only while it is on.
//!
//! Such a field disappears both when a user turns the feature off, and when a release stops sending it. A version has
//! *dropped* the field if it runs on several installations that lost the field in an upgrade, and nobody has sent the field
//! from it during the period. Those that had stopped before they upgraded remain stopped.

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use crate::catalogue::field::{Field, Kind};
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::KnownDay;
use crate::store::sets::{ACTIVE, ALL, OLDEST, Sets, union};
use crate::values::day::WEEK;
use crate::values::fields::each_value;

/// How many former senders show that a version has dropped a field. Fewer may have turned it off, as on a nightly build.
const MIN_FORMER_SENDERS: u64 = 3;

/// The fleet size from which one day of each week is enough to find a sender. Reading every day would be slow.
const LARGE_FLEET: u64 = 50_000;

/// Returns the installations that are known to have sent a field. Its default is also stored for those that omit it.
pub(super) fn senders_of(field: &Field, sets: &Sets) -> Bitmap {
    let mut defaults = BTreeSet::new();
    if let Some(default) = &field.default {
        each_value(default, |value, _| {
            defaults.insert(value);
        });
    }

    let sent = sets.values(&field.path).filter(|(value, _)| !defaults.contains(*value));
    union(sent.map(|(_, senders)| senders)).into_owned()
}

impl Query<'_> {
    /// Loads those of a field's former senders whose version has dropped it. `sets` are the last day's.
    pub(super) async fn on_versions_without(
        &self,
        field: &Field,
        former_senders: &Bitmap,
        sets: &Sets,
        last: KnownDay,
    ) -> sqlx::Result<Bitmap> {
        let release = self.catalogue.release();
        let versions = self.stored_sets(last, &[release]).await?;
        let senders = senders_of(field, sets) & &*sets.installations(ACTIVE);

        let mut by_version = BTreeMap::new();
        for (version, on_version) in versions.values(release) {
            let without_field = on_version & former_senders;
            if without_field.cardinality() < MIN_FORMER_SENDERS {
                continue;
            }

            // The search ignores a counter on the day of an upgrade, but in its first week, a version may have no other.
            if field.is_counter()
                && on_version.intersect(&senders)
                && let Some(week_ago) = self.days.get(last.day() - WEEK)
            {
                let on_version_before = self.stored_set(week_ago, release, version).await?;
                if on_version_before.and_cardinality(&without_field) < MIN_FORMER_SENDERS {
                    continue;
                }
            }
            by_version.insert(version, without_field);
        }

        // Most versions still have a sender on the last day, so the search usually ends there.
        for day in self.days_to_search().await? {
            if by_version.is_empty() {
                break;
            }
            for version in self.versions_with(field, day, by_version.keys().copied().collect()).await? {
                by_version.remove(version);
            }
        }

        let stopped = self.stopped_without_upgrade(field, union(by_version.values()).into_owned()).await?;
        for without_field in by_version.values_mut() {
            *without_field -= &stopped;
        }
        by_version.retain(|_, without_field| without_field.cardinality() >= MIN_FORMER_SENDERS);
        Ok(union(by_version.values()).into_owned())
    }

    /// Loads those of a field's former senders that stayed on their version when they stopped sending it.
    async fn stopped_without_upgrade(&self, field: &Field, mut former_senders: Bitmap) -> sqlx::Result<Bitmap> {
        let mut stopped = Bitmap::new();
        if former_senders.is_empty() {
            return Ok(stopped);
        }

        // An accumulated value may come from the version of the day before its report. It then rolls forward for up to a
        // week, which is also how long a counter must be quiet to be stopped.
        let (days_before, days_after) = if field.accumulates { (1, WEEK + 1) } else { (0, 1) };

        let days = self.days_to_search().await?;
        for &day in &days {
            let mut last_senders = senders_of(field, &self.stored_sets(day, &[&field.path]).await?) & &former_senders;
            if field.accumulates {
                last_senders &= self.stored_set(day, ALL, "").await?;
            }

            let before = self.days.get(day.day() - days_before);
            let after = days.iter().rfind(|later| later.day() >= day.day() + days_after);
            if let (Some(before), Some(&after)) = (before, after) {
                stopped |= self.with_same_versions(last_senders.clone(), before, after).await?;
            }

            former_senders -= last_senders;
            if former_senders.is_empty() {
                break;
            }
        }
        Ok(stopped)
    }

    /// Loads the candidates whose newest and oldest versions are the same on two days.
    async fn with_same_versions(&self, mut candidates: Bitmap, one: KnownDay, other: KnownDay) -> sqlx::Result<Bitmap> {
        for path in [self.catalogue.release(), self.oldest_version_field()] {
            if candidates.is_empty() {
                break;
            }

            let before = self.stored_sets(one, &[path]).await?;
            let after = self.stored_sets(other, &[path]).await?;
            let mut unchanged = Bitmap::new();
            for (version, on_version) in before.values(path) {
                if let Some(still_on_version) = after.get(path, version) {
                    unchanged |= on_version & &candidates & still_on_version;
                }
            }
            candidates = unchanged;
        }
        Ok(candidates)
    }

    /// Loads those of these versions from which an installation has sent a field on a day.
    async fn versions_with<'v>(
        &self,
        field: &Field,
        day: KnownDay,
        versions: Vec<&'v str>,
    ) -> sqlx::Result<Vec<&'v str>> {
        let release = self.catalogue.release();
        let oldest = self.oldest_version_field();

        let mut by_version = Vec::new();
        for version in versions {
            by_version.push((version, self.stored_set(day, release, version).await?));
        }
        // A version that has dropped a field is usually new, so most days need no further reading.
        by_version.retain(|(_, on_version)| !on_version.is_empty());
        if by_version.is_empty() {
            return Ok(Vec::new());
        }

        let mut senders = senders_of(field, &self.stored_sets(day, &[&field.path]).await?);

        // On the day of an upgrade, an accumulated value may come from the former version. It then rolls forward.
        let day_before = if field.accumulates { self.days.get(day.day() - 1) } else { None };
        let mut active_before = Bitmap::new();
        if let Some(day_before) = day_before {
            senders &= self.stored_set(day, ALL, "").await?;
            active_before = self.stored_set(day_before, ACTIVE, "").await?;
        }

        let mut with_field = Vec::new();
        for (version, on_version) in by_version {
            let mut senders = on_version & &senders;

            // In a partly upgraded cluster, the field may come from an older node.
            if !senders.is_empty() {
                senders &= self.stored_set(day, oldest, version).await?;
            }
            if let Some(day_before) = day_before
                && !senders.is_empty()
            {
                senders -= (&senders & &active_before) - self.stored_set(day_before, oldest, version).await?;
            }

            if !senders.is_empty() {
                with_field.push(version);
            }
        }
        Ok(with_field)
    }

    /// Returns the field with each installation's oldest version. Labels have no order, so they have only the release.
    fn oldest_version_field(&self) -> &str {
        let release = self.catalogue.release();
        let is_ordered = self.catalogue.field(release).is_some_and(|field| field.kind == Kind::Version);
        if is_ordered { OLDEST } else { release }
    }

    /// Returns the days on which to look for a value's senders, newest first. A [large fleet](LARGE_FLEET) is sampled.
    pub(super) async fn days_to_search(&self) -> sqlx::Result<Vec<KnownDay>> {
        let days = self.history_days();
        let Some(&last) = days.last() else { return Ok(days) };

        let fleet_size = self.stored_set(last, ACTIVE, "").await?.cardinality();
        let step = if fleet_size < LARGE_FLEET { 1 } else { WEEK as usize };
        Ok(days.into_iter().rev().step_by(step).collect())
    }

    /// Loads the installations that have one value on a day, without reading the field's other sets.
    pub(super) async fn stored_set(&self, day: KnownDay, field: &str, value: &str) -> sqlx::Result<Bitmap> {
        self.snapshot.lock().await.set_of_value(day.day(), field, value).await
    }
}
