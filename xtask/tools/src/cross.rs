//! `cargo xtask cross`: lints all code for macOS and Windows, on any system.
//!
//! Clippy links nothing, so it needs neither a linker nor an SDK for the other system. It does need the standard library
//! of that system. Dependencies with C code would also need a C compiler for it, so their build scripts are left out.

use std::path::Path;

use anyhow::{Context, Result};
use xshell::cmd;

use crate::checking::Tally;
use crate::workspace::{self, ALL};

const TARGETS: [&str; 2] = ["aarch64-apple-darwin", "x86_64-pc-windows-gnu"];

/// The dependencies whose build scripts do nothing but compile C code.
const CRATES_WITH_C: [&str; 2] = ["libmimalloc-sys", "ring"];

/// Lints the workspace for each target. A target that can't be checked fails.
pub(crate) fn lint_all(tally: &mut Tally) {
    for target in TARGETS {
        tally.step(&format!("Lint for {target}"), Some("2 min"), || lint(target));
    }
}

/// Downloads the standard library of a target, unless the toolchain has it.
pub(crate) fn install_target(target: &str) -> Result<()> {
    if is_installed(target)? { Ok(()) } else { add_with_rustup(target) }
}

fn lint(target: &str) -> Result<()> {
    install_target(target)?;

    let shell = workspace::shell()?;
    let mut clippy = cmd!(shell, "cargo clippy --locked --quiet --keep-going {ALL...} --all-targets --target {target}");
    for setting in build_script_overrides(target)? {
        clippy = clippy.args(["--config", &setting]);
    }
    // SQLite's build script must run, because it also generates Rust code. This variable stops it from compiling C.
    clippy = clippy.env("LIBSQLITE3_SYS_USE_PKG_CONFIG", "1");
    // CRoaring has no `links` key, so its build script can't be overridden. Its output is never linked, so the host's
    // compiler will do, without the target's flags.
    clippy = clippy.env(format!("CC_{target}"), "cc").env(format!("AR_{target}"), "ar");
    clippy = clippy.env("CRATE_CC_NO_DEFAULTS", "1");
    // Flags for the host, such as its linker or processor, don't apply to the target.
    clippy = clippy.env_remove("RUSTFLAGS");

    Ok(clippy.args(["--", "--deny", "warnings"]).quiet().run()?)
}

/// Returns the `--config` settings that make Cargo skip the build scripts of `CRATES_WITH_C`. See
/// <https://doc.rust-lang.org/cargo/reference/build-scripts.html#overriding-build-scripts>
fn build_script_overrides(target: &str) -> Result<Vec<String>> {
    let packages = workspace::packages_with_dependencies(target)?;

    let mut settings = Vec::new();
    for name in CRATES_WITH_C {
        let package = packages.iter().find(|package| package.name == name);
        let library = package.and_then(|package| package.links.as_deref());
        let library = library.with_context(|| format!("no dependency {name} links a library"))?;
        settings.push(format!("target.{target}.{library}.rustc-link-lib = []"));
    }
    Ok(settings)
}

/// Whether the toolchain has the standard library of a target.
fn is_installed(target: &str) -> Result<bool> {
    let shell = workspace::shell()?;
    let directory = cmd!(shell, "rustc --print target-libdir --target {target}").quiet().read()?;
    Ok(Path::new(&directory).is_dir())
}

/// Downloads the standard library of a target.
fn add_with_rustup(target: &str) -> Result<()> {
    let shell = workspace::shell()?;
    cmd!(shell, "rustup target add {target}")
        .quiet()
        .run()
        .with_context(|| format!("the standard library for {target} is missing, and rustup can't add it"))
}
