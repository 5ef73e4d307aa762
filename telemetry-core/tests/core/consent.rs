//! Nothing is sent after an opt-out, or if consent is unknown.

use std::future::{pending, ready};
use std::sync::atomic::{AtomicUsize, Ordering};

use telemetry_core::host::{Doubt, EnvVars, OptOut};
use telemetry_core::testing::{Transcript, Written, without_waits};
use telemetry_core::{Builder, Consent, Context, Remote};

use crate::common::faulty::{Fault, FaultKind, Faulty, block};
use crate::common::gate::blocking_provider;
use crate::common::written::{Step, notice, outcomes, steps, steps_without, warnings};
use crate::common::{ALPHA, TIMEOUT, busy, host, loopback, one_report, reports, start, start_until_retry, with_sinks};

const OPTED_OUT: &str = "opted out";
const UNKNOWN: &str = "consent unknown";
const UNANSWERED: &str = "since the consent check failed or timed out";

/// Asserts that a report is logged but not sent, with the given status and reason. Returns the startup notice.
#[track_caller]
fn check(change: impl FnOnce(Builder) -> Builder, status: &str, why: &str) -> Vec<String> {
    let transcript = Transcript::to(loopback());
    let written = one_report(change(host(&transcript)), &transcript);

    assert_eq!(steps_without(Step::Warning, &written), [Step::Notice, Step::Report, Step::Outcome]);
    let heading = format!("Telemetry not sent; {status}:");
    assert!(written.contains(&Written::Report { heading, text: ALPHA.to_owned() }), "{written:#?}");
    let separator = if status == "opted out" { " " } else { ", " };
    assert_eq!(outcomes(&written), [format!("Telemetry report not sent: {status}{separator}{why}")]);

    notice(&written).to_vec()
}

#[test]
fn each_opt_out_variable_prevents_sending() {
    for (name, value, how) in [
        ("ACME_TELEMETRY_OPTOUT", " True ", "by setting the ACME_TELEMETRY_OPTOUT environment variable to true"),
        ("OLD_ACME_TELEMETRY_OPTOUT", "on", "by setting the OLD_ACME_TELEMETRY_OPTOUT environment variable to on"),
        ("DO_NOT_TRACK", "1", "by setting the DO_NOT_TRACK environment variable"),
    ] {
        let notice = check(|host| host.env_vars(EnvVars::from([(name, value)])), OPTED_OUT, how);
        assert_eq!(notice[3], format!("You have opted out of sending telemetry {how}."));
        assert_eq!(notice[5], "Telemetry reports would otherwise be sent to http://localhost:8080");
    }
}

#[test]
fn invalid_opt_out_variable_warns_once_without_logging_its_value() {
    let variables = || EnvVars::from([("ACME_TELEMETRY_OPTOUT", "hunter2\n"), ("DO_NOT_TRACK", "0")]);
    let why = "since the ACME_TELEMETRY_OPTOUT environment variable is neither true nor false";
    let notice = check(|host| host.env_vars(variables()), UNKNOWN, why);

    assert_eq!(notice[3], format!("No telemetry will be sent, {why}. To opt out, set it to true."));
    assert_eq!(notice[5], "Telemetry reports would otherwise be sent to http://localhost:8080");

    let transcript = Transcript::to(loopback());
    let written = reports(host(&transcript).env_vars(variables()), &transcript, 2);
    let line = "Telemetry will not be sent: ACME_TELEMETRY_OPTOUT is neither true nor false. Fix: set it to true or \
                false";
    assert_eq!(
        steps(&written),
        [Step::Notice, Step::Warning, Step::Report, Step::Outcome, Step::Report, Step::Outcome]
    );
    assert_eq!(warnings(&written), [line]);
    assert!(!format!("{written:?}").contains("hunter2"));
}

#[test]
fn builder_opt_out_overrides_the_environment() {
    let opt_out_in_builder = |host: Builder| host.env_vars(EnvVars::from([("DO_NOT_TRACK", "0")])).opt_out();
    check(opt_out_in_builder, OPTED_OUT, "in this program's configuration");
}

