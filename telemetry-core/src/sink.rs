//! Sinks: the sinks that log and send reports.

use std::any::TypeId;
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use crate::{DeliverError, Destination, Identifier, Line, LogEvent, OpenError, Origin, Receipt, Report, SinkContext};

/// The code for one output of reports, such as a log or an HTTP endpoint.
///
/// This trait opens it. A sink also implements [`LocalSink`] or [`RemoteSink`], which deliver. The crate's documentation
/// has [an example](crate#add-a-sink).
///
/// # Behaviour
///
/// The engine opens a sink for each report and drops it afterwards, on its own thread, local sinks first. Each
/// call has 10 s. At the deadline the engine cancels an async wait. If a sink blocks its thread, the engine leaves
/// it behind and does not open it again until it returns. A panic counts as a failed delivery. Other sinks are not
/// affected.
#[doc(alias = "channel", alias = "exporter", alias = "transport", alias = "output")]
pub trait Sink: Sized + 'static {
    /// [`Local`] for a [`LocalSink`], or [`Remote`] for a [`RemoteSink`].
    type Channel: Channel;

    /// Opens the sink for one report; `None` if the host has not configured it.
    ///
    /// # Errors
    ///
    /// If it is configured but can't be opened. A local sink then prevents sending, and the other local sinks
    /// log one warning. For a remote sink the outcome has the error.
    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError>;
}

/// A sink that stays on this machine, where the operator can see it: a log.
///
/// It gets every [`LogEvent`](crate::LogEvent), the notice first.
///
/// **Return `Ok` only if an operator can read the event there.** The engine sends a report only if at least one local
/// sink has taken the notice and the report. Return [`DeliverError::Refused`] for events that the sink does not
/// write by design. Return [`DeliverError::Unreachable`] if writing failed: the report is not sent then, even if
/// other sinks have taken it, and they log one warning.
///
/// ```
/// use telemetry_core::{
///     DeliverError, Delivery, Local, LocalSink, LogEvent, OpenError, Receipt, Sink, SinkContext, register_sink,
/// };
///
/// /// Keeps the last report in a file, beside a log that takes the notice; alone, it would keep every report from being sent.
/// #[derive(Debug)]
/// struct LastReport;
///
/// impl Sink for LastReport {
///     type Channel = Local;
///
///     fn open(_cx: &SinkContext) -> Result<Option<Self>, OpenError> {
///         Ok(Some(Self))
///     }
/// }
///
/// impl LocalSink for LastReport {
///     async fn deliver(&mut self, delivery: Delivery<Local>) -> Result<Receipt, DeliverError> {
///         let LogEvent::Report(event) = delivery.event() else {
///             return Err(DeliverError::Refused("it keeps reports only".into()));
///         };
///         std::fs::write("last-report.json", event.report().text())?;
///         Ok(Receipt::new("written"))
///     }
/// }
///
/// register_sink!(LastReport);
/// ```
#[doc(alias = "log")]
pub trait LocalSink: Sink<Channel = Local> {
    /// Whether this sink writes to the log that the host's operators watch, and not to a place of its own. Default: no.
    ///
    /// The sink of `telemetry-log-sink` and [`Builder::log_to`](crate::Builder::log_to) are main logs. If a host has one,
    /// but none takes the notice, the engine writes the notice to standard error before it sends the first report.
    const IS_MAIN_LOG: bool = false;

    /// Writes an event.
    ///
    /// # Errors
    ///
    /// Why the event was not written.
    fn deliver(&mut self, delivery: Delivery<Local>) -> impl Future<Output = Result<Receipt, DeliverError>>;

    /// Why the sink would [refuse](DeliverError::Refused) a report now, such as a filter that hides it.
    ///
    /// Reports are still sent if another local sink takes them. If the sink is broken, say so in [`check`](Self::check)
    /// instead. The notice and [`Builder::check`](crate::Builder::check) use the answer. By default, there is no obstacle.
    #[must_use]
    fn obstacle(cx: &SinkContext) -> Option<Line> {
        let _ = cx;
        None
    }

