//! The log of a report: the local sinks, then the observers.

use std::fmt::Display;

use super::worker::{CALL_TIMEOUT, Worker};
use super::{Engine, Warnings};
use crate::panic_safe::PanicSafe;
use crate::sink::{DynSink, Opener};
use crate::text::joined;
use crate::{
    AbsenceCause, Channel, DeliverError, Delivery, Line, Local, LocalReceipt, LogEvent, NotSent, OpenError, Receipt,
    Report, ReportEvent, SinkContext,
};

/// A report that at least one local sink has taken, and none has failed to write. Only [`Log::report`] makes one, and nothing else
/// can be sent.
pub(crate) struct Logged {
    report: Report,
    receipts: Vec<LocalReceipt>,
}

/// Everything that gets each event of a report: local sinks, even if they failed to open, then observers.
pub(crate) struct Log<'a> {
    listeners: Vec<Listener>,
    warnings: &'a Warnings,
}

struct Listener {
    name: String,
    /// Why the sink would not take a report now. `None` for observers, which don't decide whether a report is logged.
    obstacle: Option<fn(&SinkContext) -> Option<Line>>,
    thread: ChannelThread<Local>,
    /// Whether the host has configured it, or why it can't be opened.
    opened: Result<bool, Line>,
    /// The first failure. Not writing an event by design is not a failure.
    failure: Option<Line>,
}

#[derive(Default)]
pub(crate) struct LogResult {
    receipts: Vec<LocalReceipt>,
    /// The answers of sinks that did not take it.
    answers: Vec<Line>,
    /// The errors of sinks that should have taken it.
    failed: Vec<Line>,
}

impl Logged {
    pub(crate) fn report(&self) -> &Report {
        &self.report
    }

    pub(crate) fn receipts(&self) -> &[LocalReceipt] {
        &self.receipts
    }
}

impl Engine {
    pub(crate) async fn open_log(&self) -> Log<'_> {
        let mut listeners = Vec::new();
        for sink in &self.registry.sinks {
            if let Opener::Local { open, obstacle, .. } = sink.opener {
                let thread = self.threads.start("channel", &sink.in_flight);
                let cx = self.sinks.clone();
                listeners.push(Listener::open(sink.to_string(), Some(obstacle), thread, move || open(&cx)).await);
            }
        }
        for ((function, in_flight), number) in self.registry.observers.iter().zip(1_u32..) {
            let thread = self.threads.start("channel", in_flight);
            let function = function.clone();
            let open = move || Ok(Some(Box::new(function) as Box<dyn DynSink<Local>>));
            listeners.push(Listener::open(format!("observer {number}"), None, thread, open).await);
        }
        Log { listeners, warnings: &self.warnings }
    }
}

impl Log<'_> {
    pub(crate) async fn report(&mut self, event: ReportEvent) -> Result<Logged, NotSent> {
        let report = event.report.clone();
        let result = self.notify(LogEvent::Report(event)).await;
        self.warn_of_failures().await;
        if !result.is_taken() {
            return Err(result.not_taken());
        }
        if !result.failed.is_empty() {
            return Err(NotSent::LogFailed(Line::new(joined(&result.failed, ", "))));
        }
        Ok(Logged { report, receipts: result.receipts })
    }

    pub(crate) async fn notify(&mut self, mut event: LogEvent) -> LogResult {
        let mut result = LogResult::default();
        for listener in &mut self.listeners {
            let is_channel = listener.obstacle.is_some();
            if let (LogEvent::Notice(notice), false) = (&mut event, is_channel) {
                notice.is_taken = result.is_taken();
            }
            let answer = listener.notify(event.clone()).await;
            if let Some(answer) = answer.filter(|_| is_channel) {
                result.add(&listener.name, answer);
            }
        }
        result
    }

    /// Logs a warning for each listener that failed, if it is new.
    pub(crate) async fn warn_of_failures(&mut self) {
        let failures: Vec<_> = self.listeners.iter().filter_map(Listener::warning).collect();
        for (name, warning) in failures {
            self.warn(name, Some(warning)).await;
        }
    }

    /// Logs why something does not work, if that is new.
    pub(crate) async fn warn(&mut self, name: impl Display, failure: Option<Line>) {
        let is_due = self.warnings.check(name, failure.is_some());
        if let Some(warning) = failure.filter(|_| is_due) {
            self.notify(LogEvent::Warning(warning)).await;
        }
    }

    /// Why no report can be logged now, so that none is sent; `None` if the sinks may take it.
    pub(crate) async fn obstacle(&mut self, cx: &SinkContext) -> Option<Line> {
        let mut obstacles = Vec::new();
        for listener in &mut self.listeners {
            let Some(obstacle) = listener.obstacle else { continue };
            match &listener.opened {
                Ok(true) => {
                    let cx = cx.clone();
                    let answer = listener.thread.call(CALL_TIMEOUT, async move |_| obstacle(&cx)).await;
                    obstacles.push(answer.ok().flatten());
                }
                Ok(false) => {}
                Err(why) => return Some(Line::new(format_args!("{}: {why}", listener.name))),
            }
        }
        let obstacles: Vec<_> = obstacles.into_iter().collect::<Option<_>>()?;
        (!obstacles.is_empty()).then(|| Line::new(joined(obstacles, ", ")))
    }

    pub(crate) async fn end(self) {
        for listener in self.listeners {
            if listener.failure.is_none() {
                self.warnings.recovered(&listener.name);
            }
            listener.thread.end().await;
        }
    }
}

