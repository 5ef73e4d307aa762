//! Third-party functions that aren't `async` can't yield, so they are exempt from `tokio`'s cooperative budget.

use std::collections::BTreeSet;
use std::marker::PhantomData;
use std::sync::{Arc, Mutex, mpsc};

use telemetry_core::event::Line;
use telemetry_core::{
    Channel, DeliverError, Delivery, Destination, Local, LocalSink, OpenError, Receipt, Remote, RemoteSink, Setting,
    Sink, SinkContext, Sinks,
};

use crate::common::{ALPHA, Alpha, alpha, bare, can_exceed_coop_budget, check_report, loopback, start};

#[test]
fn values_function_is_exempt_from_the_tokio_coop_budget() {
    let read = || Ok(Alpha { count: if can_exceed_coop_budget() { 7 } else { 0 } });

    check_report(bare().values(read), ALPHA, "");
}

#[test]
fn log_function_and_observer_are_exempt_from_the_tokio_coop_budget() {
    let (log_sender, from_log) = mpsc::channel();
    let (observer_sender, from_observer) = mpsc::channel();
    let host = bare()
        .provider(alpha())
        .log_to(move |_| log_sender.send(can_exceed_coop_budget()).map_err(std::io::Error::other))
        .observe(move |_| observer_sender.send(can_exceed_coop_budget()).unwrap());

    start(host).report();

    assert_eq!(from_log.try_recv(), Ok(true));
    assert_eq!(from_observer.try_recv(), Ok(true));
}

#[test]
fn local_sink_functions_are_exempt_from_the_tokio_coop_budget() {
    let calls = Calls::default();
    let host = bare().provider(alpha()).setting(calls.clone()).sink::<Probe<Local>>();

    host.check().unwrap();
    start(host).report();

    assert_eq!(calls.all(), [("check", true), ("drop", true), ("obstacle", true), ("open", true)]);
}

#[test]
fn remote_sink_functions_are_exempt_from_the_tokio_coop_budget() {
    let calls = Calls::default();
    let host = bare().provider(alpha()).log_to(|_| Ok(())).setting(calls.clone()).sink::<Probe<Remote>>();

    start(host).report();

    let expected = [("check", true), ("destination", true), ("drop", true), ("obstacle", true), ("open", true)];
    assert_eq!(calls.all(), expected);
}

/// The functions of a [`Probe`] that were called, and whether each could exceed the budget.
#[derive(Clone, Default)]
struct Calls(Arc<Mutex<BTreeSet<(&'static str, bool)>>>);

impl Calls {
    fn of(cx: &SinkContext) -> &Self {
        cx.setting().unwrap()
    }

    fn record(&self, function: &'static str) {
        self.0.lock().unwrap().insert((function, can_exceed_coop_budget()));
    }

    fn all(&self) -> Vec<(&'static str, bool)> {
        self.0.lock().unwrap().iter().copied().collect()
    }
}

impl Setting for Calls {
    type Reader = Sinks;
}

/// A sink that records each call to a function that isn't `async`.
struct Probe<C>(Calls, PhantomData<C>);

impl<C: Channel + 'static> Sink for Probe<C> {
    type Channel = C;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        Calls::of(cx).record("open");
        Ok(Some(Self(Calls::of(cx).clone(), PhantomData)))
    }
}

impl LocalSink for Probe<Local> {
    fn check(cx: &SinkContext) -> Result<(), OpenError> {
        Calls::of(cx).record("check");
        Ok(())
    }

    fn obstacle(cx: &SinkContext) -> Option<Line> {
        Calls::of(cx).record("obstacle");
        None
    }

    async fn deliver(&mut self, _delivery: Delivery<Local>) -> Result<Receipt, DeliverError> {
        Ok(Receipt::new("written"))
    }
}

impl RemoteSink for Probe<Remote> {
    fn destination(cx: &SinkContext) -> Option<Destination> {
        Calls::of(cx).record("destination");
        Some(loopback())
    }

    fn check(cx: &SinkContext) -> Result<(), OpenError> {
        Calls::of(cx).record("check");
        Ok(())
    }

    fn obstacle(cx: &SinkContext) -> Option<Line> {
        Calls::of(cx).record("obstacle");
        None
    }

    async fn deliver(&mut self, _delivery: Delivery<Remote>) -> Result<Receipt, DeliverError> {
        Ok(Receipt::new("accepted"))
    }
}

impl<C> Drop for Probe<C> {
    fn drop(&mut self) {
        self.0.record("drop");
    }
}
