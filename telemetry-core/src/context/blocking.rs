//! Runs calls that may block forever, such as accessing a hung file system.
//!
//! Each call runs on its own thread. Calls from the same call site run one at a time, so a call that never returns
//! leaks a single thread rather than one per report.

use std::any::TypeId;
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{Semaphore, oneshot};
use tokio::time::timeout;

use crate::panic_safe::{catch_panic, thread_named};

#[derive(Default)]
pub(super) struct BlockingCalls {
    /// Every closure has a unique type, so its `TypeId` identifies the call site.
    by_closure: Mutex<HashMap<TypeId, Arc<CallSite>>>,
}

struct CallSite {
    /// A single permit, which the running call holds until it returns.
    semaphore: Arc<Semaphore>,
    /// Whether the last call timed out.
    timed_out: AtomicBool,
}

impl BlockingCalls {
    /// Runs `call` with a timeout. Waits for an earlier call from the same site, unless that has already timed out.
    pub(super) async fn run<T: Send + 'static, F: FnOnce() -> T + Send + 'static>(
        &self,
        limit: Duration,
        call: F,
    ) -> Option<T> {
        let site = self.call_site(TypeId::of::<F>());
        let is_stuck = site.timed_out.load(Ordering::Relaxed) && site.semaphore.available_permits() == 0;
        if is_stuck {
            return None;
        }

        let result = timeout(limit, site.run(call)).await;
        site.timed_out.store(result.is_err(), Ordering::Relaxed);
        result.ok().flatten()
    }

    fn call_site(&self, closure: TypeId) -> Arc<CallSite> {
        let mut sites = self.by_closure.lock().unwrap_or_else(PoisonError::into_inner);
        let new_site =
            || Arc::new(CallSite { semaphore: Arc::new(Semaphore::new(1)), timed_out: AtomicBool::new(false) });
        Arc::clone(sites.entry(closure).or_insert_with(new_site))
    }
}

impl CallSite {
    /// Runs `call` on a new thread. Returns `None` if it panics or the thread can't be spawned.
    async fn run<T: Send + 'static>(&self, call: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        let permit = Arc::clone(&self.semaphore).acquire_owned().await.ok()?;

        let (sender, receiver) = oneshot::channel();
        let work = move || {
            let result = catch_panic(call);
            drop(permit);
            let _ = catch_panic(|| sender.send(result));
        };
        thread_named("telemetry blocking").spawn(work).ok()?;

        receiver.await.ok()?.ok()
    }
}
