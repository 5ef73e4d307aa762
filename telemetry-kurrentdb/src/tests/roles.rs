//! Tests for leaders, followers and nodes in other states. The provider crates test their own fields in detail.

use telemetry_testkit::{ClusterState, Release};

use super::*;

#[test]
fn a_starting_or_stopping_node_reports_no_zeros() {
    let running = report_of(SimulatedNode::recorded("23.10/before-shutdown"));
    check(&running, &[("projections.totalCount", "17"), ("persistentSubscriptions.count", "40")]);

    for (recording, state) in [("23.10/shutting-down", "ShuttingDown"), ("23.10/initializing", "Initializing")] {
        let report = report(within(SHORT, as_admin(&SimulatedNode::recorded(recording).start().unwrap())));

        let uncounted = format!("absent: not available while the node's state is {state}");
        check(&report, &[("cluster.nodeState", &format!("\"{state}\""))]);
        check(&report, &[("projections", &uncounted), ("persistentSubscriptions", &uncounted)]);
    }
}

#[test]
fn gossip_calls_an_initializing_node_unknown() {
    let node = SimulatedNode::recorded("23.10/initializing").start().unwrap();

    let report = report(within(SHORT, as_admin(&node)));

    check(&report, &[("gossip.85b566ba-43b4-4295-b544-958bf9402b63", "\"Unknown\"")]);
}

#[test]
fn an_election_without_a_result_has_a_precise_cause() {
    for (state, field, cause) in [
        (ClusterState::LeaderDied, "cluster.leaderId", "absent: gossip reports the leader as dead"),
        (ClusterState::PreLeader, "cluster.leaderId", "absent: the elected leader is still in the PreLeader state"),
        (ClusterState::Unknown, "cluster.leaderId", "absent: the cluster has no leader"),
        (ClusterState::DiscoverLeader, "database.epochNumber", "absent: the node hasn't taken part in an election yet"),
    ] {
        check(&report_of(SimulatedNode::release(Release::V23_10, state)), &[(field, cause)]);
    }
}

fn info_in_state(state: &str) -> Answer {
    Answer::json(format!(r#"{{"esVersion": "23.10.0.0", "state": "{state}"}}"#))
}

#[test]
fn lists_are_not_counted_if_the_node_loses_the_leadership() {
    let node = loaded().answering("/info", vec![info_in_state("leader"), info_in_state("follower")]);

    let lost = "absent: the node lost leadership while it was being queried";
    check(&report_of(node), &[("persistentSubscriptions", lost), ("projections", lost)]);
}

#[test]
fn a_failed_second_read_of_info_drops_only_the_lists() {
    let simulated = loaded().answering("/info", vec![info_in_state("leader"), Answer::status(503)]).start().unwrap();
    let node = Arc::new(as_admin(&simulated));

    let report = report_again(&node);

    let unconfirmed = "absent: the node didn't confirm that it is still the leader";
    check(&report, &[("persistentSubscriptions", unconfirmed), ("projections", unconfirmed)]);
    check(&report, &[("version", "\"23.10.0.0\"")]);
    assert_eq!(node.read_error(), None);
    assert_eq!(found(&node, "/info"), [Found::Read]);
}

#[test]
fn lists_are_counted_behind_a_proxy_that_rewrites_the_content_type() {
    let without_charset = Answer::status(200).with_header("content-type", "application/json").with_body("[{}, {}, {}]");

    let report = report_of(loaded().answering(SUBSCRIPTIONS, without_charset));

    check(&report, &[("persistentSubscriptions.count", "3")]);
}

#[test]
fn a_new_leader_is_asked_again_for_its_projections() {
    let projection = r#"{"name": "$streams", "mode": "Continuous", "status": "Running"}"#;
    let list = |length| Answer::list(r#"{"projections": ["#, projection, length, "]}");

    let report = report_of(loaded().answering(PROJECTIONS, vec![list(0), list(5)]));

    check(&report, &[("projections.totalCount", "5")]);
}
