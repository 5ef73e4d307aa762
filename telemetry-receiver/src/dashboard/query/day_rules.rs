//! Decides which [days are known](super::known_days) for a page's period, its filter and each of its fields.

use super::Query;
use super::known_days::{KnownDays, week_until};
use crate::catalogue::field::{Field, total_of_increase};
use crate::catalogue::label_counters::sum_of_labels;
use crate::dashboard::url_parameters::PERIODS;
use crate::filter::{GONE, WeekFilter, counted_field, path_of_sets};
use crate::store::sets::is_special;
use crate::values::day::{Day, WEEK};

impl Query<'_> {
    /// Returns whether a field is a derived counter that a recount may have yet to add to the last day.
    ///
    /// A recount starts with the oldest day, so the days that it hasn't reached would look like 0.
    pub(crate) async fn awaits_recount(&self, field: &str) -> sqlx::Result<bool> {
        if total_of_increase(field).is_none() && !self.catalogue.label_counters.contains_key(field) {
            return Ok(false);
        }
        self.snapshot.awaits_recount(self.timeline.last).await
    }

    /// Returns whether the last seven days still have installation sets, which counter figures require.
    pub(crate) fn has_last_week(&self) -> bool {
        self.days.are_known(week_until(self.timeline.last))
    }

    /// Returns whether `--retention` has deleted a day's sets.
    pub(crate) fn has_expired(&self, day: Day) -> bool {
        !self.days.are_known(day..=day)
    }

    /// Returns whether the selected period has days whose sets have expired.
    pub(crate) fn period_has_expired_days(&self) -> bool {
        // With the `_gone` filter, the timeline ends where the period starts.
        let start = self.timeline.start(self.url.period, |day| self.timeline.has_counts(day));
        !self.url.selection.has(GONE) && start.is_some_and(|start| !self.days.are_known(start..=self.timeline.last))
    }

    /// Returns the first day with stored reports after the last one whose sets have expired. Sets last a week longer.
    pub(crate) async fn first_stored_day(&self) -> sqlx::Result<Option<Day>> {
        let Some(with_sets) = self.days.latest_run().first().map(|first| first.day()) else { return Ok(None) };
        Ok(self.snapshot.first_day_with_reports(with_sets).await?.or(Some(with_sets)))
    }

    /// Returns whether any shorter period has no unknown days, so that its churn can be computed.
    pub(crate) fn can_follow_shorter_period(&self) -> bool {
        let shorter = PERIODS.into_iter().filter(|period| period.days < self.url.period.days);
        let mut starts = shorter.filter_map(|period| self.timeline.start(period, |day| self.timeline.has_counts(day)));
        starts.any(|start| self.days.is_in_latest_run(start))
    }

    /// Loads the days that are known for all fields of the filter.
    pub(super) async fn read_filter_days(&self) -> sqlx::Result<KnownDays> {
        let mut days = self.days.clone();
        for field in self.needed_sets(&[]) {
            // Skip special sets: if one is missing, it is empty rather than unknown.
            if !is_special(&field) || WeekFilter::of(&field).is_some() {
                days.intersect(&self.days_of(&field).await?);
            }
        }
        Ok(days)
    }

    /// Finds the page's first day. Without a filter it can be earlier, because daily totals outlast sets.
    pub(super) fn find_start(&self) -> Option<Day> {
        if !self.url.is_filtered() {
            return self.timeline.start(self.url.period, |day| self.timeline.has_counts(day));
        }

        // With the `_gone` filter, the page covers only one day.
        self.history_start?;
        let days = &self.filter_days;
        self.timeline.start(self.url.period, |day| days.is_in_latest_run(day) && !days.is_in_first_week(day))
    }

    /// Returns the days on which a field's values are known.
    pub(super) async fn days_of(&self, field: &str) -> sqlx::Result<KnownDays> {
        if let Some(days) = self.field_days.lock().await.get(field) {
            return Ok(days.clone());
        }

        let days = self.read_days_of(field).await?;
        self.field_days.lock().await.insert(field.to_owned(), days.clone());
        Ok(days)
    }

    /// Returns the day from which weekly reporters have an increase too, given its first day with sets or totals.
    pub(super) async fn first_complete_day(&self, increase: &str, first_stored: Day) -> sqlx::Result<Day> {
        // Counts never expire, so they show whether the increase began earlier. The second week bridges an outage.
        let earlier = self.snapshot.counts(first_stored - 2 * WEEK..=first_stored - 1, &[increase]).await?;
        Ok(earlier.first().map_or(first_stored, |count| count.day) + WEEK - 1)
    }

    async fn read_days_of(&self, field: &str) -> sqlx::Result<KnownDays> {
        let path = path_of_sets(field);
        let is_counter = counted_field(self.catalogue, path).is_some_and(Field::is_counter);
        let label_counter = self.catalogue.label_counters.get(path);
        let stored = self.snapshot.days_with(label_counter.map_or(path, Field::reported_path)).await?;

        let days = if let Some(counter) = label_counter {
            self.days
                .of_label_counter(&stored, &self.snapshot.days_with(&sum_of_labels(counter.reported_path())).await?)
        } else if total_of_increase(path).is_some() {
            let is_pending = !stored.contains(&self.timeline.last) && self.awaits_recount(path).await?;
            let first_complete = self.first_complete_day(path, stored.first().copied().unwrap_or(Day::EPOCH)).await?;
            if is_pending { self.days.none() } else { self.days.of_increase(&stored, first_complete) }
        } else if is_counter {
            self.days.of_counter(&stored)
        } else {
            self.days.of_field(&stored, &self.timeline)
        };

        let Some((filter, _)) = WeekFilter::of(field) else { return Ok(days) };
        let days = if is_counter { days.of_weeks() } else { days };
        Ok(if filter == WeekFilter::Falling { days.of_falling() } else { days })
    }
}
