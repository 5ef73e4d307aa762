//! Builds the examples and the fixtures, which are outside the workspace, and runs their programs.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use telemetry_testkit::required_variables;
use xtask::programs::program;

use crate::workspace::{self, root, succeed, target};

/// Without `--tests`, Cargo would ignore the features of `workspace-hack`.
const BUILD: &[&str] = &["build", "--bins", "--tests"];

/// A package outside the workspace. It is built with the workspace's lock file and target directory.
pub(super) struct Package {
    directory: PathBuf,
}

impl Package {
    /// Uses the package in place, with exactly the dependencies and features in its manifest.
    pub(super) fn unchanged(directory: &str) -> Result<Self> {
        Ok(Self { directory: root()?.join(directory) })
    }

    /// Copies the package, so that a case can change it.
    pub(super) fn copied(directory: &str) -> Result<Self> {
        let original = root()?.join(directory);
        let copy = Self { directory: original.join("target/copy") };
        workspace::shell()?.remove_path(&copy.directory)?;
        copy_package(&original, &copy.directory)?;

        // The copy is two directories deeper than the original.
        copy.replace_in_manifest("path = \"..", "path = \"../../..")?;
        Ok(copy)
    }

    /// Copies the package and adds `workspace-hack` as a dev-dependency.
    ///
    /// Third-party crates then have the same features as in the workspace, so Cargo doesn't recompile them.
    pub(super) fn sharing_dependencies(directory: &str) -> Result<Self> {
        let copy = Self::copied(directory)?;

        let manifest = copy.directory.join("Cargo.toml");
        let text = fs::read_to_string(&manifest)?;
        let hack = root()?.join("xtask/workspace-hack");
        fs::write(manifest, format!("{text}\n[dev-dependencies.workspace-hack]\npath = {hack:?}\n"))?;

        Ok(copy)
    }

    /// Replaces text in the manifest. Call this only on a copy.
    pub(super) fn replace_in_manifest(&self, old: &str, new: &str) -> Result<()> {
        self.replace_in("Cargo.toml", old, new)
    }

    /// Replaces text in one of the package's files. Call this only on a copy.
    pub(super) fn replace_in(&self, file: &str, old: &str, new: &str) -> Result<()> {
        let path = self.directory.join(file);
        Ok(fs::write(&path, fs::read_to_string(&path)?.replace(old, new))?)
    }

    pub(super) fn cargo(&self, arguments: &[&str]) -> Result<()> {
        succeed(self.command(arguments)?.arg("--quiet"))
    }

    /// Builds the package and returns the path of the binary `name`.
    pub(super) fn build(&self, name: &str) -> Result<PathBuf> {
        self.cargo(BUILD)?;
        program(name)
    }

    /// Builds the package and returns Cargo's stderr, including the warnings that `--quiet` would hide.
    pub(super) fn build_with_warnings(&self) -> Result<String> {
        let output = self.command(BUILD)?.args(["--color", "never"]).output()?;
        let printed = String::from_utf8_lossy_owned(output.stderr);
        ensure!(output.status.success(), "{printed}");
        Ok(printed)
    }

    /// Returns the name and version of each crate that a build compiles. The options are for `cargo tree`.
    pub(super) fn crates(&self, options: &[&str]) -> Result<BTreeSet<(String, String)>> {
        let mut tree = self.command(&["tree", "--edges", "normal,build", "--prefix", "none", "--no-dedupe"])?;
        let tree = output_of(tree.args(options))?;

        let crates = tree.lines().filter_map(|line| line.split_once(' '));
        Ok(crates.map(|(name, version)| (name.to_owned(), version.to_owned())).collect())
    }

    fn command(&self, arguments: &[&str]) -> Result<Command> {
        fs::copy(root()?.join("Cargo.lock"), self.directory.join("Cargo.lock"))?;

        let mut cargo = Command::new("cargo");
        cargo.args(arguments).current_dir(&self.directory).env("CARGO_TARGET_DIR", target()?);
        Ok(cargo)
    }
}

/// Returns a command with a cleared environment, so that it can't inherit an opt-out variable or reach a service.
pub(super) fn isolated(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.env_clear().envs(required_variables());
    command
}

/// Runs a command that must succeed, and returns its standard output.
pub(super) fn output_of(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("{command:?}"))?;
    ensure!(output.status.success(), "{command:?}: {}\n{}", output.status, String::from_utf8_lossy(&output.stderr));

    Ok(String::from_utf8(output.stdout)?)
}

/// Copies a directory recursively, skipping `target`.
fn copy_package(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;

    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let copy = to.join(entry.file_name());

        if !entry.file_type()?.is_dir() {
            // `fs::copy` preserves the mtime on some systems, which could make Cargo reuse a stale build.
            fs::write(copy, fs::read(entry.path())?)?;
        } else if entry.file_name() != "target" {
            copy_package(&entry.path(), &copy)?;
        }
    }
    Ok(())
}
