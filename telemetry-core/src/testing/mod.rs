//! Helpers for tests of providers, sinks and hosts.
//!
//! They need the feature `engine`, which is on by default. A crate that only contributes a section or a sink lists
//! `telemetry-core` with `default-features = false` in `[dependencies]`, and with its default features in `[dev-dependencies]`.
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

mod fields_file;
mod transcript;

use std::panic::resume_unwind;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, SystemTime};

use tokio::runtime;

pub use self::fields_file::assert_fields_file;
pub use self::transcript::{LocalTranscript, RemoteTranscript, Transcript, Written};
use crate::engine::retry;
use crate::outcome::DueTime;
use crate::sink::{DynSink, Open, Opener};
use crate::{
    Attempt, Builder, Channel, CollectError, Delay, Deliver, DeliverError, Delivery, Destination, Disposition,
    Identifier, Line, Local, LocalSink, LogEvent, NotSent, Notice, Outcome, Product, Provider, Receipt, Report,
    ReportEvent, Sink, SinkContext, Telemetry,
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
    retry::retry_wait(error, attempt, idempotency_key)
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
    let cx = host.into_context();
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
            deliver_to(&cx, open, Delivery::from_report(sample_report(), KEY, PRODUCT.name, schema_id))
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

    let new_year = SystemTime::UNIX_EPOCH + Duration::from_secs(1_767_225_600);
    let next_due = Some(DueTime { time: new_year, text: "2026-01-01T00:00:00Z".to_owned() });
    let outcome =
        Outcome { next_due: next_due.clone(), idempotency_key: Some(KEY), ..Outcome::not_made(NotSent::NoEndpoint) };

    vec![
        LogEvent::Notice(Notice {
            lines: ["Telemetry", "---------"].map(Line::from).into(),
            parts: [Line::from("Telemetry sinks: LogSink")].into(),
            is_taken: true,
            next_due: None,
        }),
        LogEvent::Warning(Line::from("Sample warning")),
        report_event(),
        LogEvent::Attempt(attempt),
        LogEvent::Outcome(Arc::new(outcome)),
        LogEvent::Delay(Delay { next_due, uptime: Duration::from_secs(725) }),
        LogEvent::Consent(Line::from("Telemetry consent has changed: granted")),
    ]
}

/// The sample identifier of KurrentDB's documentation.
const KEY: Identifier = Identifier::from_bits(0x81e9_ca2a_8acc_41ed_b9d0_65a6_52b3_6801);

fn sample_report() -> Report {
    let text = "{\n  \"sample\": {\n    \"count\": 7\n  }\n}".to_owned();
    Report::seal(text, Some(KEY), Vec::new())
}

fn report_event() -> LogEvent {
    LogEvent::Report(ReportEvent {
        disposition: Disposition::NoEndpoint.into(),
        has_consent: true,
        report: sample_report(),
    })
}

fn deliver_to<C: Channel>(cx: &SinkContext, open: Open<C>, delivery: Delivery<C>) -> Result<Receipt, DeliverError> {
    on_a_thread(async || {
        let opened = open(cx).map_err(|error| DeliverError::Refused(error.line().clone()))?;
        let Some(mut sink) = opened else {
            return Err(DeliverError::Refused(Line::from("the sink is not configured")));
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
