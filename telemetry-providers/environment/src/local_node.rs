//! Reads local values for a node that runs on this machine, though possibly in a different container.
//!
//! The node reports only its PID and start time. In Docker, that PID is usually 1, while the host knows the same process
//! as, say, 4711. Several local processes can match, so a value is reported only if it is the same for all of them.

use telemetry_core::{CollectError, Context, Reading};

use crate::cgroup::Cgroups;
use crate::process::{Process, node_candidates};
use crate::{DataDirectory, Environment, Machine};

const OTHER_SYSTEM: CollectError =
    CollectError::NotThere("the node may be running in a different container with a different OS");
const OWN_SYSTEM: CollectError = CollectError::NotThere("the node runs in a container, which has its own OS");
const UNKNOWN_CONTAINER: CollectError = CollectError::NotThere("the node runs in a container that can't be identified");

/// Reads the node's environment. `reported` is the process in the node's statistics, or why those can't be read.
pub(crate) async fn read(
    cx: &Context,
    machine: &Machine,
    reported: Result<Option<Process>, CollectError>,
) -> Environment {
    let data = cx.setting().map(|DataDirectory(path)| path.as_path());
    let mut environment = Environment::of_machine(cx, machine, data).await;

    let node = LocalNode::find(machine, reported.ok().flatten());
    let is_agent_on_host = machine.is_container() == Ok(false);

    if is_agent_on_host && node.is_in_other_container() {
        return Environment {
            os: Reading::Absent(OWN_SYSTEM),
            os_version: Reading::Absent(OWN_SYSTEM),
            core_count: node.cores().into(),
            is_container: true.into(),
            is_kubernetes: node.is_kubernetes().into(),
            ..environment
        };
    }

    // The node's CPU limits may differ from ours. In a container, finding them requires the PID from `/stats`, so if
    // that request failed, report its error as the root cause.
    let cores = node.cores().or_else(|_| machine.all_cores());
    environment.core_count = cores.map_err(|cause| reported.err().unwrap_or(cause)).into();

    if !is_agent_on_host && !node.shares_system() {
        // Prefer the `/stats` error: that response might have shown that the node runs in this container.
        let cause = reported.err().unwrap_or(OTHER_SYSTEM);
        environment.os = Reading::Absent(cause);
        environment.os_version = Reading::Absent(cause);
    }

    environment
}

/// What this machine knows about the node's process.
struct LocalNode<'a> {
    machine: &'a Machine,
    /// The process as the node itself sees it.
    reported: Option<Process>,
    /// The visible processes that could be the node's.
    candidates: Vec<Process>,
}

impl<'a> LocalNode<'a> {
    fn find(machine: &'a Machine, reported: Option<Process>) -> Self {
        let candidates = reported.map(|reported| node_candidates(machine.root(), reported)).unwrap_or_default();
        Self { machine, reported, candidates }
    }

    /// Returns `true` if the node has both its own PIDs and its own root directory. A sandboxed service can have either.
    fn is_in_other_container(&self) -> bool {
        let Some(reported) = self.reported else { return false };

        // A host's PID 1 is never a node. This also covers Docker Desktop, whose processes are in a virtual machine.
        let has_own_pids = reported.id == 1 || self.candidates.iter().any(|process| process.id != reported.id);
        has_own_pids && !self.shares_system()
    }

    fn shares_system(&self) -> bool {
        self.candidates.iter().any(|process| self.machine.shares_system_with(process.id, process.started))
    }

    fn cores(&self) -> Result<u32, CollectError> {
        self.common_value(|process| self.machine.cores_of(process.id, process.started))
    }

    fn is_kubernetes(&self) -> Result<bool, CollectError> {
        self.common_value(|process| Cgroups::for_process(self.machine.root(), process.id).is_kubernetes())
    }

    /// Reads a value for each candidate. Fails if there is no candidate, or if their values differ.
    fn common_value<T: PartialEq>(
        &self,
        read: impl Fn(&Process) -> Result<T, CollectError>,
    ) -> Result<T, CollectError> {
        let mut values = self.candidates.iter().map(read);
        let first = values.next().ok_or(UNKNOWN_CONTAINER)?;
        if values.all(|value| value == first) { first } else { Err(UNKNOWN_CONTAINER) }
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
