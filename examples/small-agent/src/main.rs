//! The agent with only the sections and sinks selected in its `Cargo.toml`.

fn main() -> std::process::ExitCode {
    telemetry_agent::main()
}
