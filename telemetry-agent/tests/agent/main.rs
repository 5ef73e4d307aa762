//! End-to-end tests of the agent binary. Filter them with `cargo test --test agent NAME`.
#![allow(clippy::panic, clippy::unwrap_used, reason = "tests")]

mod empty_reports;
mod endpoint;
mod node;
mod released;
mod report;
mod schema;

// These need Linux for cgroups, Unix sockets, GNU tools and freezing the clock with `LD_PRELOAD`.
#[cfg(target_os = "linux")]
mod installed_service;
#[cfg(target_os = "linux")]
mod report_matrix;
#[cfg(target_os = "linux")]
mod resource_limits;
#[cfg(target_os = "linux")]
mod secret_leaks;
#[cfg(target_os = "linux")]
mod session;
#[cfg(target_os = "linux")]
mod sessions;

use std::time::Duration;

use telemetry_testkit::{Agent, Collector, Node};

fn agent() -> Agent {
    Agent::new(env!("CARGO_BIN_EXE_telemetry-agent").as_ref())
}

/// Starts the recorded node behind the specification's example report. It has users and isn't opted out.
fn specified_node() -> Node {
    Node::recorded("specified").started_ago(Duration::from_secs(71)).start().unwrap()
}

/// Returns an agent that reads `node` as its administrator, and reports to `collector` immediately.
fn agent_for(node: &Node, collector: &Collector) -> Agent {
    agent()
        .option("--node", node.url())
        .option("--endpoint", collector.url())
        .option("--first-report", "0s")
        .variable("TELEMETRY_AGENT_USER", "admin")
        .variable("TELEMETRY_AGENT_PASSWORD", "changeit")
}
