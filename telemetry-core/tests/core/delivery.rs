//! A report goes to all local sinks first, and then unchanged to remote ones.

use telemetry_core::event::{DeliveryStatus, NotSent, Outcome};
use telemetry_core::testing::{RemoteTranscript, Transcript, Written};
use telemetry_core::{Builder, CollectError, Consent, Local, Remote, Telemetry};

use crate::common::faulty::{Call, DELIVERIES, Fault, FaultKind, Faulty};
use crate::common::written::{Step, outcomes, posted, steps, warnings};
use crate::common::{
    ALPHA, Alpha, Running, TIMEOUT, alpha, bare, busy, host, loopback, one_report, provider_fn, reports, start,
    start_until_retry, with_sinks,
};

const SENT: &str = "Telemetry report sent to http://localhost:8080: taken";
const NO_LOG: &str =
    "Telemetry report not sent: the report and the startup notice must be logged first, but logging is unavailable";

#[test]
fn report_is_logged_and_then_sent_unchanged() {
    let transcript = Transcript::to(loopback());
    assert_eq!(host(&transcript).preview().unwrap().report().text(), ALPHA);
    assert_eq!(transcript.written(), [], "a preview writes and opens nothing");

    let written = one_report(host(&transcript), &transcript);
    assert_eq!(steps(&written), [Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Outcome]);

    let heading = "Sending telemetry data to http://localhost:8080:".to_owned();
    assert_eq!(written[1], Written::Report { heading, text: ALPHA.to_owned() });
    assert_eq!(posted(&written), [ALPHA]);
    assert_eq!(outcomes(&written), [SENT]);
}

#[test]
fn empty_report_is_neither_logged_nor_sent() {
    let transcript = Transcript::to(loopback());
    let fails = provider_fn::<Alpha, _>(async |_| Err(CollectError::Unavailable("it is broken")));
    let written = one_report(with_sinks(&transcript).provider(fails), &transcript);

    let line = "Telemetry report not sent: no section could be collected; omitted: alpha (it is broken)";
    assert_eq!(steps(&written), [Step::Notice, Step::Outcome]);
    assert_eq!(outcomes(&written), [line]);
}

#[test]
fn remote_sinks_are_not_opened_without_a_local_sink() {
    let transcript = Transcript::to(loopback());
    let telemetry = start(bare().provider(alpha()).setting(transcript.clone()).sink::<RemoteTranscript>());
    let outcomes = [telemetry.report(), telemetry.report()];

    assert_eq!(outcomes[0].to_string(), NO_LOG);
    assert_eq!(transcript.written(), []);
    assert!(outcomes.iter().all(Outcome::is_broken));
    assert_eq!(outcomes.map(|outcome| outcome.is_worth_a_warning()), [true, false]);
}

/// Asserts that nothing is sent when the faulty sink is the only local sink. Then adds a working local sink, runs two
/// reports, and asserts that the transcript matches `expected_steps`.
#[track_caller]
fn check_local(kind: FaultKind, at: &'static [Call], why: &str, expected_steps: &[Step]) {
    let transcript = Transcript::to(loopback());
    let faulty = |host: Builder| host.setting(Fault::new(kind, at)).sink::<Faulty<Local>>();
    let alone = faulty(bare().provider(alpha()).setting(transcript.clone()).sink::<RemoteTranscript>());
    let detail = if why.is_empty() { String::new() } else { format!("; Faulty (core): {why}") };

    assert_eq!(start(alone).report().to_string(), format!("{NO_LOG}{detail}"));
    assert_eq!(transcript.written(), [], "the remote sink was not opened");

    let written = reports(faulty(host(&transcript)), &transcript, 2);
    assert_eq!(steps(&written), expected_steps);

    let unsent = format!("Telemetry report not sent: the report must be logged first, but logging failed{detail}");
    assert_eq!(outcomes(&written), [if expected_steps.contains(&Step::Posted) { SENT } else { &unsent }; 2]);

    let warning = format!("Telemetry reports can't be sent while the sink Faulty (core) is failing: {why}");
    assert!(warnings(&written).iter().all(|line| *line == warning), "{written:#?}");
}