    /// Whether [`open`](Sink::open) and writing would succeed now. It must change nothing.
    ///
    /// [`Builder::check`](crate::Builder::check) calls it. By default, it finds no error.
    ///
    /// # Errors
    ///
    /// Why the sink can't be used, although it is configured. No report would be sent then.
    fn check(cx: &SinkContext) -> Result<(), OpenError> {
        let _ = cx;
        Ok(())
    }
}

/// A sink that leaves this machine, or may leave it.
///
/// The engine opens it only with consent, and after the local sinks have taken the notice and the report.
/// `deliver` makes one attempt. The engine retries at most twice, also after it cancelled an attempt at the deadline.
/// Don't retry or follow redirects in a sink.
///
/// ```
/// use telemetry_core::{
///     DeliverError, Delivery, Destination, OpenError, Receipt, Remote, RemoteSink, Setting, Sink, SinkContext, Sinks,
///     register_sink,
/// };
/// use tokio::io::AsyncWriteExt;
/// use tokio::net::TcpStream;
///
/// /// The host name of a relay. A server passes it to `Builder::setting`.
/// pub struct RelayHost(pub String);
///
/// impl Setting for RelayHost {
///     type Reader = Sinks;
/// }
///
/// /// Hands reports to the relay, if the server names one.
/// struct Relay {
///     host: String,
/// }
///
/// const PORT: u16 = 7000;
///
/// impl Sink for Relay {
///     type Channel = Remote;
///
///     fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
///         Ok(cx.setting().map(|RelayHost(host)| Self { host: host.clone() }))
///     }
/// }
///
/// impl RemoteSink for Relay {
///     fn destination(cx: &SinkContext) -> Option<Destination> {
///         cx.setting().map(|RelayHost(host)| Destination::new("tcp", host, PORT))
///     }
///
///     async fn deliver(&mut self, delivery: Delivery<Remote>) -> Result<Receipt, DeliverError> {
///         let mut relay = TcpStream::connect((self.host.as_str(), PORT)).await?;
///         relay.write_all(delivery.body().as_bytes()).await?;
///         Ok(Receipt::new("written"))
///     }
/// }
///
/// register_sink!(Relay);
/// ```
pub trait RemoteSink: Sink<Channel = Remote> {
    /// Where it would send, without opening it. `None` if the host has not configured it; it is never opened then.
    fn destination(cx: &SinkContext) -> Option<Destination>;

    /// Whether the sink can be used with these settings. By default, it can.
    ///
    /// If not, it is never opened, and the log, each outcome and [`Builder::check`](crate::Builder::check) say why. This is
    /// called before `destination`, and also without consent, so it must not connect to anything.
    ///
    /// # Errors
    ///
    /// Why the sink can't be used, although it is configured, and how to fix that.
    fn check(cx: &SinkContext) -> Result<(), OpenError> {
        let _ = cx;
        Ok(())
    }

    /// Why sending would fail now, and how to fix that, such as missing certificates. By default, there is no obstacle.
    ///
    /// The engine asks once at the start, if reports may be sent, and logs the answer as a warning. Unlike an error of
    /// [`check`](Self::check), it leaves the sink in use, because the operator can remove the obstacle before the first report.
    /// It must not connect to anything.
    #[must_use]
    fn obstacle(cx: &SinkContext) -> Option<Line> {
        let _ = cx;
        None
    }

    /// Makes one attempt to send a report.
    ///
    /// # Errors
    ///
    /// Why it failed. The variant decides whether the engine retries.
    fn deliver(&mut self, delivery: Delivery<Remote>) -> impl Future<Output = Result<Receipt, DeliverError>>;
}

/// Whether a sink is [`Local`] or [`Remote`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a kind of telemetry sink",
    label = "use `Local` or `Remote`",
    note = "`Local` is for a log on this machine, and `Remote` for a sink that sends reports elsewhere"
)]
pub trait Channel: sealed::Sealed {
    #[doc(hidden)]
    type Payload: fmt::Debug + Send;
}

