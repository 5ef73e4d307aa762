//! Resolves what a field measures. A page's headline, its chart and "By version" all start from the result.
//!
//! | field | counter | labels | denominator |
//! |---|---|---|---|
//! | `crashes` | `crashes` | | |
//! | `failed`, with `"per": "served"` | `failed` | | `served` |
//! | `searches`, or its label `searches[slow]` | the sum of its labels | `searches[fast]`, `searches[slow]`, `searches[other]` | |
//!
//! "By version" also compares gauges. They are measured like `crashes`.

use std::ops::RangeInclusive;

use super::rollouts::{LeftOutVersions, Rollouts};
use crate::catalogue::field::Field;
use crate::catalogue::rates::MissingCounter;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::{KnownDay, KnownDays, week_until};
use crate::values::day::{Day, WEEK};

pub(crate) struct Measure {
    /// The field itself, or the sum of its labels.
    pub(crate) counter: Field,
    /// The counters of the field's labels, including those that are no longer listed. Empty if the field has none, or if
    /// the audience may not see them.
    pub(crate) labels: Vec<Field>,
    /// The days of `counter` and `labels`.
    pub(in crate::dashboard::query) days: UsableDays,
    /// The counter that the field's `per` names.
    pub(crate) per: Option<Denominator>,
}

/// The counter by which a rate is divided, and the reports that can be divided by it.
pub(crate) struct Denominator {
    pub(crate) counter: Field,
    days: UsableDays,
    pub(crate) missing: MissingCounter,
    pub(crate) left_out: LeftOutVersions,
}

/// The days on which a counter can be shown, and those on which it can also be compared.
#[derive(Clone)]
pub(in crate::dashboard::query) struct UsableDays {
    pub(in crate::dashboard::query) known: KnownDays,
    /// The first day after all those on which the counter was a gauge. It then kept only each day's last report.
    pub(in crate::dashboard::query) first_as_counter: Day,
}

impl Measure {
    /// Resolves one field. A label counter has the measure of its field.
    pub(crate) async fn read(query: &Query<'_>, field: &Field) -> sqlx::Result<Self> {
        Self::with_rollouts(query, field, &Rollouts::read(query, &[field]).await?).await
    }

    /// Returns the counter by which one of this measure's counters is divided, or `None` if that isn't a rate.
    ///
    /// Without `per`, a label is divided by the sum of all labels, which gives its share of the events.
    pub(crate) fn denominator(&self, counter: &Field) -> Option<&Field> {
        match &self.per {
            Some(per) => Some(&per.counter),
            None => counter.counted_label().map(|_| &self.counter),
        }
    }

    /// Returns the measure's counter that stands for a field: the label's own, or else [`Self::counter`].
    pub(crate) fn counter_of<'m>(&'m self, field: &'m Field) -> &'m Field {
        if field.counted_label().is_some() { field } else { &self.counter }
    }

    pub(crate) fn label(&self, label: &str) -> Option<&Field> {
        self.labels.iter().find(|counter| counter.counted_label() == Some(label))
    }

    /// Returns whether one of this measure's counters has the events of all labels together.
    pub(crate) fn is_sum_of_labels(&self, counter: &Field) -> bool {
        !self.labels.is_empty() && counter.path == self.counter.path
    }

    /// Returns the first day that can be compared, if the counter or its denominator was a gauge during the period. Its
    /// days as a gauge are too low, which would be blamed on the next release.
    pub(crate) fn late_start(&self, query: &Query<'_>) -> Option<Day> {
        let first = self.rate_days().first_as_counter;
        (first > query.url.period.first_day(query.timeline.last).max(Day::EPOCH)).then_some(first)
    }

    /// Returns the days on which the counters can be divided by their [denominator](Self::denominator), if they have one.
    pub(in crate::dashboard::query) fn rate_days(&self) -> &UsableDays {
        self.per.as_ref().map_or(&self.days, |per| &per.days)
    }

    /// Like [`Self::read`], for a page that has searched the versions for all of its rates at once.
    pub(super) async fn with_rollouts(query: &Query<'_>, field: &Field, rollouts: &Rollouts) -> sqlx::Result<Self> {
        let catalogue = query.catalogue;
        let sum = match &field.derived_from {
            Some(reported) => catalogue.label_sum(reported),
            None => query.stored_label_sum(field).await?,
        };
        let counter = sum.unwrap_or(field);

        let reported = catalogue.field(field.reported_path()).unwrap_or(field);
        let mut labels = Vec::new();
        if sum.is_some() {
            labels.extend(catalogue.label_counters_of(reported).into_iter().cloned());
            let ever_listed = query.snapshot.listed_labels(&reported.path);
            labels.extend(ever_listed.filter_map(|label| reported.counter_of_former_label(label)));
        }

        let days = UsableDays::read(query, counter).await?;
        let mut per = None;
        if query.audience.sees_totals()
            && let Some(denominator) = catalogue.denominator(counter)
        {
            let missing = reported.missing_counter();
            let days_of_denominator = UsableDays::read(query, denominator).await?;

            per = Some(Denominator {
                counter: denominator.clone(),
                days: days.divisible_by(&days_of_denominator),
                missing,
                left_out: rollouts.left_out(counter, denominator, missing),
            });
        }
        Ok(Self { counter: counter.clone(), labels, days, per })
    }
}

impl UsableDays {
    /// Returns the days in a range that can be compared with each other, oldest first.
    pub(in crate::dashboard::query) fn comparable(&self, days: RangeInclusive<Day>) -> Vec<KnownDay> {
        self.known.among(self.first_as_counter.max(*days.start())..=*days.end())
    }

    /// Returns whether the counter was no gauge in the week that ends on `last`.
    pub(super) fn has_all_values(&self, last: Day) -> bool {
        last - WEEK + 1 >= self.first_as_counter
    }

    /// Returns whether every day of the week that ends on `last` has the counter's sets.
    pub(super) fn has_sets(&self, last: Day) -> bool {
        self.known.are_known(week_until(last))
    }

    async fn read(query: &Query<'_>, field: &Field) -> sqlx::Result<Self> {
        let mut first_as_counter = Day::EPOCH;
        if field.is_counter()
            && let Some(last) = query.snapshot.last_day_as_gauge(field.reported_path()).await?
        {
            first_as_counter = last + 1;
        }
        Ok(Self { known: query.days_of(&field.path).await?, first_as_counter })
    }

    /// Returns the days of a rate. Values that one side has lost as a gauge would distort it, so those days are unknown.
    fn divisible_by(&self, denominator: &Self) -> Self {
        let first_as_counter = self.first_as_counter.max(denominator.first_as_counter);
        let mut known = self.known.since(first_as_counter);
        known.intersect(&denominator.known);
        Self { known, first_as_counter }
    }
}
