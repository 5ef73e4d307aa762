//! The events that telemetry passes to [local sinks](crate::LocalSink) and [observers](crate::Builder::observe).
//!
//! Each event is a [`LogEvent`], whose `Display` implementation produces the message for operators. Events occur in
//! this order:
//!
//! 1. The [`Notice`] explains what is collected, who receives it and how to opt out.
//! 2. A [`ReportEvent`] carries the [`Report`] before it is sent.
//! 3. An [`Attempt`] follows each failed delivery attempt that will be retried.
//! 4. The [`Outcome`] says whether the report was delivered or [why it wasn't sent](NotSent), and which values were
//!    [omitted](Absence).
//!
//! Steps 2 to 4 repeat for each report.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use crate::absence::by_cause;
use crate::outcome::DueTime;
use crate::text::{HumanDuration, joined};
use crate::{DeliverError, Destination, Identifier};

pub use crate::absence::{Absence, AbsenceCause};
pub use crate::outcome::{DeliveryResult, DeliveryStatus, LocalReceipt, NotSent, Outcome};
pub use crate::receipt::ReceiptComparison;
pub use crate::text::Line;

/// An event for local sinks and observers. Cloning is cheap, because clones share their contents.
///
/// The [module documentation](self) lists the order of events. The startup notice is repeated before each report until
/// a local sink has logged it. If a notice said that nothing would be sent and that changes, a corrected notice may
/// follow.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum LogEvent {
    /// The startup notice.
    Notice(Notice),
    /// A problem that the operator or the vendor should fix. A persistent failure is logged once a week.
    Warning(Line),
    /// A report, before it is sent.
    Report(ReportEvent),
    /// A failed delivery attempt that will be retried.
    Attempt(Attempt),
    /// The outcome of a report.
    Outcome(Arc<Outcome>),
    /// A scheduled report was postponed because the server hasn't been running long enough.
    Delay(Delay),
    /// The host's users turned reports on or off. If the change interrupted a report, it appears in that report's
    /// outcome instead.
    Consent(Line),
}

/// Formats the message for operators. Notices and reports may span several lines; all other events are a single line.
/// For an [`Outcome`], `{:#}` adds the idempotency key and the time of the next report.
impl fmt::Display for LogEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Notice(notice) => notice.fmt(f),
            Self::Warning(line) | Self::Consent(line) => line.fmt(f),
            Self::Report(event) => event.fmt(f),
            Self::Attempt(attempt) => attempt.fmt(f),
            Self::Outcome(outcome) => outcome.fmt(f),
            Self::Delay(delay) => delay.fmt(f),
        }
    }
}

/// The startup notice, which explains to operators what is collected, who receives it and how to opt out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    pub(crate) lines: Arc<[Line]>,
    pub(crate) summary: Arc<[Line]>,
    pub(crate) parts: Arc<[Line]>,
    pub(crate) is_taken: bool,
    pub(crate) must_be_shown: bool,
    pub(crate) next_due: Option<SystemTime>,
}

impl Notice {
    /// Returns the lines to show to operators: the notice itself, the destinations and the schedule.
    pub fn lines(&self) -> impl Iterator<Item = &Line> {
        self.lines.iter()
    }

    /// Returns only the lines about the opt-out and the destinations, for a status display.
    pub fn summary(&self) -> impl Iterator<Item = &Line> {
        self.summary.iter()
    }

    /// Returns lines that list the program's sections and sinks with their crates, for troubleshooting.
    pub fn parts(&self) -> impl Iterator<Item = &Line> {
        self.parts.iter()
    }

    /// Returns `true` if a local sink has logged the startup notice. Only observers see the final value, because local
    /// sinks run before it is known.
    #[must_use]
    pub fn is_taken(&self) -> bool {
        self.is_taken
    }

    /// Returns `true` if reports can be sent even if this sink hides them, because another local sink may log them. A sink
    /// with log levels should then raise the notice to a level that operators see.
    #[must_use]
    pub fn must_be_shown(&self) -> bool {
        self.must_be_shown
    }

    /// Returns the wall-clock time of the next report, or `None` if only a single report is being sent.
    #[must_use]
    pub fn next_due(&self) -> Option<SystemTime> {
        self.next_due
    }
}

/// Formats [`Notice::lines`] followed by [`Notice::parts`].
impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&joined(self.lines().chain(self.parts()), "\n"))
    }
}

/// A report for a local sink to log. `Display` writes the heading, a newline and the report's text.
#[derive(Clone, Debug)]
pub struct ReportEvent {
    pub(crate) disposition: Arc<Disposition>,
    pub(crate) has_consent: bool,
    pub(crate) report: Report,
}

impl ReportEvent {
    /// Returns what will happen to the report.
    #[must_use]
    pub fn disposition(&self) -> &Disposition {
        &self.disposition
    }

    /// Returns `true` if consent was granted when the report was collected. The disposition doesn't show this if no
    /// remote sink is configured.
    #[must_use]
    pub fn has_consent(&self) -> bool {
        self.has_consent
    }

    /// Returns the report. Remote sinks send its text byte for byte.
    #[must_use]
    pub fn report(&self) -> &Report {
        &self.report
    }
}

impl fmt::Display for ReportEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n{}", self.disposition, self.report)
    }
}

/// What will happen to a report. `Display` writes the heading that precedes the report in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Disposition {
    /// The report will be sent to these destinations.
    Sending(Vec<Destination>),
    /// The report won't be sent because no remote sink is configured.
    NoEndpoint,
    /// The report won't be sent because every receiver has stopped accepting reports (HTTP 410).
    Gone,
    /// The report won't be sent because none of the configured remote sinks is usable.
    Unusable,
    /// The report won't be sent because of an opt-out.
    OptedOut,
    /// The report won't be sent because consent is unknown.
    ConsentUnknown,
    /// The report won't be sent because the system's random number generator is unavailable, so it has no idempotency
    /// key.
    NoIdempotencyKey,
}

