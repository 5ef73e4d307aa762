//! The state of running telemetry, and the preview of a report.

use std::fmt;
use std::time::{Instant, SystemTime};

use serde::ser::{Serialize, SerializeStruct, Serializer};

use super::consent::Consent;
use crate::outcome::rfc3339;
use crate::{Destination, Outcome, Report};

/// The report that would be sent now, with consent and destinations.
#[derive(Clone, Debug)]
pub struct Preview {
    pub(crate) report: Report,
    pub(crate) consent: Consent,
    pub(crate) destinations: Vec<Destination>,
    pub(crate) next_due: Option<Instant>,
}

impl Preview {
    /// Returns only the report.
    #[must_use]
    pub fn into_report(self) -> Report {
        self.report
    }

    /// The report.
    #[must_use]
    pub fn report(&self) -> &Report {
        &self.report
    }

    /// Whether it may be sent.
    #[must_use]
    pub fn consent(&self) -> Consent {
        self.consent
    }

    /// Where it would be sent if consent is granted. Empty if no remote sink is usable.
    #[must_use]
    pub fn destinations(&self) -> &[Destination] {
        &self.destinations
    }

    /// When the next report is due; `None` if telemetry does not run.
    #[must_use]
    pub fn next_due(&self) -> Option<Instant> {
        self.next_due
    }
}

/// Why there is no preview.
#[derive(Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PreviewError {
    /// Called in a provider, source, sink or observer that the preview would wait for.
    #[error(
        "a preview can't be made within a provider, a source, a sink or an observer of the same telemetry: ask elsewhere"
    )]
    Reentrant,
    /// Telemetry has ended.
    #[error("telemetry has ended")]
    Stopped,
    /// The process has no threads or file descriptors left.
    #[error("this process has no thread or no file descriptors left to collect with")]
    NoThread,
}

/// The text, because `main` and `unwrap` show errors with `Debug`.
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

    /// The consent known without the host's consent sources, which run before each report.
    #[must_use]
    pub fn consent(&self) -> Consent {
        self.consent
    }

    /// Whether telemetry's thread runs.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.is_running
    }

    /// When the next report is due.
    #[must_use]
    pub fn next_due(&self) -> Option<Instant> {
        self.next_due
    }

    /// How many providers are still blocked by an earlier report.
    #[must_use]
    pub fn stuck_providers(&self) -> usize {
        self.stuck_providers
    }

    /// When the next report is due, by the wall clock.
    #[must_use]
    pub fn next_due_at(&self) -> Option<SystemTime> {
        SystemTime::now().checked_add(self.next_due?.saturating_duration_since(Instant::now()))
    }

    /// The outcome of the last report and its time. Observers get it first.
    #[must_use]
    pub fn last(&self) -> Option<&(SystemTime, Outcome)> {
        self.last.as_ref()
    }
}

/// One line for people, such as `telemetry is on; next report at 2026-11-29T18:51:04Z`.
impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.consent {
            _ if !self.is_running => f.write_str("telemetry does not run")?,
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

/// Times are text such as `2026-11-29T18:51:04Z`, and `last_outcome` is text for people. Missing values are `null`.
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
