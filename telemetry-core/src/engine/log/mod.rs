//! Dispatches each event to the local sinks, and then to the observers.
//!
//! A local sink either *accepts* an event, *refuses* it by design, or *fails*. A report is considered logged if at
//! least one sink accepted it and none failed. Observers don't affect the result.

mod config_warnings;
pub(super) mod warnings;

use std::fmt::Display;

use self::warnings::Warnings;
use super::Engine;
use super::threads::sink_thread::{SinkThread, describe_call_failure};
use super::threads::worker::CALL_TIMEOUT;
use crate::sink::erased::{DynSink, Opened, Opener};
use crate::text::joined;
use crate::{
    DeliverError, Delivery, Line, Local, LocalReceipt, LogEvent, NotSent, OpenError, Receipt, Report, ReportEvent,
    SinkContext,
};

/// Proof that a report has been logged. Only [`Log::report`] creates one, and sending requires it.
pub(super) struct Logged {
    report: Report,
    receipts: Vec<LocalReceipt>,
}

impl Logged {
    pub(super) fn report(&self) -> &Report {
        &self.report
    }

    pub(super) fn receipts(&self) -> &[LocalReceipt] {
        &self.receipts
    }
}

/// The local sinks and the observers, opened for one report.
pub(super) struct Log<'a> {
    /// The sinks, including those that failed to open, followed by the observers.
    listeners: Vec<Listener>,
    warnings: &'a Warnings,
}

impl Engine {
    pub(super) async fn open_log(&self) -> Log<'_> {
        let mut listeners = Vec::new();

        for sink in &self.registry.sinks {
            let Opener::Local { open, obstacle, check, is_main_log } = sink.opener else { continue };
            let thread = SinkThread::start(&self.threads, &sink.in_flight);
            let cx = self.sink_cx.clone();
            let role = Role::Sink { check, obstacle, is_main_log };
            listeners.push(Listener::open(sink.to_string(), role, thread, move || open(&cx)).await);
        }

        for (index, observer) in self.registry.observers.iter().enumerate() {
            let thread = SinkThread::start(&self.threads, &observer.in_flight);
            let function = observer.function.clone();
            let open = move || Ok(Some(Box::new(function) as Box<dyn DynSink<Local>>));
            listeners.push(Listener::open(format!("observer {}", index + 1), Role::Observer, thread, open).await);
        }

        Log { listeners, warnings: &self.warnings }
    }

    /// Warns of any failure of the state directory or a listener, and then ends the log.
    pub(super) async fn close_log(&self, mut log: Log<'_>) {
        if let Some(failure) = self.state.failure() {
            log.warn(warnings::STATE, failure).await;
        } else {
            self.warnings.record_recovery(warnings::STATE);
        }

        log.warn_of_failures().await;
        log.end().await;
    }
}

impl Log<'_> {
    /// Logs a report. Returns an error if no sink accepted it or any sink failed.
    pub(super) async fn report(&mut self, event: ReportEvent) -> Result<Logged, NotSent> {
        let report = event.report.clone();
        let results = self.notify(LogEvent::Report(event)).await;
        self.warn_of_failures().await;

        if !results.is_accepted() {
            return Err(results.not_logged());
        }
        if !results.failures.is_empty() {
            return Err(NotSent::LogFailed(Line::new(joined(&results.failures, ", "))));
        }
        Ok(Logged { report, receipts: results.receipts })
    }

    /// Passes an event to every listener, and returns the sinks' results.
    pub(super) async fn notify(&mut self, mut event: LogEvent) -> SinkResults {
        let mut results = SinkResults::default();
        for listener in &mut self.listeners {
            // Observers run after the sinks, so by now it is known whether a sink accepted the notice.
            if let (Role::Observer, LogEvent::Notice(notice)) = (listener.role, &mut event) {
                notice.is_taken = results.is_accepted();
            }

            let result = listener.notify(event.clone()).await;
            if let (Role::Sink { is_main_log, .. }, Some(result)) = (listener.role, result) {
                if is_main_log {
                    results.is_accepted_by_main_logs.push(result.is_ok());
                }
                results.add(&listener.name, result);
            }
        }
        results
    }

    /// Passes an event to the main logs only. Returns `true` as soon as one accepts it.
    pub(super) async fn notify_main_log(&mut self, event: LogEvent) -> bool {
        for listener in &mut self.listeners {
            let Role::Sink { is_main_log: true, .. } = listener.role else { continue };
            if let Some(Ok(_)) = listener.notify(event.clone()).await {
                return true;
            }
        }
        false
    }

    /// Whether a report that one sink refuses can still be logged by another.
    pub(super) fn has_several_sinks(&self) -> bool {
        let sinks = self.listeners.iter().filter(|listener| matches!(listener.role, Role::Sink { .. }));
        sinks.filter(|sink| sink.opened == Ok(true)).count() > 1
    }

    /// Whether a sink has failed since this log was opened.
    pub(super) fn has_failed(&self) -> bool {
        self.listeners.iter().any(|listener| matches!(listener.role, Role::Sink { .. }) && listener.failure.is_some())
    }

    /// Logs a rate-limited warning for each listener that has failed.
    pub(super) async fn warn_of_failures(&mut self) {
        let failures: Vec<_> =
            self.listeners.iter().filter_map(|listener| Some((listener.name.clone(), listener.warning()?))).collect();
        for (name, warning) in failures {
            self.warn(name, warning).await;
        }
    }

    /// Logs a warning, rate-limited per `subject`.
    pub(super) async fn warn(&mut self, subject: impl Display, warning: Line) {
        if self.warnings.record_failure(subject) {
            self.notify(LogEvent::Warning(warning)).await;
        }
    }

    /// Returns why reports can't currently be logged: a sink failed to open or is unusable, or all would refuse them.
    pub(super) async fn obstacle(&mut self, cx: &SinkContext) -> Option<Line> {
        let mut obstacles = Vec::new();
        let mut has_accepting_sink = false;

        for listener in &mut self.listeners {
            let Role::Sink { check, obstacle, .. } = listener.role else { continue };
            match &listener.opened {
                Ok(true) => {}
                Ok(false) => continue,
                Err(why) => return Some(Line::new(format_args!("{}: {why}", listener.name))),
            }

            let cx = cx.clone();
            match listener.thread.call(CALL_TIMEOUT, async move |_| check(&cx).map(|()| obstacle(&cx))).await {
                // On a read-only file system, a sink may open successfully and only fail when it writes.
                Ok(Err(why)) => return Some(Line::new(format_args!("{}: {}", listener.name, why.line()))),
                Ok(Ok(Some(obstacle))) => obstacles.push(obstacle),
                Ok(Ok(None)) | Err(_) => has_accepting_sink = true,
            }
        }

        if has_accepting_sink || obstacles.is_empty() {
            return None;
        }
        Some(Line::new(joined(obstacles, ", ")))
    }

    /// Drops the sinks, and waits for their threads.
    pub(super) async fn end(self) {
        for listener in self.listeners {
            if listener.failure.is_none() {
                self.warnings.record_recovery(&listener.name);
            }
            listener.thread.end().await;
        }
    }
}

