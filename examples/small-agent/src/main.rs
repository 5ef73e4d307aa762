//! The agent with only the sections and sinks that its `Cargo.toml` chooses.

fn main() -> std::process::ExitCode {
    telemetry_agent::main()
}
