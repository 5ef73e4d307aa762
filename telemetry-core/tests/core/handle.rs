//! The handle to running telemetry: reports, status and stops.

use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context as Task, Poll, Wake, Waker};
use std::thread;
use std::time::{Duration, Instant};

use telemetry_core::event::{DeliveryStatus, NotSent};
use telemetry_core::host::{PreviewError, Stopped};
use telemetry_core::testing::Transcript;
use telemetry_core::{CollectError, Consent, Local, Telemetry};

use crate::common::faulty::{DELIVERIES, Fault, FaultKind, Faulty};
use crate::common::gate::{Gate, blocking_provider, stall_shutdown};
use crate::common::written::{Step, logged, steps, steps_without};
use crate::common::{
    ALPHA, Alpha, HOUR, TIMEOUT, host, loopback, non_loopback, one_report, provider_fn, start, with_sinks,
};

#[test]
fn status_includes_the_last_outcome_and_next_due_time() {
    let begin = Instant::now();
    let telemetry = start(host(&Transcript::to(loopback())));

    let status = telemetry.status();
    assert!(status.is_running(), "{status:?}");
    assert!(status.last().is_none(), "{status:?}");
    assert_eq!(status.consent(), Consent::Granted);

    let outcome = telemetry.report();
    let DeliveryStatus::Sent(results) = outcome.status() else { panic!("{outcome}") };
    assert_eq!(results[0].destination(), &loopback());
    assert_eq!(results[0].attempts(), 1);
    assert!(results[0].result().is_ok());
    assert!(outcome.is_delivered());
    assert!(!outcome.is_broken());

    let status = telemetry.status();
    assert_eq!(status.stuck_providers(), 0);
    assert_eq!(status.last().map(|(_, last)| last), Some(&outcome));

    let due = status.next_due().unwrap();
    assert!((begin + HOUR..=Instant::now() + HOUR).contains(&due), "{due:?}");
}

#[test]
fn remote_receivers_get_at_most_one_report_an_hour() {
    let transcript = Transcript::to(non_loopback());
    let begin = Instant::now();
    let telemetry =
        start(with_sinks(&transcript).provider(provider_fn::<Alpha, _>(async |_| panic!("it is collected"))));

    for _ in 0..3 {
        let outcome = telemetry.report();
        let DeliveryStatus::NotSent(NotSent::TooFrequent { allowed_at }) = outcome.status() else {
            panic!("{outcome}")
        };
        assert!((begin + HOUR..=Instant::now() + HOUR).contains(allowed_at), "{allowed_at:?}");
        let line =
            "Telemetry report not sent: reports to remote receivers are limited to one per hour. Fix: retry in 60 min";
        assert_eq!(outcome.to_string(), line);
    }

    assert!(logged(&transcript.written()).is_empty());
    assert_eq!(telemetry.stop(TIMEOUT), Stopped::InTime);
    assert_eq!(*telemetry.report().status(), DeliveryStatus::NotSent(NotSent::Stopped));
}

#[test]
fn report_now_does_not_change_the_schedule() {
    let telemetry = start(host(&Transcript::to(loopback())));
    let due = telemetry.wait_for_preview().next_due();
    telemetry.report();

    assert_eq!(telemetry.wait_for_preview().next_due(), due);
}

#[test]
fn pending_and_new_requests_resolve_as_stopped_after_shutdown() {
    let (stuck, started, release) = blocking_provider();
    let telemetry = start(with_sinks(&Transcript::to(loopback())).provider(stuck));
    let mut requests = vec![(telemetry.report_now(), telemetry.preview())];
    started.wait();

    assert_eq!(telemetry.stop_async(TIMEOUT).wait(TIMEOUT), Ok(Stopped::InTime));

    requests.push((telemetry.report_now(), telemetry.preview()));

    for (report, preview) in requests {
        assert_eq!(*report.wait(TIMEOUT).unwrap().status(), DeliveryStatus::NotSent(NotSent::Stopped));
        assert_eq!(preview.wait(TIMEOUT).unwrap().unwrap_err(), PreviewError::Stopped);
    }

    release.open();
}

#[test]
fn telemetry_stops_when_the_last_handle_is_dropped() {
    let telemetry = host(&Transcript::to(loopback())).start();
    let clone = telemetry.clone();
    let stopped = telemetry.stopped();
    drop(telemetry);

    assert!(stopped.clone().wait(Duration::from_millis(30)).is_err());
    assert!(clone.status().is_running());

    drop(clone);
    assert_eq!(stopped.wait(TIMEOUT), Ok(()));
}

