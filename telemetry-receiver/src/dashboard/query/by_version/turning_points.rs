//! Compares each version with the state that it inherited, and finds the version that fixed a highlight.
//!
//! Operators skip releases. Those who go from 1.0 straight to 2.1 bring along what 2.0 did, so 2.1 would be blamed for it.
//! A version whose figure clearly rose or fell is therefore a *turning point*, and later versions use only the upgrades
//! from the newest turning point or later:
//!
//! | version | crashes a day | uses the upgrades from | after upgrading | is a turning point |
//! |---|---|---|---|---|
//! | 2.0 | 4, up from 1 | all versions | +300%, fixed in 2.2 | yes |
//! | 2.1 | 4 | 2.0 | 0% | no |
//! | 2.2 | 1 | 2.0 and 2.1 | −75% | yes |
//!
//! If those upgrades are too few for a figure, the turning point before is tried, and at last all upgrades.
//!
//! To tell a fix, each version also has a *level*: the field's value as a multiple of that before all turning points. It
//! is 4, 4 and 1 above. A turning point multiplies the level of the versions that its upgraders left. The product of all
//! factors would count a change twice if a release and its candidate or its backport both have it.

use super::Averages;
use super::highlight::{is_clear_change, is_highlighted, is_undone, is_unharmed};
use super::upgrades::UpgradesByOrigin;
use crate::dashboard::query::counters::rates::Quotient;
use crate::values::day::Day;
use crate::values::version::{compare_ignoring_commit, is_prerelease};

/// Stands for the factor of a rise from 0, and its inverse for that of a fall to 0, so that levels stay comparable.
const MAX_FACTOR: f64 = 1e6;

/// What is known about the upgrades to one version.
pub(super) struct Evidence<'a> {
    pub(super) sort_key: &'a str,
    pub(super) first_report: Day,
    pub(super) upgrades: UpgradesByOrigin<'a>,
    pub(super) control: Option<Averages>,
    pub(super) highlighted_rises: Rises,
}

/// The rises that a field's highlights can have.
#[derive(Clone, Copy)]
pub(super) enum Rises {
    All,
    /// A label that was renamed rises from 0 without any change in usage.
    ExceptFromZero,
    /// An upgrade resets a gauge such as the uptime. A hotfix is then compared with freshly restarted installations, and
    /// seems to raise it. But it stays below its old level, and falls for the upgraders as a whole.
    ExceptAfterReset,
    None,
}

/// What a version did to a field.
pub(super) struct Effect {
    pub(super) upgrade: Option<Averages>,
    pub(super) is_highlighted: bool,
    /// The index of the version that fixed the highlight.
    pub(super) fixed_in: Option<usize>,
}

/// A highlight that no version has fixed so far.
struct OpenHighlight<'e> {
    index: usize,
    version: &'e Evidence<'e>,
    /// The oldest version that it was compared with, or `None` for all.
    since: Option<&'e str>,
    rise: f64,
    level: f64,
}

