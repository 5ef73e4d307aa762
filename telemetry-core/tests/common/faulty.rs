//! A test sink with fault injection.

use std::future::pending;
use std::panic::panic_any;

use super::gate::Gate;
use super::panic_on_drop::PanicOnDrop;
use super::*;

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
pub enum Act {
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
    pub act: Act,
    pub at: &'static [Call],
    /// Opens when the fault is triggered.
    pub at_work: Gate,
    /// Unblocks the sink when opened. With `None`, a blocked sink never returns.
    pub release: Option<Gate>,
}

impl Setting for Fault {
    type Reader = Sinks;
}

impl Fault {
    pub fn new(act: Act, at: &'static [Call]) -> Self {
        Self { act, at, at_work: Gate::default(), release: None }
    }

    /// Triggers and returns the fault if it applies to `call`.
    fn at(&self, call: Call) -> Option<Act> {
        if !self.at.contains(&call) {
            return None;
        }

        let act = self.act;
        self.at_work.open();
        assert!(act != Act::Panic, "at work");
        if act == Act::Block {
            self.release.as_ref().map_or_else(|| block(), Gate::wait);
        }
        Some(act)
    }

    fn deliver(&self, call: Call) -> impl Future<Output = Result<Receipt, DeliverError>> + use<> {
        // Trigger the fault outside the future: the engine must also survive a block or panic before the first poll.
        let is_first = !self.at_work.is_open();
        let act = self.at(call).filter(|act| *act != Act::WaitOnce || is_first);
        async move {
            match act {
                None | Some(Act::Panic | Act::Block) => Ok(Receipt::new("taken")),
                Some(Act::Refuse) => Err(DeliverError::Refused("refused".into())),
                Some(Act::Fail) => Err(DeliverError::Unreachable("no space left".into())),
                Some(Act::PanicTwice) => panic_any(PanicOnDrop),
                Some(Act::Wait | Act::WaitOnce) => pending().await,
                Some(Act::WaitAndPanic) => {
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
            Some(Act::Refuse) => Ok(None),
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
