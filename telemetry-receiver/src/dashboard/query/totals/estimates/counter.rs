//! Estimates a counter's daily totals, and its baseline week.

use std::collections::BTreeMap;

use super::read_counts;
use crate::catalogue::field::Field;
use crate::dashboard::audience::{MIN_SAMPLE_SIZE, Share};
use crate::dashboard::query::Query;
use crate::dashboard::query::timeline::{Timeline, active};
use crate::dashboard::query::totals::Total;
use crate::dashboard::query::totals::coverage::CoverageChange;
use crate::store::sets::integer_overflows::{can_overflow, has_large_ordinary_value, is_near_a_limit};
use crate::store::tables::counts::Count;
use crate::values::day::{Day, WEEK};

/// A counter's estimated days. Unknown days are missing, and so are those without any reports.
pub(crate) struct CounterEstimates(BTreeMap<Day, EstimatedDay>);

struct EstimatedDay {
    amount: f64,
    /// The share of the day's senders that included the counter.
    coverage: Share,
    /// The active installations whose last report included the counter.
    reporting: u64,
}

impl CounterEstimates {
    pub(crate) async fn read(query: &Query<'_>, counter: &Field) -> sqlx::Result<Self> {
        // The rules of `known_days` apply: an omitted counter is 0, whereas an increase is unknown if it is missing, and
        // in its lifetime total's first week.
        let unknown_first_days = if counter.is_increase() { WEEK - 1 } else { 0 };

        let mut days = BTreeMap::new();
        for (day, counts) in read_counts(query, counter).await?.into_iter().skip(unknown_first_days as usize) {
            if !query.timeline.has_reports(day) || (counts.is_empty() && counter.is_increase()) {
                continue;
            }
            let Some(amount) = amount(counter, &counts) else { continue };

            let coverage = Share { count: senders(&counts), of: senders(query.timeline.totals_of(day)) };
            let reporting = counts.iter().filter_map(active).sum();
            days.insert(day, EstimatedDay { amount, coverage, reporting });
        }
        Ok(Self(days))
    }

    pub(crate) fn on(&self, day: Day) -> Option<f64> {
        Some(self.0.get(&day)?.amount)
    }

    /// Returns whether the week ending on `last` has an estimate for each day with reports.
    pub(crate) fn has_week(&self, timeline: &Timeline, last: Day) -> bool {
        let is_covered = |day| self.0.contains_key(&day) || !timeline.has_reports(day);
        !self.0.is_empty() && (last - WEEK + 1).through(last).all(is_covered)
    }

    /// Makes the week ending on `last` the baseline of a later week's total, whose coverage is `now`.
    pub(in crate::dashboard) fn compare(&self, last: Day, now: Share, total: &mut Total) {
        let week: Vec<_> = self.0.range(last - WEEK + 1..=last).map(|(_, day)| day).collect();
        if week.iter().all(|day| day.reporting < MIN_SAMPLE_SIZE) {
            return;
        }

        total.baseline = Some(week.iter().map(|day| day.amount).sum::<f64>() / WEEK as f64);
        total.baseline_day = Some(last);
        total.is_baseline_estimated = true;

        let before = Share {
            count: week.iter().map(|day| day.coverage.count).sum(),
            of: week.iter().map(|day| day.coverage.of).sum(),
        };
        let change = CoverageChange { before, now };
        total.coverage_change = (change.is_large() && change.is_significant()).then_some(change);
    }
}

/// Sums a day's buckets, or returns `None` if the release that counted the day stored too little.
fn amount(counter: &Field, counts: &[Count]) -> Option<f64> {
    let mean = |count: &Count| count.sum.unwrap_or_default() / count.nodes.unwrap_or_default().max(1) as f64;
    let excludes_overflows = can_overflow(counter) && !has_large_ordinary_value(counts.iter().map(mean));

    let mut amount = 0.0;
    for count in counts {
        if excludes_overflows && is_near_a_limit(mean(count)) {
            continue;
        }

        // An installation isn't active on the day of its first report.
        let inactive_share = count.first_time? as f64 / count.installations?.max(1) as f64;
        amount += count.sum? * (1.0 - inactive_share);
    }
    Some(amount)
}

/// Counts the installations that reported on the day.
fn senders(counts: &[Count]) -> u64 {
    counts.iter().filter_map(|count| count.installations).sum::<i64>().unsigned_abs()
}