#[test]
fn reports_are_sent_if_a_local_sink_skips_an_event() {
    let both_sent = [
        Step::Notice,
        Step::Report,
        Step::Opened,
        Step::Posted,
        Step::Outcome,
        Step::Report,
        Step::Opened,
        Step::Posted,
        Step::Outcome,
    ];

    check_local(FaultKind::Refuse, DELIVERIES, "refused", &both_sent);
    check_local(FaultKind::Refuse, &[Call::Notice], "refused", &both_sent);
    check_local(FaultKind::Refuse, &[Call::Report], "refused", &both_sent);
    check_local(FaultKind::Refuse, &[Call::Open], "", &both_sent);
}

#[test]
fn failing_local_sink_prevents_sending() {
    let warned_after_notice = [Step::Notice, Step::Warning, Step::Report, Step::Outcome, Step::Report, Step::Outcome];
    let warned_after_report = [Step::Notice, Step::Report, Step::Warning, Step::Outcome, Step::Report, Step::Outcome];

    check_local(FaultKind::Fail, &[Call::Open], "no certificates", &warned_after_notice);
    check_local(FaultKind::Fail, &[Call::Report], "no space left", &warned_after_report);
    check_local(FaultKind::Panic, &[Call::Open], "it panicked", &warned_after_notice);
    check_local(FaultKind::Panic, DELIVERIES, "it panicked", &warned_after_notice);
    check_local(FaultKind::PanicTwice, DELIVERIES, "it panicked", &warned_after_notice);
}

#[test]
fn local_sink_failure_after_sending_warns_at_most_once() {
    let sent = [Step::Report, Step::Opened, Step::Posted, Step::Outcome];
    for (kind, at, expected_steps) in [
        (FaultKind::Fail, &[Call::Outcome], [&[Step::Notice][..], &sent, &[Step::Warning], &sent, &sent].concat()),
        // A panic in a sink's destructor is swallowed without a warning.
        (FaultKind::Panic, &[Call::Drop], [&[Step::Notice][..], &sent, &sent, &sent].concat()),
    ] {
        let transcript = Transcript::to(loopback());
        let host = host(&transcript).setting(Fault::new(kind, at)).sink::<Faulty<Local>>();
        assert_eq!(steps(&reports(host, &transcript, 3)), expected_steps);
    }
}

/// Runs two reports with a faulty and a working remote sink, and asserts that the working one is unaffected.
#[track_caller]
fn check_remote(kind: FaultKind, at: &'static [Call], faulty: &str) {
    let transcript = Transcript::to(loopback());
    let host = host(&transcript).setting(Fault::new(kind, at)).sink::<Faulty<Remote>>();
    let written = reports(host, &transcript, 2);

    let outcome = format!("{faulty}{SENT}");
    assert_eq!(outcomes(&written), [outcome.as_str(); 2]);
    assert_eq!(posted(&written), [ALPHA; 2]);
}

#[test]
fn faulty_remote_sink_does_not_affect_other_sinks() {
    let not_delivered = |why| format!("Telemetry report not delivered to http://127.0.0.9:80: {why}; ");
    check_remote(FaultKind::Refuse, DELIVERIES, &not_delivered("refused"));
    check_remote(
        FaultKind::Refuse,
        &[Call::Open],
        &not_delivered("the sink declared this destination but couldn't be opened"),
    );
    check_remote(FaultKind::Fail, &[Call::Open], &not_delivered("no certificates"));
    check_remote(FaultKind::Panic, &[Call::Open], &not_delivered("it panicked"));
    check_remote(FaultKind::Panic, DELIVERIES, &not_delivered("it panicked"));
    check_remote(FaultKind::PanicTwice, DELIVERIES, &not_delivered("it panicked"));
    check_remote(FaultKind::Panic, &[Call::Drop], "Telemetry report sent to http://127.0.0.9:80: taken; ");
    check_remote(FaultKind::Panic, &[Call::Destination], "");
}

