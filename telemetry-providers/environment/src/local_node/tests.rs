//! Tests a local node's values against a fake Ubuntu host with 64 cores.

use std::assert_matches;
use std::fs;
use std::time::Duration;

use telemetry_core::Telemetry;
use telemetry_core::testing::{PRODUCT, collect_in};
use tempfile::TempDir;

use super::*;
use crate::file::fixture::tree;
use crate::process::linux::boot_time;
use crate::{EnvironmentProvider, OperatingSystem, Variables};

const HOST_ROOT: &str = "28 1 254:0 / / rw - ext4 /dev/vda rw\n";
const IMAGE_ROOT: &str = "99 98 0:52 / / rw - overlay overlay rw\n";

/// Linux's PIDs are all lower, so this is never that of the test itself.
const HOST_PID: u32 = 5_000_000;

#[derive(Clone, Copy)]
struct FakeProcess {
    name: &'static str,
    host_pid: u32,
    own_pid: u32,
    seconds_after_boot: f64,
    mounts: &'static str,
    slice: &'static str,
    cores: u32,
}

const BARE: FakeProcess = FakeProcess {
    name: "kurrentd",
    host_pid: HOST_PID,
    own_pid: HOST_PID,
    seconds_after_boot: 1000.0,
    mounts: HOST_ROOT,
    slice: "system.slice",
    cores: 4,
};
const IN_DOCKER: FakeProcess = FakeProcess { name: "KurrentDB", own_pid: 1, mounts: IMAGE_ROOT, ..BARE };
const NEIGHBOUR: FakeProcess = FakeProcess { host_pid: HOST_PID + 1, cores: 2, ..IN_DOCKER };

impl FakeProcess {
    fn started_later(self, seconds: f64) -> Self {
        Self { seconds_after_boot: self.seconds_after_boot + seconds, ..self }
    }

    fn files(&self) -> [(String, String); 5] {
        let Self { name, host_pid, own_pid, mounts, slice, cores, .. } = self;
        let pids = if own_pid == host_pid { host_pid.to_string() } else { format!("{host_pid}\t{own_pid}") };
        let ticks = self.seconds_after_boot * 100.0;

        [
            (format!("proc/{host_pid}/stat"), format!("{host_pid} ({name}) S{} {ticks:.0} 0\n", " 0".repeat(18))),
            (format!("proc/{host_pid}/status"), format!("Name:\t{name}\nNSpid:\t{pids}\nCpus_allowed_list:\t0-63\n")),
            (format!("proc/{host_pid}/mountinfo"), (*mounts).to_owned()),
            (format!("proc/{host_pid}/cgroup"), format!("0::/{slice}/{host_pid}\n")),
            (format!("sys/fs/cgroup/{slice}/{host_pid}/cpu.max"), format!("{} 100000\n", cores * 100_000)),
        ]
    }
}

/// Creates the root directory of a host on which these processes are visible.
fn host(processes: &[FakeProcess]) -> TempDir {
    let process_files: Vec<_> = processes.iter().flat_map(FakeProcess::files).collect();

    let mut files = vec![
        ("etc/os-release", "ID=ubuntu\nVERSION_ID=24.04\n"),
        ("sys/devices/system/cpu/online", "0-63\n"),
        ("proc/self/cgroup", "0::/system.slice/telemetry-agent.service\n"),
        ("proc/self/mountinfo", HOST_ROOT),
    ];
    files.extend(process_files.iter().map(|(path, text)| (path.as_str(), text.as_str())));
    tree(&files)
}

/// Reads the environment of a node that reports the PID and the start time of `node`.
fn environment_of(node: FakeProcess, host: &TempDir) -> Environment {
    let machine = Machine::new(host.path(), Variables::default());
    let started = boot_time().unwrap() + Duration::from_secs_f64(node.seconds_after_boot);
    let reported = Process { id: node.own_pid, started };

    let supplier = async move |cx: &Context| Ok(read(cx, &machine, Ok(Some(reported))).await);
    collect_in(Telemetry::builder(PRODUCT).supply(supplier), &EnvironmentProvider).unwrap()
}

/// Asserts that a value is omitted for a reason that causes no warning.
#[track_caller]
fn assert_omitted<T: std::fmt::Debug>(reading: &Reading<T>) {
    assert_matches!(reading, Reading::Absent(CollectError::NotThere(_)));
}

