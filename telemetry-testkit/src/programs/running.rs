//! Child processes that can't outlive their owner.

use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use anyhow::Result;

/// A child process that is killed when this value is dropped.
#[derive(Debug)]
pub struct Running(pub Child);

impl Running {
    /// Returns the process's directory in `/proc`.
    pub fn directory(&self) -> PathBuf {
        Path::new("/proc").join(self.0.id().to_string())
    }

    /// Sends SIGTERM, and waits until the process has exited successfully.
    #[cfg(unix)]
    pub fn stop(&mut self) -> Result<()> {
        use rustix::process::{Pid, Signal, kill_process};

        kill_process(Pid::from_child(&self.0), Signal::TERM)?;

        let status = self.0.wait()?;
        anyhow::ensure!(status.success(), "the command failed with {status}");
        Ok(())
    }

    /// Kills the process, because Windows has no equivalent of SIGTERM.
    #[cfg(windows)]
    pub fn stop(&mut self) -> Result<()> {
        self.0.kill()?;
        self.0.wait()?;
        Ok(())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // The process may have already exited.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Runs a command, which must succeed, and returns its standard output.
#[track_caller]
#[expect(clippy::unwrap_used, reason = "a panic fails the calling test")]
pub fn succeed(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Extracts a tar archive into `directory`.
#[track_caller]
pub fn unpack(archive: impl AsRef<Path>, directory: &Path) {
    succeed(Command::new("tar").arg("-xf").arg(archive.as_ref()).arg("-C").arg(directory));
}
