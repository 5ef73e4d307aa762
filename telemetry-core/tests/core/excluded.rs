//! Excluded and held-back sections and fields are not collected, previewed or sent.

use std::thread;
use std::time::{Duration, SystemTime};

use telemetry_core::host::Doubt;
use telemetry_core::testing::{Transcript, Written};
use telemetry_core::{Builder, Consent, Reading};

use crate::common::written::{Step, logged, notice, outcomes, steps, warnings};
use crate::common::{
    ALPHA, Beta, HOUR, all_sections, alpha, bare, beta, check_report, config_errors, host, loopback, one_report,
    provider_fn, start, with_sinks,
};

const EXCLUDED: &str = "excluded by the operator";
const HELD_BACK: &str = "newly added, held back for another 23 h";

/// Returns a time 23 hours from now, minus 30 s because messages round up to whole minutes.
fn later() -> SystemTime {
    SystemTime::now() + 23 * HOUR - Duration::from_secs(30)
}

/// Asserts that `absent` is omitted from the report when `path` is excluded, and when it is held back.
#[track_caller]
fn check(path: &str, absent: &str) {
    let absences = |host: Builder| host.preview().unwrap().into_report().absences().to_string();
    let host = || all_sections(bare());

    assert_eq!(absences(host().without(path)), format!("{absent} ({EXCLUDED})"));
    assert_eq!(absences(host().hold_back(path, later())), format!("{absent} ({HELD_BACK})"));
    assert_eq!(absences(host().hold_back(path, SystemTime::now())), "");

    let catalogue = host().without(path).catalogue();
    assert!(catalogue.fields().all(|field| !field.path.starts_with(absent)), "the catalogue lists what can be sent");
}

#[test]
fn excluded_and_held_back_paths_are_absent() {
    check("beta", "beta");
    check("beta.flag", "beta.flag");
    check("members", "members");
    check("members.*", "members");
    check("two", "two");
    check("alpha.count", "alpha");
}

/// Without a notice, operators don't know that they can exclude a field.
#[test]
fn fields_stay_held_back_until_the_notice_is_logged() {
    let transcript = Transcript::new().rejecting_first(1);
    let until = SystemTime::now() + Duration::from_secs(2);
    let telemetry = start(host(&transcript).provider(beta()).hold_back("beta", until));

    thread::sleep(Duration::from_secs(2));
    assert_eq!(telemetry.wait_for_preview().report().text(), ALPHA);
}

/// Asserts what a preview omits. Paths with a time are held back until then; paths with `None` are excluded.
#[track_caller]
fn check_all(paths: &[(&str, Option<SystemTime>)], absent: &str) {
    let refuse = |host: Builder, (path, until): &(&str, Option<SystemTime>)| match until {
        Some(until) => host.hold_back(*path, *until),
        None => host.without(*path),
    };
    let report = paths.iter().fold(all_sections(bare()), refuse).preview().unwrap().into_report();
    assert_eq!(report.absences().to_string(), absent, "{paths:?}");
}

#[test]
fn section_is_omitted_if_a_required_field_is_excluded_or_held_back() {
    check_all(&[("gamma.count", None)], "gamma (the operator excluded the required field count)");
    let held_back = "gamma (the new required field count is held back for another 23 h)";
    check_all(&[("gamma.count", Some(later()))], held_back);
    check_all(&[("beta.flag", None), ("beta.count", None)], "beta (excluded by the operator)");
}

#[test]
fn exclusion_takes_precedence_over_a_hold_back() {
    let until = Some(later());
    check_all(&[("beta.flag", until), ("beta.flag", None)], "beta.flag (excluded by the operator)");
    check_all(&[("beta.flag", until), ("beta.count", None)], &format!("beta ({HELD_BACK})"));
    check_all(&[("beta.flag", until), ("gamma.flag", until)], &format!("beta.flag, gamma.flag ({HELD_BACK})"));
}