#[test]
fn two_instances_are_independent() {
    let transcripts = [Transcript::to(loopback()), Transcript::to(loopback())];
    let [sending, opted_out] = transcripts.each_ref().map(|transcript| start(host(transcript)));
    opted_out.opt_out();
    let reports = [sending.report_now(), opted_out.report_now()];

    assert_eq!(reports.map(|report| report.wait(TIMEOUT).unwrap().is_delivered()), [true, false]);

    drop(opted_out);
    assert!(sending.report().is_delivered());

    // Ignore `ConsentChanged`: the opt-out races with the notice, and is logged only if the notice wins.
    let [sending, opted_out] = transcripts.map(|transcript| steps_without(Step::ConsentChanged, &transcript.written()));
    assert_eq!(
        sending,
        [
            Step::Notice,
            Step::Report,
            Step::Opened,
            Step::Posted,
            Step::Outcome,
            Step::Report,
            Step::Opened,
            Step::Posted,
            Step::Outcome
        ]
    );
    assert_eq!(opted_out, [Step::Notice, Step::Report, Step::Outcome]);
}

#[test]
fn panic_in_the_host_leaves_its_telemetry_running() {
    let telemetry = start(host(&Transcript::to(loopback())));
    let held = telemetry.clone();
    let host = thread::Builder::new().spawn(move || {
        let _held = held;
        panic!("in the host");
    });

    assert_eq!(host.unwrap().join().unwrap_err().downcast_ref(), Some(&"in the host"));
    assert!(telemetry.report().is_delivered());
}

/// Starts telemetry that can't shut down. The returned gates unblock the engine's thread and a local sink.
fn blocked() -> (Telemetry, [Gate; 2]) {
    let release = Gate::default();
    let fault = Fault { release: Some(release.clone()), ..Fault::new(FaultKind::Block, DELIVERIES) };
    let telemetry = host(&Transcript::new()).setting(fault.clone()).sink::<Faulty<Local>>().start();
    fault.entered.wait();
    let end = stall_shutdown(&telemetry);
    (telemetry, [end, release])
}

#[test]
fn concurrent_stop_calls_have_independent_timeouts() {
    let (telemetry, gates) = blocked();
    let long_stop = telemetry.stop_async(TIMEOUT);

    assert_eq!(telemetry.stop(Duration::from_millis(20)), Stopped::Abandoned);

    for gate in gates {
        gate.open();
    }

    assert_eq!(long_stop.wait(TIMEOUT), Ok(Stopped::InTime));
}

#[test]
fn dropping_the_handle_does_not_block() {
    let (telemetry, gates) = blocked();
    let stopped = telemetry.stopped();
    drop(telemetry);

    assert!(stopped.clone().wait(Duration::ZERO).is_err(), "it has waited for the end");

    for gate in gates {
        gate.open();
    }

    assert_eq!(stopped.wait(TIMEOUT), Ok(()));
}

#[test]
fn stop_from_a_provider_does_not_deadlock() {
    let handle = Arc::new(OnceLock::<Telemetry>::new());
    let provider_handle = Arc::clone(&handle);
    let stops = provider_fn::<Alpha, _>(async move |_| {
        let _ = provider_handle.wait().stop(Duration::from_millis(50));
        Err(CollectError::NotSupplied)
    });
    let telemetry = start(with_sinks(&Transcript::new()).provider(stops));

    handle.set(telemetry.clone()).unwrap();
    let outcome = telemetry.report();
    assert_eq!(*outcome.status(), DeliveryStatus::NotSent(NotSent::Stopped));
}

#[test]
fn reply_can_be_awaited_by_any_executor() {
    let telemetry = host(&Transcript::to(loopback())).start();
    assert!(block_on(telemetry.report_now()).is_delivered());

    let stopped = telemetry.stopped();
    drop(telemetry);
    block_on(stopped);
}

/// A minimal executor that doesn't depend on Tokio.
fn block_on<T>(future: impl Future<Output = T>) -> T {
    struct Unpark(thread::Thread);
    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }

    let mut future = pin!(future);
    let begin = Instant::now();
    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    loop {
        match future.as_mut().poll(&mut Task::from_waker(&waker)) {
            Poll::Ready(value) => return value,
            Poll::Pending => thread::park_timeout(TIMEOUT),
        }
        assert!(begin.elapsed() < TIMEOUT, "it was never woken");
    }
}

#[test]
fn telemetry_works_with_any_runtime_and_a_small_stack() {
    let report = || {
        let transcript = Transcript::to(loopback());
        assert_eq!(
            steps(&one_report(host(&transcript), &transcript)),
            [Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Outcome]
        );
        assert_eq!(host(&transcript).preview().unwrap().report().text(), ALPHA);
    };
    thread::Builder::new().stack_size(64 * 1024).spawn(report).unwrap().join().unwrap();
    let without_drivers = tokio::runtime::Builder::new_current_thread().build().unwrap();
    without_drivers.block_on(async { report() });
    let multi_threaded = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    multi_threaded.block_on(async { tokio::spawn(async move { report() }).await }).unwrap();
}
