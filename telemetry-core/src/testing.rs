//! Helpers for tests of providers, sinks and hosts.
//!
//! They need the feature `engine`, which is on by default. A crate that only contributes a section or a sink lists
//! `telemetry-core` with `default-features = false` in `[dependencies]`, and without it in `[dev-dependencies]`.
//!
//! [`collect`] runs a provider without a report:
//!
//! ```
//! use telemetry_core::{CollectError, Context, Provider, Section, testing};
//!
//! /// Graphics processors.
//! #[derive(Debug, PartialEq, Section)]
//! #[section(reason = "Tells which drivers to test with")]
//! struct AcmeGpu {
//!     /// Processors that the driver lists.
//!     device_count: u64,
//! }
//!
//! struct TwoCards;
//!
//! impl Provider for TwoCards {
//!     type Section = AcmeGpu;
//!
//!     async fn collect(&self, _cx: &Context) -> Result<AcmeGpu, CollectError> {
//!         Ok(AcmeGpu { device_count: 2 })
//!     }
//! }
//!
//! assert_eq!(testing::collect(&TwoCards), Ok(AcmeGpu { device_count: 2 }));
//! ```
//!
//! [`deliver`] hands a sample report to a sink. To test a host, read a [`Transcript`], and skip the waits between
//! attempts with [`without_waits`].

use std::collections::VecDeque;
use std::panic::resume_unwind;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, SystemTime};

use tokio::runtime;

use crate::engine::schedule;
use crate::sink::{DynSink, Open, Opener};
use crate::{
    Attempt, Builder, Channel, CollectError, Delay, Deliver, DeliverError, Delivery, Destination, Disposition,
    Identifier, Line, Local, LocalSink, LogEvent, NotSent, Notice, OpenError, Outcome, Product, Provider, Receipt,
    Remote, RemoteSink, Report, ReportEvent, Setting, Sink, SinkContext, Sinks, Telemetry,
};

/// The same host without waits between attempts. Log lines still name the waits.
pub fn without_waits(host: Builder) -> Builder {
    host.without_waits()
}

/// How long telemetry waits after a failed attempt before it tries again; `None` if it gives up. Attempts count from 1.
///
/// For simulations of many senders. [`Schedule::due_after`](crate::Schedule::due_after) has the times of their reports.
#[must_use]
pub fn retry_wait(error: &DeliverError, attempt: u32, idempotency_key: Identifier) -> Option<Duration> {
    schedule::retry_wait(error, attempt, idempotency_key)
}

/// A product for tests.
pub const PRODUCT: Product = Product {
    name: "Acme Server",
    company: "Acme Ltd",
    page: "https://acme.example/telemetry",
    opt_out: "ACME_TELEMETRY_OPTOUT",
    older_opt_outs: &["OLD_ACME_TELEMETRY_OPTOUT"],
};

/// Runs the provider in a host without settings and sources.
///
/// # Errors
///
/// The provider's errors.
///
/// # Panics
///
/// If the provider panics.
pub fn collect<P: Provider<Section: Send>>(provider: &P) -> Result<P::Section, CollectError> {
    collect_in(Telemetry::builder(PRODUCT), provider)
}

/// Runs the provider with the settings and sources of this host, without a deadline.
///
/// # Errors
///
/// The provider's errors.
///
/// # Panics
///
/// If the provider panics.
pub fn collect_in<P: Provider<Section: Send>>(host: Builder, provider: &P) -> Result<P::Section, CollectError> {
    let cx = host.context();
    on_a_thread(async || provider.collect(&cx).await)
}

/// Hands a sample report to the sink, with the settings of this host. Ignores consent, because it delivers no data of
/// the host.
///
/// # Errors
///
/// The sink's errors. [`DeliverError::Refused`] if it can't be opened or is not configured.
///
/// # Panics
///
/// If the sink panics.
pub fn deliver<S: Deliver<<S as Sink>::Channel>>(host: Builder) -> Result<Receipt, DeliverError> {
    let cx = host.into_sink_context();
    match S::OPENER {
        Opener::Local { open, .. } => deliver_to(&cx, open, Delivery::from_event(report_event())),
        Opener::Remote { open, .. } => {
            let schema_id = "urn:telemetry-schema:sample".into();
            deliver_to(&cx, open, Delivery::from_report(report(), KEY, PRODUCT.name, schema_id))
        }
    }
}

