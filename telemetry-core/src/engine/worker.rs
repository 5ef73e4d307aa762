//! Calls third-party code on its own threads, with deadlines, and contains its panics.

use std::cell::Cell;
use std::convert::Infallible;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::runtime::{self, Handle, Runtime};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use crate::context::SharedSource;
use crate::panic_safe::{self, STACK_SIZE, catch_panic, catch_panic_async};
use crate::{AbsenceCause, Context};

/// How long a provider, source or observer of the host has, and each call to a sink. Also the limit of a whole collection.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a cancelled call has to return.
const CANCELLATION_TIMEOUT: Duration = Duration::from_millis(200);

/// How long a thread has to end. It drops third-party values there.
const END_TIMEOUT: Duration = Duration::from_secs(10);

/// Starts threads for third-party code. Each thread holds a clone of the runtime and of the sender until it ends.
pub(crate) struct WorkerThreads {
    runtime: SharedRuntime,
    working: mpsc::Sender<Infallible>,
    ended: mpsc::Receiver<Infallible>,
    id: TelemetryId,
}

/// Whether the last thread of one provider or sink is still running. That thread holds a clone.
#[derive(Clone, Default)]
pub(crate) struct InFlight(Arc<()>);

impl InFlight {
    pub(crate) fn is_running(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}

impl WorkerThreads {
    /// Threads whose timers and sockets `runtime` drives.
    pub(crate) fn new(runtime: &SharedRuntime, id: TelemetryId) -> Self {
        let (working, ended) = mpsc::channel(1);
        Self { runtime: runtime.clone(), working, ended, id }
    }

    /// Starts a thread for calls that share an `S`, except if the last one is still running. Dropping the worker ends it.
    pub(crate) fn start<S: Default + 'static>(&self, name: &str, in_flight: &InFlight) -> Worker<S> {
        let (calls, receiver) = mpsc::unbounded_channel();
        let (ending, ended) = oneshot::channel();
        if in_flight.is_running() {
            return Worker { calls: Err(AbsenceCause::Stuck), ended };
        }
        let (runtime, id, held) = (self.runtime.clone(), self.id, (in_flight.clone(), self.working.clone()));
        let work = move || {
            id.enter();
            let _ = catch_panic(|| runtime.wait_for(serve::<S>(receiver)));
            drop(held);
            drop(ending);
        };
        let thread = panic_safe::named(format!("telemetry {name}")).spawn(work);
        Worker { calls: thread.map(|_| calls).map_err(|_| AbsenceCause::NoThread), ended }
    }

    /// Makes one call on its own thread, and waits until that has ended. The call starts at once. Dropping the future cancels it.
    pub(crate) fn call<T: Send + 'static, F: AsyncFnOnce() -> T + Send + 'static>(
        &self,
        name: &str,
        in_flight: &InFlight,
        deadline: Duration,
        call: F,
    ) -> impl Future<Output = Result<T, AbsenceCause>> + use<T, F> {
        let Worker { calls, ended } = self.start::<()>(name, in_flight);
        let begun = begin(&calls, deadline, async move |()| call().await);
        // The thread ends after this call.
        drop(calls);
        async move {
            let answer = begun?.answer().await;
            if answer.is_some() {
                let _ = timeout(END_TIMEOUT, ended).await;
            }
            answer.unwrap_or(Err(AbsenceCause::Late { deadline }))
        }
    }

    /// Waits briefly for cancelled threads.
    pub(crate) async fn ended(mut self) {
        drop(self.working);
        let _ = timeout(CANCELLATION_TIMEOUT, self.ended.recv()).await;
    }
}

/// Makes the calls one after the other until the channel closes.
async fn serve<S: Default>(mut calls: mpsc::UnboundedReceiver<BoxedCall<S>>) {
    let mut state = S::default();
    while let Some(call) = calls.recv().await {
        call(&mut state).await;
    }
}

type BoxedCall<S> = Box<dyn for<'a> FnOnce(&'a mut S) -> Pin<Box<dyn Future<Output = ()> + 'a>> + Send>;

/// A thread for calls that share an `S`.
pub(crate) struct Worker<S> {
    calls: Result<mpsc::UnboundedSender<BoxedCall<S>>, AbsenceCause>,
    ended: oneshot::Receiver<Infallible>,
}

struct Begun<T> {
    answer: oneshot::Receiver<Result<T, AbsenceCause>>,
    deadline: Instant,
}

