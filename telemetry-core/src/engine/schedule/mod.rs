//! The schedule: when reports are due.

#[cfg(test)]
mod tests;

use std::cell::Cell;
use std::fmt;
use std::future::pending;
use std::time::Duration;

use sha2::{Digest, Sha256};
use tokio::time::{Instant, sleep_until};

use crate::text::HumanDuration;
use crate::{DeliverError, Destination, Identifier};

/// When reports are due: after `first`, then every `interval`. Times count from the start, so they never drift.
///
/// Each start waits for `first` again, so that a server that runs for less than an hour is never reported.
///
/// Time while the machine sleeps does not count. A process that was suspended past several due times makes one report
/// when it continues, and the next at the next due time.
#[doc(alias = "interval")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Schedule {
    first: Duration,
    pub(crate) interval: Duration,
    /// The extra delay of the first report, so that hosts that start together do not report together.
    share: Duration,
    /// How much earlier the first report is due.
    since_notice: Duration,
    since_last: Option<Duration>,
    /// How much of its share the next report has waited in earlier runs.
    waited: Duration,
}

impl Schedule {
    /// The minimum time before the first report and between reports, if a receiver is on another machine.
    pub const SHORTEST_TO_REMOTE: Duration = Duration::from_secs(3600);
    const SHORTEST_INTERVAL: Duration = Duration::from_secs(1);
    const LONGEST_INTERVAL: Duration = Duration::from_secs(366 * 24 * 3600);

    /// Creates a schedule.
    ///
    /// A `first` or an `interval` under [`Schedule::SHORTEST_TO_REMOTE`] works only with receivers on this machine.
    /// Otherwise [`Builder::check`](crate::Builder::check) returns an error and nothing is sent. This includes
    /// `first`, because a process that restarts in a loop makes only first reports.
    ///
    /// # Errors
    ///
    /// If the interval is under a second, or either time is over 366 days.
    pub fn new(first: Duration, interval: Duration) -> Result<Self, ScheduleError> {
        match () {
            () if interval < Self::SHORTEST_INTERVAL => Err(ScheduleError::TooShort),
            () if first.max(interval) > Self::LONGEST_INTERVAL => Err(ScheduleError::TooLong),
            () => Ok(Self { first, interval, ..Self::default() }),
        }
    }

    /// Delays all reports by a fixed part of `within`, which depends on `instance`.
    ///
    /// Hosts that start together then report at different times. `instance` can be anything that identifies the host,
    /// such as its name and address. It is never reported.
    ///
    /// ```
    /// use std::time::Duration;
    /// use telemetry_core::Schedule;
    ///
    /// let hour = Duration::from_secs(3600);
    /// let (one, other) = (Schedule::default().spread(hour, b"node-1"), Schedule::default().spread(hour, b"node-2"));
    /// assert!(one == Schedule::default().spread(hour, b"node-1") && one != other);
    /// ```
    #[must_use]
    pub fn spread(self, within: Duration, instance: &[u8]) -> Self {
        let [first, second, third, fourth, ..] = <[u8; 32]>::from(Sha256::digest(instance));
        let fraction = u32::from_be_bytes([first, second, third, fourth]);
        let share = within.as_nanos().saturating_mul(fraction.into()) >> 32;
        let share = Duration::from_nanos(u64::try_from(share).unwrap_or(u64::MAX));
        Self { share: share.min(Self::LONGEST_INTERVAL), ..self }
    }

    /// Continues after a restart, if an earlier process made its last report `since_last` ago. The next report is due
    /// one interval after that one, but not before this schedule's first report.
    #[must_use]
    pub fn resumed(self, since_last: Duration) -> Self {
        Self { since_last: Some(since_last), ..self }
    }

    /// The same, if the host has not called [`Schedule::resumed`].
    pub(crate) fn or_resumed(self, since_last: Option<Duration>) -> Self {
        Self { since_last: self.since_last.or(since_last), ..self }
    }

