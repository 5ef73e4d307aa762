//! Tests for differences between node versions. The provider crates test which fields each version has.

use telemetry_core::CollectError;

use super::*;

/// Collects a report from a leader whose `/info` returns this JSON value as its version.
fn report_with_version(version: &str) -> Report {
    let info = Answer::json(format!(r#"{{"esVersion": {version}, "state": "leader"}}"#));
    report_of(SimulatedNode::recorded("25.0/cluster-leader").answering("/info", info))
}

#[test]
fn future_versions_are_reported() {
    check(&report_with_version(r#""99.0.0""#), &[("version", "\"99.0.0\"")]);
}

#[test]
fn unknown_version_omits_only_version_dependent_fields() {
    let expected = [
        ("version", "absent: the node didn't return a valid version"),
        ("configuration.clusterSize", "3"),
        ("configuration.disableTls", NO_CAUSE),
        ("environment.os", NO_CAUSE),
    ];

    check(&report_with_version("null"), &expected);
    check(&report_with_version(r#""unknown_version""#), &expected);
}

#[test]
fn newer_nodes_report_external_tcp_without_a_user() {
    let secured = SimulatedNode::recorded("25.0/secured-admins").start().unwrap();

    check(&report(at(&secured.url())), &[("configuration.enableExternalTcp", "false")]);
}

#[test]
fn gossip_failure_omits_only_external_tcp_from_the_configuration() {
    let report = report_of(SimulatedNode::recorded("25.0/defaults").answering("/gossip", Answer::status(500)));

    check(&report, &[("configuration.enableExternalTcp", "absent: /gossip returned HTTP 500")]);
    check(&report, &[("configuration.clusterSize", "1")]);
}

#[test]
fn gossip_feeds_external_tcp_only_on_newer_nodes() {
    let feeds_tcp = |recording| {
        let simulated = SimulatedNode::recorded(recording).start().unwrap();
        let node = Arc::new(at(&simulated.url()));
        report_shared(&node);

        let gossip = node.findings().into_iter().find(|finding| finding.path == "/gossip").unwrap();
        gossip.feeds.contains(&"configuration.enableExternalTcp")
    };

    assert!(!feeds_tcp("23.10/defaults"));
    assert!(feeds_tcp("25.0/defaults"));
}

#[test]
fn opt_out_variable_name_depends_on_the_node_version() {
    let variable = |recording| {
        let simulated = SimulatedNode::recorded(recording).start().unwrap();
        let node = Arc::new(at(&simulated.url()));
        report_shared(&node);
        node.opt_out_variable()
    };

    assert_eq!(variable("23.10/defaults"), "EVENTSTORE_TELEMETRY_OPTOUT");
    assert_eq!(variable("25.0/defaults"), "KURRENTDB_TELEMETRY_OPTOUT");
}

#[test]
fn options_that_contradict_info_are_corrected_or_omitted() {
    let report = report_of(SimulatedNode::recorded("23.10/options-other-case"));

    let contradicted = "absent: the node's option list contradicts /info, because the list omits options that were \
                        spelled differently";
    check(&report, &[("configuration.enableAtomPubOverHttp", "true"), ("configuration.runProjections", contradicted)]);
}

/// `--dev` turns on features without changing their options.
#[test]
fn dev_mode_options_are_reported_as_configured() {
    for recording in ["specified", "23.10/not-opted-out"] {
        let report = report_of(SimulatedNode::recorded(recording));

        check(&report, &[("configuration.enableAtomPubOverHttp", "true")]);
        check(&report, &[("configuration.runProjections", "\"None\"")]);
    }
}

#[test]
fn host_can_set_the_reason_for_a_missing_edition() {
    let node = SimulatedNode::recorded("25.0/defaults").start().unwrap();
    let edition = |values| value(&report(at(&node.url()).operator_values(values)), "edition");

    assert_eq!(edition(OperatorValues::default()), "absent: not provided by the application");

    let left_out = OperatorValues::default().edition(Err(CollectError::NotThere("it was left out")));
    assert_eq!(edition(left_out), "absent: it was left out");
}
