//! Sessions in a shell, with simulated nodes and receivers.

use std::fs::{self, File};
use std::io::{self, Write};
use std::process::Command;
use std::time::Duration;

use telemetry_testkit::{
    Answer, Authority, Collector, Flaw, Listener, Node, NodeBuilder, Proxy, Request, Rights, User,
};

use crate::session::Session;
use crate::specified_node;

/// A receiver that answers each request with this.
fn answering(answer: Answer) -> Collector {
    let collector = Collector::start().unwrap();
    collector.answering_with(vec![answer]);
    collector
}

#[test]
fn options() {
    Session::new().check("options");
}

#[test]
fn variables() {
    Session::new().check("variables");
}

#[test]
fn files() {
    let node = specified_node();
    Session::new().set("NODE", node.url()).check("files");
}

#[test]
fn limits() {
    Session::new().check("limits");
}

#[test]
fn running_agent() {
    Session::new().stopped().check("agent");
}

#[test]
fn reports() {
    let (node, receiver) = (specified_node(), Collector::start().unwrap());
    let (refusing, gone) = (answering(Answer::status(400)), answering(Answer::status(410)));
    let session = Session::new().set("NODE", node.url()).set("ENDPOINT", receiver.url());
    let session = session.set("REFUSING", refusing.url()).set("GONE", gone.url());
    session.check("reports");
    // Debian's package `prometheus` has it.
    if Command::new("promtool").arg("--version").output().is_ok() {
        let mut check = Command::new("promtool");
        check.args(["check", "metrics"]).stdin(File::open(session.path("metrics")).unwrap());
        let mut alerts = Command::new("promtool");
        alerts.args(["test", "rules", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/rules.test.yaml")]);
        for output in [check, alerts].map(|mut command| command.output().unwrap()) {
            assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
        }
    }
}

#[test]
fn schedule() {
    let node = specified_node();
    Session::new().set("NODE", node.url()).check("schedule");
}

#[test]
fn sending_one_report() {
    let (node, opted_out) = (specified_node(), with_optout("true").start().unwrap());
    let (receiver, unasked, refusing) =
        (Collector::start().unwrap(), Collector::start().unwrap(), answering(Answer::status(403)));
    let busy = answering(Answer::status(503).with_header("retry-after", "200"));
    let session = Session::new().set("NODE", node.url()).set("OPTED_OUT", opted_out.url()).set("BUSY", busy.url());
    let session = session.set("ENDPOINT", receiver.url()).set("UNASKED", unasked.url()).set("REFUSING", refusing.url());
    session.check("send");
    assert_eq!(unasked.connections(), 0);
}

/// The record has the received bytes.
#[test]
fn record() {
    let (node, receiver) = (specified_node(), Collector::start().unwrap());
    let session = Session::new().stopped().set("NODE", node.url()).set("ENDPOINT", receiver.url());
    session.check("record");
    assert_eq!(fs::read(session.path("shown")).unwrap(), receiver.received()[0].body);
}

fn with_optout(value: &str) -> NodeBuilder {
    Node::recorded("specified").option("TelemetryOptout", value)
}

/// No receiver gets a report.
#[test]
fn check() {
    let users = [User::defaults(), vec![User::new("plain", "changeit", Rights::Plain)]].concat();
    let nodes = [
        ("NODE", with_optout("false").users(users)),
        ("OPTED_OUT", with_optout("true")),
        ("UNCLEAR", with_optout("perhaps")),
        ("SILENT", with_optout("false").hanging("/info/options")),
        ("SLOW", with_optout("false").hanging("/stats?group=false")),
        ("FOLLOWER", Node::recorded("23.10/cluster-follower")),
        ("NO_QUORUM", Node::recorded("23.10/no-quorum-member")),
        ("WITHOUT_PROJECTIONS", Node::recorded("25.0/defaults")),
        ("HIDING", with_optout("true").answering("/info/options", Answer::status(404))),
    ];
    let nodes = nodes.map(|(name, node)| (name, node.start().unwrap()));
    let (receiver, unasked) = (Collector::start().unwrap(), Collector::start().unwrap());
    let authority = Authority::new().unwrap();
    let expired = with_optout("false").encrypted(authority.certificate(Flaw::Expired).unwrap()).start().unwrap();
    let (other, deaf) = (answering(Answer::status(404)), Listener::start().unwrap());
    let receivers = [("READY", 200), ("OTHER_PATH", 404), ("OTHER_TOKEN", 401), ("OTHER_PRODUCT", 422), ("FULL", 503)];
    let receivers = receivers.map(|(name, status)| {
        // Only this path answers the question.
        let collector = Collector::start().unwrap();
        let answers = if status == 404 { vec![404, 200] } else { vec![status] };
        let answer = |status| Answer::status(status).with_header("telemetry-receiver", "0.1.0");
        collector.answering_with(answers.into_iter().map(answer).collect());
        (name, collector)
    });
    let dashboard = answering(Answer::status(200).with_header("telemetry-dashboard", "0.1.0"));
    let encrypted = Collector::encrypted(Authority::new().unwrap().certificate(Flaw::None).unwrap()).unwrap();
    let login = answering(Answer::status(401).with_header("www-authenticate", "Basic"));
    let session = Session::new().set("ENDPOINT", receiver.url()).set("UNASKED", unasked.url());
    let session = session.set("EXPIRED", expired.url()).set("AUTHORITY", authority.file().display());
    let session = session.set("OTHER_SERVER", other.url()).set("DEAF", deaf.url());
    let session = session.set("DASHBOARD", dashboard.url());
    let session = session.set("ENCRYPTED", encrypted.url().replace("https", "http")).set("WITH_LOGIN", login.url());
    let session = receivers.iter().fold(session, |session, (name, receiver)| session.set(name, receiver.url()));
    nodes.iter().fold(session, |session, (name, node)| session.set(name, node.url())).check("check");
    assert!(receiver.received().iter().all(|request| request.method == "GET" && request.body.is_empty()));
    let product = Some("urn:telemetry-product:KurrentDB");
    assert!(receiver.received().iter().all(|request| request.header("ce-source") == product));
    assert_eq!(unasked.connections(), 0);
    // One command has asked this node: each of 7 endpoints once, and `/info` again after each of the two lists.
    assert_eq!(nodes[4].1.requests().len(), 9);
}

#[test]
fn messages_about_the_node() {
    let newer = Answer::json(r#"{"esVersion": "27.1.0"}"#);
    let nodes = [
        ("OPTED_OUT", with_optout("true")),
        ("SECURED", with_optout("false")),
        ("UNCLEAR", with_optout("perhaps")),
        ("NEWER", Node::recorded("25.0/defaults").answering("/info", newer)),
    ];
    let nodes = nodes.map(|(name, node)| (name, node.start().unwrap()));
    let unasked = Collector::start().unwrap();
    let session = Session::new().set("UNASKED", unasked.url());
    nodes.iter().fold(session, |session, (name, node)| session.set(name, node.url())).check("node");
    assert_eq!(unasked.connections(), 0);
}

/// No other node gets the service's password.
#[test]
fn installed_service() {
    let (node, other, receiver) = (specified_node(), specified_node(), Collector::start().unwrap());
    let session = Session::new().set("NODE", node.url()).set("OTHER", other.url()).set("ENDPOINT", receiver.url());
    session.check("service");
    assert!(!other.requests().is_empty() && !other.requests().iter().any(Request::has_credentials));
}

#[test]
fn endpoint_behind_a_proxy() {
    let (node, authority, proxy) = (specified_node(), Authority::new().unwrap(), Proxy::start().unwrap());
    let (receiver, unasked) =
        (Collector::encrypted(authority.certificate(Flaw::None).unwrap()).unwrap(), Collector::start().unwrap());
    let session = Session::new().set("NODE", node.url()).set("ENDPOINT", receiver.url()).set("PROXY", proxy.url());
    session.set("AUTHORITY", authority.file().display()).set("UNASKED", unasked.url()).check("endpoint");
    assert_eq!(receiver.received()[0].header("authorization"), Some("Bearer s3cret"));
    assert_eq!(proxy.asked()[0], format!("CONNECT {} HTTP/1.1", receiver.url().replace("https://", "")));
    assert_eq!(unasked.connections(), 0);
}

const SIDECAR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../packaging/kubernetes/sidecar.yaml");
const RECORDED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../telemetry-testkit/recorded");

#[test]
fn compare() {
    // Its log is older than its process.
    let node = Node::recorded("23.10/single-loaded").started_ago(Duration::from_secs(60)).start().unwrap();
    let defaults = Node::recorded("25.0/defaults").start().unwrap();
    let session = Session::new().set("NODE", node.url()).set("DEFAULTS", defaults.url());
    session.set("RECORDED", RECORDED).check("compare");
}

#[test]
fn released_command_line() {
    let (node, loaded) = (specified_node(), Node::recorded("23.10/single-loaded").start().unwrap());
    let receiver = Collector::start().unwrap();
    let session = Session::new().set("NODE", node.url()).set("LOADED", loaded.url());
    session.set("ENDPOINT", receiver.url()).set("RECORDED", RECORDED).check("released");
}

#[test]
fn rights() {
    let tools = "unshare --net --mount true && strace -o /dev/null true && setpriv --reuid=65532 --clear-groups true";
    if !Command::new("sh").args(["-c", tools]).output().unwrap().status.success() {
        let _ = writeln!(io::stderr(), "Skipped: be root, and install Debian's packages `strace` and `util-linux`");
        return;
    }
    let (node, newer) = (specified_node(), Node::recorded("25.0/defaults").start().unwrap());
    let session = Session::new().set("NODE", node.url()).set("NEWER", newer.url());
    session.set("SIDECAR", SIDECAR).check("rights");
}
