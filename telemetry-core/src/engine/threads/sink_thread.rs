//! The thread on which a sink is opened, used and dropped.

use super::worker::{CALL_TIMEOUT, InFlight, Worker, WorkerThreads};
use crate::panic_safe::PanicSafe;
use crate::sink::erased::{DynSink, Opened};
use crate::{AbsenceCause, Channel, DeliverError, Delivery, Line, OpenError, Receipt};

/// A worker that holds one sink. The sink never leaves that thread, so it does not have to be `Send`.
pub(in crate::engine) type SinkThread<C> = Worker<SinkSlot<C>>;

/// `None` until the sink is opened.
type SinkSlot<C> = Option<PanicSafe<Box<dyn DynSink<C>>>>;

impl<C: Channel + 'static> SinkThread<C> {
    pub(in crate::engine) fn start(threads: &WorkerThreads, in_flight: &InFlight) -> Self {
        threads.start("sink", in_flight)
    }

    /// Opens the sink. Returns `Ok(false)` if the host hasn't configured it.
    pub(in crate::engine) async fn open(
        &mut self,
        open: impl FnOnce() -> Opened<C> + Send + 'static,
    ) -> Result<bool, Line> {
        let call = async move |slot: &mut SinkSlot<C>| -> Result<bool, OpenError> {
            *slot = open()?.map(PanicSafe::new);
            Ok(slot.is_some())
        };

        match self.call(CALL_TIMEOUT, call).await {
            Ok(Ok(is_configured)) => Ok(is_configured),
            Ok(Err(error)) => Err(error.line().clone()),
            Err(cause) => Err(describe_call_failure(&cause)),
        }
    }

    /// Calls the sink. The outer error means that the call didn't complete, for example after a timeout or panic.
    pub(in crate::engine) async fn deliver(
        &mut self,
        delivery: Delivery<C>,
    ) -> Result<Result<Receipt, DeliverError>, AbsenceCause> {
        let call = async move |slot: &mut SinkSlot<C>| match slot {
            Some(sink) => sink.deliver(delivery).await,
            None => Err(DeliverError::Refused("the sink is not open".into())),
        };
        self.call(CALL_TIMEOUT, call).await
    }
}

/// Describes a sink call that didn't complete, for the log.
pub(in crate::engine) fn describe_call_failure(cause: &AbsenceCause) -> Line {
    match cause {
        AbsenceCause::Late { deadline } => Line::new(format_args!("no response within {} s", deadline.as_secs())),
        cause => Line::new(cause),
    }
}
