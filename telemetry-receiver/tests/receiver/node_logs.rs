//! Importing the reports in a KurrentDB node's log files.

use std::path::Path;
use std::{env, fs};

use serde_json::{Value, json};
use telemetry_testkit::{Page, Recording, skip_unless, succeed};

use crate::support::{PROGRAM, TestReceiver, time};

const LOG: &str = "log20261221.json";

/// Returns the log event with a recorded node's report, dated yesterday, and with `heading` above the report.
fn report_event(recording: &str, heading: &str) -> Value {
    let log = Recording::open(recording).unwrap().text("own-telemetry.log.jsonl").unwrap();
    let mut event: Value = serde_json::from_str(&log).unwrap();

    let (_, report) = event["@mt"].as_str().unwrap().split_once('\n').unwrap();
    event["@mt"] = format!("{heading}{report}").into();
    event["@t"] = time(1).into();
    event
}

/// Starts a receiver whose directory has a log with two reports, another event and a truncated line.
fn receiver_with_log() -> TestReceiver {
    let lines = [
        json!({ "@t": time(1), "@mt": "Loaded a plugin of version {version}", "version": "1.0.0.0" }).to_string(),
        report_event("23.10/single-loaded", "Telemetry not sent; opted out: \n").to_string(),
        r#"{"@t":"2026-"#.to_owned(),
        report_event("25.0/defaults", "Sending telemetry data to {url}: \r\n").to_string(),
    ];

    let receiver = TestReceiver::start();
    fs::write(receiver.path(LOG), lines.join("\n")).unwrap();
    receiver
}

#[test]
fn documented_command_imports_only_the_reports_in_a_node_log() {
    skip_unless!(Jq);
    let blocks = Page::read("docs/receiver/importing.md").unwrap().code_blocks();
    let recipe = blocks.iter().find(|block| block.text.contains(" jq ")).unwrap();

    let receiver = receiver_with_log();
    let path = format!("{}:{}", Path::new(PROGRAM).parent().unwrap().display(), env::var_os("PATH").unwrap().display());
    let import = || succeed(receiver.wrapped_command(&["/bin/sh", "-c", &recipe.text], &[]).env("PATH", &path));

    assert!(import().starts_with("Imported 2 reports"));
    assert!(import().starts_with("Imported 0 reports"));
    assert_eq!(receiver.query("SELECT version FROM usage ORDER BY version"), ["23.10.0.0", "25.0.0"]);
}

#[test]
fn importing_a_raw_node_log_points_to_the_manual() {
    let receiver = TestReceiver::start();
    fs::write(receiver.path(LOG), report_event("25.0/defaults", "Telemetry not sent; opted out: \n").to_string())
        .unwrap();

    let message = receiver.fail(&["import", LOG]);

    assert!(message.contains("Import KurrentDB's log files"), "{message}");
    assert!(!message.contains("--time"), "{message}");
}
