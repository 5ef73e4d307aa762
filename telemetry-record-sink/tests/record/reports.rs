//! Tests what a running engine writes to the report history.

use std::path::Path;
use std::time::{Duration, SystemTime};

use telemetry_core::testing::{
    LocalTranscript, PRODUCT, RemoteTranscript, Transcript, Written, deliver, without_waits,
};
use telemetry_core::{Builder, DeliverError, Destination, EnvVars, Outcome, Receipt, Section, Supplied, Telemetry};
use telemetry_record_sink::{LineKind, Record, RecordDirectory, RecordSink, Sha256};

/// A section for tests.
#[derive(Section)]
#[section(reason = "Something to test with")]
struct Sales {
    /// Licences in use.
    licence_count: u64,
}

fn transcript() -> Transcript {
    Transcript::to(Destination::new("http", "localhost", 8080))
}

fn host(directory: &Path, variables: EnvVars, transcript: &Transcript) -> Builder {
    without_waits(Telemetry::builder(PRODUCT))
        .env_vars(variables)
        .provider(Supplied::<Sales>::default())
        .supply::<Sales>(async |_| Ok(Sales { licence_count: 7 }))
        .setting(transcript.clone())
        .setting(RecordDirectory::new(directory))
        .sink::<RecordSink>()
        .sink::<LocalTranscript>()
        .sink::<RemoteTranscript>()
}

/// Runs one report against a mock receiver with these responses. Returns the outcome and the request bodies.
fn report(directory: &Path, variables: EnvVars, responses: &[Result<Receipt, DeliverError>]) -> (Outcome, Vec<String>) {
    let transcript = transcript().answering(responses.to_vec());
    let telemetry = host(directory, variables, &transcript).start();
    let outcome = telemetry.report_now().wait(Duration::from_mins(1)).unwrap();

    let sent = transcript.written().into_iter().filter_map(|written| match written {
        Written::Delivery { body, .. } => Some(body),
        _ => None,
    });
    (outcome, sent.collect())
}

/// Runs one report, and asserts that each history line contains the substrings that `parts` lists for its kind.
#[track_caller]
fn check(variables: EnvVars, responses: &[Result<Receipt, DeliverError>], parts: &[(LineKind, &str)]) {
    let temp = tempfile::tempdir().unwrap();
    report(temp.path(), variables, responses);

    let record = Record::open(temp.path()).unwrap();
    let kinds: Vec<_> = record.events().map(|event| event.kind().word()).collect();
    assert_eq!(kinds, ["begin", "notice", "report", "outcome"]);
    assert_eq!(record.verify(), []);

    for (kind, part) in parts {
        let line = record.events().find(|event| event.kind() == *kind).unwrap().json().to_owned();
        assert!(line.contains(part), "{part} is not in {line}");
    }
}

fn granted() -> EnvVars {
    EnvVars::from([("DO_NOT_TRACK", "0")])
}

