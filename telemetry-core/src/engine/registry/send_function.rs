//! Adapts a host callback into a remote sink.

use std::error::Error;
use std::iter::successors;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::thread;

use crate::panic_safe::{PanicSafe, thread_named};
use crate::{
    DeliverError, Delivery, Destination, Identifier, Line, OpenError, Receipt, Remote, RemoteSink, Setting, Sink,
    SinkContext, Sinks,
};

/// The arguments of `Builder::send_to`.
///
/// `Sink::open` has no `self`, so `send_to` passes the arguments to it as a setting.
#[derive(Clone)]
pub(crate) struct SendFunction {
    destination: Destination,
    send: Arc<PanicSafe<Box<SendReport>>>,
}

type SendReport = dyn Fn(&str, Identifier) -> Result<(), BoxError> + Send + Sync;

type BoxError = Box<dyn Error + Send + Sync>;

impl SendFunction {
    pub(crate) fn new(
        destination: Destination,
        send: impl Fn(&str, Identifier) -> Result<(), BoxError> + Send + Sync + 'static,
    ) -> Self {
        Self { destination, send: Arc::new(PanicSafe::new(Box::new(send))) }
    }
}

impl Setting for SendFunction {
    type Reader = Sinks;
}

impl Sink for SendFunction {
    type Channel = Remote;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        Ok(cx.setting().cloned())
    }
}

impl RemoteSink for SendFunction {
    fn destination(cx: &SinkContext) -> Option<Destination> {
        cx.setting().map(|function: &Self| function.destination.clone())
    }

    async fn deliver(&mut self, delivery: Delivery<Remote>) -> Result<Receipt, DeliverError> {
        let send = || (self.send)(delivery.body(), delivery.idempotency_key());

        // A sink's thread runs inside telemetry's runtime, and connections opened there would die with that runtime, so
        // run the callback on a plain thread. Blocking until it returns ensures that calls never overlap.
        let result = thread::scope(|scope| {
            let sender = thread_named("telemetry send").spawn_scoped(scope, send)?;
            sender.join().unwrap_or_else(|panic| resume_unwind(panic))
        });

        match result {
            Ok(()) => Ok(Receipt::new("accepted")),
            Err(error) => Err(deliver_error(&*error)),
        }
    }
}

/// Passes a `DeliverError` through unchanged, and treats any other error as retryable.
fn deliver_error(error: &(dyn Error + 'static)) -> DeliverError {
    match error.downcast_ref::<DeliverError>() {
        Some(error) => error.clone(),
        None => DeliverError::Unreachable(with_root_cause(error)),
    }
}

/// Appends the root cause, because some clients only say "error sending request" and bury "connection refused".
fn with_root_cause(error: &dyn Error) -> Line {
    let message = error.to_string();
    let root_cause = successors(error.source(), |&cause| cause.source()).last().map(ToString::to_string);

    match root_cause {
        Some(cause) if !message.contains(&cause) => Line::new(format_args!("{message} ({cause})")),
        _ => Line::new(message),
    }
}