    /// Makes the first report due earlier, if an earlier process logged the same notice `since_notice` ago.
    ///
    /// A host that restarts every ten minutes then still reports once a day. Without this, it never reports.
    #[must_use]
    pub fn noticed(self, since_notice: Duration) -> Self {
        Self { since_notice, ..self }
    }

    /// Shortens the share of the spread by the time that the next report has been due in earlier runs. Otherwise a machine that
    /// never runs for longer than its share would never report.
    pub(crate) fn having_waited(self, waited: Duration) -> Self {
        Self { waited, ..self }
    }

    /// The time from the start to the first report, including its share of the spread.
    #[must_use]
    pub fn delay(&self) -> Duration {
        let share = self.share.saturating_sub(self.waited);
        let of_notice = self.first.saturating_add(share).saturating_sub(self.since_notice);
        let of_last = self.since_last.map_or(Duration::ZERO, |since| self.interval.saturating_sub(since));
        let due = of_notice.max(of_last);
        if due.is_zero() { share } else { due.min(Self::LONGEST_INTERVAL) }
    }

    /// When the next report after `elapsed` is due. Both times count from the start of telemetry.
    ///
    /// ```
    /// use std::time::Duration;
    /// use telemetry_core::Schedule;
    ///
    /// let hour = Duration::from_secs(3600);
    /// assert_eq!(Schedule::default().due_after(Duration::ZERO), hour);
    /// assert_eq!(Schedule::default().due_after(hour), 25 * hour);
    /// ```
    #[must_use]
    pub fn due_after(&self, elapsed: Duration) -> Duration {
        let first = self.delay();
        let Some(since_first) = elapsed.checked_sub(first) else { return first };
        first + next_multiple(self.interval, since_first)
    }

    /// When an extra report to another machine is allowed; `None` if no recent report prevents it.
    pub(crate) fn earliest_elsewhere(&self) -> Option<std::time::Instant> {
        let left = Self::SHORTEST_TO_REMOTE.checked_sub(self.since_last?)?;
        Some(std::time::Instant::now() + left)
    }

    /// Whether the schedule is too frequent for this receiver on another machine.
    pub(crate) fn forbids(&self, destination: &Destination) -> bool {
        self.first.min(self.interval) < Self::SHORTEST_TO_REMOTE && !destination.is_loopback()
    }
}

/// The first multiple of `interval` after `elapsed`.
fn next_multiple(interval: Duration, elapsed: Duration) -> Duration {
    let missed = elapsed.as_nanos() / interval.as_nanos();
    interval.saturating_mul(u32::try_from(missed + 1).unwrap_or(u32::MAX))
}

/// When the next report is due, after telemetry has started.
#[derive(Debug)]
pub(crate) struct NextDue {
    due: Cell<Instant>,
    interval: Duration,
    /// How long a server has to run before a report describes it, without its share of the spread.
    minimum_uptime: Duration,
    share: Duration,
    /// Since when the next report waits for its share of the spread, and for how long it waited in earlier runs.
    waiting: Cell<(Instant, Duration)>,
    /// Since when reports can't be sent because consent is temporarily unknown.
    postponed_at: Cell<Option<Instant>>,
}

/// The shortest pause before a postponed report is tried again.
const POSTPONED_PAUSE: Duration = Duration::from_secs(10);

impl NextDue {
    pub(crate) fn from_now(schedule: &Schedule) -> Self {
        let (now, without_share) = (Instant::now(), Schedule { share: Duration::ZERO, ..*schedule });
        Self {
            due: Cell::new(now + schedule.delay()),
            interval: schedule.interval,
            minimum_uptime: schedule.first,
            share: schedule.share,
            waiting: Cell::new((now + without_share.delay(), schedule.waited)),
            postponed_at: Cell::default(),
        }
    }

    /// The due time. It is in the past while its report is made.
    pub(crate) fn get(&self) -> Instant {
        self.due.get()
    }

    pub(crate) async fn reached(&self) {
        sleep_until(self.due.get()).await;
        self.postponed_at.take();
    }