/// The local sinks' results for one event.
#[derive(Default)]
pub(super) struct SinkResults {
    receipts: Vec<LocalReceipt>,
    /// One message per sink that refused the event or failed.
    errors: Vec<Line>,
    /// One line for each sink that failed.
    failures: Vec<Line>,
    /// For each main log, whether it accepted the event.
    is_accepted_by_main_logs: Vec<bool>,
}

impl SinkResults {
    pub(super) fn is_accepted(&self) -> bool {
        !self.receipts.is_empty()
    }

    /// Returns `true` if the host has at least one main log, but none accepted the event.
    pub(super) fn is_hidden(&self) -> bool {
        !self.is_accepted_by_main_logs.is_empty() && !self.is_accepted_by_main_logs.contains(&true)
    }

    /// Returns the error to use when no sink accepted the event.
    pub(super) fn not_logged(&self) -> NotSent {
        NotSent::NotLogged(Line::new(joined(&self.errors, ", ")))
    }

    fn add(&mut self, sink: &str, result: Result<Receipt, DeliverError>) {
        match result {
            Ok(receipt) => self.receipts.push(LocalReceipt { channel: Line::new(sink), receipt }),
            Err(error) => {
                let line = Line::new(format_args!("{sink}: {error}"));
                if is_failure(&error) {
                    self.failures.push(line.clone());
                }
                self.errors.push(line);
            }
        }
    }
}

fn is_failure(error: &DeliverError) -> bool {
    !matches!(error, DeliverError::Refused(_))
}

/// A local sink or an observer, on its own thread.
struct Listener {
    name: String,
    role: Role,
    thread: SinkThread<Local>,
    /// The result of opening the listener. `Ok(false)` means that the host hasn't configured it.
    opened: Result<bool, Line>,
    /// The listener's first failure during this report.
    failure: Option<Line>,
}

#[derive(Clone, Copy)]
enum Role {
    Sink {
        /// Checks whether the sink is usable at all.
        check: fn(&SinkContext) -> Result<(), OpenError>,
        /// Returns why the sink would currently refuse a report.
        obstacle: fn(&SinkContext) -> Option<Line>,
        is_main_log: bool,
    },
    Observer,
}

impl Listener {
    async fn open(
        name: String,
        role: Role,
        mut thread: SinkThread<Local>,
        open: impl FnOnce() -> Opened<Local> + Send + 'static,
    ) -> Self {
        let opened = thread.open(open).await;
        let failure = opened.as_ref().err().cloned();
        Self { name, role, thread, opened, failure }
    }

    /// Delivers an event. Returns `None` if the host hasn't configured this listener.
    async fn notify(&mut self, event: LogEvent) -> Option<Result<Receipt, DeliverError>> {
        let result = match &self.opened {
            Ok(false) => return None,
            Ok(true) => match self.thread.deliver(Delivery::from_event(event)).await {
                Ok(result) => result,
                Err(cause) => Err(DeliverError::Unreachable(describe_call_failure(&cause))),
            },
            Err(why) => Err(DeliverError::Unreachable(why.clone())),
        };

        match &result {
            Err(error) if is_failure(error) && self.failure.is_none() => self.failure = Some(Line::new(error)),
            _ => {}
        }
        Some(result)
    }

    fn warning(&self) -> Option<Line> {
        let failure = self.failure.as_ref()?;
        let name = &self.name;
        Some(match self.role {
            Role::Sink { .. } => {
                Line::new(format_args!("Telemetry reports can't be sent while the sink {name} is failing: {failure}"))
            }
            Role::Observer => Line::new(format_args!("Telemetry {name} failed: {failure}")),
        })
    }
}
