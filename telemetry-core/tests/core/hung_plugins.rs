//! Sinks and providers that hang must not stall the engine. Several tests wait for the 10 s deadline.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use telemetry_core::event::{LogEvent, Outcome};
use telemetry_core::host::Stopped;
use telemetry_core::testing::{Transcript, without_waits};
use telemetry_core::{Builder, CollectError, Consent, Context, Local, Remote, Schedule, Supplied, Telemetry};
use telemetry_testkit::wait_until;

use crate::common::faulty::{Call, DELIVERIES, Fault, FaultKind, Faulty, block};
use crate::common::gate::{Gate, blocking_provider};
use crate::common::written::{Step, logged, outcomes, steps, warnings};
use crate::common::{
    ALPHA, Alpha, Beta, Gamma, HOUR, TIMEOUT, bare, check_report, host, loopback, provider_fn, reports, start,
    with_sinks,
};

const SENT: &str = "Telemetry report sent to http://localhost:8080: taken";

#[test]
fn remote_sink_that_blocks_is_abandoned_after_10_s() {
    let late = "no response within 10 s; the report may have arrived";
    let stuck = "still blocked in an earlier call";
    let rows = [
        (FaultKind::Block, DELIVERIES, &[late, stuck]),
        (FaultKind::Block, &[Call::Open], &["no response within 10 s", stuck]),
    ];
    let running = rows.map(|(kind, at, results)| {
        let host = host(&Transcript::to(loopback())).setting(Fault::new(kind, at)).sink::<Faulty<Remote>>();
        let telemetry = start(host);
        (telemetry.report_now(), telemetry, results)
    });

    for (mut report, telemetry, results) in running {
        for why in results {
            let outcome = format!("Telemetry report not delivered to http://127.0.0.9:80: {why}; {SENT}");
            assert_eq!(report.wait(TIMEOUT).unwrap().to_string(), outcome);
            report = telemetry.report_now();
        }
        assert_eq!(telemetry.wait_for_preview().report().text(), ALPHA);
    }
}

#[test]
fn receiver_that_stalls_once_gets_another_attempt() {
    let stalls = Fault::new(FaultKind::WaitOnce, DELIVERIES);
    let outcome = start(without_waits(host(&Transcript::new())).setting(stalls).sink::<Faulty<Remote>>()).report();
    assert_eq!(outcome.to_string(), "Telemetry report sent to http://127.0.0.9:80: taken (2 attempts)");
}

#[test]
fn remote_sink_is_skipped_if_its_startup_check_times_out() {
    let transcript = Transcript::to(loopback());
    let blocks = Fault::new(FaultKind::Block, &[Call::Destination]);
    let written = reports(host(&transcript).setting(blocks).sink::<Faulty<Remote>>(), &transcript, 2);

    let line = "Telemetry sink Faulty (core) can't be used: its startup check failed (timed out after 10 s)";
    assert_eq!(outcomes(&written), [SENT; 2]);
    assert_eq!(warnings(&written), [line]);
}

#[test]
fn blocked_local_sink_prevents_sending_but_a_notice_timeout_only_warns() {
    let transcripts = [Transcript::to(loopback()), Transcript::to(loopback())];
    let faults = [Fault::new(FaultKind::Block, DELIVERIES), Fault::new(FaultKind::Wait, &[Call::Notice])];
    let faulty = |(transcript, fault)| start(host(transcript).setting(fault).sink::<Faulty<Local>>());
    let running: Vec<_> = transcripts.iter().zip(faults).map(faulty).collect();

    let stuck = "Telemetry report not sent: the report must be logged first, but logging failed; Faulty (core): \
                 still blocked in an earlier call";
    assert_eq!([running[0].report().to_string(), running[1].report().to_string()], [stuck, SENT]);

    for transcript in transcripts {
        let line = "Telemetry reports can't be sent while the sink Faulty (core) is failing: no response within 10 s";
        assert_eq!(warnings(&transcript.written()), [line]);
    }
}

#[track_caller]
fn assert_stops_promptly(telemetry: &Telemetry) {
    // Twice the documented limit, to allow for a busy machine. Waiting for a stuck call would take 10 s.
    assert_eq!(telemetry.stop(Duration::from_secs(4)), Stopped::InTime);
}

/// Triggers a report, and stops telemetry once a plugin has opened the gate to signal that it is blocked.
#[track_caller]
fn stop_during(host: Builder, entered: &Gate) {
    let telemetry = start(host);
    drop(telemetry.report_now());
    entered.wait();
    assert_stops_promptly(&telemetry);
}

#[test]
fn stop_does_not_wait_for_a_postponed_report() {
    let asked = AtomicUsize::new(0);
    let entered = Gate::default();
    let asks_again = entered.clone();
    let consent = async move |_: &Context| {
        // Calls 0 and 1 are the consent checks for the notice and the report.
        if asked.fetch_add(1, Ordering::SeqCst) == 2 {
            asks_again.open();
            pending::<()>().await;
        }
        Consent::unknown_for_now("since it starts")
    };

    // Delay the scheduled report by 2 h: a postponed report isn't retried within an hour of the next one.
    let schedule = Schedule::new(2 * HOUR, HOUR).unwrap();
    stop_during(host(&Transcript::to(loopback())).schedule(schedule).consent(consent), &entered);
}

