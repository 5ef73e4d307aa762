//! Platform-specific helpers.

#[cfg(unix)]
pub(crate) use self::unix::*;
#[cfg(windows)]
pub(crate) use self::windows::*;

#[cfg(unix)]
mod unix {
    use std::fs::{self, Permissions};
    use std::io;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Child;

    use rustix::process::{Pid, Signal, getuid, kill_process, nice};
    use tempfile::TempDir;

    pub(crate) fn is_root() -> bool {
        getuid().is_root()
    }

    /// Sends SIGTERM, which lets the process clean up.
    pub(crate) fn terminate(child: &mut Child) {
        let _ = kill_process(Pid::from_child(child), Signal::TERM);
    }

    /// Lowers the CPU priority. On Linux, this affects only the calling thread and the processes that it spawns.
    pub(crate) fn lower_priority() {
        let _ = nice(10);
    }

    /// Creates a directory with a path of `length` characters. Every user can write to it, because some tests switch users.
    pub(crate) fn shared_temporary_directory(length: usize) -> io::Result<TempDir> {
        // The caller's `TMPDIR` may be private, or too long already.
        const PARENT: &str = "/tmp/";

        let directory = tempfile::Builder::new().prefix("").rand_bytes(length - PARENT.len()).tempdir_in(PARENT)?;
        fs::set_permissions(&directory, Permissions::from_mode(0o1777))?;
        Ok(directory)
    }
}

#[cfg(windows)]
mod windows {
    pub(crate) fn is_root() -> bool {
        false
    }

    pub(crate) fn terminate(child: &mut std::process::Child) {
        let _ = child.kill();
    }

    pub(crate) fn lower_priority() {}

    /// Creates an ordinary temporary directory, because Windows ignores `TMPDIR`.
    pub(crate) fn shared_temporary_directory(_length: usize) -> std::io::Result<tempfile::TempDir> {
        tempfile::tempdir()
    }
}

/// Moves the calling thread into another process's network namespace.
#[cfg(target_os = "linux")]
pub(crate) fn enter_network_of(process_id: &str) -> anyhow::Result<()> {
    use std::os::fd::AsFd;

    use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

    let network = std::fs::File::open(format!("/proc/{process_id}/ns/net"))?;
    Ok(move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network))?)
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn enter_network_of(_process_id: &str) -> anyhow::Result<()> {
    anyhow::bail!("network namespaces require Linux")
}
