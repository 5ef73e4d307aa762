//! `cargo xtask demo` sends a report from a node to the dashboard, and adds a fleet to look at. `cargo xtask node` starts
//! only the node.

use std::env::consts::EXE_SUFFIX;
use std::io::{IsTerminal, stdout};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, thread};

use anyhow::{Context, Result, ensure};
use telemetry_testkit::{Fleet, Node, User, logged_report};

use crate::terminal::{block, headline, line};
use crate::workspace::{self, Receiver};

const INSTALLATIONS: u32 = 200;
const DAYS: u32 = 90;

const OPT_OUT: &str = "KURRENTDB_TELEMETRY_OPTOUT";

/// Runs the demo. In a terminal, the receiver keeps running until Ctrl-C.
pub(crate) fn run() -> Result<()> {
    let directory = workspace::target()?.join("demo");
    workspace::shell()?.remove_path(&directory)?;
    fs::create_dir_all(&directory)?;

    headline("1. Starting a node and a receiver");
    let node = Node::recorded("23.10/single-loaded").option("TelemetryOptout", "False").in_this_process().start()?;
    let mut receiver = Receiver::start(&program("telemetry-receiver")?, &directory, &[])?;
    let [endpoint, dashboard] = receiver.urls.clone();
    line(format_args!("A simulated KurrentDB node is listening at {}", node.url()));
    line(format_args!("The receiver is accepting reports at {endpoint}"));

    let send = format!("send --node {} --endpoint {endpoint}", node.url());
    headline("2. Sending a report: the agent logs its startup notice and the report first");
    show_sent_report(&send)?;

    headline("3. Opting out: the agent still logs the report, but sends nothing");
    show_opted_out_report(&send)?;

    headline(format_args!("4. Importing {DAYS} days of reports from {INSTALLATIONS} simulated installations"));
    line("This takes about 20 seconds.");
    block(&receiver.import(&Fleet::until_yesterday(INSTALLATIONS, DAYS), &[])?);

    headline(format_args!("The dashboard is at {dashboard}"));
    let database = directory.join("telemetry.sqlite");
    if !stdout().is_terminal() {
        line("Stopping the demo because its output isn't a terminal. To start the dashboard again:");
        block(&format!("{} serve --database {}", program("telemetry-receiver")?.display(), database.display()));
        return receiver.process.stop();
    }

    suggest_commands(&node.url(), &endpoint, &database)?;
    receiver.process.0.wait()?;
    Ok(())
}

/// Starts a simulated node to try things with. It has these users. Without any, it needs no login.
pub(crate) fn run_node(users: &[User]) -> Result<()> {
    let node = match users {
        [] => Node::recorded("23.10/single-loaded"),
        users => Node::recorded("specified").users(users.to_vec()),
    };
    let node = node.option("TelemetryOptout", "False").in_this_process().start()?;

    line(format_args!("A simulated KurrentDB node is listening at {}. Press Ctrl-C to stop it.", node.url()));
    if !users.is_empty() {
        line("Log in as admin or ops with the password changeit.");
    }
    loop {
        thread::park();
    }
}

fn show_sent_report(arguments: &str) -> Result<()> {
    line(format_args!("$ telemetry-agent {arguments}"));
    let output = agent(arguments)?.output()?;
    let log = String::from_utf8(output.stderr)?;
    ensure!(output.status.success(), "the report was not sent:\n{log}");

    block(message(&log, "collects usage data")?);
    block(message(&log, "You can opt out")?);
    show_report(&log, "Sending telemetry data to")?;
    block(message(&log, "Telemetry report sent")?);
    Ok(())
}

fn show_opted_out_report(arguments: &str) -> Result<()> {
    line(format_args!("$ {OPT_OUT}=true telemetry-agent {arguments}"));
    let output = agent(arguments)?.env(OPT_OUT, "true").output()?;
    let log = String::from_utf8(output.stderr)?;

    block(message(&log, "You have opted out")?);
    show_report(&log, "Telemetry not sent")?;
    block(message(&log, "Telemetry report not sent")?);
    Ok(())
}

/// Prints the report that follows a heading in the log, with one line for each section.
fn show_report(log: &str, heading: &str) -> Result<()> {
    let mut report = String::new();
    for line in logged_report(log, heading)?.lines() {
        let continues_section = line.starts_with("    ") || line.starts_with("  }");
        if continues_section {
            report += &format!(" {}", line.trim_start());
        } else {
            report += &format!("\n{line}");
        }
    }

    block(message(log, heading)?);
    block(report.trim_start());
    Ok(())
}

fn suggest_commands(node: &str, endpoint: &str, database: &Path) -> Result<()> {
    let agent = program("telemetry-agent")?;
    let receiver = program("telemetry-receiver")?;

    line("Press Ctrl-C to stop the demo. In the meantime, try these commands in another terminal.");
    line("\nSee which requests the agent makes and which settings control sending:");
    block(&format!("{} check --node {node} --endpoint {endpoint}", agent.display()));
    line("List every field that the agent can send:");
    block(&format!("{} fields", agent.display()));
    line("Verify the dashboard's totals against the stored reports:");
    block(&format!("{} verify --database {}", receiver.display(), database.display()));

    // The shells of Windows each quote JSON in their own way.
    if !cfg!(windows) {
        line("Send your own report:");
        block(&format!(r#"curl --json '{{"version":"26.1.0","environment":{{"coreCount":8}}}}' {endpoint}"#));
    }
    Ok(())
}

/// The agent without the caller's variables, because an opt-out among them would end the demo.
fn agent(arguments: &str) -> Result<Command> {
    let mut agent = Command::new(program("telemetry-agent")?);
    agent.args(arguments.split(' ')).env_clear();

    // Windows needs this variable to open sockets.
    if let Some(root) = env::var_os("SystemRoot") {
        agent.env("SystemRoot", root);
    }
    Ok(agent)
}

fn program(name: &str) -> Result<PathBuf> {
    Ok(workspace::target()?.join("debug").join(format!("{name}{EXE_SUFFIX}")))
}

/// The first message in the log that has this text, without its time and level.
fn message<'a>(log: &'a str, text: &str) -> Result<&'a str> {
    let line = log.lines().find(|line| line.contains(text));
    let line = line.with_context(|| format!("the agent's log doesn't contain {text:?}:\n{log}"))?;
    Ok(line.split_once(" INFO ").map_or(line, |(_, message)| message))
}
