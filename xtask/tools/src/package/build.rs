//! Reproducible release builds, which don't depend on the build directory.
//!
//! Both linkages share one target directory. Only the program's own crate gets the `crt-static` flag, so its
//! dependencies are compiled once.

use std::env;
use std::env::consts::ARCH;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use xshell::{Shell, cmd};

use super::sysroot::{OLDEST_RELEASE, sysroot};
use crate::workspace::{self, DIST_PROFILE};

/// How a program is linked with the C library.
#[derive(Clone, Copy)]
pub(super) enum Linkage {
    /// For Debian packages.
    Dynamic,
    /// For container images, which have no C library.
    Static,
}

pub(crate) struct BuildDirectories {
    pub(super) source: PathBuf,
    pub(super) target: PathBuf,
}

impl BuildDirectories {
    pub(super) fn new() -> Result<Self> {
        Ok(Self { source: workspace::root()?, target: workspace::target()?.join("package/build") })
    }

    /// Returns the directories of the second build, which shows whether the first one is reproducible.
    pub(super) fn for_rebuild() -> Result<Self> {
        let again = workspace::target()?.join("package/again");
        Ok(Self { source: again.join("the source of another machine"), target: again.join("build") })
    }

    /// Builds a program with both linkages.
    pub(super) fn build(&self, name: &str) -> Result<()> {
        let shell = Shell::new()?;
        let output = self.cargo_output(name);
        let static_copy = self.binary_path(name, Linkage::Static);

        // A failed build must not leave an outdated or wrongly linked binary to be packaged.
        shell.remove_path(&output)?;
        shell.remove_path(&static_copy)?;

        self.run_cargo(name, Linkage::Static)?;
        shell.copy_file(&output, static_copy)?;
        shell.remove_path(&output)?;

        // The dynamic binary comes last, because cargo-deb reads it from Cargo's output directory.
        self.run_cargo(name, Linkage::Dynamic)
    }

    /// Returns the path at which [`Self::build`] leaves a binary.
    pub(super) fn binary_path(&self, name: &str, linkage: Linkage) -> PathBuf {
        match linkage {
            Linkage::Dynamic => self.cargo_output(name),
            Linkage::Static => self.target.join(format!("{name}-static")),
        }
    }

    fn cargo_output(&self, name: &str) -> PathBuf {
        self.target.join(target_triple()).join(DIST_PROFILE).join(name)
    }

    fn run_cargo(&self, name: &str, linkage: Linkage) -> Result<()> {
        let shell = Shell::new()?;
        let triple = target_triple();
        let sysroot = sysroot(OLDEST_RELEASE)?;
        shell.change_dir(&self.source);

        let linkage_flag = match linkage {
            Linkage::Dynamic => "-Ctarget-feature=-crt-static",
            Linkage::Static => "-Ctarget-feature=+crt-static",
        };

        // With `--target`, the flags don't apply to build scripts and macros, which need this machine's C library.
        let build = cmd!(shell, "cargo rustc --quiet --locked --profile {DIST_PROFILE} --package {name} --bin {name}")
            .args(["--target", &triple, "--", linkage_flag])
            .env("CARGO_TARGET_DIR", &self.target)
            .env(format!("CFLAGS_{}", triple.replace('-', "_")), format!("--sysroot={}", sysroot.display()))
            .env("CARGO_ENCODED_RUSTFLAGS", self.flags(&sysroot)?)
            .env("SOURCE_DATE_EPOCH", source_date_epoch()?);
        Ok(build.quiet().run()?)
    }

    /// Returns the rustc flags that remap local paths and link against the C library in `sysroot`.
    fn flags(&self, sysroot: &Path) -> Result<String> {
        let folders = [(&self.source, "/source"), (&cargo_home()?, "/cargo"), (&self.target, "/target")];
        let remapped = folders.map(|(folder, name)| format!("--remap-path-prefix={}={name}", folder.display()));
        let standard_library = [self.standard_library_remapping()?];

        // An image may have no /dev/urandom, so the program asks the kernel for random numbers.
        let random_source = ["--cfg=getrandom_backend=\"linux_getrandom\"".to_owned()];

        let sysroot = sysroot.display();
        let c_library = [
            format!("-Clink-arg=--sysroot={sysroot}"),
            // Without `-B`, `gcc` would prefer the build machine's libraries.
            format!("-Clink-arg=-B{sysroot}/usr/lib/{ARCH}-linux-gnu"),
            // The sysroot's symlink to the dynamic linker is absolute, so it resolves to the build machine's.
            "-Clink-arg=-Wl,--allow-shlib-undefined".to_owned(),
        ];

        Ok([remapped.as_slice(), &standard_library, &random_source, &c_library].concat().join("\x1f"))
    }

    /// If `rust-src` is installed, rustc embeds its local paths in panic messages. Returns the flag that restores the paths
    /// of a toolchain without it, so that both build the same binary.
    fn standard_library_remapping(&self) -> Result<String> {
        let shell = Shell::new()?;
        shell.change_dir(&self.source);

        let toolchain = cmd!(shell, "rustc --print sysroot").quiet().read()?;
        let version = cmd!(shell, "rustc --version --verbose").quiet().read()?;
        let commit = version.lines().find_map(|line| line.strip_prefix("commit-hash: "));
        let commit = commit.context("no commit hash found in the rustc output")?;

        Ok(format!("--remap-path-prefix={toolchain}/lib/rustlib/src/rust=/rustc/{commit}"))
    }
}

pub(super) fn target_triple() -> String {
    format!("{ARCH}-unknown-linux-gnu")
}

/// Returns the last commit's timestamp, which is used for all files to make builds reproducible.
pub(super) fn source_date_epoch() -> Result<String> {
    let shell = workspace::shell()?;
    Ok(cmd!(shell, "git log -1 --format=%ct").quiet().read()?)
}

fn cargo_home() -> Result<PathBuf> {
    let home = || env::home_dir().map(|home| home.join(".cargo"));
    env::var_os("CARGO_HOME").map(PathBuf::from).or_else(home).context("CARGO_HOME is not set")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn standard_library_source_is_remapped() {
        let flags = BuildDirectories::new().unwrap().flags(Path::new("/debian")).unwrap();

        assert!(flags.contains("/lib/rustlib/src/rust=/rustc/"), "{flags}");
    }
}
