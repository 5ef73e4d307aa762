//! What each Cargo feature adds to the agent: crates, bytes and build time. The result goes into the manual.

use std::collections::BTreeSet;
use std::fs;
use std::thread::available_parallelism;

use anyhow::{Context, Result};
use xshell::cmd;

use super::process;
use crate::terminal::line;
use crate::{libraries, workspace};

const AGENT: &str = "telemetry-agent";
const PAGE: &str = "docs/reference/benchmarks.md";

/// The lines around the table in that page.
const TABLE_BEGIN: &str = "<!-- features -->\n";
const TABLE_END: &str = "<!-- /features -->";

/// On a shared machine, the CPU time of equal builds differs by up to this many percent.
const NOISE_PERCENT: u64 = 20;

/// What one build of the agent costs.
struct Cost {
    crates: usize,
    bytes: u64,
    /// Of all processors.
    cpu_seconds: u64,
}

pub(super) fn measure() -> Result<()> {
    let features = libraries::features_of(AGENT)?;
    line(format_args!("{} builds from nothing: this takes up to an hour on two cores.", features.len() + 2));

    let none = Cost::measure("")?;
    let all = Cost::measure(&features.join(","))?;

    let mut table = "| Feature | Crates | Binary size | Build time |\n|---|---:|---:|---:|\n".to_owned();
    table += &none.row("none");
    for feature in features {
        table += &Cost::measure(&feature)?.row_above(&feature, &none);
    }
    table += &all.row("all");
    table += &format!(
        "\n`none` and `all` are clean release builds of the agent on Linux with {} cores. The other rows show what each feature \
         adds to `none`.\nBuild time is CPU time. A crate shared by two features is included in both rows.\n",
        available_parallelism()?
    );

    replace_table(&table)
}

fn replace_table(table: &str) -> Result<()> {
    let page = workspace::root()?.join(PAGE);
    let text = fs::read_to_string(&page)?;

    let (before, rest) = text.split_once(TABLE_BEGIN).context("the page has no table")?;
    let (_, after) = rest.split_once(TABLE_END).context("the table has no end")?;
    Ok(fs::write(page, format!("{before}{TABLE_BEGIN}{table}{TABLE_END}{after}"))?)
}

impl Cost {
    /// Builds the agent with all that it depends on, into an empty directory.
    fn measure(features: &str) -> Result<Self> {
        let shell = workspace::shell()?;
        let scratch = tempfile::tempdir_in(workspace::target()?)?;
        let options = ["--package", AGENT, "--no-default-features", "--features", features];

        let before = process::cpu_time_of_children()?;
        let build = cmd!(shell, "cargo build --quiet --release {options...}");
        build.env("CARGO_TARGET_DIR", scratch.path()).quiet().run()?;
        let cpu_time = process::cpu_time_of_children()? - before;

        let tree = cmd!(shell, "cargo tree {options...} --edges normal,build --prefix none --no-dedupe");
        let crates = tree.quiet().read()?.lines().collect::<BTreeSet<_>>().len();
        let bytes = fs::metadata(scratch.path().join("release").join(AGENT))?.len();

        let cost = Self { crates, bytes, cpu_seconds: cpu_time.as_secs() };
        let name = if features.is_empty() { "none" } else { features };
        line(cost.row(name).trim_end());
        Ok(cost)
    }

    fn row(&self, name: &str) -> String {
        format!("| {name} | {} | {:.2} MB | {} s |\n", self.crates, self.bytes as f64 / 1e6, self.cpu_seconds)
    }

    /// What this feature adds.
    fn row_above(&self, feature: &str, none: &Self) -> String {
        let crates = self.crates - none.crates;
        let kilobytes = (self.bytes as f64 - none.bytes as f64) / 1e3;
        let seconds = self.cpu_seconds.saturating_sub(none.cpu_seconds);
        let noise = none.cpu_seconds * NOISE_PERCENT / 100;

        let time = if seconds < noise { format!("< {noise} s") } else { format!("+{seconds} s") };
        format!("| `{feature}` | +{crates} | {kilobytes:+.0} kB | {time} |\n")
    }
}
