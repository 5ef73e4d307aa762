//! Decides whether an increase after upgrading is *highlighted* as the effect of the version, and when it is undone.
//!
//! The increase must stand out against the control group, which rules out an outage, and against chance, which rules
//! out a few bursts that happen to follow the upgrade. Either the sum of all differences or the number
//! of large rises must be too high to be chance. The second test exists because bursts also hide a real increase from the first.

use super::Averages;
use super::pairs::Pair;

/// A highlight requires an after/before ratio of at least this many times the control group's.
pub(crate) const HIGHLIGHT_FACTOR: f64 = 1.5;

/// The increase must be this many standard errors, which a few bursts can't reach however high they are.
const MIN_STANDARD_ERRORS: f64 = 3.0;

/// Alternatively, the pairs that rose by [`HIGHLIGHT_FACTOR`] must outnumber the others by this many standard errors.
const MIN_SIGN_TEST: f64 = 5.0;

/// A clear rise or fall by this factor, beyond that of the control group, is a [turning point](super::turning_points).
const TURNING_FACTOR: f64 = 1.25;

/// A large rise is undone once less than this share of it remains. Noise can leave more than a highlight needs: +1,148%
/// and then −84% leave a factor of 2.
const MAX_REMAINING_SHARE: f64 = 0.2;

/// However large a rise was, it isn't undone while this factor remains.
const MAX_REMAINING_FACTOR: f64 = 3.0;

/// A gauge *only grows* if the control group moved to a higher bucket this many times as often as to a lower one.
const ONLY_GROWS_FACTOR: u64 = 10;

/// Running sums over pairs of reports. Each difference is the later value per day minus the earlier one. For a rate,
/// those are the [scaled](Pair::scaled) events.
#[derive(Default)]
pub(super) struct Differences {
    sum: f64,
    sum_of_squares: f64,
    /// The pairs with a value other than 0.
    pairs: u64,
    /// How many of `pairs` rose by [`HIGHLIGHT_FACTOR`]. Counting every rise would highlight slow growth.
    large_rises: u64,
}

/// How often the control group's gauge moved to a higher or a lower bucket.
#[derive(Clone, Copy, Default)]
pub(super) struct Moves {
    up: u64,
    down: u64,
}

pub(super) fn is_highlighted(upgrade: Averages, control: Option<Averages>, differences: &Differences) -> bool {
    // Round to whole percentages, so that the result agrees with the displayed figures.
    let percent = |averages: Averages| averages.factor().map_or(100.0, |factor| (100.0 * factor).round());

    // A decrease in the control group is often noise, and must not create a highlight.
    let control = control.map_or(100.0, percent).max(100.0);
    let stands_out = control.is_finite() && percent(upgrade) >= HIGHLIGHT_FACTOR * control;

    // During an outage, most pairs rise on any version, so that proves nothing about this one.
    let is_outage = control >= 100.0 * HIGHLIGHT_FACTOR;
    stands_out && (differences.is_large() || (differences.is_widespread() && !is_outage))
}

/// Returns whether the `factor` after upgrading is a rise or a fall that neither the control group nor chance explains.
pub(super) fn is_clear_change(factor: f64, control: Option<Averages>, differences: &Differences) -> bool {
    let control = control.and_then(Averages::factor).unwrap_or(1.0);
    let unchanged = control.min(1.0) / TURNING_FACTOR..=control.max(1.0) * TURNING_FACTOR;
    !unchanged.contains(&factor) && differences.is_significant()
}

/// Returns whether some upgraders had no rise worth a turning point, even if a holiday lowered the control group.
pub(super) fn is_unharmed(upgrade: Averages, control: Option<Averages>) -> bool {
    let control = control.and_then(Averages::factor).unwrap_or(1.0);
    upgrade.factor().is_some_and(|factor| factor < TURNING_FACTOR * control.min(1.0))
}

/// Returns whether a highlight's `rise` is undone by `later` changes. Both are factors.
pub(super) fn is_undone(rise: f64, later: f64) -> bool {
    if rise.is_infinite() {
        return later < MAX_REMAINING_SHARE;
    }

    let tolerated = (1.0 + MAX_REMAINING_SHARE * (rise - 1.0)).clamp(HIGHLIGHT_FACTOR, MAX_REMAINING_FACTOR);
    later < 1.0 && rise * later < tolerated
}

