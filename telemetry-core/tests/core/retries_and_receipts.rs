//! Retries, receipts, and warnings about receivers.

use sha2::{Digest, Sha256};
use telemetry_core::testing::{Transcript, Written, retry_wait, without_waits};
use telemetry_core::value::Identifier;
use telemetry_core::{DeliverError, Receipt, Remote, Supplied};

use crate::common::faulty::{DELIVERIES, Fault, FaultKind, Faulty};
use crate::common::written::{Step, logged, outcomes, posted, steps};
use crate::common::{ALPHA, Beta, HOUR, TIMEOUT, beta, busy, host, loopback, one_report, reports, start};

type DeliverResult = Result<Receipt, DeliverError>;

/// Sends a two-section report whose first attempts fail with these errors. Asserts the event order and the outcome.
#[track_caller]
fn check<const N: usize>(responses: [DeliverError; N], expected_steps: &[Step], outcome: &str) {
    let transcript = Transcript::to(loopback()).answering(responses.map(Err));
    let written = one_report(without_waits(host(&transcript).provider(beta())), &transcript);

    assert_eq!(steps(&written), expected_steps);
    assert_eq!(outcomes(&written), [outcome]);
}

#[test]
fn only_transient_errors_are_retried_for_up_to_three_attempts() {
    let three_attempts = [
        Step::Notice,
        Step::Report,
        Step::Opened,
        Step::Posted,
        Step::Attempt,
        Step::Posted,
        Step::Attempt,
        Step::Posted,
        Step::Outcome,
    ];
    let one_attempt = [Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Outcome];

    let not_delivered = |why| format!("Telemetry report not delivered to http://localhost:8080: {why}");
    let third = "Telemetry report sent to http://localhost:8080: taken (3 attempts)";
    check([busy(0), DeliverError::Unreachable("refused".into())], &three_attempts, third);
    check(
        [busy(0), busy(0), busy(0)],
        &three_attempts,
        "Telemetry report not delivered to http://localhost:8080 (3 attempts): HTTP 503",
    );
    check([busy(301)], &one_attempt, &not_delivered("HTTP 503"));

    let sizes = "HTTP 413; the report is 85 bytes (beta: 32, alpha: 16)";
    check([DeliverError::TooLarge("HTTP 413".into())], &one_attempt, &not_delivered(sizes));

    let forged = "HTTP 400\n\u{1b}[1mTelemetry report sent\u{2028}";
    let escaped = r"HTTP 400\n\u{1b}[1mTelemetry report sent\u{2028}";
    check([DeliverError::Refused(forged.into())], &one_attempt, &not_delivered(escaped));
}

#[test]
fn retries_reuse_the_logged_body_and_idempotency_key() {
    let transcript = Transcript::to(loopback()).answering([Err(busy(0)), Err(busy(0))]);
    let written = reports(without_waits(host(&transcript)), &transcript, 2);

    assert_eq!(logged(&written), [ALPHA; 2]);
    assert_eq!(posted(&written), [ALPHA; 4]);

    let deliveries: Vec<_> = written.iter().filter(|entry| matches!(entry, Written::Delivery { .. })).collect();
    let [first, second, third, next] = deliveries.try_into().unwrap();
    assert_eq!(first, second);
    assert_eq!(second, third);
    assert_ne!(third, next);
}

#[test]
fn retry_delay_is_1_to_30_s_unless_retry_after_is_set() {
    let wait = |error: &DeliverError, attempt, key| {
        retry_wait(error, attempt, Identifier::from(key)).map(|wait| wait.as_secs())
    };
    assert_eq!([0, 300, 301].map(|seconds| wait(&busy(seconds), 1, 7)), [Some(1), Some(300), None]);

    for error in [
        DeliverError::Unreachable("refused".into()),
        DeliverError::Busy { reason: "HTTP 503".into(), retry_after: None },
    ] {
        for (attempt, max_seconds) in [(1, 8), (2, 30)] {
            assert_eq!([0, u128::MAX].map(|key| wait(&error, attempt, key)), [Some(1), Some(max_seconds)], "{error}");
        }
    }
}

/// Runs one report per response, and returns the outcomes. Those that are warnings are prefixed with `!`.
fn outcomes_of(responses: impl IntoIterator<Item = DeliverResult>) -> Vec<String> {
    let transcript = Transcript::to(loopback());
    let telemetry = start(host(&transcript));
    let outcome = |response| {
        let _ = transcript.clone().answering([response]);
        let outcome = telemetry.report();
        if outcome.is_worth_a_warning() { format!("! {outcome}") } else { outcome.to_string() }
    };
    responses.into_iter().map(outcome).collect()
}

const SENT: &str = "Telemetry report sent to http://localhost:8080: HTTP 202";