#[test]
fn request_body_history_and_export_have_the_same_hash() {
    let temp = tempfile::tempdir().unwrap();
    let (outcome, sent) = report(temp.path(), granted(), &[]);
    let body = Sha256::of(sent[0].as_bytes());

    let record = Record::open(temp.path()).unwrap();
    let recorded = record.events().find(|event| event.kind() == LineKind::Report).unwrap();
    assert_eq!(recorded.text(), Some(&*sent[0]));
    assert_eq!(recorded.text_sha256(), Some(body));

    // The logged outcome includes the hash of the report's line, for verifying the history later.
    let line = recorded.hash();
    assert_eq!(
        outcome.to_string(),
        format!("Telemetry report sent to http://localhost:8080: taken; history hash {line}")
    );
    assert_eq!(record.verify_head(line), Ok(()));

    let export = record.export(SystemTime::UNIX_EPOCH);
    let key = outcome.idempotency_key().unwrap();
    let start = format!(r#"{{"consent":true,"idempotencyKey":"{key}","record":"{line}","sha256":"{body}","text":""#);
    let end = format!("}}\n{{\"head\":\"{}\"}}\n", record.head().unwrap());
    assert!(export.starts_with(&start), "{export}");
    assert!(export.ends_with(&end), "{export}");

    assert_eq!(record.export(SystemTime::now() + Duration::from_mins(1)).lines().count(), 1);
}

#[test]
fn outcome_line_lists_every_attempt_with_its_result() {
    let busy = DeliverError::Busy { reason: "HTTP 503".into(), retry_after: None };
    let parts = [
        (LineKind::Report, r#""destinations":["http://localhost:8080"],"idempotencyKey":""#),
        (LineKind::Outcome, r#""results":[{"answer":"taken","attempts":[{"error":"HTTP 503","number":1,"waitMs":"#),
        (
            LineKind::Outcome,
            r#"},{"answer":"taken","number":2}],"destination":"http://localhost:8080"}],"notSent":null"#,
        ),
    ];
    check(granted(), &[Err(busy)], &parts);

    let failed = r#""results":[{"attempts":[{"error":"HTTP 400","number":1}],"destination":"http://localhost:8080","error":"HTTP 400"}]"#;
    check(granted(), &[Err(DeliverError::Refused("HTTP 400".into()))], &[(LineKind::Outcome, failed)]);

    let differs =
        format!(r#""answer":"HTTP 202, receipt differs (the receiver got a body with SHA-256 {}; "#, "3f".repeat(32));
    check(granted(), &[Ok(Receipt::new("HTTP 202").with_sha256([0x3f; 32]))], &[(LineKind::Outcome, &differs)]);
}

#[test]
fn unsent_report_is_recorded_with_the_reason() {
    let parts = [
        (LineKind::Report, r#""heading":"Telemetry not sent; opted out:","destinations":[]"#),
        (LineKind::Report, r#""consent":false"#),
        (LineKind::Outcome, r#""results":[],"notSent":"opted out "#),
    ];
    check(EnvVars::from([("DO_NOT_TRACK", "1")]), &[], &parts);
}

/// Starts and stops a server without a report, as in a crash loop. A new field is held back for `hours` more.
fn start_and_stop(directory: &Path, variables: EnvVars, hours: u64) {
    let until = SystemTime::now() + Duration::from_hours(hours);
    let telemetry = host(directory, variables, &transcript()).hold_back("sales", until).start();

    // The engine returns a preview only after it has logged the notice.
    telemetry.preview().wait(Duration::from_mins(1)).unwrap().unwrap();
}

#[test]
fn restarts_repeat_the_notice_only_after_a_change_or_a_report() {
    let temp = tempfile::tempdir().unwrap();
    let kinds = || Vec::from_iter(Record::open(temp.path()).unwrap().events().map(|event| event.kind().word()));

    start_and_stop(temp.path(), granted(), 23);
    start_and_stop(temp.path(), granted(), 22);
    assert_eq!(kinds(), ["begin", "notice"]);

    start_and_stop(temp.path(), EnvVars::from([("DO_NOT_TRACK", "1")]), 22);
    assert_eq!(kinds(), ["begin", "notice", "notice"]);

    // The second notice repeats the first, and must count as logged for the report to be sent.
    start_and_stop(temp.path(), granted(), 0);
    let (_, sent) = report(temp.path(), granted(), &[]);
    assert_eq!(sent.len(), 1);

    start_and_stop(temp.path(), granted(), 0);
    assert_eq!(kinds(), ["begin", "notice", "notice", "notice", "report", "outcome", "notice"]);
}

#[test]
fn report_that_cannot_be_recorded_is_not_sent() {
    // Creating the directory fails, because its parent is a regular file.
    let file = tempfile::NamedTempFile::new().unwrap();
    let directory = file.path().join("record");

    let (outcome, sent) = report(&directory, granted(), &[]);
    let expected = format!(": can't write to the report history in {}: ", directory.display());
    assert!(outcome.to_string().contains(&expected), "{outcome}");
    assert_eq!(sent, [""; 0]);
}

#[test]
fn without_a_directory_nothing_is_recorded() {
    let unset = deliver::<RecordSink>(Telemetry::builder(PRODUCT));
    assert_eq!(unset, Err(DeliverError::Refused("the sink is not configured".into())));
}
