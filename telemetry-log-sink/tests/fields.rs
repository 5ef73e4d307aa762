//! The structured fields of each `tracing` event.
#![allow(missing_docs, clippy::unwrap_used, reason = "tests")]

use std::io::{self, Write};
use std::sync::{Mutex, Once, PoisonError};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use telemetry_core::testing::{PRODUCT, RemoteTranscript, Transcript, deliver_event, events, without_waits};
use telemetry_core::{
    CollectError, DeliverError, Delivery, DeliveryStatus, Destination, Disposition, EnvVars, Line, Local, LocalSink,
    NotSent, OpenError, Receipt, Section, Sink, SinkContext, Supplied, Telemetry,
};
use telemetry_log_sink::{LogSink, ReportText};
use tracing_subscriber::filter::{LevelFilter, dynamic_filter_fn};
use tracing_subscriber::fmt;
use tracing_subscriber::prelude::*;

/// The captured output of the global subscriber.
static LOG: Mutex<Vec<u8>> = Mutex::new(Vec::new());

struct Writer;

impl Write for Writer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        LOG.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

static LEVEL: Mutex<LevelFilter> = Mutex::new(LevelFilter::TRACE);

/// Runs `write` and returns the fields and level of each event it logs. A lock serializes concurrent tests.
fn logged(write: impl FnOnce()) -> Vec<Value> {
    static LOCK: Mutex<()> = Mutex::new(());
    static SUBSCRIBER: Once = Once::new();

    let _guard = LOCK.lock().unwrap_or_else(PoisonError::into_inner);
    SUBSCRIBER.call_once(|| {
        let filter = dynamic_filter_fn(|event, _| *event.level() <= *LEVEL.lock().unwrap());
        tracing_subscriber::registry().with(filter).with(fmt::layer().json().with_writer(|| Writer)).init();
    });

    write();

    let log = std::mem::take(&mut *LOG.lock().unwrap());
    let events = log.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()).map(|line| {
        let mut event: Value = serde_json::from_slice(line).unwrap();
        event["fields"]["level"] = event["level"].take();
        event["fields"].take()
    });
    events.collect()
}

const KEY: &str = "81e9ca2a-8acc-41ed-b9d0-65a652b36801";

/// Logs the sample events in the given index range, and asserts their fields.
#[track_caller]
fn check(samples: std::ops::Range<usize>, expected: &[Value]) {
    let logged = logged(|| {
        for event in events().drain(samples) {
            deliver_event::<LogSink>(Telemetry::builder(PRODUCT), event).unwrap();
        }
    });
    assert_eq!(logged, expected);
}

#[test]
fn notice_warning_and_report_events_have_the_expected_fields() {
    let report = "{\n  \"sample\": {\n    \"count\": 7\n  }\n}";
    let expected = [
        json!({ "level": "INFO", "kind": "notice", "message": "Telemetry" }),
        json!({ "level": "INFO", "kind": "notice", "message": "---------" }),
        json!({ "level": "DEBUG", "kind": "notice", "message": "Telemetry sinks: LogSink" }),
        json!({ "level": "WARN", "kind": "warning", "message": "Sample warning" }),
        json!({
            "level": "INFO",
            "kind": "report",
            "message": format!("Telemetry not sent; no endpoint configured:\n{report}"),
            "status": "no_endpoint",
            "idempotency_key": KEY,
            "report": report,
        }),
    ];
    check(0..3, &expected);
}

#[test]
fn notice_falls_back_to_one_warn_or_error_event_if_info_is_disabled() {
    let notice = || deliver_event::<LogSink>(Telemetry::builder(PRODUCT), events().swap_remove(0));
    for (filter, level) in [(LevelFilter::WARN, "WARN"), (LevelFilter::ERROR, "ERROR")] {
        let logged = logged(|| {
            *LEVEL.lock().unwrap() = filter;
            let delivered = notice();
            *LEVEL.lock().unwrap() = LevelFilter::TRACE;
            delivered.unwrap();
        });
        assert_eq!(logged, [json!({ "level": level, "kind": "notice", "message": "Telemetry\n---------" })]);
    }
}

#[test]
fn attempt_outcome_delay_and_consent_events_have_the_expected_fields() {
    let attempt =
        "Telemetry delivery attempt 1 to https://telemetry.example.com:443 failed, retrying in 7.0 s: HTTP 503";
    let expected = [
        json!({
            "level": "DEBUG",
            "kind": "attempt",
            "message": attempt,
            "destination": "https://telemetry.example.com:443",
            "attempts": 1,
            "wait_ms": 7000,
            "reason": "HTTP 503",
            "idempotency_key": KEY,
        }),
        json!({
            "level": "INFO",
            "kind": "outcome",
            "message": "Telemetry report not sent: no endpoint is configured",
            "status": "no_endpoint",
            "reason": "no endpoint is configured",
            "idempotency_key": KEY,
            "next_due": 1_767_225_600,
        }),
        json!({
            "level": "INFO",
            "kind": "detail",
            "message": format!("Telemetry report details: idempotency key {KEY}; next report at 2026-01-01T00:00:00Z"),
        }),
        json!({
            "level": "INFO",
            "kind": "delay",
            "message": "Telemetry report postponed until 2026-01-01T00:00:00Z: the server started only 12 min 5 s ago",
            "next_due": 1_767_225_600,
        }),
        json!({ "level": "INFO", "kind": "consent", "message": "Telemetry consent has changed: granted" }),
    ];
    check(3..7, &expected);
}

