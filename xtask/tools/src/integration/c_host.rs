//! A host in C that links telemetry as a static or a shared library.

use std::process::Command;

use anyhow::{Result, ensure};

use super::outside::{Package, output_of};
use crate::checking::{Skipped, require_programs};
use crate::workspace::{root, succeed, target};

const FIXTURE: &str = "xtask/fixtures/c-host";

pub(super) fn static_and_shared_libraries_keep_registered_sections() -> Result<()> {
    check("dev", "cdylib", &["-lc_host"])?;

    // Without `--whole-archive`, the linker drops the objects that only register a section.
    check("dev", "staticlib", &["-Wl,--whole-archive", "-l:libc_host.a", "-Wl,--no-whole-archive"])
}

/// With `lto = "fat"`, the library is a single object file, so it works without `--whole-archive`.
pub(super) fn fat_lto_library_keeps_registered_sections() -> Result<()> {
    check("smallest", "staticlib", &["-l:libc_host.a"])
}

fn check(profile: &str, crate_type: &str, linker_flags: &[&str]) -> Result<()> {
    ensure!(cfg!(target_os = "linux"), Skipped("it uses Linux linker flags".to_owned()));
    require_programs(&["gcc"])?;

    Package::unchanged(FIXTURE)?.cargo(&["rustc", "--profile", profile, "--crate-type", crate_type])?;
    let libraries = target()?.join(if profile == "dev" { "debug" } else { profile });

    let scratch = tempfile::tempdir()?;
    let host = scratch.path().join("host");
    let mut gcc = Command::new("gcc");
    gcc.arg(root()?.join(FIXTURE).join("main.c")).arg("-o").arg(&host).arg("-L").arg(&libraries);
    succeed(gcc.args(linker_flags).args(["-lpthread", "-ldl", "-lm"]))?;

    let printed = output_of(Command::new(host).env("LD_LIBRARY_PATH", &libraries))?;
    ensure!(printed.contains("acmeGpu"), "linked with {linker_flags:?}, the host printed {printed}");

    // Only the smallest profile has `panic = "abort"`.
    let warns_of_panics = printed.contains("a panic in a telemetry provider or sink will terminate it");
    ensure!(warns_of_panics == (profile == "smallest"), "wrong warning about panics:\n{printed}");
    Ok(())
}