impl Disposition {
    /// Returns a short name for use in log fields, such as `opted_out`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Sending(_) => "sending",
            Self::NoEndpoint => "no_endpoint",
            Self::Gone => "gone",
            Self::Unusable => "unusable",
            Self::OptedOut => "opted_out",
            Self::ConsentUnknown => "consent_unknown",
            Self::NoIdempotencyKey => "no_idempotency_key",
        }
    }
}

impl fmt::Display for Disposition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sending(to) => write!(f, "Sending telemetry data to {}:", joined(to, ", ")),
            Self::NoEndpoint => f.write_str("Telemetry not sent; no endpoint configured:"),
            Self::Gone => f.write_str("Telemetry not sent; the receiver no longer accepts reports:"),
            Self::Unusable => f.write_str("Telemetry not sent; no usable sink:"),
            Self::OptedOut => f.write_str("Telemetry not sent; opted out:"),
            Self::ConsentUnknown => f.write_str("Telemetry not sent; consent unknown:"),
            Self::NoIdempotencyKey => f.write_str("Telemetry not sent; random number generator unavailable:"),
        }
    }
}

/// A failed delivery attempt that will be retried.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attempt {
    pub(crate) destination: Destination,
    pub(crate) number: u32,
    pub(crate) error: DeliverError,
    pub(crate) wait: Duration,
    pub(crate) idempotency_key: Identifier,
}

impl Attempt {
    /// Returns the destination of the attempt.
    #[must_use]
    pub fn destination(&self) -> &Destination {
        &self.destination
    }

    /// Returns the attempt number, starting at 1.
    #[must_use]
    pub fn number(&self) -> u32 {
        self.number
    }

    /// Returns the error that caused the attempt to fail.
    #[must_use]
    pub fn error(&self) -> &DeliverError {
        &self.error
    }

    /// Returns the delay before the next attempt.
    #[must_use]
    pub fn wait(&self) -> Duration {
        self.wait
    }

    /// Returns the report's idempotency key.
    #[must_use]
    pub fn idempotency_key(&self) -> Identifier {
        self.idempotency_key
    }
}

impl fmt::Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { destination, number, error, wait, .. } = self;
        let seconds = wait.as_secs_f64();

        // The error comes last, because it may end with a fix.
        write!(f, "Telemetry delivery attempt {number} to {destination} failed, retrying in {seconds:.1} s: {error}")
    }
}

/// A scheduled report that was postponed until the server has been running long enough.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delay {
    pub(crate) next_due: Option<DueTime>,
    pub(crate) uptime: Duration,
}

impl Delay {
    /// Returns how long the server has been running.
    #[must_use]
    pub fn uptime(&self) -> Duration {
        self.uptime
    }

    /// Returns the wall-clock time to which the report was postponed.
    #[must_use]
    pub fn next_due(&self) -> Option<SystemTime> {
        self.next_due.as_ref().map(|due| due.time)
    }
}

impl fmt::Display for Delay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let until = self.next_due.as_ref().map_or("later", |due| &due.text);
        write!(
            f,
            "Telemetry report postponed until {until}: the server started only {} ago",
            HumanDuration(self.uptime)
        )
    }
}

#[cfg(feature = "engine")]
impl Disposition {
    pub(crate) fn from_reason(why: &NotSent) -> Self {
        match why {
            NotSent::NoEndpoint => Self::NoEndpoint,
            NotSent::Gone => Self::Gone,
            NotSent::OptedOut(_) => Self::OptedOut,
            NotSent::ConsentUnknown(_) => Self::ConsentUnknown,
            NotSent::NoIdempotencyKey => Self::NoIdempotencyKey,
            _ => Self::Unusable,
        }
    }
}

/// A report, exactly as it is logged and sent. Reports are immutable and can only be created by the engine. Clones
/// share the same text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report(Arc<Sealed>);

#[derive(Debug, PartialEq, Eq)]
struct Sealed {
    text: String,
    key: Option<Identifier>,
    absent: Vec<Absence>,
}

impl Report {
    /// Returns the report as JSON in printable ASCII, indented by two spaces and without a trailing newline.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.0.text
    }

    /// Returns the omitted sections and fields, with their causes.
    #[must_use]
    pub fn absent(&self) -> &[Absence] {
        &self.0.absent
    }

    /// Returns the omitted sections and fields as one human-readable line, grouped by cause.
    pub fn absences(&self) -> impl fmt::Display {
        joined(by_cause(&self.0.absent), ", ")
    }

    /// Returns the omitted sections and fields, one line per cause, such as `uptime, database (timed out after 5 s)`.
    pub fn absent_by_cause(&self) -> impl Iterator<Item = Line> {
        by_cause(&self.0.absent).map(Line::from)
    }

    /// Returns the report's random key, which is the same for every delivery attempt. Returns `None` if the system's
    /// random number generator is unavailable, in which case the report isn't sent.
    #[must_use]
    pub fn idempotency_key(&self) -> Option<Identifier> {
        self.0.key
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text())
    }
}

#[cfg(feature = "engine")]
impl Report {
    pub(crate) fn seal(text: String, key: Option<Identifier>, absent: Vec<Absence>) -> Self {
        Self(Arc::new(Sealed { text, key, absent }))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.text() == "{}"
    }
}