/// Returns the effect of each of these versions, which must be ordered from the oldest to the newest.
pub(super) fn effects(versions: &[Evidence<'_>]) -> Vec<Effect> {
    let mut effects = Vec::<Effect>::new();
    let mut levels = Vec::new();
    let mut turning_points = Vec::new();
    let mut open = Vec::<OpenHighlight<'_>>::new();

    for (index, version) in versions.iter().enumerate() {
        let since = version.oldest_comparable(&turning_points);
        let upgrades = version.upgrades.between(since, None);
        let upgrade = upgrades.sums.averages();

        let factor = upgrade.and_then(Averages::factor).unwrap_or(1.0);
        let inherited_level = version.level_of_origins(since, &levels);
        let level = inherited_level * factor.clamp(1.0 / MAX_FACTOR, MAX_FACTOR);

        let is_highlighted = upgrade.is_some_and(|upgrade| {
            is_highlighted(upgrade, version.control, &upgrades.differences) && version.may_highlight(upgrade, level)
        });
        effects.push(Effect { upgrade, is_highlighted, fixed_in: None });

        let is_turning_point = is_highlighted || is_clear_change(factor, version.control, &upgrades.differences);
        let level_after_fall = (is_turning_point && factor < 1.0).then_some(level);
        for fixed in open.extract_if(.., |highlight| highlight.is_fixed_by(version, level_after_fall)) {
            effects[fixed.index].fixed_in = Some(index);
        }

        levels.push((version.sort_key, if is_turning_point { level } else { inherited_level }));
        if is_turning_point {
            turning_points.push(version);
        }
        if is_highlighted {
            open.push(OpenHighlight { index, version, since, rise: factor, level });
        }
    }
    effects
}

impl<'a> Evidence<'a> {
    /// Returns the newest of the earlier `turning_points` since which enough installations have upgraded to this version.
    fn oldest_comparable(&self, turning_points: &[&Self]) -> Option<&'a str> {
        // Few run a prerelease, and a hotfix on an old branch can be younger than this version. It inherited neither.
        let is_inherited = |point: &&&Self| !is_prerelease(point.sort_key) && point.first_report <= self.first_report;

        let mut inherited = turning_points.iter().rev().filter(is_inherited).map(|point| point.sort_key);
        inherited.find(|since| self.upgrades.between(Some(since), None).sums.averages().is_some())
    }

    /// Returns the level from which the upgrades `since` a version started. `levels` has those of all older versions.
    fn level_of_origins(&self, since: Option<&str>, levels: &[(&str, f64)]) -> f64 {
        // A version without a row has the level of the one before it.
        let level_of = |origin: &str| {
            let up_to_origin = levels.partition_point(|(version, _)| compare_ignoring_commit(version, origin).is_le());
            levels[..up_to_origin].last().map_or(1.0, |(_, level)| *level)
        };

        // These are the earlier events, and what they would have been at the level 1.
        let mut sum = Quotient::default();
        for (origin, upgrades) in self.upgrades.origins(since, None) {
            let events = upgrades.sums.earlier_events().max(0.0);
            sum += Quotient { events, denominator: events / level_of(origin) };
        }
        sum.rate().unwrap_or_else(|| level_of(self.sort_key))
    }

    /// Returns whether a rise to this `level` can be a regression.
    fn may_highlight(&self, upgrade: Averages, level: f64) -> bool {
        match self.highlighted_rises {
            Rises::All => true,
            Rises::ExceptFromZero => upgrade.before != 0.0,
            Rises::ExceptAfterReset => {
                let of_all_upgrades = self.upgrades.between(None, None).sums.averages();
                level >= 1.0 || of_all_upgrades.and_then(Averages::factor) >= Some(1.0)
            }
            Rises::None => false,
        }
    }
}

