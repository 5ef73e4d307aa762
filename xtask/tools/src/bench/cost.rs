//! Measures the cost of release builds, and updates the manual's tables with the results.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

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
    /// Measures a clean release build of `program` with only `features`. `shell` must be in the program's workspace.
    pub(super) fn measure(shell: &Shell, program: &str, features: &str) -> Result<Self> {
        let target = tempfile::tempdir_in(workspace::target()?)?;
        Self::measure_in(target.path(), "release", shell, program, features)
    }

    /// Measures a build in the directory `target`. Its time excludes the crates that earlier builds have left there.
    pub(super) fn measure_in(
        target: &Path,
        profile: &str,
        shell: &Shell,
        program: &str,
        features: &str,
    ) -> Result<Self> {
        let options = ["--package", program, "--no-default-features", "--features", features];

        // This also downloads the crates, which must not count as build time.
        let tree = cmd!(shell, "cargo tree {options...} --edges normal,build --prefix none --no-dedupe");
        let crates = tree.quiet().read()?.lines().collect::<BTreeSet<_>>().len();

        let before = process::cpu_time_of_children()?;
        let build = cmd!(shell, "cargo build --quiet --profile {profile} {options...}");
        build.env("CARGO_TARGET_DIR", target).quiet().run()?;
        let cpu_time = process::cpu_time_of_children()? - before;

        let bytes = fs::metadata(target.join(profile).join(program))?.len();
        let cost = Self { crates, bytes, cpu_seconds: cpu_time.as_secs() };
        let name = if features.is_empty() { "none" } else { features };
        line(format_args!("{name}: {crates} crates, {bytes} bytes, {} s", cost.cpu_seconds));
        Ok(cost)
    }

    /// Formats the table cells for the crates and the binary size.
    pub(super) fn size_cells(&self) -> String {
        format!("{} | {:.2} MB", self.crates, self.bytes as f64 / 1e6)
    }

    /// Formats the same cells as an increase over `baseline`.
    pub(super) fn delta_size_cells(&self, baseline: &Self) -> String {
        let crates = self.crates - baseline.crates;
        let kilobytes = (self.bytes as f64 - baseline.bytes as f64) / 1e3;
        format!("+{crates} | {kilobytes:+.0} kB")
    }

    /// Formats a table row that also includes the build time.
    pub(super) fn row(&self, name: &str) -> String {
        format!("| {name} | {} | {} s |\n", self.size_cells(), self.cpu_seconds)
    }

    /// Formats the same row as an increase over `baseline`.
    pub(super) fn delta_row(&self, name: &str, baseline: &Self) -> String {
        let seconds = self.cpu_seconds.saturating_sub(baseline.cpu_seconds);
        let noise = baseline.cpu_seconds * NOISE_PERCENT / 100;

        let time = if seconds < noise { format!("< {noise} s") } else { format!("+{seconds} s") };
        format!("| {name} | {} | {time} |\n", self.delta_size_cells(baseline))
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
