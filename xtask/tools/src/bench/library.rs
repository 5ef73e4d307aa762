//! Measures the crates, binary size and build time that embedding telemetry adds to a server, and updates the manual.

use anyhow::Result;
use xshell::cmd;

use super::Budgets;
use super::cost::{BuildCost, replace_table};
use crate::terminal::line;
use crate::workspace;

const SERVER: &str = "measured-server";

pub(super) fn measure(budgets: &mut Budgets) -> Result<()> {
    line("Building a small server 5 times from scratch in release mode.");

    let shell = workspace::shell()?;
    let fixture = workspace::root()?.join("xtask/fixtures").join(SERVER);
    shell.change_dir(fixture);

    // A new server gets the latest dependencies. Our lock file, or the last run's, would hide crates by pinning `idna_adapter`.
    shell.remove_path("Cargo.lock")?;

    let none = BuildCost::measure(&shell, SERVER, "")?;
    let counters = BuildCost::measure(&shell, SERVER, "counters")?;
    let light = BuildCost::measure(&shell, SERVER, "light")?;
    let full = BuildCost::measure(&shell, SERVER, "full")?;

    cmd!(shell, "cargo update --quiet idna_adapter --precise 1.0.0").run()?;
    let pinned = BuildCost::measure(&shell, SERVER, "full")?;

    let added_megabytes = (light.bytes - none.bytes) as f64 / 1e6;
    budgets.check("size that the light build adds", added_megabytes, "MB", 2.0, "");

    let mut table = "| Build | Crates | Binary size | Build time |\n|---|---:|---:|---:|\n".to_owned();
    table += &none.row("without telemetry");
    table += &counters.delta_row("counters only, with telemetry compiled out", &none);
    table += &light.delta_row("`usage-telemetry-light` without `environment`", &none);
    table += &full.delta_row("`usage-telemetry` with its default features", &none);
    table += &pinned.delta_row("the same, with `idna_adapter` pinned to 1.0.0", &none);
    replace_table("library", &table)
}
