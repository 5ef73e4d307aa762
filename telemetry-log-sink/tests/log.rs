//! A report is sent only after it has been logged in full.
#![allow(missing_docs, clippy::unwrap_used, reason = "tests")]

use std::collections::BTreeMap;
use std::io;
use std::sync::Mutex;
use std::time::Duration;

use serde_json::Value;
use telemetry_core::testing::{PRODUCT, RemoteTranscript, Transcript, Written};
use telemetry_core::{Builder, Destination, EnvVars, Identifier, Label, Section, Supplied, Telemetry};
use telemetry_log_sink::{LogSink, WriteErrors};
use telemetry_testkit::Rerun;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt;
use tracing_subscriber::prelude::*;

/// A label for tests.
#[derive(Clone, Copy, Label)]
enum Word {
    Word,
}

/// A section with many values.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Things(
    /// The values.
    BTreeMap<Identifier, Word>,
);

/// An in-memory log that simulates a full disk once it contains the text `full_from`.
#[derive(Clone, Default)]
struct Log {
    text: String,
    full_from: Option<&'static str>,
    errors: WriteErrors,
}

static LOG: Mutex<Option<Log>> = Mutex::new(None);

struct Writer;

impl io::Write for Writer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut log = LOG.lock().unwrap();
        let Some(log) = log.as_mut() else { return Ok(bytes.len()) };

        log.text.push_str(std::str::from_utf8(bytes).unwrap());
        if log.full_from.is_some_and(|full_from| log.text.contains(full_from)) {
            let error = io::Error::from(io::ErrorKind::StorageFull);
            log.errors.note(&error);
            return Err(error);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn host(transcript: &Transcript) -> Builder {
    Telemetry::builder(PRODUCT)
        .env_vars(EnvVars::from([("DO_NOT_TRACK", "0")]))
        .provider(Supplied::<Things>::default())
        .supply(async |_| Ok(Things((0..1000).map(|number| (Identifier::from(number), Word::Word)).collect())))
        .setting(transcript.clone())
        .sink::<LogSink>()
        .sink::<RemoteTranscript>()
}

struct ReportResult {
    log: String,
    /// The body that was sent, or the outcome message if nothing was sent.
    sent: Result<String, String>,
}

/// Runs one report. Log writes start failing once the log contains `full_from`.
fn report(full_from: Option<&'static str>) -> ReportResult {
    let log = Log { full_from, ..Log::default() };
    *LOG.lock().unwrap() = Some(log.clone());

    let transcript = Transcript::to(Destination::new("http", "localhost", 8080));
    let telemetry = host(&transcript).setting(log.errors).start();
    let outcome = telemetry.report_now().wait(Duration::from_mins(1)).unwrap();

    let sent = transcript.written().into_iter().find_map(|written| match written {
        Written::Delivery { body, .. } => Some(body),
        _ => None,
    });
    let log = LOG.lock().unwrap().take().unwrap();
    ReportResult { log: log.text, sent: sent.ok_or_else(|| outcome.to_string()) }
}

#[test]
fn report_is_sent_only_after_it_is_logged_in_full() {
    // The global subscriber can be set only once per process, so these steps share one test.
    assert_eq!(host(&Transcript::new()).check(), Ok(()), "a host can check before it sets up its log");
    let why = report(None).sent.unwrap_err();
    assert!(why.contains("this program hasn't set up a "), "{why}");

    fmt().json().log_internal_errors(false).with_writer(|| Writer).init();
    assert_eq!(host(&Transcript::new()).check(), Ok(()));

    let ReportResult { log, sent } = report(None);
    let sent = sent.unwrap();
    let events = log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let reports: Vec<_> = events.filter(|event| event["fields"]["kind"] == "report").collect();
    assert_eq!(reports.len(), 1);
    assert_eq!(reports[0]["target"], "telemetry");
    assert_eq!(reports[0]["level"], "INFO");
    assert_eq!(reports[0]["fields"]["message"], format!("Sending telemetry data to http://localhost:8080:\n{sent}"));
    assert_eq!(reports[0]["fields"]["report"], sent);
    assert!(sent.len() > 32 * 1024, "even a long report is logged whole");

    // The disk fills up while logging the notice (first case) or the report (second case).
    for full_from in ["Telemetry", "things"] {
        let why = report(Some(full_from)).sent.unwrap_err();
        assert!(why.ends_with("can't write to the log: no storage space"), "{full_from}: {why}");
    }

    // If the disk fills up while logging the outcome, the report has already been sent.
    assert!(report(Some("Telemetry report sent")).sent.is_ok());
}

/// Reruns itself in a child process to capture standard error.
#[test]
fn filtering_out_the_telemetry_target_prints_one_warning_to_stderr() {
    if Rerun::is_child() {
        let hidden = Targets::new().with_default(LevelFilter::INFO).with_target("telemetry", LevelFilter::OFF);
        tracing_subscriber::registry().with(hidden).with(fmt::layer().with_writer(io::sink)).init();

        let hidden = "telemetry reports must be logged before they are sent, but no log accepts them: the log filter \
                      hides the `telemetry` target. Fix: enable INFO for that target";
        assert_eq!(host(&Transcript::new()).check().unwrap_err().to_string(), hidden);
        let _ = report(None);
        return;
    }

    let error = Rerun::this_test().run().stderr;

    assert_eq!(
        error.matches("Telemetry reports will not be sent until the startup notice can be logged: ").count(),
        1,
        "{error}"
    );
    assert_eq!(error.lines().count(), 1, "{error}");
}
