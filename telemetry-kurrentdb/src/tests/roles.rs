//! Tests for leaders, followers and nodes in other states. The provider crates test their own fields in detail.

use telemetry_testkit::{ClusterState, Release};

use super::*;

#[test]
fn starting_or_stopping_node_omits_counts_instead_of_reporting_zero() {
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
fn initializing_node_appears_as_unknown_in_gossip() {
    let node = SimulatedNode::recorded("23.10/initializing").start().unwrap();

    let report = report(within(SHORT, as_admin(&node)));

    check(&report, &[("gossip.85b566ba-43b4-4295-b544-958bf9402b63", "\"Unknown\"")]);
}

#[test]
fn unfinished_election_omits_fields_with_a_specific_reason() {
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
fn leader_only_sections_are_omitted_if_leadership_is_lost() {
    let node = loaded().answering("/info", vec![info_in_state("leader"), info_in_state("follower")]);

    let lost = "absent: the node lost leadership while it was being queried";
    check(&report_of(node), &[("persistentSubscriptions", lost), ("projections", lost)]);
}

#[test]
fn failed_leadership_check_omits_just_the_leader_only_sections() {
    let simulated = loaded().answering("/info", vec![info_in_state("leader"), Answer::status(503)]).start().unwrap();
    let node = Arc::new(as_admin(&simulated));

    let report = report_shared(&node);

    let unconfirmed = "absent: the node didn't confirm that it is still the leader";
    check(&report, &[("persistentSubscriptions", unconfirmed), ("projections", unconfirmed)]);
    check(&report, &[("version", "\"23.10.0.0\"")]);
    assert_eq!(node.read_error(), None);
    assert_eq!(found(&node, "/info"), [Found::Read]);
}

#[test]
fn subscriptions_are_counted_if_a_proxy_rewrites_the_content_type() {
    let without_charset = Answer::status(200).with_header("content-type", "application/json").with_body("[{}, {}, {}]");

    let report = report_of(loaded().answering(SUBSCRIPTIONS, without_charset));

    check(&report, &[("persistentSubscriptions.count", "3")]);
}

#[test]
fn empty_projection_list_is_polled_again() {
    let projection = r#"{"name": "$streams", "mode": "Continuous", "status": "Running"}"#;
    let list = |length| Answer::list(r#"{"projections": ["#, projection, length, "]}");

    let report = report_of(loaded().answering(PROJECTIONS, vec![list(0), list(5)]));

    check(&report, &[("projections.totalCount", "5")]);
}
