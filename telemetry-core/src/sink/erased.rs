//! Type-erased sinks, which let the engine keep sinks of different types in one list.

use std::any::TypeId;
use std::pin::Pin;

use super::{Channel, Delivery, Local, LocalSink, Remote, RemoteSink, Sink};
use crate::task_budget::call_blocking;
use crate::{DeliverError, Destination, Line, OpenError, Origin, Receipt, SinkContext};

/// A sink's registration, as a constant.
#[doc(hidden)]
#[derive(Debug)]
pub struct SinkRegistration {
    pub(crate) sink_type: fn() -> TypeId,
    pub(crate) name: &'static str,
    pub(crate) origin: Origin,
    pub(crate) opener: Opener,
}

impl SinkRegistration {
    #[must_use]
    pub const fn new<S: Deliver<<S as Sink>::Channel>>(name: &'static str, origin: Origin) -> Self {
        Self { sink_type: TypeId::of::<S>, name, origin, opener: S::OPENER }
    }
}

/// A sink's associated functions, which the engine can call without an instance.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub enum Opener {
    Local {
        open: Open<Local>,
        obstacle: fn(&SinkContext) -> Option<Line>,
        check: fn(&SinkContext) -> Result<(), OpenError>,
        is_main_log: bool,
    },
    Remote {
        check: fn(&SinkContext) -> Result<(), OpenError>,
        destination: fn(&SinkContext) -> Option<Destination>,
        obstacle: fn(&SinkContext) -> Option<Line>,
        open: Open<Remote>,
    },
}

impl Opener {
    pub(crate) fn is_remote(&self) -> bool {
        matches!(self, Self::Remote { .. })
    }
}

/// A type-erased [`Sink::open`].
pub(crate) type Open<C> = fn(&SinkContext) -> Opened<C>;

pub(crate) type Opened<C> = Result<Option<Box<dyn DynSink<C>>>, OpenError>;

/// A [`LocalSink`] or a [`RemoteSink`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a telemetry sink",
    label = "must implement `Sink` and either `LocalSink` or `RemoteSink`",
    note = "implement `LocalSink` if `type Channel = Local`, or `RemoteSink` if `type Channel = Remote`"
)]
pub trait Deliver<C>: Sink {
    #[doc(hidden)]
    const OPENER: Opener;
}

impl<S: LocalSink> Deliver<Local> for S {
    const OPENER: Opener = Opener::Local {
        open: |cx| Ok(call_blocking(|| S::open(cx))?.map(|sink| Box::new(sink) as Box<dyn DynSink<Local>>)),
        obstacle: |cx| call_blocking(|| S::obstacle(cx)),
        check: |cx| call_blocking(|| S::check(cx)),
        is_main_log: S::IS_MAIN_LOG,
    };
}

impl<S: RemoteSink> Deliver<Remote> for S {
    const OPENER: Opener = Opener::Remote {
        check: |cx| call_blocking(|| S::check(cx)),
        destination: |cx| call_blocking(|| S::destination(cx)),
        obstacle: |cx| call_blocking(|| S::obstacle(cx)),
        open: |cx| Ok(call_blocking(|| S::open(cx))?.map(|sink| Box::new(sink) as Box<dyn DynSink<Remote>>)),
    };
}

/// A delivery's future. None of the sink's code runs until it is polled.
pub(crate) type Delivering<'a> = Pin<Box<dyn Future<Output = Result<Receipt, DeliverError>> + 'a>>;

/// The object-safe form of a sink.
#[doc(hidden)]
pub trait DynSink<C: Channel> {
    fn deliver(&mut self, delivery: Delivery<C>) -> Delivering<'_>;
}

impl<S: LocalSink> DynSink<Local> for S {
    fn deliver(&mut self, delivery: Delivery<Local>) -> Delivering<'_> {
        Box::pin(async move { LocalSink::deliver(self, delivery).await })
    }
}

impl<S: RemoteSink> DynSink<Remote> for S {
    fn deliver(&mut self, delivery: Delivery<Remote>) -> Delivering<'_> {
        Box::pin(async move { RemoteSink::deliver(self, delivery).await })
    }
}
