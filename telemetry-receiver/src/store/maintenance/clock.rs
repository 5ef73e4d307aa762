//! Decides from which day the retention period is counted back.
//!
//! A clock that jumps by more than a day could make every report look expired, so the new date is trusted only once
//! the next day confirms it. That gives the operator time to fix the clock.
//!
//! A receiver that runs once a week sees nothing but jumps. Even a wrong clock measures the pause between two runs, so
//! the trusted day advances by that: runs on days 0, 7, 14 and 21 trust days 0, 0, 7 and 14.
//!
//! The latest pause may itself come from a wrong clock, so expiry never goes by a day after the previous run. That limit
//! doesn't apply to the trusted day, or expiry would stay behind for good after one long pause.

use crate::store::database::{Store, settings};
use crate::values::day::Day;

/// The longest pause between two runs that counts as time that has passed. Two wrong clocks are rarely this close.
const MAX_PAUSE_DAYS: i64 = 100;

/// What this process made of its last reading of the clock. It comes before the stored state, because receivers that
/// share a database may have different clocks.
#[derive(Debug, Default)]
pub(crate) struct Clock(Option<State>);

impl Clock {
    /// Takes a reading of the clock, and returns the day from which the retention period is counted back.
    pub(crate) async fn expiry_day(&mut self, store: &Store, today: Day) -> sqlx::Result<Day> {
        let stored = State::load(store, today).await?;
        let last = match self.0 {
            Some(own) => State { jump: own.jump.or(stored.jump), ..own },
            None => stored,
        };

        let state = last.after_reading(today);
        self.0 = Some(state);
        state.store(store, last).await?;

        if state.jump.is_some() && state.jump != last.jump {
            tracing::warn!(
                "The clock jumped from {} to {today}, or the receiver was stopped. \
                Reports that expired in between will be deleted on a later day",
                state.expiry
            );
        }
        Ok(state.expiry)
    }
}

#[derive(Clone, Copy, Debug)]
struct State {
    /// The last day that is known to have come.
    trusted: Day,
    /// The last reading of the clock, unless it was trusted.
    jump: Option<Day>,
    /// The day from which the retention period is counted back.
    expiry: Day,
}

impl State {
    fn after_reading(self, today: Day) -> Self {
        let (confirmed, limit) = match self.jump.map(|jump| today - jump) {
            // The next day confirms a jump.
            Some(1) => (today, today),
            Some(pause @ 2..=MAX_PAUSE_DAYS) => ((self.trusted + pause).min(today), today - pause),
            // Another reading on the day of a jump shows nothing new.
            Some(0) => (self.trusted, self.expiry),
            // The clock has gone back, so the last pause was no real one.
            Some(..0) if today >= self.expiry => (self.expiry, today),
            _ => (self.trusted, today),
        };

        // A jump is forgotten once the clock is right again, or it could confirm a later one.
        let is_near = |day: Day| (today - day).abs() <= 1;
        if is_near(self.trusted) || is_near(confirmed) {
            Self { trusted: today, jump: None, expiry: today }
        } else {
            Self { trusted: confirmed, jump: Some(today), expiry: confirmed.min(limit) }
        }
    }

    /// A new database trusts the first reading.
    async fn load(store: &Store, today: Day) -> sqlx::Result<Self> {
        let trusted = day_setting(store, settings::LAST_DAY).await?.unwrap_or(today);
        let jump = day_setting(store, settings::CLOCK_JUMP_DAY).await?;
        let expiry = day_setting(store, settings::EXPIRY_DAY).await?.unwrap_or(trusted);
        Ok(Self { trusted, jump, expiry })
    }

    async fn store(self, store: &Store, last: Self) -> sqlx::Result<()> {
        // Store the jump first, so that an interrupted run can't count the same pause twice.
        if self.jump != last.jump {
            store.set_if_changed(settings::EXPIRY_DAY, &self.expiry.to_string()).await?;
            let jump = self.jump.map(|day| day.to_string()).unwrap_or_default();
            store.set_if_changed(settings::CLOCK_JUMP_DAY, &jump).await?;
        }
        store.set_if_changed(settings::LAST_DAY, &self.trusted.to_string()).await?;
        Ok(())
    }
}

async fn day_setting(store: &Store, name: &str) -> sqlx::Result<Option<Day>> {
    Ok(store.setting(name).await?.and_then(|day| day.parse().ok()))
}
