use std::sync::Arc;

use telemetry_core::testing::{PRODUCT, collect_in};
use telemetry_core::{Builder, Telemetry, TimeSpan};

use super::*;
use crate::source::PendingResponse;
use crate::{FromNode, NodeProvider};

const LEADER: (&str, &str) = ("/info", r#"{"state": "leader"}"#);
const FOLLOWER: (&str, &str) = ("/info", r#"{"state": "follower"}"#);
const THREE_JOBS: (&str, &str) = ("/jobs", "[1, 2, 3]");

/// Jobs of a cluster.
#[derive(Debug, PartialEq, Section)]
#[section(reason = "Tests the reader")]
struct Jobs {
    /// Jobs on the leader.
    count: u64,
}

impl FromNode for Jobs {
    async fn read(node: NodeReader<'_>) -> Result<Self, CollectError> {
        let jobs: Option<Vec<u64>> = node.get_from_leader("/jobs").await?;
        Ok(Self { count: jobs.unwrap_or_default().len() as u64 })
    }
}

fn host(responses: &[(&'static str, &str)]) -> Builder {
    Telemetry::builder(PRODUCT).setting(NodeSetting::answering(responses))
}

fn jobs(host: Builder) -> Result<Jobs, CollectError> {
    collect_in(host, &NodeProvider::default())
}

#[test]
fn get_from_leader_returns_data_only_on_the_leader() {
    assert_eq!(jobs(host(&[LEADER, THREE_JOBS])), Ok(Jobs { count: 3 }));
    assert_eq!(jobs(host(&[FOLLOWER, THREE_JOBS])), Ok(Jobs { count: 0 }));
}

#[test]
fn get_from_leader_fails_on_an_initializing_node() {
    let starting = ("/info", r#"{"state": "initializing"}"#);

    let cause = CollectError::Unavailable("not available while the node's state is Initializing");
    assert_eq!(jobs(host(&[starting, THREE_JOBS])), Err(cause));
}

#[test]
fn response_is_discarded_if_leadership_is_lost_or_unconfirmed() {
    assert_eq!(jobs(host(&[LEADER, THREE_JOBS, FOLLOWER])), Err(LEADERSHIP_LOST));
    assert_eq!(jobs(host(&[LEADER, THREE_JOBS, ("/info", "<html>")])), Err(LEADERSHIP_UNCONFIRMED));
}

#[test]
fn leadership_check_falls_back_to_gossip() {
    let gossip = |state| {
        let member = format!(r#"{{"state": "{state}", "httpEndPointIp": "10.0.0.1", "httpEndPointPort": 2113}}"#);
        format!(r#"{{"members": [{member}], "serverIp": "10.0.0.1", "serverPort": 2113}}"#)
    };
    let leading = ("/gossip", &*gossip("Leader"));
    let following = ("/gossip", &*gossip("Follower"));

    assert_eq!(jobs(host(&[leading, THREE_JOBS])), Ok(Jobs { count: 3 }));
    assert_eq!(jobs(host(&[leading, THREE_JOBS, following])), Err(LEADERSHIP_LOST));
}

#[test]
fn type_error_shows_the_position_but_not_the_value() {
    let names = ("/jobs", "[\n  1,\n  \"orders-of-alice\"\n]");

    let cause = CollectError::Invalid("/jobs returned an unexpected type or value at line 3, column 19");
    assert_eq!(jobs(host(&[LEADER, names])), Err(cause));
}

/// Returns the error from parsing `response` as a `Duration`, a struct with the fields `secs` and `nanos`.
fn error_for(response: &str) -> String {
    let error = serde_json::from_str::<Duration>(response).unwrap_err();
    parse_error("/stats", &error).to_string()
}

#[test]
fn missing_field_error_includes_the_field_name() {
    assert_eq!(error_for(r#"{"nanos": 7}"#), "/stats returned a response without the field `secs`");
}

#[test]
fn response_that_mimics_a_serde_error_is_not_quoted() {
    for response in [r#"{"missing field `alice`": 7}"#, r#"{"secs": "missing field `alice`"}"#] {
        let error = error_for(response);
        assert!(error.starts_with("/stats returned an unexpected type or value at line 1, column "), "{error}");
    }
}

#[test]
fn host_supplied_values_take_precedence_over_the_node() {
    let host = host(&[LEADER, THREE_JOBS]).supply(async |_cx| Ok(Jobs { count: 7 }));

    assert_eq!(jobs(host), Ok(Jobs { count: 7 }));
}

#[test]
fn section_is_omitted_if_no_node_is_configured() {
    assert_eq!(jobs(Telemetry::builder(PRODUCT)), Err(CollectError::NotSupplied));
}

/// The age of a node.
#[derive(Debug, PartialEq, Section)]
#[section(reason = "Tests the reader")]
struct Age {
    /// The time since its start.
    uptime: TimeSpan,
}

impl FromNode for Age {
    async fn read(node: NodeReader<'_>) -> Result<Self, CollectError> {
        Ok(Self { uptime: node.uptime().await?.into() })
    }
}

/// A mock node that reports this start time, with its clock fixed at 2023-11-14T22:14:31Z.
struct StartedAt(&'static str);

impl Source for StartedAt {
    fn fetch<'a>(&'a self, _cx: &'a Context, _request: Request) -> PendingResponse<'a> {
        let body = format!(r#"{{"proc-startTime": "{}"}}"#, self.0).into_bytes();
        let date = Some(SystemTime::UNIX_EPOCH + Duration::from_secs(1_700_000_071));
        Box::pin(async move { Ok(Arc::new(Response { body, date })) })
    }
}

#[test]
fn uptime_uses_the_node_clock() {
    let uptime = |start| {
        let host = Telemetry::builder(PRODUCT).setting(NodeSetting::new(Ok(Arc::new(StartedAt(start)))));
        collect_in(host, &NodeProvider::<Age>::default()).map(|age| age.uptime)
    };

    assert_eq!(uptime("2023-11-14T22:13:20Z"), Ok(Duration::from_secs(71).into()));
    assert_eq!(uptime("2023-11-14T22:13:20.0000001Z"), Ok(Duration::new(70, 999_999_900).into()));
    assert_eq!(uptime("2023-11-15T00:13:20.5000000+02:00"), Ok(Duration::from_millis(70_500).into()));

    assert_eq!(uptime("2023-11-14T22:14:32Z"), Err(NO_START_TIME));
    assert_eq!(uptime("2023-11-14 at night"), Err(NO_START_TIME));
    assert_eq!(uptime(""), Err(NO_START_TIME));
}
