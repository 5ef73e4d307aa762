//! A minimal Debian container with systemd and an isolated network, for testing packages.

use std::fs;
use std::net::{Ipv4Addr, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use xshell::cmd;

use crate::checking::{Skipped, require_programs};
use crate::system::{enter_network_of, is_root};
use crate::terminal::line;
use crate::workspace;

/// The Debian releases that packages are tested on. Programs are linked against the oldest one's glibc, so that they
/// also run on all newer releases and on Ubuntu 22.04.
pub(super) const RELEASES: [&str; 2] = [OLDEST_RELEASE, "trixie"];
pub(super) const OLDEST_RELEASE: &str = "bookworm";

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

const DNS_HEADER_LEN: usize = 12;
/// The end of a DNS question for an IPv4 address: type A, class IN.
const A_QUERY_SUFFIX: [u8; 4] = [0, 1, 0, 1];
/// The start of a DNS answer: a pointer to the queried name, type A, class IN, a 60 s TTL, and the address length.
const A_RECORD_PREFIX: [u8; 12] = [0xc0, 0x0c, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4];

/// Starts a name server on 127.0.0.1:53 that resolves each name to 127.0.0.1. It runs until this program ends.
pub(super) fn start_name_server() -> Result<()> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 53))?;
    thread::Builder::new().spawn(move || serve_dns(&socket))?;
    Ok(())
}

fn serve_dns(socket: &UdpSocket) {
    let mut query = [0; 512];
    while let Ok((length, from)) = socket.recv_from(&mut query) {
        if let Some(response) = query.get(..length).and_then(respond) {
            let _ = socket.send_to(&response, from);
        }
    }
}

/// Builds a DNS response that echoes the question and, for an A query, adds 127.0.0.1.
fn respond(query: &[u8]) -> Option<Vec<u8>> {
    let name = query.get(DNS_HEADER_LEN..)?.iter().position(|length| *length == 0)?;
    let question = query.get(DNS_HEADER_LEN..DNS_HEADER_LEN + name + 1 + A_QUERY_SUFFIX.len())?;
    let wants_ipv4 = question.ends_with(&A_QUERY_SUFFIX);

    let header = [0x81, 0x80, 0, 1, 0, u8::from(wants_ipv4), 0, 0, 0, 0];
    let mut response = [query.get(..2)?, &header, question].concat();
    if wants_ipv4 {
        response.extend(A_RECORD_PREFIX.into_iter().chain(Ipv4Addr::LOCALHOST.octets()));
    }
    Some(response)
}
