//! Finds a report's partner in logarithmic time, even among a fleet's equal reports.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use crate::store::maintenance::backfill::TIME_TOLERANCE;

/// The maximum number of candidates that one search tests. Without it, a crowded second would take quadratic time.
const MAX_COMPARISONS: usize = 100;

/// Returns the times that are near `time`.
pub(super) fn near(time: i64) -> RangeInclusive<i64> {
    time - TIME_TOLERANCE..=time + TIME_TOLERANCE
}

/// A row, or a report from an earlier file, that can still become a partner.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Candidate<G> {
    /// What its partner must have in common with it, such as the content.
    pub(super) group: G,
    pub(super) time: i64,
    pub(super) position: usize,
}

/// Candidates, sorted by group and time.
///
/// A search takes the oldest candidate that fits, not the closest. If reports search in order of time, that leaves the
/// newer candidates for the reports that follow, so a skewed clock doesn't strand the last of them.
pub(super) struct Index<G>(BTreeSet<Candidate<G>>);

impl<G: Copy + Ord> Index<G> {
    pub(super) fn new(candidates: impl IntoIterator<Item = Candidate<G>>) -> Self {
        Self(candidates.into_iter().collect())
    }

    pub(super) fn insert(&mut self, candidate: Candidate<G>) {
        self.0.insert(candidate);
    }

    pub(super) fn remove(&mut self, candidate: Candidate<G>) {
        self.0.remove(&candidate);
    }

    /// Removes the oldest candidate near `time` whose position `fits`, and returns that position.
    pub(super) fn take_near(&mut self, group: G, time: i64, fits: impl Fn(usize) -> bool) -> Option<usize> {
        let found = self.between(group, near(time)).take(MAX_COMPARISONS).find(|candidate| fits(candidate.position))?;
        self.remove(found);
        Some(found.position)
    }

    /// Removes the oldest candidate that is near or after `time`, or else the newest, and returns its position.
    pub(super) fn take_any(&mut self, group: G, time: i64) -> Option<usize> {
        let next = self.between(group, time - TIME_TOLERANCE..=i64::MAX).next();
        let found = next.or_else(|| self.between(group, i64::MIN..=time).next_back())?;
        self.remove(found);
        Some(found.position)
    }

    fn between(&self, group: G, times: RangeInclusive<i64>) -> impl DoubleEndedIterator<Item = Candidate<G>> {
        let first = Candidate { group, time: *times.start(), position: 0 };
        let last = Candidate { group, time: *times.end(), position: usize::MAX };
        self.0.range(first..=last).copied()
    }
}
