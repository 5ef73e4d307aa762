//! Finds the versions that have never sent a counter, which a rate may have to leave out.
//!
//! Products omit a counter that is 0, so a single report doesn't show whether its sender has the counter at all. If
//! 2.0 adds `failed` and 1.0 counted as 0 failures, the upgrades to 2.0 would look like a rising rate. But if 2.1 never
//! sends `failed`, it has probably fixed the failures, unless the product sends zeros. Then 2.1 has renamed the counter.

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use crate::catalogue::field::Field;
use crate::catalogue::rates::MissingCounter;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::KnownDay;
use crate::dashboard::query::versions::{rows, sort_key, version_path};
use crate::store::sets::{ALL, OLDEST, REPORTS, Sets, persistent, union};
use crate::values::day::WEEK;
use crate::values::fields::ANY;
use crate::values::version::{compare_ignoring_commit, without_build_metadata};

/// Stands for the reports without a version, which are treated like one more version.
pub(crate) const NO_VERSION: &str = "";

/// The versions that a rate leaves out, by their sort keys.
#[derive(Default)]
pub(crate) struct LeftOutVersions {
    /// Those that have sent the denominator, but never the counter.
    pub(crate) without_counter: BTreeSet<String>,
    pub(crate) without_denominator: BTreeSet<String>,
}

/// The versions of the period, and the counters that each has sent. A filter doesn't affect them.
#[derive(Default)]
pub(super) struct Rollouts {
    versions: BTreeSet<String>,
    /// The versions that have sent a counter, keyed by its path.
    senders: BTreeMap<String, BTreeSet<String>>,
    /// The paths of the counters that any report had with the value 0.
    with_zeros: BTreeSet<String>,
}

impl Rollouts {
    /// Reads both counters of each rate among these fields in one pass. Each is loaded only on the days with a version
    /// that hasn't sent it yet.
    pub(super) async fn read(query: &Query<'_>, fields: &[&Field]) -> sqlx::Result<Self> {
        let mut rollouts = Self::default();
        for field in fields {
            if let Some(denominator) = query.catalogue.denominator(field) {
                let paths = [field, denominator].map(Field::reported_path);
                rollouts.senders.extend(paths.map(|path| (path.to_owned(), BTreeSet::new())));
            }
        }
        if rollouts.senders.is_empty() || !query.audience.sees_totals() {
            return Ok(rollouts);
        }

        let days = searched_days(query);
        let Some(first) = days.first() else { return Ok(rollouts) };
        let mut versions =
            query.snapshot.values_by_day(first.day()..=query.timeline.last, &[version_path(query), OLDEST]).await?;

        for field in fields.iter().filter(|field| query.catalogue.denominator(field).is_some()) {
            let path = field.reported_path();
            let counter = query.catalogue.label_sum(path).map_or(path, |sum| &sum.path);
            if query.snapshot.days_with_value(counter, "0").await?.last() >= Some(&first.day()) {
                rollouts.with_zeros.insert(path.to_owned());
            }
        }

        // Most versions have sent every counter on the first day that is searched, so most days need no sets.
        for day in days.into_iter().rev() {
            let mut of_day = versions.remove(&day.day()).unwrap_or_default();
            if of_day.is_empty() || query.timeline.totals_of(day.day()).iter().any(|count| count.release == NO_VERSION)
            {
                of_day.insert(NO_VERSION.to_owned());
            }

            let undecided: BTreeSet<_> = of_day
                .iter()
                .map(|version| sort_key(version))
                .filter(|version| rollouts.is_undecided(version))
                .collect();
            if !undecided.is_empty() {
                rollouts.add_day(query, day, &undecided).await?;
            }
        }
        Ok(rollouts)
    }

    /// Returns the versions that a rate leaves out. `missing` is the rule of its entry.
    pub(super) fn left_out(&self, counter: &Field, denominator: &Field, missing: MissingCounter) -> LeftOutVersions {
        let senders_of = |field: &Field| self.senders.get(field.reported_path()).unwrap_or(&self.versions);
        let senders = senders_of(counter);
        let without_denominator = &self.versions - senders_of(denominator);

        let is_ordered = |version: &&String| without_build_metadata(version).is_some();
        let oldest_sender = senders.iter().filter(is_ordered).min_by(|one, other| compare_ignoring_commit(one, other));
        let is_newer = |version: &String| {
            is_ordered(&version) && oldest_sender.is_none_or(|sender| compare_ignoring_commit(version, sender).is_gt())
        };

        let mut without_counter = &(&self.versions - senders) - &without_denominator;
        match missing {
            MissingCounter::Zero => without_counter.clear(),
            MissingCounter::ZeroIfImplemented if !self.with_zeros.contains(counter.reported_path()) => {
                without_counter.retain(|version| !senders.is_empty() && !is_newer(version));
            }
            MissingCounter::ZeroIfImplemented | MissingCounter::Unknown => {}
        }
        LeftOutVersions { without_counter, without_denominator }
    }

