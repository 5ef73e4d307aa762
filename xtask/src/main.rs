//! `cargo xtask <command>`.

mod new;

use std::env;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{self, ExitCode};

use anyhow::{Result, ensure};
use xtask::{Command, Kind, PROGRAMS, root, terminal};

fn main() -> ExitCode {
    xtask::run(|command| match command {
        Command::New(new) => {
            new::write(&new)?;

            // The list of all fields has the new section, too.
            if new.kind == Kind::Section && new.path.is_none() { run_tools(["catalogue".into()], &[]) } else { Ok(()) }
        }
        Command::Demo | Command::Integration { .. } => run_tools(env::args_os().skip(1), &PROGRAMS),
        _ => run_tools(env::args_os().skip(1), &[]),
    })
}

const TOOLS: &str = "xtask-tools";

/// Builds the program with all other commands, and replaces this one by it. Also builds the programs that the command runs, because
/// several builds in a row would use all cores for less of the time.
fn run_tools(arguments: impl IntoIterator<Item = OsString>, run: &[&str]) -> Result<()> {
    let directory = env::var_os("CARGO_TARGET_DIR").map_or(root()?.join("target"), Into::into).join("debug");
    let programs = [&[TOOLS], run].concat();
    if programs.iter().any(|program| !directory.join(program).exists()) {
        terminal::line("Building the programs for this command. This takes some minutes, but only once.");
    }
    let mut build = process::Command::new("cargo");
    // With `--package`, Cargo would compile many dependencies again, with fewer features.
    build.args(["build", "--quiet", "--manifest-path"]).arg(root()?.join("Cargo.toml"));
    build.args(programs.iter().flat_map(|program| ["--bin", program]));
    ensure!(leave_package(&mut build).status()?.success(), "the programs can't be built");
    Err(leave_package(process::Command::new(directory.join(TOOLS)).args(arguments)).exec().into())
}

/// Removes the variables with which `cargo run` describes this package. Some build scripts, such as the one of `ring`, read them.
/// If they change, Cargo builds the crate and everything that depends on it again.
fn leave_package(command: &mut process::Command) -> &mut process::Command {
    let names = env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    for name in names.filter(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")) {
        command.env_remove(name);
    }
    command
}