impl Differences {
    #[inline]
    pub(super) fn add(&mut self, Pair { before, after }: &Pair) {
        let (before, after) = (before.value / before.days, after.value / after.days);
        if before == 0.0 && after == 0.0 {
            return;
        }

        let difference = after - before;
        self.sum += difference;
        self.sum_of_squares += difference * difference;

        self.pairs += 1;
        self.large_rises += u64::from(difference > 0.0 && after >= HIGHLIGHT_FACTOR * before);
    }

    pub(super) fn merge(&mut self, other: &Self) {
        self.sum += other.sum;
        self.sum_of_squares += other.sum_of_squares;
        self.pairs += other.pairs;
        self.large_rises += other.large_rises;
    }

    /// Without a real change, each difference is as likely to be negative as positive. The root of the sum of squares is
    /// then the standard error of the sum.
    fn is_significant(&self) -> bool {
        self.sum != 0.0 && self.sum.abs() >= MIN_STANDARD_ERRORS * self.sum_of_squares.sqrt()
    }

    fn is_large(&self) -> bool {
        self.sum > 0.0 && self.is_significant()
    }

    /// A sign test: each pair counts as +1 or −1, so the standard error is the root of their number.
    fn is_widespread(&self) -> bool {
        let others = self.pairs - self.large_rises;
        self.pairs > 0 && self.large_rises as f64 - others as f64 >= MIN_SIGN_TEST * (self.pairs as f64).sqrt()
    }
}

impl Moves {
    pub(super) fn count(&mut self, Pair { before, after }: &Pair) {
        self.up += u64::from(after.bucket > before.bucket);
        self.down += u64::from(after.bucket < before.bucket);
    }

    pub(super) fn add(&mut self, other: Self) {
        self.up += other.up;
        self.down += other.down;
    }

    /// Such a gauge, like a database's size, gets no highlight. Young installations double it in a week, on any version.
    pub(super) fn only_grows(self) -> bool {
        self.up >= ONLY_GROWS_FACTOR * self.down.max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the differences of some pairs that each changed by the same amount.
    fn differences(pairs: u32, each: f64) -> Differences {
        let pairs = f64::from(pairs);
        Differences { sum: pairs * each, sum_of_squares: pairs * each * each, ..Differences::default() }
    }

    fn control(factor: f64) -> Option<Averages> {
        Some(Averages { before: 1.0, after: factor, has_figures: true })
    }

    #[test]
    fn clear_change_exceeds_a_quarter_in_either_direction() {
        assert!(is_clear_change(1.26, None, &differences(100, 1.0)));
        assert!(is_clear_change(0.79, None, &differences(100, -1.0)));
        assert!(!is_clear_change(1.24, None, &differences(100, 1.0)));
        assert!(!is_clear_change(0.81, None, &differences(100, -1.0)));
    }

    #[test]
    fn clear_change_is_not_explained_by_the_control_group_or_by_chance() {
        assert!(!is_clear_change(0.5, control(0.6), &differences(100, -1.0)));
        assert!(!is_clear_change(2.0, control(1.7), &differences(100, 1.0)));
        assert!(!is_clear_change(1.1, control(0.5), &differences(100, 1.0)));
        assert!(!is_clear_change(0.5, None, &differences(8, -1.0)));
    }

    #[test]
    fn small_rise_is_undone_once_too_little_remains_for_a_highlight() {
        assert!(is_undone(2.0, 0.74));
        assert!(!is_undone(2.0, 0.76));
        assert!(!is_undone(1.496, 1.0));
    }

    #[test]
    fn large_rise_is_undone_below_a_fifth_of_it_and_a_factor_of_3() {
        assert!(is_undone(12.48, 0.16));
        assert!(!is_undone(6.0, 0.34));
        assert!(!is_undone(100.0, 0.04));
    }

    #[test]
    fn rise_from_0_is_undone_below_a_fifth() {
        assert!(is_undone(f64::INFINITY, 0.19));
        assert!(!is_undone(f64::INFINITY, 0.21));
    }
}