#[test]
fn strictest_consent_source_wins() {
    let out = async |_: &Context| Consent::opted_out("since one\nobjects");
    let granted = async |_: &Context| Consent::Granted;
    let unknown = async |_: &Context| Consent::unknown("since one is silent");
    let panics = async |_: &Context| -> Consent { panic!("in the source") };
    let panics_at_once = |_: &Context| -> std::future::Ready<Consent> { panic!("before the first poll") };

    check(|host| host.consent(out).consent(granted), OPTED_OUT, r"since one\nobjects");
    check(|host| host.consent(unknown).consent(out), OPTED_OUT, r"since one\nobjects");
    check(|host| host.consent(out).consent(async |_| Consent::opted_out("later")), OPTED_OUT, r"since one\nobjects");
    check(|host| host.consent(out).consent(panics), OPTED_OUT, r"since one\nobjects");
    check(|host| host.consent(granted).consent(unknown), UNKNOWN, "since one is silent");
    check(|host| host.consent(granted).consent(panics), UNKNOWN, UNANSWERED);
    check(|host| host.consent(panics_at_once), UNKNOWN, UNANSWERED);
}

/// Both sources grant consent at startup. On the next check, one stays pending and the other blocks its thread.
#[test]
fn consent_is_unknown_if_a_source_times_out() {
    let waiting_calls = AtomicUsize::new(0);
    let blocking_calls = AtomicUsize::new(0);
    let is_first = |asked: &AtomicUsize| asked.fetch_add(1, Ordering::SeqCst) == 0;
    let waits = async move |_: &Context| if is_first(&waiting_calls) { Consent::Granted } else { pending().await };
    let blocks = move |_: &Context| if is_first(&blocking_calls) { ready(Consent::Granted) } else { block() };
    let notice = check(|host| host.consent(waits).consent(blocks), UNKNOWN, UNANSWERED);

    assert!(!notice.iter().any(|line| line.contains(UNANSWERED)), "{notice:#?}");
}

#[test]
fn unknown_consent_warns_once() {
    let warned = |change: fn(Builder) -> Builder| {
        let telemetry = start(change(host(&Transcript::to(loopback()))));
        [telemetry.report(), telemetry.report()].map(|outcome| outcome.is_worth_a_warning())
    };
    assert_eq!(warned(|host| host.consent(async |_| Consent::unknown("since it is silent"))), [true, false]);

    // The outcome needs no warning, because the invalid variable already caused one at startup.
    assert_eq!(warned(|host| host.env_vars(EnvVars::from([("DO_NOT_TRACK", "perhaps")]))), [false, false]);

    let by_host = |host: Builder| host.consent(async |_| Consent::Unknown(Doubt::WarnedByHost("since it is silent")));
    assert_eq!(warned(by_host), [false, false]);
}

/// Returns a source that grants consent for the notice and the first `attempts`. Like a node, it caches its reads.
fn changing_after(attempts: usize, later: Consent) -> impl AsyncFn(&Context) -> Consent {
    let reads = AtomicUsize::new(0);
    async move |cx| {
        let earlier_reads = *cx.once(async || reads.fetch_add(1, Ordering::SeqCst)).await;
        if earlier_reads <= attempts { Consent::Granted } else { later }
    }
}

#[test]
fn consent_is_rechecked_before_each_attempt() {
    let transcript = Transcript::to(loopback()).answering([Err(busy(0)), Err(busy(0))]);
    let consent = changing_after(2, Consent::opted_out("since the server is opted out"));
    let written = one_report(without_waits(host(&transcript)).consent(consent), &transcript);
    let outcome = "Telemetry report not delivered to http://localhost:8080 (2 attempts): HTTP 503; opted out since the \
                   server is opted out";
    assert_eq!(
        steps(&written),
        [
            Step::Notice,
            Step::Report,
            Step::Opened,
            Step::Posted,
            Step::Attempt,
            Step::Posted,
            Step::Attempt,
            Step::Outcome
        ]
    );
    assert_eq!(outcomes(&written), [outcome]);
}

#[test]
fn consent_is_rechecked_before_each_sink() {
    let transcript = Transcript::to(loopback());
    let consent = changing_after(1, Consent::unknown_for_now("since the server restarts"));
    let host = host(&transcript).setting(Fault::new(FaultKind::Refuse, &[])).sink::<Faulty<Remote>>().consent(consent);
    let outcome = start(host).report();
    let sent = "Telemetry report sent to http://127.0.0.9:80: taken";
    let not_sent = "Telemetry report not delivered to http://localhost:8080: not attempted";
    assert_eq!(outcome.to_string(), format!("{sent}; {not_sent}; consent unknown, since the server restarts"));
    assert!(!outcome.is_postponed(), "one receiver has the report");
}

