//! The figures for KurrentDB's clusters: their nodes, and the projections and subscriptions that only a leader counts.

use serde_json::{Value, json};

use crate::fixtures::with_lines;
use crate::support::{TestReceiver, exported, report, uuid};

const SUBSCRIPTIONS: &str = "persistentSubscriptions.count";
const PROJECTIONS: &str = "projections.totalRunningCount";

/// Starts a receiver with five weekly reports from each node. `nodes(cluster, days_ago)` returns their values by path.
fn with_clusters(clusters: u128, nodes: impl Fn(u128, u64) -> Vec<Value>) -> TestReceiver {
    let mut lines = Vec::new();
    for days_ago in [29, 22, 15, 8, 1] {
        for cluster in 1..=clusters {
            for (node, values) in (cluster << 8..).zip(nodes(cluster, days_ago)) {
                let mut report = report(cluster, node, "26.1.0");
                for (path, value) in values.as_object().unwrap() {
                    let (section, field) = path.split_once('.').unwrap();
                    report[section][field] = value.clone();
                }
                lines.push(exported(&report, days_ago, node << 8 | u128::from(days_ago)));
            }
        }
    }
    with_lines(&json!([]), &[], lines)
}

fn node(state: &str, subscriptions: u64) -> Value {
    json!({ "cluster.nodeState": state, SUBSCRIPTIONS: subscriptions })
}

/// Adds the gossip of a three-node cluster to a node's values.
fn one_of_three(mut values: Value) -> Value {
    for (member, state) in (1..).zip(["Leader", "Follower", "Follower"]) {
        values[format!("gossip.{}", uuid(member))] = state.into();
    }
    values
}

fn projections_running(count: u64) -> Value {
    json!({ "configuration.runProjections": "All", PROJECTIONS: count })
}

fn projections_off() -> Value {
    json!({ "configuration.runProjections": "None" })
}

/// Returns the number of installations that a filter selects on the last day.
fn selected(receiver: &TestReceiver, filter: &str) -> String {
    receiver.page(&format!("/?{filter}")).number("Active installations")
}

/// Returns the download's sum of subscriptions on the last day.
fn downloaded_subscriptions(receiver: &TestReceiver) -> u64 {
    let rows = receiver.table(&format!("fields/{SUBSCRIPTIONS}"));
    rows.iter().filter(|row| row["day"] == "2026-12-21").map(|row| row["sum"].as_u64().unwrap()).sum()
}

#[test]
fn installation_with_projections_off_has_none() {
    let receiver = with_clusters(3, |cluster, days_ago| match (cluster, days_ago) {
        (1, _) | (2, 1) => vec![projections_off()],
        _ => vec![projections_running(5)],
    });

    assert_eq!(selected(&receiver, &format!("{PROJECTIONS}=0")), "2");
    assert_eq!(selected(&receiver, &format!("_left={PROJECTIONS}:1..")), "1");
}

#[test]
fn count_is_unknown_on_a_day_without_the_leaders_report() {
    let receiver = with_clusters(1, |_, days_ago| match days_ago {
        1 => vec![node("Follower", 0), node("ReadOnlyReplica", 0)],
        _ => vec![node("Follower", 0), node("ReadOnlyReplica", 0), node("Leader", 4)],
    });

    assert_eq!(selected(&receiver, ""), "1");
    assert_eq!(selected(&receiver, &format!("{SUBSCRIPTIONS}=0")), "0");
    assert_eq!(selected(&receiver, &format!("{SUBSCRIPTIONS}=1..")), "0");
}

#[test]
fn unknown_count_is_not_stopped_using() {
    let receiver = with_clusters(3, |cluster, days_ago| match (cluster, days_ago) {
        (1, 1) => vec![json!({})],
        (2, 1) => vec![node("Leader", 0)],
        _ => vec![node("Leader", 4)],
    });

    assert_eq!(selected(&receiver, &format!("_left={SUBSCRIPTIONS}:1..")), "1");
    assert_eq!(receiver.page(&format!("/fields/{SUBSCRIPTIONS}")).history_of("Any"), Some([3, 1, 1]));
}

#[test]
fn leaders_count_overrides_a_former_leaders_except_in_the_export() {
    let receiver = with_clusters(1, |_, _| vec![node("Follower", 40), node("Leader", 2)]);

    assert_eq!(downloaded_subscriptions(&receiver), 2);
    assert_eq!(selected(&receiver, &format!("{SUBSCRIPTIONS}=2")), "1");

    let exported = receiver.export(&["--since", "2026-12-21"]);
    assert_eq!(exported.iter().map(|line| line["fields"][SUBSCRIPTIONS].as_u64().unwrap()).sum::<u64>(), 42);
}

