//! `Context::blocking`: calls that may never return.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use telemetry_core::testing::collect;
use telemetry_core::{CollectError, Context};
use telemetry_testkit::wait_until;

use crate::common::gate::Gate;
use crate::common::{Alpha, Beta, TIMEOUT, bare, provider_fn, start};

const SHORT: Duration = Duration::from_millis(50);
const TIMED_OUT: CollectError = CollectError::Unavailable("it does not answer");

#[test]
fn blocking_call_can_run_again_after_a_panic() {
    let calls = async |cx: &Context| {
        let panics_once = || {
            static CALLS: AtomicU64 = AtomicU64::new(0);
            assert!(CALLS.fetch_add(1, Ordering::SeqCst) > 0, "words");
        };
        for expected in [Err(TIMED_OUT), Ok(())] {
            assert_eq!(cx.blocking(TIMEOUT, panics_once, TIMED_OUT).await, expected);
        }
        Ok(Alpha { count: 7 })
    };
    assert!(collect(&provider_fn(calls)).is_ok());
}

#[test]
fn concurrent_blocking_calls_each_get_their_own_result() {
    let calls = async |cx: &Context| {
        let gate = Gate::default();
        let call = |number| {
            let released = gate.clone();
            let call = move || {
                released.wait();
                number
            };
            cx.blocking(TIMEOUT, call, TIMED_OUT)
        };
        let (first, second, ()) = tokio::join!(call(1), call(2), async { gate.open() });
        assert_eq!(first, Ok(1));
        assert_eq!(second, Ok(2));
        Ok(Alpha { count: 7 })
    };
    assert!(collect(&provider_fn(calls)).is_ok());
}

#[test]
fn stuck_blocking_call_omits_only_its_field_until_it_returns() {
    let started = Gate::default();
    let release = Gate::default();
    let calls = Arc::new(AtomicU64::new(0));
    let entered = started.clone();
    let released = release.clone();
    let call_count = Arc::clone(&calls);
    let beta = provider_fn(async move |cx| {
        let entered = entered.clone();
        let released = released.clone();
        let call_count = Arc::clone(&call_count);
        let call = move || {
            call_count.fetch_add(1, Ordering::SeqCst);
            entered.open();
            released.wait();
            7
        };
        Ok(Beta { count: cx.blocking(SHORT, call, TIMED_OUT).await.into(), flag: true.into() })
    });
    let telemetry = start(bare().provider(beta));

    for _ in 0..2 {
        let report = telemetry.wait_for_preview().into_report();
        assert_eq!(report.absences().to_string(), "beta.count (it does not answer)");
    }

    started.wait();
    assert_eq!(calls.load(Ordering::SeqCst), 1);

    release.open();
    wait_until(|| telemetry.wait_for_preview().report().text().contains("count"));
}
