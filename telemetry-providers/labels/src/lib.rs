//! Labels shared by several sections of KurrentDB's usage report.

use telemetry_core::Label;

/// The state of a node in its cluster.
///
/// The names match those in `/gossip`. `/info` returns them in lowercase, which [`Label::parse`] also accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Label)]
pub enum NodeState {
    /// The node is starting.
    Initializing,
    /// The node is looking for an existing leader.
    DiscoverLeader,
    /// The node is taking part in an election.
    Unknown,
    /// The node has found a leader and is about to subscribe to it.
    PreReplica,
    /// The node is replicating data that it missed.
    CatchingUp,
    /// The node is up to date, but writes don't wait for it.
    Clone,
    /// The node is up to date and acknowledges writes.
    Follower,
    /// The node has won an election and is finishing pending work.
    PreLeader,
    /// The node accepts writes.
    Leader,
    /// A cluster manager, or a seed that was never contacted.
    Manager,
    /// The node is stopping.
    ShuttingDown,
    /// The node has stopped.
    Shutdown,
    /// A read-only replica without a leader.
    ReadOnlyLeaderless,
    /// A read-only replica that has found a leader.
    PreReadOnlyReplica,
    /// A read-only replica.
    ReadOnlyReplica,
    /// The leader is stepping down.
    ResigningLeader,
}

impl NodeState {
    /// Returns `true` for the leader, but not while it is taking over or stepping down.
    #[must_use]
    pub fn is_leader(self) -> bool {
        self == Self::Leader
    }

    /// Returns `true` if the node follows a leader or is a read-only replica. Such nodes report zero for cluster-wide
    /// counts.
    #[must_use]
    pub fn is_follower(self) -> bool {
        use NodeState::{
            CatchingUp, Clone, Follower, PreReadOnlyReplica, PreReplica, ReadOnlyLeaderless, ReadOnlyReplica,
        };

        matches!(
            self,
            PreReplica | CatchingUp | Clone | Follower | PreReadOnlyReplica | ReadOnlyReplica | ReadOnlyLeaderless
        )
    }
}

/// Compiles the README's examples.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the names of the states that match the predicate, separated by spaces.
    fn states(predicate: fn(NodeState) -> bool) -> String {
        let states: Vec<_> =
            NodeState::ALL.iter().filter(|state| predicate(**state)).map(|state| state.name()).collect();
        states.join(" ")
    }

    #[test]
    fn state_names_and_roles_match_kurrentdb() {
        let names = "Initializing DiscoverLeader Unknown PreReplica CatchingUp Clone Follower PreLeader Leader Manager \
                     ShuttingDown Shutdown ReadOnlyLeaderless PreReadOnlyReplica ReadOnlyReplica ResigningLeader";
        assert_eq!(states(|_| true), names);

        assert_eq!(states(NodeState::is_leader), "Leader");

        let followers = "PreReplica CatchingUp Clone Follower ReadOnlyLeaderless PreReadOnlyReplica ReadOnlyReplica";
        assert_eq!(states(NodeState::is_follower), followers);
    }
}
