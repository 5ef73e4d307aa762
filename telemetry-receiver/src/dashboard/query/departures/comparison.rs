//! Compares a group's departures with those of its other peers.
//!
//! This is the stratified log-rank test, and its factor is the Mantel-Haenszel rate ratio. Say that the group has a
//! quarter of the days of some peers, and 3 of their 4 departures. By chance, it would have had 1, so its excess is 2. Its
//! 3 departures in a quarter of the days are 9 times the rate of the other 1 in three quarters.

use std::ops::{AddAssign, Sub};

/// The sums of some reports.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    /// How many of them were the last of their installation.
    pub(super) left: u64,
    /// The days that they cover.
    pub(super) days: u64,
}

/// The sums over all sets of peers.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Comparison {
    pub(super) left: u64,
    /// How many more departures the group has than its share of the days explains.
    excess: f64,
    variance: f64,
    /// The group's departures, each weighted by the other peers' share of the days.
    own: f64,
    /// The other peers' departures, each weighted by the group's share of the days.
    others: f64,
}

/// What a comparison needs to count as a finding.
#[derive(Clone, Copy)]
pub(super) struct Threshold {
    pub(super) left: u64,
    pub(super) standard_errors: f64,
    pub(super) factor: f64,
}

impl Comparison {
    /// Adds one set of `peers`, which includes the group's `members`.
    pub(super) fn add(&mut self, members: Tally, peers: Tally) {
        if members.days == 0 {
            return;
        }

        let share = members.days as f64 / peers.days as f64;
        let own = members.left as f64;
        let all = peers.left as f64;

        self.left += members.left;
        self.excess += own - all * share;
        self.variance += all * share * (1.0 - share);
        self.own += own * (1.0 - share);
        self.others += (all - own) * share;
    }

    /// Returns how many times as often the members left as their other peers. It is infinite if none of those left, and
    /// `None` if no member with other peers left.
    pub(super) fn factor(self) -> Option<f64> {
        (self.own > 0.0).then(|| self.own / self.others)
    }

    pub(super) fn standard_errors(self) -> f64 {
        if self.variance == 0.0 {
            return 0.0;
        }

        // The third is that of Bernstein's inequality. Without it, a few leavers in a rare group would look significant.
        self.excess / (self.variance + self.excess.abs() / 3.0).sqrt()
    }

    pub(super) fn reaches(self, threshold: Threshold) -> bool {
        self.left >= threshold.left
            && self.standard_errors() >= threshold.standard_errors
            && self.factor().is_some_and(|factor| factor >= threshold.factor)
    }
}

impl AddAssign for Tally {
    fn add_assign(&mut self, other: Self) {
        self.left += other.left;
        self.days += other.days;
    }
}

impl Sub for Tally {
    type Output = Self;

    fn sub(self, part: Self) -> Self {
        Self { left: self.left - part.left, days: self.days - part.days }
    }
}

impl std::iter::Sum for Tally {
    fn sum<I: Iterator<Item = Self>>(tallies: I) -> Self {
        let mut sum = Self::default();
        for tally in tallies {
            sum += tally;
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LISTED: Threshold = Threshold { left: 10, standard_errors: 4.0, factor: 1.7 };

    /// Compares sets of peers, each given as the departures and days of the members, and then of the others.
    fn compare(peers: &[([u64; 2], [u64; 2])]) -> Comparison {
        let mut comparison = Comparison::default();
        for &([left, days], [other_left, other_days]) in peers {
            comparison.add(Tally { left, days }, Tally { left: left + other_left, days: days + other_days });
        }
        comparison
    }

    #[test]
    fn factor_is_the_ratio_of_the_rates() {
        assert_eq!(compare(&[([3, 100], [1, 300])]).factor(), Some(9.0));
    }

    #[test]
    fn group_that_is_common_among_newcomers_is_not_blamed_for_them() {
        let newcomers = ([300, 3_000], [100, 1_000]);
        let veterans = ([10, 1_000], [30, 3_000]);
        let comparison = compare(&[newcomers, veterans]);

        assert_eq!(comparison.left, 310);
        assert_eq!(comparison.factor(), Some(1.0));
        assert_eq!(comparison.standard_errors(), 0.0);
    }

    #[test]
    fn factor_is_infinite_if_no_other_peer_left() {
        assert_eq!(compare(&[([3, 100], [0, 300])]).factor(), Some(f64::INFINITY));
    }

    #[test]
    fn factor_is_unknown_without_other_peers_or_own_departures() {
        assert_eq!(compare(&[([3, 100], [0, 0])]).factor(), None);
        assert_eq!(compare(&[([0, 100], [5, 300])]).factor(), None);
    }

    #[test]
    fn few_departures_in_a_rare_group_are_not_listed() {
        // Ten where three are expected would be four plain standard errors.
        assert!(!compare(&[([10, 300], [990, 99_700])]).reaches(LISTED));
        assert!(compare(&[([15, 300], [985, 99_700])]).reaches(LISTED));
    }

    #[test]
    fn clear_but_small_difference_is_not_listed() {
        assert!(!compare(&[([1_600, 100_000], [1_000, 100_000])]).reaches(LISTED));
        assert!(compare(&[([1_800, 100_000], [1_000, 100_000])]).reaches(LISTED));
    }

    #[test]
    fn nine_departures_are_not_listed() {
        assert!(!compare(&[([9, 10], [1, 100_000])]).reaches(LISTED));
        assert!(compare(&[([10, 10], [1, 100_000])]).reaches(LISTED));
    }
}
