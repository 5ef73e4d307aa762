//! The minimal Debian systems that the programs are linked against, and that the test containers boot.

use std::fs;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use anyhow::Result;
use xshell::cmd;

use crate::checking::require_programs;
use crate::terminal::line;
use crate::workspace;

/// The Debian releases that packages are tested on. Programs are linked against the oldest one's glibc, so that they
/// also run on all newer releases and on Ubuntu 22.04.
pub(super) const RELEASES: [&str; 2] = [OLDEST_RELEASE, "trixie"];
pub(super) const OLDEST_RELEASE: &str = "bookworm";

/// Returns the root file system for a Debian release, creating it on first use.
pub(super) fn sysroot(release: &str) -> Result<PathBuf> {
    // Both builds and the package checks can call this at once, and they would share the unfinished directory.
    static CREATING: Mutex<()> = Mutex::new(());
    let _guard = CREATING.lock().unwrap_or_else(PoisonError::into_inner);

    let shell = workspace::shell()?;
    let directory = workspace::target()?.join("package");
    let sysroot = directory.join(release);
    let unfinished = directory.join("unfinished-system");
    if !sysroot.exists() {
        require_programs(&["mmdebstrap"])?;
        line(format_args!("         Creating a minimal Debian {release} system (usually 1 min)"));
        shell.create_dir(&directory)?;
        shell.remove_path(&unfinished)?;
        let options = ["--quiet", "--variant=essential", "--include=systemd-sysv,dbus,ca-certificates,libc6-dev"];
        cmd!(shell, "mmdebstrap {options...} {release} {unfinished}").quiet().run()?;
        fs::rename(unfinished, &sysroot)?;
    }
    Ok(sysroot)
}
