//! Adds up one counter's reports for each version, and its pairs with the same installations' earlier reports.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use super::census::{Census, VersionSenders};
use super::control::ControlGroup;
use super::groups::scores::{Scored, ScoresByVersion, Upgraders};
use super::highlight::{Differences, Moves, is_highlighted};
use super::outliers::{Highest, Outliers};
use super::pairing::{PairedDays, RowsByVersion};
use super::pairs::{Pair, PairSums, Report, Sums, WeightLimit};
use super::reports::Reports;
use super::{MIN_INSTALLATIONS, Version};
use crate::catalogue::field::Field;
use crate::dashboard::audience::Share;
use crate::dashboard::query::Query;
use crate::dashboard::query::counters::measure::Measure;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::values::day::WEEK;
use crate::values::version::compare_versions;

/// The running totals of one counter's table.
pub(super) struct Tally<'a> {
    field: &'a Field,
    is_rate: bool,
    /// Whether the counter is a label with the display name of another. Its rise from 0 is then only a rename.
    is_renamed: bool,
    /// The installations whose upgrades are scored, or `None` if the table gets no groups.
    scored: Option<Scored>,
    /// The rows, keyed by their version's sort key.
    rows: BTreeMap<String, VersionTally>,
    /// A gauge's moves between upgrades, over the whole period. They stand in for a row's missing control group.
    moves: Moves,
}

/// One counter's reports on a day.
pub(super) struct TalliedDay<'r> {
    pub(super) reports: &'r Reports,
    pub(super) selected: &'r RowsByVersion,
    /// The days with which the reports can be paired, in order of preference.
    pub(super) earlier: &'r [PairedDays<'r>],
}

/// The running totals of one version.
#[derive(Default)]
struct VersionTally {
    all: Sums,
    /// All reports except those of outliers.
    ordinary: Sums,
    /// The pairs of the installations that upgraded to this version.
    upgraded: PairSums,
    /// The per-pair differences of `upgraded`, for the significance test.
    differences: Differences,
    /// The same pairs for each installation, for the search for a group.
    upgraders: Upgraders,
    /// The control group's pairs.
    stayed: PairSums,
    moves: Moves,
}

impl<'a> Tally<'a> {
    pub(super) fn new(query: &Query<'_>, measure: &Measure, field: &'a Field) -> Self {
        let has_groups = !query.url.is_filtered() && field.can_be_highlighted();
        let scored = has_groups.then(|| Scored::in_fleet_of(query.timeline.installations(query.timeline.last)));

        Self {
            field,
            scored,
            is_rate: measure.denominator(field).is_some(),
            is_renamed: query.catalogue.shares_display_name(field),
            rows: BTreeMap::new(),
            moves: Moves::default(),
        }
    }

    pub(super) fn add_day(&mut self, day: &TalliedDay<'_>) {
        // A control group is summed only if an upgrade is paired with its day.
        let controls: Vec<_> = day.earlier.iter().map(|days| LazyCell::new(|| ControlGroup::new(*days))).collect();

        let versions = day.reports.rows.versions.iter().enumerate();
        for (index, version) in versions.filter(|(index, _)| !day.selected[*index].is_empty()) {
            let row = self.rows.entry(version.sort_key.clone()).or_default();
            let highest = row.add_reports(day, index);

            let earlier_outliers = Outliers::find(day.all_upgrades(index).map(|pair| pair.before));
            let later_outliers = if day.are_victims(&highest, index) { Outliers::default() } else { highest };

            for (earlier, control) in controls.iter().enumerate() {
                let mut upgrades = 0;
                day.upgrades(index, earlier).for_each(|pair| {
                    if !earlier_outliers.contains(&pair.before) && !later_outliers.contains(&pair.after) {
                        upgrades += 1;
                        row.add_upgrade(&pair, day.earlier[earlier].limit, self.scored);
                    }
                });

                if upgrades > 0 {
                    control.add_others(index, upgrades, &mut row.stayed, &mut row.moves);
                }
            }
        }

        if !self.field.is_counter()
            && let Some(control) = controls.first()
        {
            self.moves.add(control.moves());
        }
    }

    /// Returns the finished rows, newest version first. `path` is the version field.
    pub(super) fn versions(&self, census: &Census, path: &str) -> Vec<Version> {
        let versions = census.versions.iter().filter(|(sort_key, _)| census.with_field.contains(*sort_key));
        let mut versions: Vec<_> =
            versions.filter_map(|(sort_key, senders)| self.finish(sort_key, senders, path)).collect();
        versions.sort_by(|one, other| compare_versions(&other.name, &one.name));
        versions
    }

