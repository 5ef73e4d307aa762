//! Importing the reports in a KurrentDB node's log files.

use std::fs::Permissions;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;
use std::{env, fs};

use serde_json::{Value, json};
use telemetry_testkit::{Page, Recording, skip_unless, stopped_clock, succeed};

use crate::support::{PROGRAM, TestReceiver, fail, time};

const LOG: &str = "log20261221.json";

const OPTED_OUT: &str = "Telemetry not sent; opted out: \n";

/// The start of a file that is compressed with xz.
const XZ: &[u8] = b"\xfd7zXZ\0\0\x04";

/// The commands that the manual recommended before `--node-log` existed. Users' scripts still run them.
const JQ_RECIPE: &str = r#"awk 1 log2*.json |
  jq -cR 'fromjson? | select(."@mt" | test("^(Telemetry not sent|Sending telemetry data)"))
    | {time: ."@t", report: (."@mt" | sub("^[^\n]*\n"; ""))}' |
  telemetry-receiver import --time time --report report -"#;

/// Returns the log event with a recorded node's report, dated yesterday, and with `heading` above the report.
fn report_event(recording: &str, heading: &str) -> Value {
    let log = Recording::open(recording).unwrap().text("own-telemetry.log.jsonl").unwrap();
    let mut event: Value = serde_json::from_str(&log).unwrap();

    let (_, report) = event["@mt"].as_str().unwrap().split_once('\n').unwrap();
    event["@mt"] = format!("{heading}{report}").into();
    event["@t"] = time(1).into();
    event
}

/// Starts a receiver whose directory has a log with two reports, another event and a truncated line.
fn receiver_with_log() -> TestReceiver {
    let lines = [
        json!({ "@t": time(1), "@mt": "Loaded a plugin of version {version}", "version": "1.0.0.0" }).to_string(),
        report_event("23.10/single-loaded", OPTED_OUT).to_string(),
        r#"{"@t":"2026-"#.to_owned(),
        report_event("25.0/defaults", "Sending telemetry data to {url}: \r\n").to_string(),
    ];

    let receiver = TestReceiver::start();
    fs::write(receiver.path(LOG), lines.join("\n")).unwrap();
    receiver
}

/// Writes a log with a recorded node's report, and creates its directory.
fn write_log(receiver: &TestReceiver, name: &str, recording: &str) {
    let path = receiver.path(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, report_event(recording, OPTED_OUT).to_string()).unwrap();
}

/// Encodes text as Windows PowerShell does when it redirects output.
fn utf_16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// Runs shell commands in the receiver's directory, and returns their output.
fn run_script(receiver: &TestReceiver, script: &str) -> String {
    let path = format!("{}:{}", Path::new(PROGRAM).parent().unwrap().display(), env::var_os("PATH").unwrap().display());
    succeed(receiver.wrapped_command(&["/bin/sh", "-c", script], &[]).env("PATH", &path))
}

/// Runs the manual's cron job on the receiver's directory, and returns what cron would mail.
fn cron_mail(receiver: &TestReceiver) -> String {
    let blocks = Page::read("docs/receiver/node-logs.md").unwrap().code_blocks();
    let (_schedule, job) = blocks.iter().find_map(|block| block.text.split_once(" root ")).unwrap();

    let mail = run_script(receiver, &format!("exec 2>&1; {}", job.replace("/var/log/kurrentdb", ".")));

    // On a busy machine, the job may have to wait for the test's own receiver.
    mail.split_inclusive('\n').filter(|line| !line.contains("Waiting for another")).collect()
}

#[test]
fn documented_command_imports_only_the_reports_in_a_node_log() {
    let blocks = Page::read("docs/receiver/node-logs.md").unwrap().code_blocks();
    let block = blocks.iter().find(|block| block.text.contains("--node-log")).unwrap();
    let command = block.text.replace("/var/log/kurrentdb", ".");
    let receiver = receiver_with_log();

    let output = run_script(&receiver, &command);

    assert!(output.starts_with("Imported 2 reports\n"), "{output}");
    assert!(!output.contains("unreadable"), "{output}");
    assert_eq!(receiver.query("SELECT version FROM usage ORDER BY version"), ["23.10.0.0", "25.0.0"]);
}

#[test]
fn documented_cron_job_is_silent_on_healthy_nights() {
    let receiver = receiver_with_log();

    assert_eq!(cron_mail(&receiver), "");
    assert_eq!(cron_mail(&receiver), "", "the second night finds stored reports");
    assert_eq!(receiver.export(&[]).len(), 2);
}

