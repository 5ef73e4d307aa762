//! `cargo xtask cross`: lints all code for macOS and Windows, on any system.
//!
//! Clippy links nothing, so it needs neither a linker nor an SDK for the other system. It does need the standard library
//! of that system. Dependencies with C code would also need a C compiler for it, so their build scripts are left out.

use std::env;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use xshell::cmd;

use crate::checking::Tally;
use crate::terminal::line;
use crate::workspace::{self, ALL, list_files_recursively};

const TARGETS: [&str; 2] = ["aarch64-apple-darwin", "x86_64-pc-windows-gnu"];

/// The dependencies whose build scripts do nothing but compile C code.
const CRATES_WITH_C: [&str; 2] = ["libmimalloc-sys", "ring"];

/// Lints the workspace for each target. A target that can't be checked fails.
pub(crate) fn lint_all(tally: &mut Tally) {
    for target in TARGETS {
        tally.step(&format!("Lint for {target}"), Some("2 min"), || lint(target));
    }
}

fn lint(target: &str) -> Result<()> {
    let mut settings = build_script_overrides(target)?;
    if !is_installed(target)? && !add_with_rustup(target)? {
        let sysroot = compile_standard_library(target)?;
        settings.push(format!("target.{target}.rustflags = ['--sysroot', '{}']", sysroot.display()));
    }

    let shell = workspace::shell()?;
    let mut clippy = cmd!(shell, "cargo clippy --locked --quiet --keep-going {ALL...} --all-targets --target {target}");
    for setting in settings {
        clippy = clippy.args(["--config", &setting]);
    }
    // SQLite's build script must run, because it also generates Rust code. This variable stops it from compiling C.
    clippy = clippy.env("LIBSQLITE3_SYS_USE_PKG_CONFIG", "1");
    // CRoaring has no `links` key, so its build script can't be overridden. Its output is never linked, so the host's
    // compiler will do, without the target's flags.
    clippy = clippy.env(format!("CC_{target}"), "cc").env(format!("AR_{target}"), "ar");
    clippy = clippy.env("CRATE_CC_NO_DEFAULTS", "1");
    // `RUSTFLAGS` would override the flags passed with `--config`.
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

/// Returns whether rustup could download the standard library of a target.
fn add_with_rustup(target: &str) -> Result<bool> {
    let shell = workspace::shell()?;
    Ok(cmd!(shell, "rustup target add {target}").quiet().ignore_stdout().ignore_stderr().run().is_ok())
}

/// Compiles the standard library from source, and returns the directory to pass to `--sysroot`.
///
/// Cargo's `-Zbuild-std` does the same, but it adds dependencies to each crate, which `unused_crate_dependencies` denies.
fn compile_standard_library(target: &str) -> Result<PathBuf> {
    let shell = workspace::shell()?;
    let version = cmd!(shell, "rustc --version").quiet().read()?;
    let version = version.split(' ').nth(1).context("no version found in the rustc output")?;

    let sysroot = workspace::target()?.join("sysroots").join(version);
    let libraries = sysroot.join("lib/rustlib").join(target).join("lib");
    if libraries.exists() {
        return Ok(sysroot);
    }

    let manifest = standard_library_source(target)?.join("sysroot/Cargo.toml");
    line(format_args!("         `rustup target add {target}` failed, compiling the standard library from source"));
    let build = tempfile::tempdir_in(shell.create_dir(&sysroot)?)?;
    cmd!(shell, "cargo check --quiet --locked --manifest-path {manifest} --target {target}")
        .env("CARGO_TARGET_DIR", build.path())
        // The standard library uses unstable features, and its own dependencies must stay hidden from other crates.
        .env("RUSTC_BOOTSTRAP", "1")
        .env("RUSTFLAGS", "-Zforce-unstable-if-unmarked --cap-lints=allow")
        .quiet()
        .run()?;

    // Cargo gives each crate its own directory, but a sysroot has one for all.
    let collected = shell.create_dir(build.path().join("collected"))?;
    for file in list_files_recursively(&build.path().join(target))? {
        if file.extension().is_some_and(|extension| extension == "rmeta") {
            shell.copy_file(file, &collected)?;
        }
    }

    // The rename is atomic, so an interrupted run can't leave an incomplete sysroot.
    shell.create_dir(libraries.with_file_name(""))?;
    std::fs::rename(collected, &libraries)?;
    Ok(sysroot)
}

/// Returns the `library` directory of the `rust-src` component.
fn standard_library_source(target: &str) -> Result<PathBuf> {
    let shell = workspace::shell()?;
    let toolchain = PathBuf::from(cmd!(shell, "rustc --print sysroot").quiet().read()?);
    let source = env::var_os("RUST_SRC_PATH").map_or(toolchain.join("lib/rustlib/src/rust/library"), PathBuf::from);

    ensure!(
        source.is_dir(),
        "the standard library for {target} is missing. Run `rustup target add {target}`, or set RUST_SRC_PATH to the \
         directory `library` of this compiler's `rust-src`"
    );
    Ok(source)
}