/// Hands one event to a local sink, with the settings of this host.
///
/// # Errors
///
/// The sink's errors. [`DeliverError::Refused`] if it can't be opened or is not configured.
///
/// # Panics
///
/// If the sink panics.
pub fn deliver_event<S: LocalSink>(host: Builder, event: LogEvent) -> Result<Receipt, DeliverError> {
    let open: Open<Local> = |cx| Ok(S::open(cx)?.map(|sink| Box::new(sink) as Box<dyn DynSink<Local>>));
    deliver_to(&host.into_sink_context(), open, Delivery::from_event(event))
}

/// One sample of each event, in their usual order.
#[must_use]
pub fn events() -> Vec<LogEvent> {
    let attempt = Attempt {
        destination: Destination::new("https", "telemetry.example.com", 443),
        number: 1,
        error: DeliverError::Busy { reason: Line::from("HTTP 503"), retry_after: None },
        wait: Duration::from_secs(7),
        idempotency_key: KEY,
    };
    let mut outcome = Outcome::not_made(NotSent::NoEndpoint);
    let new_year = SystemTime::UNIX_EPOCH + Duration::from_secs(1_767_225_600);
    let next_due = Some((new_year, "2026-01-01T00:00:00Z".to_owned()));
    outcome.next_due.clone_from(&next_due);
    outcome.idempotency_key = Some(KEY);
    vec![
        LogEvent::Notice(Notice {
            lines: ["Telemetry", "---------"].map(Line::from).into(),
            parts: [Line::from("Telemetry channels: LogSink")].into(),
            is_taken: true,
            next_due: None,
        }),
        LogEvent::Warning(Line::from("something is to be mended")),
        report_event(),
        LogEvent::Attempt(attempt),
        LogEvent::Outcome(Arc::new(outcome)),
        LogEvent::Delay(Delay { next_due, uptime: Duration::from_secs(725) }),
        LogEvent::Consent(Line::from("Telemetry consent has changed: granted")),
    ]
}

/// The sample identifier of KurrentDB's documentation.
const KEY: Identifier = Identifier::from_bits(0x81e9_ca2a_8acc_41ed_b9d0_65a6_52b3_6801);

fn report() -> Report {
    let text = "{\n  \"sample\": {\n    \"count\": 7\n  }\n}".to_owned();
    Report::seal(text, Some(KEY), Vec::new())
}

fn report_event() -> LogEvent {
    LogEvent::Report(ReportEvent { disposition: Disposition::NoEndpoint.into(), has_consent: true, report: report() })
}

fn deliver_to<C: Channel>(cx: &SinkContext, open: Open<C>, delivery: Delivery<C>) -> Result<Receipt, DeliverError> {
    on_a_thread(async || {
        let opened = open(cx).map_err(|error| DeliverError::Refused(error.line().clone()))?;
        let Some(mut sink) = opened else {
            return Err(DeliverError::Refused(Line::from("it is not configured")));
        };
        sink.deliver(delivery).await
    })
}

/// Runs a test on a new thread and runtime, and passes on its panic.
#[expect(clippy::expect_used, reason = "only a test calls it, which then fails")]
fn on_a_thread<T: Send>(work: impl AsyncFnOnce() -> T + Send) -> T {
    let runtime = || runtime::Builder::new_current_thread().enable_all().build().expect("the test needs a runtime");
    let result = thread::scope(|scope| scope.spawn(|| runtime().block_on(work())).join());
    result.unwrap_or_else(|payload| resume_unwind(payload))
}