// The tests below interrupt a delivery by stopping or opting out. The outcome shows how far each sink got.

const FAULTY: &str = "Telemetry report not delivered to http://127.0.0.9:80";
const NOT_DELIVERED: &str = "Telemetry report not delivered to http://localhost:8080";
const OPTED_OUT: &str = "opted out at run time";

/// Calls `end` while the engine is waiting to retry, and asserts the outcome.
#[track_caller]
fn check_interrupted(change: fn(Builder) -> Builder, end: fn(&Telemetry), outcome: &str) {
    let (telemetry, transcript) = start_until_retry(busy(200), change);
    end(&telemetry);
    let written = transcript.after_outcomes(1, TIMEOUT);

    // Compare only six steps: if `end` grants consent again, that change may be logged after the outcome.
    assert_eq!(
        steps(&written)[..6],
        [Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Attempt, Step::Outcome]
    );
    assert_eq!(outcomes(&written), [outcome]);
    let attempt = "Telemetry delivery attempt 1 to http://localhost:8080 failed, retrying in 200.0 s: HTTP 503";
    assert!(written.contains(&Written::Attempt(attempt.to_owned())), "{written:#?}");
}

#[test]
fn interrupted_retry_wait_reports_the_last_error() {
    let stop = |telemetry: &Telemetry| drop(telemetry.stop_async(TIMEOUT));
    let refuses = |host: Builder| host.setting(Fault::new(FaultKind::Refuse, DELIVERIES)).sink::<Faulty<Remote>>();

    check_interrupted(|host| host, stop, &format!("{NOT_DELIVERED}: HTTP 503; telemetry was stopped"));
    check_interrupted(refuses, stop, &format!("{FAULTY}: refused; {NOT_DELIVERED}: HTTP 503; telemetry was stopped"));
    check_interrupted(|host| host, Telemetry::opt_out, &format!("{NOT_DELIVERED}: HTTP 503; {OPTED_OUT}"));

    let changes_its_mind = |telemetry: &Telemetry| {
        telemetry.set_consent(Consent::opted_out("for now"));
        telemetry.set_consent(Consent::Granted);
    };
    check_interrupted(|host| host, changes_its_mind, &format!("{NOT_DELIVERED}: HTTP 503; opted out for now"));
}

/// Opts out while a remote sink hangs mid-delivery, and returns the outcome.
fn opted_out_during(kind: FaultKind, transcript: &Transcript) -> (Running, Outcome) {
    let fault = Fault::new(kind, DELIVERIES);
    let telemetry = start(host(transcript).setting(fault.clone()).sink::<Faulty<Remote>>());
    let report = telemetry.report_now();
    fault.entered.wait();
    telemetry.opt_out();
    let outcome = report.wait(TIMEOUT).unwrap();
    (telemetry, outcome)
}

#[test]
fn outcome_of_a_cancelled_attempt_says_the_report_may_have_arrived() {
    let (_telemetry, outcome) = opted_out_during(FaultKind::Wait, &Transcript::to(loopback()));
    let cut_off = format!(
        "{FAULTY}: interrupted while sending; the report may have arrived; {NOT_DELIVERED}: not attempted; {OPTED_OUT}"
    );
    assert_eq!(outcome.to_string(), cut_off);

    let DeliveryStatus::CutOff { results, why: NotSent::OptedOut(_) } = outcome.status() else { panic!("{outcome:?}") };
    let results: Vec<_> = results.iter().map(|result| (result.attempts(), result.result().is_err())).collect();
    assert_eq!(results, [(1, true), (0, true)]);
}

#[test]
fn panic_while_cancelling_is_harmless() {
    let transcript = Transcript::new();
    let (telemetry, _) = opted_out_during(FaultKind::WaitAndPanic, &transcript);
    telemetry.report();

    assert_eq!(steps(&transcript.written()), [Step::Notice, Step::Report, Step::Outcome, Step::Report, Step::Outcome]);
}
