//! Logs the state of the node while the agent runs.
//!
//! It logs the node's version as soon as the node responds, a weekly warning while the node prevents sending, and one
//! line on recovery.

use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use telemetry_core::{DeliveryStatus, LogEvent, NotSent, Outcome, Version};
use telemetry_kurrentdb::{Node, OptionsProbe, Probe, ReadError};

use super::problem::{NodeProblem, is_permanent};
use super::vendor_report;
use crate::options::Options;
use crate::options::node::NodeOptout;
use crate::sending::SendSettings;
use crate::status::StatusFiles;
use crate::threads;

const WEEK: Duration = Duration::from_hours(7 * 24);

/// How long to wait before warning about an unreachable node, which may start later than the agent after a boot.
const GRACE_PERIOD: Duration = Duration::from_mins(1);

/// The minimum delay between probes of an unresponsive node.
const MIN_PAUSE: Duration = Duration::from_secs(2);

/// Tracks the node's availability by observing telemetry events.
pub(crate) struct NodeMonitor {
    node: Arc<Node>,
    has_user: bool,
    optout: NodeOptout,
    /// Whether reports are sent unless the node prevents it.
    is_sending: bool,
    /// Logs that the node sends its own report. `None` unless the agent is opted out.
    vendor_note: Option<Once>,
    outage: Mutex<Option<Outage>>,
    /// Starts probing on the first notice only, because the notice is repeated until a sink has logged it.
    probing: Once,
}

/// A period in which the node prevents sending.
struct Outage {
    last_warning: Instant,
    /// The number of reports in this period that were not sent.
    unsent: u32,
}

impl NodeMonitor {
    pub(crate) fn new(node: &Arc<Node>, options: &Options, sending: &SendSettings) -> Self {
        Self {
            node: Arc::clone(node),
            has_user: options.node.has_user(),
            optout: options.node.node_optout,
            is_sending: sending.is_on(),
            vendor_note: sending.is_opted_out.then(Once::new),
            outage: Mutex::default(),
            probing: Once::new(),
        }
    }

    pub(crate) fn observe(self: &Arc<Self>, event: &LogEvent, status: &Arc<StatusFiles>) {
        match event {
            LogEvent::Notice(_) => self.probing.call_once(|| {
                let monitor = Arc::clone(self);
                let status = Arc::clone(status);
                // If the thread can't be spawned, the first report will log any problem instead.
                let _ = threads::thread().spawn(move || monitor.probe_until_ready(&status));
            }),
            LogEvent::Outcome(outcome) => self.observe_outcome(outcome),
            _ => {}
        }
    }

    /// Probes the node until it responds, so that problems are logged at startup rather than an hour later.
    fn probe_until_ready(&self, status: &StatusFiles) {
        if self.has_wrong_credentials() {
            self.log_vendor_report(None, OptionsProbe::WrongCredentials);
            return self.update(NodeProblem::from_last_report(&self.node, self.has_user).as_ref(), 0);
        }

        let started = Instant::now();
        loop {
            let probe = self.node.probe();
            // A node that starts after the agent creates its socket only now.
            status.update_denials();

            let problem = match &probe {
                Ok(probe) => match self.problem(probe) {
                    Some(problem) if problem.is_temporary() => problem,
                    problem => return self.log_probe(probe, problem),
                },
                Err(error) => NodeProblem::unreadable(&self.node, error),
            };

            // Don't warn while the node may still be starting, unless the password or certificate is wrong.
            let waited = started.elapsed();
            if waited >= GRACE_PERIOD || probe.as_ref().is_err_and(is_permanent) {
                self.log_vendor_report(None, OptionsProbe::Failed);
                self.update(Some(&problem), 0);
            }

            if !problem.is_temporary() {
                return;
            }
            thread::sleep(MIN_PAUSE.max(waited / 10));
        }
    }

    /// Returns `true` if the node rejected the password in the startup consent check. Retrying could lock the account.
    fn has_wrong_credentials(&self) -> bool {
        matches!(self.node.read_error(), Some(ReadError::WrongCredentials))
            || self.node.last_optout() == Some(OptionsProbe::WrongCredentials)
    }

