//! Derives sections in a crate that imports `telemetry-core` under a different name.

use std::collections::BTreeMap;

use renamed::{Identifier, Label, Section};

/// Graphics processors.
#[derive(Section)]
#[section(crate = "renamed", reason = "Tells which drivers to test with")]
struct Cards {
    /// How much they hold.
    #[section(unit = "bytes", example = 4096)]
    memory: u64,
}

/// Members of a cluster.
#[derive(Section)]
#[section(crate = "renamed", reason = "Tells how large clusters are")]
struct Members(
    /// The plan of each.
    BTreeMap<Identifier, Plan>,
);

#[derive(Clone, Copy, Label)]
#[label(crate = "renamed")]
enum Plan {
    Free,
}

fn main() {}
