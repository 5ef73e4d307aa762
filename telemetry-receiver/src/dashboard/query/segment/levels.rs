//! The filters `_idle` and `_falling`, which go by each installation's *level* of a number.
//!
//! A level is a bucket: a counter's highest of the last seven days, or a gauge's last. A counter is *idle* at the level 0.
//! A number is *falling* if its level is at least two buckets lower than 28 days earlier, which means less than half.
//! Both become flags, which an installation lacks if its level is unknown.

use std::collections::BTreeMap;

use croaring::Bitmap;

use super::unknown_values::in_week;
use crate::catalogue::field::Field;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::{FALL_DAYS, KnownDay};
use crate::filter::{WeekFilter, counted_field, week_of};
use crate::store::sets::{ACTIVE, ALL, Sets, persistent, union};
use crate::values::ranges::Range;

/// One bucket would be too few, because a steady number can cross a bucket's limit.
const FALL_BUCKETS: i64 = 2;

/// The installations at each level. None is in two sets.
#[derive(Clone, Default)]
pub(in crate::dashboard::query) struct Levels(BTreeMap<i64, Bitmap>);

impl Levels {
    /// Loads the levels of a number on a day.
    pub(in crate::dashboard::query) async fn read(
        query: &Query<'_>,
        field: &Field,
        day: KnownDay,
    ) -> sqlx::Result<Self> {
        let mut levels = Self::default();
        if !field.is_counter() {
            levels.raise(buckets(&query.snapshot.sets(day, &[&field.path]).await?, &field.path));
            return Ok(levels);
        }

        levels.raise(buckets(&query.week(&field.path, day).await?, &week_of(&field.path)));

        // An omitted counter is 0, but an omitted total says nothing about its increase.
        if !field.is_increase() {
            let omitting = in_week(query, ALL, "", day).await? - levels.installations();
            *levels.0.entry(0).or_default() |= omitting;
        }
        Ok(levels)
    }

    /// Moves the installations of each set to its level, unless they have a higher one.
    pub(in crate::dashboard::query) fn raise<'s>(&mut self, sets: impl IntoIterator<Item = (i64, &'s Bitmap)>) {
        for (level, installations) in sets {
            *self.0.entry(level).or_default() |= installations;
        }

        let mut higher = Bitmap::new();
        for installations in self.0.values_mut().rev() {
            *installations -= &higher;
            higher |= &*installations;
        }
    }

    /// Iterates over the levels and their installations, lowest first.
    pub(in crate::dashboard::query) fn iter(&self) -> impl Iterator<Item = (i64, &Bitmap)> {
        self.0.iter().map(|(level, installations)| (*level, installations))
    }

    /// Returns the installations that have a level, but no event of this counter.
    pub(in crate::dashboard::query) fn idle(&self, counter: &Field) -> Bitmap {
        let lowest_in_use = counter.kind.scale().map_or(1, |scale| Range::above_zero(scale).first);
        union(self.0.range(..lowest_in_use).map(|(_, installations)| installations)).into_owned()
    }

    /// Returns the installations whose level has fallen since the `earlier` ones.
    pub(in crate::dashboard::query) fn falling(&self, earlier: &Self) -> Bitmap {
        let mut falling = Bitmap::new();
        let mut far_lower = Bitmap::new();
        let mut levels = self.iter().peekable();

        for (earlier_level, installations) in earlier.iter() {
            while let Some((_, lower)) = levels.next_if(|(level, _)| *level <= earlier_level - FALL_BUCKETS) {
                far_lower |= lower;
            }
            falling |= installations & &far_lower;
        }

        // Without a persistent identifier, the same number belonged to another installation on the earlier day.
        persistent(&falling)
    }

    fn installations(&self) -> Bitmap {
        union(self.0.values()).into_owned()
    }
}

impl Query<'_> {
    /// Returns whether the last day is known for a field's week filter.
    pub(crate) async fn can_filter_by(&self, filter: WeekFilter, field: &Field) -> sqlx::Result<bool> {
        Ok(self.days_of(&filter.field(&field.path)).await?.get(self.timeline.last).is_some())
    }

    /// Loads the sets of a [week filter's](WeekFilter) special field. The day must be known for it.
    pub(in crate::dashboard::query) async fn week_filter_sets(
        &self,
        filter: WeekFilter,
        path: &str,
        day: KnownDay,
    ) -> sqlx::Result<Sets> {
        if filter == WeekFilter::Values {
            return self.week(path, day).await;
        }
        let Some(field) = counted_field(self.catalogue, path) else { return Ok(Sets::default()) };
        let levels = Levels::read(self, field, day).await?;

        let (selected, known) = if filter == WeekFilter::Falling {
            let Some(earlier) = self.days.get(day.day() - FALL_DAYS) else { return Ok(Sets::default()) };
            let earlier = Levels::read(self, field, earlier).await?;
            (levels.falling(&earlier), levels.installations() & earlier.installations())
        } else if field.is_increase() {
            (levels.idle(field), levels.installations())
        } else {
            // An installation stays active for one day longer than its report stays in the week.
            let active = self.snapshot.set(day, ACTIVE, "").await?;
            (levels.idle(field) | (&active - &levels.installations()), active)
        };

        let mut sets = Sets::default();
        sets.add(&filter.field(path), "false", known - &selected);
        sets.add(&filter.field(path), "true", selected);
        Ok(sets)
    }
}

/// Iterates over the index and the installations of each of a number's buckets.
pub(in crate::dashboard::query) fn buckets<'s>(
    sets: &'s Sets,
    field: &str,
) -> impl Iterator<Item = (i64, &'s Bitmap)> + use<'s> {
    sets.values(field).filter_map(|(bucket, installations)| Some((bucket.parse().ok()?, installations)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::sets::ONE_DAY;

    /// Puts each installation at the highest level that it is listed with.
    fn levels(sets: &[(i64, &[u32])]) -> Levels {
        let mut levels = Levels::default();
        for (level, installations) in sets {
            levels.raise([(*level, &Bitmap::of(installations))]);
        }
        levels
    }

    #[test]
    fn falling_takes_two_buckets_below_the_highest_level() {
        let earlier = levels(&[(5, &[1, 2, 3, 4]), (2, &[5]), (1, &[6])]);
        let now = levels(&[(4, &[1, 3]), (3, &[2]), (0, &[3, 5, 6, 7])]);

        assert_eq!(now.falling(&earlier).to_vec(), [2, 5]);
    }

    #[test]
    fn installation_without_a_persistent_identifier_is_never_falling() {
        assert!(levels(&[(0, &[ONE_DAY])]).falling(&levels(&[(9, &[ONE_DAY])])).is_empty());
    }
}
