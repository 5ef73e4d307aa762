//! Builds the agent, the receiver and an example server for Linux on ARM64, and runs them under QEMU.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use telemetry_testkit::{Authority, Flaw, Node};
use tempfile::TempDir;
use xshell::cmd;
use xtask::PROGRAMS;

use super::outside::{Package, isolated, output_of};
use crate::checking::require_programs;
use crate::cross;
use crate::terminal::{headline, line};
use crate::workspace::{self, Receiver, Running};

const TARGET: &str = "aarch64-unknown-linux-gnu";
const LINKER: &str = "aarch64-linux-gnu-gcc";
const QEMU: &str = "qemu-aarch64";

/// Where Debian and Ubuntu install the target's C library.
const SYSTEM_ROOT: &str = "/usr/aarch64-linux-gnu";

/// The line of the example server that starts telemetry.
const START: &str = "let page = usage_reports::start(directory, endpoint);";

/// An emulated receiver that serves only HTTPS.
struct EmulatedReceiver {
    receiver: Receiver,
    ca: Authority,
    _directory: TempDir,
}

pub(super) fn both_hosts_report_over_https() -> Result<()> {
    headline("arm64: the agent, a server and the receiver under QEMU");
    require_programs(&[LINKER, QEMU, "curl"])?;
    cross::install_target(TARGET)?;

    let shell = workspace::shell()?;
    let linker = format!("target.{TARGET}.linker = {LINKER:?}");
    let build = ["build", "--target", TARGET, "--config", &linker];
    let packages = PROGRAMS.iter().flat_map(|program| ["--package", program]);
    cmd!(shell, "cargo {build...} --locked --quiet {packages...}").quiet().run()?;

    // The server would otherwise wait an hour for its first report.
    let server = Package::copied("examples/server")?;
    let report_at_once = format!("{START} println!(\"{{}}\", page.telemetry().report_now().await);");
    server.replace_in("src/main.rs", START, &report_at_once)?;
    server.cargo(&build)?;

    agent_reports()?;
    server_reports()
}

fn agent_reports() -> Result<()> {
    let node = Node::recorded("25.0/defaults").option("TelemetryOptout", "False").start()?;
    let catalogue = output_of(emulated("telemetry-agent")?.args(["fields", "--format", "json"]))?;
    let receiver = EmulatedReceiver::start(&catalogue)?;

    let mut agent = emulated("telemetry-agent")?;
    agent.args(["send", "--node", &node.url(), "--endpoint", &receiver.receiver.endpoint_url]);
    output_of(agent.env("SSL_CERT_FILE", receiver.ca.file()))?;

    receiver.check_dashboard("25.0")?;
    line("The dashboard shows the agent's report.");
    Ok(())
}

fn server_reports() -> Result<()> {
    let catalogue = workspace::shell()?.read_file("examples/server/telemetry-fields.json")?;
    let receiver = EmulatedReceiver::start(&catalogue)?;

    let data = tempfile::tempdir()?;
    let mut command = emulated("orbit")?;
    command.arg("127.0.0.1:0").arg(data.path()).arg(&receiver.receiver.endpoint_url);
    command.env("SSL_CERT_FILE", receiver.ca.file()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut server = Running(command.spawn()?);

    let mut printed = BufReader::new(server.0.stdout.take().context("the server has no output")?).lines();
    let outcome = printed.next().context("the server exited during startup")??;
    ensure!(outcome.starts_with("Telemetry report sent to https://"), "{outcome}");

    receiver.check_dashboard("4.2")?;
    line("The dashboard shows the server's report.");
    Ok(())
}

impl EmulatedReceiver {
    fn start(catalogue: &str) -> Result<Self> {
        let directory = tempfile::tempdir()?;
        let ca = Authority::new()?;
        fs::write(directory.path().join("tls.pem"), ca.certificate(Flaw::None)?.pem())?;
        fs::write(directory.path().join("telemetry.catalogue.json"), catalogue)?;

        let mut command = emulated("telemetry-receiver")?;
        command.current_dir(directory.path());
        let options = ["--tls-cert", "tls.pem", "--tls-key", "tls.pem"];
        let receiver = Receiver::start_with(command, &built("telemetry-receiver")?, &options)?;
        Ok(Self { receiver, ca, _directory: directory })
    }

    /// Fails unless the overview has a row for this release series.
    fn check_dashboard(&self, release: &str) -> Result<()> {
        let shell = workspace::shell()?;
        let (ca, url) = (self.ca.file(), &self.receiver.dashboard_url);
        let overview =
            cmd!(shell, "curl --silent --show-error --fail --noproxy * --cacert {ca} {url}").quiet().read()?;

        ensure!(overview.contains(&format!("version={release}")), "the overview lacks {release}:\n{overview}");
        Ok(())
    }
}

/// Returns the command that runs a program under QEMU, without the caller's environment variables.
fn emulated(program: &str) -> Result<Command> {
    let mut command = isolated(Path::new(QEMU));
    command.args(["-L", SYSTEM_ROOT]).arg(built(program)?);
    Ok(command)
}

fn built(program: &str) -> Result<PathBuf> {
    Ok(workspace::target()?.join(TARGET).join("debug").join(program))
}
