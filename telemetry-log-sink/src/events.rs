//! Converts each `LogEvent` into `tracing` events. The crate documentation lists their fields.

use std::cell::Cell;
use std::fmt;
use std::time::SystemTime;

use telemetry_core::{Absence, Attempt, DeliveryResult, Disposition, Line, LogEvent, Notice, Outcome, ReportEvent};
use tracing::subscriber::NoSubscriber;
use tracing::{Level, dispatcher, event, event_enabled};

use crate::{FilterFix, ReportText, logger};

/// Emits one `tracing` event, and returns `true` if a subscriber or logger formatted it.
///
/// This is a macro because `tracing` needs the level and field names at compile time. Subscribers can filter on field
/// names, so the `event_enabled!` check includes them.
///
/// Disabled events must not reach `event!`: with its `log` feature, `tracing` would log them a second time.
macro_rules! emit {
    ($form:expr, $level:ident, $kind:literal, $text:expr $(, $field:ident = $value:expr)*) => {{
        let has_fields = $form != Some(ReportText::PlainText);
        let message = Message { text: &$text, is_formatted: Cell::new(false) };

        if has_fields && event_enabled!(target: "telemetry", Level::$level, message, kind $(, $field)*) {
            event!(target: "telemetry", Level::$level, { kind = $kind $(, $field = $value)* }, "{}", message);
            message.is_formatted.get()
        } else if !has_fields && event_enabled!(target: "telemetry", Level::$level, message) {
            event!(target: "telemetry", Level::$level, "{}", message);
            message.is_formatted.get()
        } else {
            !has_subscriber() && logger::write(Level::$level, &message) && message.is_formatted.get()
        }
    }};
}

/// An event message that records whether a layer or logger has formatted it.
///
/// An event can be enabled although nothing prints it: the layer that prints has a filter of its own, and another layer,
/// such as `ErrorLayer`, has none. Likewise, `simplelog` enables every target, and filters only when it writes.
struct Message<'a> {
    text: &'a dyn fmt::Display,
    is_formatted: Cell<bool>,
}

impl fmt::Display for Message<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.is_formatted.set(true);
        self.text.fmt(f)
    }
}

/// Emits an event, and returns `true` if it was logged.
pub(crate) fn write(event: &LogEvent, form: Option<ReportText>) -> bool {
    // The `log` fallback doesn't support structured fields.
    let form = if has_subscriber() { form } else { Some(ReportText::PlainText) };

    match event {
        LogEvent::Notice(notice) => write_notice(notice, form),
        LogEvent::Warning(line) => emit!(form, WARN, "warning", line),
        LogEvent::Report(report) => write_report(report, form),
        LogEvent::Attempt(attempt) => write_attempt(attempt, form),
        LogEvent::Outcome(outcome) => write_outcome(outcome, form),
        LogEvent::Delay(delay) => emit!(form, INFO, "delay", delay, next_due = delay.next_due().and_then(unix_seconds)),
        LogEvent::Consent(line) => emit!(form, INFO, "consent", line),
        _ => false,
    }
}

/// Returns `true` if the installed subscriber or logger would filter out reports.
///
/// Returns `false` if there is neither, because a program may set up logging after calling `Builder::check`.
pub(crate) fn are_reports_hidden() -> bool {
    if has_subscriber() {
        !event_enabled!(target: "telemetry", Level::INFO, message, kind)
    } else {
        logger::is_installed() && !logger::is_enabled(Level::INFO)
    }
}

/// Explains why events aren't logged: either logging is off, or the filter hides them.
pub(crate) fn why_hidden(fix: Option<FilterFix>) -> Line {
    if !has_subscriber() && !logger::is_installed() {
        return logger::NO_LOG.into();
    }

    let FilterFix(fix) = fix.unwrap_or(FilterFix("enable INFO for that target"));
    Line::new(format_args!("the log filter hides the `telemetry` target. Fix: {fix}"))
}

fn has_subscriber() -> bool {
    dispatcher::get_default(|dispatch| !dispatch.is::<NoSubscriber>())
}

