//! Labels that several sections of KurrentDB's usage telemetry share.

use telemetry_core::Label;

/// The state of a node in its cluster.
///
/// The server uses these names in gossip. `GET /info` has them in lower case, which [`Label::parse`] accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Label)]
pub enum NodeState {
    /// The node is starting.
    Initializing,
    /// The node looks for the leader of the others.
    DiscoverLeader,
    /// The node takes part in an election.
    Unknown,
    /// The node has found a leader and is about to subscribe to it.
    PreReplica,
    /// The node copies data that it missed.
    CatchingUp,
    /// The node has all data. Writes don't wait for it.
    Clone,
    /// The node has all data and confirms writes.
    Follower,
    /// The node has won an election and finishes earlier work.
    PreLeader,
    /// The node accepts writes.
    Leader,
    /// A seed that was never contacted, or a manager of the cluster.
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
    /// A leader that hands over.
    ResigningLeader,
}

impl NodeState {
    /// Whether a node in this state is the leader. False before it takes over and while it hands over.
    #[must_use]
    pub fn is_leader(self) -> bool {
        self == Self::Leader
    }

    /// Whether a node in this state follows a leader or is a read-only replica. Its report has zeros for counts.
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

/// The examples of the README compile.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

#[cfg(test)]
mod tests {
    use super::*;

    /// The names of the states for which this is true.
    fn states(are: fn(NodeState) -> bool) -> String {
        let states: Vec<_> = NodeState::ALL.iter().filter(|state| are(**state)).map(|state| state.name()).collect();
        states.join(" ")
    }

    #[test]
    fn names_and_roles_are_the_servers() {
        let names = "Initializing DiscoverLeader Unknown PreReplica CatchingUp Clone Follower PreLeader Leader Manager \
                     ShuttingDown Shutdown ReadOnlyLeaderless PreReadOnlyReplica ReadOnlyReplica ResigningLeader";
        assert_eq!(states(|_| true), names);

        assert_eq!(states(NodeState::is_leader), "Leader");

        let followers = "PreReplica CatchingUp Clone Follower ReadOnlyLeaderless PreReadOnlyReplica ReadOnlyReplica";
        assert_eq!(states(NodeState::is_follower), followers);
    }
}
