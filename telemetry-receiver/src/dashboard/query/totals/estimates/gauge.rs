//! Estimates a gauge's daily totals, and its baseline.

use std::collections::BTreeMap;

use super::read_counts;
use crate::catalogue::field::Field;
use crate::dashboard::audience::MIN_SAMPLE_SIZE;
use crate::dashboard::query::Query;
use crate::dashboard::query::timeline::active;
use crate::dashboard::query::totals::Total;
use crate::store::tables::counts::Count;
use crate::values::day::{Day, WEEK};

/// A gauge's estimated days. Those on which no active installation had the gauge are missing.
#[derive(Default)]
pub(crate) struct GaugeEstimates(BTreeMap<Day, EstimatedDay>);

struct EstimatedDay {
    amount: f64,
    /// The active installations whose last report included the gauge.
    reporting: u64,
}

/// One bucket on one day, across all releases.
#[derive(Default)]
struct Bucket {
    active: u64,
    /// The nodes that reported a value in the bucket on that day.
    nodes: i64,
    sum: f64,
}

impl GaugeEstimates {
    pub(crate) async fn read(query: &Query<'_>, gauge: &Field) -> sqlx::Result<Self> {
        // A bucket can have active installations but no reports, as on an idle weekend. Those installations keep their
        // last values, so the bucket keeps its last mean.
        let mut means = BTreeMap::new();

        let mut days = BTreeMap::new();
        for (day, counts) in read_counts(query, gauge).await? {
            let mut buckets = buckets(&counts);
            for (index, bucket) in buckets.iter().filter(|(_, bucket)| bucket.nodes > 0) {
                means.insert(*index, bucket.sum / bucket.nodes as f64);
            }

            buckets.retain(|_, bucket| bucket.active > 0);
            let amounts = buckets.iter().map(|(index, bucket)| Some(bucket.active as f64 * means.get(index)?));
            let reporting = buckets.values().map(|bucket| bucket.active).sum();
            if let (Some(amount), 1..) = (amounts.sum(), reporting) {
                days.insert(day, EstimatedDay { amount, reporting });
            }
        }
        Ok(Self(days))
    }

    pub(crate) fn on(&self, day: Day) -> Option<f64> {
        Some(self.0.get(&day)?.amount)
    }

    /// Makes the start of the period the baseline of the last day's total, if its sets have expired.
    pub(crate) fn compare(&self, query: &Query<'_>, total: &mut Total) {
        let Some(start) = query.start.filter(|start| query.has_expired(*start)) else { return };
        let Some(baseline) = self.0.get(&start) else { return };

        // In a field's first week, weekly reporters haven't all sent it yet.
        let week_before = start - WEEK;
        let is_in_first_week = query.timeline.has_reports(week_before) && !self.0.contains_key(&week_before);
        if baseline.reporting >= MIN_SAMPLE_SIZE && !is_in_first_week {
            total.baseline = Some(baseline.amount);
            total.is_baseline_estimated = true;
        }
    }
}

/// Adds up a day's counts by bucket index.
fn buckets(counts: &[Count]) -> BTreeMap<i64, Bucket> {
    let mut buckets = BTreeMap::<_, Bucket>::new();
    for count in counts {
        let Ok(index) = count.value.parse() else { continue };
        let bucket = buckets.entry(index).or_default();

        bucket.active += active(count).unwrap_or_default();
        if let Some((nodes, sum)) = count.nodes.zip(count.sum) {
            bucket.nodes += nodes;
            bucket.sum += sum;
        }
    }
    buckets
}
