//! An agent for a product other than KurrentDB. It reports its own version, an identifier and one section.

// Rust drops crates that no code mentions. This makes it an error to forget one.
#![cfg_attr(not(test), deny(unused_crate_dependencies))]

use acme_store as _;
use telemetry_providers as _;

fn main() -> std::process::ExitCode {
    telemetry_agent::main_with(|builder| builder.version(env!("CARGO_PKG_VERSION")))
}