    pub(super) fn into_scores(self) -> ScoresByVersion {
        self.rows.into_iter().map(|(sort_key, row)| (sort_key, row.upgraders.scores())).collect()
    }

    /// Returns `None` if the version has too few installations.
    fn finish(&self, sort_key: &str, senders: &VersionSenders, path: &str) -> Option<Version> {
        let row = self.rows.get(sort_key)?;
        let installations = senders.installations();
        if installations < MIN_INSTALLATIONS {
            return None;
        }

        let upgrade = row.upgraded.averages();
        let control = upgrade.and(row.stayed.averages());
        let stands_out = upgrade.is_some_and(|upgrade| is_highlighted(upgrade, control, &row.differences));
        let moves = if control.is_some() { row.moves } else { self.moves };
        let only_grows = !self.field.is_counter() && moves.only_grows();

        let is_rename = self.is_renamed && upgrade.is_some_and(|upgrade| upgrade.before == 0.0);

        let name = if senders.names.len() == 1 { senders.names.first()?.as_str() } else { sort_key };
        Some(Version {
            filter: RowFilter::versions(path, senders.names.iter().map(String::as_str)).pop()?,
            name: name.to_owned(),
            upgrade,
            control,
            is_highlighted: stands_out && !is_rename && !only_grows && self.field.can_be_highlighted(),
            average: row.ordinary.per_day()?,
            rate: if self.is_rate { row.all.total.rate() } else { row.ordinary.total.rate() },
            rate_without_outliers: row.ordinary.total.rate(),
            days_with_any: Share { count: row.all.reports_with_any, of: senders.reports },
            total: row.all.total.events,
            installations,
            sort_key: sort_key.to_owned(),
        })
    }
}

impl TalliedDay<'_> {
    /// Iterates over the selected reports of a version.
    fn reports_of(&self, version: usize) -> impl Iterator<Item = Report> {
        self.selected[version].iter().map(|row| self.reports.get(*row as usize))
    }

    /// Iterates over the upgrades to a version since one of the earlier days, except for the installations that have a
    /// report on a preferred day.
    fn upgrades(&self, version: usize, earlier: usize) -> impl Iterator<Item = Pair> {
        let days = self.earlier[earlier];
        let preferred = &self.earlier[..earlier];

        let rows = days.pairing.upgraded[version].iter().copied();
        let rows = rows.filter(|row| preferred.iter().all(|days| days.earlier_report(*row).is_none()));
        rows.filter_map(move |row| days.pair(row))
    }

    fn all_upgrades(&self, version: usize) -> impl Iterator<Item = Pair> {
        (0..self.earlier.len()).flat_map(move |earlier| self.upgrades(version, earlier))
    }

    fn are_victims(&self, outliers: &Outliers, version: usize) -> bool {
        let week_ago = self.earlier.iter().filter(|days| days.earlier.rows.day == self.reports.rows.day - WEEK);
        let other_versions = (0..self.selected.len()).filter(|other| *other != version);

        outliers.are_victims(
            week_ago.flat_map(|days| days.earlier.all()),
            other_versions.flat_map(|other| self.reports_of(other)),
        )
    }
}

impl VersionTally {
    /// Adds a day's reports of this version, and returns its outliers.
    fn add_reports(&mut self, day: &TalliedDay<'_>, version: usize) -> Outliers {
        let isolated = &day.reports.isolated_outliers;
        let earlier_days = self.ordinary;

        let mut highest = Highest::default();
        for &row in &day.selected[version] {
            let report = day.reports.get(row as usize);
            self.all.add(&report);
            if !isolated.contains(&report) {
                self.ordinary.add(&report);
                highest.add(report);
            }
        }

        // Most days have no outliers, and need no second pass.
        let highest = highest.outliers();
        if !highest.is_empty() {
            self.ordinary = earlier_days;
            for report in day.reports_of(version).filter(|one| !isolated.contains(one) && !highest.contains(one)) {
                self.ordinary.add(&report);
            }
        }
        highest
    }

    fn add_upgrade(&mut self, pair: &Pair, limit: WeightLimit, scored: Option<Scored>) {
        let scaled = pair.scaled(limit);
        self.upgraded.add(&scaled);
        self.differences.add(&scaled);
        if scored.is_some_and(|scored| scored.includes(pair.after.installation)) {
            self.upgraders.add(pair, &scaled);
        }
    }
}
