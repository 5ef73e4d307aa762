//! Follows a cluster's figures through failovers: from three simulated nodes, through real agents, to the dashboard.

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Value, json};
use telemetry_testkit::{Agent, Answer, Node, Recording, skip};

use crate::support::{PROGRAM, TestReceiver, time};

#[test]
fn cluster_keeps_its_projections_and_subscriptions_through_failovers() {
    if !agent_program().exists() {
        return skip("build `telemetry-agent`");
    }
    let receiver = TestReceiver::start_at(&time(3));
    // A gauge's row has its median and its 90th percentile.
    let figures =
        ["Persistent subscriptions | 2 | 2", "Custom projections (1 or more) | 0", "Running projections | 5 | 5"];

    // The first node reports as the leader, and after a failover, so does the second.
    let rows = overview_after_day(&receiver, 3, [0, 1, 1]);
    assert_eq!(rows, figures);

    // The first node takes over again just after its report, so all three report a follower's zeros.
    let rows = overview_after_day(&receiver, 2, [1, 0, 0]);
    assert_eq!(rows, [""; 0]);

    let rows = overview_after_day(&receiver, 1, [0, 0, 0]);
    assert_eq!(rows, figures);
    assert_eq!(receiver.page("/").number("Active installations"), "1");
    assert_eq!(receiver.page("/").number("Nodes"), "3");
    receiver.verify(9);
}

/// Has each node's agent send a report, and ends the day. `leaders` has the leader at the time of each report.
///
/// Returns the overview's rows about subscriptions and projections.
fn overview_after_day(receiver: &TestReceiver, days_ago: u64, leaders: [usize; 3]) -> Vec<String> {
    for (member, leader) in leaders.into_iter().enumerate() {
        let node = start_member(member, leader);
        let endpoint = format!("http://{}", receiver.reports);
        let agent = Agent::new(&agent_program()).option("--node", node.url()).option("--endpoint", endpoint);

        let output = agent.to_its_end(&["send"]).unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }

    // An empty import rolls the day up at once.
    receiver.set_clock(&time(days_ago - 1));
    receiver.import(&[], []);

    let overview = receiver.page("/");
    [overview.rows("Persistent subscriptions"), overview.rows("Projections")].concat()
}

/// Starts one member of a recorded cluster that has two subscriptions and five running projections.
fn start_member(member: usize, leader: usize) -> Node {
    let recording = if member == leader { "25.0/cluster-leader" } else { "25.0/cluster-follower" };
    let gossip = Recording::open(recording).unwrap().text("gossip.json").unwrap();

    let mut gossip: Value = serde_json::from_str(&gossip).unwrap();
    gossip["serverPort"] = gossip["members"][member]["httpEndPointPort"].clone();
    for other in 0..3 {
        gossip["members"][other]["state"] = if other == leader { "Leader" } else { "Follower" }.into();
    }

    let subscriptions = ["billing", "shipping"].map(|group| json!({ "eventStreamId": "orders", "groupName": group }));
    Node::recorded(recording)
        .option("TelemetryOptout", "False")
        .started_ago(Duration::from_hours(2))
        .answering("/gossip", Answer::json(gossip.to_string()))
        .answering("/subscriptions", Answer::json(json!(subscriptions).to_string()))
        .start()
        .unwrap()
}

fn agent_program() -> PathBuf {
    Path::new(PROGRAM).with_file_name("telemetry-agent")
}
