//! Divides the sum of a counter by that of another, over the same installations and days.
//!
//! | installation | version | failed | served | is included |
//! |---|---|---|---|---|
//! | 1 | 2.0 | 3 | 900 | yes |
//! | 2 | 2.0 | | 100 | yes, with 0 failures |
//! | 3 | 2.0 | 2 | | yes, with 0 served |
//! | 4 | 1.0 | | 500 | no, because [1.0 has never sent](super::rollouts) `failed` |
//!
//! The rate is 5 / 1,000. An expired day has no rate, because its stored totals include every version.

use croaring::Bitmap;

/// The two sums of a rate.
#[derive(Clone, Default)]
pub(crate) struct RateSums {
    pub(super) events: f64,
    pub(super) denominator: f64,
    pub(crate) days: u64,
    /// The installations whose reports are included.
    pub(super) installations: Bitmap,
    /// Whether any installation was left out for its version.
    pub(crate) lacks_versions: bool,
}

impl RateSums {
    /// Returns `None` unless the denominator is above 0.
    pub(crate) fn rate(&self) -> Option<f64> {
        (self.denominator > 0.0).then(|| self.events / self.denominator)
    }

    pub(super) fn add(&mut self, other: Self) {
        self.events += other.events;
        self.denominator += other.denominator;
        self.days += other.days;
        self.installations |= other.installations;
        self.lacks_versions |= other.lacks_versions;
    }
}
