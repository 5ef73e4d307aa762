//! Measures the cost of clean release builds, and updates the manual's tables with the results.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context, Result};
use xshell::{Shell, cmd};

use super::process;
use crate::terminal::line;
use crate::workspace;

const PAGE: &str = "docs/reference/benchmarks.md";

/// How much the CPU time of identical builds can vary on a shared machine.
const NOISE_PERCENT: u64 = 20;

pub(super) struct BuildCost {
    crates: usize,
    pub(super) bytes: u64,
    /// The build time, summed over all cores.
    cpu_seconds: u64,
}

impl BuildCost {
    /// Measures a clean build of `program` with only `features`. `shell` must be in the program's workspace.
    pub(super) fn measure(shell: &Shell, program: &str, features: &str) -> Result<Self> {
        let scratch = tempfile::tempdir_in(workspace::target()?)?;
        let options = ["--package", program, "--no-default-features", "--features", features];

        // This also downloads the crates, which must not count as build time.
        let tree = cmd!(shell, "cargo tree {options...} --edges normal,build --prefix none --no-dedupe");
        let crates = tree.quiet().read()?.lines().collect::<BTreeSet<_>>().len();

        let before = process::cpu_time_of_children()?;
        let build = cmd!(shell, "cargo build --quiet --release {options...}");
        build.env("CARGO_TARGET_DIR", scratch.path()).quiet().run()?;
        let cpu_time = process::cpu_time_of_children()? - before;

        let bytes = fs::metadata(scratch.path().join("release").join(program))?.len();
        let cost = Self { crates, bytes, cpu_seconds: cpu_time.as_secs() };
        let name = if features.is_empty() { "none" } else { features };
        line(cost.row(name).trim_end());
        Ok(cost)
    }

    pub(super) fn row(&self, name: &str) -> String {
        format!("| {name} | {} | {:.2} MB | {} s |\n", self.crates, self.bytes as f64 / 1e6, self.cpu_seconds)
    }

    /// Formats a table row that shows the increase over `baseline`.
    pub(super) fn delta_row(&self, name: &str, baseline: &Self) -> String {
        let crates = self.crates - baseline.crates;
        let kilobytes = (self.bytes as f64 - baseline.bytes as f64) / 1e3;
        let seconds = self.cpu_seconds.saturating_sub(baseline.cpu_seconds);
        let noise = baseline.cpu_seconds * NOISE_PERCENT / 100;

        let time = if seconds < noise { format!("< {noise} s") } else { format!("+{seconds} s") };
        format!("| {name} | +{crates} | {kilobytes:+.0} kB | {time} |\n")
    }
}

/// Replaces the text between `<!-- NAME -->` and `<!-- /NAME -->` on the benchmarks page.
pub(super) fn replace_table(name: &str, table: &str) -> Result<()> {
    let page = workspace::root()?.join(PAGE);
    let text = fs::read_to_string(&page)?;
    let begin = format!("<!-- {name} -->\n");
    let end = format!("<!-- /{name} -->");

    let (before, rest) = text.split_once(&begin).context("the page has no table")?;
    let (_, after) = rest.split_once(&end).context("the table has no end")?;
    Ok(fs::write(page, format!("{before}{begin}{table}{end}{after}"))?)
}