/// Everything that the sinks of a host received, in order. Clones share it.
///
/// Add it as a setting: [`LocalTranscript`] and [`RemoteTranscript`] write into it. It uses no network. Beside a sink
/// under test, it shows the events around that sink's attempts.
///
/// ```
/// use std::time::Duration;
/// use telemetry_core::testing::{LocalTranscript, PRODUCT, RemoteTranscript, Transcript, Written};
/// use telemetry_core::host::EnvVars;
/// use telemetry_core::{Destination, Section, Supplied, Telemetry};
///
/// /// Sales.
/// #[derive(Section)]
/// #[section(reason = "Tells which editions to keep on sale")]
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
    shared: Arc<(Mutex<Held>, Condvar)>,
}

/// The content of a transcript, which its clones share.
#[derive(Debug, Default)]
struct Held {
    written: Vec<Written>,
    answers: VecDeque<Result<Receipt, DeliverError>>,
    to_reject: usize,
}

/// One entry of a transcript.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Written {
    /// The notice at the start: its lines, then the program's parts.
    Notice(Vec<String>),
    /// A warning.
    Warning(String),
    /// A report in the log.
    Report {
        /// What will happen to it.
        heading: String,
        /// Its text.
        text: String,
    },
    /// A failed attempt that will be retried.
    Attempt(String),
    /// The outcome of a report.
    Outcome(String),
    /// A scheduled report waits.
    Delay(String),
    /// Reports were switched on or off.
    Consent(String),
    /// The remote sink was opened.
    Opened,
    /// One attempt to send a report.
    Delivery {
        /// The sent text.
        body: String,
        /// The idempotency key.
        key: Identifier,
        /// The `$id` of the schema for the host's reports.
        schema_id: String,
    },
}

/// A local sink that writes into the host's [`Transcript`].
#[derive(Debug)]
pub struct LocalTranscript(Transcript);

/// A remote sink that writes into the host's [`Transcript`] and answers as configured there.
#[derive(Debug)]
pub struct RemoteTranscript(Transcript);

impl Transcript {
    /// A transcript without a receiver.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// A transcript with a remote sink that sends to `destination`.
    #[must_use]
    pub fn to(destination: Destination) -> Self {
        Self { destination: Some(destination), shared: Arc::default() }
    }

    /// Sets the answers to the next attempts. After those, every attempt succeeds.
    #[must_use]
    pub fn answering(self, answers: impl IntoIterator<Item = Result<Receipt, DeliverError>>) -> Self {
        self.held().answers.extend(answers);
        self
    }

    /// Makes the local sink reject the first entries. The transcript still records them.
    #[must_use]
    pub fn rejecting_first(self, entries: usize) -> Self {
        self.held().to_reject = entries;
        self
    }

    /// All entries so far.
    #[must_use]
    pub fn written(&self) -> Vec<Written> {
        self.held().written.clone()
    }

    /// Waits until `condition` holds, at most `limit`, and returns all entries.
    #[must_use]
    pub fn when(&self, limit: Duration, condition: impl Fn(&[Written]) -> bool) -> Vec<Written> {
        let waited = self.shared.1.wait_timeout_while(self.held(), limit, |held| !condition(&held.written));
        let (held, _) = waited.unwrap_or_else(PoisonError::into_inner);
        held.written.clone()
    }

    /// Waits until `count` reports have an outcome, at most `limit`, and returns all entries.
    #[must_use]
    pub fn after_outcomes(&self, count: usize, limit: Duration) -> Vec<Written> {
        self.when(limit, |written| written.iter().filter(|entry| matches!(entry, Written::Outcome(_))).count() >= count)
    }

    fn held(&self) -> MutexGuard<'_, Held> {
        self.shared.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self, entry: Written) {
        self.held().written.push(entry);
        self.shared.1.notify_all();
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
        let mut held = self.0.held();
        if held.to_reject > 0 {
            held.to_reject -= 1;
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
        let (body, schema_id) = (delivery.body().to_owned(), delivery.schema_id().to_owned());
        self.0.write(Written::Delivery { body, key: delivery.idempotency_key(), schema_id });
        self.0.held().answers.pop_front().unwrap_or_else(|| Ok(Receipt::new("taken")))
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
