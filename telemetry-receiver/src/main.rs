//! Takes usage reports over HTTP, stores them, and shows what they say.
#![cfg_attr(not(test), deny(unused_crate_dependencies))]

mod catalogue;
mod cli;
mod commands;
mod dashboard;
mod files;
mod intake;
mod serve;
mod store;
mod system;
mod values;

use std::io::{self, IsTerminal, Write};
use std::process::ExitCode;

use mimalloc::MiMalloc;

use crate::cli::options::Command;
use crate::commands::{backup, import, maintenance};
use crate::files::terminal::{Failure, Passing};
use crate::store::database::error::{Problem, StoreError};

/// Each report needs many small pieces of memory for a moment.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

// Its sections are the built-in catalogue.
telemetry_core::link!(telemetry_providers);

#[tokio::main]
async fn main() -> ExitCode {
    let log =
        tracing_subscriber::fmt().with_writer(io::stderr).with_ansi(io::stderr().is_terminal()).with_target(false);
    // Otherwise a full disk with the log on it would end the program.
    log.log_internal_errors(false).init();
    let command = Command::read();
    let is_service = matches!(command, Command::Serve(_));
    run(command).await.unwrap_or_else(|error| {
        let text = match error.downcast_ref() {
            Some(cause) => format!("can't use the database: {}", Problem::new(cause)),
            None => error.to_string(),
        };
        let _ = writeln!(io::stderr(), "telemetry-receiver: {text}");
        // systemd starts the service again after 1.
        ExitCode::from(if is_service && can_pass(&error) { 1 } else { 2 })
    })
}

/// Whether it could succeed later with the same options and files.
fn can_pass(error: &Failure) -> bool {
    match (error.downcast_ref::<StoreError>(), error.downcast_ref()) {
        (Some(cause), _) => cause.can_pass(),
        (_, Some(cause)) => Problem::new(cause).can_pass(),
        _ => error.is::<Passing>() || error.is::<io::Error>(),
    }
}

async fn run(command: Command) -> Result<ExitCode, Failure> {
    match command {
        Command::Serve(options) => serve::run(*options).await?,
        Command::Import(options) => import::run(options).await?,
        Command::Catalogue(options) => commands::catalogue::run(&options)?,
        Command::Export(options) => maintenance::export(options).await?,
        Command::Hash(options) => maintenance::hash(options).await?,
        Command::Verify(options) => return maintenance::verify(options).await,
        Command::Backup(options) => backup::backup(options).await?,
        Command::Restore(options) => backup::restore(options).await?,
        Command::Erase(options) => maintenance::erase(options).await?,
        Command::Copy(options) => maintenance::copy(options).await?,
        Command::Key { file } => maintenance::key(&file)?,
    }
    Ok(ExitCode::SUCCESS)
}
