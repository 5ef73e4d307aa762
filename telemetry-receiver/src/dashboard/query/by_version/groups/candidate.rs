//! Proposes the group whose [scores](super::scores) lead those of the other upgraders by the most standard errors.

use std::slice;

use croaring::Bitmap;

use super::scores::{Score, ScoreSums};
use crate::catalogue::Catalogue;
use crate::catalogue::field::Field;
use crate::dashboard::query::by_version::MIN_INSTALLATIONS;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::filter::{Condition, Selection, Values};
use crate::store::sets::{NODES, Sets};
use crate::values::fields::ANY;
use crate::values::ranges::Range;

/// A fleet has about a hundred groups for each field and version, so chance alone often reaches 3.
const MIN_STANDARD_ERRORS: f64 = 4.5;

/// A lead can be at most the root of the number of scores, so fewer than this can't have a candidate.
pub(super) const MIN_SCORES: usize = (MIN_STANDARD_ERRORS * MIN_STANDARD_ERRORS) as usize + 1;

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
    pub(super) fn new(scores: Vec<Score>) -> Self {
        Self { scores, best: None }
    }

    pub(super) fn installations(&self) -> impl Iterator<Item = u32> {
        self.scores.iter().map(|score| score.installation)
    }

    /// Tries each group of a field. Those that lack the field are on neither side, as with "Invert".
    pub(super) fn try_field(&mut self, catalogue: &Catalogue, field: &Field, sets: &Sets) {
        let all = self.sums(&sets.installations(&field.path));

        for condition in conditions(field, sets) {
            let group = self.sums(&sets.matching(slice::from_ref(&condition)));
            let others = all.without(group);
            if group.installations.min(others.installations) < MIN_INSTALLATIONS {
                continue;
            }

            let standard_errors = all.lead_of(group);
            let is_best = standard_errors > self.best.as_ref().map_or(MIN_STANDARD_ERRORS, |best| best.standard_errors);
            let filter = Selection::of(&[condition]);
            if is_best && filter.as_read_from_url(catalogue).is_ok_and(|read| read == filter) {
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

/// Returns the groups of a field: each value of a flag or a label, or both sides of each bucket limit of a gauge.
fn conditions(field: &Field, sets: &Sets) -> Vec<Condition> {
    if field.path == NODES {
        return RowFilter::clusters().conditions;
    }

    // A value that few installations have can't be a group. Senders can invent many of those.
    let values = sets.values(&field.path).filter(|(value, _)| *value != ANY);
    let Some(scale) = field.kind.scale() else {
        let common = values.filter(|(_, installations)| installations.cardinality() >= MIN_INSTALLATIONS);
        return common.map(|(value, _)| Condition::exactly(&field.path, value)).collect();
    };

    let sides = |limit: i64| {
        let above =
            if limit == 0 { Range::above_zero(scale) } else { Range { scale, first: limit + 1, last: i64::MAX } };
        [Range { scale, first: i64::MIN, last: limit }, above]
    };
    let ranges = values.filter_map(|(bucket, _)| bucket.parse().ok()).flat_map(sides);
    ranges.map(|range| Condition::new(&field.path, Values::Range(range))).collect()
}
