//! Separates random outliers, such as from a full disk, from *victims*: installations hit by a version's regression.
//!
//! Outliers are found separately for each day, at three levels:
//!
//! 1. In the whole fleet, before any filter, one or two outliers are dropped. A small version or segment has too few
//!    installations to show that a machine in a crash loop is an outlier.
//! 2. A version's average drops the outliers of that version, because a few large customers would make it look bad.
//! 3. Report pairs exclude the outliers of both days, except post-upgrade outliers that [are victims](Outliers::are_victims).
//!
//! An outlier of a rate must also [have a high rate](crate::dashboard::query::counters::rates::is_outlier).

use super::pairs::Report;
use crate::dashboard::query::counters::rates::{Quotient, is_outlier};
use crate::dashboard::query::totals::outliers::{INSTALLATIONS_PER_OUTLIER, MAX_OUTLIERS, MIN_GAP_BUCKETS};

/// Fewer outliers than this are treated as coincidence rather than a regression.
const MIN_VICTIMS: usize = 3;

/// To blame a version, outlier values must be this many times as frequent in it as in each baseline.
const VICTIM_FREQUENCY: u64 = 3;

/// The outliers among some reports of one day.
#[derive(Default)]
pub(super) struct Outliers {
    /// The outliers' reports, highest first.
    reports: Vec<Report>,
    /// The number of reports among which they were found.
    among: u64,
}

/// Keeps the highest of the reports that it is shown, which are enough to find the outliers.
#[derive(Default)]
pub(super) struct Highest {
    /// The highest reports above 0, in descending order. There is one more than there can be outliers.
    reports: Vec<Report>,
    /// The bucket that a report must exceed to be among them.
    threshold: i64,
    count: u64,
    /// The sums of all reports. Only a rate needs them.
    sums: Quotient,
}

/// Returns the whole fleet's outliers, unless there are enough of them to suggest a regression.
pub(super) fn isolated_outliers(fleet: impl Iterator<Item = Report>) -> Outliers {
    let outliers = Outliers::find(fleet);
    if outliers.reports.len() < MIN_VICTIMS { outliers } else { Outliers::default() }
}

impl Outliers {
    pub(super) fn find(reports: impl Iterator<Item = Report>) -> Self {
        let mut highest = Highest::default();
        reports.for_each(|report| highest.add(report));
        highest.outliers()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.reports.is_empty()
    }

    #[inline]
    pub(super) fn contains(&self, report: &Report) -> bool {
        self.reports.iter().any(|outlier| outlier.installation == report.installation)
    }

    /// Returns whether a version caused its outliers, because such values are rare in both baselines.
    ///
    /// Comparing with the whole fleet a week earlier rules out routine bursts. Comparing with the other versions on the
    /// same day rules out an outage that hits only a few installations.
    pub(super) fn are_victims(
        &self,
        week_ago: impl Iterator<Item = Report>,
        other_versions: impl Iterator<Item = Report>,
    ) -> bool {
        self.reports.len() >= MIN_VICTIMS && self.are_rare_in(week_ago) && self.are_rare_in(other_versions)
    }

    fn are_rare_in(&self, baseline: impl Iterator<Item = Report>) -> bool {
        let Some(lowest) = self.reports.last() else { return false };

        let mut size = 0;
        let mut as_high = 0;
        for report in baseline {
            size += 1;
            as_high += u64::from(report.bucket >= lowest.bucket);
        }

        // The two shares are cross-multiplied, because a baseline can be empty.
        self.reports.len() as u64 * size >= VICTIM_FREQUENCY * as_high * self.among
    }
}

impl Highest {
    #[inline]
    pub(super) fn add(&mut self, report: Report) {
        self.count += 1;
        self.sums += report.quotient();
        if report.bucket > self.threshold {
            self.insert(report);
        }
    }

    /// Returns the reports above the lowest gap that leaves few enough of them. The distance from 0 is no gap.
    pub(super) fn outliers(mut self) -> Outliers {
        let limit = MAX_OUTLIERS.min(self.count / INSTALLATIONS_PER_OUTLIER) as usize;
        let mut neighbours = self.reports.array_windows().take(limit);
        let gap = neighbours.rposition(|[higher, lower]| higher.bucket - lower.bucket > MIN_GAP_BUCKETS);

        self.reports.truncate(gap.map_or(0, |index| index + 1));

        let mut others = self.sums;
        for report in &self.reports {
            others -= report.quotient();
        }
        self.reports.retain(|report| report.denominator.is_none() || is_outlier(report.quotient(), others));
        Outliers { reports: self.reports, among: self.count }
    }

    fn insert(&mut self, report: Report) {
        let place = self.reports.partition_point(|higher| higher.bucket >= report.bucket);
        self.reports.insert(place, report);

        self.reports.truncate(MAX_OUTLIERS as usize + 1);
        if let Some(lowest) = self.reports.get(MAX_OUTLIERS as usize) {
            self.threshold = lowest.bucket;
        }
    }
}
