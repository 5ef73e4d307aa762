//! Usage telemetry beside a KurrentDB or EventStoreDB node.
//!
//! With this library, you build your own agent. It has all commands of `telemetry-agent`, and also the sections and channels of
//! the crates that you name:
//!
//! ```no_run
//! # extern crate telemetry_core as acme_gpu;
//! use acme_gpu as _; // brings a section
//!
//! fn main() -> std::process::ExitCode {
//!     telemetry_agent::main()
//! }
//! ```
//!
//! Each section and channel of the agent is a Cargo feature.

#![cfg_attr(not(test), deny(unused_crate_dependencies))]

mod check;
mod cli;
mod files;
mod findings;
mod host;
mod log;
#[cfg_attr(not(feature = "kurrentdb"), path = "without_node.rs")]
mod node;
mod options;
mod output;
mod service;
mod state;
mod status;
mod system;
mod threads;

use std::error::Error;
use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use cli::{Command, Format, variables};
use files::DirectoryError;
use host::StopSignals;
use options::{Options, Reports};
use telemetry_core::{Catalogue, Stopped};

// Modules of optional channels link their own crates.
telemetry_core::link!(telemetry_providers);

/// The longest time between a signal and the end, even if the log and the state directory hang.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs the command on the command line of this process.
#[must_use = "return it from `main`, because it tells whether the command succeeded"]
pub fn main() -> ExitCode {
    if let Some(exit_code) = variables::run() {
        return exit_code;
    }
    let (command, warnings) = match Command::read() {
        Ok(read) => read,
        Err(usage) => return usage.report(),
    };
    dispatch(command, warnings).unwrap_or_else(|error| {
        output::print_error(error);
        ExitCode::from(2)
    })
}

fn dispatch(command: Command, warnings: Vec<String>) -> Result<ExitCode, Box<dyn Error>> {
    // `run` and `send` write these warnings to the log.
    if !matches!(command, Command::Run(_) | Command::Send(_)) {
        output::warn(&warnings);
    }
    match command {
        Command::Run(options) => return run(&options, warnings),
        Command::Send(options) => return host::send(&options, warnings),
        Command::Preview(options) => return preview(&options),
        Command::Check(options) => return options.run(),
        #[cfg(feature = "kurrentdb")]
        Command::Compare { node_log, options } => return node::compare::compare(&options, &node_log),
        #[cfg(feature = "record-sink")]
        Command::Record(command) => return command.run(),
        Command::Status(options) => return options.run(),
        Command::Fields { format } => fields(format)?,
    }
    Ok(ExitCode::SUCCESS)
}

/// Sends reports on the schedule until a signal stops it. The exit code is 1 if a later start can succeed, so that systemd tries.
fn run(options: &Options, warnings: Vec<String>) -> Result<ExitCode, Box<dyn Error>> {
    let signals = StopSignals::catch()?;
    let prepared = match host::prepare(options, Reports::Scheduled) {
        Err(error) if error.downcast_ref().is_some_and(DirectoryError::is_temporary) => {
            output::print_error(error);
            return Ok(ExitCode::from(1));
        }
        prepared => prepared?,
    };
    let status = Arc::clone(&prepared.status);
    let builder = prepared.begin_log(options, warnings);
    let telemetry = threads::are_available().then(|| builder.start());
    if !telemetry.as_ref().is_some_and(|telemetry| telemetry.status().is_running()) {
        log::log_with_timeout(|| {
            tracing::warn!(
                target: "telemetry",
                "Telemetry is off until a restart: this process has no thread or no file descriptors left"
            );
        });
    }
    signals.wait(|| {
        if let Some(telemetry) = &telemetry {
            let (status, next_due) = (Arc::clone(&status), telemetry.status().next_due());
            // A signal can't wait for a disk that hangs.
            threads::with_timeout(log::LOG_TIMEOUT, move || status.follow_clock(next_due));
        }
    });
    // The last two log messages take the rest.
    let bound = STOP_TIMEOUT - 2 * log::LOG_TIMEOUT;
    if telemetry.is_some_and(|telemetry| telemetry.stop(bound) == Stopped::Abandoned) {
        log::log_with_timeout(
            || tracing::warn!(target: "telemetry", "Telemetry did not stop within {} s", STOP_TIMEOUT.as_secs()),
        );
    }
    Ok(ExitCode::SUCCESS)
}

/// Prints the text that would be sent now, with a line feed on a terminal. The exit code is 1 if the node can't be
/// read.
fn preview(options: &Options) -> Result<ExitCode, Box<dyn Error>> {
    let (builder, node) = node::inspect(host::read_only(options)?, &options.node)?;
    let warnings = host::warnings_of_dry_run(options, &builder);
    let preview = host::preview(builder)?;
    output::warn(&warnings);
    let report = preview.report();
    // The report comes last. It may have no line feed at its end.
    report.absent_by_cause().for_each(|absent| output::print_error(format_args!("absent: {absent}")));
    let unread = node.unread();
    unread.iter().for_each(output::print_error);
    output::print(report.text())?;
    if io::stdout().is_terminal() {
        output::print("\n")?;
    }
    Ok(ExitCode::from(u8::from(unread.is_some())))
}

/// Prints the fields that this build can send.
fn fields(format: Format) -> Result<(), Box<dyn Error>> {
    let catalogue = Catalogue::of_linked();
    output::print(&match format {
        Format::Table => catalogue.table(),
        Format::Markdown => catalogue.markdown(),
        Format::Json => catalogue.json(),
        Format::JsonSchema => catalogue.json_schema(),
    })?;
    Ok(())
}
