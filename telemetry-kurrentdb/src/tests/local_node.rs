//! Tests for local nodes: Unix sockets, and which locally read values are reported for the node.

use std::fs;
use std::process::Command;
use std::time::{Duration, SystemTime};

use rustix::param::clock_ticks_per_second;
use rustix::process::Pid;
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
use rustix::time::{ClockId, clock_gettime};
use telemetry_testkit::{ClusterState, Release, Request, succeed};

use super::*;

#[test]
fn unix_socket_grants_full_access_without_credentials() {
    let directory = tempfile::tempdir().unwrap();
    let socket = directory.path().join("kurrent.sock");
    let node = SimulatedNode::release(Release::V25_1, ClusterState::Single).at_socket(&socket).start().unwrap();
    let address = format!("unix:{}", socket.display());

    let expected = [("configuration.clusterSize", "1"), ("projections.totalCount", "5")];
    check(&report(at(&address)), &expected);
    check(&report(at(&address).read_as(Credentials::new("admin", "wrong"))), &expected);
    assert!(!node.requests().iter().any(Request::has_credentials));

    drop(node);
    check(&report(at(&address)), &[("version", "absent: the connection to the node was refused")]);
}

/// Pins a process (or this thread, for `None`) to one core, and returns its previous core count.
fn limit_to_one_core(process: Option<Pid>) -> u32 {
    let all = sched_getaffinity(process).unwrap();
    let first = (0..CpuSet::MAX_CPU).find(|core| all.is_set(*core)).unwrap();

    let mut one = CpuSet::new();
    one.set(first);
    sched_setaffinity(process, &one).unwrap();

    all.count()
}

#[test]
fn core_count_ignores_the_cpu_affinity_of_the_reporting_process() {
    let node = SimulatedNode::release(Release::V25_0, ClusterState::Leader).start().unwrap();

    // The threads that collect the report inherit this thread's affinity.
    let all = limit_to_one_core(None);

    let cores = value(&report(at(&node.url())), "environment.coreCount");

    assert!(all == 1 || cores != "1", "{cores}");
}

#[test]
fn core_count_falls_back_to_the_machine_or_reports_the_stats_error() {
    let node = SimulatedNode::recorded("25.0/defaults").answering(STATS, Answer::status(403)).start().unwrap();

    let report = report(at(&node.url()));

    // In a container, the machine's core count may exceed the node's limit.
    let expected = if value(&report, "environment.isContainer") == "false" {
        succeed(Command::new("getconf").arg("_NPROCESSORS_ONLN")).trim_end().to_owned()
    } else {
        "absent: access denied to /stats?group=false, which requires an authenticated user".to_owned()
    };
    check(&report, &[("environment.coreCount", &expected)]);
}

/// Returns a process's start time according to the kernel.
fn start_time(process: u32) -> SystemTime {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap();
    // The start is field 22, in clock ticks since boot. The name in parentheses is field 2.
    let ticks: u64 = stat.rsplit(')').next().unwrap().split_whitespace().nth(19).unwrap().parse().unwrap();

    let estimate_boot = |_| {
        let since_boot = Duration::try_from(clock_gettime(ClockId::Boottime)).unwrap();
        SystemTime::now() - since_boot
    };
    // Being preempted between the two clock reads makes an estimate too late, so use the earliest of three.
    let boot = (0..3).map(estimate_boot).min().unwrap();
    boot + Duration::from_millis(ticks * 1000 / clock_ticks_per_second())
}

#[test]
fn core_count_respects_the_cpu_affinity_of_the_node() {
    let mut server = Command::new("sleep").arg("60").spawn().unwrap();
    limit_to_one_core(Some(Pid::from_child(&server)));
    let started = jiff::Timestamp::try_from(start_time(server.id())).unwrap();
    let stats = Answer::json(format!(r#"{{"proc-id": {}, "proc-startTime": "{started}"}}"#, server.id()));

    let report = report_of(SimulatedNode::recorded("25.0/defaults").answering(STATS, stats));
    server.kill().unwrap();
    server.wait().unwrap();

    check(&report, &[("environment.coreCount", "1")]);
}

#[test]
fn locality_is_inferred_from_the_address_unless_overridden() {
    let node = SimulatedNode::release(Release::V25_0, ClusterState::Leader).start().unwrap();
    // Like a container's host name, 0.0.0.0 reaches the node but isn't recognized as local.
    let elsewhere = || at(&node.url().replace("127.0.0.1", "0.0.0.0"));
    let processor = |node| value(&report(node), "environment.processorArchitecture");

    let not_here = "absent: the node's URL is not local, and the node is not configured as running on this machine";
    assert_eq!(processor(elsewhere()), not_here);
    assert!(!processor(elsewhere().on_this_machine()).starts_with("absent"));

    assert!(!processor(at(&node.url())).starts_with("absent"));
    let denied = "absent: the node is configured as running on another machine";
    assert_eq!(processor(at(&node.url()).on_another_machine()), denied);
}
