//! Calls third-party code on threads of its own, with deadlines, and contains its panics.
//!
//! A call can be late in two ways. One that *waits* at an `await` is cancelled at its deadline, and its thread goes on. One
//! that *blocks* its thread can't be cancelled, so the thread is left behind. [`InFlight`] then keeps the engine from
//! starting another one for the same code, so a provider that hangs forever costs one thread, not one a day.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use super::runtime::{SharedRuntime, TelemetryId};
use crate::context::SharedSource;
use crate::panic_safe::{PanicError, catch_panic, catch_panic_async, thread_named};
use crate::{AbsenceCause, Context};

/// The deadline of each call to a sink or to a function of the host. No call has longer.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a cancelled call has to return.
const CANCELLATION_TIMEOUT: Duration = Duration::from_millis(200);

/// How long a thread has to end. It drops third-party values there.
const END_TIMEOUT: Duration = Duration::from_secs(10);

/// Starts threads for third-party code.
pub(crate) struct WorkerThreads {
    runtime: SharedRuntime,
    id: TelemetryId,
    /// Nothing is ever sent. Each thread holds a clone, so the channel closes when the last one has ended.
    alive: mpsc::Sender<Infallible>,
    all_ended: mpsc::Receiver<Infallible>,
}

impl WorkerThreads {
    /// Threads whose timers and sockets `runtime` drives.
    pub(crate) fn new(runtime: &SharedRuntime, id: TelemetryId) -> Self {
        let (alive, all_ended) = mpsc::channel(1);
        Self { runtime: runtime.clone(), id, alive, all_ended }
    }

    /// Makes one call on its own thread, and waits until that thread has ended.
    ///
    /// Unlike an `async fn`, this starts the call at once. Dropping the future cancels it.
    pub(crate) fn call<T: Send + 'static, F: AsyncFnOnce() -> T + Send + 'static>(
        &self,
        name: &str,
        in_flight: &InFlight,
        deadline: Duration,
        call: F,
    ) -> impl Future<Output = Result<T, AbsenceCause>> + use<T, F> {
        let worker = self.start::<()>(name, in_flight);
        let pending = worker.begin(deadline, async move |()| call().await);

        // Without its sender, the thread ends after this call.
        let Worker { calls, ended } = worker;
        drop(calls);

        async move {
            let Some(answer) = pending?.answer().await else { return Err(AbsenceCause::Late { deadline }) };
            let _ = timeout(END_TIMEOUT, ended).await;
            answer
        }
    }

    /// Starts a thread for several calls that share an `S`. Dropping the worker ends it.
    ///
    /// If the last thread is still running, or no thread can be started, every call of the worker says so.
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
            let _ = catch_panic(|| runtime.wait_for(serve::<S>(incoming_calls)));

            // `ending` goes last: whoever waits for it may start the next thread at once.
            drop(in_flight);
            drop(alive);
            drop(ending);
        };

        match thread_named(format!("telemetry {name}")).spawn(work) {
            Ok(_) => Worker { calls: Ok(calls), ended },
            Err(_) => Worker { calls: Err(AbsenceCause::NoThread), ended },
        }
    }

    /// Waits briefly for the threads of cancelled calls.
    pub(crate) async fn ended(mut self) {
        drop(self.alive);
        let _ = timeout(CANCELLATION_TIMEOUT, self.all_ended.recv()).await;
    }
}

/// Whether the last thread of one provider or sink is still running. That thread holds a clone.
#[derive(Clone, Default)]
pub(crate) struct InFlight(Arc<()>);

impl InFlight {
    fn is_running(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}

/// A function of a provider or of the host, of which only one call runs at a time.
pub(crate) struct Source<T> {
    function: SharedSource<T>,
    in_flight: InFlight,
}

impl<T: Send + 'static> Source<T> {
    pub(crate) fn new(function: SharedSource<T>) -> Self {
        Self { function, in_flight: InFlight::default() }
    }

