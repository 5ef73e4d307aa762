//! An invalid section causes one error, with no follow-on errors where it is used.

use telemetry_core::{Counter, Section, register_counters, register_values};

/// Graphics processors.
#[derive(Section)]
#[section(reason = "Mine")]
struct Gpus {
    /// The number of devices.
    count: u64,
}

register_values!(Gpus, || Ok(Gpus { count: 1 }));

/// How imports are used.
#[derive(Section)]
#[section(reason = "Mine")]
struct Imports {
    /// Files imported.
    files: Counter,
}

static IMPORTS: Imports = Imports::new();

register_counters!(IMPORTS);

fn main() {}