#[test]
fn two_leaders_on_the_day_of_a_failover_are_summed_once() {
    let nodes = [node("Leader", 5), node("Leader", 7), node("Follower", 0)];

    for reporting in [&nodes[..], &nodes[..2]] {
        let receiver = with_clusters(1, |_, _| reporting.to_vec());
        assert_eq!(downloaded_subscriptions(&receiver), 7, "{reporting:?}");
    }
}

#[test]
fn leaders_count_is_used_if_a_restarted_follower_makes_its_report_surplus() {
    // A former leader repeats its last count.
    for followers_count in [0, 40] {
        let nodes = [node("Leader", 7), node("Follower", followers_count), node("Follower", 0), node("Follower", 0)];
        let receiver = with_clusters(1, |_, _| nodes.clone().map(one_of_three).into());

        assert_eq!(receiver.page("/").number("Nodes"), "3");
        assert_eq!(downloaded_subscriptions(&receiver), 7, "{followers_count}");
        assert_eq!(selected(&receiver, &format!("{SUBSCRIPTIONS}=5..8")), "1", "{followers_count}");
    }
}

#[test]
fn later_leaders_count_overrides_a_surplus_leaders() {
    let nodes = [node("Leader", 7), node("Follower", 0), node("Leader", 2), node("Follower", 0)];
    let receiver = with_clusters(1, |_, _| nodes.clone().map(one_of_three).into());

    assert_eq!(downloaded_subscriptions(&receiver), 2);
}

#[test]
fn surplus_leaders_projections_are_not_used_if_it_has_restarted_without_them() {
    let in_state = |state: &str, mut values: Value| {
        values["cluster.nodeState"] = state.into();
        one_of_three(values)
    };
    let receiver = with_clusters(1, |_, _| {
        let follower = in_state("Follower", projections_running(0));
        vec![
            in_state("Leader", projections_running(7)),
            follower.clone(),
            follower,
            in_state("Leader", projections_off()),
        ]
    });

    assert_eq!(selected(&receiver, ""), "1");
    assert_eq!(selected(&receiver, &format!("{PROJECTIONS}=1..")), "0");
}

#[test]
fn largest_changes_skips_a_count_that_more_installations_report() {
    let is_listed = |nodes: fn(u128, u64) -> Vec<Value>| {
        let changes = with_clusters(60, nodes).page("/").rows("Largest changes");
        changes.iter().any(|row| row.contains("Running projections"))
    };

    // Half of them had no count at first, as on the days that expired under 0.1.8.
    assert!(!is_listed(|cluster, days_ago| match (cluster, days_ago) {
        (..=30, _) => vec![projections_running(5)],
        (_, 1) => vec![projections_running(0)],
        _ => vec![json!({})],
    }));
    assert!(is_listed(|cluster, days_ago| match (cluster, days_ago) {
        (31.., 1) => vec![projections_running(0)],
        _ => vec![projections_running(5)],
    }));
}

#[test]
fn heartbeat_without_a_version_keeps_the_release_of_its_node() {
    let full_report = report(1, 1, "26.1.0");
    let mut heartbeat = full_report.clone();
    heartbeat["version"] = Value::Null;

    let receiver = with_lines(&json!([]), &[], [exported(&full_report, 1, 1), exported(&heartbeat, 1, 2)]);

    let releases = "SELECT release FROM telemetry_count WHERE field = '.all' AND installations > 0";
    assert_eq!(receiver.query(releases), ["26.1"]);
}

#[test]
fn restored_copy_hides_no_node_of_the_original_but_a_restarted_node_counts_once() {
    let line = |installation, node, version, uptime: &str| {
        let mut report = report(installation, node, version);
        report["uptime"] = uptime.into();
        report["gossip"] = json!({ uuid(node): "Leader" });
        exported(&report, 1, node)
    };
    let original_and_copy = [line(1, 1, "24.10.0", "30.00:00:00"), line(1, 2, "26.1.0", "1.00:00:00")];
    let upgraded = [line(2, 3, "23.10.0", "30.00:00:00"), line(2, 4, "26.1.0", "23:00:00")];
    let receiver = with_lines(&json!([]), &[], [original_and_copy, upgraded].concat());

    assert_eq!(receiver.page("/").number("Nodes"), "3");
    assert_eq!(selected(&receiver, "_oldest=24.10"), "1");
    assert_eq!(selected(&receiver, "_oldest=23.10"), "0");
}
