//! `serde`-style attributes. Each causes exactly one error, however often its type is used.

use telemetry_core::{CounterBy, Label, Section, register_values};

#[derive(Clone, Copy, Label)]
enum Policy {
    #[label(rename = "no-eviction")]
    Keep,
}

#[derive(Clone, Copy, Label)]
#[label(rename_all = "lowercase")]
enum Mode {
    Fast,
}

/// The cache.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Cache {
    /// The policy.
    #[section(example = "no-eviction")]
    policy: Policy,
    /// The mode.
    mode: Mode,
}

/// Evictions.
#[derive(Section)]
#[section(rename = "evicted", reason = "Tells a test what it needs")]
struct Evictions {
    /// The number of evictions per policy.
    by_policy: CounterBy<Policy>,
}

register_values!(Evictions, || Ok(Evictions::new()));

fn main() {}
