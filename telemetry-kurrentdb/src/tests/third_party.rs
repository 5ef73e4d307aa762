//! Tests for third-party sections that query the node alongside the built-in ones.

use telemetry_core::{CollectError, Context, Provider, Section};
use telemetry_node_reader::{FromNode, NodeReader};
use telemetry_providers::cluster::Cluster;
use telemetry_testkit::CANARIES;

use super::*;
use crate::NodeMessage;

/// Numbers of a node.
#[derive(Section)]
#[section(reason = "Tests sections of third parties")]
struct Acme {
    /// How many there are.
    count: u64,
}

/// A provider that reports the length of the number array at this path.
struct CountNumbersAt(&'static str);

impl Provider for CountNumbersAt {
    type Section = Acme;

    const ASKS_A_SERVER: bool = true;

    async fn collect(&self, cx: &Context) -> Result<Acme, CollectError> {
        let numbers: Vec<u64> = NodeReader::of::<Acme>(cx)?.get(self.0).await?;
        Ok(Acme { count: numbers.len() as u64 })
    }
}

fn report_with(provider: impl Provider, node: &Arc<Node>) -> Report {
    let host = Telemetry::builder(PRODUCT).provider(provider).discover();
    supply(host, node).preview().unwrap().into_report()
}

/// A sample of built-in fields, which a third-party section must not affect.
const BUILT_IN: [(&str, &str); 3] =
    [("version", "\"23.10.0.0\""), ("persistentSubscriptions.count", "2"), ("projections.totalCount", "6")];

#[test]
fn third_party_section_can_request_a_custom_path() {
    let simulated = loaded().answering("/numbers", Answer::json("[1, 2, 3]")).start().unwrap();
    let node = Arc::new(as_admin(&simulated));

    check(&report_with(CountNumbersAt("/numbers"), &node), &[("acme.count", "3")]);

    let finding = node.findings().pop().unwrap();
    assert_eq!(finding.path, "/numbers");
    assert_eq!(finding.feeds, ["acme"]);
    assert_eq!(finding.found, Found::Read);
}

#[test]
fn shared_path_lists_each_section_once() {
    let simulated = loaded().answering(SUBSCRIPTIONS, Answer::json("[]")).start().unwrap();
    let node = Arc::new(as_admin(&simulated));

    report_with(CountNumbersAt(SUBSCRIPTIONS), &node);

    let feeds = |path| node.findings().into_iter().find(|finding| finding.path == path).unwrap().feeds;
    assert_eq!(feeds(SUBSCRIPTIONS), ["persistentSubscriptions", "acme"]);
    assert_eq!(feeds("/gossip"), ["cluster", "database.epochNumber", "gossip"]);
}

#[test]
fn invalid_path_does_not_affect_other_sections() {
    let invalid =
        "absent: the section requested an invalid path; expected a percent-encoded path, such as /streams/%24all";
    let simulated = loaded().start().unwrap();

    for (path, cause) in [
        ("/nothing", "absent: /nothing doesn't exist on this node"),
        ("stats", invalid),
        ("", invalid),
        ("/two words", invalid),
        ("http://127.0.0.1:1/stats", invalid),
    ] {
        let report = report_with(CountNumbersAt(path), &Arc::new(as_admin(&simulated)));

        check(&report, &[("acme", cause)]);
        check(&report, &BUILT_IN);
    }
}

#[test]
fn type_mismatch_does_not_affect_other_sections() {
    let simulated = loaded().start().unwrap();
    let node = Arc::new(as_admin(&simulated));

    let report = report_with(CountNumbersAt(SUBSCRIPTIONS), &node);

    let cause = "/subscriptions returned an unexpected type or value at line 2, column 2";
    check(&report, &[("acme", &format!("absent: {cause}"))]);
    check(&report, &BUILT_IN);

    // Both sections share one response, and each has its own finding.
    assert_eq!(found(&node, SUBSCRIPTIONS), [Found::Read, Found::Not(CollectError::Invalid(cause))]);
    assert_eq!(requests_for(&simulated, SUBSCRIPTIONS), 1);
}

#[test]
fn type_mismatch_error_does_not_leak_the_response() {
    let secret = CANARIES[0];
    let simulated = loaded().answering("/numbers", Answer::json(format!(r#"["{secret}"]"#))).start().unwrap();
    let node = Arc::new(as_admin(&simulated));

    let report = report_with(CountNumbersAt("/numbers"), &node);

    let everything_shown = format!("{report} {} {:?}", report.absences(), node.findings());
    assert!(everything_shown.contains("/numbers returned an unexpected type"), "{everything_shown}");
    assert!(!everything_shown.contains(secret), "{everything_shown}");
}

#[test]
fn access_denied_message_lists_the_third_party_section() {
    let simulated = loaded().answering("/numbers", Answer::status(403)).start().unwrap();
    let (sender, messages) = std::sync::mpsc::channel();
    let node = at(&simulated.url()).on_message(move |message| sender.send(message.clone()).unwrap());

    report_with(CountNumbersAt("/numbers"), &Arc::new(node));

    let refused = NodeMessage::Refused { path: "/numbers", right: "a user with more permissions", feeds: vec!["acme"] };
    assert!(messages.try_iter().any(|message| message == refused));
}

/// A provider that reports 1 if the built-in `cluster` section has a leader, and 0 otherwise.
struct CountLeaders;

impl Provider for CountLeaders {
    type Section = Acme;

    const ASKS_A_SERVER: bool = true;

    async fn collect(&self, cx: &Context) -> Result<Acme, CollectError> {
        let cluster = Cluster::read(NodeReader::of::<Acme>(cx)?).await?;
        Ok(Acme { count: cluster.leader_id.value().is_some().into() })
    }
}

#[test]
fn third_party_section_can_read_a_built_in_section() {
    let simulated = loaded().start().unwrap();

    check(&report_with(CountLeaders, &Arc::new(as_admin(&simulated))), &[("acme.count", "1")]);
}

#[test]
fn dependent_section_inherits_the_missing_node_error() {
    let host = Telemetry::builder(PRODUCT).provider(CountLeaders).discover();
    let host = crate::supply_absence(host, CollectError::NotThere("there is no node"));

    check(&host.preview().unwrap().into_report(), &[("acme", "absent: there is no node")]);
}

/// A provider that requests `/info` a second time, and then reports the length of `/numbers`.
struct CountNumbersAfterInfo;

impl Provider for CountNumbersAfterInfo {
    type Section = Acme;

    const ASKS_A_SERVER: bool = true;

    async fn collect(&self, cx: &Context) -> Result<Acme, CollectError> {
        let node = NodeReader::of::<Acme>(cx)?;
        node.state().await?;
        assert_eq!(node.uncached().version().await, None);

        CountNumbersAt("/numbers").collect(cx).await
    }
}

#[test]
fn dropped_connection_on_info_refetch_does_not_abort_other_requests() {
    // Status 0 is invalid, which makes the simulated node drop the connection.
    let info = vec![Answer::json(r#"{"esVersion": "23.10.0.0", "state": "follower"}"#), Answer::status(0)];
    let simulated = loaded().answering("/info", info).answering("/numbers", Answer::json("[1, 2]")).start().unwrap();

    check(&report_with(CountNumbersAfterInfo, &Arc::new(as_admin(&simulated))), &[("acme.count", "2")]);
}
