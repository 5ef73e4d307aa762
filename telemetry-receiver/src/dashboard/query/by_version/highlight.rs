//! Decides whether an increase after upgrading is *highlighted* as the effect of the version.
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

    /// Without a real change, each difference is as likely to be negative as positive. The root of the sum of squares is
    /// then the standard error of the sum.
    fn is_large(&self) -> bool {
        self.sum > 0.0 && self.sum >= MIN_STANDARD_ERRORS * self.sum_of_squares.sqrt()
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
