//! The handle of running telemetry, for its host.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::consent::Consent;
use super::requests::{Reply, Requests};
use super::state::installation::InstallationId;
use super::status::{Preview, PreviewError, Status};
use super::worker::TelemetryId;
use crate::panic_safe::named;
use crate::{Identifier, Outcome};

/// A handle to running telemetry. Clones refer to the same instance. Dropping the last one stops telemetry without
/// waiting.
///
/// A source, a consent source or an observer that holds a clone keeps telemetry alive. Only [`Telemetry::stop`] ends
/// it then.
#[derive(Clone)]
#[must_use = "telemetry stops when its last handle is dropped: keep it, such as in `let _telemetry`"]
pub struct Telemetry(Arc<Handle>);

pub(crate) struct Handle {
    pub(crate) requests: Arc<Requests>,
    pub(crate) status: watch::Receiver<Status>,
    pub(crate) ended: Reply<()>,
    pub(crate) id: TelemetryId,
    pub(crate) installation: Arc<InstallationId>,
}

/// How telemetry stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stopped {
    /// The thread has ended.
    InTime,
    /// The thread still runs. It does not delay the end of the process.
    Abandoned,
}

impl Telemetry {
    /// The current state.
    #[must_use]
    pub fn status(&self) -> Status {
        let Handle { requests, status, .. } = self.0.as_ref();
        let is_running = status.has_changed().is_ok();
        let status = status.borrow().clone();
        Status { consent: status.consent.and(requests.choices().consent()), is_running, ..status }
    }

    /// Composes the report that would be sent now. Writes and sends nothing.
    ///
    /// It waits for a running collection, but never for a delivery. Concurrent previews share one result.
    ///
    /// # Errors
    ///
    /// [`PreviewError::Reentrant`] if called in a provider, source, consent source, sink or observer of this
    /// telemetry. [`PreviewError::Stopped`] after telemetry has ended.
    pub fn preview(&self) -> Reply<Result<Preview, PreviewError>> {
        if self.0.id.is_entered() {
            return Reply::given(Err(PreviewError::Reentrant));
        }
        self.0.requests.preview()
    }

    /// Makes a report now, in addition to the schedule. If a report is in progress, it follows afterwards. Concurrent
    /// requests share one report, which is made even if you drop the reply.
    ///
    /// With a receiver on another machine, a request within an hour of the start or the last report collects nothing
    /// and returns [`NotSent::TooFrequent`](crate::NotSent::TooFrequent).
    #[doc(alias = "flush", alias = "send")]
    pub fn report_now(&self) -> Reply<Outcome> {
        self.0.requests.report()
    }

    /// Opts out from now on. A running attempt is dropped, and no other follows. Reports are still composed and
    /// logged.
    ///
    /// This lasts until telemetry stops. If you start it again, call [`Builder::opt_out`](crate::Builder::opt_out).
    pub fn opt_out(&self) {
        self.0.requests.opt_out();
    }

    /// Replaces the [initial consent](crate::Builder::initial_consent), for a choice that the program's users make.
    ///
    /// Withdrawing consent drops the report in progress and the counts so far, even if you grant it again at once.
    /// Granting it takes back only what this method or the initial consent said: every other opt-out still wins,
    /// including [`Telemetry::opt_out`]. It lasts until telemetry stops, so store the choice and start with it.
    pub fn set_consent(&self, consent: Consent) {
        self.0.requests.set_consent(consent);
    }

    /// Identifiers of this installation in earlier reports. Somebody opted out since, so no later report has them.
    ///
    /// With one of them, the vendor can find these reports and delete them. Telemetry remembers each for 90 days in the
    /// [state directory](crate::Builder::state_dir).
    #[must_use]
    pub fn former_identifiers(&self) -> Vec<Identifier> {
        self.0.installation.former()
    }

    /// Forgets the [former identifiers](Telemetry::former_identifiers), such as when the reports are deleted.
    pub fn remove_former_identifiers(&self) {
        self.0.installation.remove_former();
    }

    /// Stops telemetry and waits at most `bound`. Each handle that stops it keeps its own bound.
    #[doc(alias = "shutdown")]
    #[must_use = "telemetry that was abandoned is worth a line in the log"]
    pub fn stop(&self, bound: Duration) -> Stopped {
        self.0.requests.stop();
        self.stopped().wait(bound).map_or(Stopped::Abandoned, |()| Stopped::InTime)
    }

    /// The asynchronous form of [`Telemetry::stop`], for any runtime. It stops telemetry even if you drop the reply.
    pub fn stop_async(&self, bound: Duration) -> Reply<Stopped> {
        self.0.requests.stop();
        let (reply, ended) = (Reply::pending(), self.stopped());
        let waiting = reply.clone();
        let wait = move || waiting.complete(ended.wait(bound).map_or(Stopped::Abandoned, |()| Stopped::InTime));
        // Only another thread can wait without a timer of the host's runtime.
        match named("telemetry stop").spawn(wait) {
            Ok(_) => reply,
            Err(_) => Reply::given(Stopped::Abandoned),
        }
    }

    /// Completes when telemetry has ended. Does not stop it.
    pub fn stopped(&self) -> Reply<()> {
        self.0.ended.clone()
    }

    pub(crate) fn new(handle: Handle) -> Self {
        Self(Arc::new(handle))
    }
}

impl fmt::Debug for Telemetry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Telemetry").field(&self.status()).finish()
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.requests.stop();
    }
}
