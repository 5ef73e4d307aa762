//! Proposes the group whose [scores](super::scores) lead those of the other upgraders by the most standard errors.

use std::slice;

use croaring::Bitmap;

use super::scores::{Score, ScoreSums};
use crate::catalogue::Catalogue;
use crate::catalogue::field::Field;
use crate::dashboard::query::segment::groups::{self, MIN_INSTALLATIONS};
use crate::filter::Selection;
use crate::store::sets::Sets;

/// A fleet has about a hundred groups for each field and version, so chance alone often reaches 3.
const MIN_STANDARD_ERRORS: f64 = 4.5;

/// A lead can be at most the root of the number of scores, so fewer than this can't have a candidate.
const MIN_SCORES: usize = (MIN_STANDARD_ERRORS * MIN_STANDARD_ERRORS) as usize + 1;

/// A candidate's estimated factor must be this many times that of the others. In a large fleet, tiny differences lead by
/// many standard errors, and each would cost a table that can't confirm it.
const MIN_ESTIMATED_FACTOR: f64 = 1.2;

/// The search among the scores of one counter and version.
pub(super) struct Search {
    scores: Vec<Score>,
    best: Option<Candidate>,
}

struct Candidate {
    filter: Selection,
    standard_errors: f64,
    is_promising: bool,
}

impl Search {
    /// Returns `None` if no group of these installations could be a candidate. That is the usual case, and it spares
    /// trying every field for each table and version.
    pub(super) fn new(scores: Vec<Score>) -> Option<Self> {
        if scores.len() < MIN_SCORES {
            return None;
        }

        // If even the smallest group with the highest excesses falls short of the factor, so does every other group.
        let mut excesses: Vec<_> = scores.iter().map(|score| score.excess_over(MIN_ESTIMATED_FACTOR)).collect();
        let (highest, ..) =
            excesses.select_nth_unstable_by(MIN_INSTALLATIONS as usize, |one, other| other.total_cmp(one));
        (highest.iter().sum::<f64>() >= 0.0).then_some(Self { scores, best: None })
    }

    pub(super) fn installations(&self) -> impl Iterator<Item = u32> {
        self.scores.iter().map(|score| score.installation)
    }

    /// Tries each group of a field. Those that lack the field are on neither side, as with "Invert".
    pub(super) fn try_field(&mut self, catalogue: &Catalogue, field: &Field, sets: &Sets) {
        let all = self.sums(&sets.installations(&field.path));
        let values = sets.values(&field.path).map(|(value, installations)| (value, installations.cardinality()));

        for condition in groups::conditions(field, values) {
            let group = self.sums(&sets.matching(slice::from_ref(&condition)));
            let others = all.without(group);
            if group.installations.min(others.installations) < MIN_INSTALLATIONS {
                continue;
            }

            let standard_errors = all.lead_of(group);
            let is_best = standard_errors > self.best.as_ref().map_or(MIN_STANDARD_ERRORS, |best| best.standard_errors);
            if is_best && let Some(filter) = groups::filter(condition, catalogue) {
                let is_promising = group.factor() >= MIN_ESTIMATED_FACTOR * others.factor().max(1.0);
                self.best = Some(Candidate { filter, standard_errors, is_promising });
            }
        }
    }

    /// Returns the filter of the best group, if a table could confirm it.
    pub(super) fn candidate(self) -> Option<Selection> {
        self.best.filter(|best| best.is_promising).map(|best| best.filter)
    }

    fn sums(&self, installations: &Bitmap) -> ScoreSums {
        let mut sums = ScoreSums::default();
        let mut scores = self.scores.iter().peekable();

        for installation in installations.to_vec() {
            while scores.next_if(|score| score.installation < installation).is_some() {}
            if let Some(score) = scores.next_if(|score| score.installation == installation) {
                sums.add(score);
            }
        }
        sums
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the scores of 30 installations with 100 events before the upgrade. Some have `after` since then.
    fn scores(changed: u32, after: f32) -> Vec<Score> {
        (0..30)
            .map(|number| Score::with_events(number, [100.0, if number < changed { after } else { 100.0 }]))
            .collect()
    }

    #[test]
    fn search_is_skipped_unless_ten_installations_together_reach_the_factor() {
        assert!(Search::new(scores(30, 119.0)).is_none());
        assert!(Search::new(scores(5, 139.0)).is_none());

        assert!(Search::new(scores(10, 121.0)).is_some());
        assert!(Search::new(scores(5, 141.0)).is_some());
    }
}
