//! Linux and macOS.

use std::fs::{self, DirBuilder, File, Metadata};
use std::io::{self, IsTerminal, Read};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use rustix::fs::Mode;
use rustix::process::{geteuid, umask};
use rustix::time::{ClockId, clock_gettime};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2, SIGXFSZ};
use signal_hook::iterator::backend::SignalDelivery;
use signal_hook::iterator::exfiltrator::SignalOnly;

/// The advice for a user who lacks rights.
pub(crate) const USE_ALL_RIGHTS: &str = "run this command with sudo";

/// The user who runs this process, for the log.
pub(crate) fn user() -> String {
    geteuid().as_raw().to_string()
}

/// Bytes that differ between machines. Containers of one image share the machine ID, but not the host name.
#[cfg(target_os = "linux")]
pub(crate) fn machine_identity() -> Vec<u8> {
    let read = |path| fs::read(path).unwrap_or_default();
    [read("/etc/machine-id"), read("/proc/sys/kernel/hostname")].concat()
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn machine_identity() -> Vec<u8> {
    rustix::system::uname().nodename().to_bytes().to_vec()
}

/// A clock in seconds that all processes share, if there is one. Like the timer of the next report, it stops while the
/// machine sleeps, and can't be set.
pub(crate) fn monotonic_seconds() -> Option<i64> {
    // The clock of this name goes on during sleep on macOS.
    cfg!(target_os = "linux").then(|| clock_gettime(ClockId::Monotonic).tv_sec)
}

/// Whether standard error shows colours.
pub(crate) fn has_colours() -> bool {
    io::stderr().is_terminal()
}

/// Whether systemd's journal reads standard error. systemd names the device and the inode of its socket.
pub(crate) fn writes_to_journal() -> bool {
    let Some(journal) = std::env::var_os("JOURNAL_STREAM") else { return false };
    rustix::fs::fstat(io::stderr()).is_ok_and(|stderr| journal == *format!("{}:{}", stderr.st_dev, stderr.st_ino))
}

/// Replaces this process with the command. Returns only if that fails.
pub(crate) fn replace_process(command: &mut Command) -> io::Error {
    command.exec()
}

/// Lets only this user read what the process creates from now on, whatever the umask was.
pub(crate) fn make_new_files_private() {
    umask(Mode::RWXG | Mode::RWXO);
}

/// Empties the file at this path, which is open for appending.
pub(crate) fn truncate(file: &File, _path: &Path) -> io::Result<()> {
    file.set_len(0)
}

/// Creates a directory with mode 0700, unless it exists. Root gives it to the owner of its parent.
pub(crate) fn create_private_directory(path: &Path, parent: &Metadata) -> io::Result<()> {
    // With `recursive`, it is no error if another process has just created it.
    DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    telemetry_files::give_to_owner(&File::open(path)?, parent);
    Ok(())
}

/// The user who owns this file or directory, if it is not this user. That user's agent could not write files created
/// by this process, unless root creates them.
pub(crate) fn other_owner(path: &Path) -> Option<u32> {
    let owner = fs::metadata(path).ok()?.uid();
    let user = geteuid();
    (!user.is_root() && owner != user.as_raw()).then_some(owner)
}

/// The signals of this process. Unlike `tokio::signal`, this needs no second runtime, and can't panic in a process that
/// has no file descriptors left.
pub(crate) struct Signals(SignalDelivery<UnixStream, SignalOnly>);

impl Signals {
    /// Catches the signals from now on. Each wait lasts at most `timeout`.
    pub(crate) fn catch(timeout: Duration) -> io::Result<Self> {
        let (read, write) = UnixStream::pair()?;
        read.set_read_timeout(Some(timeout))?;

        // A full log file (SIGXFSZ) is a write error. A closed terminal (SIGHUP) or a signal to reload (SIGHUP,
        // SIGUSR1, SIGUSR2) must not end the agent.
        let signals = [SIGINT, SIGTERM, SIGXFSZ, SIGHUP, SIGUSR1, SIGUSR2];
        SignalDelivery::with_pipe(read, write, SignalOnly, signals).map(Self)
    }

    /// Waits for any signal, or for the timeout. Returns the name of the signal if it asks the agent to stop.
    pub(crate) fn wait(&mut self) -> Option<&'static str> {
        let _ = self.0.get_read().read(&mut [0]);

        self.0.pending().find_map(|signal| match signal {
            SIGINT => Some("SIGINT"),
            SIGTERM => Some("SIGTERM"),
            _ => None,
        })
    }
}
