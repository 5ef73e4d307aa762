//! Reads one day's reports into plain rows, so that the comparison can loop over them.

use std::collections::BTreeSet;
use std::sync::Arc;

use croaring::Bitmap;

use super::attribution::{AttributedDay, VersionReports};
use super::outliers::{Outliers, isolated_outliers};
use super::pairing::RowsByVersion;
use super::pairs::Report;
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::counters::day::{CounterDay, paths};
use crate::dashboard::query::counters::measure::Measure;
use crate::dashboard::query::counters::rates::RateDay;
use crate::store::sets::columns::{Column, mark};
use crate::store::sets::numbers::Numbers;
use crate::store::sets::{Sets, union};
use crate::values::day::Day;

/// The low bits of a row's mark hold its days, and the others its version.
const DAY_BITS: u32 = 3;

/// One day's unfiltered reports of a measure.
pub(super) struct ReportDay {
    pub(super) rows: Arc<Rows>,
    /// The values of each compared counter.
    pub(super) by_counter: Vec<Reports>,
}

/// The reports of a day that belong to a version, without their values.
pub(super) struct Rows {
    pub(super) day: Day,
    /// The installations that reported. For a gauge or an increase, only those whose report has the field.
    pub(super) senders: Bitmap,
    /// The senders whose report covers a known number of days.
    pub(super) with_predecessor: Bitmap,
    /// The senders whose value or denominator is an integer overflow. Their reports have no rows.
    pub(super) overflows: Bitmap,
    /// The reports of each version, the oldest version first.
    pub(super) versions: Vec<VersionReports>,
    /// The sort keys of the versions that sent the field.
    pub(super) with_field: BTreeSet<String>,
    /// The reports of all versions.
    pub(super) attributed: Bitmap,
    /// The installation of each row, in ascending order.
    pub(super) installations: Vec<u32>,
    /// Each row's index in `versions`, and the days since its previous report, which are 0 if unknown.
    marks: Vec<u32>,
}

/// One counter's values in a day's [`Rows`].
pub(super) struct Reports {
    pub(super) rows: Arc<Rows>,
    values: Arc<Column>,
    /// The values of a rate's denominator. The labels of a field share them.
    denominator: Option<Arc<Column>>,
    /// The one or two outliers of the whole fleet, which no average or pair includes.
    pub(super) isolated_outliers: Outliers,
}

impl ReportDay {
    /// Loads the values of these `counters` of a measure.
    pub(super) async fn read(
        query: &Query<'_>,
        measure: &Measure,
        counters: &[&Field],
        attributed: AttributedDay,
    ) -> sqlx::Result<Self> {
        let day = attributed.day;
        let mut total = CounterDay::open(query, measure, &measure.counter, day, &attributed.senders).await?;
        let mut overflows = total.overflows().clone();
        let mut left_out = Bitmap::new();
        let mut denominator = None;
        if let Some(mut rate) = RateDay::open(measure, &mut total).await? {
            overflows = rate.overflows();
            denominator = Some(rate.denominator.numbers().await?.clone());
            left_out = rate.left_out.all;
        }
        overflows &= &*attributed.senders;

        let rows = Arc::new(Rows::new(attributed, &measure.counter, total.ranges().await?, overflows, &left_out));

        let column = |sets: &Sets, field: &Field| {
            Arc::new(
                Numbers::of_field(sets, field).map(|numbers| numbers.column(&rows.installations)).unwrap_or_default(),
            )
        };
        let total = column(total.numbers().await?, &measure.counter);
        let per = denominator.zip(measure.per.as_ref()).map(|(sets, per)| column(&sets, &per.counter));

        let mut by_counter = Vec::new();
        for counters in counters.chunks(query.numbers_per_query()) {
            let labels: Vec<_> = counters.iter().copied().filter(|counter| counter.counted_label().is_some()).collect();
            let sets =
                if labels.is_empty() { Sets::default() } else { query.snapshot.numbers(day, &paths(&labels)).await? };

            for counter in counters {
                let (values, denominator) = match counter.counted_label() {
                    Some(_) => (column(&sets, counter), Some(per.as_ref().unwrap_or(&total))),
                    None => (Arc::clone(&total), per.as_ref()),
                };
                by_counter.push(Reports::new(Arc::clone(&rows), values, denominator.cloned()));
            }
        }
        Ok(Self { rows, by_counter })
    }

