//! Reads the section from a node. Followers report zeros, as in KurrentDB's own report.

use std::time::Duration;

use telemetry_core::CollectError;
use telemetry_node_reader::{FromNode, Info, NodeReader};
use tokio::time::{Instant, sleep};

use crate::Projections;
use crate::list::List;

const PATH: &str = "/projections/continuous";

/// The number of built-in projections on every node that runs projections.
const STANDARD_PROJECTIONS: u64 = 5;

/// How long a new leader gets to load its projections.
const LOADING_TIMEOUT: Duration = Duration::from_secs(4);

/// The delay between requests while the leader is loading its projections.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

const STILL_LOADING: CollectError = CollectError::Unavailable("the node is still loading its projections");
const NONE_YET: CollectError = CollectError::Unavailable("the node hasn't listed any projections yet");

impl FromNode for Projections {
    async fn read(node: NodeReader<'_>) -> Result<Self, CollectError> {
        match node.get_from_leader(PATH).await {
            Ok(Some(list)) => count_when_loaded(node, list).await,
            Ok(None) if runs_projections(node).await? == Some(true) => Ok(Self::elsewhere()),
            // If the projections subsystem is disabled, the section doesn't apply to followers or leaders.
            Ok(None) => Err(CollectError::NotApplicable),
            Err(CollectError::NotThere(_)) if runs_projections(node).await? == Some(false) => {
                Err(CollectError::NotApplicable)
            }
            Err(cause) => Err(cause),
        }
    }
}

/// Returns whether projections are enabled, or `None` if `/info` doesn't say.
async fn runs_projections(node: NodeReader<'_>) -> Result<Option<bool>, CollectError> {
    let info: Info = node.get("/info").await?;
    Ok(info.projections)
}

/// Polls the list until it is complete. After an election, a new leader adds its projections one by one.
///
/// On timeout, the last non-empty list is used.
async fn count_when_loaded(node: NodeReader<'_>, mut list: List) -> Result<Projections, CollectError> {
    let deadline = Instant::now() + LOADING_TIMEOUT;

    while !is_complete(&list) && Instant::now() + POLL_INTERVAL <= deadline {
        sleep(POLL_INTERVAL).await;

        let Ok(Some(later)) = node.uncached().get_from_leader::<List>(PATH).await else { break };
        if later.counts.total_count > 0 {
            list = later;
        }
    }

    if list.is_loading {
        Err(STILL_LOADING)
    } else if list.counts.total_count == 0 {
        Err(NONE_YET)
    } else {
        Ok(list.counts)
    }
}

fn is_complete(list: &List) -> bool {
    !list.is_loading && list.counts.standard_projection_count >= STANDARD_PROJECTIONS
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use telemetry_core::testing::{PRODUCT, collect_in};
    use telemetry_core::{Context, Provider, Telemetry};
    use telemetry_node_reader::{NodeProvider, NodeSetting};

    use super::*;

    /// The real provider with a paused clock, so that its waits take no time.
    struct WithoutWaiting;

    impl Provider for WithoutWaiting {
        type Section = Projections;

        async fn collect(&self, cx: &Context) -> Result<Projections, CollectError> {
            tokio::time::pause();
            NodeProvider::default().collect(cx).await
        }
    }

    fn read(responses: &[(&'static str, &str)]) -> Result<Projections, CollectError> {
        collect_in(Telemetry::builder(PRODUCT).setting(NodeSetting::answering(responses)), &WithoutWaiting)
    }

    /// Collects the section from a leader that returns these lists in sequence.
    fn read_leader(lists: &[String]) -> Result<Projections, CollectError> {
        let mut responses = vec![("/info", r#"{"state": "leader"}"#)];
        responses.extend(lists.iter().map(|list| (PATH, list.as_str())));
        read(&responses)
    }

    /// Returns a list of standard projections with this status.
    fn list(length: usize, status: &str) -> String {
        let projection = json!({"name": "$streams", "mode": "Continuous", "status": status});
        json!({"projections": vec![projection; length]}).to_string()
    }

    #[test]
    fn new_leader_is_polled_until_its_projections_are_loaded() {
        let growing = [list(0, ""), list(1, "Stopped"), list(5, "Stopped")];
        assert_eq!(read_leader(&growing).unwrap().total_count, 5);

        let starting = [list(7, "Preparing"), list(7, "Running")];
        assert_eq!(read_leader(&starting).unwrap().total_running_count, 7);
    }

    #[test]
    fn complete_list_is_not_polled_again() {
        let projections = read_leader(&[list(7, "Faulted (Enabled)"), list(9, "Running")]).unwrap();

        assert_eq!(projections.total_count, 7);
    }

    #[test]
    fn polling_timeout_uses_the_last_non_empty_list() {
        assert_eq!(read_leader(&[list(4, "Stopped")]).unwrap().total_count, 4);
        assert_eq!(read_leader(&[list(3, "Stopped"), list(0, "")]).unwrap().total_count, 3);
    }

    #[test]
    fn section_is_omitted_if_projections_never_load() {
        assert_eq!(read_leader(&[list(0, "")]), Err(NONE_YET));
        assert_eq!(read_leader(&[list(7, "Preparing")]), Err(STILL_LOADING));
    }

    #[test]
    fn a_follower_reports_zeros() {
        let info = r#"{"state": "follower", "features": {"projections": true}}"#;

        assert_eq!(read(&[("/info", info), (PATH, &list(5, "Running"))]), Ok(Projections::default()));
    }

    #[test]
    fn section_is_omitted_if_projections_are_disabled() {
        for state in ["leader", "follower"] {
            let info = json!({"state": state, "features": {"projections": false}});

            assert_eq!(read(&[("/info", &info.to_string())]), Err(CollectError::NotApplicable), "{state}");
        }
    }
}