#[test]
fn consecutive_delivery_failures_warn_once() {
    let accepted = Ok(Receipt::new("HTTP 202"));
    let refused = Err(DeliverError::Refused("HTTP 500".into()));
    let responses = [&accepted, &refused, &refused, &refused, &accepted, &accepted, &refused, &accepted];

    let failed = "Telemetry report not delivered to http://localhost:8080: HTTP 500";
    let warned = format!("! {failed}");
    let three = format!("{SENT}; the previous 3 reports were not delivered");
    let one = format!("{SENT}; the previous report was not delivered");
    assert_eq!(
        outcomes_of(responses.map(DeliverResult::clone)),
        [SENT, &warned, failed, failed, &three, SENT, &warned, &one]
    );
}

#[test]
fn consecutive_receipt_mismatches_warn_once() {
    let receipt = |sha256| Ok(Receipt::new("HTTP 202").with_sha256(sha256));
    let right = receipt(Sha256::digest(ALPHA).into());
    let wrong = receipt([0x3f; 32]);
    let responses = [&right, &wrong, &Ok(Receipt::new("HTTP 202")), &wrong, &right, &wrong];

    let matches = format!("{SENT}, receipt matches");
    let differs = format!(
        "{SENT}, receipt differs (the receiver got a body with SHA-256 {}; a proxy may be modifying reports)",
        "3f".repeat(32)
    );
    let warned = format!("! {differs}");
    assert_eq!(
        outcomes_of(responses.map(DeliverResult::clone)),
        [matches.as_str(), &warned, SENT, &differs, &matches, &warned]
    );
}

#[test]
fn http_410_stops_further_deliveries() {
    let transcript = Transcript::to(loopback()).answering([Err(DeliverError::Gone("HTTP 410".into()))]);
    let written = reports(host(&transcript), &transcript, 2);

    assert_eq!(
        steps(&written),
        [Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Outcome, Step::Report, Step::Outcome]
    );
    assert_eq!(logged(&written), [ALPHA; 2]);

    let heading = "Telemetry not sent; the receiver no longer accepts reports:".to_owned();
    assert_eq!(written[5], Written::Report { heading, text: ALPHA.to_owned() });

    let gone = "Telemetry report not delivered to http://localhost:8080: HTTP 410; no more reports will be sent there until a restart";
    let later =
        "Telemetry report not sent: the receiver no longer accepts reports (sending will resume after a restart)";
    assert_eq!(outcomes(&written), [gone, later]);
}

#[test]
fn http_410_does_not_affect_other_receivers() {
    let transcript = Transcript::to(loopback()).answering([Err(DeliverError::Gone("HTTP 410".into()))]);
    let refuses = Fault::new(FaultKind::Refuse, DELIVERIES);
    let written = reports(host(&transcript).setting(refuses).sink::<Faulty<Remote>>(), &transcript, 2);

    let heading = "Sending telemetry data to http://127.0.0.9:80, http://localhost:8080:".to_owned();
    assert_eq!(written[1], Written::Report { heading, text: ALPHA.to_owned() });
    let second = "Telemetry report not delivered to http://127.0.0.9:80: refused";
    assert_eq!(outcomes(&written)[1], second);
}

#[test]
fn outcome_includes_receipts_idempotency_key_and_next_due_time() {
    let transcript = Transcript::to(loopback());
    let outcome = start(host(&transcript)).report();

    let [receipt] = outcome.receipts() else { panic!("{outcome:?}") };
    assert_eq!(
        (receipt.channel().as_str(), receipt.receipt()),
        ("LocalTranscript (telemetry_core)", &Receipt::new("remembered"))
    );

    let sent = transcript.written().into_iter().find_map(|entry| match entry {
        Written::Delivery { key, .. } => Some(key),
        _ => None,
    });
    assert!(sent.is_some(), "{outcome:?}");
    assert_eq!(sent, outcome.idempotency_key());

    let until = outcome.next_due().unwrap().duration_since(std::time::SystemTime::now()).unwrap();
    assert!((HOUR - TIMEOUT..=HOUR).contains(&until), "{until:?}");

    let details: Vec<_> = outcome.details().map(|line| line.to_string()).collect();
    let reference = details[0].strip_prefix("Telemetry report details: ").unwrap();
    assert!(reference.starts_with(&format!("idempotency key {}; next report at 20", sent.unwrap())));
    assert!(reference.ends_with('Z'));
    assert_eq!(format!("{outcome:#}"), format!("{outcome}; {reference}"));
}

#[test]
fn outcome_summary_is_not_truncated_and_details_list_omissions() {
    let reason = "because ".repeat(50) + "and how to fix it";
    let transcript = Transcript::to(loopback()).answering([Err(DeliverError::Refused(reason.as_str().into()))]);
    let outcome = start(host(&transcript).provider(Supplied::<Beta>::default())).report();

    let summary = format!("Telemetry report not delivered to http://localhost:8080: {reason}");
    assert_eq!(outcome.summary().as_str(), summary);

    let first = outcome.details().next().map(|line| line.to_string());
    assert_eq!(first.as_deref(), Some("Omitted from the report: beta (not provided by the application)"));
}
