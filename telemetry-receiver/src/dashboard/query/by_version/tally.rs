//! Accumulates each day's reports per version, and pairs them with the same installations' earlier reports.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::Peekable;
use std::slice;

use croaring::Bitmap;

use super::attribution::VersionReports;
use super::control::ControlGroup;
use super::highlight::{Differences, Moves, is_highlighted};
use super::outliers::{are_victims, outliers};
use super::pairs::{Pairs, Rate};
use super::reports::Reports;
use super::{MIN_INSTALLATIONS, Version};
use crate::dashboard::audience::Share;
use crate::dashboard::query::segment::Members;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::store::sets::{ACTIVE, ONE_DAY, persistent};
use crate::values::day::{Day, WEEK};
use crate::values::version::{compare_ignoring_commit, without_build_metadata};

/// The running totals of the table.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) overflow_days: BTreeSet<Day>,
    /// The rows, keyed by [`VersionReports::sort_key`].
    rows: BTreeMap<String, VersionTally>,
    /// The versions that have sent the field, and a rate's denominator. Others may not implement them, so showing 0 for
    /// them would mislead.
    with_field: BTreeSet<String>,
    /// What each version has sent so far. Products omit zeros, so the two counters of a rate can come on different days.
    sent: BTreeMap<String, Sent>,
    /// The share of active installations' reports that could be attributed to a version.
    attributed: Share,
    /// How many of the same reports follow another within a week, and so cover a known number of days.
    with_predecessor: u64,
    /// A gauge's moves between upgrades, over the whole period. They stand in for a row's missing control group.
    moves: Moves,
}

#[derive(Default)]
struct Sent {
    field: bool,
    denominator: bool,
}

/// The running totals of one version.
#[derive(Default)]
struct VersionTally {
    names: BTreeSet<String>,
    persistent: Bitmap,
    /// The daily maximum of installations without a persistent identifier. A sum would count them repeatedly.
    unidentified: u64,
    days_with_any: Share,
    /// All reports except those of outliers.
    ordinary: Rate,
    /// The pairs of the installations that upgraded to this version.
    upgraded: Pairs,
    /// The per-pair differences of `upgraded`, for the significance test.
    differences: Differences,
    /// The control group's pairs.
    stayed: Pairs,
    moves: Moves,
}

/// An earlier day in which to look for pairs. Versions must be looked up from oldest to newest.
struct EarlierDay<'r> {
    reports: &'r Reports<'r>,
    /// The installations whose version is older than the one last looked up.
    with_older_version: Bitmap,
    remaining_versions: Peekable<slice::Iter<'r, VersionReports>>,
    /// `None` until an upgrade is paired with this day.
    control: Option<ControlGroup<'r>>,
}

impl Tally {
    /// Records which versions sent the field on a day. The day need not be in the period.
    pub(super) fn record_versions_with_field(&mut self, reports: &Reports<'_>) {
        for version in &reports.versions {
            let installations = &version.installations;
            let sent = self.sent.entry(version.sort_key.clone()).or_default();
            sent.field |= reports.values.is_sent_by(installations);
            sent.denominator |= reports.denominator.as_ref().is_none_or(|values| values.is_sent_by(installations));

            if sent.field && sent.denominator {
                self.with_field.insert(version.sort_key.clone());
            }
        }
    }

