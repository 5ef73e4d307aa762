//! Snapshots of the report for each node version, cluster state and user. `UPDATE_EXPECT=1` updates them.

use std::collections::BTreeMap;
use std::process::Output;
use std::time::Duration;

use expect_test::expect_file;
use telemetry_testkit::{
    Answer, Authority, CANARIES, ClusterState, Flaw, Node, NodeBuilder, Release, Rights, User, without_added_fields,
};

use crate::{agent, report};

/// The access levels as (name, user, password), from most to least privileged.
pub(crate) const ACCESS: [(&str, &str, &str); 6] = [
    ("Admin", "canary-admin", PASSWORD),
    ("Socket", "", ""),
    ("Ops", "canary-ops", PASSWORD),
    ("Plain", "canary-plain", PASSWORD),
    ("Anonymous", "", ""),
    ("WrongPassword", "canary-admin", "canary-mistake"),
];

const PASSWORD: &str = "canary-password";

pub(crate) fn users() -> [User; 3] {
    let users = [("canary-admin", Rights::Admins), ("canary-ops", Rights::Ops), ("canary-plain", Rights::Plain)];
    users.map(|(name, rights)| User::new(name, PASSWORD, rights))
}

/// Panics if the text contains a canary string or a user's base64-encoded credentials.
#[track_caller]
pub(crate) fn assert_no_secrets(text: &str) {
    let sent = users().map(|user| user.authorization().replace("Basic ", ""));
    for word in CANARIES.into_iter().chain(["canary"]).chain(sent.each_ref().map(String::as_str)) {
        assert!(!text.contains(word), "{word} is shown: {text}");
    }
}

/// The cluster states in which the report depends on the user. `telemetry-kurrentdb` tests the others.
const STATES: [ClusterState; 5] = [
    ClusterState::Single,
    ClusterState::Leader,
    ClusterState::Follower,
    ClusterState::ReadOnlyReplica,
    ClusterState::NoQuorum,
];

/// Maps each field's path to `= value` or `absent: cause`.
type Findings = BTreeMap<String, String>;

#[test]
fn reports_match_snapshots_for_each_version_state_and_user() {
    let ca = Authority::new().unwrap();
    for release in [Release::V23_10, Release::V25_0, Release::V26_2] {
        // Run one agent at a time. Their request timeouts are real, and time spent waiting for a core counts too.
        let reports = STATES.map(|state| reports(release, state, &ca));
        let file = format!("{}/tests/golden/node/{}.txt", env!("CARGO_MANIFEST_DIR"), release.version());
        expect_file![file].assert_eq(&page(release, &reports));
    }
}

/// Previews a report at each access level. Only a leader has subscriptions; a follower forwards the request to it.
fn reports(release: Release, state: ClusterState, ca: &Authority) -> [Findings; 6] {
    use ClusterState::{Follower, Leader, ReadOnlyReplica};
    let node = || -> NodeBuilder {
        let node = Node::release(release, state).users(users()).started_ago(Duration::from_secs(71));
        match state {
            Leader | Follower | ReadOnlyReplica => node.answering("/subscriptions", Answer::json("[{}, {}]")),
            _ => node,
        }
    };

    let directory = tempfile::tempdir().unwrap();
    let socket = directory.path().join("kurrent.sock");
    let _at_socket = node().canaries().at_socket(&socket).start().unwrap();
    let encrypted = node().encrypted(ca.certificate(Flaw::None).unwrap()).start().unwrap();

    ACCESS.map(|(access, user, password)| {
        let url = if access == "Socket" { format!("unix:{}", socket.display()) } else { encrypted.url() };
        let agent = agent().option("--node", url).option("--ca-file", ca.file().display());
        let agent = agent.variable("TELEMETRY_AGENT_USER", user).variable("TELEMETRY_AGENT_PASSWORD", password);
        findings(&agent.to_its_end(&["preview"]).unwrap())
    })
}

/// The fields that are always read from the local machine rather than the node.
const LOCAL_FIELDS: [&str; 3] = ["isContainer", "isKubernetes", "processorArchitecture"];

/// The locally read fields that are omitted if the agent runs in a container.
const NOT_IN_CONTAINERS: [&str; 3] = ["coreCount", "os", "osVersion"];

fn findings(preview: &Output) -> Findings {
    let [report, messages] = [&preview.stdout, &preview.stderr].map(|text| str::from_utf8(text).unwrap());
    assert_no_secrets(report);
    assert_no_secrets(messages);
    report::assert_valid(report);

    let mut found = Findings::new();
    for (name, value) in report::read(&without_added_fields(report)).as_object().unwrap() {
        let Some(section) = value.as_object() else {
            found.insert(name.clone(), format!("= {value}"));
            continue;
        };

        for (field, value) in section {
            let is_local = name == "environment" && LOCAL_FIELDS.contains(&field.as_str());
            let value = if is_local { "<this machine>".to_owned() } else { value.to_string() };
            found.insert(format!("{name}.{field}"), format!("= {value}"));
        }
    }

    for line in messages.lines().filter_map(|line| line.strip_prefix("telemetry-agent: omitted: ")) {
        let (paths, cause) = line.strip_suffix(')').and_then(|line| line.split_once(" (")).unwrap();
        for path in paths.split(", ") {
            assert_eq!(found.insert(path.to_owned(), format!("absent: {cause}")), None, "{path}");
        }
    }

    for field in NOT_IN_CONTAINERS {
        found.entry(format!("environment.{field}")).and_modify(|found| "= <this machine>".clone_into(found));
    }
    found
}

/// Renders one report in full, and the others as diffs. States with identical diffs are grouped.
fn page(release: Release, reports: &[[Findings; 6]]) -> String {
    let mut page = format!("Reports on a node of release {}\n", release.version());

    for (access, (name, ..)) in ACCESS.iter().enumerate() {
        let mut parts: Vec<(String, Vec<String>)> = Vec::new();
        for (state, own) in STATES.iter().zip(reports) {
            // Access level 0 is the administrator, whose single-node report is the baseline shown in full.
            let (other, unlike) = match (access, state) {
                (0, ClusterState::Single) => (&Findings::new(), ""),
                (0, _) => (&reports[0][0], ", where unlike Single"),
                _ => (&own[0], ", where unlike Admin"),
            };
            let part = format!("{name}{unlike}:\n{}", differences(&own[access], other));
            match parts.iter_mut().find(|(known, _)| *known == part) {
                Some((_, states)) => states.push(format!("{state:?}")),
                None => parts.push((part, vec![format!("{state:?}")])),
            }
        }

        for (part, states) in parts {
            let is_all = states.len() == STATES.len();
            page += &format!("\n{} / {part}", if is_all { "every state".to_owned() } else { states.join(", ") });
        }
    }
    page
}

/// Lists the fields that were added, changed or removed in `own` compared with `other`.
fn differences(own: &Findings, other: &Findings) -> String {
    let changed = own.iter().filter(|(path, found)| other.get(*path) != Some(found));
    // Match by prefix, because an omitted section is listed once rather than per field.
    let overlaps =
        |path: &String| own.keys().any(|own| own.starts_with(path.as_str()) || path.starts_with(own.as_str()));
    let gone = other.keys().filter(|path| !overlaps(path)).map(|path| format!("  {path} is not there\n"));

    let lines: String = changed.map(|(path, found)| format!("  {path} {found}\n")).chain(gone).collect();
    if lines.is_empty() { "  (nowhere)\n".to_owned() } else { lines }
}
