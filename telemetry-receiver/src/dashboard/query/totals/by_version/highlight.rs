//! Decides whether an increase after upgrading is *highlighted* as the effect of the version.
//!
//! The increase must stand out against the control group, which rules out an outage, and against chance, which rules
//! out a few bursts that happen to follow the upgrade.

use croaring::Bitmap;
use hashbrown::HashMap;

use super::Averages;
use super::reports::Reports;

/// A highlight requires an after/before ratio of at least this many times the control group's.
pub(crate) const HIGHLIGHT_FACTOR: f64 = 1.5;

/// The increase must be this many standard errors, which a few bursts can't reach however high they are.
const MIN_STANDARD_ERRORS: f64 = 3.0;

/// Running sums for a paired difference test. Each difference is the later daily value minus the earlier one.
#[derive(Default)]
pub(super) struct Differences {
    sum: f64,
    sum_of_squares: f64,
}

pub(super) fn is_highlighted(upgrade: Averages, control: Option<Averages>, differences: &Differences) -> bool {
    // Round to whole percentages, so that the result agrees with the displayed figures.
    let percent = |averages: Averages| averages.factor().map_or(100.0, |factor| (100.0 * factor).round());

    // A decrease in the control group is often noise, and must not create a highlight.
    let control = control.map_or(100.0, percent).max(100.0);
    control.is_finite() && percent(upgrade) >= HIGHLIGHT_FACTOR * control && differences.is_significant_increase()
}

impl Differences {
    /// Adds the pairs of reports that these installations sent on two days.
    pub(super) fn add(&mut self, earlier: &Reports<'_>, later: &Reports<'_>, installations: &Bitmap) {
        let mut differences = HashMap::<u32, f64>::new();
        for (reports, sign) in [(later, 1.0), (earlier, -1.0)] {
            for (value, senders) in reports.daily_values(installations) {
                for installation in senders.iter() {
                    *differences.entry(installation).or_default() += sign * value;
                }
            }
        }

        for difference in differences.into_values() {
            self.sum += difference;
            self.sum_of_squares += difference * difference;
        }
    }

    /// Without a real change, each difference is as likely to be negative as positive. The root of the sum of squares is
    /// then the standard error of the sum.
    fn is_significant_increase(&self) -> bool {
        self.sum >= MIN_STANDARD_ERRORS * self.sum_of_squares.sqrt()
    }
}