impl<S: 'static> Worker<S> {
    /// Makes a call and waits for it. After a call that blocks the thread, no other is made.
    pub(crate) async fn call<T: Send + 'static>(
        &mut self,
        deadline: Duration,
        call: impl AsyncFnOnce(&mut S) -> T + Send + 'static,
    ) -> Result<T, AbsenceCause> {
        let answer = begin(&self.calls, deadline, call)?.answer().await;
        answer.unwrap_or_else(|| {
            self.calls = Err(AbsenceCause::Late { deadline });
            Err(AbsenceCause::Late { deadline })
        })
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
}

/// Starts a call. It is cancelled at the deadline, or when you drop the returned value.
fn begin<S: 'static, T: Send + 'static>(
    calls: &Result<mpsc::UnboundedSender<BoxedCall<S>>, AbsenceCause>,
    deadline: Duration,
    call: impl AsyncFnOnce(&mut S) -> T + Send + 'static,
) -> Result<Begun<T>, AbsenceCause> {
    let (reply, answer) = oneshot::channel();
    let call: BoxedCall<S> = Box::new(move |state| Box::pin(perform(reply, deadline, call(state))));
    calls.as_ref().map_err(Clone::clone)?.send(call).map_err(|_| AbsenceCause::Panicked)?;
    Ok(Begun { answer, deadline: Instant::now() + deadline })
}

impl<T> Begun<T> {
    /// `None` if the call still blocks its thread.
    async fn answer(mut self) -> Option<Result<T, AbsenceCause>> {
        let answer = match timeout_at(self.deadline, &mut self.answer).await {
            Ok(answer) => answer,
            // A cancelled call can say so, also if the machine just paused. Only a blocked one counts as stuck.
            Err(_) => timeout(CANCELLATION_TIMEOUT, self.answer).await.ok()?,
        };
        Some(answer.unwrap_or(Err(AbsenceCause::Panicked)))
    }
}

/// Runs the call until it returns, its deadline passes, or the caller drops it.
async fn perform<T>(
    mut reply: oneshot::Sender<Result<T, AbsenceCause>>,
    deadline: Duration,
    call: impl Future<Output = T>,
) {
    let answer = tokio::select! {
        done = timeout(deadline, catch_panic_async(call)) => match done {
            Ok(done) => done.map_err(|_| AbsenceCause::Panicked),
            Err(_) => Err(AbsenceCause::Late { deadline }),
        },
        () = reply.closed() => return,
    };
    let _ = reply.send(answer);
}

/// A function of a provider or of the host, and whether a call of it is still running.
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
        let (function, cx) = (Arc::clone(&self.function), cx.clone());
        threads.call(name, &self.in_flight, deadline, async move || function.supply(&cx).await)
    }

    pub(crate) fn is_running(&self) -> bool {
        self.in_flight.is_running()
    }
}

/// Identifies one running telemetry in this process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TelemetryId(u64);

thread_local! {
    /// The telemetry that runs third-party code on this thread.
    static RUNNING_FOR: Cell<Option<TelemetryId>> = const { Cell::new(None) };
}

impl TelemetryId {
    pub(crate) fn new() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Self(NEXT.fetch_add(1, Ordering::Relaxed))
    }

    /// Marks this thread as running third-party code of this telemetry.
    fn enter(self) {
        RUNNING_FOR.set(Some(self));
    }

    /// Whether this thread runs third-party code of this telemetry.
    pub(crate) fn is_entered(self) -> bool {
        RUNNING_FOR.try_with(Cell::get).ok().flatten() == Some(self)
    }
}

/// Lives as long as any thread uses it: a blocked thread may return to its timers, which panic after a shutdown.
#[derive(Clone)]
pub(crate) struct SharedRuntime(Arc<OwnedRuntime>);

/// Shuts down in the background, because dropping a tokio runtime inside the host's runtime panics.
struct OwnedRuntime {
    handle: Handle,
    runtime: Option<Runtime>,
}

impl SharedRuntime {
    pub(crate) fn new() -> io::Result<Self> {
        // A sink's name resolution may start threads.
        let runtime = runtime::Builder::new_current_thread().enable_all().thread_stack_size(STACK_SIZE).build()?;
        Ok(Self(Arc::new(OwnedRuntime { handle: runtime.handle().clone(), runtime: Some(runtime) })))
    }

    /// Runs this thread's work and drives timers and sockets for the other threads.
    pub(crate) fn block_on<T>(&self, work: impl Future<Output = T>) -> T {
        match &self.0.runtime {
            Some(runtime) => runtime.block_on(work),
            None => self.0.handle.block_on(work),
        }
    }

    /// Waits for a future whose timers and sockets telemetry's thread drives.
    pub(crate) fn wait_for<T>(&self, call: impl Future<Output = T>) -> T {
        self.0.handle.block_on(call)
    }
}

impl Drop for OwnedRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
