//! Telemetry's private `tokio` runtime, and a thread-local marker that identifies its worker threads.

use std::cell::Cell;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};

use tokio::runtime::{self, Handle, Runtime};
use tokio::task::LocalSet;

use crate::panic_safe::STACK_SIZE;

/// A type-erased future.
///
/// The compiler copies the code of an `async fn`, and of all that it awaits, into each codegen unit that polls or drops it.
/// Behind a box there is one copy, so the engine boxes the futures that are large or are awaited in many places.
pub(crate) type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// A runtime that lives as long as any thread uses it. A blocked thread may resume later and use a timer, which would
/// panic if the runtime had shut down.
#[derive(Clone)]
pub(crate) struct SharedRuntime(Arc<OwnedRuntime>);

struct OwnedRuntime {
    handle: Handle,
    /// Always `Some` until `drop`.
    runtime: Option<Runtime>,
}

impl SharedRuntime {
    pub(crate) fn new() -> io::Result<Self> {
        // The stack size is for threads that `tokio` starts itself, such as for a sink's name resolution.
        let runtime = runtime::Builder::new_current_thread().enable_all().thread_stack_size(STACK_SIZE).build()?;
        Ok(Self(Arc::new(OwnedRuntime { handle: runtime.handle().clone(), runtime: Some(runtime) })))
    }

    /// Runs `work` on the telemetry thread, which also drives the timers and sockets of all worker threads.
    pub(crate) fn block_on<T>(&self, work: BoxFuture<'_, T>) -> T {
        match &self.0.runtime {
            Some(runtime) => runtime.block_on(work),
            None => self.0.handle.block_on(work),
        }
    }

    /// Runs `work` on a worker thread. The telemetry thread drives timers and sockets, so blocking doesn't stall them.
    ///
    /// As in `spawn_blocking`, the work can use `Handle::current`, and may block. Under `Handle::block_on`, `tokio` would panic
    /// if it called `blocking_read` or another `block_on`. `block_in_place` would cure that only by linking the multi-threaded
    /// scheduler into every host.
    pub(crate) fn wait_for(&self, work: BoxFuture<'static, ()>) {
        let _context = self.0.handle.enter();

        // Spawn a task, because only tasks have a cooperative budget that forces them to yield. Without it, a loop that
        // reads from a closed socket would spin forever instead of being cancelled.
        let tasks = LocalSet::new();
        let _ = poll_to_completion(tasks.run_until(tasks.spawn_local(work)));
    }
}

/// A minimal `block_on` that `tokio` doesn't know about.
fn poll_to_completion<T>(future: impl Future<Output = T>) -> T {
    let wakeup = Arc::new(Wakeup { thread: thread::current(), is_due: AtomicBool::new(false) });
    let waker = Waker::from(Arc::clone(&wakeup));
    let mut future = pin!(future);

    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return output;
        }
        while !wakeup.is_due.swap(false, Ordering::Acquire) {
            thread::park();
        }
    }
}

/// Wakes the thread in [`poll_to_completion`].
struct Wakeup {
    thread: Thread,
    /// Needed because the polled code may also park the thread and consume the `unpark` token.
    is_due: AtomicBool,
}

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        self.is_due.store(true, Ordering::Release);
        self.thread.unpark();
    }
}

/// Shuts down in the background, because dropping a runtime inside the host's runtime panics.
impl Drop for OwnedRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// Identifies a telemetry instance, to detect when its own provider or sink requests a preview, which would deadlock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TelemetryId(u64);

thread_local! {
    /// The telemetry instance that owns this worker thread, if any.
    static RUNNING_FOR: Cell<Option<TelemetryId>> = const { Cell::new(None) };
}

impl TelemetryId {
    pub(crate) fn new() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Self(NEXT.fetch_add(1, Ordering::Relaxed))
    }

    /// Marks the current thread as one of this instance's workers.
    pub(crate) fn enter(self) {
        RUNNING_FOR.set(Some(self));
    }

    /// Returns `true` if the current thread is one of this instance's workers.
    pub(crate) fn is_entered(self) -> bool {
        RUNNING_FOR.try_with(Cell::get).ok().flatten() == Some(self)
    }
}
