//! Derives a counter, the *increase*, from each lifetime total.
//!
//! The increase is an installation's highest total of the day, minus its highest of the seven days before:
//!
//! | day | totals of its nodes | increase | why |
//! |---|---|---|---|
//! | 1 | 0 | none | there is no earlier report |
//! | 2 | 50, 0 | 0 | some nodes send 0 while they don't know the total |
//! | 3 | 53, 0 | 3 | |
//! | 4 | 20 | 0 | only a clone or a lagging node reported |
//! | 5 | 55, 20 | 2 | the way back up to 53 has been counted already |
//!
//! Increases don't roll forward: a report would then affect 14 days, and only 7 are rolled up again when it changes.

use super::day_reader::Installation;
use crate::catalogue::field::increase_of;
use crate::policy::ACTIVE_DAYS;
use crate::store::database::Store;
use crate::store::sets::exact_totals::ExactTotals;
use crate::store::sets::{ONE_DAY, Sets};
use crate::values::day::Day;

/// One lifetime total on the day that is being rolled up.
pub(super) struct LifetimeTotal<'r> {
    path: &'r str,
    highest_before: ExactTotals,
    today: ExactTotals,
}

impl<'r> LifetimeTotal<'r> {
    /// Loads the total's values in the week before `day`.
    pub(super) async fn read(store: &Store, day: Day, path: &'r str) -> sqlx::Result<Self> {
        let field = ExactTotals::field(path);
        let week = store.snapshot().await?.sets_by_day(day - ACTIVE_DAYS..=day - 1, &[&field]).await?;

        let mut highest_before = ExactTotals::default();
        for sets in week.into_values() {
            highest_before.keep_higher(ExactTotals::from_sets(&sets, path));
        }
        Ok(Self { path, highest_before, today: ExactTotals::default() })
    }

    /// Records an installation's total, and adds the increase to its fields.
    pub(super) fn add(&mut self, installation: &mut Installation) {
        let Installation { number: number @ ..ONE_DAY, nodes } = installation else { return };
        let Some(total) = nodes.iter().filter_map(|node| node.fields.get(self.path)?.as_u64()).max() else { return };
        self.today.insert(*number, total);

        let increase = match self.highest_before.get(*number) {
            None => return,
            Some(0) => 0,
            Some(before) => total.saturating_sub(before),
        };

        // Counters are summed across nodes, so only one node gets the increase.
        if let Some(newest) = nodes.iter_mut().max_by_key(|node| node.received) {
            newest.fields.insert(increase_of(self.path), increase.into());
        }
    }

    /// Adds the day's exact totals to its sets, for the increases of the next seven days.
    pub(super) fn finish(self, sets: &mut Sets) {
        self.today.add_to(sets, self.path);
    }
}