#[test]
fn bare_node_has_the_hosts_os_and_its_own_cores() {
    let environment = environment_of(BARE, &host(&[BARE, NEIGHBOUR]));

    assert_eq!(environment.is_container, false.into());
    assert_eq!(environment.os, OperatingSystem::Ubuntu.into());
    assert_eq!(environment.core_count, 4.into());
}

#[test]
fn invisible_bare_node_has_the_hosts_cores() {
    let environment = environment_of(BARE, &host(&[NEIGHBOUR]));

    assert_eq!(environment.is_container, false.into());
    assert_eq!(environment.core_count, 64.into());
}

#[test]
fn containerized_node_has_its_containers_cores_and_no_os() {
    // With `docker run --init`, the node's PID isn't 1.
    for (name, own_pid) in [("KurrentDB", 1), ("EventStore.Clus", 1), ("kurrentd", 7), ("eventstored", 7)] {
        let node = FakeProcess { name, own_pid, ..IN_DOCKER };
        let environment = environment_of(node, &host(&[node]));

        assert_eq!(environment.is_container, true.into(), "{name}");
        assert_eq!(environment.is_kubernetes, false.into(), "{name}");
        assert_eq!(environment.core_count, 4.into(), "{name}");
        assert_omitted(&environment.os);
        assert_omitted(&environment.os_version);
    }
}

#[test]
fn pod_is_detected_from_its_host() {
    let pod = FakeProcess { slice: "kubepods.slice", ..IN_DOCKER };

    assert_eq!(environment_of(pod, &host(&[pod])).is_kubernetes, true.into());
}

#[test]
fn invisible_node_with_pid_1_is_containerized_and_keeps_its_architecture() {
    let environment = environment_of(IN_DOCKER, &host(&[]));

    assert_eq!(environment.is_container, true.into());
    assert!(environment.processor_architecture.value().is_some());
    assert_omitted(&environment.core_count);
    assert_omitted(&environment.is_kubernetes);
    assert_omitted(&environment.os);
}

#[test]
fn containers_that_start_together_have_cores_only_if_their_limits_agree() {
    let cores_beside = |neighbour| environment_of(IN_DOCKER, &host(&[IN_DOCKER, neighbour])).core_count;

    assert_eq!(cores_beside(FakeProcess { cores: 4, ..NEIGHBOUR }), 4.into());
    assert_omitted(&cores_beside(NEIGHBOUR.started_later(50.0)));
}

#[test]
fn unrelated_containers_are_ignored() {
    let cores_beside = |neighbour| environment_of(IN_DOCKER, &host(&[IN_DOCKER, neighbour])).core_count;

    assert_eq!(cores_beside(NEIGHBOUR.started_later(70.0)), 4.into());
    assert_eq!(cores_beside(FakeProcess { own_pid: 7, ..NEIGHBOUR }), 4.into());
    assert_eq!(cores_beside(FakeProcess { name: "eventstore_expo", ..NEIGHBOUR }), 4.into());
}

#[test]
fn cores_survive_a_clock_step() {
    for (node, step) in [(BARE, 0.2), (BARE, -0.2), (BARE, 3600.0), (IN_DOCKER, 0.2), (IN_DOCKER, -50.0)] {
        let environment = environment_of(node, &host(&[node.started_later(step)]));

        assert_eq!(environment.core_count, 4.into(), "{} after {step} s", node.name);
    }
}

#[test]
fn service_with_private_pids_is_not_containerized() {
    let node = FakeProcess { own_pid: 1, ..BARE };
    let environment = environment_of(node, &host(&[node]));

    assert_eq!(environment.is_container, false.into());
    assert_eq!(environment.os, OperatingSystem::Ubuntu.into());
    assert_eq!(environment.core_count, 4.into());
}

#[test]
fn sidecar_keeps_its_own_container_flags() {
    let sidecar = host(&[]);
    fs::create_dir_all(sidecar.path().join("var/run/secrets/kubernetes.io/serviceaccount")).unwrap();
    let environment = environment_of(IN_DOCKER, &sidecar);

    assert_eq!(environment.is_container, true.into());
    assert_eq!(environment.is_kubernetes, true.into());
    assert_omitted(&environment.core_count);
    assert_omitted(&environment.os);
}

#[test]
fn agent_in_another_nodes_container_does_not_report_that_nodes_cores() {
    let container = host(&[FakeProcess { host_pid: 1, ..NEIGHBOUR }.started_later(70.0)]);
    fs::write(container.path().join(".dockerenv"), "").unwrap();

    assert_omitted(&environment_of(IN_DOCKER, &container).core_count);
}
