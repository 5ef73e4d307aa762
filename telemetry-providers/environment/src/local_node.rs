//! Reads local values for a node that runs on this machine, though possibly in a different container.

use telemetry_core::{CollectError, Context, Reading};

use crate::process::Process;
use crate::{DataDirectory, Environment, Machine};

const OTHER_SYSTEM: CollectError =
    CollectError::NotThere("the node may be running in a different container with a different OS");

/// Reads the node's environment. `reported` is the process in the node's statistics, or why those can't be read.
pub(crate) async fn read(
    cx: &Context,
    machine: &Machine,
    reported: Result<Option<Process>, CollectError>,
) -> Environment {
    let data = cx.setting().map(|DataDirectory(path)| path.as_path());
    let process = reported.ok().flatten();
    let mut environment = Environment::of_machine(cx, machine, data).await;

    // The node's CPU limits may differ from ours. In a container, finding them requires the PID from `/stats`, so if
    // that request failed, report its error as the root cause.
    let node_cores = process.and_then(|process| machine.cores_of(process.id, process.started).ok());
    let cores = node_cores.map_or_else(|| machine.all_cores(), Ok);
    environment.core_count = cores.map_err(|cause| reported.err().unwrap_or(cause)).into();

    let shares_system = process.is_some_and(|process| machine.shares_system_with(process.id, process.started));
    if !shares_system && machine.is_container() != Ok(false) {
        // Prefer the `/stats` error: that response might have shown that the node runs in this container.
        let cause = reported.err().unwrap_or(OTHER_SYSTEM);
        environment.os = Reading::Absent(cause);
        environment.os_version = Reading::Absent(cause);
    }

    environment
}
