//! When the engine takes over the [state](super::state), and when it saves it.
//!
//! During a restart, the new process often starts before the old one has stopped. It plans with the state that it finds,
//! but the old one goes on counting, and may even make a report. So each save first tries to [take over](Engine::take_over)
//! the state, and that corrects the plan.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::Engine;
use super::consent::Consent;
use super::state::directory::LockOptions;

/// How often the state is saved. A crash loses at most the counts of this time.
const SAVE_INTERVAL: Duration = Duration::from_secs(60);

/// How long the save after a stop may take. The whole stop has two seconds.
const LAST_SAVE_TIMEOUT: Duration = Duration::from_millis(700);

/// A process that is just ending gets a second to unlock the directory.
const LOCK_RETRIES: usize = 10;
const LOCK_PAUSE: Duration = Duration::from_millis(100);

impl Engine {
    /// Takes over the state, and waits briefly if another process has it.
    pub(super) async fn wait_for_state(&self) {
        self.take_over(self.lock_options()).await;

        for _ in 0..LOCK_RETRIES {
            if !self.state.is_in_use() {
                return;
            }
            sleep(LOCK_PAUSE).await;
            self.take_over(self.lock_options()).await;
        }
    }

    /// Lets this process save the state. The consent sources must have answered, because an opt-out deletes from it.
    pub(super) fn become_keeper(&self) {
        self.state.become_keeper();
        self.forget_what_may_not_be_sent();
    }

    /// Saves the state every minute, and at once when something has to be forgotten.
    pub(super) async fn keep_state(&self) {
        loop {
            tokio::select! {
                () = self.consent.withdrawn() => self.forget_withdrawn(),
                () = self.state.installation.former_removed() => {}
                () = sleep(SAVE_INTERVAL), if self.state.has_directory() => {}
            }
            self.save().await;
        }
    }

    /// Saves the state, and returns whether the directory allows a report that is collected next.
    ///
    /// Unlike a later call of `State::consent`, this is granted only if the counts and the identifier are ready.
    pub(super) async fn save(&self) -> Consent {
        if self.state.is_keeper() {
            self.take_over(self.lock_options()).await;
        }

        let consent = self.state.consent();
        self.state.save(self.next_due.spread_waited(), &self.threads).await;
        consent
    }

    /// Saves for the last time, and subtracts the saved counts from the counters.
    ///
    /// Counters are statics, which outlive telemetry. If it starts again in this process, it adds the saved counts to them,
    /// and they must not count twice.
    pub(super) async fn save_at_end(&self) {
        if !self.state.is_keeper() {
            return;
        }

        let saving = async {
            // A test may have deleted its directory already, so only counts are a reason to create it.
            let creates_directory = !self.state.counters.is_empty();
            self.take_over(LockOptions { creates_directory, ..self.lock_options() }).await;
            self.forget_withdrawn();
            self.state.save(self.next_due.spread_waited(), &self.threads).await
        };
        for snapshot in timeout(LAST_SAVE_TIMEOUT, saving).await.unwrap_or_default() {
            snapshot.leave_to_file();
        }

        // A withdrawal also counts if the disk did not answer in time.
        self.forget_withdrawn();
    }

    /// Forgets the counts so far if the host has withdrawn its consent since the last call, even if it has granted it again.
    pub(super) fn forget_withdrawn(&self) {
        self.state.forget_unless_granted(self.consent.take_withdrawal());
    }

    /// Holds back the fields that an upgrade added, so that the operator can exclude them first.
    pub(super) fn hold_back_new_fields(&self) {
        // A receiver on this machine is for trying fields out, so it gets them at once.
        if self.has_destination() && !self.sends_to_another_machine() {
            return;
        }

        for (path, until) in self.state.held_back(&self.field_paths(), self.schedule.interval) {
            self.exclusions.borrow_mut().hold_back(path, until);
        }
    }

    /// Tries once to acquire the state. If that is new, it corrects everything that was derived from an earlier read.
    async fn take_over(&self, options: LockOptions) {
        let Some(acquired) = self.state.acquire(options, &self.threads).await else { return };

        if let Some(since_report) = acquired.since_new_report {
            self.next_due.follow_report(since_report);
            self.hold_back_new_fields();
        }
        if !self.notice.is_missing() {
            self.state.note_fields(&self.field_paths());
        }
        if self.state.is_keeper() {
            self.forget_what_may_not_be_sent();
        }
    }

    /// The host may have counted before it started telemetry, and the file may be from before an opt-out.
    fn forget_what_may_not_be_sent(&self) {
        self.state.counters.withhold_excluded(&self.present_exclusions());
        self.state.forget_unless_granted(self.consent.for_earlier_use());
    }

    fn lock_options(&self) -> LockOptions {
        // The lock on the directory may be the host's own, so waiting for it has to end.
        LockOptions { creates_directory: true, yields_to_earlier_release: !self.next_due.is_reached() }
    }
}
