//! A host's callbacks may own a `tokio` runtime, which panics if it is dropped inside another one.

use std::future::pending;
use std::sync::{Arc, mpsc};

use telemetry_core::{Builder, Consent, Providers, Setting};
use tokio::runtime::{self, Runtime};

use crate::common::{Alpha, TIMEOUT, alpha, bare, loopback, provider_fn, start};

#[test]
fn stop_drops_a_runtime_cleanly() {
    check(|client| assert!(start(host_with(client)).report().is_delivered()));
}

#[tokio::test]
async fn preview_and_single_report_drop_a_runtime_cleanly() {
    check(|client| assert!(host_with(client).preview().is_ok()));
    check(|client| assert!(host_with(client).report_once(pending()).is_delivered()));
}

#[tokio::test]
async fn disabled_start_drops_a_runtime_cleanly() {
    check(|client| drop(host_with(client).disable().start()));
}

#[tokio::test]
async fn disabled_single_report_drops_a_runtime_cleanly() {
    check(|client| assert!(!host_with(client).disable().report_once(pending()).is_delivered()));
}

#[test]
fn conflicting_provider_drops_a_runtime_cleanly() {
    check(|client| {
        let provider = provider_fn(async move |_| client.call(Ok(Alpha { count: 7 })));
        let preview = bare().provider(alpha()).provider(provider).preview().unwrap();
        assert_eq!(preview.report().text(), "{}");
    });
}

#[test]
fn shared_value_drops_a_runtime_cleanly() {
    let (dropped, drops) = mpsc::channel();
    let provider = provider_fn(async move |cx| {
        let client = cx.once(async || Client::new(dropped.clone())).await;
        client.call(Ok(Alpha { count: 7 }))
    });

    bare().provider(provider).preview().unwrap();

    assert_eq!(drops.recv_timeout(TIMEOUT), Ok(()));
}

#[test]
fn shared_value_can_wait_for_the_engines_runtime_when_it_is_dropped() {
    struct Connection(mpsc::Sender<()>);

    impl Drop for Connection {
        fn drop(&mut self) {
            let runtime = runtime::Handle::current();
            let _ = runtime.block_on(runtime.spawn(async {}));
            let _ = self.0.send(());
        }
    }

    let (closed, closes) = mpsc::channel();
    let provider = provider_fn(async move |cx| {
        cx.once(async || Connection(closed.clone())).await;
        Ok(Alpha { count: 7 })
    });

    std::thread::Builder::new().spawn(|| drop(bare().provider(provider).preview())).unwrap();

    assert_eq!(closes.recv_timeout(TIMEOUT), Ok(()));
}

/// Asserts that `run` drops its client without a panic. Catching one isn't enough, because it can abort the host.
#[track_caller]
fn check(run: impl FnOnce(Client)) {
    let (dropped, drops) = mpsc::channel();
    run(Client::new(dropped));
    assert_eq!(drops.recv_timeout(TIMEOUT), Ok(()));
}

/// Returns a host that shares the client between a setting and every kind of callback.
fn host_with(client: Client) -> Builder {
    let [log, send, values, observer, consent, uptime] = [(); 6].map(|()| client.clone());
    bare()
        .setting(client)
        .log_to(move |_| log.call(Ok(())))
        .send_to(loopback(), move |_, _| send.call(Ok(())))
        .values(move || values.call(Ok(Alpha { count: 7 })))
        .observe(move |_| observer.call(()))
        .consent(async move |_| consent.call(Consent::Granted))
        .server_uptime(async move |_| uptime.call(None))
}

/// A blocking client, whose clones share a runtime.
#[derive(Clone)]
struct Client(Arc<WatchedRuntime>);

impl Client {
    fn new(dropped: mpsc::Sender<()>) -> Self {
        let runtime = runtime::Builder::new_current_thread().build().unwrap();
        Self(Arc::new(WatchedRuntime { runtime: Some(runtime), dropped }))
    }

    fn call<T>(&self, response: T) -> T {
        self.0.runtime.as_ref().unwrap().block_on(async { response })
    }
}

impl Setting for Client {
    type Reader = Providers;
}

struct WatchedRuntime {
    runtime: Option<Runtime>,
    /// Gets a message only if dropping the runtime doesn't panic.
    dropped: mpsc::Sender<()>,
}

impl Drop for WatchedRuntime {
    fn drop(&mut self) {
        drop(self.runtime.take());
        self.dropped.send(()).unwrap();
    }
}
