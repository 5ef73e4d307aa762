//! Measures the crates, binary size and build time that embedding telemetry adds to a server, and updates the manual.

use anyhow::Result;

use super::Budgets;
use super::cost::{Cost, replace_table};
use crate::terminal::line;
use crate::workspace;

const SERVER: &str = "measured-server";

pub(super) fn measure(budgets: &mut Budgets) -> Result<()> {
    line("4 clean builds: this takes about ten minutes on two cores.");

    let shell = workspace::shell()?;
    let fixture = workspace::root()?.join("xtask/fixtures").join(SERVER);
    shell.copy_file("Cargo.lock", &fixture)?;
    shell.change_dir(fixture);

    let none = Cost::measure(&shell, SERVER, "")?;
    let counters = Cost::measure(&shell, SERVER, "counters")?;
    let light = Cost::measure(&shell, SERVER, "light")?;
    let full = Cost::measure(&shell, SERVER, "full")?;

    let added_megabytes = (light.bytes - none.bytes) as f64 / 1e6;
    budgets.check("size that the light build adds", added_megabytes, "MB", 2.0, "");

    let mut table = "| Build | Crates | Binary size | Build time |\n|---|---:|---:|---:|\n".to_owned();
    table += &none.row("without telemetry");
    table += &counters.row_above("counters only, with telemetry compiled out", &none);
    table += &light.row_above("`usage-telemetry-light` without `environment`", &none);
    table += &full.row_above("`usage-telemetry` with its default features", &none);
    replace_table("library", &table)
}