    /// Adds the `selected` installations' reports. `earlier` lists the days to pair them with, in order of preference.
    pub(super) fn add_day<'r>(
        &mut self,
        reports: &'r Reports<'r>,
        earlier: impl Iterator<Item = &'r Reports<'r>>,
        selected: &Members,
    ) {
        let active = selected.sets.installations(ACTIVE);
        self.attributed.count += reports.attributed.and_cardinality(&active);
        self.attributed.of += reports.senders.and_cardinality(&active);
        self.with_predecessor += reports.with_predecessor(&active);
        if reports.overflows.intersect(&selected.installations) {
            self.overflow_days.insert(reports.day);
        }

        let mut earlier: Vec<_> = earlier.map(EarlierDay::new).collect();
        let week_ago = earlier.iter().map(|day| day.reports).find(|earlier| earlier.day == reports.day - WEEK);
        let attributed = &reports.attributed & &selected.installations;

        for version in &reports.versions {
            let senders = &version.installations & &selected.installations;
            if senders.is_empty() {
                continue;
            }
            let installations = &senders - &reports.isolated_outliers;
            let current = reports.subset(&installations);
            let highest = outliers(&[current]);

            let other_versions = &attributed - &version.installations;
            let mut baselines = vec![reports.subset(&other_versions)];
            baselines.extend(week_ago.map(|reports| reports.subset(&reports.attributed)));

            let mut to_pair = installations.clone();
            if !are_victims(&highest, current, &baselines) {
                to_pair -= &highest;
            }
            let upgraders = self.upgraders(version, &installations, &mut earlier);

            let row = self.rows.entry(version.sort_key.clone()).or_default();
            row.names.extend(version.names.iter().cloned());
            row.count_senders(reports, &senders);
            row.ordinary.add(Rate::new(reports, &(&installations - &highest)));

            for (day, upgraders) in earlier.iter_mut().zip(upgraders) {
                let upgraded = upgraders & &to_pair;
                if upgraded.is_empty() {
                    continue;
                }
                row.upgraded.add(&Pairs::new(day.reports, reports, &upgraded));
                row.differences.add(day.reports, reports, &upgraded);

                let find = || ControlGroup::new(day.reports, reports, &selected.installations, &self.with_field);
                let control = day.control.get_or_insert_with(find);
                row.stayed.add(&control.pairs_for(version, upgraded.cardinality()));
                row.moves.add(control.moves(&version.installations));
            }
        }

        if !reports.values.field.is_counter()
            && let Some(day) = earlier.first_mut()
        {
            let find = || ControlGroup::new(day.reports, reports, &selected.installations, &self.with_field);
            self.moves.add(day.control.get_or_insert_with(find).moves(&Bitmap::new()));
        }
    }

    /// Returns whether at least half of the reports could be attributed to a version.
    pub(super) fn are_most_reports_attributed(&self) -> bool {
        2 * self.attributed.count >= self.attributed.of
    }

    /// Returns whether at least half of the reports cover a known number of days.
    pub(super) fn are_days_known(&self) -> bool {
        2 * self.with_predecessor >= self.attributed.of
    }

    /// Returns the finished rows. `path` is the version field.
    pub(super) fn versions(&self, path: &str) -> Vec<Version> {
        let rows = self.rows.iter().filter(|(sort_key, _)| self.with_field.contains(*sort_key));
        rows.filter_map(|(sort_key, row)| row.finish(sort_key, path, self.moves)).collect()
    }

    /// Returns, for each earlier day, the `installations` that have since upgraded to this version. Installations whose
    /// earlier report is an outlier are excluded.
    fn upgraders(
        &self,
        version: &VersionReports,
        installations: &Bitmap,
        earlier: &mut [EarlierDay<'_>],
    ) -> Vec<Bitmap> {
        let mut upgraders = Vec::new();
        let mut unpaired = installations.clone();
        for day in earlier.iter_mut() {
            day.advance_to(version, &self.with_field);
            let comparable = (&unpaired & &day.reports.attributed) - &day.reports.isolated_outliers;
            upgraders.push(&comparable & &day.with_older_version);
            unpaired -= comparable;
        }

        let before = earlier.iter().zip(&upgraders).map(|(day, installations)| day.reports.subset(installations));
        let earlier_outliers = outliers(&before.collect::<Vec<_>>());
        upgraders.into_iter().map(|upgraders| upgraders - &earlier_outliers).collect()
    }
}

impl VersionTally {
    /// Counts the version's senders of one day, including outliers.
    fn count_senders(&mut self, reports: &Reports<'_>, senders: &Bitmap) {
        self.persistent |= persistent(senders);
        self.unidentified = self.unidentified.max(senders.range_cardinality(ONE_DAY..));

        self.days_with_any.count += senders.and_cardinality(&reports.values.with_any);
        self.days_with_any.of += senders.cardinality();
    }

    /// Returns `None` if the version has too few installations.
    fn finish(&self, sort_key: &str, path: &str, moves_of_period: Moves) -> Option<Version> {
        let installations = self.persistent.cardinality() + self.unidentified;
        if installations < MIN_INSTALLATIONS {
            return None;
        }

        let name = if self.names.len() == 1 { self.names.first()?.as_str() } else { sort_key };
        let upgrade = self.upgraded.averages();
        let control = upgrade.and(self.stayed.averages());
        let stands_out = upgrade.is_some_and(|upgrade| is_highlighted(upgrade, control, &self.differences));
        let moves = if control.is_some() { self.moves } else { moves_of_period };

        Some(Version {
            filter: RowFilter::versions(path, self.names.iter().map(String::as_str)).pop()?,
            name: name.to_owned(),
            upgrade,
            control,
            is_highlighted: stands_out && !moves.only_grows(),
            average: self.ordinary.per_day()?,
            rate: self.ordinary.quotient(),
            days_with_any: self.days_with_any,
            installations,
        })
    }
}

impl<'r> EarlierDay<'r> {
    fn new(reports: &'r Reports<'r>) -> Self {
        Self {
            reports,
            with_older_version: Bitmap::new(),
            remaining_versions: reports.versions.iter().peekable(),
            control: None,
        }
    }

    /// Adds the installations of all versions that are older than this one, and have sent the field.
    fn advance_to(&mut self, version: &VersionReports, with_field: &BTreeSet<String>) {
        while let Some(older) =
            self.remaining_versions.next_if(|other| compare_ignoring_commit(&other.sort_key, &version.sort_key).is_lt())
        {
            // A bare commit hash or a non-numeric name can't be ordered against a version.
            let are_ordered =
                [older, version].iter().all(|version| without_build_metadata(&version.sort_key).is_some());
            if are_ordered && with_field.contains(&older.sort_key) {
                self.with_older_version |= &older.installations;
            }
        }
    }
}