    /// Returns whether a version has yet to be seen with any of the counters.
    fn is_undecided(&self, version: &str) -> bool {
        self.senders.values().any(|senders| !senders.contains(version))
    }

    /// Records which of the `undecided` versions reported on a day, and which counters they sent.
    async fn add_day(&mut self, query: &Query<'_>, day: KnownDay, undecided: &BTreeSet<String>) -> sqlx::Result<()> {
        let path = version_path(query);
        let sets = query.snapshot.sets(day, &[ALL, path, OLDEST]).await?;
        let reported = sets.installations(ALL);

        let is_undecided = |version: &str| undecided.contains(version);
        let [newest, oldest] = [path, OLDEST].map(|path| by_version(&sets, path, &reported, is_undecided));
        self.versions.extend(newest.keys().chain(oldest.keys()).cloned());
        if newest.is_empty() {
            return Ok(());
        }

        let mixed = with_several_versions(query, day, &sets, &union(newest.values())).await?;
        for (counter, senders) in &mut self.senders {
            let without: Vec<_> = newest.iter().filter(|(version, _)| !senders.contains(*version)).collect();
            if without.is_empty() {
                continue;
            }

            let values = query.snapshot.sets(day, &[counter]).await?;
            for (version, installations) in without {
                let certain = installations - &mixed;
                if values.values(counter).any(|(_, with_value)| with_value.intersect(&certain)) {
                    senders.insert(version.clone());
                }
            }
        }
        Ok(())
    }
}

impl LeftOutVersions {
    pub(crate) fn all(&self) -> BTreeSet<&str> {
        self.without_counter.iter().chain(&self.without_denominator).map(String::as_str).collect()
    }
}

/// Returns those of a day's `senders` whose newest or oldest node runs one of these versions.
pub(super) async fn running(
    query: &Query<'_>,
    day: KnownDay,
    senders: &Bitmap,
    versions: &BTreeSet<&str>,
) -> sqlx::Result<Bitmap> {
    let mut running = Bitmap::new();
    if versions.is_empty() {
        return Ok(running);
    }

    let path = version_path(query);
    let sets = query.snapshot.sets(day, &[path, OLDEST]).await?;
    for path in [path, OLDEST] {
        running |= &*union(by_version(&sets, path, senders, |version| versions.contains(version)).values());
    }
    Ok(running)
}

/// Returns the days that a page's rates can cover: the period and the week before it. For a fleet whose charts are
/// weekly, that is only the last week and one day of each other week.
fn searched_days(query: &Query<'_>) -> Vec<KnownDay> {
    let last = query.timeline.last;
    let mut days = query.days.among(query.url.period.first_day(last) - WEEK..=last);
    if query.is_large_fleet() {
        days.retain(|day| last - day.day() < WEEK || (last - day.day()) % WEEK == 0);
    }
    days
}

/// Returns those of a day's `senders` whose reports may come from several versions. The day of a rollback can have the
/// newer version's counter, and the older version's number. `versions` has the sets of both version fields.
async fn with_several_versions(
    query: &Query<'_>,
    day: KnownDay,
    versions: &Sets,
    senders: &Bitmap,
) -> sqlx::Result<Bitmap> {
    let reports = query.snapshot.sets(day, &[REPORTS]).await?;
    let several = reports.values(REPORTS).filter(|(count, _)| *count != "1").map(|(_, installations)| installations);
    let several = &*union(several) & senders;
    if several.is_empty() {
        return Ok(several);
    }

    let path = version_path(query);
    let [newest, oldest] = [path, OLDEST].map(|path| by_version(versions, path, &several, |_| true));

    // Values carry forward between reports, so the previous day holds the version of the previous report.
    let mut previous = BTreeMap::new();
    if let Some(day_before) = query.days.get(day.day() - 1) {
        previous = by_version(&query.snapshot.sets(day_before, &[path]).await?, path, &persistent(&several), |_| true);
    }

    let mut mixed = Bitmap::new();
    for (version, installations) in oldest.iter().chain(&previous).filter(|(version, _)| *version != NO_VERSION) {
        mixed |= newest.get(version).map_or_else(|| installations.clone(), |same| installations - same);
    }
    Ok(mixed)
}

/// Groups these installations by a version field. Only the wanted versions that any of them runs are included.
fn by_version(
    sets: &Sets,
    path: &str,
    installations: &Bitmap,
    is_wanted: impl Fn(&str) -> bool,
) -> BTreeMap<String, Bitmap> {
    let mut groups = BTreeMap::new();
    for (version, row) in rows(sets, path).into_iter().filter(|(version, _)| is_wanted(version)) {
        groups.insert(version, &*union(row.into_values()) & installations);
    }

    // If the releases are labels, no installation has an oldest node.
    if path != OLDEST && is_wanted(NO_VERSION) {
        let with_version = union(sets.values(path).filter(|(version, _)| *version != ANY).map(|(_, set)| set));
        groups.insert(NO_VERSION.to_owned(), installations - &*with_version);
    }
    groups.retain(|_, installations| !installations.is_empty());
    groups
}
