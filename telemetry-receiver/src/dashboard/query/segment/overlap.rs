//! Estimates whether a field's labels *overlap* on a day without sets, which makes their shares unknown.
//!
//! Such a day has a count for each label, and their sum stands for the installations that report the field. That is
//! wrong if the nodes of a cluster differ, or if the label accumulates: 30 clusters with a primary and a replica look
//! like 60 installations, half of them primary. The counts alone rarely show this, so the sets of the last day are
//! checked too. Lists are not affected, because the store counts their installations.

use super::{Segment, Source};
use crate::catalogue::field::{Field, Kind};
use crate::values::fields::ANY;

/// The largest overlap between a field's labels, in percent of its installations, that leaves their shares known.
/// Nearly every large fleet has a cluster whose nodes differ, and this much moves a share by at most one point.
const MAX_OVERLAP_PERCENT: u64 = 1;

/// The fewest labels per installation, in percent of the last day's, for [`Segment::is_reported_by_all`].
const MIN_LABELS_PERCENT: u64 = 90;

impl Segment {
    /// Marks the shares of a label as unknown if this day has no sets, and installations have several of its values.
    pub(super) fn find_overlap(&mut self, field: &Field, last_day: &Self) {
        let path = &field.path;
        let Source::Counts { values, .. } = &self.source else { return };
        let is_label = matches!(field.kind, Kind::Label | Kind::Labels | Kind::Tag);
        if !is_label || field.is_list() || self.is_reported_by_all(path, last_day) {
            return;
        }

        // A node's accumulated labels are stored as a list only if there are several.
        let with_several = values.get(path).and_then(|counts| counts.get(ANY)).copied().unwrap_or_default();
        let has_surplus =
            |day: &Self| is_large(day.sum_of_counts(path).saturating_sub(day.reporting(path)), day.reporting(path));
        let overlaps = is_large(with_several, self.sum_of_counts(path)) || has_surplus(self) || has_surplus(last_day);

        if overlaps && let Source::Counts { overlapping, .. } = &mut self.source {
            overlapping.insert(path.clone());
        }
    }

    /// Returns whether the day's counts don't reveal how many installations report a field, so it has no shares.
    pub(crate) fn has_overlap(&self, path: &str) -> bool {
        matches!(&self.source, Source::Counts { overlapping, .. } if overlapping.contains(path))
    }

    /// Returns whether all installations report a label on this day without sets. Its shares are then known in spite of
    /// any overlap, because the sum of its counts is capped at the segment's size.
    ///
    /// An overlap can also make up for installations that didn't report the field yet. The day then has clearly fewer
    /// labels per installation than `last_day`.
    fn is_reported_by_all(&self, path: &str, last_day: &Self) -> bool {
        let is_complete = |day: &Self| !is_large(day.size().saturating_sub(day.reporting(path)), day.size());
        let has_fewer_labels = 100 * self.sum_of_counts(path) * last_day.size()
            < MIN_LABELS_PERCENT * last_day.sum_of_counts(path) * self.size();

        is_complete(self) && is_complete(last_day) && !has_fewer_labels
    }

    /// Adds up the counts of a field's values. An installation with several values is counted once for each.
    fn sum_of_counts(&self, path: &str) -> u64 {
        self.values(path).iter().map(|(_, count)| count).sum()
    }
}

/// Returns whether `error` installations too many or too few would distort the shares among `total`.
fn is_large(error: u64, total: u64) -> bool {
    100 * error > MAX_OVERLAP_PERCENT * total
}
