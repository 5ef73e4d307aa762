//! The host's handle to a running telemetry instance.

pub(crate) mod reply;
pub(super) mod requests;
pub(crate) mod status;

use std::sync::Arc;
use std::time::Duration;
use std::{fmt, mem, process};

use tokio::sync::watch;

use self::reply::Reply;
use self::requests::Requests;
use self::status::{Preview, PreviewError, Status};
use super::consent::Consent;
use super::consent::choice::HostChoice;
use super::consent::stored::StoredConsent;
use super::state::installation::InstallationId;
use super::threads::runtime::TelemetryId;
use crate::panic_safe::thread_named;
use crate::{Identifier, NotSent, Outcome};

/// A handle to running telemetry. Clones refer to the same instance. Dropping the last one stops telemetry without
/// waiting.
///
/// A source, consent source or observer that holds a clone keeps telemetry running until you call [`Telemetry::stop`].
///
/// Telemetry's thread doesn't survive a fork. In the child process, the handle does nothing and reports that telemetry is
/// not running.
#[derive(Clone)]
#[must_use = "telemetry stops when its last handle is dropped, so keep it, for example with `let _telemetry = …`"]
pub struct Telemetry(Arc<Handle>);

/// The state shared by all clones of a [`Telemetry`]. Dropping it stops telemetry.
struct Handle {
    /// The ID of the process that started telemetry.
    process: u32,
    consent_at_start: Consent,
    /// Always `Some` until `drop`.
    link: Option<EngineLink>,
}

/// The host's connection to the telemetry thread.
///
/// A forked child must not touch it. The thread doesn't exist in the child, but may have held any of these locks at the
/// fork. Waking it would also write to a file descriptor that a daemon may have closed and reused.
struct EngineLink {
    id: TelemetryId,
    requests: Arc<Requests>,
    choice: Arc<HostChoice>,
    installation: Arc<InstallationId>,
    status: watch::Receiver<Status>,
    ended: Reply<()>,
}

/// The result of stopping telemetry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stopped {
    /// Telemetry's thread has exited.
    InTime,
    /// The thread is still running. It won't prevent the process from exiting.
    Abandoned,
}

impl Telemetry {
    /// Returns the current status.
    #[must_use]
    pub fn status(&self) -> Status {
        let Some(link) = self.link() else {
            return Status { is_running: false, ..Status::at_start(self.0.consent_at_start) };
        };

        // The telemetry thread holds the sender until it exits.
        let is_running = link.status.has_changed().is_ok();
        let status = link.status.borrow().clone();

        // The choice is read here, so that the status shows it as soon as `set_consent` returns.
        Status { consent: status.consent.and(link.choice.get()), is_running, ..status }
    }

    /// Returns the report that would be sent now, without logging or sending it.
    ///
    /// It waits for a collection in progress, but never for a delivery. Concurrent previews share one result.
    ///
    /// # Errors
    ///
    /// Returns [`PreviewError::Reentrant`] if called from a provider, source, consent source, sink or observer of this
    /// instance, and [`PreviewError::Stopped`] if telemetry has stopped.
    pub fn preview(&self) -> Reply<Result<Preview, PreviewError>> {
        let Some(link) = self.link() else { return Reply::ready(Err(PreviewError::Stopped)) };
        if link.id.is_entered() {
            return Reply::ready(Err(PreviewError::Reentrant));
        }
        link.requests.preview()
    }

    /// Requests a report now, in addition to the scheduled ones. If a report is in progress, the new one starts after
    /// it. Concurrent requests share one report, which goes ahead even if you drop the reply.
    ///
    /// If a receiver is on another machine, a request within an hour of startup or of the last report collects nothing
    /// and returns [`NotSent::TooFrequent`](crate::NotSent::TooFrequent).
    #[doc(alias = "flush", alias = "send")]
    pub fn report_now(&self) -> Reply<Outcome> {
        let Some(link) = self.link() else { return Reply::ready(Outcome::not_collected(NotSent::Stopped)) };
        link.requests.report()
    }

    /// Opts out immediately. A delivery in progress is cancelled and not retried. Reports are still collected and
    /// logged.
    ///
    /// This lasts until telemetry stops. If you start it again, call [`Builder::opt_out`](crate::Builder::opt_out).
    pub fn opt_out(&self) {
        if let Some(link) = self.link() {
            link.choice.opt_out();
        }
    }

    /// Replaces the [initial consent](crate::Builder::initial_consent), for example when a user changes a setting.
    ///
    /// Withdrawing consent cancels the report in progress and discards the counts so far, even if you grant it again
    /// immediately. Only [`Consent::unknown_for_now`] keeps the counts.
    ///
    /// Granting consent overrides only the initial consent and earlier calls to this method. Any other opt-out still
    /// applies, including [`Telemetry::opt_out`] and one that `telemetry-page` has stored. The value lasts until telemetry
    /// stops, so store it and pass it as the initial consent next time.
    pub fn set_consent(&self, consent: Consent) {
        if let Some(link) = self.link() {
            link.choice.set(consent);
        }
    }

