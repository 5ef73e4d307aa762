//! The wording of the one-line startup notice for each consent and endpoint state.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

use telemetry_core::host::EnvVars;
use telemetry_core::testing::{PRODUCT, Transcript, Written};
use telemetry_core::{
    Builder, Consent, DeliverError, Delivery, Local, LocalSink, OpenError, Product, Receipt, Schedule, Sink,
    SinkContext,
};

use crate::common::written::{Step, steps, warnings};
use crate::common::{HOUR, TIMEOUT, host, loopback, non_loopback, one_report, reports, start};

const HOW_TO_OPT_OUT: &str = "To opt out, pass --no-telemetry or set ACME_TELEMETRY_OPTOUT=true.";

const SENDS: &str = "Acme Server sends a daily usage report to Acme Ltd at localhost (https://acme.example/telemetry). \
                     To opt out, pass --no-telemetry or set ACME_TELEMETRY_OPTOUT=true.";

fn server(transcript: &Transcript) -> Builder {
    host(transcript).one_line_notice("pass --no-telemetry")
}

/// The lines of each notice, without the list of sections and sinks.
fn notices(written: &[Written]) -> Vec<String> {
    let is_part = |line: &&String| line.starts_with("Telemetry sections: ") || line.starts_with("Telemetry sinks: ");

    let mut notices = Vec::new();
    for entry in written {
        let Written::Notice(lines) = entry else { continue };
        let lines: Vec<_> = lines.iter().filter(|line| !is_part(line)).cloned().collect();
        notices.push(lines.join("\n"));
    }
    notices
}

/// Returns the startup notice of a server that has an endpoint, after applying `change` to its builder.
fn notice_with(change: impl FnOnce(Builder) -> Builder) -> String {
    let transcript = Transcript::to(loopback());
    let _telemetry = start(change(server(&transcript)));

    notices(&transcript.when(TIMEOUT, |written| !written.is_empty())).remove(0)
}

#[test]
fn notice_lists_product_company_destination_and_both_opt_outs() {
    let transcript = Transcript::to(loopback());

    assert_eq!(notices(&reports(server(&transcript), &transcript, 2)), [SENDS]);
}

#[test]
fn notice_omits_an_empty_company_page_and_flag() {
    let product = Product { company: "", page: "", ..PRODUCT };

    assert_eq!(
        notice_with(|server| server.with_product(product).one_line_notice("")),
        "Acme Server sends a daily usage report to localhost. To opt out, set ACME_TELEMETRY_OPTOUT=true."
    );
}

#[test]
fn notice_starts_with_the_custom_introduction() {
    let notice = notice_with(|server| server.introduction("Counts show what to build next."));

    assert_eq!(notice, format!("Counts show what to build next. {SENDS}"));
}

#[test]
fn notice_states_the_schedule() {
    let notice = notice_with(|server| server.schedule(Schedule::new(HOUR, 6 * HOUR).unwrap()));
    assert!(notice.starts_with("Acme Server sends a usage report every 6 h to Acme Ltd "), "{notice}");

    let transcript = Transcript::to(loopback());
    assert!(server(&transcript).report_once(std::future::pending()).is_delivered());
    let notice = notices(&transcript.written()).remove(0);
    assert!(notice.starts_with("Acme Server sends one usage report to Acme Ltd "), "{notice}");
}

#[test]
fn notice_states_how_the_user_opted_out() {
    assert_eq!(
        notice_with(|server| server.env_vars(EnvVars::from([("ACME_TELEMETRY_OPTOUT", "true")]))),
        "Acme Server will not send usage reports: you have opted out by setting the ACME_TELEMETRY_OPTOUT environment variable to true."
    );
    assert_eq!(
        notice_with(Builder::opt_out),
        "Acme Server will not send usage reports: you have opted out in this program's configuration."
    );
}

#[test]
fn notice_mentions_a_missing_endpoint() {
    let transcript = Transcript::new();

    assert_eq!(
        notices(&reports(server(&transcript), &transcript, 2)),
        ["Acme Server will not send usage reports: no endpoint is configured."]
    );
}

