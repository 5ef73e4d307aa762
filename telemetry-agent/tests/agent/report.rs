//! Checks the complete report against the specification, the manual and the JSON Schema.

use serde_json::Value;
use telemetry_testkit::{AGENT_TIMEOUT, Collector, Page, Recording, logged_report, without_added_fields};

use crate::{agent_for, schema, specified_node};

pub(crate) fn read(report: &str) -> Value {
    serde_json::from_str(report).unwrap()
}

/// Panics if the report doesn't match the committed schema.
#[track_caller]
pub(crate) fn assert_valid(report: &str) {
    assert_eq!(schema::check(&read(report)), Ok(()), "{report}");
}

/// The fields that vary between runs and machines. In a container, the node's core count is omitted.
const VARYING_FIELDS: [&str; 4] = ["\"uptime\"", "\"coreCount\"", "\"isContainer\"", "\"processorArchitecture\""];

#[test]
fn logged_and_sent_reports_match_the_specification() {
    let node = specified_node();
    let receiver = Collector::start().unwrap();
    let agent = agent_for(&node, &receiver).option("--tag", "oss-v23.10.0").start().unwrap();

    let body = String::from_utf8(receiver.wait_for(1, AGENT_TIMEOUT).unwrap().remove(0).body).unwrap();
    let log = agent.wait_for("Telemetry report sent to").unwrap();
    assert_eq!(logged_report(&log, "Sending telemetry data to").unwrap(), body);
    assert_valid(&body);

    // Copy the lines that vary between runs and machines from the actual report.
    let specified = Recording::open("specified").unwrap().own_telemetry().unwrap();
    let expected =
        specified.lines().filter_map(|line| match VARYING_FIELDS.iter().find(|field| line.contains(**field)) {
            Some(field) => body.lines().find(|own| own.contains(*field)),
            None => Some(line),
        });
    let expected = expected.collect::<Vec<_>>().join("\n");
    let found = without_added_fields(&body);
    assert!(
        found == expected,
        "found:\n{found}\nexpected:\n{expected}\n\
         Add a new field of an existing section to ADDED_FIELDS in telemetry-testkit/src/node/recording.rs."
    );
}

/// The test above shows that the agent produces this report.
#[test]
fn example_report_in_manual_matches_the_specification() {
    let specified = Recording::open("specified").unwrap().own_telemetry().unwrap();

    let blocks = Page::read("docs/agent/report.md").unwrap().code_blocks();
    let shown = blocks.iter().find(|block| block.language == "json").unwrap();

    assert_eq!(shown.text.trim_end(), specified.trim_end());
}

#[test]
fn schema_rejects_undeclared_fields() {
    let specified = read(&Recording::open("specified").unwrap().own_telemetry().unwrap());
    assert_valid(&specified.to_string());

    let sections = specified.as_object().unwrap().iter().filter(|(_, value)| value.is_object());
    for section in sections.map(|(name, _)| format!("/{name}")).chain([String::new()]) {
        for value in [Value::from("orders-7"), Value::from(7), Value::Null] {
            let mut other = specified.clone();
            other.pointer_mut(&section).unwrap()["aStreamName"] = value;
            assert!(schema::check(&other).is_err(), "{other}");
        }
    }
}
