//! A sink as the engine sees it, without its type, and the check whether it can be used.

use std::any::{TypeId, type_name};
use std::cell::Cell;
use std::fmt;

use crate::engine::worker::{CALL_TIMEOUT, InFlight, WorkerThreads};
use crate::registration::{Registration, registered};
use crate::sink::{Deliver, Opener, SinkRegistration};
use crate::{Destination, Line, Sink, SinkContext};

pub(crate) struct RegisteredSink {
    pub(super) sink_type: TypeId,
    /// The name with its crate, such as `Journal (acme-journal 1.0.0)`.
    name: String,
    pub(crate) opener: Opener,
    /// What its [`SinkCheck`] said at the start.
    pub(super) destination: Result<Option<Destination>, Line>,
    pub(crate) in_flight: InFlight,
    /// Whether the receiver wants no more reports. It is not used again before a restart.
    pub(crate) is_gone: Cell<bool>,
}

impl RegisteredSink {
    /// A sink that the host passes to its builder.
    pub(crate) fn given<S: Deliver<<S as Sink>::Channel>>() -> Self {
        // If it is also registered, the registration knows its crate's version.
        let registration = registered().find_map(|registration| match registration {
            Registration::Sink(sink) if (sink.sink_type)() == TypeId::of::<S>() => Some(sink),
            _ => None,
        });
        match registration {
            Some(registration) => Self::registered(registration),
            None => Self::new(TypeId::of::<S>(), name_of_type(type_name::<S>()), S::OPENER),
        }
    }

    /// A sink that a crate has registered.
    pub(super) fn registered(registration: &SinkRegistration) -> Self {
        let name = format!("{} ({})", registration.name, registration.origin);
        Self::new((registration.sink_type)(), name, registration.opener)
    }

    fn new(sink_type: TypeId, name: String, opener: Opener) -> Self {
        Self {
            sink_type,
            name,
            opener,
            destination: Ok(None),
            in_flight: InFlight::default(),
            is_gone: Cell::default(),
        }
    }

    pub(crate) fn is_local(&self) -> bool {
        !self.opener.is_remote()
    }

    /// Where it sends; `None` if it is local, not configured or unusable, or if its receiver is gone.
    pub(crate) fn destination(&self) -> Option<&Destination> {
        if self.is_gone.get() {
            return None;
        }
        self.destination.as_ref().ok()?.as_ref()
    }

    pub(crate) fn why_unusable(&self) -> Option<Line> {
        let why = self.destination.as_ref().err()?;
        Some(Line::new(format_args!("{self}: {why}")))
    }
}

impl fmt::Display for RegisteredSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// `acme::sinks::Journal<T>` becomes `Journal (acme)`.
fn name_of_type(type_name: &str) -> String {
    let path = type_name.split('<').next().unwrap_or_default();
    let crate_name = path.split("::").next().unwrap_or_default();
    let name = path.rsplit("::").next().unwrap_or_default();
    format!("{name} ({crate_name})")
}

/// What a sink says about itself before it is opened.
pub(crate) struct SinkCheck {
    /// Where it sends, or why it can't be used. It is `None` if the sink is local or not configured.
    pub(crate) destination: Result<Option<Destination>, Line>,
    /// Why a local sink would not take a report now.
    pub(crate) obstacle: Option<Line>,
}

impl SinkCheck {
    pub(crate) fn unusable(why: Line) -> Self {
        Self { destination: Err(why), obstacle: None }
    }

    /// Calls the sink's own code, which may block or panic.
    fn make(opener: Opener, cx: &SinkContext) -> Self {
        let (destination, obstacle) = match opener {
            Opener::Local { check, obstacle, .. } => (check(cx).map(|()| None), obstacle(cx)),
            Opener::Remote { check, destination, .. } => (check(cx).map(|()| destination(cx)), None),
        };
        Self { destination: destination.map_err(|error| error.line().clone()), obstacle }
    }
}

/// Nothing is known.
impl Default for SinkCheck {
    fn default() -> Self {
        Self { destination: Ok(None), obstacle: None }
    }
}

/// Checks several sinks at once. The result has one entry for each: its check, or why it did not answer.
pub(crate) async fn check_sinks(
    openers: &[Opener],
    is_asked: fn(&Opener) -> bool,
    cx: &SinkContext,
    threads: &WorkerThreads,
) -> Vec<Result<SinkCheck, Line>> {
    // Each call starts when it is made, so collecting them first lets them run side by side.
    let start_call = |opener: Opener| {
        let cx = cx.clone();
        threads.call("check", &InFlight::default(), CALL_TIMEOUT, async move || SinkCheck::make(opener, &cx))
    };
    let calls: Vec<_> = openers.iter().map(|opener| is_asked(opener).then(|| start_call(*opener))).collect();

    let mut checks = Vec::new();
    for call in calls {
        checks.push(match call {
            Some(call) => call.await.map_err(|cause| Line::new(format_args!("its startup check failed ({cause})"))),
            None => Ok(SinkCheck::default()),
        });
    }
    checks
}
