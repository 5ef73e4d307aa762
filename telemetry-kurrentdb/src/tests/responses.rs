//! Invalid, missing, slow and very large responses. Each affects only the fields that need it.

use std::time::Duration;

use telemetry_core::CollectError;
use telemetry_testkit::{
    CANARIES, ClusterState, ENDLESS, Listener, Random, Recording, Release, Step, bad_json, wrong_answers,
};

use super::*;

#[test]
fn responses_map_to_field_values_or_specific_errors() {
    let no_drive = "absent: the node's statistics list no drive because its database is in memory or its data path \
                    contains a space";
    let started = Answer::json(r#"{"proc-startTime": "2016-01-01T00:00:00.0000000Z"}"#);

    for (path, response, field, expected) in [
        (
            STATS,
            Answer::status(401),
            "uptime",
            "absent: access denied to /stats?group=false, which requires an authenticated user",
        ),
        (
            STATS,
            Answer::status(403),
            "uptime",
            "absent: access denied to /stats?group=false, which requires an authenticated user",
        ),
        (STATS, Answer::status(404), "uptime", "absent: /stats?group=false is disabled or is blocked by a proxy"),
        (STATS, Answer::status(406), "uptime", "absent: /stats?group=false returned HTTP 406"),
        (STATS, Answer::status(500), "environment.totalDiskSpace", "absent: /stats?group=false returned HTTP 500"),
        (STATS, Answer::status(503), "environment.totalMemory", "absent: /stats?group=false is not ready"),
        (STATS, Answer::json("{}"), "uptime", "absent: the node didn't report its start time"),
        (STATS, Answer::json("{}"), "environment.totalDiskSpace", no_drive),
        (STATS, Answer::json("{}"), "environment.totalMemory", "absent: not reported by the node"),
        (STATS, Answer::json(r#"{"sys-totalMem": 15165537484}"#), "environment.totalMemory", "15165537484"),
        // Uptime uses the node's `Date` header, because the local clock may be skewed.
        (STATS, started.with_header("date", "Fri, 01 Jan 2016 00:01:11 GMT"), "uptime", "\"00:01:11\""),
        (
            "/info",
            Answer::status(503).with_header("retry-after", "5"),
            "version",
            "absent: /info is not ready: the node is still starting and loading its users",
        ),
    ] {
        check(&report_of(loaded().answering(path, response)), &[(field, expected)]);
    }
}

#[test]
fn malformed_response_omits_the_section() {
    let gzip = Answer::json(*b"\x1f\x8b\x08\0\0\0\0\0\0\x03\x03\0").with_header("content-encoding", "gzip");

    let no_json = "absent: /stats?group=false returned an unexpected response";
    let no_object = "absent: /stats?group=false returned an unexpected type or value at line 1";

    for response in wrong_answers().into_iter().chain([gzip, Answer::json("[]")]) {
        let uptime = value(&report_of(loaded().answering(STATS, response)), "uptime");
        assert!(uptime == no_json || uptime.starts_with(no_object), "{uptime}");
    }
}

#[test]
fn mutated_responses_never_make_a_provider_panic() {
    let recording = Recording::open("23.10/single-loaded").unwrap();
    let files = ["info", "gossip", "stats-flat", "info-options", "epoch-0", "subscriptions", "projections-continuous"];

    for seed in 0..30 {
        let mut random = Random(seed);
        let mut node = loaded();
        for (path, file) in PATHS.into_iter().zip(files) {
            // Some responses stay intact, because they decide whether the others are requested.
            if random.chance(50) {
                let json = serde_json::from_str(&recording.text(&format!("{file}.json")).unwrap()).unwrap();
                node = node.answering(path, Answer::json(bad_json::mutate(&json, &mut random)));
            }
        }

        let report = report_of(node);

        assert!(!report.absences().to_string().contains("panic"), "seed {seed}: {}", report.absences());
        assert!(report.text().is_ascii(), "seed {seed}: {report}");
    }
}

#[test]
fn failed_endpoint_omits_only_dependent_fields() {
    let fields = [
        ("/info", "version"),
        ("/gossip", "cluster.nodeId"),
        (STATS, "uptime"),
        (OPTIONS, "configuration.clusterSize"),
        (PROJECTIONS, "projections"),
        (SUBSCRIPTIONS, "persistentSubscriptions"),
        (EPOCH, "database.firstEpochId"),
    ];

    for (failed, _) in fields {
        let report = report_of(loaded().answering(failed, Answer::status(503)));

        for (endpoint, field) in fields {
            let value = value(&report, field);
            assert_eq!(value.starts_with("absent: "), endpoint == failed, "{field} without {failed}: {value}");
        }
    }
}

#[test]
fn omitted_fields_report_individual_reasons() {
    let leader = r#"{"instanceId": "81e9ca2a-8acc-41ed-b9d0-65a652b36801", "state": "Leader", "isAlive": true}"#;
    let node = loaded()
        .answering("/gossip", Answer::json(format!(r#"{{"members": [{leader}]}}"#)))
        .answering("/info", Answer::status(503))
        .answering(OPTIONS, Answer::json(r#"[{"name": "ClusterSize", "value": "1"}]"#));

    let expected = [
        ("cluster.nodeState", "absent: /info is not ready"),
        ("cluster.nodeId", "absent: can't identify this node in the gossip response"),
        ("configuration.insecure", "absent: the node returned an invalid value"),
    ];
    check(&report_of(node), &expected);
}

#[test]
fn disabled_endpoint_error_mentions_the_node_option() {
    let stats = "absent: statistics over HTTP are disabled by the node's DisableStatsOnHttp option";

    let expected = [
        ("uptime", stats),
        ("environment.totalDiskSpace", stats),
        ("gossip", "absent: gossip over HTTP is disabled by the node's DisableGossipOnHttp option"),
        ("projections", NO_CAUSE),
        ("cluster.nodeState", "\"Leader\""),
        ("configuration.runProjections", "\"None\""),
    ];
    check(&report_of(SimulatedNode::recorded("23.10/interfaces-off")), &expected);
}

#[test]
fn long_lists_are_counted_up_to_8_mib() {
    let projection = |name: &str, status: &str| {
        format!(r#"{{"filling": "{}", "status": "{status}", "name": "{name}", "mode": "Continuous"}}"#, "x".repeat(40))
    };
    let pair = format!("{}, {}", projection("$a", "Running"), projection("b", "Stopped"));
    let node = loaded()
        .answering(PROJECTIONS, Answer::list(r#"{"projections": ["#, &pair, 6_000, "]}"))
        .answering(SUBSCRIPTIONS, Answer::list("[", r#"{"groupName": "]},{["}"#, 50_000, "]"));

    let expected = [
        ("projections.totalCount", "12000"),
        ("projections.standardProjectionRunningCount", "6000"),
        ("projections.customProjectionRunningCount", "0"),
        ("persistentSubscriptions.count", "50000"),
    ];
    check(&report_of(node), &expected);

    let group = format!(r#"{{"a": "{}"}}"#, "x".repeat(32 * 1024));
    let node = loaded().answering(SUBSCRIPTIONS, Answer::list("[", &group, 260, "]"));
    let too_large = "absent: /subscriptions returned more than 8 MiB";
    check(&report_of(node), &[("persistentSubscriptions", too_large), ("projections.totalCount", "6")]);
}

/// Collects a report from a server whose response bodies repeat these steps forever.
fn endless_report(timeouts: Timeouts, steps: Vec<Step>) -> Report {
    let head = b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n{".to_vec();
    let listener = Listener::scripted(vec![Step::Read, Step::Send(head), Step::Repeat(ENDLESS, steps)]).unwrap();
    report(within(timeouts, at(&listener.url())))
}

#[test]
fn endless_responses_hit_the_size_limit() {
    let expected = [
        ("version", "absent: /info returned more than 1 MiB"),
        ("uptime", "absent: /stats?group=false returned more than 1 MiB"),
    ];
    check(&endless_report(PATIENT, vec![Step::Send(b" ".repeat(64 * 1024))]), &expected);
}

/// Ends the report once its first request has timed out, instead of waiting for the other requests to do the same.
const ONE_TIMEOUT: Timeouts = Timeouts { total: SHORT.response, ..SHORT };

#[test]
fn dripping_response_times_out() {
    let drip = vec![Step::Send(b" ".to_vec()), Step::Pause(Duration::from_millis(5))];

    check(&endless_report(ONE_TIMEOUT, drip), &[("version", "absent: /info timed out")]);
}

#[test]
fn missing_response_times_out() {
    let silent = Listener::start().unwrap();

    check(&report(within(ONE_TIMEOUT, at(&silent.url()))), &[("version", "absent: /info timed out")]);
}

#[test]
fn errors_are_cleared_once_the_node_recovers() {
    let down = Answer::status(503).after(Duration::from_millis(1));
    let back = Answer::json(r#"{"esVersion": "23.10.0.0"}"#);
    let simulated = loaded().answering("/info", vec![down, back]).start().unwrap();
    let node = Arc::new(as_admin(&simulated));

    check(&report_shared(&node), &[("version", "absent: /info is not ready")]);
    assert_eq!(found(&node, "/info"), [Found::Not(CollectError::Unavailable("/info is not ready"))]);

    check(&report_shared(&node), &[("version", "\"23.10.0.0\"")]);
    assert_eq!(node.read_error(), None);

    let findings: Vec<_> = node.findings().iter().map(|finding| (finding.path, finding.found)).collect();
    assert_eq!(findings, PATHS.map(|path| (path, Found::Read)));
}

#[test]
fn reports_never_leak_free_text_from_the_node() {
    for release in [Release::V23_10, Release::V26_2] {
        let report = report_of(SimulatedNode::release(release, ClusterState::Leader).canaries());
        check(&report, &[("projections.totalCount", "5"), ("cluster.nodeState", "\"Leader\"")]);

        let shown = format!("{report} {}", report.absences());
        for canary in CANARIES {
            assert!(!shown.contains(canary), "{canary} in {shown}");
        }
    }
}
