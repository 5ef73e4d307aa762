//! The due time of the next report, while telemetry runs.

use std::cell::Cell;
use std::future::pending;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

use super::{Schedule, next_multiple};

/// The shortest pause before a postponed report is tried again.
pub(super) const POSTPONED_PAUSE: Duration = Duration::from_secs(10);

/// A report that ends this long after its due time was held up by a pause, because its attempts take less.
const MAX_REPORT_DURATION: Duration = Duration::from_secs(15 * 60);

/// When the next report is due.
#[derive(Debug)]
pub(crate) struct NextDue {
    schedule: Schedule,
    due: Cell<Instant>,
    /// When the report would be due without the spread. From then on, it waits for its share.
    spread_begins: Cell<Instant>,
    /// How much of its share it has waited in earlier runs.
    spread_waited_earlier: Cell<Duration>,
    /// How much of its share it waits after the first hour of its server.
    spread_after_server: Cell<Duration>,
    /// Since when reports can't be sent, because consent is temporarily unknown.
    postponed_since: Cell<Option<Instant>>,
    replanned: Notify,
}

impl NextDue {
    pub(crate) fn from_now(schedule: &Schedule) -> Self {
        let now = Instant::now();
        let without_spread = Schedule { spread_share: Duration::ZERO, ..*schedule };
        Self {
            schedule: *schedule,
            due: Cell::new(now + schedule.delay()),
            spread_begins: Cell::new(now + without_spread.delay()),
            spread_waited_earlier: Cell::new(schedule.spread_waited),
            spread_after_server: Cell::new(schedule.spread_share.saturating_sub(schedule.spread_waited)),
            postponed_since: Cell::default(),
            replanned: Notify::new(),
        }
    }

    /// The due time. It is in the past while its report is made.
    pub(crate) fn get(&self) -> Instant {
        self.due.get()
    }

    /// Completes at the due time. That report takes the place of a postponed one.
    pub(crate) async fn reached(&self) {
        sleep_until(self.due.get()).await;
        self.postponed_since.set(None);
    }

    pub(crate) fn is_reached(&self) -> bool {
        self.due.get() <= Instant::now()
    }

    pub(crate) fn is_postponed(&self) -> bool {
        self.postponed_since.get().is_some()
    }

    /// Waits a whole interval after a report that another process has made. That report takes the place of a postponed one.
    pub(crate) fn follow_report(&self, since_report: Duration) {
        let Some(left) = self.schedule.interval.checked_sub(since_report) else { return };

        let due = Instant::now() + left;
        if due > self.due.get() {
            self.set(due);
        }
        self.postponed_since.set(None);
        self.replanned.notify_one();
    }

    /// Completes after [`NextDue::follow_report`], which a wait that has begun does not notice.
    pub(crate) async fn replanned(&self) {
        self.replanned.notified().await;
    }

    /// Completes when a postponed report can be tried again, and never if there is none.
    pub(crate) async fn postponed_report_due(&self) {
        let Some(postponed_since) = self.postponed_since.get() else { return pending().await };

        // A server that stays away is asked less and less often.
        let next_try = Instant::now() + POSTPONED_PAUSE.max(postponed_since.elapsed() / 10);

        // A receiver must not get this report and the next one within an hour.
        if next_try + Schedule::SHORTEST_TO_REMOTE > self.due.get() {
            return pending().await;
        }
        sleep_until(next_try).await;
    }

    /// Sets the due time after a report that was made now. A report before the due time does not change it.
    pub(crate) fn advance(&self, is_postponed: bool) {
        let now = Instant::now();

        // Counting from the due time, not from now, keeps the schedule from drifting.
        let mut due = self.due.get();
        if let Some(overdue) = now.checked_duration_since(due) {
            due += next_multiple(self.schedule.interval, overdue);

            // A pause can end just before a due time, and a receiver must not get two reports within an hour.
            let is_for_remote = self.schedule.interval >= Schedule::SHORTEST_TO_REMOTE;
            if is_for_remote && overdue > MAX_REPORT_DURATION && due - now < Schedule::SHORTEST_TO_REMOTE {
                due += self.schedule.interval;
            }
        }
        self.set(due);

        if !is_postponed {
            self.postponed_since.set(None);
        } else if self.postponed_since.get().is_none() {
            self.postponed_since.set(Some(now));
        }
    }

    /// How much of its share of the spread the next report has waited, in this run and in earlier ones.
    pub(crate) fn spread_waited(&self) -> Duration {
        let in_this_run = Instant::now().saturating_duration_since(self.spread_begins.get());
        (self.spread_waited_earlier.get() + in_this_run).min(self.schedule.spread_share)
    }

    /// Moves the due time until a server with this uptime has been running long enough. Returns whether it had to.
    pub(crate) fn delay_for_server(&self, uptime: Duration) -> bool {
        // The share counts only the first time. Otherwise a server that never runs for that long would never be reported.
        let spread_left = self.spread_after_server.take();
        let left = self.schedule.first.saturating_add(spread_left).saturating_sub(uptime);
        if left.is_zero() {
            return false;
        }

        // The extra second is for servers that round their uptime down.
        self.due.set(Instant::now() + left + Duration::from_secs(1));
        true
    }

    /// Sets the due time of a report that follows another one, so that it has its share of the spread already.
    fn set(&self, due: Instant) {
        self.due.set(due);
        self.spread_begins.set(due);
        self.spread_waited_earlier.set(Duration::ZERO);
        self.spread_after_server.set(self.schedule.spread_share);
    }
}
