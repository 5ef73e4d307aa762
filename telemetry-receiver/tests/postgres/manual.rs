//! Runs the manual's commands verbatim, and checks their output against the manual.
//!
//! They run in a separate network namespace, where all ports are free and the manual's host names resolve to loopback.
//! Commands that build or install packages are covered by `cargo xtask ci --packages`.

use std::fs;
use std::path::Path;
use std::process::Command;

use telemetry_testkit::{
    Authority, CodeBlock, Flaw, Node, Page, Place, Postgres, Rerun, hiding_wrapper, skip, skip_unless,
};

use crate::support::PROGRAM;

/// The environment variable with the path of the replacement `/etc/hosts`.
const HOSTS: &str = "TELEMETRY_TEST_HOSTS";

/// A script that sets up the namespace, with an empty `/var/lib`, and re-executes the test inside it. The manual relies on
/// the default database, which is safe to use there.
const ENTER: &str = r#"ip link set lo up
mount --bind "$TELEMETRY_TEST_HOSTS" /etc/hosts
mount --types tmpfs none /var/lib
unset TELEMETRY_RECEIVER_DATABASE
exec "$0" "$@""#;

/// The script that runs one code block.
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/postgres/manual.sh");

/// The packaged receiver's data directory.
const DIRECTORY: &str = "/var/lib/telemetry-receiver";

/// A report from a product other than KurrentDB.
const REPORT: &str = r#"{"version":"3.2.1","backup":{"target":"s3","made":4}}"#;

/// A recorded node log that contains the node's built-in telemetry report.
const NODE_LOG: &str = include_str!("../../../telemetry-testkit/recorded/23.10/single-loaded/own-telemetry.log.jsonl");

/// Code block languages to skip. The `usage-telemetry` tests check Rust and its output against compiled examples.
const SKIPPED_LANGUAGES: [&str; 8] = ["nginx", "output", "powershell", "rust", "sql", "text", "toml", "yaml"];

#[test]
fn documented_commands_succeed() {
    if Rerun::is_child() {
        return run_all();
    }
    if !Path::new(PROGRAM).with_file_name("telemetry-agent").exists() {
        return skip("build `telemetry-agent`");
    }
    rerun_in_namespace();
}

