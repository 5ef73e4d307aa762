//! The section of a provider that asks a server fails once that server is unavailable for a second report in a row.

use std::collections::VecDeque;
use std::marker::PhantomData;
use std::sync::Mutex;

use telemetry_core::event::Outcome;
use telemetry_core::testing::Transcript;
use telemetry_core::{CollectError, Context, Provider, Section};

use crate::common::written::warnings;
use crate::common::{Beta, Gamma, TopLevel, host, loopback, provider_fn, reports, start};

type Response = Result<(), CollectError>;

const UP: Response = Ok(());
const DOWN: Response = Err(CollectError::Unavailable("it is down"));
const OFF: Response = Err(CollectError::NotThere("it is off"));
const GARBLED: Response = Err(CollectError::Invalid("it is garbled"));

#[test]
fn second_unavailable_report_in_a_row_fails_the_section() {
    assert_eq!(failed_sections(&[UP, DOWN, DOWN, DOWN, UP]), ["", "", "gamma", "gamma", ""]);
}

#[test]
fn separate_outages_of_one_report_are_not_failures() {
    assert_eq!(failed_sections(&[DOWN, UP, DOWN]), ["", "", ""]);
}

/// A section is also absent for harmless reasons, such as being held back after an upgrade.
#[test]
fn harmless_absence_does_not_begin_an_outage() {
    assert_eq!(failed_sections(&[OFF, OFF, DOWN]), ["", "", ""]);
}

/// Otherwise, a server that alternates between two errors would reset the alert with every other report.
#[test]
fn outage_continues_another_failure() {
    assert_eq!(failed_sections(&[GARBLED, DOWN, GARBLED]), ["gamma", "gamma", "gamma"]);
}

#[test]
fn lasting_outage_warns_once() {
    let transcript = Transcript::to(loopback());

    let written = reports(host(&transcript).provider(Server::new(&[DOWN; 4])), &transcript, 4);

    assert_eq!(warnings(&written), ["Can't collect the telemetry section gamma: it is down"]);
}

#[test]
fn lasting_outage_causes_no_warning_after_an_opt_out() {
    let transcript = Transcript::to(loopback());

    let written = reports(host(&transcript).provider(Server::new(&[DOWN; 2])).opt_out(), &transcript, 2);

    assert_eq!(warnings(&written), [""; 0]);
}

#[test]
fn preview_does_not_begin_an_outage() {
    let transcript = Transcript::to(loopback());
    let telemetry = start(host(&transcript).provider(Server::new(&[DOWN; 2])));

    telemetry.wait_for_preview();

    assert_eq!(failed_paths(&telemetry.report()), "");
}

#[test]
fn top_level_fields_fail_but_sections_without_a_server_do_not() {
    let transcript = Transcript::to(loopback());
    let missing_device = provider_fn::<Beta, _>(async |_| Err("there is no such device".into()));
    let telemetry = start(host(&transcript).provider(missing_device).provider(DeadServer::<TopLevel>(PhantomData)));

    telemetry.report();

    assert_eq!(failed_paths(&telemetry.report()), "one, two");
}

/// Sends a report for each response, and returns the failed sections of each.
fn failed_sections(responses: &[Response]) -> Vec<String> {
    let transcript = Transcript::to(loopback());
    let telemetry = start(host(&transcript).provider(Server::new(responses)));
    responses.iter().map(|_| failed_paths(&telemetry.report())).collect()
}

fn failed_paths(outcome: &Outcome) -> String {
    let paths: Vec<_> = outcome.failed_sections().map(|absence| absence.path().to_owned()).collect();
    paths.join(", ")
}

/// A provider whose server gives these responses, one for each collection.
struct Server(Mutex<VecDeque<Response>>);

impl Server {
    fn new(responses: &[Response]) -> Self {
        Self(Mutex::new(responses.iter().copied().collect()))
    }
}

impl Provider for Server {
    type Section = Gamma;
    const ASKS_A_SERVER: bool = true;

    async fn collect(&self, _: &Context) -> Result<Gamma, CollectError> {
        self.0.lock().unwrap().pop_front().unwrap()?;
        Ok(Gamma { count: 1, flag: true.into() })
    }
}

/// A provider whose server is always unavailable.
struct DeadServer<S>(PhantomData<fn() -> S>);

impl<S: Section> Provider for DeadServer<S> {
    type Section = S;
    const ASKS_A_SERVER: bool = true;

    async fn collect(&self, _: &Context) -> Result<S, CollectError> {
        Err("it is down".into())
    }
}
