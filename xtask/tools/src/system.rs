//! Platform-specific helpers.

#[cfg(unix)]
pub(crate) use self::unix::*;
#[cfg(windows)]
pub(crate) use self::windows::*;

#[cfg(unix)]
mod unix {
    use rustix::process::{getuid, nice};

    pub(crate) fn is_root() -> bool {
        getuid().is_root()
    }

    /// Lowers the CPU priority. On Linux, this affects only the calling thread and the processes that it spawns.
    pub(crate) fn lower_priority() {
        let _ = nice(10);
    }
}

#[cfg(windows)]
mod windows {
    pub(crate) fn is_root() -> bool {
        false
    }

    pub(crate) fn lower_priority() {}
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