/// Marks a [`LocalSink`], which stays on this machine.
#[derive(Debug)]
pub enum Local {}

/// Marks a [`RemoteSink`], which sends the logged text elsewhere.
#[derive(Debug)]
pub enum Remote {}

impl Channel for Local {
    type Payload = LogEvent;
}

impl Channel for Remote {
    type Payload = RemoteReport;
}

mod sealed {
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not a kind of telemetry sink",
        label = "use `Local` or `Remote`",
        note = "`Local` is for a log on this machine, and `Remote` for a sink that sends reports elsewhere"
    )]
    pub trait Sealed {}
}

impl sealed::Sealed for Local {}

impl sealed::Sealed for Remote {}

/// A report for a remote sink.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct RemoteReport {
    pub(crate) report: Report,
    pub(crate) key: Identifier,
    pub(crate) product: &'static str,
    pub(crate) schema_id: Arc<str>,
}

/// What a sink delivers: an event for a local one, or a report for a remote one. Only the engine creates one, so no code
/// can send a report that was not logged.
#[derive(Debug)]
pub struct Delivery<C: Channel> {
    payload: C::Payload,
}

impl Delivery<Local> {
    /// The event to write.
    #[must_use]
    pub fn event(&self) -> &LogEvent {
        &self.payload
    }
}

impl Delivery<Remote> {
    /// The logged text of the report. Send it byte for byte.
    #[must_use]
    pub fn body(&self) -> &str {
        self.payload.report.text()
    }

    /// The random key of this report, equal for all attempts, so that a receiver can recognize a repeated one.
    #[must_use]
    pub fn idempotency_key(&self) -> Identifier {
        self.payload.key
    }

    /// The product's name from [`Product`](crate::Product). It can contain any text.
    #[must_use]
    pub fn product(&self) -> &'static str {
        self.payload.product
    }

    /// The `$id` of the JSON Schema for this host's reports, such as `urn:telemetry-schema:sha256:…`.
    #[must_use]
    pub fn schema_id(&self) -> &str {
        &self.payload.schema_id
    }
}

#[cfg(feature = "engine")]
impl Delivery<Local> {
    pub(crate) fn from_event(event: LogEvent) -> Self {
        Self { payload: event }
    }
}

#[cfg(feature = "engine")]
impl Delivery<Remote> {
    pub(crate) fn from_report(report: Report, key: Identifier, product: &'static str, schema_id: Arc<str>) -> Self {
        Self { payload: RemoteReport { report, key, product, schema_id } }
    }
}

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

/// The functions of a sink that the engine calls before it has an instance.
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

/// [`Sink::open`] without the sink's type.
pub(crate) type Open<C> = fn(&SinkContext) -> Opened<C>;

pub(crate) type Opened<C> = Result<Option<Box<dyn DynSink<C>>>, OpenError>;

/// A [`LocalSink`] or a [`RemoteSink`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a telemetry sink",
    label = "needs `Sink`, and `LocalSink` or `RemoteSink`",
    note = "a sink with `type Channel = Local` implements `LocalSink`; one with `type Channel = Remote` implements `RemoteSink`, \
            whose `destination` tells where it sends"
)]
pub trait Deliver<C>: Sink {
    #[doc(hidden)]
    const OPENER: Opener;
}

impl<S: LocalSink> Deliver<Local> for S {
    const OPENER: Opener = Opener::Local {
        open: |cx| Ok(S::open(cx)?.map(|sink| Box::new(sink) as Box<dyn DynSink<Local>>)),
        obstacle: S::obstacle,
        check: S::check,
        is_main_log: S::IS_MAIN_LOG,
    };
}

impl<S: RemoteSink> Deliver<Remote> for S {
    const OPENER: Opener = Opener::Remote {
        check: S::check,
        destination: S::destination,
        obstacle: S::obstacle,
        open: |cx| Ok(S::open(cx)?.map(|sink| Box::new(sink) as Box<dyn DynSink<Remote>>)),
    };
}

/// The future of a delivery. No code of the sink runs before it is polled.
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
