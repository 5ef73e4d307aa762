//! Gives each installation that upgraded one score, whatever its size.
//!
//! The score is the share of its events that came after the upgrade, minus the share of its denominator or its days
//! that did. That is 0 without a change, 0.25 for a tripling, and at most 0.5 if the traffic stays the same. An
//! installation's pairs are correlated, so a score for each pair would let chance pass the test.

use std::collections::BTreeMap;

use hashbrown::HashMap;

use crate::dashboard::query::by_version::pairs::Pair;
use crate::dashboard::query::counters::rates::Quotient;

/// About this many installations of a larger fleet are scored, which is ample to propose a group.
const MAX_SCORED: u64 = 100_000;

/// Multiplying by this spreads consecutive numbers evenly. It is 2³² divided by the golden ratio.
const SPREAD: u32 = 0x9E37_79B9;

/// The scores of one table's upgraders, by the sort key of the version that they upgraded to.
pub(in crate::dashboard::query::by_version) type ScoresByVersion = BTreeMap<String, Vec<Score>>;

/// Picks the installations that get a score.
#[derive(Clone, Copy)]
pub(in crate::dashboard::query::by_version) struct Scored {
    max_hash: u32,
}

/// The sums of the pairs of each installation that upgraded to one version.
#[derive(Default)]
pub(in crate::dashboard::query::by_version) struct Upgraders(HashMap<u32, BeforeAndAfter>);

#[derive(Clone, Copy, Default)]
struct BeforeAndAfter {
    before: Quotient,
    after: Quotient,
    scaled_events: [f32; 2],
}

/// One installation's score. Its numbers are small, because those of all labels are kept until the search is over.
#[derive(Clone, Copy)]
pub(in crate::dashboard::query::by_version) struct Score {
    pub(super) installation: u32,
    score: f32,
    /// Its events before and after the upgrade, with the weight that they have in the table.
    scaled_events: [f32; 2],
}

/// The sums of the scores of a group.
#[derive(Clone, Copy, Default)]
pub(super) struct ScoreSums {
    pub(super) installations: u64,
    sum: f64,
    sum_of_squares: f64,
    events_before: f64,
    events_after: f64,
}

impl Scored {
    pub(in crate::dashboard::query::by_version) fn in_fleet_of(installations: u64) -> Self {
        let max_hash = u64::from(u32::MAX) * MAX_SCORED / installations.max(MAX_SCORED);
        Self { max_hash: max_hash as u32 }
    }

    pub(in crate::dashboard::query::by_version) fn includes(self, installation: u32) -> bool {
        installation.wrapping_mul(SPREAD) <= self.max_hash
    }
}

impl Upgraders {
    pub(in crate::dashboard::query::by_version) fn add(&mut self, pair: &Pair, scaled: &Pair) {
        let sums = self.0.entry(pair.after.installation).or_default();
        sums.before += pair.before.quotient();
        sums.after += pair.after.quotient();

        for (sum, report) in sums.scaled_events.iter_mut().zip([scaled.before, scaled.after]) {
            *sum += (report.value / report.days) as f32;
        }
    }

    /// Returns the scores of those that have events and a denominator, in ascending order of their installations.
    pub(in crate::dashboard::query::by_version) fn scores(&self) -> Vec<Score> {
        let mut scores: Vec<_> = self.0.iter().filter_map(|(installation, sums)| sums.score(*installation)).collect();
        scores.sort_unstable_by_key(|score| score.installation);
        scores
    }
}

impl BeforeAndAfter {
    fn score(self, installation: u32) -> Option<Score> {
        let Self { before, after, scaled_events } = self;
        let events = before.events + after.events;
        let denominator = before.denominator + after.denominator;
        if events <= 0.0 || denominator <= 0.0 {
            return None;
        }

        let score = after.events / events - after.denominator / denominator;
        Some(Score { installation, score: score as f32, scaled_events })
    }
}

impl Score {
    /// Returns how many more events the installation had after the upgrade than a rise by this factor would explain.
    pub(super) fn excess_over(&self, factor: f64) -> f64 {
        let [before, after] = self.scaled_events.map(f64::from);
        after - factor * before
    }

    #[cfg(test)]
    pub(super) fn with_events(installation: u32, scaled_events: [f32; 2]) -> Self {
        Self { installation, score: 0.0, scaled_events }
    }
}

impl ScoreSums {
    pub(super) fn add(&mut self, score: &Score) {
        let [before, after] = score.scaled_events.map(f64::from);
        let score = f64::from(score.score);

        self.installations += 1;
        self.sum += score;
        self.sum_of_squares += score * score;
        self.events_before += before;
        self.events_after += after;
    }

    /// Returns the sums of those that are not in a `part` of this group.
    pub(super) fn without(self, part: Self) -> Self {
        Self {
            installations: self.installations - part.installations,
            sum: self.sum - part.sum,
            sum_of_squares: self.sum_of_squares - part.sum_of_squares,
            events_before: self.events_before - part.events_before,
            events_after: self.events_after - part.events_after,
        }
    }

    /// Returns by how many standard errors the mean score of a `part` of this group exceeds that of the others.
    pub(super) fn lead_of(self, part: Self) -> f64 {
        let others = self.without(part);
        let [all, inside, outside] = [self, part, others].map(|sums| sums.installations as f64);

        // Rounding leaves a tiny variance even if all scores are equal.
        let variance = self.sum_of_squares / all - (self.sum / all).powi(2);
        if variance < f64::from(f32::EPSILON) {
            return 0.0;
        }
        (part.sum / inside - others.sum / outside) / (variance * (1.0 / inside + 1.0 / outside)).sqrt()
    }

    /// Estimates the factor that "After upgrading" has for this group.
    pub(super) fn factor(self) -> f64 {
        self.events_after / self.events_before.max(0.0)
    }
}
