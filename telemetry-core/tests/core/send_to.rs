//! `Builder::send_to`, which sends reports through a callback, and `Builder::version`.

use std::assert_matches;
use std::error::Error;
use std::io;
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use telemetry_core::event::{AbsenceCause, Line};
use telemetry_core::host::{ConfigError, EnvVars};
use telemetry_core::testing::without_waits;
use telemetry_core::value::Identifier;
use telemetry_core::{Builder, DeliverError, Destination, Schedule};
use telemetry_testkit::wait_until;

use crate::common::{ALPHA, TIMEOUT, alpha, bare, check_report, loopback, non_loopback, start};

type BoxError = Box<dyn Error + Send + Sync>;

/// The body and the idempotency key of each call.
type Calls = Arc<Mutex<Vec<(String, Identifier)>>>;

/// Returns a builder with no local sink, whose `send_to` callback records each call and returns `result()`.
fn sending_to(
    destination: Destination,
    result: impl Fn() -> Result<(), BoxError> + Send + Sync + 'static,
) -> (Builder, Calls) {
    let calls = Calls::default();
    let recorded = Arc::clone(&calls);

    let host = bare().provider(alpha()).send_to(destination, move |body, key| {
        recorded.lock().unwrap().push((body.to_owned(), key));
        result()
    });
    (without_waits(host), calls)
}

fn with_log(host: Builder) -> Builder {
    host.log_to(|_| Ok(()))
}

/// Runs one report, and returns the number of attempts and the last error.
fn failure(result: fn() -> Result<(), BoxError>) -> (u32, DeliverError) {
    let (host, _) = sending_to(loopback(), result);
    let outcome = start(with_log(host)).report();

    let delivery = &outcome.status().results()[0];
    (delivery.attempts(), delivery.result().unwrap_err().clone())
}

#[test]
fn version_is_a_top_level_field() {
    check_report(bare().version("4.2.0"), "{\n  \"version\": \"4.2.0\"\n}", "");
}

#[test]
fn version_is_normalized() {
    check_report(bare().version("v1.0.0-RC1-ee"), "{\n  \"version\": \"1.0.0-rc1\"\n}", "");
}

#[test]
fn invalid_version_is_omitted() {
    let report = bare().provider(alpha()).version("built by Ann").preview().unwrap().into_report();

    assert_eq!(report.text(), ALPHA);
    assert!(report.absences().to_string().contains("version"));
}

#[test]
fn callback_receives_the_report_body_and_idempotency_key() {
    let (host, calls) = sending_to(loopback(), || Ok(()));
    let outcome = start(with_log(host)).report();

    assert!(outcome.is_delivered(), "{outcome}");
    assert_eq!(*calls.lock().unwrap(), [(ALPHA.to_owned(), outcome.idempotency_key().unwrap())]);
}

#[test]
fn notice_includes_the_destination() {
    let (host, _) = sending_to(non_loopback(), || Ok(()));
    let (sender, log) = mpsc::channel();
    let _telemetry = start(host.log_to(move |text| sender.send(text.to_owned()).map_err(io::Error::other)));

    let notice = log.recv_timeout(TIMEOUT).unwrap();
    assert!(notice.contains("https://telemetry.example.com:443"), "{notice}");
}

#[test]
fn callback_is_not_called_without_consent_or_a_working_log() {
    let changes: [fn(Builder) -> Builder; 3] = [
        |host| with_log(host).env_vars(EnvVars::from([("DO_NOT_TRACK", "1")])),
        |host| host.log_to(|_| Err(io::Error::other("the disk is full"))),
        |host| host,
    ];

    for change in changes {
        let (host, calls) = sending_to(loopback(), || Ok(()));
        start(change(host)).report();
        assert_eq!(*calls.lock().unwrap(), []);
    }
}

#[test]
fn short_intervals_are_only_for_loopback() {
    let errors = |destination| {
        let (host, _) = sending_to(destination, || Ok(()));
        let minute = Duration::from_mins(1);
        with_log(host).schedule(Schedule::new(minute, minute).unwrap()).check().err()
    };

    assert_eq!(errors(loopback()), None);
    let errors = errors(non_loopback()).unwrap();
    assert_matches!(errors.iter().next(), Some(ConfigError::TooFrequent { .. }), "{errors}");
}

#[test]
fn callback_errors_are_retried_with_the_same_body_and_key() {
    let (host, calls) = sending_to(loopback(), || Err("HTTP 503".into()));
    let outcome = start(with_log(host)).report();

    let call = (ALPHA.to_owned(), outcome.idempotency_key().unwrap());
    assert_eq!(*calls.lock().unwrap(), vec![call; 3]);
}

#[test]
fn permanent_error_is_not_retried() {
    let refused = || Err(DeliverError::Refused("HTTP 400".into()).into());

    assert_eq!(failure(refused), (1, DeliverError::Refused("HTTP 400".into())));
}

#[test]
fn error_shows_its_root_cause_once() {
    #[derive(Debug, thiserror::Error)]
    #[error("{0}")]
    struct ClientError(&'static str, #[source] io::Error);

    let (_, vague) = failure(|| Err(ClientError("can't post", io::Error::other("no route")).into()));
    let (_, complete) = failure(|| Err(ClientError("can't post: no route", io::Error::other("no route")).into()));

    assert_eq!(vague.to_string(), "can't post (no route)");
    assert_eq!(complete.to_string(), "can't post: no route");
}

#[test]
fn callback_panic_fails_the_delivery() {
    let panicked = DeliverError::Refused(Line::new(AbsenceCause::Panicked));

    assert_eq!(failure(|| panic!("a bug in the client")), (1, panicked));
}

#[test]
fn callback_can_block_on_the_host_runtime() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let handle = runtime.handle().clone();
    let (host, _) = sending_to(loopback(), move || Ok(handle.block_on(handle.spawn(async {}))?));

    let outcome = start(with_log(host)).report();
    assert!(outcome.is_delivered(), "{outcome}");
}

/// Takes 10 s, because it waits for the delivery deadline.
#[test]
fn blocked_callback_is_not_called_again_until_it_returns() {
    let lock = Arc::new(Mutex::new(()));
    let needed = Arc::clone(&lock);
    let (host, calls) = sending_to(loopback(), move || {
        drop(needed.lock());
        Ok(())
    });
    let telemetry = start(with_log(host));

    let held = lock.lock().unwrap();
    assert!(!telemetry.report().is_delivered());
    assert!(!telemetry.report().is_delivered());
    assert_eq!(calls.lock().unwrap().len(), 1);

    drop(held);
    wait_until(|| telemetry.report().is_delivered());
}
