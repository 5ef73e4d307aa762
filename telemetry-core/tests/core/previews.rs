//! `Telemetry::preview` and `Builder::report_once`.

use std::future::{pending, ready};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, mpsc};
use std::time::{Duration, Instant};

use telemetry_core::event::{DeliveryStatus, LogEvent, NotSent, Outcome};
use telemetry_core::host::PreviewError;
use telemetry_core::testing::{Transcript, without_waits};
use telemetry_core::{CollectError, Consent, Context, Destination, Schedule, Telemetry};

use crate::common::gate::{Gate, blocking_provider};
use crate::common::written::{Step, notice, outcomes, steps};
use crate::common::{
    ALPHA, Alpha, TIMEOUT, busy, host, loopback, non_loopback, provider_fn, start, start_until_retry, with_sinks,
};

#[test]
fn preview_uses_the_running_providers_and_sends_nothing() {
    let calls = Arc::new(AtomicU64::new(0));
    let shared = Arc::clone(&calls);
    let counts = provider_fn(async move |_| Ok(Alpha { count: shared.fetch_add(1, Ordering::SeqCst) + 7 }));
    let transcript = Transcript::to(loopback());
    let unknown = Consent::unknown("for now");
    let telemetry = start(with_sinks(&transcript).provider(counts).consent(async move |_| unknown));

    let preview = telemetry.wait_for_preview();
    assert_eq!(preview.report().text(), ALPHA);
    assert_eq!(preview.consent(), unknown);
    assert_eq!(preview.destinations(), [loopback()]);
    assert_eq!(preview.next_due(), telemetry.status().next_due());
    assert_eq!(steps(&transcript.written()), [Step::Notice]);
    assert_eq!(calls.load(Ordering::SeqCst), 1);
}

#[test]
fn preview_waits_for_a_collection() {
    let (slow, started, release) = blocking_provider();
    let telemetry = start(with_sinks(&Transcript::to(loopback())).provider(slow));
    drop(telemetry.report_now());
    started.wait();
    let preview = telemetry.preview();
    let error = preview.clone().wait(Duration::from_millis(30)).map(drop).unwrap_err();

    assert_eq!(error.to_string(), "telemetry didn't respond within 30 ms");

    release.open();
    assert_eq!(preview.wait(TIMEOUT).unwrap().unwrap().report().text(), ALPHA);
}

#[test]
fn preview_does_not_wait_for_a_delivery() {
    let (sending, _) = start_until_retry(busy(200), |host| host);
    assert_eq!(sending.wait_for_preview().report().text(), ALPHA);
}

/// The preview and the retry both query the consent source, which handles one call at a time.
#[test]
fn preview_during_a_retry_does_not_abort_the_delivery() {
    // Block the third consent check, which is the preview's. The first two are for the notice and the report.
    let preview_asks = Gate::default();
    let release_preview = Gate::default();
    let consent = {
        let calls = AtomicU64::new(0);
        let preview_asks = preview_asks.clone();
        let release_preview = release_preview.clone();
        async move |_: &Context| {
            if calls.fetch_add(1, Ordering::SeqCst) == 2 {
                preview_asks.open();
                release_preview.wait();
            }
            Consent::Granted
        }
    };

    // The observer pauses the report after its first failed attempt.
    let attempt_failed = Gate::default();
    let allow_retry = Gate::default();
    let observe = {
        let attempt_failed = attempt_failed.clone();
        let allow_retry = allow_retry.clone();
        move |event: &LogEvent| {
            if matches!(event, LogEvent::Attempt(_)) {
                attempt_failed.open();
                allow_retry.wait();
            }
        }
    };

    let transcript = Transcript::to(loopback()).answering([Err(busy(0))]);
    let telemetry = start(without_waits(host(&transcript)).consent(consent).observe(observe));
    let report = telemetry.report_now();
    attempt_failed.wait();
    let preview = telemetry.preview();
    preview_asks.wait();

    allow_retry.open();
    let early = report.clone().wait(Duration::from_millis(50));
    assert!(early.is_err(), "the retry waits for its turn: {early:?}");

    release_preview.open();
    assert!(preview.wait(TIMEOUT).unwrap().unwrap().consent().is_granted());
    assert!(report.wait(TIMEOUT).unwrap().is_delivered());
}

#[test]
fn reentrant_preview_from_a_provider_is_an_error() {
    let handle = Arc::new(OnceLock::<Telemetry>::new());
    let shared = Arc::clone(&handle);
    let (sender, errors) = mpsc::channel();
    let asks = provider_fn::<Alpha, _>(async move |_| {
        sender.send(shared.wait().preview().wait(TIMEOUT).unwrap().unwrap_err()).unwrap();
        Err(CollectError::NotSupplied)
    });
    let telemetry = start(with_sinks(&Transcript::new()).provider(asks));

    handle.set(telemetry.clone()).unwrap();
    telemetry.report();
    assert_eq!(errors.try_recv(), Ok(PreviewError::Reentrant));
}

/// Calls `report_once` as if the previous report was `since_last` ago. Returns the steps and the outcome.
fn once(to: Destination, since_last: Option<Duration>, stop: impl Future<Output = ()> + Send) -> (Vec<Step>, Outcome) {
    let transcript = Transcript::to(to);
    let schedule = since_last.map_or_else(Schedule::default, |since| Schedule::default().resumed(since));
    let outcome = host(&transcript).schedule(schedule).report_once(stop);
    let written = transcript.written();
    if !written.is_empty() {
        assert_eq!(notice(&written)[6], "Collecting one telemetry report now");
    }
    (steps(&written), outcome)
}

#[test]
fn report_once_sends_immediately_unless_rate_limited() {
    let minutes = |minutes: u64| Some(Duration::from_mins(minutes));
    for (to, since_last) in
        [(loopback(), None), (loopback(), minutes(0)), (non_loopback(), None), (non_loopback(), minutes(61))]
    {
        let (steps, outcome) = once(to, since_last, pending());
        assert_eq!(steps, [Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Outcome]);
        assert!(outcome.is_delivered(), "{outcome}");
        assert_eq!(outcome.next_due(), None);
    }

    let (steps, outcome) = once(non_loopback(), minutes(59), pending());
    let early =
        "Telemetry report not sent: reports to remote receivers are limited to one per hour. Fix: retry in 1 min";
    assert_eq!(steps, []);
    assert_eq!(outcome.to_string(), early);
}

#[test]
fn rate_limit_advises_waiting_at_least_a_minute() {
    let reason = NotSent::TooFrequent { allowed_at: Instant::now() }.to_string();

    assert!(reason.ends_with("retry in 1 min"), "{reason}");
}

#[test]
fn report_once_can_be_cancelled() {
    let (steps_until_stop, outcome) = once(loopback(), None, ready(()));
    assert_eq!(*outcome.status(), DeliveryStatus::NotSent(NotSent::Stopped));
    assert!(!steps_until_stop.contains(&Step::Posted), "{steps_until_stop:?}");

    let transcript = Transcript::to(loopback()).answering([Err(busy(60))]);
    let attempted = async {
        while !steps(&transcript.written()).ends_with(&[Step::Attempt]) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    let outcome = host(&transcript).report_once(attempted).to_string();
    assert!(outcome.ends_with(": HTTP 503; telemetry was stopped"), "{outcome}");

    let written = transcript.written();
    assert_eq!(steps(&written), [Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Attempt, Step::Outcome]);
    assert_eq!(outcomes(&written), [outcome.as_str()]);
}
