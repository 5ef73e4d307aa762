//! Plants canary strings in nodes, credentials and malformed responses, and checks that none leaks into any output.

use std::sync::Mutex;
use std::thread;

use telemetry_testkit::{
    Agent, Answer, Authority, ClusterState, Flaw, Listener, Node, Release, Request, Step, hostile, wrong_answers,
};

use crate::agent;
use crate::report_matrix::{ACCESS, assert_no_secrets, users};

/// The paths that the agent reads.
const PATHS: [&str; 7] = [
    "/info",
    "/gossip",
    "/stats?group=false",
    "/info/options",
    "/projections/continuous",
    "/subscriptions",
    "/streams/%24epoch-information/0",
];

/// Cases run concurrently, because many just wait for a node. But each starts two agents with a thread per section, so
/// a higher number starves the agents of other tests on a busy machine, until their requests time out.
const CONCURRENT_CASES: usize = 4;

/// Returns responses with secrets in places that error messages might quote.
fn responses_with_secrets() -> [Answer; 4] {
    let secret = "canary-host.example";
    [
        Answer::status(401).with_header("www-authenticate", &format!("Basic realm=\"{secret}\"")),
        Answer::status(302).with_header("location", &format!("http://canary-user:canary@{secret}/")),
        Answer::status(500).with_header("x-powered-by", secret).with_body(secret),
        Answer::json(format!("[\"{secret}\", {{\"{secret}\": {secret}}}]")),
    ]
}

#[test]
fn secrets_never_leak_into_logs_or_previews() {
    let ca = Authority::new().unwrap();
    let nodes = nodes(&ca);
    let broken_peers = listeners(broken_scripts());
    let silent = hostile::endless().into_iter().filter(|peer| peer.name.starts_with("silence"));
    let silent_peers = listeners(silent.map(|peer| peer.steps).collect());

    let reading = |node: &Node, (_, user, password): (&str, &str, &str)| {
        let agent = agent().option("--node", node.url()).option("--ca-file", ca.file().display());
        agent.variable("TELEMETRY_AGENT_USER", user).variable("TELEMETRY_AGENT_PASSWORD", password)
    };
    let with_user_in_url =
        |peer: &Listener| agent().option("--node", peer.url().replace("//", "//canary-admin:canary-password@"));

    // Each case is an agent and the log line to wait for. A report on a silent peer takes 15 s and shows no more than
    // its preview, so those cases wait only for startup.
    let reported = "Telemetry report not sent";
    let mut cases = Vec::new();
    cases.extend(silent_peers.iter().map(|peer| (with_user_in_url(peer), "Telemetry reports will be collected")));
    cases.extend(broken_peers.iter().map(|peer| (with_user_in_url(peer), reported)));
    cases.extend(nodes.iter().map(|node| (reading(node, ACCESS[0]), reported)));
    for working_node in &nodes[..3] {
        cases.extend(ACCESS[2..].iter().map(|fewer_rights| (reading(working_node, *fewer_rights), reported)));
    }

    let cases = Mutex::new(cases.into_iter());
    let next_case = || cases.lock().unwrap().next();
    thread::scope(|scope| {
        for _ in 0..CONCURRENT_CASES {
            scope.spawn(|| {
                while let Some((agent, end)) = next_case() {
                    check(&agent, end);
                }
            });
        }
    });

    assert!(nodes[0].requests().iter().any(Request::has_credentials), "there was no secret");
}

/// Starts nodes that contain canaries. The first three work; the rest have bad certificates or responses.
fn nodes(ca: &Authority) -> Vec<Node> {
    let node = || Node::release(Release::V26_2, ClusterState::Leader).users(users()).canaries();
    let encrypted = |ca: &Authority, flaw| node().encrypted(ca.certificate(flaw).unwrap());

    let mut nodes = vec![
        node(),
        Node::release(Release::V20_10, ClusterState::Single).users(users()).canaries(),
        encrypted(ca, Flaw::None),
        encrypted(ca, Flaw::WrongName),
        encrypted(ca, Flaw::Expired),
        encrypted(&Authority::new().unwrap(), Flaw::None),
    ];
    for response in wrong_answers().into_iter().chain(responses_with_secrets()) {
        nodes.push(PATHS.iter().fold(node(), |node, path| node.answering(path, response.clone())));
    }

    nodes.into_iter().map(|node| node.start().unwrap()).collect()
}

/// Returns scripts for servers that send malformed HTTP. Two include a secret where a parse error might quote it.
fn broken_scripts() -> Vec<Vec<Step>> {
    let quotable = ["HTTP/1.1 200 canary\r\ncanary user: a\r\n\r\n", "HTTP/canary 200 OK\r\n\r\n"].map(hostile::answer);
    hostile::broken().into_iter().map(|peer| peer.steps).chain(quotable).collect()
}

fn listeners(scripts: Vec<Vec<Step>>) -> Vec<Listener> {
    scripts.into_iter().map(|steps| Listener::scripted(steps).unwrap()).collect()
}

/// Asserts that neither the log, up to `end`, nor a preview contains a secret or a panic.
fn check(agent: &Agent, end: &str) {
    let running = agent.clone().option("--first-report", "0s").option("--log-level", "debug").start().unwrap();
    let preview = agent.to_its_end(&["preview"]).unwrap();
    let log = running.wait_for(end).unwrap();

    for output in [log, String::from_utf8([preview.stdout, preview.stderr].concat()).unwrap()] {
        assert_no_secrets(&output);
        assert!(!output.contains("panicked"), "{output}");
    }
}
