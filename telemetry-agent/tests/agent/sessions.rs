//! Shell session tests against simulated nodes and receivers.
//!
//! Each test starts the peers that its file in `sessions/` needs, and gives their URLs to the shell as variables.
//! `UNASKED` is always an endpoint to which no command may connect.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use telemetry_testkit::{
    Answer, Authority, Collector, Flaw, Listener, Node, NodeBuilder, Proxy, Request, Rights, User, skip, skip_unless,
};

use crate::session::Session;
use crate::specified_node;

const SIDECAR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../packaging/kubernetes/sidecar.yaml");
const RECORDED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../telemetry-testkit/recorded");
const ALERT_TESTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/rules.test.yaml");

#[test]
fn command_line_options_are_validated() {
    Session::new().check("options");
}

#[test]
fn environment_variables_are_validated() {
    Session::new().check("variables");
}

#[test]
fn configured_files_are_validated() {
    let node = specified_node();
    Session::new().set("NODE", node.url()).check("files");
}

#[test]
fn advised_commands_can_be_pasted() {
    let receiver = Collector::start().unwrap();
    Session::new().set("ENDPOINT", receiver.url()).check("advice");
}

#[test]
fn no_color_turns_off_colours_on_a_terminal() {
    skip_unless!(Script);
    Session::new().check("colours");
}

#[test]
fn missing_process_uptime_is_not_a_failed_section() {
    skip_unless!(Namespaces);
    let receiver = Collector::start().unwrap();
    Session::new().set("ENDPOINT", receiver.url()).check("without-proc");
}

#[test]
fn agent_handles_resource_limits() {
    Session::new().check("limits");
}

#[test]
fn agent_starts_logs_and_shuts_down() {
    Session::new().with_frozen_clock().check("agent");
}

#[test]
fn scheduled_reports_update_status_and_metrics() {
    let node = specified_node();
    let receiver = Collector::start().unwrap();
    let refusing = responding_with(Answer::status(400));
    let gone = responding_with(Answer::status(410));

    let session = Session::new()
        .set("NODE", node.url())
        .set("ENDPOINT", receiver.url())
        .set("REFUSING", refusing.url())
        .set("GONE", gone.url());
    session.check("reports");

    check_metrics_and_alerts(&session.path("metrics"));
}

#[test]
fn files_and_their_directories_are_synced() {
    skip_unless!(Strace);
    let receiver = Collector::start().unwrap();
    Session::new().set("ENDPOINT", receiver.url()).check("durability");
}

#[test]
fn schedule_options_control_report_timing() {
    let node = specified_node();
    Session::new().set("NODE", node.url()).check("schedule");
}

#[test]
fn send_delivers_one_report_or_explains_why_not() {
    let node = specified_node();
    let opted_out = with_optout("true").start().unwrap();
    let receiver = Collector::start().unwrap();
    let unasked = Collector::start().unwrap();
    let refusing = responding_with(Answer::status(403));
    let busy = responding_with(Answer::status(503).with_header("retry-after", "200"));

    Session::new()
        .set("NODE", node.url())
        .set("OPTED_OUT", opted_out.url())
        .set("ENDPOINT", receiver.url())
        .set("UNASKED", unasked.url())
        .set("REFUSING", refusing.url())
        .set("BUSY", busy.url())
        .check("send");

    assert_eq!(unasked.connections(), 0);
}

#[test]
fn history_records_the_exact_bytes_sent() {
    let node = specified_node();
    let receiver = Collector::start().unwrap();

    let session = Session::new().with_frozen_clock().set("NODE", node.url()).set("ENDPOINT", receiver.url());
    session.check("record");

    assert_eq!(fs::read(session.path("shown")).unwrap(), receiver.received()[0].body);
}