#[test]
fn documented_cron_job_mails_about_lost_reports() {
    let truncated = &report_event("25.0/defaults", OPTED_OUT).to_string()[..200];
    let mut misdated = report_event("25.0/defaults", OPTED_OUT);
    misdated["@t"] = "1970-01-01T01:00:00Z".into();

    for (name, contents, expected) in [
        ("log20261220.json", truncated.as_bytes(), "Skipped 1 unreadable line:"),
        ("log20261220.json.xz", XZ, "Skipped the archive ./log20261220.json.xz"),
        ("log.json", misdated.to_string().as_bytes(), "Skipped days with an implausible date:\n  1970-01-01"),
        (LOG, b"", "No reports found"),
    ] {
        let receiver = receiver_with_log();
        fs::write(receiver.path(name), contents).unwrap();

        let mail = cron_mail(&receiver);

        assert!(mail.starts_with(expected), "{name}: {mail}");
    }
}

#[test]
fn node_log_option_stores_the_same_reports_as_the_jq_recipe() {
    skip_unless!(Jq);
    let receiver = receiver_with_log();
    let other_database = ["--database", "other.sqlite", "--key-file", "telemetry.key"];

    let from_recipe = run_script(&receiver, JQ_RECIPE);
    let from_option = receiver.succeed(&[&["import", "--node-log", LOG][..], &other_database].concat());
    let after_recipe = receiver.succeed(&["import", "--node-log", LOG]);

    assert!(from_recipe.starts_with("Imported 2 reports\n"), "{from_recipe}");
    assert_eq!(from_option, from_recipe);
    assert!(after_recipe.starts_with("Imported 0 reports; skipped 2 already stored\n"), "{after_recipe}");
    assert_eq!(receiver.export(&other_database), receiver.export(&[]));
}

#[test]
fn unreadable_telemetry_events_are_listed_and_the_rest_is_imported() {
    let receiver = receiver_with_log();
    let mut event = report_event("23.10/defaults", OPTED_OUT);
    event["@t"] = "yesterday".into();
    fs::write(receiver.path("damaged"), format!("{event}\n{}", &event.to_string()[..200])).unwrap();

    let output = receiver.succeed(&["import", "--node-log", "damaged", LOG]);

    let expected = "Imported 2 reports\nSkipped 2 unreadable lines:\n  \
        line 1 of damaged: expected a timestamp such as 2026-11-28T08:00:00Z in @t, found \"yesterday\"\n  \
        line 2 of damaged: the telemetry event is truncated or damaged\n";
    assert!(output.starts_with(expected), "{output}");
}

#[test]
fn logs_without_reports_explain_when_a_node_logs_its_first() {
    let receiver = TestReceiver::start();
    fs::write(receiver.path(LOG), json!({ "@t": time(1), "@mt": "Started" }).to_string()).unwrap();
    fs::write(receiver.path("empty"), "").unwrap();

    let output = receiver.succeed(&["import", "--node-log", LOG, "empty"]);

    assert!(output.starts_with("Imported 0 reports\nNo reports found in the log files"), "{output}");
    assert!(output.contains("an hour after it starts"), "{output}");
}

#[test]
fn console_output_points_to_the_json_files() {
    let receiver = TestReceiver::start();
    let event = report_event("25.0/defaults", OPTED_OUT);
    let message = event["@mt"].as_str().unwrap();
    let plain = format!("[12192,31,15:18:36.289,INF] {message}\n");
    let coloured = format!("[12192,31,15:18:36.289,\x1b[38;5;0015mINF\x1b[0m] {message}\r\n");
    let from_docker: String = coloured.lines().map(|line| format!("{}\n", json!({ "log": line }))).collect();

    for console in [coloured.into_bytes(), from_docker.into_bytes(), utf_16(&plain), plain.into_bytes()] {
        fs::write(receiver.path("console"), console).unwrap();

        let message = receiver.fail(&["import", "--node-log", "console"]);

        assert!(message.contains("console output, which has no dates. Fix: import its JSON log files"), "{message}");
        assert!(message.contains("docker cp NAME:/var/log/kurrentdb"), "{message}");
        assert!(message.contains("/var/log/eventstore up to version 24.10"), "{message}");
    }
}

