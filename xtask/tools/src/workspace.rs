//! Directories, builds and running programs of the workspace.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use telemetry_testkit::{Fleet, required_variables};
use xshell::{Shell, cmd};
pub(crate) use xtask::root;

use crate::system;

/// Selects all crates, with the features that `cargo test --workspace` leaves out.
pub(crate) const ALL: [&str; 3] = ["--workspace", "--features", "telemetry-receiver/postgres"];

/// A shell in the root of the workspace.
pub(crate) fn shell() -> Result<Shell> {
    let shell = Shell::new()?;
    shell.change_dir(root()?);
    Ok(shell)
}

/// The target directory. Fixtures use it, too.
pub(crate) fn target() -> Result<PathBuf> {
    let own = std::env::var_os("CARGO_TARGET_DIR").map(PathBuf::from);
    own.map_or_else(|| Ok(root()?.join("target")), Ok)
}

/// Runs a unit test of a program that writes files. The shell is in the workspace or a copy of it.
pub(crate) fn run_test(shell: &Shell, program: &str, test: &str) -> Result<()> {
    // The features of other projects' crates stay the same, so that Cargo does not compile them again.
    let packages = ["--package", program, "--package", "workspace-hack"];
    let tests = cmd!(shell, "cargo test --quiet {packages...} --lib --bins {test}").env("UPDATE_EXPECT", "1");
    let output = tests.env("CARGO_TARGET_DIR", target()?).quiet().ignore_status().output()?;

    let printed = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "{printed}{}", String::from_utf8_lossy(&output.stderr));
    ensure!(passed_tests(&printed) > 0, "{program} has no test {test}");
    Ok(())
}

/// How many tests passed, by the output of `cargo test`.
pub(crate) fn passed_tests(printed: &str) -> usize {
    let passed = printed.split("test result: ok. ").skip(1).filter_map(|result| result.split(' ').next());
    passed.flat_map(str::parse::<usize>).sum()
}

/// The packages of this workspace, as `cargo metadata` describes them.
pub(crate) fn packages() -> Result<Vec<Value>> {
    read_packages(&["--no-deps"])
}

/// The same, with all packages that they depend on for a target.
pub(crate) fn packages_with_dependencies(target: &str) -> Result<Vec<Value>> {
    read_packages(&["--filter-platform", target])
}

fn read_packages(options: &[&str]) -> Result<Vec<Value>> {
    let shell = shell()?;
    let text = cmd!(shell, "cargo metadata --quiet --format-version 1 {options...}").quiet().read()?;
    let mut metadata: Value = serde_json::from_str(&text)?;
    Ok(serde_json::from_value(metadata["packages"].take())?)
}

/// The names of all files and folders with integration tests.
pub(crate) fn test_targets() -> Result<BTreeSet<String>> {
    let packages = packages()?;
    let targets = packages.iter().filter_map(|package| package["targets"].as_array()).flatten();
    let names = targets.filter(|target| target["kind"][0] == "test").filter_map(|target| target["name"].as_str());
    Ok(names.map(str::to_owned).collect())
}

/// Copies the files that are committed, or added to the next commit.
pub(crate) fn copy_source(to: &Path) -> Result<()> {
    let shell = shell()?;
    shell.remove_path(to)?;
    Ok(cmd!(shell, "git checkout-index --all --prefix={to}/").quiet().run()?)
}

/// A process that ends with this value.
pub(crate) struct Running(pub(crate) Child);

impl Running {
    /// Its directory in `/proc`.
    pub(crate) fn directory(&self) -> PathBuf {
        Path::new("/proc").join(self.0.id().to_string())
    }

    /// Stops the process, and waits until it has ended.
    pub(crate) fn stop(&mut self) -> Result<()> {
        system::stop(&mut self.0)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Runs a command. Errors contain its output.
pub(crate) fn succeed(command: &mut Command) -> Result<()> {
    let output = command.output().with_context(|| format!("{command:?}"))?;
    let printed = [output.stdout, output.stderr].concat();
    ensure!(output.status.success(), "{command:?}: {}\n{}", output.status, String::from_utf8_lossy(&printed));
    Ok(())
}

/// A running receiver with a new database, for the demo and for measurements.
pub(crate) struct Receiver {
    pub(crate) process: Running,
    program: PathBuf,
    directory: PathBuf,
    /// Where it takes reports, and its dashboard.
    pub(crate) urls: [String; 2],
}

impl Receiver {
    /// Starts it in a directory. The variables of the caller don't count.
    pub(crate) fn start(program: &Path, directory: &Path, options: &[&str]) -> Result<Self> {
        let log = directory.join("log");
        let mut command = Command::new(program);
        command.env_clear().envs(required_variables()).current_dir(directory).stderr(File::create(&log)?);
        command.args(["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"]).args(options);
        let program = program.to_owned();
        let directory = directory.to_owned();
        let mut receiver = Self { process: Running(command.spawn()?), program, directory, urls: Default::default() };

        while receiver.urls.iter().any(String::is_empty) {
            ensure!(receiver.process.0.try_wait()?.is_none(), "the receiver exited:\n{}", fs::read_to_string(&log)?);
            sleep(Duration::from_millis(20));

            let text = fs::read_to_string(&log)?;
            let url_after = |phrase: &str| text.lines().find_map(|line| Some(line.split_once(phrase)?.1.to_owned()));

            // Benchmarks also start earlier releases, which word these lines differently.
            let reports = url_after("Accepting reports at ").or_else(|| url_after("Taking reports at "));
            let dashboard = url_after("Serving the dashboard at ").or_else(|| url_after("The dashboard is at "));
            receiver.urls = [reports, dashboard].map(Option::unwrap_or_default);
        }
        Ok(receiver)
    }

    /// Imports the reports of a fleet, and returns what the command prints.
    pub(crate) fn import(&self, fleet: &Fleet, options: &[&str]) -> Result<String> {
        let mut import = Command::new(&self.program);
        import.env_clear().envs(required_variables()).current_dir(&self.directory).args(["import", "-"]).args(options);
        let mut import = import.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;

        let mut input = BufWriter::new(import.stdin.take().context("no input")?);
        fleet.export(&mut input)?;
        input.flush()?;
        drop(input);

        let output = import.wait_with_output()?;
        ensure!(output.status.success(), "the import failed");
        Ok(String::from_utf8(output.stdout)?)
    }
}
