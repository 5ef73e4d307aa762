//! A minimal Debian container with systemd and an isolated network, for testing packages.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};

use super::sysroot::sysroot;
use crate::checking::{Skipped, require_programs};
use crate::system::{enter_network_of, is_root, terminate};

const BOOT_TIMEOUT: Duration = Duration::from_mins(2);

/// A running container. Changes to its files are discarded on shutdown.
pub(super) struct Machine {
    container: Container,
    /// The PID of the container's init process, as seen from the host.
    init: String,
}

impl Machine {
    pub(super) fn boot(release: &str) -> Result<Self> {
        ensure!(is_root(), Skipped("this check needs root".to_owned()));
        require_programs(&["nsenter", "systemd-nspawn"])?;

        let mut boot = Command::new("systemd-nspawn");
        boot.args(["--boot", "--register=no", "--keep-unit", "--private-network", "--volatile=overlay"]);
        boot.args(["--kill-signal=SIGKILL", "--directory"]).arg(sysroot(release)?).stdin(Stdio::null());

        // Nothing reads the console after the boot, so a pipe would fill up and block the container.
        let console = tempfile::NamedTempFile::new()?;
        boot.stdout(console.as_file().try_clone()?).stderr(console.as_file().try_clone()?);
        let output = || fs::read(&console).map(String::from_utf8_lossy_owned);
        let mut container = Container(boot.spawn()?);

        let start = Instant::now();
        loop {
            if let Some(init) = container.booted_init() {
                return Ok(Self { container, init });
            }
            ensure!(container.0.try_wait()?.is_none(), "systemd-nspawn can't boot a system here:\n{}", output()?);
            ensure!(start.elapsed() < BOOT_TIMEOUT, "timed out waiting for the system to boot:\n{}", output()?);
            sleep(Duration::from_millis(100));
        }
    }

    /// Translates a path inside the container to a path on the host.
    pub(super) fn path(&self, path: &str) -> PathBuf {
        Path::new("/proc").join(&self.init).join("root").join(path.trim_start_matches('/'))
    }

    /// Runs a shell script as root. Errors contain its output.
    pub(super) fn run(&self, script: &str, variables: &[(&str, &str)]) -> Result<()> {
        let mut command = self.container.enter(&["env", "HOME=/root"])?;
        fs::write(self.path("/root/script"), format!("cd\n{script}"))?;

        let variables = variables.iter().map(|(name, value)| format!("{name}={value}"));
        let output = command.args(variables).args(["timeout", "180", "bash", "-eux", "/root/script"]).output()?;

        let printed = [output.stdout, output.stderr].concat();
        ensure!(output.status.success(), "{}:\n{}", output.status, String::from_utf8_lossy(&printed));
        Ok(())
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

/// The `systemd-nspawn` process. It kills the container when it is terminated, so stopping needs no command inside.
struct Container(Child);

impl Container {
    fn booted_init(&self) -> Option<String> {
        let state = self.enter(&["systemctl", "is-system-running"]).ok()?.output().ok()?;
        if matches!(state.stdout.as_slice(), b"running\n" | b"degraded\n") { self.init() } else { None }
    }

    fn enter(&self, command: &[&str]) -> Result<Command> {
        let init = self.init().context("the container is not running")?;

        let mut nsenter = Command::new("nsenter");
        nsenter.env_clear().env("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
        nsenter.args(["--target", &init, "--all", "--"]).args(command).stdin(Stdio::null());
        Ok(nsenter)
    }

    /// Returns the PID of the container's init process. Other children are helpers that can reach the host's systemd.
    fn init(&self) -> Option<String> {
        let read = |path: &str| fs::read_to_string(Path::new("/proc").join(path)).unwrap_or_default();
        let children = read(&format!("{0}/task/{0}/children", self.0.id()));

        let is_init = |child: &&str| is_container_init(&read(&format!("{child}/status")), &read("self/status"));
        children.split_whitespace().find(is_init).map(str::to_owned)
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        // Once the process is reaped, its PID may belong to another one.
        if matches!(self.0.try_wait(), Ok(None)) {
            terminate(&mut self.0);
            let _ = self.0.wait();
        }
    }
}

/// Returns `true` if a process's `status` file shows systemd as PID 1 of a namespace that is nested in ours.
fn is_container_init(status: &str, own_status: &str) -> bool {
    // `NSpid` lists the process's PID in each namespace, outermost first.
    let [pids, own_pids] = [status, own_status].map(|status| {
        let list = status.lines().find_map(|line| line.strip_prefix("NSpid:")).unwrap_or_default();
        list.split_whitespace().collect::<Vec<_>>()
    });

    let is_nested = !own_pids.is_empty() && pids.len() > own_pids.len();
    is_nested && pids.last() == Some(&"1") && status.starts_with("Name:\tsystemd\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_systemd_as_pid_1_of_a_nested_namespace_is_the_containers_init() {
        for (name, pids, own_pids, expected) in [
            ("systemd", "70 1", "50", true),
            ("systemd", "70", "50", false),
            ("systemd", "70 2", "50", false),
            ("systemd", "70 1", "50 9", false),
            ("systemd", "70 1", "", false),
            ("systemd-nspawn", "70 1", "50", false),
        ] {
            let [status, own] = [pids, own_pids].map(|pids| format!("Name:\t{name}\nNSpid:\t{pids}\n"));
            assert_eq!(is_container_init(&status, &own), expected, "{name} as {pids}, seen from {own_pids}");
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn failed_boot_is_reaped_without_being_entered() {
        let container = Container(Command::new("sleep").arg("infinity").spawn().unwrap());
        let process = Path::new("/proc").join(container.0.id().to_string());
        assert!(container.enter(&["true"]).is_err());

        drop(container);

        assert!(!process.exists());
    }
}
