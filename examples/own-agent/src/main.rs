//! The agent with two sections of another team. It has all commands and options of `telemetry-agent`.

// Rust drops crates that no code mentions, so name each one that brings a section.
use acme_gpu as _;
use acme_load as _;

fn main() -> std::process::ExitCode {
    telemetry_agent::main()
}