fn write_notice(notice: &Notice, form: Option<ReportText>) -> bool {
    let lines: Vec<_> = notice.lines().map(Line::as_str).collect();
    let whole_notice = lines.join("\n");

    let mut is_logged = lines.iter().all(|line| emit!(form, INFO, "notice", line));
    if !is_logged && notice.must_be_shown() {
        is_logged = emit!(form, WARN, "notice", whole_notice) || emit!(form, ERROR, "notice", whole_notice);
    }

    // The list of sections and sinks is only debug output, so it doesn't affect the result.
    for part in notice.parts() {
        emit!(form, DEBUG, "notice", part);
    }

    is_logged
}

fn write_report(event: &ReportEvent, form: Option<ReportText>) -> bool {
    let report = event.report();
    let disposition = event.disposition();

    // The disposition prints only the heading. The event prints the heading and the report.
    let message: &dyn fmt::Display = if form == Some(ReportText::Field) { disposition } else { event };
    let text = if form == Some(ReportText::Message) { None } else { Some(report.text()) };
    let destinations = match disposition {
        Disposition::Sending(destinations) => destinations.as_slice(),
        _ => &[],
    };

    emit!(
        form,
        INFO,
        "report",
        message,
        status = disposition.name(),
        destination = comma_separated(destinations),
        idempotency_key = report.idempotency_key().map(|key| key.to_string()),
        report = text,
        absent = absences_as_json(report.absent())
    )
}

fn write_attempt(attempt: &Attempt, form: Option<ReportText>) -> bool {
    emit!(
        form,
        DEBUG,
        "attempt",
        attempt,
        destination = attempt.destination().to_string(),
        attempts = attempt.number(),
        wait_ms = u64::try_from(attempt.wait().as_millis()).unwrap_or(u64::MAX),
        reason = attempt.error().to_string(),
        idempotency_key = attempt.idempotency_key().to_string()
    )
}

fn write_outcome(outcome: &Outcome, form: Option<ReportText>) -> bool {
    let status = outcome.status();
    let deliveries = status.results();
    let reason = match status.not_sent() {
        Some(why) => Some(why.to_string()),
        None => comma_separated(deliveries.iter().filter_map(|delivery| delivery.result().err())),
    };

    // The level is part of an event's static metadata, so each level needs its own call.
    macro_rules! emit_at {
        ($level:ident) => {
            emit!(
                form,
                $level,
                "outcome",
                outcome.summary(),
                status = status.name(),
                destination = comma_separated(deliveries.iter().map(DeliveryResult::destination)),
                attempts = deliveries.iter().map(DeliveryResult::attempts).reduce(u32::saturating_add),
                receipt = comma_separated(deliveries.iter().filter_map(|delivery| delivery.result().ok())),
                reason = reason,
                idempotency_key = outcome.idempotency_key().map(|key| key.to_string()),
                next_due = outcome.next_due().and_then(unix_seconds),
                record = comma_separated(outcome.receipts().iter().filter_map(|local| local.receipt().sha256_hex())),
                absent = absences_as_json(outcome.absent())
            )
        };
    }
    let is_logged = if outcome.is_worth_a_warning() { emit_at!(WARN) } else { emit_at!(INFO) };

    for line in outcome.details() {
        emit!(form, INFO, "detail", line);
    }

    is_logged
}

fn unix_seconds(time: SystemTime) -> Option<u64> {
    time.duration_since(SystemTime::UNIX_EPOCH).ok().map(|since| since.as_secs())
}

/// Joins the items with commas. Returns `None` if there are none, so that the field is omitted.
fn comma_separated<T: fmt::Display>(items: impl IntoIterator<Item = T>) -> Option<String> {
    let items = items.into_iter().map(|item| item.to_string());
    items.reduce(|list, item| format!("{list}, {item}"))
}

/// Returns a JSON object that maps omitted paths to their causes, or `None` if nothing was omitted.
///
/// No JSON library is needed: paths and causes are printable ASCII, which `Debug` escapes the same way as JSON.
fn absences_as_json(absences: &[Absence]) -> Option<String> {
    let members = absences.iter().map(|absence| format!("{:?}: {:?}", absence.path(), absence.cause().to_string()));
    comma_separated(members).map(|members| format!("{{{members}}}"))
}
