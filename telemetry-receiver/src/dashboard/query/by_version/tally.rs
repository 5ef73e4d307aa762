//! Adds up one counter's reports for each version, and its pairs with the same installations' earlier reports.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use super::census::Listed;
use super::control::ControlGroup;
use super::groups::scores::{Scored, ScoresByVersion, Upgraders};
use super::highlight::Moves;
use super::outliers::{Highest, Outliers};
use super::pairing::{PairedDays, RowsByVersion};
use super::pairs::{Pair, PairSums, Report, Sums};
use super::reports::Reports;
use super::turning_points::{self, Effect, Evidence, Rises};
use super::upgrades::{Upgrades, UpgradesByOrigin};
use super::{Fix, Version};
use crate::catalogue::field::Field;
use crate::dashboard::audience::Share;
use crate::dashboard::query::Query;
use crate::dashboard::query::counters::measure::Measure;
use crate::values::day::WEEK;
use crate::values::version::compare_versions;

/// The running totals of one counter's table.
pub(super) struct Tally<'a> {
    field: &'a Field,
    is_rate: bool,
    highlighted_rises: Rises,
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
    /// The pairs of the installations that upgraded to this version, by the sort key of the version that they left.
    upgraded: BTreeMap<String, Upgrades>,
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

        let highlighted_rises = if !field.can_be_highlighted() {
            Rises::None
        } else if query.catalogue.shares_display_name(field) {
            Rises::ExceptFromZero
        } else if field.is_counter() {
            Rises::All
        } else {
            Rises::ExceptAfterReset
        };

        Self {
            field,
            scored,
            is_rate: measure.denominator(field).is_some(),
            highlighted_rises,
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
                let is_ordinary = |(_, pair): &(usize, Pair)| {
                    !earlier_outliers.contains(&pair.before) && !later_outliers.contains(&pair.after)
                };
                let upgrades = day.upgrades(index, earlier).filter(is_ordinary);

                let upgrades = row.add_upgrades(upgrades, day.earlier[earlier], self.scored);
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

    /// Returns the finished rows of the `listed` versions, newest first.
    pub(super) fn versions(&self, listed: &[Listed<'_>]) -> Vec<Version> {
        let rows: Vec<_> =
            listed.iter().filter_map(|version| Some((version, self.rows.get(version.sort_key)?))).collect();
        let evidence: Vec<_> = rows.iter().map(|(version, row)| self.evidence(version, row)).collect();

        let mut versions = Vec::new();
        for ((version, row), effect) in rows.iter().zip(turning_points::effects(&evidence)) {
            let fix = effect.fixed_in.map(|index| rows[index].0);
            versions.extend(self.finish(version, row, &effect, fix));
        }
        versions.sort_by(|one, other| compare_versions(&other.name, &one.name));
        versions
    }

    pub(super) fn into_scores(self) -> ScoresByVersion {
        self.rows.into_iter().map(|(sort_key, row)| (sort_key, row.upgraders.scores())).collect()
    }

    fn evidence<'r>(&self, version: &Listed<'r>, row: &'r VersionTally) -> Evidence<'r> {
        let control = row.stayed.averages();
        let moves = if control.is_some() { row.moves } else { self.moves };
        let only_grows = !self.field.is_counter() && moves.only_grows();

        Evidence {
            sort_key: version.sort_key,
            first_report: version.first_report,
            upgrades: UpgradesByOrigin::new(&row.upgraded),
            control,
            highlighted_rises: if only_grows { Rises::None } else { self.highlighted_rises },
        }
    }

    /// Returns `None` if the version has only outliers.
    fn finish(
        &self,
        version: &Listed<'_>,
        row: &VersionTally,
        effect: &Effect,
        fix: Option<&Listed<'_>>,
    ) -> Option<Version> {
        Some(Version {
            filter: version.filter.clone(),
            name: version.name.to_owned(),
            upgrade: effect.upgrade,
            control: effect.upgrade.and(row.stayed.averages()),
            is_highlighted: effect.is_highlighted,
            fix: fix.map(|fix| Fix { filter: fix.filter.clone(), sort_key: fix.sort_key.to_owned() }),
            average: row.ordinary.per_day()?,
            rate: if self.is_rate { row.all.total.rate() } else { row.ordinary.total.rate() },
            rate_without_outliers: row.ordinary.total.rate(),
            days_with_any: Share { count: row.all.reports_with_any, of: version.reports },
            total: row.all.total.events,
            installations: version.installations,
            sort_key: version.sort_key.to_owned(),
            first_report: version.first_report,
        })
    }
}

impl TalliedDay<'_> {
    /// Iterates over the selected reports of a version.
    fn reports_of(&self, version: usize) -> impl Iterator<Item = Report> {
        self.selected[version].iter().map(|row| self.reports.get(*row as usize))
    }

    /// Iterates over the upgrades to a version since one of the earlier days, except for the installations that have a
    /// report on a preferred day. Each has the index of the version that was left.
    fn upgrades(&self, version: usize, earlier: usize) -> impl Iterator<Item = (usize, Pair)> {
        let days = self.earlier[earlier];
        let preferred = &self.earlier[..earlier];

        let rows = days.pairing.upgraded[version].iter().copied();
        let rows = rows.filter(|row| preferred.iter().all(|days| days.earlier_report(*row).is_none()));
        rows.filter_map(move |row| days.earlier_version(row).zip(days.pair(row)))
    }

    fn all_upgrades(&self, version: usize) -> impl Iterator<Item = Pair> {
        (0..self.earlier.len()).flat_map(move |earlier| self.upgrades(version, earlier)).map(|(_, pair)| pair)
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

    /// Adds pairs of these two days, each with the index of its earlier version, and returns their number.
    fn add_upgrades(
        &mut self,
        pairs: impl Iterator<Item = (usize, Pair)>,
        days: PairedDays<'_>,
        scored: Option<Scored>,
    ) -> u64 {
        let mut count = 0;
        let mut by_origin = BTreeMap::<_, Upgrades>::new();
        for (origin, pair) in pairs {
            let scaled = pair.scaled(days.limit);
            count += 1;
            by_origin.entry(origin).or_default().add(&scaled);
            if scored.is_some_and(|scored| scored.includes(pair.after.installation)) {
                self.upgraders.add(&pair, &scaled);
            }
        }

        for (origin, upgrades) in by_origin {
            let sort_key = days.earlier.rows.versions[origin].sort_key.clone();
            self.upgraded.entry(sort_key).or_default().merge(&upgrades);
        }
        count
    }
}