    /// Completes when a postponed report can be tried again, except in the hour before the next one. A server that stays away is
    /// asked less and less often.
    pub(crate) async fn second_try(&self) {
        let Some(postponed_at) = self.postponed_at.get() else { return pending().await };
        let again = Instant::now() + POSTPONED_PAUSE.max(postponed_at.elapsed() / 10);
        if again + Schedule::SHORTEST_TO_REMOTE > self.due.get() {
            pending::<()>().await;
        }
        sleep_until(again).await;
    }

    /// Sets the due time after a report that was made now. A requested report does not change it.
    pub(crate) fn advance(&self, is_postponed: bool) {
        let (due, now) = (self.due.get(), Instant::now());
        let next = now.checked_duration_since(due).map_or(due, |late| due + next_multiple(self.interval, late));
        self.due.set(next);
        self.waiting.set((next, Duration::ZERO));
        self.postponed_at.set(is_postponed.then(|| self.postponed_at.get().unwrap_or(now)));
    }

    /// How much of its share of the spread the next report has waited while telemetry ran, also in earlier runs.
    pub(crate) fn waited(&self) -> Duration {
        let (since, earlier) = self.waiting.get();
        (earlier + Instant::now().saturating_duration_since(since)).min(self.share)
    }

    /// Waits until the server has been running long enough, if this is its uptime. Returns whether that is necessary.
    pub(crate) fn wait_for_server(&self, uptime: Duration) -> bool {
        let share = self.share.saturating_sub(self.waited());
        let left = self.minimum_uptime.saturating_add(share).saturating_sub(uptime);
        if !left.is_zero() {
            // Some servers say their uptime in whole seconds.
            self.due.set(Instant::now() + left + Duration::from_secs(1));
        }
        !left.is_zero()
    }
}

/// One hour after start, then every 24 hours.
impl Default for Schedule {
    fn default() -> Self {
        Self {
            first: Duration::from_secs(3600),
            interval: Duration::from_secs(24 * 3600),
            share: Duration::ZERO,
            since_notice: Duration::ZERO,
            since_last: None,
            waited: Duration::ZERO,
        }
    }
}

/// For example `1 h after start and every 24 h`.
impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} after start and every {}", HumanDuration(self.delay()), HumanDuration(self.interval))
    }
}

/// An invalid schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ScheduleError {
    /// The interval is under a second.
    #[error("the interval is under a second: choose a longer one, such as 24h")]
    TooShort,
    /// The first report or the interval is more than 366 days away.
    #[error("the first report or the interval is over 366 days: choose a shorter time, such as 24h")]
    TooLong,
}

const ATTEMPTS: u32 = 3;
const SHORTEST_WAIT: Duration = Duration::from_secs(1);
/// The longest `Retry-After` that is respected.
const LONGEST_RETRY_AFTER: Duration = Duration::from_secs(300);

/// The wait before the next attempt; `None` after the last one.
pub(crate) fn retry_wait(error: &DeliverError, number: u32, key: Identifier) -> Option<Duration> {
    if number >= ATTEMPTS {
        return None;
    }
    match error {
        DeliverError::Busy { retry_after: Some(wait), .. } => {
            (*wait <= LONGEST_RETRY_AFTER).then_some(SHORTEST_WAIT.max(*wait))
        }
        DeliverError::Unreachable(_) | DeliverError::Unanswered(_) | DeliverError::Busy { .. } => {
            Some(jitter(number, key))
        }
        DeliverError::TooLarge(_) | DeliverError::Gone(_) | DeliverError::Refused(_) => None,
    }
}

/// A random wait between 1 s and an upper bound that grows from 8 s to 30 s, so that a fleet does not retry at the
/// same time. The random bits come from the report's key.
fn jitter(number: u32, key: Identifier) -> Duration {
    let longest = Duration::from_secs(if number == 1 { 8 } else { 30 });
    let bits = u16::try_from((key.bits() >> (16 * number)) & 0xffff).unwrap_or(0);
    let fraction = f64::from(bits) / f64::from(u16::MAX);
    SHORTEST_WAIT + (longest - SHORTEST_WAIT).mul_f64(fraction)
}