#[test]
fn report_text_setting_selects_the_message_or_the_field() {
    let logged_report = |form: ReportText| {
        let host = Telemetry::builder(PRODUCT).setting(form);
        let report = events().remove(2);
        logged(|| drop(deliver_event::<LogSink>(host, report).unwrap())).remove(0)
    };
    let copies_in = |field: &Value| field.to_string().matches("sample").count();

    let event = logged_report(ReportText::Message);
    assert_eq!(copies_in(&event["message"]), 1, "{event}");
    assert_eq!(copies_in(&event["report"]), 0, "{event}");

    let event = logged_report(ReportText::Field);
    assert_eq!(copies_in(&event["message"]), 0, "{event}");
    assert_eq!(copies_in(&event["report"]), 1, "{event}");
}

#[test]
fn plain_text_mode_emits_no_structured_fields() {
    let logged = logged(|| {
        for event in events() {
            let host = Telemetry::builder(PRODUCT).setting(ReportText::PlainText);
            deliver_event::<LogSink>(host, event).unwrap();
        }
    });

    assert!(logged.iter().all(|event| event.as_object().unwrap().keys().eq(["level", "message"])), "{logged:?}");
    assert!(logged.iter().any(|event| event["message"].to_string().contains("sample")));
}

/// A section for tests.
#[derive(Section)]
#[section(reason = "Something to test with")]
struct Sales {
    /// Licences in use.
    licence_count: u64,
}

/// Another section for tests.
#[derive(Section)]
#[section(reason = "Something to test with")]
struct Purchases {
    /// Licences in store.
    licence_count: u64,
}

/// A second local sink, which returns a hash for each report.
#[derive(Debug)]
struct Hashing;

impl Sink for Hashing {
    type Channel = Local;

    fn open(_cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        Ok(Some(Self))
    }
}

impl LocalSink for Hashing {
    async fn deliver(&mut self, _delivery: Delivery<Local>) -> Result<Receipt, DeliverError> {
        Ok(Receipt::new("recorded").with_sha256([0x3f; 32]))
    }
}

/// Runs a report with one failing section and the given first response, and asserts the outcome event's fields.
#[track_caller]
fn check_outcome(response: Result<Receipt, DeliverError>, mut expected: Value) {
    let transcript = Transcript::to(Destination::new("http", "localhost", 8080)).answering([response]);
    let host = Telemetry::builder(PRODUCT)
        .env_vars(EnvVars::from([("DO_NOT_TRACK", "0")]))
        .provider(Supplied::<Sales>::default())
        .supply(async |_| Ok(Sales { licence_count: 7 }))
        .provider(Supplied::<Purchases>::default())
        .supply::<Purchases>(async |_| Err(CollectError::Unavailable("the \"store\" is shut")))
        .setting(transcript)
        .sink::<LogSink>()
        .sink::<Hashing>()
        .sink::<RemoteTranscript>();
    let events = logged(|| {
        let telemetry = without_waits(host).start();
        telemetry.report_now().wait(Duration::from_mins(1)).unwrap();
    });

    let of_kind = |kind| events.iter().find(|event| event["kind"] == kind).unwrap();
    let report = of_kind("report");
    let absent = r#"{"purchases": "the \"store\" is shut"}"#;
    assert_eq!(report["status"], "sending");
    assert_eq!(report["absent"], absent);
    assert_eq!(report["destination"], "http://localhost:8080");

    let outcome = of_kind("outcome");
    let in_every_outcome = json!({
        "kind": "outcome",
        "destination": "http://localhost:8080",
        "absent": absent,
        "record": "3f".repeat(32),
        "idempotency_key": report["idempotency_key"],
        "next_due": outcome["next_due"].as_u64().unwrap(),
        "message": outcome["message"],
    });
    expected.as_object_mut().unwrap().extend(in_every_outcome.as_object().unwrap().clone());
    assert_eq!(*outcome, expected);
}

#[test]
fn outcome_event_includes_the_receiver_response() {
    let sent = |attempts| json!({ "level": "INFO", "status": "sent", "attempts": attempts, "receipt": "taken" });
    check_outcome(Ok(Receipt::new("taken")), sent(1));
    check_outcome(Err(DeliverError::Unreachable("no connection".into())), sent(2));

    let refused = json!({ "level": "WARN", "status": "not_delivered", "attempts": 1, "reason": "HTTP 400" });
    check_outcome(Err(DeliverError::Refused("HTTP 400".into())), refused);
}

#[test]
fn disposition_names_are_stable() {
    use Disposition::{ConsentUnknown, Gone, NoEndpoint, NoIdempotencyKey, OptedOut, Sending, Unusable};
    let all = [Sending(Vec::new()), NoEndpoint, Gone, Unusable, OptedOut, ConsentUnknown, NoIdempotencyKey];
    let names = "sending no_endpoint gone unusable opted_out consent_unknown no_idempotency_key";
    assert_eq!(all.each_ref().map(Disposition::name).join(" "), names);
}

#[test]
fn not_sent_status_names_are_stable() {
    let why = || Line::from("words");
    let all = [
        NotSent::NoEndpoint,
        NotSent::Unusable(why()),
        NotSent::Gone,
        NotSent::OptedOut(why()),
        NotSent::ConsentUnknown(why()),
        NotSent::Empty,
        NotSent::NotLogged(why()),
        NotSent::LogFailed(why()),
        NotSent::NoIdempotencyKey,
        NotSent::TooFrequent { allowed_at: Instant::now() },
        NotSent::NoThread,
        NotSent::Stopped,
    ];
    let names = "no_endpoint unusable gone opted_out consent_unknown empty not_logged log_failed no_idempotency_key \
                 too_frequent no_thread stopped";
    assert_eq!(all.map(|why| DeliveryStatus::NotSent(why).name()).join(" "), names);
}
