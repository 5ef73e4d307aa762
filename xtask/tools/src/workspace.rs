//! Helpers for querying the workspace and running commands in it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
pub(crate) use telemetry_testkit::{Receiver, Running};
use xshell::{Shell, cmd};
pub(crate) use xtask::{root, target};

/// Selects all crates, with the features that `cargo test --workspace` leaves out.
pub(crate) const ALL: [&str; 3] = ["--workspace", "--features", "telemetry-receiver/postgres"];

/// The Cargo profile of the programs that are shipped and measured. Its output directory has the same name.
pub(crate) const DIST_PROFILE: &str = "dist";

/// A package, as `cargo metadata` describes it.
#[derive(Deserialize)]
pub(crate) struct Package {
    pub(crate) name: String,
    pub(crate) version: String,
    pub(crate) manifest_path: PathBuf,
    pub(crate) features: BTreeMap<String, Vec<String>>,
    pub(crate) targets: Vec<Target>,
    /// The registry or repository that it comes from, or `None` for a package of this workspace.
    pub(crate) source: Option<String>,
    pub(crate) links: Option<String>,
    pub(crate) license: Option<String>,
    #[cfg(test)]
    pub(crate) repository: Option<String>,
    /// The registries that it may be published to, or `None` for any.
    publish: Option<Vec<String>>,
}

impl Package {
    pub(crate) fn is_published(&self) -> bool {
        self.publish.is_none()
    }
}

/// A library, program, test or example of a package.
#[derive(Deserialize)]
pub(crate) struct Target {
    pub(crate) name: String,
    kind: Vec<String>,
}

impl Target {
    /// Returns `true` if the target is of this kind, such as `lib` or `test`.
    pub(crate) fn is(&self, kind: &str) -> bool {
        self.kind.iter().any(|own| own == kind)
    }
}

#[derive(Deserialize)]
struct Metadata {
    packages: Vec<Package>,
}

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

/// Returns the packages of this workspace.
pub(crate) fn packages() -> Result<Vec<Package>> {
    read_packages(&["--no-deps"])
}

/// Returns the workspace's packages and all their dependencies for `target`.
pub(crate) fn packages_with_dependencies(target: &str) -> Result<Vec<Package>> {
    read_packages(&["--filter-platform", target])
}

fn read_packages(options: &[&str]) -> Result<Vec<Package>> {
    let shell = shell()?;
    let text = cmd!(shell, "cargo metadata --locked --quiet --format-version 1 {options...}").quiet().read()?;
    let metadata: Metadata = serde_json::from_str(&text)?;
    Ok(metadata.packages)
}

/// Returns the names of all integration test targets.
pub(crate) fn test_targets() -> Result<BTreeSet<String>> {
    let targets = packages()?.into_iter().flat_map(|package| package.targets);
    Ok(targets.filter(|target| target.is("test")).map(|target| target.name).collect())
}

/// Returns the hash of the commit that is checked out.
pub(crate) fn head(shell: &Shell) -> Result<String> {
    Ok(cmd!(shell, "git rev-parse HEAD").quiet().read()?)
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
