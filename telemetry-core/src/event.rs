//! What telemetry tells [local sinks](crate::LocalSink) and [observers](crate::Builder::observe).
//!
//! Each event is a [`LogEvent`], whose `Display` writes the text for operators. They come in this order:
//!
//! 1. The [`Notice`] says what is collected, who gets it, and how to opt out.
//! 2. A [`ReportEvent`] has the [`Report`] before it is sent.
//! 3. An [`Attempt`] follows for each failed attempt to send it that will be retried.
//! 4. The [`Outcome`] says whether it arrived, or else [why not](NotSent), and which values were [absent](Absence).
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

/// An event for local sinks and observers. Clones share their content.
///
/// The [module](self) lists their order. The notice is repeated before each report until a local sink has taken it. A
/// notice that said that nothing is sent can be followed by one that corrects it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum LogEvent {
    /// The notice at the start.
    Notice(Notice),
    /// A problem that the operator or the vendor should fix. Logged once.
    Warning(Line),
    /// A report, before it is sent.
    Report(ReportEvent),
    /// A failed attempt that will be retried.
    Attempt(Attempt),
    /// The outcome of a report.
    Outcome(Arc<Outcome>),
    /// A scheduled report waits, because its server has not been running long enough.
    Delay(Delay),
    /// The host's users have switched reports on or off. If that stopped a report, its outcome says it instead.
    Consent(Line),
}

/// The text for operators. Notices and reports can have several lines, the others one. `{:#}` adds the idempotency key
/// and the next due time to an [`Outcome`].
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

/// The notice, which tells operators what is collected, who gets it, and how to opt out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    pub(crate) lines: Arc<[Line]>,
    pub(crate) parts: Arc<[Line]>,
    pub(crate) is_taken: bool,
    pub(crate) next_due: Option<SystemTime>,
}

impl Notice {
    /// The text for operators: the notice, the destinations and the schedule.
    pub fn lines(&self) -> impl Iterator<Item = &Line> {
        self.lines.iter()
    }

    /// The sections and sinks of the program with their crates, for troubleshooting.
    pub fn parts(&self) -> impl Iterator<Item = &Line> {
        self.parts.iter()
    }

    /// Whether a local sink has taken the notice. Only observers get the final value; local sinks run before it
    /// is known.
    #[must_use]
    pub fn is_taken(&self) -> bool {
        self.is_taken
    }

    /// When the next report is due by the wall clock; `None` for a single report.
    #[must_use]
    pub fn next_due(&self) -> Option<SystemTime> {
        self.next_due
    }
}

/// All lines, then the parts.
impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&joined(self.lines().chain(self.parts()), "\n"))
    }
}

/// A report for a local sink. `Display` writes the heading, a line feed and the text.
#[derive(Clone, Debug)]
pub struct ReportEvent {
    pub(crate) disposition: Arc<Disposition>,
    pub(crate) has_consent: bool,
    pub(crate) report: Report,
}

impl ReportEvent {
    /// What will happen to the report.
    #[must_use]
    pub fn disposition(&self) -> &Disposition {
        &self.disposition
    }

    /// Whether consent was granted when the report was made. Without a remote sink, the disposition does not tell.
    #[must_use]
    pub fn has_consent(&self) -> bool {
        self.has_consent
    }

    /// The report. Remote sinks send its text byte for byte.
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

/// What will happen to a report. `Display` writes the heading.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Disposition {
    /// It will be sent to these destinations.
    Sending(Vec<Destination>),
    /// Not sent: no remote sink is configured.
    NoEndpoint,
    /// Not sent: every receiver wants no more reports (HTTP 410).
    Gone,
    /// Not sent: no configured remote sink is usable.
    Unusable,
    /// Not sent: opted out.
    OptedOut,
    /// Not sent: consent is unknown.
    ConsentUnknown,
    /// Not sent: the system provides no random numbers for the idempotency key.
    NoIdempotencyKey,
}

impl Disposition {
    /// One word for log fields.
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

/// A failed attempt that will be retried.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attempt {
    pub(crate) destination: Destination,
    pub(crate) number: u32,
    pub(crate) error: DeliverError,
    pub(crate) wait: Duration,
    pub(crate) idempotency_key: Identifier,
}

impl Attempt {
    /// The destination.
    #[must_use]
    pub fn destination(&self) -> &Destination {
        &self.destination
    }

    /// The number of the attempt, from 1.
    #[must_use]
    pub fn number(&self) -> u32 {
        self.number
    }

    /// The error.
    #[must_use]
    pub fn error(&self) -> &DeliverError {
        &self.error
    }

    /// The time until the next attempt.
    #[must_use]
    pub fn wait(&self) -> Duration {
        self.wait
    }

    /// The idempotency key of the report.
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

/// A scheduled report that waits until its server has been running long enough.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delay {
    pub(crate) next_due: Option<DueTime>,
    pub(crate) uptime: Duration,
}

impl Delay {
    /// How long the server has been running.
    #[must_use]
    pub fn uptime(&self) -> Duration {
        self.uptime
    }

    /// Until when the report waits, by the wall clock.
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
    /// The disposition that belongs to this reason.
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

/// A report as it is logged and sent. Only the engine creates one, and nothing can change it. Clones share the text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report(Arc<Sealed>);

#[derive(Debug, PartialEq, Eq)]
struct Sealed {
    text: String,
    key: Option<Identifier>,
    absent: Vec<Absence>,
}

impl Report {
    /// The text: JSON with an indent of two spaces, in printable ASCII, without a final line feed.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.0.text
    }

    /// The missing values and their causes.
    #[must_use]
    pub fn absent(&self) -> &[Absence] {
        &self.0.absent
    }

    /// The missing values as one line for people, grouped by cause.
    pub fn absences(&self) -> impl fmt::Display {
        joined(by_cause(&self.0.absent), ", ")
    }

    /// The absent fields, one line for each cause: `uptime, database (timed out after 5 s)`.
    pub fn absent_by_cause(&self) -> impl Iterator<Item = Line> {
        by_cause(&self.0.absent).map(Line::from)
    }

    /// The random key of this report, equal for all attempts to send it. `None` if the system provides no random
    /// numbers; the report is not sent then.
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
