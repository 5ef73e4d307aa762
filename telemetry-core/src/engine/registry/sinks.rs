//! The engine's type-erased view of a sink, and the check that a sink is usable.

use std::any::{TypeId, type_name};
use std::cell::Cell;
use std::fmt;

use crate::engine::threads::worker::{CALL_TIMEOUT, InFlight, WorkerThreads};
use crate::registration::{Registration, registered};
use crate::sink::erased::{Deliver, Opener, SinkRegistration};
use crate::{Destination, Line, Sink, SinkContext};

pub(crate) struct RegisteredSink {
    pub(super) sink_type: TypeId,
    /// The sink's name and crate, such as `Journal (acme-journal 1.0.0)`.
    name: String,
    pub(crate) opener: Opener,
    /// The result of the [`SinkCheck`] at startup.
    pub(super) destination: Result<Option<Destination>, Line>,
    pub(crate) in_flight: InFlight,
    /// Whether the receiver has stopped accepting reports (HTTP 410). The sink is then skipped until a restart.
    pub(crate) is_gone: Cell<bool>,
}

impl RegisteredSink {
    /// Creates the entry for a sink that the host added to its builder.
    pub(crate) fn from_type<S: Deliver<<S as Sink>::Channel>>() -> Self {
        // Prefer the sink's registration if it has one, because that includes the crate version.
        let registration = registered().find_map(|registration| match registration {
            Registration::Sink(sink) if (sink.sink_type)() == TypeId::of::<S>() => Some(sink),
            _ => None,
        });
        match registration {
            Some(registration) => Self::from_registration(registration),
            None => Self::new(TypeId::of::<S>(), name_of_type(type_name::<S>()), S::OPENER),
        }
    }

    pub(super) fn from_registration(registration: &SinkRegistration) -> Self {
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

    /// Returns `None` if the sink is local, unconfigured or unusable, or if its receiver no longer accepts reports.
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

/// The result of checking a sink without opening it.
pub(crate) struct SinkCheck {
    /// The destination, or the reason why the sink is unusable. `Ok(None)` if it is local or unconfigured.
    pub(crate) destination: Result<Option<Destination>, Line>,
    /// The reason why a local sink would currently refuse a report.
    pub(crate) obstacle: Option<Line>,
}

impl SinkCheck {
    pub(crate) fn unusable(why: Line) -> Self {
        Self { destination: Err(why), obstacle: None }
    }

    /// Calls the sink's own code, which may block or panic.
    fn run(opener: Opener, cx: &SinkContext) -> Self {
        let (destination, obstacle) = match opener {
            Opener::Local { check, obstacle, .. } => (check(cx).map(|()| None), obstacle(cx)),
            Opener::Remote { check, destination, .. } => (check(cx).map(|()| destination(cx)), None),
        };
        Self { destination: destination.map_err(|error| error.line().clone()), obstacle }
    }
}

/// The result for a sink that wasn't checked.
impl Default for SinkCheck {
    fn default() -> Self {
        Self { destination: Ok(None), obstacle: None }
    }
}

/// Checks the selected sinks concurrently. Returns one entry per opener, with an error if its check didn't complete.
pub(crate) async fn check_sinks(
    openers: &[Opener],
    should_check: fn(&Opener) -> bool,
    cx: &SinkContext,
    threads: &WorkerThreads,
) -> Vec<Result<SinkCheck, Line>> {
    // Calls start eagerly, so creating them all before awaiting any runs them concurrently.
    let start_call = |opener: Opener| {
        let cx = cx.clone();
        threads.call("check", &InFlight::default(), CALL_TIMEOUT, async move || SinkCheck::run(opener, &cx))
    };
    let calls: Vec<_> = openers.iter().map(|opener| should_check(opener).then(|| start_call(*opener))).collect();

    let mut checks = Vec::new();
    for call in calls {
        checks.push(match call {
            Some(call) => call.await.map_err(|cause| Line::new(format_args!("its startup check failed ({cause})"))),
            None => Ok(SinkCheck::default()),
        });
    }
    checks
}
