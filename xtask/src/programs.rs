//! Builds the workspace's programs without compiling any dependency twice.

use std::env::{self, consts::EXE_SUFFIX};
use std::path::PathBuf;
use std::process::Command;

use anyhow::Result;

use crate::{root, target};

/// Returns the Cargo command that builds these programs.
pub fn cargo_build(programs: &[&str]) -> Result<Command> {
    let mut cargo = Command::new("cargo");

    // With `--package`, Cargo would compile many dependencies again, with fewer features.
    cargo.args(["build", "--manifest-path"]).arg(root()?.join("Cargo.toml"));
    for program in programs {
        cargo.args(["--bin", program]);
    }

    remove_package_variables(&mut cargo);
    Ok(cargo)
}

/// Returns the path of a program's debug build.
pub fn program(name: &str) -> Result<PathBuf> {
    Ok(target()?.join("debug").join(format!("{name}{EXE_SUFFIX}")))
}

/// Removes the package environment variables that `cargo run` sets. Some build scripts, such as `ring`'s, track them,
/// so a change would rebuild that crate and all its dependents.
pub fn remove_package_variables(command: &mut Command) {
    let names = env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    for name in names.filter(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")) {
        command.env_remove(name);
    }
}