#[test]
fn check_diagnoses_problems_without_sending_a_report() {
    let slow = with_optout("false").hanging("/stats?group=false").start().unwrap();
    let receiver = Collector::start().unwrap();
    let unasked = Collector::start().unwrap();
    let ca = Authority::new().unwrap();
    let nodes = nodes_to_check(&ca);
    let endpoints = endpoints_to_check();
    let encrypted = Collector::encrypted(Authority::new().unwrap().certificate(Flaw::None).unwrap()).unwrap();
    let unresponsive = Listener::start().unwrap();

    let mut session = Session::new()
        .set("SLOW", slow.url())
        .set("ENDPOINT", receiver.url())
        .set("UNASKED", unasked.url())
        .set("AUTHORITY", ca.file().display())
        .set("ENCRYPTED", encrypted.url().replace("https", "http"))
        .set("DEAF", unresponsive.url());
    for (name, node) in &nodes {
        session = session.set(name, node.url());
    }
    for (name, endpoint) in &endpoints {
        session = session.set(name, endpoint.url());
    }
    session.check("check");

    for request in receiver.received() {
        assert_eq!(request.method, "GET");
        assert!(request.body.is_empty());
        assert_eq!(request.header("ce-source"), Some("urn:telemetry-product:KurrentDB"));
    }
    assert_eq!(unasked.connections(), 0);
    // One command queried this node: each of the 7 endpoints once, plus `/info` after each of the two list endpoints.
    assert_eq!(slow.requests().len(), 9);
}

#[test]
fn check_describes_the_running_agent() {
    let node = specified_node();
    let opted_out = with_optout("true").start().unwrap();
    let receiver = Collector::start().unwrap();
    let other = Collector::start().unwrap();

    Session::new()
        .set("NODE", node.url())
        .set("OPTED_OUT", opted_out.url())
        .set("ENDPOINT", receiver.url())
        .set("OTHER", other.url())
        .check("beside");
}