#[test]
fn section_is_held_back_until_its_required_fields_can_be_sent() {
    let first = Some(later());
    let last = Some(later() + HOUR);

    // A section with no required fields is sent as soon as its earliest hold-back expires.
    check_all(&[("beta.count", last), ("beta.flag", first)], "beta (newly added, held back for another 23 h)");

    let required = "gamma (newly added, held back for another 24 h)";
    check_all(&[("gamma.count", last), ("gamma.flag", first)], required);
    check_all(&[("gamma.count", first), ("gamma.flag", last)], &format!("gamma ({HELD_BACK})"));

    let members = "members (newly added, held back for another 24 h)";
    check_all(&[("members", last), ("members.*", first)], members);
    check_all(&[("members", first), ("members", last)], members);
}

#[test]
fn excluded_and_held_back_sections_are_not_collected() {
    let host = || bare().provider(alpha()).provider(provider_fn::<Beta, _>(async |_| panic!("it is collected")));
    check_report(host().without("beta"), ALPHA, "beta (excluded by the operator)");
    check_report(host().hold_back("beta", later()), ALPHA, &format!("beta ({HELD_BACK})"));

    // A field that is both excluded and not applicable is listed as excluded.
    let half = provider_fn(async |_| Ok(Beta { count: 1.into(), flag: Reading::NotApplicable }));
    let report = bare().provider(half).without("beta.flag").preview().unwrap().into_report();
    assert_eq!(report.absences().to_string(), "beta.flag (excluded by the operator)");
}

#[test]
fn notice_describes_held_back_fields() {
    let transcript = Transcript::to(loopback());
    let until = later();
    let host = all_sections(with_sinks(&transcript)).hold_back("gamma", until).hold_back("members.*", until);
    let host = host.hold_back("beta.count", SystemTime::now()).hold_back("beta.flag", until).without("beta.flag");
    let schema = all_sections(bare()).without("beta.flag").catalogue().schema_id();
    let written = one_report(host, &transcript);

    let held = "is new and will be held back for another 23 h:";
    let expected = [
        format!("Telemetry field gamma.count {held} A number. Something to test with"),
        format!("Telemetry field gamma.flag {held} A flag. Something to test with"),
        format!("Telemetry field members.* {held} The state of each member. Something to test with"),
    ];
    assert!(notice(&written).iter().filter(|line| line.contains(" is new")).eq(&expected), "{written:#?}");

    // The schema already includes held-back fields, so its ID won't change when the hold-back expires.
    let is_sent = |entry: &Written| matches!(entry, Written::Delivery { schema_id, .. } if *schema_id == schema);
    assert!(written.iter().any(is_sent), "{written:#?}");
}

#[test]
fn unknown_excluded_path_prevents_sending() {
    let unknown = ["topLevel", "", "*", "alp"].map(|path| {
        let fix = "Fix: use a path from the catalogue, such as `cluster` or `cluster.nodeId`";
        (path, fix.to_owned())
    });
    let mistyped = [("alhpa", "alpha"), ("alpha.", "alpha"), ("ALPHA", "alpha"), ("Count", "alpha.count")];
    let mistyped = mistyped.map(|(path, meant)| (path, format!("Did you mean `{meant}`?")));

    for (path, fix) in unknown.into_iter().chain(mistyped) {
        let error = format!("can't exclude `{path}`: no such section or field, so no reports will be sent. {fix}");
        let transcript = Transcript::to(loopback());
        let host = || host(&transcript).without(path);

        assert_eq!(config_errors(&host()), [error.as_str()]);
        assert_eq!(host().preview().unwrap().consent(), Consent::Unknown(Doubt::UnknownPath));

        let written = one_report(host(), &transcript);
        assert_eq!(steps(&written), [Step::Notice, Step::Warning, Step::Report, Step::Outcome]);
        assert_eq!(warnings(&written), [error.as_str()]);

        let unsent = "Telemetry report not sent: consent unknown, since an excluded section or field doesn't exist";
        assert_eq!(logged(&written), [ALPHA]);
        assert_eq!(outcomes(&written), [unsent]);
    }
}
