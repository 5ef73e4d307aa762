//! A plugin can call `spawn_local`, both in the engine and under `testing`. The task ends with the plugin's work.

use std::future::pending;
use std::sync::{Arc, OnceLock};

use telemetry_core::testing::{self, Transcript};
use telemetry_core::{DeliverError, Delivery, Local, LocalSink, OpenError, Provider, Receipt, Sink, SinkContext};
use tokio::task::spawn_local;

use crate::common::{ALPHA, Alpha, bare, provider_fn, start, with_sinks};

#[test]
fn local_task_ends_with_its_collection() {
    let connection = Arc::new(());
    let telemetry = start(with_sinks(&Transcript::new()).provider(spawning_provider(&connection)));

    assert_eq!(telemetry.wait_for_preview().report().text(), ALPHA);

    assert_eq!(Arc::strong_count(&connection), 1, "the task is still running");
}

#[test]
fn provider_under_test_can_spawn_a_local_task() {
    let connection = Arc::new(());

    assert_eq!(testing::collect(&spawning_provider(&connection)), Ok(Alpha { count: 7 }));

    assert_eq!(Arc::strong_count(&connection), 1, "the task is still running");
}

#[test]
fn sink_under_test_can_spawn_a_local_task() {
    assert_eq!(testing::deliver::<SpawningSink>(bare()), Ok(Receipt::new("written")));
}

/// Some clients spawn a task to close their connection when they are dropped, which panics outside a runtime.
#[test]
fn local_task_under_test_is_dropped_inside_the_runtime() {
    struct Client(Arc<OnceLock<bool>>);

    impl Drop for Client {
        fn drop(&mut self) {
            self.0.set(tokio::runtime::Handle::try_current().is_ok()).unwrap();
        }
    }

    let had_runtime = Arc::default();
    let for_client = Arc::clone(&had_runtime);
    let provider = provider_fn(async move |_| {
        spawn_local(hold_forever(Client(Arc::clone(&for_client))));
        Ok(Alpha { count: 7 })
    });

    testing::collect(&provider).unwrap();

    assert_eq!(had_runtime.get(), Some(&true));
}

/// Returns a provider that gets its value from one local task, and leaves another running that holds `connection`.
fn spawning_provider(connection: &Arc<()>) -> impl Provider<Section = Alpha> + use<> {
    let connection = Arc::downgrade(connection);
    provider_fn(async move |_| {
        spawn_local(hold_forever(connection.upgrade()));
        Ok(Alpha { count: spawn_local(async { 7 }).await.unwrap() })
    })
}

async fn hold_forever<T>(_value: T) {
    pending::<()>().await;
}

struct SpawningSink;

impl Sink for SpawningSink {
    type Channel = Local;

    fn open(_: &SinkContext) -> Result<Option<Self>, OpenError> {
        Ok(Some(Self))
    }
}

impl LocalSink for SpawningSink {
    async fn deliver(&mut self, _: Delivery<Local>) -> Result<Receipt, DeliverError> {
        Ok(spawn_local(async { Receipt::new("written") }).await.unwrap())
    }
}
