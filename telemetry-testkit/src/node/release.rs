//! Derives other server releases and node states from the recordings.

use anyhow::Result;
use serde_json::{Value, json};

use super::responses::{GOSSIP, INFO, OPTIONS, PROJECTIONS, Responses, SUBSCRIPTIONS};
use crate::peers::answer::Answer;

/// A server release. 23.10 and 25.0 were recorded; the others are derived by applying their known differences.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Release {
    /// EventStoreDB 20.10, which sends no telemetry.
    V20_10,
    /// EventStoreDB 23.10, the first with telemetry.
    V23_10,
    /// EventStoreDB 24.10, which adds `configurationSource` to options and lacks `EnableExternalTcp`.
    V24_10,
    /// KurrentDB 25.0, which adds `dbVersion` to `/info`.
    V25_0,
    /// KurrentDB 25.1.
    V25_1,
    /// KurrentDB 26.2, which has the `DisableTls` option.
    V26_2,
}

impl Release {
    /// The version in `/info`.
    pub fn version(self) -> &'static str {
        match self {
            Self::V20_10 => "20.10.0.0",
            Self::V23_10 => "23.10.0.0",
            Self::V24_10 => "24.10.0",
            Self::V25_0 => "25.0.0",
            Self::V25_1 => "25.1.0",
            Self::V26_2 => "26.2.0-prerelease",
        }
    }

    /// The recorded release that this one is derived from.
    pub(crate) fn recorded(self) -> &'static str {
        if self < Self::V24_10 { "23.10" } else { "25.0" }
    }

    pub(crate) fn apply(self, responses: &mut Responses) -> Result<()> {
        responses.edit(INFO, |info| self.change_info(info))?;
        responses.edit(GOSSIP, |gossip| self.change_gossip(gossip))?;
        responses.edit(OPTIONS, |options| self.change_options(options))
    }

    fn change_info(self, info: &mut Value) {
        info["esVersion"] = self.version().into();
        if self >= Self::V25_0 {
            info["dbVersion"] = self.version().into();
        } else if let Some(info) = info.as_object_mut() {
            info.remove("dbVersion");
        }
    }

    fn change_gossip(self, gossip: &mut Value) {
        let Some(members) = gossip["members"].as_array_mut() else { return };
        for member in members {
            member["esVersion"] = self.version().into();
        }
    }

    fn change_options(self, options: &mut Value) {
        let Some(options) = options.as_array_mut() else { return };

        if self < Self::V23_10 {
            options.retain(|option| option["name"] != "TelemetryOptout");
        }
        if self >= Self::V26_2 {
            options.push(disable_tls());
        }
    }
}

fn disable_tls() -> Value {
    json!({
        "name": "DisableTls",
        "description": "",
        "group": "InterfaceOptions",
        "value": "False",
        "configurationSource": "<DEFAULT>",
        "deprecationMessage": null,
        "schema": { "type": "boolean" },
    })
}

/// The identifier of a member or an epoch that the node does not know.
const NIL_UUID: &str = "00000000-0000-0000-0000-000000000000";

/// The state of a node. The first three were recorded. The others are derived from them, as observed on nodes that started,
/// held an election or died.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClusterState {
    /// One node, secured.
    Single,
    /// The leader of three nodes.
    Leader,
    /// A follower among three nodes.
    Follower,
    /// A read-only replica.
    ReadOnlyReplica,
    /// The only live node of a three-node cluster.
    NoQuorum,
    /// A single node that is about to become the leader.
    Unknown,
    /// A new cluster that has never reached one of its members.
    DiscoverLeader,
    /// A newly elected leader.
    PreLeader,
    /// A follower whose leader has just died.
    LeaderDied,
}

/// A cluster member's state and reachability, as listed in `/gossip`.
type Member = (&'static str, Reachability);

#[derive(Debug, Clone, Copy)]
enum Reachability {
    Alive,
    /// Alive, but without an epoch.
    New,
    Dead,
    /// Configured, but never reached.
    Never,
}

impl ClusterState {
    /// The recording that this state is derived from.
    pub(crate) fn recorded(self) -> &'static str {
        match self {
            Self::Single | Self::Unknown => "secured-admins",
            Self::Follower | Self::ReadOnlyReplica | Self::LeaderDied => "cluster-follower",
            _ => "cluster-leader",
        }
    }

    pub(crate) fn apply(self, responses: &mut Responses) -> Result<()> {
        if let members @ [(own_state, _), ..] = self.members() {
            responses.edit(INFO, |info| info["state"] = own_state.to_lowercase().into())?;
            responses.edit(GOSSIP, |gossip| change_members(gossip, members))?;
        }

        // Requests for projections and subscriptions fail unless the cluster has a leader.
        let (projections, subscriptions) = match self {
            Self::Single | Self::Leader | Self::Follower | Self::ReadOnlyReplica => return Ok(()),
            Self::LeaderDied => (Answer::status(500), Answer::status(500)),
            _ => (Answer::never(), Answer::json("[]").with_status(503)),
        };
        responses.set(PROJECTIONS, projections);
        responses.set(SUBSCRIPTIONS, subscriptions);
        Ok(())
    }

    /// Returns the gossip members, starting with the node itself. Empty if the recording needs no changes.
    fn members(self) -> &'static [Member] {
        use Reachability::{Alive, Dead, Never, New};

        match self {
            Self::Single | Self::Leader | Self::Follower => &[],
            Self::ReadOnlyReplica => &[("ReadOnlyReplica", Alive), ("Leader", Alive), ("Follower", Alive)],
            Self::NoQuorum => &[("Unknown", Alive), ("Follower", Dead), ("Unknown", Dead)],
            Self::Unknown => &[("Unknown", Alive)],
            Self::DiscoverLeader => &[("DiscoverLeader", New), ("DiscoverLeader", New), ("Manager", Never)],
            Self::PreLeader => &[("PreLeader", Alive), ("Unknown", Alive), ("Unknown", Alive)],
            Self::LeaderDied => &[("Follower", Alive), ("Leader", Dead), ("Follower", Alive)],
        }
    }
}

fn change_members(gossip: &mut Value, states: &[Member]) {
    let own_port = gossip["serverPort"].clone();
    let Some(members) = gossip["members"].as_array_mut() else { return };

    // The node itself comes first, as in `states`.
    members.sort_by_key(|member| member["httpEndPointPort"] != own_port);
    for (member, state) in members.iter_mut().zip(states) {
        change_member(member, *state);
    }
}

fn change_member(member: &mut Value, (state, reachability): Member) {
    member["state"] = state.into();
    member["isReadOnlyReplica"] = state.starts_with("ReadOnly").into();
    member["isAlive"] = matches!(reachability, Reachability::Alive | Reachability::New).into();

    if matches!(reachability, Reachability::New | Reachability::Never) {
        member["epochPosition"] = json!(-1);
        member["epochNumber"] = json!(-1);
        member["epochId"] = json!(NIL_UUID);
    }

    if matches!(reachability, Reachability::Never) {
        member["instanceId"] = json!(NIL_UUID);
        member["esVersion"] = json!("unknown_version");
        for position in ["lastCommitPosition", "writerCheckpoint", "chaserCheckpoint"] {
            member[position] = json!(-1);
        }
    }
}
