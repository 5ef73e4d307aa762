//! Loads a field's values in one day's reports.

use std::sync::Arc;

use croaring::Bitmap;
use hashbrown::HashMap;

use super::attribution::{AttributedDay, Gaps, VersionReports};
use super::outliers::{Subset, isolated_outliers};
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::counters::day::CounterDay;
use crate::filter::{Condition, Values};
use crate::store::sets::numbers::Numbers;
use crate::store::sets::{Sets, digits_of, union};
use crate::values::day::Day;
use crate::values::ranges::Range;

/// One day's unfiltered reports. The nodes of an installation are combined into one report.
pub(super) struct Reports<'a> {
    pub(super) day: Day,
    pub(super) values: Arc<FieldValues<'a>>,
    /// The values of a rate's denominator. The labels of a field share them.
    pub(super) denominator: Option<Arc<FieldValues<'a>>>,
    /// The installations that reported. For a gauge or an increase, only those whose report has the field.
    pub(super) senders: Bitmap,
    /// The senders whose value or denominator is an integer overflow. Their reports aren't attributed to any version.
    pub(super) overflows: Bitmap,
    /// The reports that belong to each version, the oldest version first.
    pub(super) versions: Vec<VersionReports>,
    /// The reports that belong to any version.
    pub(super) attributed: Bitmap,
    /// The one or two outliers of the whole fleet, which no average or pair includes.
    pub(super) isolated_outliers: Bitmap,
    gaps: Gaps,
}

/// One field's values on one day.
pub(super) struct FieldValues<'a> {
    pub(super) field: &'a Field,
    /// The sets for each bucket and each binary digit of the position within it.
    sets: Sets,
    /// The installations whose value is above 0.
    pub(super) with_any: Bitmap,
    overflows: Bitmap,
}

impl<'a> FieldValues<'a> {
    pub(super) async fn read(query: &Query<'_>, field: &'a Field, attributed: &AttributedDay) -> sqlx::Result<Self> {
        let AttributedDay { day, senders, .. } = attributed;

        // A gauge can't overflow like a counter: 2³¹ and 2³² are ordinary sizes and limits.
        let (sets, overflows) = if field.is_counter() {
            let counter_day = CounterDay::open(query, field, *day, senders, Sets::default()).await?;
            let overflows = counter_day.overflows() & senders;
            (counter_day.into_numbers().await?, overflows)
        } else {
            (query.stored_sets(*day, &[&field.path, &digits_of(&field.path)]).await?, Bitmap::new())
        };
        Ok(Self { field, with_any: with_any(field, &sets), sets, overflows })
    }

    /// Returns whether any of these installations sent the field.
    pub(super) fn is_sent_by(&self, installations: &Bitmap) -> bool {
        self.sets.values(&self.field.path).any(|(_, with_value)| with_value.intersect(installations))
    }

    pub(super) fn sum(&self, installations: &Bitmap) -> f64 {
        Numbers::of_field(&self.sets, self.field).map_or(0.0, |numbers| numbers.sum(installations))
    }

    /// Groups installations by their value, unless that is 0.
    fn nonzero(&self, installations: &Bitmap) -> Vec<(f64, Bitmap)> {
        let Some(numbers) = Numbers::of_field(&self.sets, self.field) else { return Vec::new() };
        numbers.nonzero(installations).collect()
    }
}

impl<'a> Reports<'a> {
    pub(super) fn new(
        attributed: &AttributedDay,
        values: Arc<FieldValues<'a>>,
        denominator: Option<Arc<FieldValues<'a>>>,
    ) -> Self {
        let field = values.field;

        // Products omit counters that are 0, but a missing gauge or increase is unknown.
        let mut senders = attributed.senders.clone();
        if !field.is_counter() || field.is_increase() {
            senders &= &*values.sets.installations(&field.path);
        }
        let gaps = if field.is_counter() { attributed.gaps.clone() } else { Gaps::from([(1, senders.clone())]) };

        let mut overflows = values.overflows.clone();
        if let Some(denominator) = &denominator {
            overflows |= &denominator.overflows;
        }

        let unknown = (&attributed.senders - &senders) | &overflows;
        let mut versions = attributed.versions.clone();
        for version in &mut versions {
            version.installations -= &unknown;
        }
        versions.retain(|version| !version.installations.is_empty());

        let mut reports = Self {
            day: attributed.day.day(),
            values,
            denominator,
            senders,
            overflows,
            attributed: union(versions.iter().map(|version| &version.installations)).into_owned(),
            versions,
            isolated_outliers: Bitmap::new(),
            gaps,
        };
        reports.isolated_outliers = isolated_outliers(reports.subset(&reports.attributed));
        reports
    }

    pub(super) fn subset<'r>(&'r self, installations: &'r Bitmap) -> Subset<'r> {
        Subset { field: self.values.field, numbers: &self.values.sets, installations }
    }

    /// Returns the installations whose value is in a higher bucket than in the `other` reports.
    pub(super) fn higher_than(&self, other: &Self) -> Bitmap {
        let mut other_buckets = other.subset(&other.senders).buckets().into_iter().peekable();
        let mut lower = Bitmap::new();
        let mut higher = Bitmap::new();

        for (index, bucket) in self.subset(&self.senders).buckets() {
            while let Some((_, other_bucket)) = other_buckets.next_if(|(other_index, _)| *other_index < index) {
                lower |= other_bucket;
            }
            higher |= bucket & &lower;
        }
        higher
    }

    /// Returns each installation's non-zero value per day covered, or its rate. Reports without a predecessor are
    /// skipped, and so are those whose denominator is 0.
    pub(super) fn quotients(&self, installations: &Bitmap) -> Vec<(u32, f64)> {
        let mut quotients = Vec::new();

        let Some(denominator) = &self.denominator else {
            for (gap, senders) in &self.gaps {
                for (value, senders) in self.values.nonzero(&(senders & installations)) {
                    quotients.extend(senders.iter().map(|installation| (installation, value / *gap as f64)));
                }
            }
            return quotients;
        };

        let mut divisors = HashMap::new();
        for (divisor, senders) in denominator.nonzero(&(installations & &self.values.with_any)) {
            divisors.extend(senders.iter().map(|installation| (installation, divisor)));
        }
        for (value, senders) in self.values.nonzero(installations) {
            let quotient = |installation| Some((installation, value / divisors.get(&installation)?));
            quotients.extend(senders.iter().filter_map(quotient));
        }
        quotients
    }

    /// Counts those of these installations whose previous report is at most a week old.
    pub(super) fn with_predecessor(&self, installations: &Bitmap) -> u64 {
        self.gaps.values().map(|senders| senders.and_cardinality(installations)).sum()
    }

    /// Returns how many days these installations' reports cover. A report without a predecessor covers one day.
    pub(super) fn days(&self, installations: &Bitmap) -> u64 {
        let silent_days = self.gaps.range(2..).map(|(gap, senders)| (gap - 1) * senders.and_cardinality(installations));
        installations.cardinality() + silent_days.sum::<u64>()
    }
}

fn with_any(field: &Field, numbers: &Sets) -> Bitmap {
    let Some(above_zero) = field.kind.scale().map(Range::above_zero) else { return Bitmap::new() };
    numbers.matching(&[Condition::new(&field.path, Values::Range(above_zero))]).into_owned()
}
