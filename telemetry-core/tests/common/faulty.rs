//! A test sink with fault injection.

use std::future::pending;
use std::marker::PhantomData;
use std::panic::panic_any;
use std::thread;

use telemetry_core::event::LogEvent;
use telemetry_core::{
    Channel, DeliverError, Delivery, Destination, Local, LocalSink, OpenError, Receipt, Remote, RemoteSink, Setting,
    Sink, SinkContext, Sinks,
};

use super::gate::Gate;
use super::panic_on_drop::PanicOnDrop;

/// The sink call into which a fault is injected.
#[derive(Clone, Copy, PartialEq)]
pub enum Call {
    Destination,
    Open,
    Notice,
    /// The delivery of a report, to a local or a remote sink.
    Report,
    Outcome,
    Drop,
    Other,
}

pub const DELIVERIES: &[Call] = &[Call::Notice, Call::Report, Call::Outcome];

/// What a faulty sink does instead of working.
#[derive(Clone, Copy, PartialEq)]
pub enum FaultKind {
    /// Declines deliberately: `open` returns `None`, and `deliver` returns `Refused`.
    Refuse,
    Fail,
    Panic,
    /// Panics with a value that panics when it is dropped.
    PanicTwice,
    /// Waits forever.
    Wait,
    /// Waits forever on the first call; later calls succeed.
    WaitOnce,
    /// Waits forever, and panics when it is cancelled.
    WaitAndPanic,
    /// Blocks its thread.
    Block,
}

/// The setting that selects how a [`Faulty`] sink misbehaves, and in which calls.
#[derive(Clone)]
pub struct Fault {
    pub kind: FaultKind,
    pub at: &'static [Call],
    /// Opens when the fault is triggered.
    pub entered: Gate,
    /// Unblocks the sink when opened. With `None`, a blocked sink never returns.
    pub release: Option<Gate>,
}

impl Setting for Fault {
    type Reader = Sinks;
}

impl Fault {
    pub fn new(kind: FaultKind, at: &'static [Call]) -> Self {
        Self { kind, at, entered: Gate::default(), release: None }
    }

    /// Triggers and returns the fault if it applies to `call`.
    fn at(&self, call: Call) -> Option<FaultKind> {
        if !self.at.contains(&call) {
            return None;
        }

        let kind = self.kind;
        self.entered.open();
        assert!(kind != FaultKind::Panic, "at work");
        if kind == FaultKind::Block {
            self.release.as_ref().map_or_else(|| block(), Gate::wait);
        }
        Some(kind)
    }

    fn deliver(&self, call: Call) -> impl Future<Output = Result<Receipt, DeliverError>> + use<> {
        // Trigger the fault outside the future: the engine must also survive a block or panic before the first poll.
        let is_first = !self.entered.is_open();
        let kind = self.at(call).filter(|kind| *kind != FaultKind::WaitOnce || is_first);
        async move {
            match kind {
                None | Some(FaultKind::Panic | FaultKind::Block) => Ok(Receipt::new("taken")),
                Some(FaultKind::Refuse) => Err(DeliverError::Refused("refused".into())),
                Some(FaultKind::Fail) => Err(DeliverError::Unreachable("no space left".into())),
                Some(FaultKind::PanicTwice) => panic_any(PanicOnDrop),
                Some(FaultKind::Wait | FaultKind::WaitOnce) => pending().await,
                Some(FaultKind::WaitAndPanic) => {
                    let _panic_on_drop = PanicOnDrop;
                    pending().await
                }
            }
        }
    }
}

pub fn block() -> ! {
    loop {
        thread::park();
    }
}

/// A local or remote sink that misbehaves according to the [`Fault`] setting.
pub struct Faulty<C>(Fault, PhantomData<C>);

impl<C: Channel + 'static> Sink for Faulty<C> {
    type Channel = C;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        let fault: &Fault = cx.setting().unwrap();
        match fault.at(Call::Open) {
            Some(FaultKind::Refuse) => Ok(None),
            Some(_) => Err(OpenError::new("no certificates")),
            None => Ok(Some(Self(fault.clone(), PhantomData))),
        }
    }
}

impl LocalSink for Faulty<Local> {
    fn deliver(&mut self, delivery: Delivery<Local>) -> impl Future<Output = Result<Receipt, DeliverError>> {
        self.0.deliver(match delivery.event() {
            LogEvent::Notice(_) => Call::Notice,
            LogEvent::Report(_) => Call::Report,
            LogEvent::Outcome(_) => Call::Outcome,
            _ => Call::Other,
        })
    }
}

impl RemoteSink for Faulty<Remote> {
    fn deliver(&mut self, _delivery: Delivery<Remote>) -> impl Future<Output = Result<Receipt, DeliverError>> {
        self.0.deliver(Call::Report)
    }

    fn destination(cx: &SinkContext) -> Option<Destination> {
        cx.setting::<Fault>()?.at(Call::Destination);
        Some(Destination::new("http", "127.0.0.9", 80))
    }
}

impl<C> Drop for Faulty<C> {
    fn drop(&mut self) {
        self.0.at(Call::Drop);
    }
}