#[test]
fn stop_does_not_wait_for_a_provider() {
    let transcript = Transcript::to(loopback());
    let (provider, started, release) = blocking_provider();

    stop_during(with_sinks(&transcript).provider(provider), &started);

    assert_eq!(steps(&transcript.written()), [Step::Notice], "there was no report");

    release.open();
}

#[test]
fn stop_does_not_wait_for_a_sink() {
    let transcript = Transcript::to(loopback());

    for at in [&[Call::Notice][..], &[Call::Outcome]] {
        let fault = Fault::new(FaultKind::Block, at);
        stop_during(host(&transcript).setting(fault.clone()).sink::<Faulty<Local>>(), &fault.entered);
    }

    for at in [&[Call::Destination][..], &[Call::Report]] {
        let fault = Fault::new(FaultKind::Block, at);
        stop_during(host(&transcript).setting(fault.clone()).sink::<Faulty<Remote>>(), &fault.entered);
    }
}

/// Returns a builder whose first report is due immediately. Only scheduled reports query the server's uptime.
fn due_immediately() -> Builder {
    host(&Transcript::to(loopback())).schedule(Schedule::new(Duration::from_millis(1), HOUR).unwrap())
}

#[test]
fn stop_does_not_wait_for_the_server_uptime_callback() {
    let entered = Gate::default();
    let started = entered.clone();
    let telemetry = start(due_immediately().server_uptime(async move |_| {
        started.open();
        pending().await
    }));

    entered.wait();
    assert_stops_promptly(&telemetry);
}

#[test]
fn stop_does_not_wait_for_a_sink_to_log_a_delay() {
    let fault = Fault::new(FaultKind::Block, &[Call::Other]);
    let waits_for_server = due_immediately().server_uptime(async |_| Some(Duration::ZERO));
    let telemetry = start(waits_for_server.setting(fault.clone()).sink::<Faulty<Local>>());

    fault.entered.wait();
    assert_stops_promptly(&telemetry);
}

#[test]
fn stop_does_not_wait_for_an_observer() {
    let transcript = Transcript::to(loopback());
    let entered = Gate::default();
    let started = entered.clone();
    let observe = move |event: &LogEvent| {
        if matches!(event, LogEvent::Outcome(_)) {
            started.open();
            block();
        }
    };
    stop_during(host(&transcript).observe(observe), &entered);
}

/// Takes 10 s, because the 5 s and 10 s deadlines run concurrently.
#[test]
fn timed_out_provider_is_not_called_again_until_it_returns() {
    let transcript = Transcript::new();
    let release = Gate::default();
    let calls = Arc::new(AtomicU64::new(0));
    let released = release.clone();
    let provider_calls = Arc::clone(&calls);
    let blocks = provider_fn(async move |_| {
        let call = provider_calls.fetch_add(1, Ordering::SeqCst) + 1;
        released.wait();
        Ok(Beta { count: call.into(), flag: None.into() })
    });
    let was_asked = AtomicBool::new(false);
    let waits_once = async move |_: &Context| match was_asked.swap(true, Ordering::SeqCst) {
        false => pending().await,
        true => Err(CollectError::Unavailable("it is busy")),
    };
    let host = host(&transcript).provider(blocks).provider(Supplied::<Gamma>::default()).supply::<Gamma>(waits_once);
    let telemetry = start(host);

    let absent = |outcome: Outcome| outcome.to_string().split_once("omitted: ").unwrap().1.to_owned();
    assert_eq!(absent(telemetry.report()), "beta (timed out after 5 s), gamma (timed out after 10 s)");
    assert_eq!(telemetry.status().stuck_providers(), 1);
    assert_eq!(absent(telemetry.report()), "beta (still blocked in an earlier call), gamma (it is busy)");
    assert_eq!(logged(&transcript.written()), [ALPHA; 2]);
    assert_eq!(calls.load(Ordering::SeqCst), 1);

    release.open();
    // The first call's late result is discarded, so the next value must come from the second call.
    wait_until(|| {
        telemetry.report();
        logged(&transcript.written()).last().unwrap().contains("beta")
    });
    assert!(logged(&transcript.written()).last().unwrap().contains("\"beta\": {\n    \"count\": 2"));
}

#[test]
fn providers_run_in_parallel() {
    let barrier = Arc::new(tokio::sync::Barrier::new(2));
    let other = Arc::clone(&barrier);
    let first = provider_fn::<Alpha, _>(async move |_| {
        barrier.wait().await;
        Err(CollectError::Unavailable("it met the other"))
    });
    let second = provider_fn::<Beta, _>(async move |_| {
        other.wait().await;
        Err(CollectError::Unavailable("it met the other"))
    });

    check_report(bare().provider(first).provider(second), "{}", "alpha, beta (it met the other)");
}
