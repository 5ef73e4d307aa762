//! Runs checks, summarizes the results, and locates required tools. A failed check doesn't stop the others.

use std::env;
use std::panic::resume_unwind;
use std::path::PathBuf;
use std::process::Output;
use std::thread::{self, Scope, ScopedJoinHandle};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use xshell::cmd;

use crate::terminal::{headline, line};
use crate::{system, workspace};

/// The error that marks a check as skipped on this machine. It holds the reason.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Skipped(pub(crate) String);

/// Prints a step's heading. Pass `usual_time` for steps that take more than ten seconds.
pub(crate) fn begin(name: &str, usual_time: Option<&str>) {
    match usual_time {
        Some(time) => headline(format_args!("{name} (usually {time})")),
        None => headline(name),
    }
}

/// The number of passed checks, and the names of the failed and skipped ones.
#[derive(Default)]
pub(crate) struct Tally {
    passed: usize,
    failed: Vec<String>,
    skipped: Vec<String>,
}

impl Tally {
    /// Runs the checks and prints a summary. Returns an error if any of them failed.
    pub(crate) fn run(checks: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        let mut tally = Self::default();
        checks(&mut tally)?;
        tally.finish()
    }

    /// Runs a single check under its own heading.
    pub(crate) fn step(&mut self, name: &str, usual_time: Option<&str>, step: impl FnOnce() -> Result<()>) {
        begin(name, usual_time);
        self.check(name, step);
    }

    /// Runs a check and prints its result.
    pub(crate) fn check(&mut self, name: &str, check: impl FnOnce() -> Result<()>) {
        let start = Instant::now();
        let result = check();
        let seconds = start.elapsed().as_secs_f64();

        match result {
            Ok(()) => {
                self.passed += 1;
                line(format_args!("passed   {name} ({seconds:.1} s)"));
            }
            Err(error) if error.is::<Skipped>() => {
                line(format_args!("skipped  {name}: {error}"));
                self.skipped.push(format!("{name}: {error}"));
            }
            Err(error) => {
                line(format_args!("FAILED   {name} ({seconds:.1} s): {error:#}"));
                self.failed.push(name.to_owned());
            }
        }
    }

    /// Runs `cargo test` once per argument list in `runs`, in parallel, because the tests mostly wait. Prints the
    /// output of failing test binaries, and records any skipped tests.
    pub(crate) fn tests(
        &mut self,
        name: &str,
        usual_time: Option<&str>,
        runs: &[Vec<&str>],
        variables: &[(&str, &str)],
    ) {
        let mut skipped = Vec::new();
        self.step(name, usual_time, || {
            let mut passed = 0;
            let mut failed_runs = 0;
            for output in run_tests_in_parallel(runs, variables)? {
                let stdout = String::from_utf8_lossy(&output.stdout);
                let stderr = String::from_utf8_lossy(&output.stderr);

                passed += workspace::passed_tests(&stdout);
                skipped.extend(stderr.lines().filter(|text| text.starts_with("Skipped")).map(str::to_owned));
                if !output.status.success() {
                    failed_runs += 1;
                    print_failures(&stdout, &stderr);
                }
            }

            ensure!(failed_runs == 0, "{failed_runs} of {} runs of `cargo test` failed", runs.len());
            ensure!(passed > 0, "no test matches this name");

            // Mimic Cargo's summary line for tools that parse the log.
            line(format_args!("         test result: ok. {passed} passed; 0 failed"));
            Ok(())
        });

        self.skipped.append(&mut skipped);
    }

    /// Like [`Self::tests`] with a single run, but only if `requirement` is met. Otherwise, its error is the result.
    pub(crate) fn tests_if(&mut self, requirement: Result<()>, name: &str, usual_time: Option<&str>, run: Vec<&str>) {
        match requirement {
            Ok(()) => self.tests(name, usual_time, &[run], &[]),
            Err(error) => self.check(name, || Err(error)),
        }
    }

    /// Runs `test` and `compile` concurrently, because tests mostly wait. `compile` gets a lower CPU priority.
    pub(crate) fn run_concurrently<T>(
        &mut self,
        test: impl FnOnce(&mut Self) -> T,
        compile: impl FnOnce(&mut Self) + Send,
    ) -> T {
        thread::scope(|scope| {
            let compiling = Background::start(scope, |tally| {
                system::lower_priority();
                compile(tally);
            });
            let result = test(self);
            self.wait_for(compiling);
            result
        })
    }

