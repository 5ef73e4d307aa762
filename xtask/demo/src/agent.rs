//! The steps that run the agent.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use telemetry_testkit::{Agent, Collector, Node, logged_report};
use xtask::terminal;

use crate::log::Log;
use crate::output::{command, quote, say, short_path, suggest};

const OPT_OUT: &str = "KURRENTDB_TELEMETRY_OPTOUT";

const COMPANY: &str = "Example Ltd";
const COMPANY_PAGE: &str = "https://example.com/telemetry";

/// The node's API doesn't expose its release tag, so the operator supplies it.
const TAG: &str = "oss-v23.10.0";

// The messages that the agent logs for each report, in order.
const SENDING: &str = "Sending telemetry data to";
const SENT: &str = "Telemetry report sent";
const DETAILS: &str = "Telemetry report details";

/// Runs the agent until it has sent two reports, and returns its log.
pub(crate) fn show_schedule(node: &Node, log_directory: &Path) -> Result<Log> {
    let collector = Collector::start()?;
    let node_url = node.url();
    let endpoint = collector.url();
    let log_directory = short_path(log_directory);

    say("The first report is normally sent an hour after startup, then one every 24 hours. Here, the schedule is \
         shortened to seconds, and the endpoint is a test collector.");
    command(&format!(
        "telemetry-agent run --node {node_url} --endpoint {endpoint} \\\n\
         --company \"{COMPANY}\" --company-page {COMPANY_PAGE} --tag {TAG} \\\n\
         --first-report 1s --interval 2s --log-dir {log_directory} --log-level debug"
    ));
    let running = agent(node, &endpoint)?
        .option("--first-report", "1s")
        .option("--interval", "2s")
        .option("--log-dir", &log_directory)
        .option("--log-level", "debug")
        .start()?;

    let log = Log(running.wait_for(DETAILS)?);
    quote(&log.notice()?);
    quote(log.last(SENDING)?);
    quote(&logged_report(&log.0, SENDING)?);
    quote(log.last(SENT)?);

    say("The second report follows on schedule:");
    let log = running.wait_until("a second report", |text| {
        let reports = text.matches(DETAILS).count();
        (reports >= 2).then(|| Log(text.to_owned()))
    })?;
    drop(running);
    quote(log.last(SENT)?);

    show_log_files(Path::new(&log_directory), &collector)?;
    Ok(log)
}

/// Runs an opted-out agent until it has logged a report.
pub(crate) fn show_opt_out(node: &Node) -> Result<()> {
    const NOT_SENDING: &str = "Telemetry not sent";

    // A new collector, so that any connection to it must have come from this agent.
    let collector = Collector::start()?;

    command(&format!("{OPT_OUT}=true telemetry-agent run --first-report 0s ..."));
    let running = agent(node, &collector.url())?.variable(OPT_OUT, "true").option("--first-report", "0s").start()?;
    let log = Log(running.wait_for(DETAILS)?);
    drop(running);

    quote(&log.notice()?);
    quote(log.last(NOT_SENDING)?);
    quote("{ ... }");

    let lines = logged_report(&log.0, NOT_SENDING)?.lines().count();
    ensure!(collector.connections() == 0, "the opted-out agent connected to the collector");
    say(&format!("The agent still logged all {lines} lines of the report, but the collector saw no connection."));
    Ok(())
}

/// Lists the plugins in the agent's debug log, and the commands that change the list.
pub(crate) fn show_plugins(log: &Log) -> Result<()> {
    say(
        "A provider collects one section of the report, and a sink logs or sends the result. According to the agent's \
         log, these crates registered themselves:",
    );

    for (heading, prefix) in [("PROVIDER", "Telemetry sections: "), ("SINK", "Telemetry sinks: ")] {
        terminal::line(format_args!("\n  {heading:25}CRATE"));
        for plugin in log.plugins(prefix)? {
            terminal::line(format_args!("  {:25}{}", plugin.name, plugin.crate_name));
        }
    }

    suggest(
        "Choose the plugins for each build with Cargo features. This agent reports only its environment:",
        "cargo run -p telemetry-agent --no-default-features -F environment,log-sink -- preview --no-node",
    );
    suggest("Generate a provider in a crate of your own:", "cargo xtask new section acme-gpu --path ../acme-gpu");
    suggest("Build and run an agent with third-party providers:", "cargo xtask integration third-party-section");
    Ok(())
}

/// Sends a single report to the receiver.
pub(crate) fn show_delivery(node: &Node, endpoint: &str) -> Result<()> {
    command(&format!("telemetry-agent send --endpoint {endpoint} ..."));
    let output = agent(node, endpoint)?.to_its_end(&["send"])?;

    quote(Log(String::from_utf8(output.stderr)?).last(SENT)?);
    Ok(())
}

/// Shows where the reports were logged, and checks that the collector received the same text.
fn show_log_files(directory: &Path, collector: &Collector) -> Result<()> {
    let mut logged = String::new();

    // There is one file per day, so a demo that runs at midnight has two.
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.extension().is_none_or(|extension| extension != "log") {
            continue;
        }

        let text = fs::read_to_string(&path)?;
        say(&format!("Each report was first written to {}:", path.display()));
        for line in text.lines().filter(|line| line.contains(SENDING)) {
            quote(line);
            quote("{ ... }");
        }
        logged += &text;
    }

    let received = collector.received();
    for request in &received {
        ensure!(logged.contains(str::from_utf8(&request.body)?), "the collector received a report that wasn't logged");
    }
    say(&format!("The collector received {} reports, and they match the log byte for byte.", received.len()));
    Ok(())
}

/// Returns the command line that all steps share. It ignores the user's environment, which might contain an opt-out.
fn agent(node: &Node, endpoint: &str) -> Result<Agent> {
    Ok(Agent::new(&xtask::programs::program("telemetry-agent")?)
        .option("--node", node.url())
        .option("--endpoint", endpoint)
        .option("--company", COMPANY)
        .option("--company-page", COMPANY_PAGE)
        .option("--tag", TAG))
}
