//! Runs third-party code on dedicated threads, with deadlines and panic isolation.
//!
//! A call can miss its deadline in two ways. If it is *suspended* at an `await`, it is cancelled and its thread stays
//! usable. If it *blocks*, it can't be cancelled, so its thread is abandoned. [`InFlight`] then stops the engine from
//! spawning another for the same code, so a provider that hangs forever leaks one thread rather than one a day.
//!
//! Calls are boxed, and return their values separately through a [`ValueSlot`], so that the channel and timer code
//! isn't monomorphized for each type of call.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use super::runtime::{BoxFuture, SharedRuntime, TelemetryId};
use crate::context::SharedSource;
use crate::panic_safe::{PanicError, catch_panic, catch_panic_async, thread_named};
use crate::{AbsenceCause, Context};

/// The deadline for each call to a sink or a host callback. This is the longest deadline of any call.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// How long to wait for a cancelled call to return.
const CANCELLATION_TIMEOUT: Duration = Duration::from_millis(200);

/// How long to wait for a thread to exit, which includes running third-party destructors.
const END_TIMEOUT: Duration = Duration::from_secs(10);

/// Starts threads for third-party code.
pub(crate) struct WorkerThreads {
    runtime: SharedRuntime,
    id: TelemetryId,
    /// Nothing is ever sent. Each thread holds a clone, so the channel closes when the last one has ended.
    alive: mpsc::Sender<!>,
    all_ended: mpsc::Receiver<!>,
}

impl WorkerThreads {
    /// Creates a spawner whose threads use `runtime` for timers and sockets.
    pub(crate) fn new(runtime: &SharedRuntime, id: TelemetryId) -> Self {
        let (alive, all_ended) = mpsc::channel(1);
        Self { runtime: runtime.clone(), id, alive, all_ended }
    }

    /// Runs one call on a new thread, and waits for that thread to exit.
    ///
    /// Unlike an `async fn`, this starts the call immediately. Dropping the future cancels it.
    pub(crate) fn call<T: Send + 'static>(
        &self,
        name: &str,
        in_flight: &InFlight,
        deadline: Duration,
        call: impl AsyncFnOnce() -> T + Send + 'static,
    ) -> BoxFuture<'static, Result<T, AbsenceCause>> {
        let worker = self.start::<()>(name, in_flight);
        let (call, value) = boxed(async move |()| call().await);

        let status = worker.call_and_end(deadline, call);
        Box::pin(async move { status.await.and_then(|()| value.take()) })
    }

    /// Spawns a thread for several calls that share state of type `S`. It exits when the worker is dropped.
    ///
    /// If the previous thread is still running or spawning fails, every call to the worker returns that error.
    pub(crate) fn start<S: Default + 'static>(&self, name: &str, in_flight: &InFlight) -> Worker<S> {
        let (calls, incoming_calls) = mpsc::unbounded_channel();
        let (ending, ended) = oneshot::channel();
        if in_flight.is_running() {
            return Worker { calls: Err(AbsenceCause::Stuck), ended };
        }

        let runtime = self.runtime.clone();
        let id = self.id;
        let in_flight = in_flight.clone();
        let alive = self.alive.clone();
        let work = move || {
            id.enter();
            let _ = catch_panic(|| runtime.wait_for(Box::pin(serve::<S>(incoming_calls))));

            // Drop `ending` last, because the task waiting on it may immediately spawn the next thread.
            drop(in_flight);
            drop(alive);
            drop(ending);
        };

        match thread_named(format!("telemetry {name}")).spawn(work) {
            Ok(_) => Worker { calls: Ok(calls), ended },
            Err(_) => Worker { calls: Err(AbsenceCause::NoThread), ended },
        }
    }

    /// Waits briefly for the threads of cancelled calls to exit.
    pub(crate) async fn ended(mut self) {
        drop(self.alive);
        let _ = timeout(CANCELLATION_TIMEOUT, self.all_ended.recv()).await;
    }
}

/// Tracks whether a provider's or sink's previous thread is still running. That thread holds a clone.
#[derive(Clone, Default)]
pub(crate) struct InFlight(Arc<()>);

impl InFlight {
    fn is_running(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}

/// A provider or host callback, limited to one call at a time.
pub(crate) struct Source<T> {
    function: SharedSource<T>,
    in_flight: InFlight,
}

impl<T: Send + 'static> Source<T> {
    pub(crate) fn new(function: SharedSource<T>) -> Self {
        Self { function, in_flight: InFlight::default() }
    }

    /// Calls the function on its own thread. The call starts immediately.
    pub(crate) fn call(
        &self,
        name: &str,
        deadline: Duration,
        cx: &Context,
        threads: &WorkerThreads,
    ) -> BoxFuture<'static, Result<T, AbsenceCause>> {
        let function = Arc::clone(&self.function);
        let cx = cx.clone();
        threads.call(name, &self.in_flight, deadline, async move || function.supply(&cx).await)
    }

    pub(crate) fn is_running(&self) -> bool {
        self.in_flight.is_running()
    }
}

/// A handle to a thread whose calls share state of type `S`.
pub(crate) struct Worker<S> {
    /// The channel to the thread, or the reason why the thread is unavailable.
    calls: Result<mpsc::UnboundedSender<Request<S>>, AbsenceCause>,
    /// Closes when the thread exits.
    ended: oneshot::Receiver<!>,
}

