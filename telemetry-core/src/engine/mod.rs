//! The engine: collects, logs and sends reports. [`Engine::report`] shows the path of one.

pub(crate) mod builder;
mod collect;
pub(crate) mod config_error;
pub(crate) mod consent;
mod counters;
pub(crate) mod exclusions;
pub(crate) mod handle;
mod log;
mod notice;
pub(crate) mod registry;
mod report;
pub(crate) mod requests;
pub(crate) mod run;
pub(crate) mod schedule;
mod send;
mod state;
pub(crate) mod status;
mod worker;

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::fmt::Display;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use tokio::sync::Mutex;
use tokio::time::Instant;

use self::consent::gate::ConsentGate;
use self::consent::variables::Product;
use self::exclusions::Exclusions;
use self::registry::{RegisteredSink, Registry};
use self::requests::Requests;
use self::schedule::{NextDue, Schedule};
use self::state::State;
use self::worker::{Source, WorkerThreads};
use crate::context::Settings;
use crate::outcome::rfc3339;
use crate::text::joined;
use crate::{Absence, Catalogue, Context, Destination, Line, NotSent, SinkContext};

/// The checked configuration of a host, and everything else that lasts as long as telemetry. Only telemetry's own thread uses it.
///
/// All methods take `&self`, so previews and saving continue while a report is sent, which can take minutes.
pub(crate) struct Engine {
    pub(crate) product: Product,
    pub(crate) introduction: Option<String>,
    pub(crate) frequency: Frequency,
    pub(crate) schedule: Schedule,
    pub(crate) next_due: NextDue,
    /// For tests.
    pub(crate) skips_waits: bool,
    pub(crate) requests: Arc<Requests>,
    pub(crate) consent: ConsentGate,
    pub(crate) settings: Settings,
    /// For providers and sources. Each report renews it.
    pub(crate) cx: Context,
    pub(crate) sinks: SinkContext,
    pub(crate) registry: Registry,
    /// Sections that are missing from every report because of a configuration error.
    pub(crate) absent: Vec<Absence>,
    pub(crate) exclusions: Exclusions,
    /// How long the server has been running, if it is not this program.
    pub(crate) server_uptime: Option<Source<Option<Duration>>>,
    pub(crate) state: State,
    pub(crate) threads: WorkerThreads,
    /// One collection at a time: a provider that is still running is not started again.
    pub(crate) collecting: Mutex<()>,
    pub(crate) warnings: Warnings,
    /// Errors in the configuration. The notice brings them into the log.
    pub(crate) config_warnings: Vec<Line>,
    pub(crate) started: std::time::Instant,
    /// How long after the start the notice was logged.
    pub(crate) noticed_after: Cell<Option<Duration>>,
    /// Whether that notice says that reports can't be logged.
    pub(crate) is_unlogged: Cell<bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Frequency {
    Scheduled,
    Once,
}

impl Engine {
    pub(crate) fn destinations(&self) -> Vec<Destination> {
        self.registry.destinations().cloned().collect()
    }

    pub(crate) fn is_elsewhere(&self) -> bool {
        self.registry.destinations().any(|destination| !destination.is_loopback())
    }

    /// Why no report can be sent, whatever it contains.
    pub(crate) fn nowhere(&self) -> Option<NotSent> {
        if self.registry.destinations().next().is_some() {
            return None;
        }
        let unusable: Vec<_> = self.registry.sinks.iter().filter_map(RegisteredSink::unusable).collect();
        Some(match unusable.as_slice() {
            _ if self.registry.sinks.iter().any(|sink| sink.is_gone.get()) => NotSent::Gone,
            [] => NotSent::NoEndpoint,
            unusable => NotSent::Unusable(Line::new(joined(unusable, ", "))),
        })
    }

    /// The paths of all fields, including excluded ones.
    pub(crate) fn fields(&self) -> Vec<String> {
        let catalogue = Catalogue::from_sections(self.registry.declarations().into_iter(), &Exclusions::default());
        catalogue.fields().map(|field| field.path).collect()
    }

    /// Everything that this host can send, including fields that are held back.
    pub(crate) fn catalogue(&self) -> Catalogue {
        Catalogue::from_sections(self.registry.declarations().into_iter(), &self.exclusions.by_operator())
    }

    /// The exclusions that apply now. A late notice extends the hold-back; without a notice it does not end.
    pub(crate) fn present_exclusions(&self) -> Exclusions {
        let late = self.noticed_after.get().unwrap_or_else(|| self.started.elapsed());
        self.exclusions.at(SystemTime::now(), late)
    }

    /// A due time by the wall clock, also as text; `None` for a single report.
    pub(crate) fn by_clock(&self, due: Instant) -> Option<(SystemTime, String)> {
        let left = due.saturating_duration_since(Instant::now());
        let time = SystemTime::now().checked_add(left).filter(|_| self.frequency == Frequency::Scheduled)?;
        Some((time, rfc3339(time)?))
    }

    /// Refuses further requests of the host for an hour, except if every receiver is on this machine.
    pub(crate) fn limit_requests(&self) {
        let later = self.is_elsewhere().then(|| std::time::Instant::now() + Schedule::SHORTEST_TO_REMOTE);
        self.requests.allow_reports_at(later);
    }

    pub(crate) async fn save(&self) {
        self.state.save(self.next_due.waited(), &self.threads).await;
    }
}

/// How often a lasting failure is a warning.
const WARN_INTERVAL: Duration = Duration::from_secs(7 * 24 * 3600);

/// Everything that does not work at present, by name. Limits warnings about a lasting failure to its start, once a week, and its end.
#[derive(Default)]
pub(crate) struct Warnings(RefCell<HashMap<String, Failure>>);

struct Failure {
    warned: Instant,
    /// How many reports failed in a row.
    missed: u32,
}

impl Warnings {
    /// Records whether something works. Returns whether that deserves a warning.
    pub(crate) fn check(&self, name: impl Display, is_broken: bool) -> bool {
        if !is_broken {
            self.recovered(&name);
        }
        is_broken && self.failed(name)
    }

    /// Records a failure. Returns whether it deserves a warning.
    pub(crate) fn failed(&self, name: impl Display) -> bool {
        let (mut failures, now) = (self.0.borrow_mut(), Instant::now());
        let Some(failure) = failures.get_mut(&name.to_string()) else {
            failures.insert(name.to_string(), Failure { warned: now, missed: 1 });
            return true;
        };
        failure.missed = failure.missed.saturating_add(1);
        let is_due = now.duration_since(failure.warned) >= WARN_INTERVAL;
        if is_due {
            failure.warned = now;
        }
        is_due
    }

    /// Records that something works, and returns how many reports failed before.
    pub(crate) fn recovered(&self, name: impl Display) -> u32 {
        self.0.borrow_mut().remove(&name.to_string()).map_or(0, |failure| failure.missed)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_long_failure_is_one_warning_a_week() {
        let (warnings, mut warned) = (Warnings::default(), Vec::new());
        for day in 0..30 {
            if warnings.failed("disk") {
                warned.push(day);
            }
            advance(Duration::from_secs(24 * 3600)).await;
        }
        assert!(warnings.failed("network"), "each failure counts for itself");
        assert_eq!((warned, warnings.recovered("disk")), (vec![0, 7, 14, 21, 28], 30));
        assert_eq!((warnings.failed("disk"), warnings.recovered("disk")), (true, 1));
    }
}