#[test]
fn event_split_by_a_container_runtime_names_the_commands_that_join_it() {
    let receiver = TestReceiver::start();
    let event = report_event("25.0/defaults", OPTED_OUT).to_string();
    let (start, rest) = event.split_at(256);
    fs::write(receiver.path("0.log"), format!("{0} stdout P {start}\n{0} stdout F {rest}\n", time(1))).unwrap();

    let message = receiver.fail(&["import", "--node-log", "0.log"]);

    assert!(message.contains("Fix: import the output of `kubectl logs` or `podman logs`"), "{message}");
}

#[test]
fn prefixed_wrappers_are_told_that_each_line_must_be_one_object() {
    let receiver = TestReceiver::start();
    let wrapped = json!({ "message": report_event("25.0/defaults", OPTED_OUT).to_string() });
    fs::write(receiver.path("fluentd"), format!("{}\tkurrentdb\t{wrapped}\n", time(1))).unwrap();

    let output = receiver.succeed(&["import", "--node-log", "fluentd"]);

    assert!(output.contains("each line must be one JSON object"), "{output}");
}

#[test]
fn log_files_can_outnumber_the_soft_limit_on_open_files() {
    let receiver = receiver_with_log();
    for number in 0..100 {
        fs::write(receiver.path(&format!("log2025{number:04}.json")), "").unwrap();
    }

    let output = run_script(&receiver, "ulimit -S -n 64; telemetry-receiver import --node-log log2*.json");

    assert!(output.starts_with("Imported 2 reports\n"), "{output}");
}

#[test]
fn importing_a_node_log_without_the_option_names_it() {
    let receiver = TestReceiver::start();
    let event = report_event("25.0/defaults", OPTED_OUT);

    for log in [event.to_string(), format!("the end of a line\n{event}")] {
        fs::write(receiver.path(LOG), log).unwrap();

        let message = receiver.fail(&["import", LOG]);

        assert!(message.contains("pass --node-log"), "{message}");
        assert!(!message.contains("--time"), "{message}");
    }
}

#[test]
fn node_log_option_conflicts_with_time_and_report() {
    let receiver = receiver_with_log();

    for option in ["--time", "--report"] {
        let message = receiver.fail(&["import", "--node-log", option, "field", LOG]);
        assert!(message.contains("cannot be used with"), "{message}");
    }
}

#[test]
fn directory_yields_the_main_logs_below_it() {
    let receiver = TestReceiver::start();
    write_log(&receiver, "logs/one/0.0.0.0-2113-cluster-node/log20261221.json", "25.0/cluster-leader");
    write_log(&receiver, "mounted/log20261221_001.json", "25.0/cluster-follower");
    for other in ["log-err20261221.json", "log-stats20261221.json", "logconfig.json", "lost+found/log.json"] {
        write_log(&receiver, &format!("logs/{other}"), "23.10/defaults");
    }
    for (link, target) in [("logs/two", "../mounted"), ("logs/one/up", ".."), ("logs/log.json", "deleted")] {
        symlink(target, receiver.path(link)).unwrap();
    }

    let output = receiver.succeed(&["import", "--node-log", "logs"]);

    assert!(output.starts_with("Imported 2 reports\n"), "{output}");
    assert_eq!(receiver.query("SELECT version FROM usage"), ["25.0.0", "25.0.0"]);
}

#[test]
fn archives_in_a_directory_are_named_and_skipped() {
    let receiver = TestReceiver::start();
    write_log(&receiver, "logs/one/log20261221.json", "25.0/cluster-leader");
    let archives = ["logs/one/log20261220.json.xz", "logs/one/log20261219.json.tar.gz", "logs/two/log.json.ZIP.1"];
    fs::create_dir(receiver.path("logs/two")).unwrap();
    for archive in archives {
        fs::write(receiver.path(archive), XZ).unwrap();
    }

    let output = receiver.succeed(&["import", "--node-log", "logs/one", "logs/two"]);

    assert!(output.starts_with("Imported 1 report\n"), "{output}");
    for archive in archives {
        assert!(output.contains(&format!("Skipped the archive {archive}. Fix: replace it")), "{output}");
    }
}

#[test]
fn import_of_nothing_but_an_archive_fails() {
    let receiver = TestReceiver::start();
    fs::create_dir(receiver.path("logs")).unwrap();
    fs::write(receiver.path("logs/log20261220.json.xz"), XZ).unwrap();

    for (path, fix) in [("logs", "Fix: replace it"), ("logs/log20261220.json.xz", "Fix: decompress it with unxz")] {
        let message = receiver.fail(&["import", "--node-log", path]);
        assert!(message.contains("logs/log20261220.json.xz") && message.contains(fix), "{message}");
    }
}