#[test]
fn node_state_and_problems_are_logged() {
    let opted_out = with_optout("true").start().unwrap();
    let secured = with_optout("false").start().unwrap();
    let unclear = with_optout("perhaps").start().unwrap();
    let newer_info = Answer::json(r#"{"esVersion": "27.1.0"}"#);
    let newer = Node::recorded("25.0/defaults").answering("/info", newer_info).start().unwrap();
    let unasked = Collector::start().unwrap();

    Session::new()
        .set("OPTED_OUT", opted_out.url())
        .set("SECURED", secured.url())
        .set("UNCLEAR", unclear.url())
        .set("NEWER", newer.url())
        .set("UNASKED", unasked.url())
        .check("node");

    assert_eq!(unasked.connections(), 0);
}

#[test]
fn notice_mentions_undetectable_opt_out_on_23_10_and_24_2() {
    let hiding = Node::recorded("23.10/optout-other-spelling").started_ago(Duration::from_hours(2)).start().unwrap();
    let opted_out = with_optout("true").start().unwrap();
    let [last_hiding, newer] = ["24.2.0", "24.6.0"].map(|version| {
        let info = Answer::json(format!(r#"{{"esVersion": "{version}", "state": "leader"}}"#));
        Node::recorded("25.0/defaults").option("TelemetryOptout", "False").answering("/info", info).start().unwrap()
    });
    let receiver = Collector::start().unwrap();

    Session::new()
        .set("HIDING", hiding.url())
        .set("LAST_HIDING", last_hiding.url())
        .set("OPTED_OUT", opted_out.url())
        .set("NEWER", newer.url())
        .set("ENDPOINT", receiver.url())
        .check("undetectable");
}

#[test]
fn commands_use_service_config_without_leaking_its_password() {
    let node = specified_node();
    let other = specified_node();
    let receiver = Collector::start().unwrap();

    Session::new().set("NODE", node.url()).set("OTHER", other.url()).set("ENDPOINT", receiver.url()).check("service");

    assert!(!other.requests().is_empty());
    assert!(!other.requests().iter().any(Request::has_credentials));
}

#[test]
fn commands_trust_the_unit_and_obey_every_opt_out() {
    let receiver = Collector::start().unwrap();
    let unasked = Collector::start().unwrap();

    service_session().set("ENDPOINT", receiver.url()).set("UNASKED", unasked.url()).check("service-settings");

    assert_eq!(unasked.connections(), 0);
}

#[test]
fn commands_use_only_the_credentials_and_paths_of_the_unit() {
    skip_unless!(Namespaces);
    let receiver = Collector::start().unwrap();
    let unasked = Collector::start().unwrap();

    service_session().set("ENDPOINT", receiver.url()).set("UNASKED", unasked.url()).check("service-files");

    let requests = receiver.received();
    let tokens: Vec<_> = requests.iter().map(|request| request.header("authorization").unwrap_or("none")).collect();
    assert_eq!(tokens, ["none", "own", "stored", "none", "copy", "own"]);
    assert_eq!(unasked.connections(), 0);
}

#[test]
fn check_claims_only_what_is_known_of_the_service() {
    let silent = with_optout("false").hanging("/info/options").start().unwrap();
    let receiver = Collector::start().unwrap();

    service_session().set("SILENT", silent.url()).set("ENDPOINT", receiver.url()).check("service-verdict");
}

#[test]
fn check_reports_the_access_that_the_agent_is_denied() {
    skip_unless!(Namespaces);
    skip_unless!(Strace);
    let receiver = Collector::start().unwrap();
    let session = Session::new().set("ENDPOINT", receiver.url());

    fs::create_dir(session.path("data")).unwrap();
    let _node = with_optout("false").at_socket(session.path("data/node.sock")).start().unwrap();
    session.check("denied");
}

#[test]
fn reports_reach_the_endpoint_through_a_proxy() {
    let node = specified_node();
    let ca = Authority::new().unwrap();
    let proxy = Proxy::start().unwrap();
    let receiver = Collector::encrypted(ca.certificate(Flaw::None).unwrap()).unwrap();
    let unasked = Collector::start().unwrap();

    Session::new()
        .set("NODE", node.url())
        .set("ENDPOINT", receiver.url())
        .set("PROXY", proxy.url())
        .set("AUTHORITY", ca.file().display())
        .set("UNASKED", unasked.url())
        .check("endpoint");

    assert_eq!(receiver.received()[0].header("authorization"), Some("Bearer s3cret"));
    assert_eq!(proxy.asked()[0], format!("CONNECT {} HTTP/1.1", receiver.url().replace("https://", "")));
    assert_eq!(unasked.connections(), 0);
}

#[test]
fn compare_lists_differences_from_the_built_in_report() {
    // The recorded log predates the node's simulated start time.
    let node = Node::recorded("23.10/single-loaded").started_ago(Duration::from_mins(1)).start().unwrap();
    let defaults = Node::recorded("25.0/defaults").start().unwrap();

    Session::new().set("NODE", node.url()).set("DEFAULTS", defaults.url()).set("RECORDED", RECORDED).check("compare");
}

#[test]
fn command_line_has_its_options_opt_outs_and_exit_codes() {
    let node = specified_node();
    let loaded = Node::recorded("23.10/single-loaded").start().unwrap();
    let receiver = Collector::start().unwrap();

    Session::new()
        .set("NODE", node.url())
        .set("LOADED", loaded.url())
        .set("ENDPOINT", receiver.url())
        .set("RECORDED", RECORDED)
        .check("command-line");
}

#[test]
fn agent_handles_restricted_permissions() {
    skip_unless!(Strace);
    let tools = "unshare --net --mount --user true && setpriv --reuid=65532 --clear-groups true";
    if !Command::new("sh").args(["-c", tools]).output().unwrap().status.success() {
        return skip("run as root, and install Debian's package `util-linux`");
    }

    let node = specified_node();
    let newer = Node::recorded("25.0/defaults").start().unwrap();
    let refusing =
        Node::recorded("25.0/defaults").answering("/stats?group=false", Answer::status(401)).start().unwrap();
    let receiver = Collector::start().unwrap();

    Session::new()
        .set("NODE", node.url())
        .set("NEWER", newer.url())
        .set("REFUSING", refusing.url())
        .set("ENDPOINT", receiver.url())
        .set("SIDECAR", SIDECAR)
        .check("rights");
}

/// Creates a session that can load the helpers in `service.sh`.
fn service_session() -> Session {
    let session = Session::new();
    fs::write(session.path("service.sh"), include_str!("sessions/service.sh")).unwrap();
    session
}

fn with_optout(value: &str) -> NodeBuilder {
    Node::recorded("specified").option("TelemetryOptout", value)
}

/// Starts a server that returns `response` to every request.
fn responding_with(response: Answer) -> Collector {
    let collector = Collector::start().unwrap();
    collector.answering_with(vec![response]);
    collector
}

/// Starts a node in each state that `check` diagnoses, paired with the name of its session variable.
fn nodes_to_check(ca: &Authority) -> [(&'static str, Node); 12] {
    let users = [User::defaults(), vec![User::new("plain", "changeit", Rights::Plain)]].concat();
    let old_info = Answer::json(r#"{"esVersion": "22.10.0.0", "state": "leader"}"#);
    let nodes = [
        ("NODE", with_optout("false").users(users)),
        ("OPTED_OUT", with_optout("true")),
        ("UNCLEAR", with_optout("perhaps")),
        ("SILENT", with_optout("false").hanging("/info/options")),
        ("FOLLOWER", Node::recorded("23.10/cluster-follower")),
        ("NO_QUORUM", Node::recorded("23.10/no-quorum-member")),
        ("WITHOUT_PROJECTIONS", Node::recorded("25.0/defaults")),
        ("OLD", Node::recorded("25.0/defaults").option("TelemetryOptout", "False").answering("/info", old_info)),
        ("OTHER_SPELLING", Node::recorded("23.10/optout-other-spelling")),
        ("REPORTING", Node::recorded("25.0/defaults").option("TelemetryOptout", "False")),
        ("HIDING", with_optout("true").answering("/info/options", Answer::status(404))),
        ("EXPIRED", with_optout("false").encrypted(ca.certificate(Flaw::Expired).unwrap())),
    ];
    nodes.map(|(name, node)| (name, node.start().unwrap()))
}

/// Starts a server for each endpoint response that `check` diagnoses, paired with the name of its session variable.
fn endpoints_to_check() -> [(&'static str, Collector); 8] {
    let receiver_response = |status| Answer::status(status).with_header("telemetry-receiver", "0.1.0");

    // After a 404, `check` retries at the receiver's standard path, which succeeds.
    let other_path = Collector::start().unwrap();
    other_path.answering_with(vec![receiver_response(404), receiver_response(200)]);

    [
        ("READY", responding_with(receiver_response(200))),
        ("OTHER_PATH", other_path),
        ("OTHER_TOKEN", responding_with(receiver_response(401))),
        ("OTHER_PRODUCT", responding_with(receiver_response(422))),
        ("FULL", responding_with(receiver_response(503))),
        ("OTHER_SERVER", responding_with(Answer::status(404))),
        ("DASHBOARD", responding_with(Answer::status(200).with_header("telemetry-dashboard", "0.1.0"))),
        ("WITH_LOGIN", responding_with(Answer::status(401).with_header("www-authenticate", "Basic"))),
    ]
}

/// Validates a metrics file and tests the packaged alerts with `promtool`, from Debian's `prometheus` package.
fn check_metrics_and_alerts(metrics: &Path) {
    skip_unless!(Promtool);

    let checked = Command::new("promtool").args(["check", "metrics"]).stdin(File::open(metrics).unwrap()).output();
    let tested = Command::new("promtool").args(["test", "rules", ALERT_TESTS]).output();
    for output in [checked.unwrap(), tested.unwrap()] {
        assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    }
}