    /// Calls the function on its own thread. The call starts at once.
    pub(crate) fn call(
        &self,
        name: &str,
        deadline: Duration,
        cx: &Context,
        threads: &WorkerThreads,
    ) -> impl Future<Output = Result<T, AbsenceCause>> + use<T> {
        let function = Arc::clone(&self.function);
        let cx = cx.clone();
        threads.call(name, &self.in_flight, deadline, async move || function.supply(&cx).await)
    }

    pub(crate) fn is_running(&self) -> bool {
        self.in_flight.is_running()
    }
}

/// A thread for calls that share an `S`.
pub(crate) struct Worker<S> {
    /// The way to the thread, or why there is none.
    calls: Result<mpsc::UnboundedSender<BoxedCall<S>>, AbsenceCause>,
    /// It closes when the thread has ended.
    ended: oneshot::Receiver<Infallible>,
}

type BoxedCall<S> = Box<dyn for<'a> FnOnce(&'a mut S) -> Pin<Box<dyn Future<Output = ()> + 'a>> + Send>;

impl<S: 'static> Worker<S> {
    /// Makes a call and waits for it. After a call that blocks the thread, no other is made.
    pub(crate) async fn call<T: Send + 'static>(
        &mut self,
        deadline: Duration,
        call: impl AsyncFnOnce(&mut S) -> T + Send + 'static,
    ) -> Result<T, AbsenceCause> {
        let Some(answer) = self.begin(deadline, call)?.answer().await else {
            self.calls = Err(AbsenceCause::Late { deadline });
            return Err(AbsenceCause::Late { deadline });
        };
        answer
    }

    pub(crate) fn is_blocked(&self) -> bool {
        self.calls.is_err()
    }

    /// Ends the thread and waits for it, so that another can take its place. A blocked thread is left behind.
    pub(crate) async fn end(self) {
        if self.calls.is_ok() {
            drop(self.calls);
            let _ = timeout(END_TIMEOUT, self.ended).await;
        }
    }

    /// Starts a call. It is cancelled at the deadline, or when the returned value is dropped.
    fn begin<T: Send + 'static>(
        &self,
        deadline: Duration,
        call: impl AsyncFnOnce(&mut S) -> T + Send + 'static,
    ) -> Result<PendingCall<T>, AbsenceCause> {
        let calls = self.calls.as_ref().map_err(Clone::clone)?;

        let (reply, answer) = oneshot::channel();
        let call: BoxedCall<S> = Box::new(move |state| Box::pin(perform(call(state), deadline, reply)));
        // Only a panic ends the thread while its sender exists.
        calls.send(call).map_err(|_| AbsenceCause::Panicked)?;

        Ok(PendingCall { answer, deadline: Instant::now() + deadline })
    }
}

struct PendingCall<T> {
    answer: oneshot::Receiver<Result<T, AbsenceCause>>,
    deadline: Instant,
}

impl<T> PendingCall<T> {
    /// `None` if the call still blocks its thread.
    async fn answer(mut self) -> Option<Result<T, AbsenceCause>> {
        let answer = match timeout_at(self.deadline, &mut self.answer).await {
            Ok(answer) => answer,
            // A call that only waited now says that it was cancelled. One that stays silent blocks its thread.
            Err(_) => timeout(CANCELLATION_TIMEOUT, self.answer).await.ok()?,
        };
        Some(answer.unwrap_or(Err(AbsenceCause::Panicked)))
    }
}

/// On the worker's thread: makes the calls one after the other, until the worker is dropped.
async fn serve<S: Default>(mut calls: mpsc::UnboundedReceiver<BoxedCall<S>>) {
    let mut state = S::default();
    while let Some(call) = calls.recv().await {
        call(&mut state).await;
    }
}

/// On the worker's thread: runs a call until it returns, its deadline passes, or the caller stops waiting.
async fn perform<T>(
    call: impl Future<Output = T>,
    deadline: Duration,
    mut reply: oneshot::Sender<Result<T, AbsenceCause>>,
) {
    let result = tokio::select! {
        result = timeout(deadline, catch_panic_async(call)) => result,
        () = reply.closed() => return,
    };

    let _ = reply.send(match result {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(PanicError)) => Err(AbsenceCause::Panicked),
        Err(_) => Err(AbsenceCause::Late { deadline }),
    });
}
