//! The local sink that logs the notice, reports and outcomes as `tracing` events with the target `telemetry`.
//!
//! The host, which is the program that embeds telemetry, chooses the subscriber. A report counts as logged if a
//! subscriber enables the target `telemetry` at INFO. Otherwise it is sent only if another local sink takes it, such as
//! the record. The log then has the notice as one event at WARN, or else at ERROR. If the log hides these, too,
//! telemetry writes the notice to standard error before it sends the first report.
//!
//! With the feature `log`, a program without a subscriber logs through the crate `log`, with the same target and levels.
//!
//! If writing the log can fail, give a [`WriteErrors`] to the builder and to the log's writer. A report that could not
//! be written is then not sent.
//!
//! # Events
//!
//! The message of an event is for people: one line of printable ASCII. A report's message has more lines: a heading, a
//! line feed, and the exact text that a remote sink sends. The field `kind` tells the events apart:
//!
//! | `kind` | level | what it says |
//! |---|---|---|
//! | `notice` | INFO | A line of the notice. If the log hides INFO, the whole notice is one event at WARN or ERROR. |
//! | `notice` | DEBUG | Which sections and sinks the program has. |
//! | `warning` | WARN | Something that the operator should fix. |
//! | `report` | INFO | A report, before it is sent. |
//! | `attempt` | DEBUG | An attempt to send has failed, and another one follows. |
//! | `outcome` | INFO | What became of a report. The level is WARN if something has just broken. |
//! | `detail` | INFO | The rest of an outcome, for people. |
//! | `delay` | INFO | A report waits until its server has been running for an hour. |
//! | `consent` | INFO | Users of the host have switched reports on or off. |
//!
//! The other fields are for programs. A field that does not apply is omitted.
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
//! | `record` | outcome | the SHA-256 of the report's line in a record |
//! | `report` | report | the exact text, which is JSON |
//! | `absent` | report, outcome | what is missing: a JSON object from paths to reasons, as text |
//!
//! Names and values of `kind` and `status` are stable. New ones may be added.
//!
//! # Each text once
//!
//! Formatters print the message and the fields, which say the same. Give the builder a [`ReportText`]:
//! [`ReportText::PlainText`] for a log that people read, or [`ReportText::Field`] for JSON.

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
/// It needs no setting. It reads [`ReportText`] and [`WriteErrors`] if the host has set them.
#[derive(Debug)]
pub struct LogSink {
    errors: Option<WriteErrors>,
    report_text: Option<ReportText>,
}

/// Where an event has the text of a report. Without this setting, the message and the field `report` both have it.
///
/// Programs that read fields need [`Field`](Self::Field) or [`Message`](Self::Message).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReportText {
    /// In the message, and the event has no fields: for a plain-text log, which would print everything twice.
    PlainText,
    /// In the message only. The event keeps its other fields.
    Message,
    /// In the field `report` only, for a log that programs read, such as `tracing_subscriber::fmt().json()`.
    Field,
}

impl Setting for ReportText {
    type Reader = Sinks;
}

/// Collects write errors of the host's log, so that an unlogged report is not sent.
///
/// A subscriber's writer can't return errors to the sink. It stores them here, on the thread that wrote. The sink,
/// which gets the same value as a setting, checks after each event.
#[derive(Clone, Debug, Default)]
pub struct WriteErrors(Arc<Mutex<Option<Line>>>);

impl Setting for WriteErrors {
    type Reader = Sinks;
}

impl WriteErrors {
    /// Stores a write error.
    pub fn note(&self, error: &io::Error) {
        let error = Line::new(format_args!("the log can't be written: {error}"));
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(error);
    }

    fn take(&self) -> Option<Line> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}

register_sink!(LogSink);

impl Sink for LogSink {
    type Channel = Local;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        Ok(Some(Self { errors: cx.setting().cloned(), report_text: cx.setting().copied() }))
    }
}

impl LocalSink for LogSink {
    const IS_MAIN_LOG: bool = true;

    async fn deliver(&mut self, delivery: Delivery<Local>) -> Result<Receipt, DeliverError> {
        // The host's own events pass through the same writer. Their errors say nothing about this event.
        self.take_write_error();

        let is_taken = events::write(delivery.event(), self.report_text);

        if let Some(error) = self.take_write_error() {
            return Err(DeliverError::Unreachable(error));
        }
        if !is_taken {
            return Err(DeliverError::Refused(events::why_hidden().into()));
        }
        Ok(Receipt::new("logged"))
    }

    fn obstacle(_cx: &SinkContext) -> Option<Line> {
        events::are_reports_hidden().then(|| events::why_hidden().into())
    }
}

impl LogSink {
    fn take_write_error(&self) -> Option<Line> {
        self.errors.as_ref()?.take()
    }
}

/// The examples of the README compile.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
