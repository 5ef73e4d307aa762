//! Tests that the agent's machine-readable output keeps its names, and that old state directories open.
//!
//! The snapshots may gain lines. Change an existing line only if it recorded a bug that has been fixed.

use std::collections::BTreeSet;
use std::path::Path;
use std::{env, fs};

use serde_json::{Value, json};
use telemetry_testkit::{Answer, Collector, Node};

use crate::agent;

/// Compares names and types with the released ones in `names/SOURCE.txt`. `UPDATE_EXPECT=1` adds new ones.
#[track_caller]
fn check_names(source: &str, text: &[u8]) {
    let mut names = BTreeSet::new();
    for value in serde_json::Deserializer::from_slice(text).into_iter::<Value>() {
        add_names(&mut names, "", &value.unwrap());
    }

    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/agent/names/{source}.txt"));
    let released = fs::read_to_string(&path).unwrap();
    // Treat null as compatible with any type, because which values are null varies between reports.
    let is_present = |line: &&str| {
        let (name, kind) = line.split_once(": ").unwrap();
        let mut kinds = names.iter().filter_map(|own| own.strip_prefix(name)?.strip_prefix(": "));
        kinds.any(|own| own == kind || own == "null" || kind == "null")
    };
    let missing: Vec<_> = released.lines().filter(|line| !is_present(line)).collect();
    assert!(
        missing.is_empty(),
        "{source} has lost these names or changed their types: {missing:#?}\nIt has: {names:#?}"
    );

    if env::var_os("UPDATE_EXPECT").is_some() {
        names.extend(released.lines().map(str::to_owned));
        fs::write(path, names.iter().map(|line| format!("{line}\n")).collect::<String>()).unwrap();
    }
}

/// The keys with enum values, which must stay stable because scripts match on them.
const ENUM_KEYS: [&str; 9] =
    ["ce-specversion", "ce-type", "consent", "content-type", "kind", "result", "state", "status", "type"];

fn add_names(names: &mut BTreeSet<String>, path: &str, value: &Value) {
    let kind = match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                add_names(names, format!("{path}.{name}").trim_start_matches('.'), value);
            }
            return;
        }
        Value::Array(values) => {
            for value in values {
                add_names(names, &format!("{path}[]"), value);
            }
            return;
        }
        Value::String(word) if path.rsplit('.').next().is_some_and(|name| ENUM_KEYS.contains(&name)) => word,
        Value::String(_) => "string",
        Value::Number(_) => "number",
        Value::Bool(_) => "bool",
        Value::Null => "null",
    };
    names.insert(format!("{path}: {kind}"));
}

/// Sends a report using systemd's directory variables, and then checks each machine-readable output.
#[test]
fn machine_readable_output_keeps_its_keys_and_types() {
    let node = Node::recorded("specified").start().unwrap();
    let receiver = Collector::start().unwrap();
    receiver.answering_with(vec![Answer::status(503).with_header("retry-after", "1"), Answer::status(200)]);

    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    fs::write(path("password"), "changeit").unwrap();
    fs::write(path("headers"), "Authorization: Bearer token").unwrap();

    let agent = agent()
        .variable("TELEMETRY_AGENT_NODE", node.url())
        .variable("TELEMETRY_AGENT_USER", "ops")
        .variable("TELEMETRY_AGENT_ENDPOINT", receiver.url())
        .variable("TELEMETRY_AGENT_TAG", "oss-v23.10.0")
        .variable("TELEMETRY_AGENT_WITHOUT", "gossip,uptime")
        .variable("STATE_DIRECTORY", path("state"))
        .variable("LOGS_DIRECTORY", path("logs"))
        .variable("CREDENTIALS_DIRECTORY", path(""));
    let run = |arguments: &[&str]| agent.to_its_end(arguments).unwrap();

    let log = run(&["send", "--log-format", "json"]).stderr;
    check_names("log", &log);
    assert!(fs::read_dir(path("logs")).unwrap().count() > 0);

    let request = receiver.received().pop().unwrap();
    let headers: serde_json::Map<_, _> =
        request.headers.iter().map(|(name, value)| (name.clone(), value.as_str().into())).collect();
    check_names("request", json!({ &request.method: headers }).to_string().as_bytes());

    check_names("check", &run(&["check", "--json"]).stdout);
    check_names("history", &run(&["history", "--json"]).stdout);
    run(&["export", "--output", &path("export")]);
    check_names("export", &fs::read(path("export")).unwrap());
    check_names("fields", &run(&["fields", "--format", "json"]).stdout);

    let running = agent.clone().option("--first-report", "0s").option("--interval", "1s").start().unwrap();
    // Wait for the second report, by which time the first one is in the status file.
    let second_report = |log: &str| log.matches("Telemetry report sent to ").nth(1).map(drop);
    running.wait_until("a second report", second_report).unwrap();
    check_names("status", &run(&["status", "--json"]).stdout);
}

/// Returns the name of a node's state folder, which is an FNV-1a hash of its address.
#[cfg(target_os = "linux")]
fn folder(node: &str) -> String {
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
    format!("{:016x}", format!("Some(NodeAddress({node}))").bytes().fold(0xcbf2_9ce4_8422_2325, step))
}

#[test]
#[cfg(target_os = "linux")]
fn check_explains_a_telemetry_json_that_is_not_the_agents() {
    let node = Node::recorded("specified").start().unwrap();
    let receiver = Collector::start().unwrap();
    let state = tempfile::tempdir().unwrap();
    let folder = state.path().join(folder(&node.url()));
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("telemetry.json"), r#"{"enabled": false}"#).unwrap();

    let agent = crate::agent_for(&node, &receiver).option("--state-dir", state.path().display());
    let output = String::from_utf8(agent.to_its_end(&["check"]).unwrap().stdout).unwrap();

    assert!(output.contains("since telemetry.json is used for something else. Fix: follow the warning"), "{output}");
}

/// The README in each `state-*.tar.gz` archive describes its contents.
#[test]
#[cfg(target_os = "linux")]
fn state_directories_from_earlier_releases_still_work() {
    use std::process::Command;

    use crate::session::Session;

    let node = Node::recorded("specified").start().unwrap();
    let receiver = Collector::start().unwrap();
    let releases = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/agent");
    let session = Session::new()
        .with_frozen_clock()
        .set("NODE", node.url())
        .set("ENDPOINT", receiver.url())
        .set("FOLDER", folder(&node.url()))
        .set("RELEASED", releases);

    let archive = format!("{releases}/state-e03b98a.tar.gz");
    let mut tar = Command::new("tar");
    tar.args(["--extract", "--no-same-owner", "--strip-components=1", "--file", &archive]);
    assert!(tar.current_dir(session.path("")).status().unwrap().success());
    assert!(session.path("state").join(folder("http://127.0.0.1:22113")).exists());

    session.check("state");
}