    /// Waits for background checks to finish, and adds their results.
    pub(crate) fn wait_for(&mut self, background: Background<'_>) {
        let mut other = background.0.join().unwrap_or_else(|panic| resume_unwind(panic));

        self.passed += other.passed;
        self.failed.append(&mut other.failed);
        self.skipped.append(&mut other.skipped);
    }

    /// Ends the run here if a check failed.
    pub(crate) fn stop_if_failed(&mut self) -> Result<()> {
        if self.failed.is_empty() { Ok(()) } else { std::mem::take(self).finish() }
    }

    fn finish(self) -> Result<()> {
        if !self.skipped.is_empty() {
            line(format_args!("\n{} skipped:\n{}", self.skipped.len(), self.skipped.join("\n")));
        }

        ensure!(self.failed.is_empty(), "failed: {}", self.failed.join(", "));
        line(format_args!("\nchecks passed: {}", self.passed));
        Ok(())
    }

    /// Ends the run, treating skipped checks as failures.
    pub(crate) fn finish_without_skips(mut self) -> Result<()> {
        self.failed.append(&mut self.skipped);
        self.finish()
    }
}

/// Checks that run on their own thread.
#[must_use = "pass it to `Tally::wait_for`, or its failures are lost"]
pub(crate) struct Background<'scope>(ScopedJoinHandle<'scope, Tally>);

impl<'scope> Background<'scope> {
    pub(crate) fn start(scope: &'scope Scope<'scope, '_>, checks: impl FnOnce(&mut Tally) + Send + 'scope) -> Self {
        Self(scope.spawn(|| {
            let mut tally = Tally::default();
            checks(&mut tally);
            tally
        }))
    }
}

fn run_tests_in_parallel(runs: &[Vec<&str>], variables: &[(&str, &str)]) -> Result<Vec<Output>> {
    thread::scope(|scope| {
        let threads: Vec<_> = runs.iter().map(|arguments| scope.spawn(|| run_tests(arguments, variables))).collect();
        threads.into_iter().map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic))).collect()
    })
}

/// Prints stderr, and the output of every test binary without an "ok" result, which includes those that crashed.
fn print_failures(stdout: &str, stderr: &str) {
    line(stderr);
    for program in stdout.split("\nrunning ") {
        if !program.contains("test result: ok") {
            line(program);
        }
    }
}

fn run_tests(arguments: &[&str], variables: &[(&str, &str)]) -> Result<Output> {
    let shell = workspace::shell()?;
    let tests =
        cmd!(shell, "cargo test --locked --quiet --no-fail-fast {arguments...}").envs(variables.iter().copied());
    Ok(tests.quiet().ignore_status().output()?)
}

/// Skips the check if one of these programs is not in `PATH`.
pub(crate) fn require_programs(tools: &[&str]) -> Result<()> {
    let path = env::var_os("PATH").unwrap_or_default();
    let is_missing = |tool: &&&str| {
        !env::split_paths(&path).any(|directory| directory.join(format!("{tool}{}", env::consts::EXE_SUFFIX)).is_file())
    };

    let missing: Vec<_> = tools.iter().filter(is_missing).copied().collect();
    ensure!(missing.is_empty(), Skipped(format!("{} is not installed", missing.join(", "))));
    Ok(())
}

/// Returns the path of a tool from crates.io. If this version is missing, installs it into the target directory.
pub(crate) fn ensure_installed(name: &str, version: &str) -> Result<PathBuf> {
    let shell = workspace::shell()?;
    let root = workspace::target()?.join("tools");
    let tool = root.join("bin").join(name);

    let stdout = cmd!(shell, "{tool} --version").quiet().ignore_stderr().read();
    if stdout.is_ok_and(|stdout| stdout.split_whitespace().any(|word| word == version)) {
        return Ok(tool);
    }

    line(format_args!("Installing {name} {version}"));
    // An optimized build would take longer than it saves.
    cmd!(shell, "cargo install --quiet --locked --debug {name} --version {version} --root {root}")
        .env("CARGO_PROFILE_DEV_DEBUG", "0")
        .quiet()
        .run()
        .with_context(|| format!("can't install {name} {version}"))?;
    Ok(tool)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_in_concurrent_check_is_reported() {
        let mut tally = Tally::default();
        tally.run_concurrently(
            |tally| tally.check("tests", || Ok(())),
            // A check that really failed would print `FAILED` in the log of a passing run.
            |tally| tally.failed.push("compiling".to_owned()),
        );

        assert_eq!(tally.passed, 1);
        assert_eq!(tally.finish().unwrap_err().to_string(), "failed: compiling");
    }
}
