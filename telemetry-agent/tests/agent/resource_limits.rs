//! Tests the agent under real kernel resource limits: cgroups and ulimits.

use std::fs;
use std::path::Path;
use std::process::Command;

use telemetry_testkit::{Collector, Node, required_variables, skip};

/// A script that runs `preview` in a child of the cgroup `$0`.
const PREVIEW: &str = r#"echo $$ > "$0/inner/cgroup.procs" && exec "$1" preview --no-node"#;

#[test]
fn parent_cgroup_limits_cap_reported_memory_and_cores() {
    let mut checked = 0;
    for (tree, file, limit, expected) in [
        // cgroup v1 has a separate hierarchy for each controller.
        ("/sys/fs/cgroup/memory", "memory.limit_in_bytes", "134217728", "\"totalMemory\": 134217728"),
        ("/sys/fs/cgroup/cpu", "cpu.cfs_quota_us", "50000", "\"coreCount\": 1"),
        ("/sys/fs/cgroup", "memory.max", "134217728", "\"totalMemory\": 134217728"),
        ("/sys/fs/cgroup", "cpu.max", "50000 100000", "\"coreCount\": 1"),
    ] {
        // On cgroup v2, creating a v1 hierarchy's path would leave an empty group behind.
        if !Path::new(tree).join("cgroup.procs").exists() {
            continue;
        }

        let group = Path::new(tree).join(format!("telemetry-test-{}", std::process::id()));
        // Skip this case if creating cgroups isn't permitted or the controller is unavailable.
        if fs::create_dir_all(group.join("inner")).is_ok() && group.join(file).exists() {
            fs::write(group.join(file), limit).unwrap();
            let mut preview = Command::new("sh");
            preview.args(["-c", PREVIEW]).arg(&group).arg(env!("CARGO_BIN_EXE_telemetry-agent"));
            let report = String::from_utf8(preview.output().unwrap().stdout).unwrap();
            assert!(report.contains(expected), "{file}: {report}");
            checked += 1;
        }
        let _ = fs::remove_dir(group.join("inner")).and_then(|()| fs::remove_dir(group));
    }

    if checked < 2 {
        skip("run as root, with writable memory and CPU cgroups");
    }
}

/// The main thread's stack is 1 MiB on Windows, and macOS shells allow only 256 open files.
#[test]
fn runs_with_low_stack_and_open_file_limits() {
    let node = Node::recorded("25.0/defaults").option("TelemetryOptout", "false").start().unwrap();
    let collector = Collector::start().unwrap();

    for command in ["check", "send"] {
        let mut agent = Command::new("sh");
        agent.env_clear().envs(required_variables());
        agent.args([
            "-c",
            r#"ulimit -s 256 && ulimit -n 256 && exec "$0" "$@""#,
            env!("CARGO_BIN_EXE_telemetry-agent"),
        ]);

        let output = agent.args([command, "--node", &node.url(), "--endpoint", &collector.url()]).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
    assert_eq!(collector.received().last().unwrap().method, "POST");
}
