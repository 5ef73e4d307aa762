//! Sinks that record everything they receive, for testing hosts.

use std::collections::VecDeque;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::{
    DeliverError, Delivery, Destination, Identifier, Line, Local, LocalSink, LogEvent, OpenError, Receipt, Remote,
    RemoteSink, Setting, Sink, SinkContext, Sinks,
};

/// An ordered list of everything that a host's sinks received. Clones share the same list.
///
/// Add it as a setting, and [`LocalTranscript`] and [`RemoteTranscript`] will write to it. It never uses the network.
/// When used alongside a sink under test, it shows the events surrounding that sink's attempts.
///
/// ```
/// use std::time::Duration;
/// use telemetry_core::testing::{LocalTranscript, PRODUCT, RemoteTranscript, Transcript, Written};
/// use telemetry_core::host::EnvVars;
/// use telemetry_core::{Destination, Section, Supplied, Telemetry};
///
/// /// Sales.
/// #[derive(Section)]
/// #[section(reason = "Shows which editions to keep selling")]
/// struct Sales {
///     /// Licences in use.
///     licence_count: u64,
/// }
///
/// let transcript = Transcript::to(Destination::new("http", "localhost", 8080));
/// let telemetry = Telemetry::builder(PRODUCT)
///     .env_vars(EnvVars::from([("DO_NOT_TRACK", "0")]))
///     .provider(Supplied::<Sales>::default())
///     .supply::<Sales>(async |_cx| Ok(Sales { licence_count: 7 }))
///     .setting(transcript.clone())
///     .sink::<LocalTranscript>()
///     .sink::<RemoteTranscript>()
///     .start();
/// telemetry.report_now().wait(Duration::from_secs(10))?;
///
/// let written = transcript.written();
/// let [Written::Notice(_), Written::Report { text, .. }, Written::Opened, Written::Delivery { body, .. }, Written::Outcome(_)] =
///     written.as_slice()
/// else {
///     panic!("{written:#?}");
/// };
/// assert_eq!(text, body);
/// # Ok::<(), telemetry_core::host::NoReplyError>(())
/// ```
#[derive(Clone, Debug, Default)]
pub struct Transcript {
    destination: Option<Destination>,
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    content: Mutex<Content>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Content {
    written: Vec<Written>,
    answers: VecDeque<Result<Receipt, DeliverError>>,
    events_to_reject: usize,
}

/// An entry in a [`Transcript`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Written {
    /// The startup notice: its lines, followed by the list of sections and sinks.
    Notice(Vec<String>),
    /// A warning.
    Warning(String),
    /// A logged report.
    Report {
        /// The heading, which says what will happen to the report.
        heading: String,
        /// The report's text.
        text: String,
    },
    /// A failed attempt that will be retried.
    Attempt(String),
    /// The outcome of a report.
    Outcome(String),
    /// A scheduled report was postponed.
    Delay(String),
    /// Reports were turned on or off.
    Consent(String),
    /// The remote sink was opened.
    Opened,
    /// One attempt to send a report.
    Delivery {
        /// The text that was sent.
        body: String,
        /// The idempotency key.
        key: Identifier,
        /// The `$id` of the schema for the host's reports.
        schema_id: String,
    },
}

/// A local sink that writes to the host's [`Transcript`].
#[derive(Debug)]
pub struct LocalTranscript(Transcript);

/// A remote sink that writes to the host's [`Transcript`] and returns the results set with [`Transcript::answering`].
#[derive(Debug)]
pub struct RemoteTranscript(Transcript);

impl Transcript {
    /// Creates a transcript with no remote destination.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates a transcript whose remote sink pretends to send to `destination`.
    #[must_use]
    pub fn to(destination: Destination) -> Self {
        Self { destination: Some(destination), shared: Arc::default() }
    }

    /// Sets the results of the next delivery attempts. Once they are used up, every attempt succeeds.
    #[must_use]
    pub fn answering(self, answers: impl IntoIterator<Item = Result<Receipt, DeliverError>>) -> Self {
        self.content().answers.extend(answers);
        self
    }

    /// Makes the local sink reject the first `entries` events. They still appear in the transcript.
    #[must_use]
    pub fn rejecting_first(self, entries: usize) -> Self {
        self.content().events_to_reject = entries;
        self
    }

    /// Returns all entries so far.
    #[must_use]
    pub fn written(&self) -> Vec<Written> {
        self.content().written.clone()
    }

    /// Waits up to `limit` for `condition` to hold, then returns all entries.
    #[must_use]
    pub fn when(&self, limit: Duration, condition: impl Fn(&[Written]) -> bool) -> Vec<Written> {
        let waited =
            self.shared.changed.wait_timeout_while(self.content(), limit, |content| !condition(&content.written));
        let (content, _) = waited.unwrap_or_else(PoisonError::into_inner);
        content.written.clone()
    }

    /// Waits up to `limit` for `count` reports to have an outcome, then returns all entries.
    #[must_use]
    pub fn after_outcomes(&self, count: usize, limit: Duration) -> Vec<Written> {
        self.when(limit, |written| written.iter().filter(|entry| matches!(entry, Written::Outcome(_))).count() >= count)
    }

    fn content(&self) -> MutexGuard<'_, Content> {
        self.shared.content.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self, entry: Written) {
        self.content().written.push(entry);
        self.shared.changed.notify_all();
    }
}

impl Setting for Transcript {
    type Reader = Sinks;
}

impl Sink for LocalTranscript {
    type Channel = Local;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        Ok(cx.setting::<Transcript>().cloned().map(Self))
    }
}

impl LocalSink for LocalTranscript {
    async fn deliver(&mut self, delivery: Delivery<Local>) -> Result<Receipt, DeliverError> {
        self.0.write(Written::from(delivery.event()));

        let mut content = self.0.content();
        if content.events_to_reject > 0 {
            content.events_to_reject -= 1;
            return Err(DeliverError::Refused("rejected by the test".into()));
        }
        Ok(Receipt::new("remembered"))
    }
}

impl Sink for RemoteTranscript {
    type Channel = Remote;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        let transcript = cx.setting::<Transcript>().cloned();
        if let Some(transcript) = &transcript {
            transcript.write(Written::Opened);
        }
        Ok(transcript.map(Self))
    }
}

impl RemoteSink for RemoteTranscript {
    fn destination(cx: &SinkContext) -> Option<Destination> {
        cx.setting::<Transcript>()?.destination.clone()
    }

    async fn deliver(&mut self, delivery: Delivery<Remote>) -> Result<Receipt, DeliverError> {
        self.0.write(Written::Delivery {
            body: delivery.body().to_owned(),
            key: delivery.idempotency_key(),
            schema_id: delivery.schema_id().to_owned(),
        });
        self.0.content().answers.pop_front().unwrap_or_else(|| Ok(Receipt::new("taken")))
    }
}

impl From<&LogEvent> for Written {
    fn from(event: &LogEvent) -> Self {
        match event {
            LogEvent::Notice(notice) => {
                Self::Notice(notice.lines().chain(notice.parts()).map(Line::to_string).collect())
            }
            LogEvent::Warning(line) => Self::Warning(line.to_string()),
            LogEvent::Report(event) => {
                Self::Report { heading: event.disposition().to_string(), text: event.report().text().to_owned() }
            }
            LogEvent::Attempt(attempt) => Self::Attempt(attempt.to_string()),
            LogEvent::Outcome(outcome) => Self::Outcome(outcome.to_string()),
            LogEvent::Delay(delay) => Self::Delay(delay.to_string()),
            LogEvent::Consent(line) => Self::Consent(line.to_string()),
        }
    }
}
