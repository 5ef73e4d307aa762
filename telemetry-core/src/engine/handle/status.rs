//! The state of running telemetry, and the preview of a report.

use std::fmt;
use std::time::{Instant, SystemTime};

use serde::ser::{Serialize, SerializeStruct, Serializer};

use crate::engine::consent::Consent;
use crate::outcome::rfc3339;
use crate::{Destination, Outcome, Report};

/// The report that would be sent now, together with the current consent and destinations.
#[derive(Clone, Debug)]
pub struct Preview {
    pub(crate) report: Report,
    pub(crate) consent: Consent,
    pub(crate) destinations: Vec<Destination>,
    pub(crate) is_receiver_gone: bool,
    pub(crate) next_due: Option<Instant>,
}

impl Preview {
    /// Converts the preview into its report.
    #[must_use]
    pub fn into_report(self) -> Report {
        self.report
    }

    /// Returns the report.
    #[must_use]
    pub fn report(&self) -> &Report {
        &self.report
    }

    /// Returns the current consent.
    #[must_use]
    pub fn consent(&self) -> Consent {
        self.consent
    }

    /// Returns the destinations that the report would be sent to if consent is granted. The list is empty if no remote
    /// sink is usable.
    #[must_use]
    pub fn destinations(&self) -> &[Destination] {
        &self.destinations
    }

    /// Returns `true` if there are no destinations because the receiver has stopped accepting reports (HTTP 410).
    #[doc(hidden)]
    #[must_use]
    pub fn is_receiver_gone(&self) -> bool {
        self.is_receiver_gone
    }

    /// Returns when the next report is due, or `None` if telemetry is not running.
    #[must_use]
    pub fn next_due(&self) -> Option<Instant> {
        self.next_due
    }
}

/// The error returned when a preview fails.
#[derive(Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PreviewError {
    /// The preview was requested from a provider, source, sink or observer that it would have to wait for.
    #[error(
        "can't preview a report from within a provider, source, sink or observer of the same telemetry instance. Fix: request the preview from other code"
    )]
    Reentrant,
    /// Telemetry has stopped.
    #[error("telemetry has stopped")]
    Stopped,
    /// The process has run out of threads or file descriptors.
    #[error("the process has run out of threads or file descriptors")]
    NoThread,
}

/// Writes the message, because `main` and `unwrap` print errors with `Debug`.
impl fmt::Debug for PreviewError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The current state of telemetry.
#[derive(Clone, Debug)]
pub struct Status {
    pub(crate) consent: Consent,
    pub(crate) is_running: bool,
    pub(crate) next_due: Option<Instant>,
    pub(crate) last: Option<(SystemTime, Outcome)>,
    pub(crate) stuck_providers: usize,
}

impl Status {
    pub(crate) fn at_start(consent: Consent) -> Self {
        Self { consent, is_running: true, next_due: None, last: None, stuck_providers: 0 }
    }

    /// Returns the current consent, ignoring the consent sources, which run before each report.
    #[must_use]
    pub fn consent(&self) -> Consent {
        self.consent
    }

    /// Returns `true` if telemetry's thread is running.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.is_running
    }

    /// Returns when the next report is due.
    #[must_use]
    pub fn next_due(&self) -> Option<Instant> {
        self.next_due
    }

    /// Returns the number of providers that are still blocked in an earlier call.
    #[must_use]
    pub fn stuck_providers(&self) -> usize {
        self.stuck_providers
    }

    /// Returns the wall-clock time at which the next report is due.
    #[must_use]
    pub fn next_due_at(&self) -> Option<SystemTime> {
        SystemTime::now().checked_add(self.next_due?.saturating_duration_since(Instant::now()))
    }

    /// Returns the time and outcome of the last report. Observers see an outcome before it appears here.
    #[must_use]
    pub fn last(&self) -> Option<&(SystemTime, Outcome)> {
        self.last.as_ref()
    }
}

/// Writes one human-readable line, such as `telemetry is on; next report at 2026-11-29T18:51:04Z`.
impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.consent {
            _ if !self.is_running => f.write_str("telemetry is not running")?,
            Consent::Granted => f.write_str("telemetry is on")?,
            consent => write!(f, "telemetry is off: {consent}")?,
        }

        if let Some((at, outcome)) = &self.last {
            write!(f, "; last report at {}: {outcome}", rfc3339(*at).unwrap_or_default())?;
        }

        match self.next_due_at().and_then(rfc3339) {
            Some(next) if self.is_running => write!(f, "; next report at {next}"),
            _ => Ok(()),
        }
    }
}

/// Serializes times as strings such as `2026-11-29T18:51:04Z`, `last_outcome` as human-readable text, and missing
/// values as `null`.
impl Serialize for Status {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Status", 6)?;
        fields.serialize_field("consent", &self.consent)?;
        fields.serialize_field("is_running", &self.is_running)?;
        fields.serialize_field("next_due", &self.next_due_at().and_then(rfc3339))?;
        fields.serialize_field("last_report", &self.last.as_ref().and_then(|(at, _)| rfc3339(*at)))?;
        fields.serialize_field("last_outcome", &self.last.as_ref().map(|(_, outcome)| outcome.to_string()))?;
        fields.serialize_field("stuck_providers", &self.stuck_providers)?;
        fields.end()
    }
}
