//! Helpers for querying the workspace and running commands in it.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
pub(crate) use telemetry_testkit::{Receiver, Running};
use xshell::{Shell, cmd};
pub(crate) use xtask::{root, target};

/// Selects all crates, with the features that `cargo test --workspace` leaves out.
pub(crate) const ALL: [&str; 3] = ["--workspace", "--features", "telemetry-receiver/postgres"];

/// Returns a shell whose working directory is the workspace root.
pub(crate) fn shell() -> Result<Shell> {
    let shell = Shell::new()?;
    shell.change_dir(root()?);
    Ok(shell)
}

/// Runs a unit test to regenerate files. `packages` are the Cargo options that select its crate.
pub(crate) fn run_test(packages: &[&str], test: &str) -> Result<()> {
    let shell = shell()?;
    let tests = cmd!(shell, "cargo test --locked --quiet {packages...} --lib --bins {test}").env("UPDATE_EXPECT", "1");
    let output = tests.env("CARGO_TARGET_DIR", target()?).quiet().ignore_status().output()?;

    let printed = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "{printed}{}", String::from_utf8_lossy(&output.stderr));
    ensure!(passed_tests(&printed) > 0, "there is no test {test}");
    Ok(())
}

/// Parses the number of passed tests from the output of `cargo test`.
pub(crate) fn passed_tests(printed: &str) -> usize {
    let passed = printed.split("test result: ok. ").skip(1).filter_map(|result| result.split(' ').next());
    passed.flat_map(str::parse::<usize>).sum()
}

/// The packages of this workspace, as `cargo metadata` describes them.
pub(crate) fn packages() -> Result<Vec<Value>> {
    read_packages(&["--no-deps"])
}

/// Returns the workspace's packages and all their dependencies for `target`.
pub(crate) fn packages_with_dependencies(target: &str) -> Result<Vec<Value>> {
    read_packages(&["--filter-platform", target])
}

fn read_packages(options: &[&str]) -> Result<Vec<Value>> {
    let shell = shell()?;
    let text = cmd!(shell, "cargo metadata --locked --quiet --format-version 1 {options...}").quiet().read()?;
    let mut metadata: Value = serde_json::from_str(&text)?;
    Ok(serde_json::from_value(metadata["packages"].take())?)
}

/// Returns the names of all integration test targets.
pub(crate) fn test_targets() -> Result<BTreeSet<String>> {
    let packages = packages()?;
    let targets = packages.iter().filter_map(|package| package["targets"].as_array()).flatten();
    let names = targets.filter(|target| target["kind"][0] == "test").filter_map(|target| target["name"].as_str());
    Ok(names.map(str::to_owned).collect())
}

/// Copies all committed and staged files to `to`.
pub(crate) fn copy_source(to: &Path) -> Result<()> {
    let shell = shell()?;
    shell.remove_path(to)?;
    Ok(cmd!(shell, "git checkout-index --all --prefix={to}/").quiet().run()?)
}

pub(crate) fn list_files_recursively(directory: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();

    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(list_files_recursively(&path)?);
        } else {
            files.push(path);
        }
    }
    Ok(files)
}

/// Runs a command. Errors contain its output.
pub(crate) fn succeed(command: &mut Command) -> Result<()> {
    let output = command.output().with_context(|| format!("{command:?}"))?;
    let printed = [output.stdout, output.stderr].concat();
    ensure!(output.status.success(), "{command:?}: {}\n{}", output.status, String::from_utf8_lossy(&printed));
    Ok(())
}