#[test]
fn custom_field_survives_the_documented_move_to_postgresql() {
    if !Rerun::is_child() {
        return rerun_in_namespace();
    }
    let ca = Authority::new().unwrap();
    let server = Postgres::encrypted("5432", &ca.certificate(Flaw::None).unwrap());
    let page = Page::read("docs/receiver/postgresql.md").unwrap();
    let block = |command| page.code_blocks().into_iter().find(|block| block.text.contains(command)).unwrap();
    let post = |orders| format!(r#"curl --json '{{"version":"1.0.0","shop":{{"orders":{orders}}}}}' 127.0.0.1:8480"#);

    // The old receiver finds its catalogue without an option.
    fs::create_dir(DIRECTORY).unwrap();
    let catalogue = r#"[{ "path": "shop.orders", "type": "count" }]"#;
    fs::write(Path::new(DIRECTORY).join("telemetry.catalogue.json"), catalogue).unwrap();
    let mut old_receiver = block("telemetry-receiver serve");
    old_receiver.text = format!("telemetry-receiver serve; {}", post(1));
    run(&old_receiver, &server, &ca).unwrap();

    // The guide says to reuse the key.
    let mut new_receiver = block("telemetry-receiver serve");
    new_receiver.text = new_receiver.text.replace("telemetry-receiver key telemetry.key", "") + &post(2);
    run(&new_receiver, &server, &ca).unwrap();
    run(&block("telemetry-receiver copy"), &server, &ca).unwrap();

    let orders = server.sql("telemetry", "SELECT fields ->> 'shop.orders' FROM usage ORDER BY 1");
    assert_eq!(orders.lines().collect::<Vec<_>>(), ["1", "2"]);
}

#[test]
fn custom_field_survives_the_documented_switch_from_another_collector() {
    if !Rerun::is_child() {
        return rerun_in_namespace();
    }
    let ca = Authority::new().unwrap();
    let server = Postgres::encrypted("5432", &ca.certificate(Flaw::None).unwrap());
    let mut blocks = Page::read("docs/receiver/importing.md").unwrap().code_blocks();
    let switch = blocks.iter_mut().find(|block| block.text.contains("--answer")).unwrap();
    switch.text += r#"curl --json '{"version":"11.4.1","workers":77}' 127.0.0.1:8480"#;

    fs::create_dir(DIRECTORY).unwrap();
    for block in blocks.iter().filter(|block| runs_here(block)) {
        run(block, &server, &ca).unwrap();
    }

    let export = Command::new(PROGRAM).arg("export").output().unwrap();
    let stored = String::from_utf8_lossy(&export.stdout);
    assert!(stored.contains(r#""workers":77"#), "{stored}");
}

fn rerun_in_namespace() {
    skip_unless!(Postgres, Namespaces);
    let hosts = tempfile::NamedTempFile::new().unwrap();
    fs::write(&hosts, "127.0.0.1 localhost db.example.com\n").unwrap();
    // `setsid` detaches the terminal, so that programs read passwords from stdin.
    let enter = ["setsid", "--wait", "unshare", "--net", "--mount", "sh", "-euc", ENTER];
    let hide = hiding_wrapper();
    let wrapper: Vec<_> = hide.iter().map(String::as_str).chain(enter).collect();
    Rerun::wrapped(&wrapper).variable(HOSTS, hosts.path()).run();
}

fn run_all() {
    let ca = Authority::new().unwrap();
    let certificate = ca.certificate(Flaw::None).unwrap();
    let server = Postgres::encrypted("5432", &certificate);
    let node = Node::recorded("23.10/single-loaded").option("TelemetryOptout", "False");
    let _node = node.at_usual_port().start().unwrap();
    let files = [
        ("cert.pem", certificate.pem()),
        ("key.pem", certificate.pem()),
        ("tokens.txt", "t0ken\n"),
        ("report.json", REPORT),
        ("reports.jsonl", REPORT),
        ("new-reports.jsonl", REPORT),
        ("node.log", NODE_LOG),
    ];

    let mut failures = Vec::new();
    // `receiver/resilience/recovery.rs` runs that page, whose procedures need a damaged database.
    for page in Page::manual().unwrap().into_iter().filter(|page| page.path != "docs/receiver/recovery.md") {
        // Each page begins in a new directory, and its blocks build on each other.
        let _ = fs::remove_dir_all(DIRECTORY);
        fs::create_dir(DIRECTORY).unwrap();
        for (name, text) in files {
            fs::write(Path::new(DIRECTORY).join(name), text).unwrap();
        }

        for block in page.code_blocks().iter().filter(|block| runs_here(block)) {
            if let Err(error) = run(block, &server, &ca) {
                failures.push(format!("{}:\n{}\n{error}", page.path, block.text));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

fn runs_here(block: &CodeBlock) -> bool {
    let is_other_language = SKIPPED_LANGUAGES.iter().any(|language| block.language.starts_with(language));
    // `receiver/import/node_logs.rs` runs this block, with a log in place of the node's.
    let needs_node_logs = block.text.contains("--node-log /var/log/kurrentdb");
    block.place() == Place::Anywhere && !is_other_language && !needs_node_logs
}

fn run(block: &CodeBlock, server: &Postgres, ca: &Authority) -> Result<(), String> {
    let mut script = Command::new("timeout");
    script.args(["60", "bash", SCRIPT, &block.language, &block.text]).current_dir(DIRECTORY);
    script.env("PROGRAMS", Path::new(PROGRAM).parent().unwrap());
    script.env("PGHOST", &server.directory).env("PGUSER", "test").env("SSL_CERT_FILE", ca.file());
    let output = script.output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);

    // `curl` succeeds even if the report is rejected. Allow a rejection only where the manual shows the response.
    let is_rejected = [r#""error":"#, r#""dropped":[{"#].iter().any(|response| printed.contains(response));
    if !output.status.success() || (is_rejected && !block.shows_output()) {
        return Err(format!("{printed}{}", String::from_utf8_lossy(&output.stderr)));
    }
    block.check_output(&printed).map_err(|error| error.to_string())
}
