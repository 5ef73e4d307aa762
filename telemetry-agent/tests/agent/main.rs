//! Tests that run the agent. `cargo test --test agent NAME` runs those with this word in their name.
#![allow(clippy::panic, clippy::unwrap_used, reason = "tests")]

mod node;
mod released;
mod report;
mod schema;

// These need Linux: its control groups and Unix sockets, the GNU tools, and a clock that `LD_PRELOAD` stops.
#[cfg(target_os = "linux")]
mod canaries;
#[cfg(target_os = "linux")]
mod machine;
#[cfg(target_os = "linux")]
mod matrix;
#[cfg(target_os = "linux")]
mod session;
#[cfg(target_os = "linux")]
mod sessions;

use std::time::Duration;

use telemetry_testkit::{Agent, Collector, Node};

/// The agent, with options and variables that a test adds.
fn agent() -> Agent {
    Agent::new(env!("CARGO_BIN_EXE_telemetry-agent").as_ref())
}

/// The recorded node of the specified message. It has users and is not opted out.
fn specified_node() -> Node {
    Node::recorded("specified").started_ago(Duration::from_secs(71)).start().unwrap()
}

/// An agent for this node, with its administrator. The first report is due at once.
fn beside(node: &Node, collector: &Collector) -> Agent {
    agent()
        .option("--node", node.url())
        .option("--endpoint", collector.url())
        .option("--first-report", "0s")
        .variable("TELEMETRY_AGENT_USER", "admin")
        .variable("TELEMETRY_AGENT_PASSWORD", "changeit")
}