impl<S: 'static> Worker<S> {
    /// Runs a call and waits for its result. If it blocks past its deadline, all later calls fail.
    pub(crate) async fn call<T: Send + 'static>(
        &mut self,
        deadline: Duration,
        call: impl AsyncFnOnce(&mut S) -> T + Send + 'static,
    ) -> Result<T, AbsenceCause> {
        let (call, value) = boxed(call);

        let Some(status) = self.begin(deadline, call)?.await else {
            self.calls = Err(AbsenceCause::Late { deadline });
            return Err(AbsenceCause::Late { deadline });
        };
        status.and_then(|()| value.take())
    }

    pub(crate) fn is_blocked(&self) -> bool {
        self.calls.is_err()
    }

    /// Stops the thread and waits for it to exit, so that another can replace it. A blocked thread is abandoned.
    pub(crate) async fn end(self) {
        if self.calls.is_ok() {
            drop(self.calls);
            let _ = timeout(END_TIMEOUT, self.ended).await;
        }
    }

    /// Starts a final call. The returned future waits for its result and for the thread to exit.
    fn call_and_end(self, deadline: Duration, call: BoxedCall<S>) -> BoxFuture<'static, CallStatus> {
        let pending = self.begin(deadline, call);

        // Closing the channel makes the thread exit after this call.
        let Self { calls, ended } = self;
        drop(calls);

        Box::pin(async move {
            let Some(status) = pending?.await else { return Err(AbsenceCause::Late { deadline }) };
            let _ = timeout(END_TIMEOUT, ended).await;
            status
        })
    }

    /// Starts a call. It is cancelled at the deadline, or when the returned value is dropped.
    fn begin(&self, deadline: Duration, call: BoxedCall<S>) -> Result<PendingCall, AbsenceCause> {
        let calls = self.calls.as_ref().map_err(Clone::clone)?;

        let (reply, status) = oneshot::channel();
        // While the channel is open, the thread can only have exited by panicking.
        calls.send(Request { call, deadline, reply }).map_err(|_| AbsenceCause::Panicked)?;

        Ok(Box::pin(wait_for_call(status, Instant::now() + deadline)))
    }
}

/// A call queued for the worker thread.
struct Request<S> {
    call: BoxedCall<S>,
    deadline: Duration,
    reply: oneshot::Sender<CallStatus>,
}

type BoxedCall<S> = Box<dyn FnOnce(&mut S) -> BoxFuture<'_, ()> + Send>;

/// Whether a call completed. Its return value is passed separately, in a [`ValueSlot`].
type CallStatus = Result<(), AbsenceCause>;

type PendingCall = BoxFuture<'static, Option<CallStatus>>;

/// A shared slot for a call's return value.
struct ValueSlot<T>(Arc<Mutex<Option<T>>>);

impl<T> ValueSlot<T> {
    fn put(self, value: T) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(value);
    }

    /// Takes the return value. An empty slot means that the call panicked.
    fn take(self) -> Result<T, AbsenceCause> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take().ok_or(AbsenceCause::Panicked)
    }
}

/// Erases a call's return type by redirecting its value into a slot.
fn boxed<S, T: Send + 'static>(call: impl AsyncFnOnce(&mut S) -> T + Send + 'static) -> (BoxedCall<S>, ValueSlot<T>) {
    let for_caller = ValueSlot(Arc::default());
    let for_worker = ValueSlot(Arc::clone(&for_caller.0));

    let call: BoxedCall<S> = Box::new(move |state| Box::pin(async move { for_worker.put(call(state).await) }));
    (call, for_caller)
}

/// Waits for a call to finish. Returns `None` if it is still blocking its thread after the deadline.
async fn wait_for_call(mut status: oneshot::Receiver<CallStatus>, deadline: Instant) -> Option<CallStatus> {
    let status = match timeout_at(deadline, &mut status).await {
        Ok(status) => status,
        // A suspended call confirms its cancellation promptly. No response means that the thread is blocked.
        Err(_) => timeout(CANCELLATION_TIMEOUT, status).await.ok()?,
    };
    Some(status.unwrap_or(Err(AbsenceCause::Panicked)))
}

/// The worker thread's main loop. Runs calls in order until the worker is dropped.
async fn serve<S: Default>(mut calls: mpsc::UnboundedReceiver<Request<S>>) {
    let mut state = S::default();
    while let Some(Request { call, deadline, reply }) = calls.recv().await {
        perform(call(&mut state), deadline, reply).await;
    }
}

/// Runs a call on the worker thread until it returns, times out or is cancelled by the caller.
async fn perform(call: BoxFuture<'_, ()>, deadline: Duration, mut reply: oneshot::Sender<CallStatus>) {
    let result = tokio::select! {
        result = timeout(deadline, catch_panic_async(call)) => result,
        () = reply.closed() => return,
    };

    let _ = reply.send(match result {
        Ok(Ok(())) => Ok(()),
        Ok(Err(PanicError)) => Err(AbsenceCause::Panicked),
        Err(_) => Err(AbsenceCause::Late { deadline }),
    });
}
