//! Reproducible release builds, which don't depend on the build directory.

use std::env;
use std::env::consts::ARCH;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use xshell::{Shell, cmd};

use super::machine::{OLDEST_RELEASE, sysroot};
use crate::workspace;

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

    /// Builds a program and returns its path.
    pub(super) fn program(&self, name: &str, linkage: Linkage) -> Result<PathBuf> {
        let shell = Shell::new()?;
        let triple = target_triple();
        let target = self.target(linkage);
        let sysroot = sysroot(OLDEST_RELEASE)?;
        shell.change_dir(&self.source);

        // With `--target`, the flags don't apply to build scripts and macros, which can't be linked statically.
        let build = cmd!(shell, "cargo build --quiet --locked --release --package {name} --target {triple}");
        let c_flags_variable = format!("CFLAGS_{}", triple.replace('-', "_"));
        let build =
            build.env("CARGO_TARGET_DIR", &target).env(c_flags_variable, format!("--sysroot={}", sysroot.display()));
        let build = build.env("CARGO_ENCODED_RUSTFLAGS", self.flags(&target, linkage, &sysroot)?);
        build.env("SOURCE_DATE_EPOCH", source_date_epoch()?).quiet().run()?;

        Ok(self.binary_path(name, linkage))
    }

    pub(super) fn binary_path(&self, name: &str, linkage: Linkage) -> PathBuf {
        self.target(linkage).join(target_triple()).join("release").join(name)
    }

    pub(super) fn target(&self, linkage: Linkage) -> PathBuf {
        self.target.join(match linkage {
            Linkage::Dynamic => "dynamic",
            Linkage::Static => "static",
        })
    }

    /// Returns the rustc flags that remap local paths and link against the C library in `sysroot`.
    fn flags(&self, target: &Path, linkage: Linkage, sysroot: &Path) -> Result<String> {
        let folders = [(self.source.as_path(), "/source"), (&cargo_home()?, "/cargo"), (target, "/target")];
        let remapped = folders.map(|(folder, name)| format!("--remap-path-prefix={}={name}", folder.display()));

        let linkage: &[&str] = match linkage {
            Linkage::Dynamic => &["-Ctarget-feature=-crt-static"],
            // An image may have no /dev/urandom, so the program asks the kernel for random numbers.
            Linkage::Static => &["-Ctarget-feature=+crt-static", "--cfg=getrandom_backend=\"linux_getrandom\""],
        };
        let linkage: Vec<_> = linkage.iter().copied().map(str::to_owned).collect();

        let sysroot = sysroot.display();
        let c_library = [
            format!("-Clink-arg=--sysroot={sysroot}"),
            // Without `-B`, `gcc` would prefer the build machine's libraries.
            format!("-Clink-arg=-B{sysroot}/usr/lib/{ARCH}-linux-gnu"),
            // The sysroot's symlink to the dynamic linker is absolute, so it resolves to the build machine's.
            "-Clink-arg=-Wl,--allow-shlib-undefined".to_owned(),
        ];

        Ok([remapped.as_slice(), &linkage, &c_library].concat().join("\x1f"))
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
