//! Skips tests that need a missing tool or privilege, and lists them.

use std::io::{self, Write};
use std::process::Command;
use std::thread;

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
    Namespaces,
    OpenSsl,
    PgBouncer,
    Postgres,
    Promtool,
    Root,
    Strace,
}

impl Requirement {
    /// Returns whether this machine meets the requirement. If not, lists the current test as skipped.
    pub fn check(self) -> bool {
        let (probe, fix) = match self {
            Self::Namespaces => (
                "unshare --net --mount ip link set lo up",
                "run as root, and install Debian's packages `iproute2` and `util-linux`",
            ),
            Self::OpenSsl => ("command -v openssl", "install Debian's package `openssl`"),
            Self::PgBouncer => ("test -x /usr/sbin/pgbouncer", "install Debian's package `pgbouncer`"),
            Self::Postgres => ("ls /usr/lib/postgresql/*/bin/initdb", "install Debian's package `postgresql`"),
            Self::Promtool => ("command -v promtool", "install `promtool` from Debian's package `prometheus`"),
            Self::Root => ("test $(id -u) = 0", "run as root"),
            Self::Strace => ("/usr/bin/strace -o /dev/null true", "install Debian's package `strace`"),
        };

        let is_met = Command::new("/bin/sh").args(["-c", probe]).output().is_ok_and(|output| output.status.success());
        if !is_met {
            skip(fix);
        }
        is_met
    }
}

/// Lists the current test as skipped, with advice on how to run it. `cargo xtask ci` repeats the line in its summary.
pub fn skip(fix: &str) {
    let line = format!("Skipped {}. Fix: {fix}\n", thread::current().name().unwrap_or("a test"));

    // The test harness would capture `eprintln!`. A single write keeps the lines of parallel tests apart.
    let _ = io::stderr().write_all(line.as_bytes());
}
