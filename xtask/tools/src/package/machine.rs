//! A minimal Debian container with systemd and an isolated network, for testing packages.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};

use super::sysroot::sysroot;
use crate::checking::{Skipped, require_programs};
use crate::system::{enter_network_of, is_root};

const BOOT_TIMEOUT: Duration = Duration::from_secs(120);

/// A running container. Changes to its files are discarded on shutdown.
pub(super) struct Machine {
    container: Child,
    /// The PID of the container's init process, as seen from the host.
    init: String,
}

impl Machine {
    pub(super) fn boot(release: &str) -> Result<Self> {
        ensure!(is_root(), Skipped("this check needs root".to_owned()));
        require_programs(&["nsenter", "systemd-nspawn"])?;

        let mut boot = Command::new("systemd-nspawn");
        boot.args(["--boot", "--register=no", "--keep-unit", "--private-network", "--volatile=overlay", "--directory"]);
        boot.arg(sysroot(release)?).stdin(Stdio::null());

        // Nothing reads the console after the boot, so a pipe would fill up and block the container.
        let console = tempfile::NamedTempFile::new()?;
        boot.stdout(console.as_file().try_clone()?).stderr(console.as_file().try_clone()?);
        let output = || fs::read(&console).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        let mut machine = Self { container: boot.spawn()?, init: String::new() };

        let start = Instant::now();
        while !machine.has_booted() {
            ensure!(machine.container.try_wait()?.is_none(), "systemd-nspawn can't boot a system here:\n{}", output()?);
            ensure!(start.elapsed() < BOOT_TIMEOUT, "timed out waiting for the system to boot:\n{}", output()?);
            sleep(Duration::from_millis(100));
        }
        Ok(machine)
    }

    fn has_booted(&mut self) -> bool {
        let id = self.container.id();
        self.init = fs::read_to_string(format!("/proc/{id}/task/{id}/children")).unwrap_or_default().trim().to_owned();

        let state = self.enter(&["systemctl", "is-system-running", "--wait"]).output();
        state.is_ok_and(|state| matches!(state.stdout.as_slice(), b"running\n" | b"degraded\n"))
    }

    /// Translates a path inside the container to a path on the host.
    pub(super) fn path(&self, path: &str) -> PathBuf {
        Path::new("/proc").join(&self.init).join("root").join(path.trim_start_matches('/'))
    }

    /// Runs a shell script as root. Errors contain its output.
    pub(super) fn run(&self, script: &str, variables: &[(&str, &str)]) -> Result<()> {
        fs::write(self.path("/root/script"), format!("cd\n{script}"))?;

        let variables = variables.iter().map(|(name, value)| format!("{name}={value}"));
        let output = self
            .enter(&["env", "HOME=/root"])
            .args(variables)
            .args(["timeout", "180", "bash", "-eux", "/root/script"])
            .output()?;

        let printed = [output.stdout, output.stderr].concat();
        ensure!(output.status.success(), "{}:\n{}", output.status, String::from_utf8_lossy(&printed));
        Ok(())
    }

    fn enter(&self, command: &[&str]) -> Command {
        let mut nsenter = Command::new("nsenter");
        nsenter.env_clear().env("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
        nsenter.args(["--target", &self.init, "--all", "--"]).args(command).stdin(Stdio::null());
        nsenter
    }

    /// Runs `start` in the container's network namespace, which any server threads that it spawns inherit.
    pub(super) fn in_network<T: Send>(&self, start: impl FnOnce() -> Result<T> + Send) -> Result<T> {
        let start = || {
            enter_network_of(&self.init)?;
            start()
        };
        thread::scope(|scope| scope.spawn(start).join().unwrap_or_else(|_| Err(anyhow!("a server panicked"))))
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        let _ = self.enter(&["systemctl", "poweroff", "--force", "--force"]).output();
        let _ = self.container.wait();
    }
}
