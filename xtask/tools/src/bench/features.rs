//! Measures the crates, binary size and build time that each Cargo feature adds to the agent, and updates the manual.

use std::thread::available_parallelism;

use anyhow::Result;

use super::cost::{BuildCost, replace_table};
use crate::terminal::line;
use crate::{libraries, workspace};

const AGENT: &str = "telemetry-agent";

pub(super) fn measure() -> Result<()> {
    let features = libraries::features_of(AGENT)?;
    line(format_args!("{} builds from nothing: this takes up to an hour on two cores.", features.len() + 2));

    let shell = workspace::shell()?;
    let none = BuildCost::measure(&shell, AGENT, "")?;
    let all = BuildCost::measure(&shell, AGENT, &features.join(","))?;

    let mut table = "| Feature | Crates | Binary size | Build time |\n|---|---:|---:|---:|\n".to_owned();
    table += &none.row("none");
    for feature in features {
        table += &BuildCost::measure(&shell, AGENT, &feature)?.delta_row(&format!("`{feature}`"), &none);
    }
    table += &all.row("all");
    table += &format!(
        "\n`none` and `all` are clean release builds of the agent on Linux with {} cores. The other rows show what each feature \
         adds to `none`.\nBuild time is CPU time. A crate shared by two features is included in both rows.\n",
        available_parallelism()?
    );

    replace_table("features", &table)
}