    /// Returns why the node's options prevent sending, if they do.
    fn problem(&self, probe: &Probe) -> Option<NodeProblem> {
        if !self.is_sending || self.optout != NodeOptout::Honour {
            return None;
        }
        NodeProblem::new(&self.node, probe.options, self.has_user)
    }

    /// Logs the node's state, with advice on sending anyway if it is opted out, or a warning if its opt-out is unknown.
    fn log_probe(&self, probe: &Probe, problem: Option<NodeProblem>) {
        self.log_vendor_report(probe.version.as_ref(), probe.options);

        let advice = match &problem {
            Some(optout) if !optout.is_doubt() => format!(". {}", optout.problem.advice()),
            _ => String::new(),
        };
        tracing::info!(target: "telemetry", "The node at {} is {probe}{advice}", self.node.address());

        self.update(problem.filter(NodeProblem::is_doubt).as_ref(), 0);
    }

    fn log_vendor_report(&self, version: Option<&Version>, optout: OptionsProbe) {
        if let Some(once) = &self.vendor_note {
            once.call_once(|| vendor_report::log(version, Some(optout)));
        }
    }

    /// Updates the node's availability from a report's outcome.
    fn observe_outcome(&self, outcome: &Outcome) {
        let is_blocked = match outcome.status() {
            // Telemetry was stopped before the node responded, which says nothing about the node.
            DeliveryStatus::NotSent(NotSent::Stopped) => return,
            DeliveryStatus::NotSent(NotSent::ConsentUnknown(_)) => self.is_sending,
            _ => false,
        };

        let problem = if is_blocked || self.node.read_error().is_some() {
            NodeProblem::from_last_report(&self.node, self.has_user).filter(NodeProblem::is_doubt)
        } else {
            None
        };
        let unsent = if outcome.is_delivered() { 0 } else { 1 };
        self.update(problem.as_ref(), unsent);
    }

    /// Logs a warning about `problem` if one is due. Without a problem, logs the recovery from any earlier one.
    fn update(&self, problem: Option<&NodeProblem>, unsent: u32) {
        let Some(NodeProblem { problem, .. }) = problem else { return self.log_recovery() };

        let is_warning_due = self.record_failure(unsent, Instant::now());
        if is_warning_due {
            let consequence =
                if self.is_sending { "Reports will not be sent" } else { "Reports will omit the node's values" };
            tracing::warn!(target: "telemetry", kind = "warning", "{consequence}: {problem}");
        }
    }

    fn outage(&self) -> MutexGuard<'_, Option<Outage>> {
        self.outage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts or extends an outage, and counts its unsent reports. Returns `true` if a warning is due.
    fn record_failure(&self, unsent: u32, now: Instant) -> bool {
        let mut outage = self.outage();
        let is_due = outage.as_ref().is_none_or(|outage| now.duration_since(outage.last_warning) >= WEEK);

        let outage = outage.get_or_insert(Outage { last_warning: now, unsent: 0 });
        outage.unsent += unsent;
        if is_due {
            outage.last_warning = now;
        }
        is_due
    }

    fn log_recovery(&self) {
        // Release the lock before logging.
        let outage = self.outage().take();
        if let Some(Outage { unsent, .. }) = outage {
            let address = self.node.address();
            tracing::info!(target: "telemetry", "The node at {address} is available again (reports not sent: {unsent})");
        }
    }
}

#[cfg(test)]
mod tests {
    use telemetry_kurrentdb::NodeAddress;

    use super::*;

    #[test]
    fn long_outage_warns_once_a_week() {
        let monitor = NodeMonitor {
            node: Arc::new(Node::at(NodeAddress::parse("http://127.0.0.1:1").unwrap())),
            has_user: false,
            optout: NodeOptout::Honour,
            is_sending: true,
            vendor_note: None,
            outage: Mutex::default(),
            probing: Once::new(),
        };

        let start = Instant::now();
        let is_due = |day: &u32| monitor.record_failure(1, start + *day * (WEEK / 7));

        assert_eq!((0..15).filter(is_due).collect::<Vec<_>>(), [0, 7, 14]);

        monitor.log_recovery();
        assert_eq!((15..20).filter(is_due).collect::<Vec<_>>(), [15]);
    }
}