#[test]
fn missing_endpoint_takes_precedence_over_consent_in_the_outcome() {
    let transcript = Transcript::new();
    let sources: [fn(Builder) -> Builder; 3] =
        [|host| host, |host| host.consent(async |_| Consent::unknown("since it is silent")), Builder::opt_out];

    for source in sources {
        let written = one_report(source(host(&transcript)), &transcript);
        let heading = "Telemetry not sent; no endpoint configured:".to_owned();
        assert_eq!(written[written.len() - 2], Written::Report { heading, text: ALPHA.to_owned() });
        assert_eq!(outcomes(&written).last(), Some(&"Telemetry report not sent: no endpoint is configured"));
    }

    assert_eq!(notice(&transcript.written())[5], "Telemetry reports will not be sent: no endpoint is configured");
}

#[test]
fn set_consent_is_reversible_but_opt_out_is_permanent() {
    const OFF: Consent = Consent::opted_out("on the settings page");
    let transcript = Transcript::to(loopback());
    let telemetry = start(host(&transcript).initial_consent(OFF));

    for consent in [OFF, Consent::Granted, OFF] {
        telemetry.set_consent(consent);
        assert_eq!(telemetry.status().consent(), consent);
        telemetry.report();
    }

    telemetry.opt_out();
    telemetry.set_consent(Consent::Granted);
    assert_eq!(telemetry.status().consent(), Consent::OptedOut(OptOut::AtRunTime));
    assert_eq!(
        steps(&transcript.written()),
        [
            Step::Notice,
            Step::Report,
            Step::Outcome,
            Step::ConsentChanged,
            Step::Report,
            Step::Opened,
            Step::Posted,
            Step::Outcome,
            Step::ConsentChanged,
            Step::Report,
            Step::Outcome
        ]
    );
}

#[test]
fn consent_withdrawal_is_logged_immediately_or_with_the_interrupted_report() {
    const OFF: Consent = Consent::opted_out("on the settings page");
    let transcript = Transcript::to(loopback());
    let telemetry = start(host(&transcript));

    telemetry.wait_for_preview();
    telemetry.set_consent(OFF);
    let written = transcript.when(TIMEOUT, |written| written.len() == 2);
    let line = "Telemetry consent has changed: opted out on the settings page";
    assert_eq!(written[1], Written::Consent(line.to_owned()));

    drop(telemetry);

    let (telemetry, transcript) = start_until_retry(busy(200), |host| host);
    telemetry.set_consent(OFF);
    let written = transcript.after_outcomes(1, TIMEOUT);
    assert!(outcomes(&written)[0].ends_with("; opted out on the settings page"), "{written:#?}");

    telemetry.set_consent(Consent::Granted);
    let written = transcript.when(TIMEOUT, |written| steps(written).contains(&Step::ConsentChanged));
    assert_eq!(
        steps(&written),
        [Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Attempt, Step::Outcome, Step::ConsentChanged]
    );
}

#[test]
fn redundant_consent_change_is_not_logged() {
    let transcript = Transcript::to(loopback());
    let telemetry = start(host(&transcript).opt_out());
    telemetry.set_consent(Consent::opted_out("on the settings page"));
    telemetry.report();

    assert_eq!(steps(&transcript.written()), [Step::Notice, Step::Report, Step::Outcome]);
}

#[test]
fn opting_out_during_collection_prevents_sending() {
    let transcript = Transcript::to(loopback());
    let (slow, started, release) = blocking_provider();
    let telemetry = start(with_sinks(&transcript).provider(slow));

    let report = telemetry.report_now();
    started.wait();
    telemetry.opt_out();
    release.open();
    let outcome = report.wait(TIMEOUT).unwrap().to_string();

    assert_eq!(outcome, "Telemetry report not sent: opted out at run time");
    assert_eq!(steps(&transcript.written()), [Step::Notice, Step::Report, Step::Outcome]);
}
