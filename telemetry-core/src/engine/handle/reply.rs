//! A reply from the telemetry thread, usable from both async and synchronous code.

use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use std::{fmt, mem};

/// A reply from running telemetry. Await it on any executor, or call [`wait`](Reply::wait). Dropping it doesn't cancel
/// the request.
#[must_use = "the request is made even if you ignore the reply; `drop` it if you don't need it"]
pub struct Reply<T> {
    shared: Arc<Shared<T>>,
    /// This clone's key in `Slot::wakers`.
    clone_number: u64,
}

/// The error returned when waiting for a reply times out. The request is not cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("telemetry didn't respond within {} ms", bound.as_millis())]
pub struct NoReplyError {
    bound: Duration,
}

struct Shared<T> {
    slot: Mutex<Slot<T>>,
    /// Wakes threads that block in `wait`. Tasks are woken by their wakers.
    completed: Condvar,
}

struct Slot<T> {
    value: Option<T>,
    wakers: HashMap<u64, Waker>,
    last_clone_number: u64,
}

impl<T: Clone> Reply<T> {
    /// Blocks the current thread until the reply arrives, for at most `bound`.
    ///
    /// # Errors
    ///
    /// Returns [`NoReplyError`] if the wait times out.
    pub fn wait(self, bound: Duration) -> Result<T, NoReplyError> {
        let waited = self.shared.completed.wait_timeout_while(self.slot(), bound, |slot| slot.value.is_none());
        let (slot, _) = waited.unwrap_or_else(PoisonError::into_inner);
        slot.value.clone().ok_or(NoReplyError { bound })
    }
}

impl<T> Reply<T> {
    pub(super) fn pending() -> Self {
        let slot = Slot { value: None, wakers: HashMap::new(), last_clone_number: 0 };
        Self { shared: Arc::new(Shared { slot: Mutex::new(slot), completed: Condvar::new() }), clone_number: 0 }
    }

    pub(super) fn ready(value: T) -> Self {
        let reply = Self::pending();
        reply.complete(value);
        reply
    }

    /// Sets the value for all clones. Later calls do nothing.
    pub(super) fn complete(&self, value: T) {
        let mut slot = self.slot();
        if slot.value.is_some() {
            return;
        }
        slot.value = Some(value);
        let wakers = mem::take(&mut slot.wakers);

        // Release the lock first, because a waker can run arbitrary host code, including this reply's `poll`.
        drop(slot);
        self.shared.completed.notify_all();
        for waker in wakers.into_values() {
            // A waker's panic must not stop telemetry. Its payload is leaked, because dropping it could panic again.
            let _ = catch_unwind(AssertUnwindSafe(|| waker.wake())).map_err(mem::forget);
        }
    }

    fn slot(&self) -> MutexGuard<'_, Slot<T>> {
        self.shared.slot.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T: Clone> Future for Reply<T> {
    type Output = T;

    fn poll(self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<T> {
        // Clone and drop wakers outside the lock, because both can run arbitrary host code.
        let waker = task.waker().clone();
        let mut slot = self.slot();
        if let Some(value) = &slot.value {
            return Poll::Ready(value.clone());
        }

        let replaced = slot.wakers.insert(self.clone_number, waker);
        drop(slot);
        drop(replaced);
        Poll::Pending
    }
}

impl<T> Clone for Reply<T> {
    fn clone(&self) -> Self {
        let mut slot = self.slot();
        slot.last_clone_number += 1;
        Self { shared: Arc::clone(&self.shared), clone_number: slot.last_clone_number }
    }
}

/// Unregisters this clone's waker, so that a long-lived reply doesn't accumulate stale wakers.
impl<T> Drop for Reply<T> {
    fn drop(&mut self) {
        let waker = self.slot().wakers.remove(&self.clone_number);
        // Drop the waker outside the lock, because its destructor can run arbitrary code.
        drop(waker);
    }
}

impl<T> fmt::Debug for Reply<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reply").field("is_given", &self.slot().value.is_some()).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::Wake;

    use super::*;

    struct Task;

    #[expect(clippy::manual_noop_waker, reason = "the tests count the references to this waker")]
    impl Wake for Task {
        fn wake(self: Arc<Self>) {}
    }

    /// A task that panics if it is woken, or if it is dropped while its reply is locked.
    struct FaultyTask(Arc<Shared<()>>);

    impl Wake for FaultyTask {
        fn wake(self: Arc<Self>) {
            panic!("the executor is gone");
        }
    }

    impl Drop for FaultyTask {
        fn drop(&mut self) {
            assert!(self.0.slot.try_lock().is_ok(), "the reply is locked");
        }
    }

    /// Polls a clone once, and drops it.
    fn poll(reply: &Reply<()>, task: &Arc<Task>) -> Poll<()> {
        let waker = Waker::from(Arc::clone(task));
        pin!(reply.clone()).poll(&mut Context::from_waker(&waker))
    }

    #[test]
    fn dropping_a_reply_releases_its_waker() {
        let reply = Reply::pending();
        let task = Arc::new(Task);

        for _ in 0..1000 {
            assert!(poll(&reply, &task).is_pending());
        }
        assert_eq!(Arc::strong_count(&task), 1);

        reply.complete(());
        assert!(poll(&reply, &task).is_ready());
    }

    /// Returns a pending reply that holds the only waker of a [`FaultyTask`].
    fn polled_by_faulty_task() -> Reply<()> {
        let mut reply = Reply::pending();
        let waker = Waker::from(Arc::new(FaultyTask(Arc::clone(&reply.shared))));
        assert!(Pin::new(&mut reply).poll(&mut Context::from_waker(&waker)).is_pending());
        reply
    }

    #[test]
    fn replaced_waker_is_dropped_outside_the_lock() {
        assert!(pin!(polled_by_faulty_task()).poll(&mut Context::from_waker(Waker::noop())).is_pending());
    }

    #[test]
    fn panic_in_a_waker_does_not_reach_telemetry() {
        let reply = polled_by_faulty_task();
        reply.complete(());
        assert_eq!(reply.wait(Duration::ZERO), Ok(()));
    }
}
