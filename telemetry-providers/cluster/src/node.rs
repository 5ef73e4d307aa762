//! Reads the section from a node's gossip.

use telemetry_core::CollectError;
use telemetry_core::value::Identifier;
use telemetry_node_reader::{FromNode, Member, Members, NodeReader};

use crate::{Cluster, NodeState};

impl FromNode for Cluster {
    async fn read(node: NodeReader<'_>) -> Result<Self, CollectError> {
        let gossip = node.get::<Members>("/gossip").await;
        let state = node.state().await;

        // If gossip fails, the section can still report the node's state from `/info`.
        let members = gossip.as_ref().map_err(|cause| *cause);
        if let (Err(cause), Err(_)) = (members, state) {
            return Err(cause);
        }

        Ok(Self {
            leader_id: members.and_then(leader_id).into(),
            node_id: members.and_then(node_id).into(),
            node_state: state.into(),
        })
    }
}

const NO_LEADER: CollectError = CollectError::NotThere("the cluster has no leader");
const DEAD_LEADER: CollectError = CollectError::NotThere("gossip reports the leader as dead");
const ONLY_PRE_LEADER: CollectError = CollectError::NotThere("the elected leader is still in the PreLeader state");
const TWO_LEADERS: CollectError = CollectError::Invalid("more than one node claims to be the leader");
const NO_LEADER_ID: CollectError = CollectError::Invalid("the leader's identifier is not a random UUID");
const NO_OWN_ENTRY: CollectError = CollectError::Invalid("can't identify this node in the gossip response");
const NO_NODE_ID: CollectError = CollectError::Invalid("this node's identifier is not a random UUID");

/// Returns the ID of the only live leader. There is none during an election, and sometimes two just after it.
fn leader_id(members: &Members) -> Result<Identifier, CollectError> {
    let leads = |member: &&Member| member.is_alive && member.state == Some(NodeState::Leader);
    let leaders: Vec<&Member> = members.all.iter().filter(leads).collect();
    let has_member_in = |state| members.all.iter().any(|member| member.state == Some(state));

    match leaders[..] {
        [leader] => leader.id.and_then(Identifier::known).ok_or(NO_LEADER_ID),
        [] if has_member_in(NodeState::Leader) => Err(DEAD_LEADER),
        [] if has_member_in(NodeState::PreLeader) => Err(ONLY_PRE_LEADER),
        [] => Err(NO_LEADER),
        _ => Err(TWO_LEADERS),
    }
}

fn node_id(members: &Members) -> Result<Identifier, CollectError> {
    let own = members.own().ok_or(NO_OWN_ENTRY)?;
    own.id.and_then(Identifier::known).ok_or(NO_NODE_ID)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use telemetry_core::testing::{PRODUCT, collect_in};
    use telemetry_core::{Reading, Telemetry};
    use telemetry_node_reader::{NodeProvider, NodeSetting};

    use super::*;

    const OWN: &str = "81e9ca2a-8acc-41ed-b9d0-65a652b36801";
    const OTHER: &str = "78c914ee-c810-41b0-b9be-1fe1e0e90827";
    const FOLLOWER: (&str, &str) = ("/info", r#"{"state": "follower"}"#);

    fn read(responses: &[(&'static str, &str)]) -> Result<Cluster, CollectError> {
        let host = Telemetry::builder(PRODUCT).setting(NodeSetting::answering(responses));
        collect_in(host, &NodeProvider::default())
    }

    /// Collects the section from a follower whose gossip lists these members.
    fn with_members(members: &[Value]) -> Cluster {
        let gossip = json!({"members": members, "serverIp": "10.0.0.1", "serverPort": 2113});
        read(&[FOLLOWER, ("/gossip", &gossip.to_string())]).unwrap()
    }

    fn own_member(id: &str, state: &str) -> Value {
        json!({"instanceId": id, "state": state, "httpEndPointIp": "10.0.0.1", "httpEndPointPort": 2113})
    }

    fn member(id: &str, state: &str) -> Value {
        json!({"instanceId": id, "state": state, "isAlive": true})
    }

    fn dead_leader() -> Value {
        json!({"instanceId": OWN, "state": "Leader", "isAlive": false})
    }

    fn id(text: &str) -> Reading<Identifier> {
        Reading::Value(text.parse().unwrap())
    }

    #[test]
    fn follower_reports_its_own_id_and_the_leader_id() {
        let cluster = with_members(&[own_member(OWN, "Follower"), member(OTHER, "Leader")]);

        assert_eq!(cluster, Cluster { leader_id: id(OTHER), node_id: id(OWN), node_state: NodeState::Follower.into() });
    }

    #[test]
    fn leader_id_requires_exactly_one_live_leader() {
        let two_leaders = with_members(&[member(OWN, "Leader"), member(OTHER, "Leader")]);
        assert_eq!(two_leaders.leader_id, Reading::Absent(TWO_LEADERS));

        let after_election = with_members(&[dead_leader(), member(OTHER, "Leader")]);
        assert_eq!(after_election.leader_id, id(OTHER));
    }

    #[test]
    fn unfinished_election_omits_leader_id_with_a_specific_reason() {
        assert_eq!(with_members(&[dead_leader()]).leader_id, Reading::Absent(DEAD_LEADER));
        assert_eq!(with_members(&[member(OTHER, "PreLeader")]).leader_id, Reading::Absent(ONLY_PRE_LEADER));
        assert_eq!(with_members(&[member(OTHER, "Unknown")]).leader_id, Reading::Absent(NO_LEADER));
    }

    #[test]
    fn non_random_identifiers_are_omitted() {
        for id in ["00000000-0000-0000-0000-000000000000", "73656372-6574-2073-7472-65616d206e61"] {
            let cluster = with_members(&[own_member(id, "Leader")]);

            assert_eq!(cluster.leader_id, Reading::Absent(NO_LEADER_ID), "{id}");
            assert_eq!(cluster.node_id, Reading::Absent(NO_NODE_ID), "{id}");
        }
    }

    #[test]
    fn state_is_read_from_info_if_the_node_is_missing_from_gossip() {
        let cluster = with_members(&[member(OTHER, "Leader")]);

        assert_eq!(cluster.node_id, Reading::Absent(NO_OWN_ENTRY));
        assert_eq!(cluster.node_state, NodeState::Follower.into());
    }

    #[test]
    fn section_is_omitted_only_if_both_gossip_and_info_fail() {
        assert_eq!(read(&[FOLLOWER]).unwrap().node_state, NodeState::Follower.into());
        assert!(read(&[]).is_err());
    }
}
