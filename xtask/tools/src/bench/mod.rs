//! `cargo xtask bench [part]`: measures performance, and compares it with budgets and with similar programs.
//!
//! Machines differ in speed by a factor of two or more, so timing budgets are relative to a baseline from the same run.
//! The exceptions are limits that the manual guarantees.

mod agent;
mod connection;
mod cost;
mod dashboard;
mod features;
mod library;
mod pgbench;
mod process;
mod receiver;

use std::fs;
use std::path::{Path, PathBuf};
use std::thread::available_parallelism;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use xshell::cmd;
use xtask::Part;

use crate::terminal::{headline, line};
use crate::workspace::{self, DIST_PROFILE};

/// Measures one part. Without a part, measures all except those that compare builds.
pub(crate) fn run(part: Option<Part>, other_receiver: Option<&Path>) -> Result<()> {
    ensure!(cfg!(target_os = "linux"), "the benchmarks read /proc, so they need Linux");
    // The path must be absolute, because each receiver runs in its own working directory.
    let absolute = |path: &Path| path.canonicalize().with_context(|| format!("can't find {}", path.display()));
    let other_receiver = other_receiver.map(absolute).transpose()?;
    headline(describe_machine()?);

    let parts = match part {
        Some(part) => vec![part],
        None => vec![Part::Agent, Part::Receiver, Part::Dashboard],
    };
    let mut budgets = Budgets::default();
    for part in parts {
        match part {
            Part::Agent => agent::measure(&mut budgets)?,
            Part::Receiver => receiver::measure(other_receiver.as_deref(), &mut budgets)?,
            Part::Dashboard => dashboard::measure(other_receiver.as_deref(), &mut budgets)?,
            Part::Features => features::measure()?,
            Part::Library => library::measure(&mut budgets)?,
        }
    }

    ensure!(budgets.exceeded == 0, "{} measurements exceeded their budget", budgets.exceeded);
    Ok(())
}

/// Describes the CPU and load average, which are needed to compare results between runs.
fn describe_machine() -> Result<String> {
    let processors = fs::read_to_string("/proc/cpuinfo")?;
    let model = processors.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let model = model.map_or("unknown processor", |(_, model)| model);

    let loads = fs::read_to_string("/proc/loadavg")?;
    let load = loads.split(' ').next().unwrap_or_default();

    Ok(format!("{model}, {} cores, load {load}", available_parallelism()?))
}

/// Prints a measured value with its unit.
fn show(label: &str, value: f64, unit: &str) {
    line(format_args!("{label:<54} {value:>10.2} {unit}"));
}

/// Counts the values that are over their budget.
#[derive(Default)]
struct Budgets {
    exceeded: usize,
}

impl Budgets {
    /// Prints a measurement with its budget and figures from similar programs, and counts it if it is over budget.
    fn check(&mut self, label: &str, value: f64, unit: &str, budget: f64, comparison: &str) {
        let mut mark = "";
        if value > budget {
            self.exceeded += 1;
            mark = "OVER ";
        }
        show(label, value, format!("{unit:<4} {mark}≤ {budget}  {comparison}").trim_end());
    }
}

/// Builds a program with the profile of the packages, and returns its path.
fn build(program: &str, features: &[&str]) -> Result<PathBuf> {
    let shell = workspace::shell()?;
    cmd!(shell, "cargo build --locked --quiet --profile {DIST_PROFILE} --package {program} {features...}")
        .quiet()
        .run()?;
    Ok(workspace::target()?.join(DIST_PROFILE).join(program))
}

fn milliseconds(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
