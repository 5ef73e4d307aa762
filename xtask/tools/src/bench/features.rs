//! Measures the crates and binary size that each Cargo feature adds to the agent, and updates the manual.

use anyhow::Result;

use super::cost::{BuildCost, replace_table};
use crate::libraries;
use crate::terminal::line;
use crate::workspace::{self, DIST_PROFILE};

const AGENT: &str = "telemetry-agent";

pub(super) fn measure() -> Result<()> {
    let features = libraries::features_of(AGENT)?;
    line(format_args!("Building the agent {} times with the {DIST_PROFILE} profile.", features.len() + 2));

    // The table shows no build times, so the builds can share their compiled dependencies.
    let target = tempfile::tempdir_in(workspace::target()?)?;
    let shell = workspace::shell()?;
    let build = |features: &str| BuildCost::measure_in(target.path(), DIST_PROFILE, &shell, AGENT, features);

    let none = build("")?;
    let all = build(&features.join(","))?;

    let mut table = "| Feature | Crates | Binary size |\n|---|---:|---:|\n".to_owned();
    table += &format!("| none | {} |\n", none.size_cells());
    for feature in features {
        table += &format!("| `{feature}` | {} |\n", build(&feature)?.delta_size_cells(&none));
    }
    table += &format!("| all | {} |\n", all.size_cells());
    table += "\n`none` and `all` are `dist` builds of the agent on Linux. The other rows show what each feature adds to \
              `none`.\nA crate shared by two features is included in both rows.\n";

    replace_table("features", &table)
}
