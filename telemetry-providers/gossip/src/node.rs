//! Reads the section from a node's gossip.

use telemetry_core::CollectError;
use telemetry_node_reader::{FromNode, Members, NodeReader};

use crate::Gossip;

/// Real clusters are much smaller. A longer list could smuggle other information out in its identifiers.
const MAX_MEMBERS: usize = 64;

const TOO_MANY_MEMBERS: CollectError = CollectError::Invalid("the node listed more than 64 members");
const NO_MEMBERS: CollectError = CollectError::Invalid("the node listed no members in a known state");
const INVALID_ID: CollectError = CollectError::Invalid("a member's identifier is neither a random UUID nor zero");

impl FromNode for Gossip {
    async fn read(node: NodeReader<'_>) -> Result<Self, CollectError> {
        let members: Members = node.get("/gossip").await?;
        if members.all.len() > MAX_MEMBERS {
            return Err(TOO_MANY_MEMBERS);
        }

        let mut known = Vec::new();
        for member in members.all {
            // Skip members in unknown states, which newer versions may add. The client notifies the operator.
            let Some(state) = member.state else { continue };
            known.push((member.id.ok_or(INVALID_ID)?, state));
        }

        if known.is_empty() { Err(NO_MEMBERS) } else { Ok(Self::of(known)) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use telemetry_core::Telemetry;
    use telemetry_core::testing::{PRODUCT, collect_in};
    use telemetry_core::value::Identifier;
    use telemetry_node_reader::{NodeProvider, NodeSetting};

    use super::*;
    use crate::NodeState;

    fn read(members: &[Value]) -> Result<Gossip, CollectError> {
        let node = NodeSetting::answering(&[("/gossip", &json!({"members": members}).to_string())]);
        collect_in(Telemetry::builder(PRODUCT).setting(node), &NodeProvider::default())
    }

    fn member(number: usize, state: &str) -> Value {
        json!({"instanceId": format!("81e9ca2a-8acc-41ed-b9d0-{number:012x}"), "state": state})
    }

    #[test]
    fn member_count_must_be_between_1_and_64() {
        let clones = |count| (0..count).map(|number| member(number, "Clone")).collect::<Vec<_>>();

        assert_eq!(read(&clones(0)), Err(NO_MEMBERS));
        assert_eq!(read(&clones(64)).unwrap().0.len(), 64);
        assert_eq!(read(&clones(65)), Err(TOO_MANY_MEMBERS));
    }

    #[test]
    fn members_in_unknown_states_are_skipped() {
        let Gossip(states) = read(&[member(1, "Hibernating"), member(2, "Leader")]).unwrap();

        assert_eq!(states.into_values().collect::<Vec<_>>(), [NodeState::Leader]);
    }

    #[test]
    fn non_random_member_id_omits_the_section() {
        let with_text = json!({"instanceId": "73656372-6574-2073-7472-65616d206e61", "state": "Leader"});

        assert_eq!(read(&[member(1, "Follower"), with_text]), Err(INVALID_ID));
    }

    #[test]
    fn uncontacted_seeds_collapse_into_one_entry() {
        let seed = json!({"instanceId": "00000000-0000-0000-0000-000000000000", "state": "Manager"});

        assert_eq!(read(&[seed.clone(), seed]), Ok(Gossip::of([(Identifier::ZERO, NodeState::Manager)])));
    }
}