#[test]
fn directory_without_logs_and_unexpanded_pattern_name_the_usual_directory() {
    let receiver = TestReceiver::start();
    write_log(&receiver, "logs/log-err20261221.json", "25.0/defaults");

    for path in ["logs", "logs/*/log2*.json"] {
        let message = receiver.fail(&["import", "--node-log", path]);
        assert!(message.contains("Fix: pass the node's log directory, such as /var/log/kurrentdb"), "{message}");
    }
}

#[test]
fn missing_permission_for_the_logs_or_the_database_suggests_sudo() {
    let receiver = TestReceiver::start();
    write_log(&receiver, "logs/one/log.json", "25.0/cluster-leader");
    write_log(&receiver, "mounted/two/log.json", "25.0/cluster-follower");
    symlink("../mounted/two", receiver.path("logs/two")).unwrap();
    fs::create_dir(receiver.path("service")).unwrap();

    // Permissions apply to root only once it has lost its capabilities.
    let is_root = rustix::process::getuid().is_root();
    let wrapper: &[&str] = if is_root { &["setpriv", "--bounding-set=-all", "--inh-caps=-all"] } else { &[] };
    let script = "exec ./telemetry-receiver import --node-log logs --database service/telemetry.sqlite";
    let mut import = receiver.wrapped_command(&[wrapper, &["/bin/sh", "-c", script]].concat(), &[]);

    // Root can then no longer enter another user's home directory, which may contain the target directory.
    succeed(Command::new("cp").arg(PROGRAM).arg(receiver.directory.path()));
    import.envs(stopped_clock(receiver.directory.path()).unwrap());

    for closed in ["service", "logs", "logs/one", "logs/one/log.json", "mounted"] {
        fs::set_permissions(receiver.path(closed), Permissions::from_mode(0o000)).unwrap();
        let message = fail(&mut import);
        fs::set_permissions(receiver.path(closed), Permissions::from_mode(0o700)).unwrap();

        assert!(message.contains("sudo"), "{closed}: {message}");
    }
}

#[test]
fn wrapped_event_is_the_same_report_as_the_plain_one() {
    let receiver = receiver_with_log();
    receiver.succeed(&["import", "--node-log", LOG]);
    let event = report_event("23.10/single-loaded", OPTED_OUT);
    let line = event.to_string();

    for (program, wrapped) in [
        ("Docker", json!({ "log": format!("{line}\n"), "stream": "stdout" }).to_string().into_bytes()),
        ("journald", json!({ "MESSAGE": line, "_PID": "1" }).to_string().into_bytes()),
        ("Vector", json!({ "host": "node1", "message": line }).to_string().into_bytes()),
        ("Elasticsearch", json!({ "_index": "logs", "_source": event }).to_string().into_bytes()),
        ("Filebeat", line.replacen('{', r#"{"host":{"name":"node1"},"#, 1).into_bytes()),
        ("PowerShell", utf_16(&format!("node1-1  | {line}\r\n"))),
    ] {
        fs::write(receiver.path("wrapped"), wrapped).unwrap();

        let output = receiver.succeed(&["import", "--node-log", "wrapped"]);

        assert_eq!(output, "Imported 0 reports; skipped 1 already stored\n", "{program}");
    }
}

#[test]
fn healthy_nodes_cause_no_warning_in_the_summary_or_the_footer() {
    let receiver = TestReceiver::start();
    for node in ["23.10/cluster-leader", "23.10/cluster-follower", "25.0/cluster-leader", "25.0/cluster-follower"] {
        write_log(&receiver, &format!("logs/{node}/{LOG}"), node);
    }

    let output = receiver.succeed(&["import", "--node-log", "logs"]);

    assert_eq!(output, "Imported 4 reports\n");
    let overview = receiver.page("/").text();
    assert!(!overview.contains("catalogue"), "{overview}");
}

#[test]
fn plugin_fields_cause_no_warning_and_are_stored_with_their_catalogue() {
    let receiver = receiver_with_log();
    let plugins = concat!(env!("CARGO_MANIFEST_DIR"), "/catalogues/kurrentdb-plugins.json");

    let without = receiver.succeed(&["import", "--node-log", LOG]);
    let with = receiver.succeed(&["import", "--node-log", LOG, "--catalogue", plugins]);

    assert_eq!(without, "Imported 2 reports\n");
    assert_eq!(with, "Imported 0 reports; updated 1 to match the catalogue; skipped 1 already stored\n");
}