impl LogResult {
    pub(crate) fn is_taken(&self) -> bool {
        !self.receipts.is_empty()
    }

    pub(crate) fn not_taken(&self) -> NotSent {
        NotSent::NotLogged(Line::new(joined(&self.answers, ", ")))
    }

    fn add(&mut self, channel: &str, answer: Result<Receipt, DeliverError>) {
        let error = match answer {
            Ok(receipt) => return self.receipts.push(LocalReceipt { channel: Line::new(channel), receipt }),
            Err(error) => error,
        };
        let said = Line::new(format_args!("{channel}: {error}"));
        if is_failure(&error) {
            self.failed.push(said.clone());
        }
        self.answers.push(said);
    }
}

/// A sink refuses events that it does not write by design.
fn is_failure(error: &DeliverError) -> bool {
    !matches!(error, DeliverError::Refused(_))
}

impl Listener {
    async fn open(
        name: String,
        obstacle: Option<fn(&SinkContext) -> Option<Line>>,
        mut thread: ChannelThread<Local>,
        open: impl FnOnce() -> Opened<Local> + Send + 'static,
    ) -> Self {
        let opened = thread.open(open).await;
        let failure = opened.as_ref().err().cloned();
        Self { name, obstacle, thread, opened, failure }
    }

    /// `None` if the host has not configured the sink.
    async fn notify(&mut self, event: LogEvent) -> Option<Result<Receipt, DeliverError>> {
        let answer = match &self.opened {
            Ok(false) => return None,
            Ok(true) => self.thread.deliver(Delivery::from_event(event)).await,
            Err(why) => Ok(Err(DeliverError::Unreachable(why.clone()))),
        };
        let answer = answer.unwrap_or_else(|cause| Err(DeliverError::Unreachable(unanswered(&cause))));
        if let Some(error) = answer.as_ref().err().filter(|error| is_failure(error)) {
            self.failure.get_or_insert_with(|| Line::new(error));
        }
        Some(answer)
    }

    fn warning(&self) -> Option<(String, Line)> {
        let (name, failure) = (&self.name, self.failure.as_ref()?);
        let kind = if self.obstacle.is_some() { "channel " } else { "" };
        Some((name.clone(), Line::new(format_args!("Telemetry {kind}{name} failed: {failure}"))))
    }
}

/// The thread on which a sink is opened, used and dropped.
pub(crate) type ChannelThread<C> = Worker<Option<OpenSink<C>>>;

type OpenSink<C> = PanicSafe<Box<dyn DynSink<C>>>;

type Opened<C> = Result<Option<Box<dyn DynSink<C>>>, OpenError>;

impl<C: Channel + 'static> ChannelThread<C> {
    /// Opens the sink. Returns whether the host has configured it.
    pub(crate) async fn open(&mut self, open: impl FnOnce() -> Opened<C> + Send + 'static) -> Result<bool, Line> {
        let call = async move |sink: &mut Option<OpenSink<C>>| {
            *sink = open()?.map(PanicSafe::new);
            Ok(sink.is_some())
        };
        let opened = self.call(CALL_TIMEOUT, call).await.map_err(|cause| unanswered(&cause))?;
        opened.map_err(|error: OpenError| error.line().clone())
    }

    pub(crate) async fn deliver(
        &mut self,
        delivery: Delivery<C>,
    ) -> Result<Result<Receipt, DeliverError>, AbsenceCause> {
        let call = async move |sink: &mut Option<OpenSink<C>>| match sink {
            Some(sink) => sink.deliver(delivery).await,
            None => Err(DeliverError::Refused("it is not open".into())),
        };
        self.call(CALL_TIMEOUT, call).await
    }
}

pub(crate) fn unanswered(cause: &AbsenceCause) -> Line {
    match cause {
        AbsenceCause::Late { deadline } => Line::new(format_args!("no answer within {} s", deadline.as_secs())),
        cause => Line::new(cause),
    }
}
