//! The local sink that logs the notice, reports and outcomes as `tracing` events with the target `telemetry`.
//!
//! The host, which is the program that embeds telemetry, chooses the subscriber. A report is treated as logged if the
//! subscriber enables the `telemetry` target at INFO and one of its layers formats the message. Otherwise the report is
//! sent only if another local sink accepts it, such as the report history. If reports can be sent that way, the
//! notice is logged as a single event at WARN or, failing that, at ERROR. If the log hides those levels too, the notice
//! is written to standard error before the first report is sent.
//!
//! Some layers format events without printing them, such as Sentry's layer and OpenTelemetry's log bridge. The sink can't
//! distinguish them from a log, so if you use one, add `telemetry=info` to the filter of the layer that prints.
//!
//! With the `log` feature, a program without a subscriber logs through the `log` crate, with the same target and
//! levels.
//!
//! If writing to the log can fail, pass the same [`WriteErrors`] to the builder and to the log's writer. A report that
//! couldn't be written is then not sent. Without that setting, the sink can't see write errors.
//!
//! Nor can it see what happens to a line after the logger has accepted it. If a filter on the writer or a full queue, such
//! as that of `tracing_appender::non_blocking`, drops a report, the report is still sent. Only the report history has it then.
//!
//! # Events
//!
//! An event's message is one human-readable line of printable ASCII. A report's message is the exception: it consists
//! of a heading, a line feed, and the exact text that a remote sink sends. The `kind` field identifies the event:
//!
//! | `kind` | level | meaning |
//! |---|---|---|
//! | `notice` | INFO | A line of the notice. If the log hides INFO and reports can be sent, the whole notice is one event at WARN or ERROR. |
//! | `notice` | DEBUG | Which sections and sinks the program has. |
//! | `warning` | WARN | Something that the operator should fix. |
//! | `report` | INFO | A report, before it is sent. |
//! | `attempt` | DEBUG | A failed delivery attempt that will be retried. |
//! | `outcome` | INFO | A report's outcome. The level is WARN for a new failure. |
//! | `detail` | INFO | Further human-readable details of an outcome. |
//! | `delay` | INFO | A report is postponed until its server has been running for an hour. |
//! | `consent` | INFO | A user has turned reports on or off. |
//!
//! The other fields are machine-readable. Fields that don't apply are omitted.
//!
//! | field | events | value |
//! |---|---|---|
//! | `status` | report | `sending`, or why it will not be sent: `no_endpoint`, `gone`, `unusable`, `opted_out`, `consent_unknown`, `no_idempotency_key` |
//! | `status` | outcome | `sent`, `partly_sent`, `not_delivered`, `cut_off`, or why it was not sent: as above, or `empty`, `not_logged`, `log_failed`, `too_frequent`, `no_thread`, `stopped` |
//! | `destination` | report, attempt, outcome | scheme, host and port; several are separated by commas |
//! | `attempts` | attempt, outcome | the number of attempts so far |
//! | `wait_ms` | attempt | milliseconds until the next attempt |
//! | `receipt` | outcome | the receivers' responses, such as `HTTP 202` or `HTTP 202, receipt matches` |
//! | `reason` | attempt, outcome | why it was not delivered or not sent |
//! | `idempotency_key` | report, attempt, outcome | the key that is sent with the report |
//! | `next_due` | outcome, delay | when the next report is due, in seconds since 1970 |
//! | `record` | outcome | the SHA-256 hash of the report's line in the report history |
//! | `report` | report | the exact text, which is JSON |
//! | `absent` | report, outcome | the omitted fields, as a string containing a JSON object that maps paths to reasons |
//!
//! The field names and the values of `kind` and `status` are stable, but new ones may be added.
//!
//! # Avoid duplicate output
//!
//! Formatters print both the message and the fields, which contain the same information. To avoid that, add a
//! [`ReportText`] setting: [`ReportText::PlainText`] for a plain-text log, or [`ReportText::Field`] for JSON.

mod events;
mod logger;

use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use telemetry_core::{
    DeliverError, Delivery, Line, Local, LocalSink, OpenError, Receipt, Setting, Sink, SinkContext, Sinks,
    register_sink,
};

/// The sink that writes to the host's log.
///
/// It requires no settings, but uses [`ReportText`] and [`WriteErrors`] if the host has set them.
#[derive(Debug)]
pub struct LogSink {
    errors: Option<WriteErrors>,
    report_text: Option<ReportText>,
    filter_fix: Option<FilterFix>,
}

/// The setting that controls where an event carries the report's text. By default, it is in both the message and the
/// `report` field.
///
/// Programs that read fields need [`Field`](Self::Field) or [`Message`](Self::Message).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReportText {
    /// In the message, with no fields. Use this for a plain-text log, which would otherwise print everything twice.
    PlainText,
    /// In the message only. The event keeps its other fields.
    Message,
    /// In the `report` field only. Use this for a structured log, such as `tracing_subscriber::fmt().json()`.
    Field,
}

impl Setting for ReportText {
    type Reader = Sinks;
}

/// A setting that passes the log's write errors to the sink, so that an unlogged report is not sent.
///
/// A subscriber's writer can't return errors to the sink, so it stores them here instead, on the thread that logged the
/// event. The sink checks for an error after each event, so this doesn't work for a writer behind a queue.
///
/// Give one clone to `Builder::setting` and another to the log's writer, which calls [`note`](Self::note) whenever a write
/// fails.
#[derive(Clone, Debug, Default)]
pub struct WriteErrors(Arc<Mutex<Option<Line>>>);

impl Setting for WriteErrors {
    type Reader = Sinks;
}

impl WriteErrors {
    /// Stores a write error.
    pub fn note(&self, error: &io::Error) {
        let error = Line::new(format_args!("can't write to the log: {error}"));
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(error);
    }

    fn take(&self) -> Option<Line> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}

/// Overrides the advice after "Fix:" in the message that the log filter hides reports. Used by the agent.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct FilterFix(pub &'static str);

impl Setting for FilterFix {
    type Reader = Sinks;
}

register_sink!(LogSink);

impl Sink for LogSink {
    type Channel = Local;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        Ok(Some(Self {
            errors: cx.setting().cloned(),
            report_text: cx.setting().copied(),
            filter_fix: cx.setting().copied(),
        }))
    }
}

impl LocalSink for LogSink {
    const IS_MAIN_LOG: bool = true;

    async fn deliver(&mut self, delivery: Delivery<Local>) -> Result<Receipt, DeliverError> {
        // Discard any stale error left by the host's own events, which go through the same writer.
        self.take_write_error();

        let is_logged = events::write(delivery.event(), self.report_text);

        if let Some(error) = self.take_write_error() {
            return Err(DeliverError::Unreachable(error));
        }
        if !is_logged {
            return Err(DeliverError::Refused(events::why_hidden(self.filter_fix)));
        }
        Ok(Receipt::new("logged"))
    }

    fn obstacle(cx: &SinkContext) -> Option<Line> {
        events::are_reports_hidden().then(|| events::why_hidden(cx.setting().copied()))
    }
}

impl LogSink {
    fn take_write_error(&self) -> Option<Line> {
        self.errors.as_ref()?.take()
    }
}

/// Compiles the README's examples as doctests.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