impl OpenHighlight<'_> {
    /// `level_after_fall` is the version's level, if it clearly lowered the field.
    fn is_fixed_by(&self, version: &Evidence<'_>, level_after_fall: Option<f64>) -> bool {
        // A version that came out earlier, like the next major one before a bad hotfix, fixes it only for those who move.
        let bad = self.version;
        let direct = version.upgrades.between(Some(bad.sort_key), None).sums.averages();
        if version.first_report < bad.first_report && direct.is_none() {
            return false;
        }

        // If a release is withdrawn, everyone rolls back and no upgrade shows the fix. But those who skipped it are
        // unharmed. They must come from the state that it inherited, or an earlier fix would pass for this one.
        let skipped = version.upgrades.between(self.since, Some(bad.sort_key)).sums.averages();
        level_after_fall.is_some_and(|level| is_undone(self.rise, level / self.level))
            || skipped.is_some_and(|skipped| is_unharmed(skipped, version.control))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::dashboard::query::by_version::pairs::{Pair, Report};
    use crate::dashboard::query::by_version::upgrades::Upgrades;

    /// A version, the day of its first report, and its upgrades: the earlier version, the number of installations, and
    /// their values before and after.
    type Release = (&'static str, i64, &'static [(&'static str, u32, f64, f64)]);

    /// Describes each version's effect, such as `×4 highlighted, fixed in 2.1`.
    fn describe(releases: &[Release]) -> Vec<String> {
        describe_with(releases, Rises::All, None)
    }

    /// `control` is the factor of the newest release's control group.
    fn describe_with(releases: &[Release], highlighted_rises: Rises, control: Option<f64>) -> Vec<String> {
        let upgrades_from = |&(origin, installations, before, after): &(&str, u32, f64, f64)| {
            let mut upgrades = Upgrades::default();
            for installation in 0..installations {
                let report = |value| Report { installation, value, bucket: 1, days: 1.0, denominator: None };
                upgrades.add(&Pair { before: report(before), after: report(after) });
            }
            (origin.to_owned(), upgrades)
        };
        let upgrades: Vec<BTreeMap<_, _>> =
            releases.iter().map(|(.., origins)| origins.iter().map(upgrades_from).collect()).collect();

        let evidence = releases.iter().zip(&upgrades).map(|((sort_key, day, _), upgrades)| Evidence {
            sort_key,
            first_report: Day(*day),
            upgrades: UpgradesByOrigin::new(upgrades),
            control: None,
            highlighted_rises,
        });
        let mut evidence: Vec<_> = evidence.collect();
        evidence.last_mut().unwrap().control = control.map(|after| Averages { before: 1.0, after, has_figures: true });

        let describe = |effect: Effect| {
            let factor =
                effect.upgrade.and_then(Averages::factor).map_or("–".to_owned(), |factor| format!("×{factor}"));
            let highlight = if effect.is_highlighted { " highlighted" } else { "" };
            let fix = effect.fixed_in.map(|index| format!(", fixed in {}", releases[index].0));
            format!("{factor}{highlight}{}", fix.unwrap_or_default())
        };
        effects(&evidence).into_iter().map(describe).collect()
    }

    const BAD: Release = ("2.0", 1, &[("1.0", 50, 1.0, 4.0)]);

    #[test]
    fn skipped_regression_is_not_blamed_on_the_next_version() {
        let next: Release = ("2.1", 2, &[("1.0", 500, 1.0, 4.0), ("2.0", 50, 4.0, 4.0)]);

        assert_eq!(describe(&[BAD, next]), ["×4 highlighted", "×1"]);
    }

    #[test]
    fn rise_too_small_for_a_highlight_is_a_turning_point() {
        let slightly_worse: Release = ("2.0", 1, &[("1.0", 50, 8.0, 11.0)]);
        let next: Release = ("2.1", 2, &[("1.0", 500, 8.0, 13.75), ("2.0", 50, 11.0, 13.75)]);

        assert_eq!(describe(&[slightly_worse, next]), ["×1.375", "×1.25"]);
    }

    #[test]
    fn too_few_upgrades_since_a_turning_point_fall_back_to_the_one_before() {
        let worse: Release = ("2.1", 2, &[("2.0", 50, 4.0, 8.0)]);
        let next: Release = ("2.2", 3, &[("1.0", 500, 1.0, 8.0), ("2.0", 45, 4.0, 8.0), ("2.1", 5, 4.0, 8.0)]);
        let last: Release = ("2.3", 4, &[("1.0", 50, 1.0, 8.0)]);

        assert_eq!(describe(&[BAD, worse, next, last])[2..], ["×2 highlighted", "×8 highlighted"]);
    }

    #[test]
    fn prerelease_does_not_take_the_blame_from_its_release() {
        for name in ["2.0-rc.1", "2.0-dev"] {
            let prerelease: Release = (name, 1, &[("1.0", 50, 1.0, 4.0)]);
            let release: Release = ("2.0", 2, &[("1.0", 150, 1.0, 4.0), ("2.0-rc.1", 50, 5.0, 4.0)]);

            assert_eq!(describe(&[prerelease, release])[1], "×2 highlighted");
        }
    }

    #[test]
    fn younger_hotfix_on_an_old_branch_is_not_inherited() {
        let hotfix: Release = ("1.0.1", 9, &[("1.0", 50, 4.0, 1.0)]);
        let release: Release = ("2.0", 2, &[("1.0", 200, 4.75, 4.0), ("1.0.1", 50, 1.0, 4.0)]);

        assert_eq!(describe(&[hotfix, release]), ["×0.25", "×1"]);
    }

    #[test]
    fn fix_can_take_several_versions() {
        let half: Release = ("2.1", 2, &[("2.0", 50, 4.0, 2.0)]);
        let rest: Release = ("2.2", 3, &[("2.1", 50, 2.0, 1.0)]);

        assert_eq!(describe(&[BAD, half])[0], "×4 highlighted");
        assert_eq!(describe(&[BAD, half, rest])[0], "×4 highlighted, fixed in 2.2");
    }

    #[test]
    fn fall_to_0_is_a_fix_and_so_is_that_of_the_next_rise_from_0() {
        let to_0: Release = ("2.1", 2, &[("2.0", 50, 4.0, 0.0)]);
        let from_0: Release = ("2.2", 3, &[("2.1", 50, 0.0, 8.0)]);
        let fix: Release = ("2.3", 4, &[("2.2", 50, 8.0, 1.0)]);

        let expected = ["×4 highlighted, fixed in 2.1", "×0", "×inf highlighted, fixed in 2.3", "×0.125"];
        assert_eq!(describe(&[BAD, to_0, from_0, fix]), expected);
    }

    #[test]
    fn partial_fix_and_its_candidate_or_backport_count_once() {
        let release: Release = ("2.1", 3, &[("2.0", 50, 4.0, 2.0)]);

        for (name, day) in [("2.1-rc.1", 2), ("2.0.1", 4)] {
            let twin: Release = (name, day, &[("2.0", 50, 4.0, 2.0)]);
            assert_eq!(describe(&[BAD, twin, release])[0], "×4 highlighted");
        }
    }

    #[test]
    fn fix_of_a_release_also_fixes_its_candidate() {
        let candidate: Release = ("2.0-rc.1", 0, &[("1.0", 50, 1.0, 4.0)]);
        let fix: Release = ("2.1", 2, &[("2.0", 50, 4.0, 1.0)]);

        assert_eq!(describe(&[candidate, BAD, fix])[..2], ["×4 highlighted, fixed in 2.1"; 2]);
    }

    #[test]
    fn small_fall_after_a_bad_candidate_is_no_fix() {
        let candidate: Release = ("2.0-rc.1", 1, &[("1.0", 50, 2.0, 8.0)]);
        let next: Release = ("2.0-rc.2", 2, &[("2.0-rc.1", 50, 8.0, 6.0)]);

        assert_eq!(describe(&[candidate, next]), ["×4 highlighted", "×0.75"]);
    }

    #[test]
    fn fix_can_begin_in_a_candidate() {
        let candidate: Release = ("2.1-rc.1", 2, &[("2.0", 50, 4.0, 2.0)]);
        let release: Release = ("2.1", 3, &[("2.1-rc.1", 50, 2.0, 1.0)]);

        assert_eq!(describe(&[BAD, candidate, release])[0], "×4 highlighted, fixed in 2.1");
    }

    #[test]
    fn early_report_from_a_developer_does_not_hide_a_fix() {
        let fix: Release = ("2.1", 0, &[("2.0", 50, 4.0, 1.0)]);

        assert_eq!(describe(&[BAD, fix])[0], "×4 highlighted, fixed in 2.1");
    }

    #[test]
    fn hotfix_is_not_fixed_by_an_earlier_release() {
        let hotfix: Release = ("1.0.1", 9, &[("1.0", 50, 1.0, 4.0)]);
        let unchanged: Release = ("2.0", 2, &[("1.0", 50, 1.0, 1.0)]);
        let better: Release = ("2.0", 2, &[("1.0", 50, 1.0, 0.5)]);

        assert_eq!(describe(&[hotfix, unchanged])[0], "×4 highlighted");
        assert_eq!(describe(&[hotfix, better])[0], "×4 highlighted");
    }

    #[test]
    fn holiday_does_not_pass_for_a_fix() {
        let next: Release = ("2.1", 2, &[("1.0", 50, 1.0, 1.0), ("2.0", 50, 4.0, 1.0)]);

        assert_eq!(describe_with(&[BAD, next], Rises::All, Some(0.25))[0], "×4 highlighted");
    }

    #[test]
    fn uptime_is_not_highlighted_after_a_quick_hotfix() {
        let release: Release = ("2.0", 1, &[("1.0", 50, 32.0, 2.0)]);
        let hotfix: Release = ("2.0.1", 2, &[("1.0", 50, 32.0, 4.0), ("2.0", 50, 2.0, 4.0)]);

        assert_eq!(describe_with(&[release, hotfix], Rises::ExceptAfterReset, None)[1], "×2");
    }

    #[test]
    fn gauge_is_highlighted_after_a_fix_or_an_improvement() {
        let fix: Release = ("2.1", 2, &[("2.0", 50, 4.0, 1.0)]);
        let bad_again: Release = ("2.2", 3, &[("2.0", 500, 4.0, 2.0), ("2.1", 50, 1.0, 2.0)]);
        assert_eq!(describe_with(&[BAD, fix, bad_again], Rises::ExceptAfterReset, None)[2], "×2 highlighted");

        let smaller: Release = ("2.0", 1, &[("1.0", 50, 4.0, 1.0)]);
        let larger: Release = ("2.1", 2, &[("1.0", 10, 4.0, 2.0), ("2.0", 50, 1.0, 2.0)]);
        assert_eq!(describe_with(&[smaller, larger], Rises::ExceptAfterReset, None)[1], "×2 highlighted");
    }

    #[test]
    fn withdrawn_release_is_fixed_if_those_who_skipped_it_are_unharmed() {
        let next: Release = ("2.1", 2, &[("1.0", 50, 1.0, 1.0)]);

        assert_eq!(describe(&[BAD, next]), ["×4 highlighted, fixed in 2.1", "×1"]);
    }

    #[test]
    fn earlier_fix_does_not_pass_for_that_of_a_later_regression() {
        let fix: Release = ("2.1", 2, &[("2.0", 50, 4.0, 1.0)]);
        let bad_again: Release = ("2.2", 3, &[("2.1", 50, 1.0, 2.0)]);
        let next: Release = ("2.3", 4, &[("2.0", 500, 4.0, 2.0), ("2.1", 50, 1.0, 2.0), ("2.2", 50, 2.0, 2.0)]);

        assert_eq!(describe(&[BAD, fix, bad_again, next])[2..], ["×2 highlighted", "×1"]);
    }
}
