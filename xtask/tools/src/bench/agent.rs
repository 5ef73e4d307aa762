//! Measures the agent's binary size, startup and shutdown times, and idle usage. The node and the endpoint use TLS.

use std::fs;
use std::io::{BufRead, BufReader, Lines};
use std::process::{ChildStderr, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use telemetry_testkit::{Answer, Authority, Collector, Flaw, Node};

use super::{Budgets, build, median, milliseconds, process, show};
use crate::terminal::{headline, line};
use crate::workspace::Running;

/// The number of startup and shutdown cycles to time.
const STARTS: usize = 21;

/// How long to observe the idle agent.
const IDLE_TIME: Duration = Duration::from_mins(1);

/// The number of reports to average the CPU time over, at one report per second.
const REPORTS: u32 = 20;

/// The last message that the agent logs during startup.
const WAITING: &str = "Telemetry reports will be collected";
/// The message that the agent logs after each report.
const SENT: &str = "Telemetry report sent to";

type Log = Lines<BufReader<ChildStderr>>;

pub(super) fn measure(budgets: &mut Budgets) -> Result<()> {
    let program = build("telemetry-agent", &[])?;
    let ca = Authority::new()?;
    let node = Node::recorded("23.10/single-loaded").encrypted(ca.certificate(Flaw::None)?).start()?;
    let collector = Collector::encrypted(ca.certificate(Flaw::None)?)?;

    let mut command = Command::new(&program);
    command.args(["run", "--node-optout", "ignore", "--node", &node.url(), "--endpoint", &collector.url()]);
    // Also load the system's CA certificates, as most real deployments do.
    command.env_clear().env("SSL_CERT_FILE", ca.file()).env("SSL_CERT_DIR", "/etc/ssl/certs");
    // Match the packaged systemd unit.
    command.env("MALLOC_ARENA_MAX", "1");

    headline("Agent (dist profile)");
    let megabytes = fs::metadata(&program)?.len() as f64 / 1e6;
    show("program", megabytes, "MB   posthog-rs 3.2, node_exporter 13.7; tokio 0.38");
    measure_startup_and_shutdown(&mut command, budgets)?;

    command.args(["--first-report", "1s"]);
    measure_idle(&mut command, budgets)?;

    command.args(["--interval", "1s"]);
    measure_report(&mut command)?;

    collector.answering_with(vec![Answer::status(200).with_body(vec![b'x'; 64 << 20])]);
    let (agent, _log) = start(&mut command, SENT)?;
    budgets.check("peak memory with a 64 MiB response", process::peak_memory(&agent.directory())?, "MiB", 16.0, "");
    Ok(())
}

fn measure_startup_and_shutdown(command: &mut Command, budgets: &mut Budgets) -> Result<()> {
    let mut startup_times = Vec::new();
    let mut shutdown_times = Vec::new();
    for _ in 0..STARTS {
        let started = Instant::now();
        let (mut agent, _log) = start(command, WAITING)?;
        startup_times.push(milliseconds(started.elapsed()));

        let started = Instant::now();
        agent.stop()?;
        shutdown_times.push(milliseconds(started.elapsed()));
    }

    show("start", median(startup_times), "ms   collectd 3, node_exporter 12.7; tokio 0.8");
    budgets.check("shutdown time after SIGTERM", median(shutdown_times), "ms", 2_000.0, "");
    Ok(())
}

/// Measures the agent while it is idle between two reports.
fn measure_idle(command: &mut Command, budgets: &mut Budgets) -> Result<()> {
    let (agent, _log) = start(command, SENT)?;
    let agent = &agent.directory();

    line("Measuring one idle minute");
    // Let the report's worker threads exit first.
    sleep(Duration::from_secs(2));
    let switches_before = process::context_switches(agent)?;
    sleep(IDLE_TIME);
    let wake_ups = process::context_switches(agent)? - switches_before;

    let memory = process::mebibytes(agent, "VmRSS")?;
    let private_memory = process::mebibytes(agent, "RssAnon")?;
    // The total has no budget: most of it is mapped from the binary and the system's libraries, and varies by machine.
    show("memory", memory, "MiB  collectd 2.6, glean 3.4, node_exporter 13.6");
    budgets.check("private memory", private_memory, "MiB", 2.0, "an empty program 0.15");
    budgets.check("peak memory during a report", process::peak_memory(agent)?, "MiB", 16.0, "");
    budgets.check("threads", process::status(agent, "Threads")?, "", 2.0, "");
    show("open files", fs::read_dir(agent.join("fd"))?.count() as f64, "");
    budgets.check("wake-ups per minute", wake_ups, "", 0.0, "node_exporter 2, collectd 268");
    Ok(())
}

fn measure_report(command: &mut Command) -> Result<()> {
    let (agent, mut log) = start(command, SENT)?;

    let before = process::cpu_time(&agent.directory())?;
    for _ in 0..REPORTS {
        wait_for(SENT, &mut log)?;
    }
    let total = process::cpu_time(&agent.directory())? - before;

    show("CPU time per report", milliseconds(total / REPORTS), "ms");
    Ok(())
}

/// Starts the agent and waits until it logs `text`. Keep the returned log open, or the agent stops sending.
fn start(command: &mut Command, text: &str) -> Result<(Running, Log)> {
    let mut agent = Running(command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?);
    let mut log = BufReader::new(agent.0.stderr.take().context("no log")?).lines();
    wait_for(text, &mut log)?;
    Ok((agent, log))
}

fn wait_for(text: &str, log: &mut Log) -> Result<()> {
    for line in log {
        if line?.contains(text) {
            return Ok(());
        }
    }
    bail!("the agent exited without logging {text:?}")
}
