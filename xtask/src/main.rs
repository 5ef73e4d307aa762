//! `cargo xtask <command>`.

mod new;

use std::env::{self, consts::EXE_SUFFIX};
use std::ffi::OsString;
use std::process::{self, ExitCode};

use anyhow::{Result, ensure};
use xtask::{Command, Kind, PROGRAMS, root, terminal};

/// The program with all commands except `new`.
const TOOLS: &str = "xtask-tools";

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

/// Builds [`TOOLS`], and hands over to it. Also builds the programs that the command needs, because several builds in a
/// row would use all cores for less of the time.
fn run_tools(arguments: impl IntoIterator<Item = OsString>, needed_programs: &[&str]) -> Result<()> {
    let directory = env::var_os("CARGO_TARGET_DIR").map_or(root()?.join("target"), Into::into).join("debug");
    let path_of = |program: &str| directory.join(format!("{program}{EXE_SUFFIX}"));

    let programs = [&[TOOLS], needed_programs].concat();
    if programs.iter().any(|program| !path_of(program).exists()) {
        terminal::line("Building the programs for this command. The first build takes a few minutes.");
    }

    let mut build = process::Command::new("cargo");
    // With `--package`, Cargo would compile many dependencies again, with fewer features.
    build.args(["build", "--manifest-path"]).arg(root()?.join("Cargo.toml"));
    for program in programs {
        build.args(["--bin", program]);
    }
    remove_package_variables(&mut build);
    ensure!(build.status()?.success(), "can't build the programs");

    let mut tools = process::Command::new(path_of(TOOLS));
    tools.args(arguments);
    remove_package_variables(&mut tools);
    hand_over(&mut tools)
}

/// Removes the variables with which `cargo run` describes this package. Some build scripts, such as the one of `ring`,
/// read them. If they change, Cargo builds the crate and everything that depends on it again.
fn remove_package_variables(command: &mut process::Command) {
    let names = env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    for name in names.filter(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")) {
        command.env_remove(name);
    }
}

/// Replaces this process, so that a signal for it reaches the command.
#[cfg(unix)]
fn hand_over(command: &mut process::Command) -> Result<()> {
    Err(std::os::unix::process::CommandExt::exec(command).into())
}

/// Ends with the exit code of the command. Ctrl+C reaches all processes of a console.
#[cfg(windows)]
fn hand_over(command: &mut process::Command) -> Result<()> {
    process::exit(command.status()?.code().unwrap_or(1))
}
