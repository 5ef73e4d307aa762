//! Skips tests that need a missing tool or privilege, and lists them.

use std::io::{self, Write};
use std::process::Command;
use std::{env, thread};

/// The environment variable with which `.ci/run` states that it has installed the tools.
const TOOLS_INSTALLED: &str = "TELEMETRY_TEST_TOOLS_INSTALLED";

/// Returns from the calling function unless every [`Requirement`] is met, as in `skip_unless!(Postgres, PgBouncer)`.
/// A function that returns an `Option` returns `None`.
#[macro_export]
macro_rules! skip_unless {
    ($($requirement:ident),+) => {
        if !($($crate::Requirement::$requirement.check())&&+) {
            return Default::default();
        }
    };
}

/// A tool or privilege that some tests need.
#[derive(Clone, Copy, Debug)]
#[expect(missing_docs, reason = "`check` defines each variant")]
pub enum Requirement {
    GitCheckout,
    Jq,
    Namespaces,
    OpenSsl,
    PgBouncer,
    Postgres,
    Promtool,
    Root,
    Script,
    Sqlite3,
    Strace,
    Xz,
}

impl Requirement {
    /// Returns whether this machine meets the requirement. If not, lists the current test as skipped.
    ///
    /// # Panics
    ///
    /// Under `.ci/run`, if a tool that CI must not do without is missing.
    pub fn check(self) -> bool {
        let (probe, fix) = match self {
            // Source code that was unpacked inside another repository isn't tracked by it.
            Self::GitCheckout => ("git ls-files --error-unmatch Cargo.toml", "install `git`, and test in a clone"),
            Self::Jq => ("command -v jq", "install Debian's package `jq`"),
            Self::Namespaces => (
                "unshare --net --mount ip link set lo up",
                "run as root, and install Debian's packages `iproute2` and `util-linux`",
            ),
            Self::OpenSsl => ("command -v openssl", "install Debian's package `openssl`"),
            Self::PgBouncer => ("test -x /usr/sbin/pgbouncer", "install Debian's package `pgbouncer`"),
            Self::Postgres => ("ls /usr/lib/postgresql/*/bin/initdb", "install Debian's package `postgresql`"),
            Self::Promtool => ("command -v promtool", "install `promtool` from Debian's package `prometheus`"),
            Self::Root => ("test $(id -u) = 0", "run as root"),
            Self::Script => ("test -x /usr/bin/script", "install Debian's package `bsdutils`"),
            Self::Sqlite3 => ("command -v sqlite3", "install Debian's package `sqlite3`"),
            Self::Strace => ("/usr/bin/strace -o /dev/null true", "install Debian's package `strace`"),
            Self::Xz if cfg!(windows) => return check_xz_on_windows(),
            // The `tar` of macOS has the decompressor built in.
            Self::Xz => ("command -v xz || tar --version | grep liblzma", "install Debian's package `xz-utils`"),
        };

        let is_met = Command::new("sh").args(["-c", probe]).output().is_ok_and(|output| output.status.success());
        if !is_met {
            let may_skip = !self.is_mandatory_in_ci() || env::var_os(TOOLS_INSTALLED).is_none();
            assert!(may_skip, "{self:?} is unavailable, but {TOOLS_INSTALLED} is set. Fix: {fix}");
            skip(fix);
        }
        is_met
    }

    fn is_mandatory_in_ci(self) -> bool {
        matches!(self, Self::Jq | Self::Postgres | Self::Strace | Self::Xz)
    }
}

/// Lists the current test as skipped, with advice on how to run it. `cargo xtask ci` repeats the line in its summary.
pub fn skip(fix: &str) {
    let line = format!("Skipped {}. Fix: {fix}\n", thread::current().name().unwrap_or("a test"));

    // The test harness would capture `eprintln!`. A single write keeps the lines of parallel tests apart.
    let _ = io::stderr().write_all(line.as_bytes());
}

/// Checks without a shell that `tar` has xz built in, because the `tar` of Windows can hang with an external `xz`.
/// Under Wine, put libarchive's `bsdtar.exe` on the path as `tar.exe`.
fn check_xz_on_windows() -> bool {
    let version = Command::new("tar").arg("--version").output();
    let is_met = version.is_ok_and(|output| String::from_utf8_lossy(&output.stdout).contains("liblzma"));
    if !is_met {
        skip("use a version of Windows whose `tar --version` lists liblzma");
    }
    is_met
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;
    use crate::Rerun;

    /// Reruns the current test with nothing but a shell in `PATH`, and returns its standard error.
    fn rerun_without_tools(variables: &[(&str, &str)]) -> String {
        let programs = tempfile::tempdir().unwrap();
        symlink("/bin/sh", programs.path().join("sh")).unwrap();
        Rerun::this_test().variable("PATH", programs.path()).variables(variables.iter().copied()).run().stderr
    }

    #[test]
    fn missing_tool_is_listed() {
        if Rerun::is_child() {
            return assert!(!Requirement::Xz.check());
        }

        let line = "Skipped skip::tests::missing_tool_is_listed. Fix: install Debian's package `xz-utils`\n";
        assert_eq!(rerun_without_tools(&[]), line);
    }

    #[test]
    fn only_mandatory_tools_fail_in_ci() {
        if Rerun::is_child() {
            assert!(std::panic::catch_unwind(|| Requirement::Xz.check()).is_err());
            assert!(!Requirement::Promtool.check());
            return;
        }

        let stderr = rerun_without_tools(&[(TOOLS_INSTALLED, "1")]);
        assert!(stderr.contains("Xz is unavailable, but TELEMETRY_TEST_TOOLS_INSTALLED is set"), "{stderr}");
    }
}
