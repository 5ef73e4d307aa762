//! Programs that embed the libraries.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use telemetry_testkit::{Authority, Collector, Flaw, Node};
use xshell::cmd;
use xtask::programs::program;

use super::outside::{Package, isolated, output_of};
use crate::checking::{Skipped, require_programs};
use crate::workspace::{self, Running};

pub(super) fn server_uses_third_party_section_and_sink() -> Result<()> {
    Package::sharing_dependencies("examples/channel")?.cargo(&["test"])?;
    Package::sharing_dependencies("examples/relay")?.cargo(&["test"])?;
    let host = Package::sharing_dependencies("examples/host")?.build("acme-host")?;
    let collector = Collector::start()?;
    let data = tempfile::tempdir()?;

    let printed = output_of(isolated(&host).arg(collector.url()).arg(data.path()))?;
    ensure!(printed.starts_with("Telemetry report sent to http://"), "the observer got no outcome:\n{printed}");

    let received = collector.received();
    ensure!(received.len() == 1, "{} reports arrived", received.len());
    let text = str::from_utf8(&received[0].body)?;

    let journal = fs::read_to_string(data.path().join("journal"))?;
    ensure!(journal.contains(text), "the local sink has no report:\n{journal}");

    let report: Value = serde_json::from_str(text)?;
    ensure!(report["version"] == "3.2.1", "{report}");
    ensure!(report["acmeGpu"]["deviceCount"].is_u64(), "{report}");

    // The `uptime` provider can read the process start time only on Linux.
    if cfg!(target_os = "linux") {
        ensure!(sections(&report) == ["acmeGpu", "uptime", "version"], "{report}");
    }
    Ok(())
}

pub(super) fn program_reads_node_sections_without_the_agent() -> Result<()> {
    let program = Package::sharing_dependencies("examples/node")?.build("acme-node-report")?;
    let node = Node::recorded("25.0/cluster-leader").start()?;

    let report: Value = serde_json::from_str(&output_of(isolated(&program).arg(node.url()))?)?;
    ensure!(sections(&report) == ["cluster", "version"], "{report}");
    ensure!(report["version"] == "25.0.0", "{report}");
    ensure!(report["cluster"]["nodeState"] == "Leader", "{report}");

    let requested: Vec<_> = node.requests().into_iter().map(|request| request.path).collect();
    ensure!(requested == ["/info", "/gossip"], "the program requested {requested:?}");
    Ok(())
}

pub(super) fn settings_page_turns_reports_off() -> Result<()> {
    require_programs(&["curl"])?;
    let package = Package::sharing_dependencies("examples/server")?;
    package.cargo(&["test"])?;

    let data = tempfile::tempdir()?;
    let mut command = isolated(&package.build("orbit")?);
    command.arg("127.0.0.1:0").arg(data.path()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut server = Running(command.spawn()?);

    let mut printed = BufReader::new(server.0.stdout.take().context("the server has no output")?).lines();
    let page = printed.next().context("the server exited during startup")??;
    use_page(&page)?;

    // Windows has no signal for a graceful shutdown.
    if cfg!(unix) {
        server.stop()?;
        let stopped = printed.next().context("the server did not stop telemetry")??;
        ensure!(stopped == "InTime", "{stopped}");
    }
    Ok(())
}

/// Imports a file, checks that the settings page's report counts it, and turns reports off.
fn use_page(page: &str) -> Result<()> {
    let shell = workspace::shell()?;
    let origin = page.trim_end_matches("/usage-reports");
    let read_page = || cmd!(shell, "curl --silent --fail {page}").quiet().read();

    cmd!(shell, "curl --silent --fail --data a,b {origin}/imports/csv").quiet().run()?;
    let html = read_page()?;
    ensure!(html.contains("&quot;files&quot;: 1,"), "{html}");
    ensure!(html.contains("<strong>Reports are on</strong>"), "{html}");

    let header = format!("Origin: {origin}");
    cmd!(shell, "curl --silent --fail --header {header} --data reports=off {page}").quiet().run()?;
    let html = read_page()?;
    ensure!(html.contains("<strong>Reports are off</strong>"), "{html}");
    Ok(())
}

pub(super) fn server_without_avx2_needs_the_ring_feature() -> Result<()> {
    ensure!(cfg!(target_arch = "x86_64"), Skipped("it needs an x86-64 processor".to_owned()));

    // With the workspace's features, `rustls` would have a provider of its own.
    let package = Package::copied("examples/host")?;
    let ca = Authority::new()?;
    let collector = Collector::encrypted(ca.certificate(Flaw::None)?)?;

    let log = report_without_avx2(&package, &collector, &ca)?;
    ensure!(collector.received().len() == 1, "no report arrived:\n{log}");

    package.replace_in_manifest(r#""ring", "#, "")?;
    let log = report_without_avx2(&package, &collector, &ca)?;
    let notice = log.lines().find(|line| line.contains("Telemetry reports will not be sent")).unwrap_or_default();
    ensure!(notice.contains("this build doesn't support TLS on this processor"), "{log}");
    Ok(())
}

/// Builds the server, lets it report once, and returns its log.
fn report_without_avx2(package: &Package, collector: &Collector, ca: &Authority) -> Result<String> {
    package.cargo(&["build"])?;

    let data = tempfile::tempdir()?;
    let mut host = isolated(&program("acme-host")?);
    host.arg(collector.url()).arg(data.path()).env("SSL_CERT_FILE", ca.file());

    // Graviola needs AVX2. In debug builds, this variable simulates its absence.
    let output = host.env("GRAVIOLA_CPU_DISABLE_avx2", "").output()?;
    Ok(String::from_utf8(output.stderr)?)
}

/// Returns the report's top-level keys in alphabetical order.
fn sections(report: &Value) -> Vec<&str> {
    report.as_object().into_iter().flat_map(serde_json::Map::keys).map(String::as_str).collect()
}