    /// Iterates over the denominators of some rows. All rates of a measure have the same ones, and other fields none.
    pub(super) fn denominators(&self, rows: &RowsByVersion) -> impl Iterator<Item = f64> {
        let column = self.by_counter.iter().find_map(|reports| reports.denominator.as_ref());
        rows.iter().flatten().filter_map(move |row| Some(column?.get(*row as usize)?.number))
    }
}

impl Rows {
    /// Returns the index of a row's version.
    #[inline]
    pub(super) fn version(&self, row: usize) -> usize {
        (self.marks[row] >> DAY_BITS) as usize
    }

    fn new(day: AttributedDay, field: &Field, buckets: &Sets, overflows: Bitmap, left_out: &Bitmap) -> Self {
        let AttributedDay { day, senders: reported, mut intervals, mut with_predecessor, mut versions } = day;

        // Products omit counters that are 0, but a missing gauge or increase is unknown.
        let mut senders = &*reported - left_out;
        if !field.is_counter() || field.is_increase() {
            senders &= &*buckets.installations(&field.path);
        }
        if !field.is_counter() {
            intervals = [(1, senders.clone())].into();
            with_predecessor = senders.clone();
        }

        let unknown = (&*reported - &senders) | &overflows;
        for version in &mut versions {
            version.installations -= &unknown;
        }
        versions.retain(|version| !version.installations.is_empty());

        let attributed = union(versions.iter().map(|version| &version.installations)).into_owned();
        let installations = attributed.to_vec();
        let version_marks = (0..).zip(&versions).map(|(index, version)| (index << DAY_BITS, &version.installations));
        let day_marks = intervals.iter().map(|(days, senders)| (*days as u32, senders));
        let marks = mark(&installations, version_marks.chain(day_marks));

        let is_sent_by = |version: &&VersionReports| {
            buckets.values(&field.path).any(|(_, set)| set.intersect(&version.installations))
        };
        let with_field = versions.iter().filter(is_sent_by).map(|version| version.sort_key.clone()).collect();

        Self {
            day: day.day(),
            senders,
            with_predecessor,
            overflows,
            with_field,
            versions,
            attributed,
            installations,
            marks,
        }
    }
}

impl Reports {
    /// Returns a row's report. A missing counter is 0, and a report without a predecessor stands for one day.
    #[inline(always)]
    pub(super) fn get(&self, row: usize) -> Report {
        let value = self.values.get(row).unwrap_or_default();
        Report {
            installation: self.rows.installations[row],
            value: value.number,
            bucket: value.bucket,
            days: f64::from((self.rows.marks[row] % (1 << DAY_BITS)).max(1)),
            denominator: self.denominator.as_ref().map(|values| values.get(row).unwrap_or_default().number),
        }
    }

    /// Like [`Self::get`], but returns `None` for an [isolated outlier](isolated_outliers).
    #[inline(always)]
    pub(super) fn ordinary(&self, row: usize) -> Option<Report> {
        let report = self.get(row);
        if self.isolated_outliers.contains(&report) { None } else { Some(report) }
    }

    /// Iterates over the reports of the whole fleet.
    pub(super) fn all(&self) -> impl Iterator<Item = Report> {
        (0..self.rows.installations.len()).map(|row| self.get(row))
    }

    fn new(rows: Arc<Rows>, values: Arc<Column>, denominator: Option<Arc<Column>>) -> Self {
        let mut reports = Self { rows, values, denominator, isolated_outliers: Outliers::default() };
        reports.isolated_outliers = isolated_outliers(reports.all());
        reports
    }
}