    /// Returns the place of the settings page's choice.
    #[doc(hidden)]
    #[must_use]
    pub fn stored_consent(&self) -> StoredConsent<'_> {
        StoredConsent(self.link().map(|link| &*link.choice))
    }

    /// Returns the identifiers that this installation sent before an opt-out, and no longer uses.
    ///
    /// The vendor can use them to find and delete those reports. Each is kept for 90 days in the [state
    /// directory](crate::Builder::state_dir).
    #[must_use]
    pub fn former_identifiers(&self) -> Vec<Identifier> {
        self.link().map(|link| link.installation.former()).unwrap_or_default()
    }

    /// Deletes the [former identifiers](Telemetry::former_identifiers), for example once the vendor has deleted their
    /// reports.
    pub fn remove_former_identifiers(&self) {
        if let Some(link) = self.link() {
            link.installation.remove_former();
        }
    }

    /// Stops telemetry and waits at most `bound` for it to save its counts and exit. If several handles call this, each
    /// waits for its own `bound`.
    ///
    /// Right after the start, the counts are saved only if the consent sources respond within 0.3 s.
    #[doc(alias = "shutdown")]
    #[must_use = "consider logging a warning if telemetry didn't stop in time"]
    pub fn stop(&self, bound: Duration) -> Stopped {
        let Some(link) = self.link() else { return Stopped::InTime };
        link.requests.stop();
        wait_for_end(self.stopped(), bound)
    }

    /// Stops telemetry like [`Telemetry::stop`], but returns a reply that you can await on any runtime. Telemetry stops
    /// even if you drop the reply.
    pub fn stop_async(&self, bound: Duration) -> Reply<Stopped> {
        let Some(link) = self.link() else { return Reply::ready(Stopped::InTime) };
        link.requests.stop();

        // Wait on a helper thread, so that the timeout doesn't depend on the host's async runtime.
        let ended = self.stopped();
        let reply = Reply::pending();
        let thread_reply = reply.clone();
        match thread_named("telemetry stop").spawn(move || thread_reply.complete(wait_for_end(ended, bound))) {
            Ok(_) => reply,
            Err(_) => Reply::ready(Stopped::Abandoned),
        }
    }

    /// Returns a reply that completes when telemetry has stopped. It doesn't request a stop.
    pub fn stopped(&self) -> Reply<()> {
        self.link().map_or_else(|| Reply::ready(()), |link| link.ended.clone())
    }

    /// Creates the host's handle and its counterpart for the telemetry thread.
    pub(super) fn new(
        consent_at_start: Consent,
        requests: Arc<Requests>,
        choice: Arc<HostChoice>,
        installation: Arc<InstallationId>,
    ) -> (Self, HostLink) {
        let id = TelemetryId::new();
        let (status_sender, status) = watch::channel(Status::at_start(consent_at_start));
        let ended = Reply::pending();

        let end = EndSignal { requests: Arc::clone(&requests), ended: ended.clone() };
        let to_host = HostLink { id, status: status_sender, _end: end };

        let to_engine = EngineLink { id, requests, choice, installation, status, ended };
        let handle = Handle { process: process::id(), consent_at_start, link: Some(to_engine) };
        (Self(Arc::new(handle)), to_host)
    }

    /// Returns the link to the engine, or `None` in a forked child.
    fn link(&self) -> Option<&EngineLink> {
        if self.0.is_in_fork() { None } else { self.0.link.as_ref() }
    }
}

fn wait_for_end(ended: Reply<()>, bound: Duration) -> Stopped {
    match ended.wait(bound) {
        Ok(()) => Stopped::InTime,
        Err(_) => Stopped::Abandoned,
    }
}

impl fmt::Debug for Telemetry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Telemetry").field(&self.status()).finish()
    }
}

impl Handle {
    fn is_in_fork(&self) -> bool {
        self.process != process::id()
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        let Some(link) = self.link.take() else { return };
        if self.is_in_fork() {
            mem::forget(link);
        } else {
            link.requests.stop();
        }
    }
}

/// The telemetry thread's side of the handle. Dropping it signals shutdown, even if the thread never started.
pub(super) struct HostLink {
    pub(super) id: TelemetryId,
    pub(super) status: watch::Sender<Status>,
    /// Must be the last field so that it is dropped after `status`. A woken host then sees that telemetry has stopped.
    _end: EndSignal,
}

struct EndSignal {
    requests: Arc<Requests>,
    ended: Reply<()>,
}

impl Drop for EndSignal {
    fn drop(&mut self) {
        self.requests.end();
        self.ended.complete(());
    }
}
