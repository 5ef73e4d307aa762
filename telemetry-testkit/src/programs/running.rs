//! A child process that can't outlive its owner.

use std::path::{Path, PathBuf};
use std::process::Child;

use anyhow::Result;

/// A child process that is killed when this value is dropped.
#[derive(Debug)]
pub struct Running(pub Child);

impl Running {
    /// Its directory in `/proc`.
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

    /// Kills the process, because Windows can't ask a single one to stop.
    #[cfg(windows)]
    pub fn stop(&mut self) -> Result<()> {
        self.0.kill()?;
        self.0.wait()?;
        Ok(())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
