//! The overview's history of the selected installations: their trend, churn and cohorts.

use std::collections::BTreeMap;

use super::Query;
use super::lifecycle::churn::{Churn, Newcomers};
use super::lifecycle::cohorts::{Cohort, Cohorts};
use super::segment::Segment;
use super::segment::comparison::Comparison;
use super::segment::row_filter::RowFilter;
use super::trend::TrendDay;
use crate::filter::RELEASE;
use crate::values::day::Day;

pub(crate) struct OverviewHistory {
    /// The charts' data points.
    pub(crate) trend: Vec<TrendDay>,
    /// `None` if there is no start day to compare with, or if any day since then is unknown.
    pub(crate) churn: Option<Churn>,
    /// New installations by day, including the known days before the period.
    pub(crate) cohorts: BTreeMap<Day, Cohort>,
    /// The first day that the cohorts cover, if earlier days are unknown.
    pub(crate) cohorts_since: Option<Day>,
    /// `None` if the page is unfiltered, or if there is no start day to compare with.
    pub(crate) newcomers: Option<Newcomers>,
}

impl OverviewHistory {
    /// Loads the history. `releases` contains a filter for each band of the release chart.
    pub(crate) async fn read(query: &Query<'_>, comparison: &Comparison, releases: &[RowFilter]) -> sqlx::Result<Self> {
        let churn = match query.past() {
            Some(start) => Churn::read(query, start, &comparison.selected).await?,
            None => None,
        };

        // Without a filter, the daily totals suffice. They are quick to read, and outlast `--retention`.
        if !query.url.is_filtered() {
            let trend = trend_from_counts(query, releases);
            let cohorts = cohorts_from_counts(query).await?;
            return Ok(Self { trend, churn, cohorts, cohorts_since: None, newcomers: None });
        }

        let cohorts = Cohorts::read(query, &[], Day::EPOCH).await?;
        Ok(Self {
            trend: query.trend(RELEASE, releases).await?,
            churn,
            cohorts: cohorts.by_day(),
            cohorts_since: cohorts.since,
            newcomers: Newcomers::read(query, comparison).await?,
        })
    }
}

fn trend_from_counts(query: &Query<'_>, releases: &[RowFilter]) -> Vec<TrendDay> {
    let trend_day = |day| {
        let segment = query.timeline.totals.get(&day).map(|counts| Segment::from_counts(query.audience, counts));
        TrendDay::new(day, segment.as_ref(), RELEASE, releases)
    };
    query.chart_days().into_iter().map(trend_day).collect()
}

async fn cohorts_from_counts(query: &Query<'_>) -> sqlx::Result<BTreeMap<Day, Cohort>> {
    let days = query.snapshot.daily_cohorts(query.timeline.last).await?;
    Ok(days.iter().map(|daily| (daily.day, Cohort::from_counts(daily))).collect())
}