#[test]
fn notice_mentions_a_misconfigured_endpoint() {
    let transcript = Transcript::to(non_loopback());
    let too_often = Schedule::new(HOUR, HOUR / 2).unwrap();

    let written = one_report(server(&transcript).schedule(too_often), &transcript);
    assert_eq!(notices(&written), ["Acme Server will not send usage reports: the endpoint is misconfigured."]);
    assert!(warnings(&written)[0].ends_with("Fix: increase them"), "{written:#?}");
}

#[test]
fn notice_explains_why_consent_is_unknown() {
    assert_eq!(
        notice_with(|server| server.env_vars(EnvVars::from([("DO_NOT_TRACK", "perhaps")]))),
        format!(
            "Acme Server will not send usage reports, since the DO_NOT_TRACK environment variable is neither true nor false. {HOW_TO_OPT_OUT}"
        )
    );
    assert_eq!(
        notice_with(|server| server.consent(async |_| Consent::unknown_for_now("since the database starts"))),
        format!("Acme Server is not sending usage reports yet, since the database starts. {HOW_TO_OPT_OUT}")
    );
}

/// Takes 2 s, because it waits for an unresponsive consent source.
#[test]
fn notice_says_not_sending_yet_while_consent_is_pending() {
    assert_eq!(
        notice_with(|server| server.consent(async |_| std::future::pending().await)),
        format!(
            "Acme Server is not sending usage reports yet, since it is still checking its settings. {HOW_TO_OPT_OUT}"
        )
    );
}

#[test]
fn notice_mentions_a_broken_log_and_is_corrected_on_recovery() {
    struct Unsteady;
    static IS_BROKEN: AtomicBool = AtomicBool::new(true);

    impl Sink for Unsteady {
        type Channel = Local;

        fn open(_cx: &SinkContext) -> Result<Option<Self>, OpenError> {
            if IS_BROKEN.load(Ordering::SeqCst) { Err(OpenError::new("the disk is full")) } else { Ok(Some(Self)) }
        }
    }

    impl LocalSink for Unsteady {
        async fn deliver(&mut self, _delivery: Delivery<Local>) -> Result<Receipt, DeliverError> {
            Ok(Receipt::new("taken"))
        }
    }

    let transcript = Transcript::to(loopback());
    let telemetry = start(server(&transcript).sink::<Unsteady>());
    assert!(!telemetry.report().is_delivered());
    IS_BROKEN.store(false, Ordering::SeqCst);
    assert!(telemetry.report().is_delivered());

    let unusable = "Acme Server will not send usage reports: they can't be logged (Unsteady (core): the disk is full).";
    assert_eq!(notices(&transcript.written()), [unusable, SENDS]);
}

#[test]
fn notice_is_corrected_before_the_first_report_after_opting_in() {
    let transcript = Transcript::to(loopback());
    let telemetry = start(server(&transcript).initial_consent(Consent::opted_out("on the settings page")));
    telemetry.report();
    telemetry.set_consent(Consent::Granted);
    telemetry.report();

    let written = transcript.written();
    let opted_out = "Acme Server will not send usage reports: you have opted out on the settings page.";
    assert_eq!(notices(&written), [opted_out, SENDS]);
    assert_eq!(
        steps(&written),
        [
            Step::Notice,
            Step::Report,
            Step::Outcome,
            Step::ConsentChanged,
            Step::Notice,
            Step::Report,
            Step::Opened,
            Step::Posted,
            Step::Outcome
        ]
    );
}

#[test]
fn held_back_field_adds_a_second_line_to_the_notice() {
    let notice = notice_with(|server| server.hold_back("alpha", SystemTime::now() + HOUR));

    let (first, second) = notice.split_once('\n').unwrap();
    assert_eq!(first, SENDS);
    assert!(second.starts_with("Telemetry field alpha.count is new and will be held back for another "), "{second}");
}
