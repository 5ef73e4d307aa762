//! `cargo xtask node`: a simulated node for trying the agent.

use std::thread;

use anyhow::Result;
use telemetry_testkit::{Node, User};

use crate::terminal::line;

/// Runs a simulated node until interrupted. It requires a login unless `users` is empty.
pub(crate) fn run(users: &[User]) -> Result<()> {
    let node = match users {
        [] => Node::recorded("23.10/single-loaded"),
        users => Node::recorded("specified").users(users.to_vec()),
    };
    let node = node.option("TelemetryOptout", "False").in_this_process().start()?;

    line(format_args!("A simulated KurrentDB node is listening at {}. Press Ctrl-C to stop it.", node.url()));
    if !users.is_empty() {
        line("Log in as admin or ops with the password changeit.");
    }
    loop {
        thread::park();
    }
}
