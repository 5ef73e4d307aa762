//! Tests cgroup parsing against fake `/proc` and `/sys` trees.

use super::*;
use crate::file::fixture::tree;

/// Calls `read` on a fake file system with these files, and with `groups` as `/proc/self/cgroup`.
fn read<T>(groups: &str, files: &[(&str, &str)], read: impl Fn(&Cgroups) -> T) -> T {
    let root = tree(&[files, &[("proc/self/cgroup", groups)]].concat());
    read(&Cgroups::new(root.path()))
}

#[track_caller]
fn check(groups: &str, files: &[(&str, &str)], expected: &[u64]) {
    assert_eq!(read(groups, files, Cgroups::memory_limits), expected, "{groups:?} {files:?}");
}

#[test]
fn v2_memory_limits_include_ancestor_cgroups() {
    let own = "sys/fs/cgroup/a/b/memory.max";
    let parent = "sys/fs/cgroup/a/memory.max";
    let root = "sys/fs/cgroup/memory.max";

    check("0::/a/b\n", &[(own, "300\n"), (parent, "200\n"), (root, "100\n")], &[300, 200, 100]);
    check("0::/a/b\n", &[(own, "max\n"), (parent, "200\n")], &[200]);
    check("0::/a\n", &[(own, "300\n")], &[]);
    check("0::/a/b (deleted)\n", &[(own, "300\n"), (parent, "200\n")], &[200]);
    check("0::/a:b c\n", &[("sys/fs/cgroup/a:b c/memory.max", "300\n")], &[300]);
}

#[test]
fn v1_memory_limits_come_from_the_memory_controller() {
    let groups = "9:cpu,cpuacct:/x\n8:hugetlb,memory:/a/b\n1:name=systemd:/y\n";
    let own = "sys/fs/cgroup/memory/a/b/memory.limit_in_bytes";
    let parent = "sys/fs/cgroup/memory/a/memory.limit_in_bytes";

    check(groups, &[(own, "300\n"), (parent, "200\n")], &[300, 200]);
    check(groups, &[("sys/fs/cgroup/memory/x/memory.limit_in_bytes", "1\n")], &[]);
    check("8:memory_recursiveprot:/a/b\n", &[(own, "300\n")], &[]);
}

#[test]
fn v1_memory_limits_include_that_of_a_hidden_parent() {
    let counters = "total_inactive_file 0\n".repeat(30);
    let statistics = format!("{counters}hierarchical_memory_limit 200\nhierarchical_memsw_limit 100\n");
    let files =
        [("sys/fs/cgroup/memory/memory.limit_in_bytes", "300\n"), ("sys/fs/cgroup/memory/memory.stat", &statistics)];

    check("9:memory:/ecs/task/container\n", &files, &[300, 200]);
}

#[test]
fn hybrid_mode_uses_the_hierarchy_that_owns_the_controller() {
    let v1 = ("sys/fs/cgroup/memory/a/memory.limit_in_bytes", "300\n");
    let v2 = ("sys/fs/cgroup/b/memory.max", "100\n");
    let beside_v1 = ("sys/fs/cgroup/unified/b/memory.max", "200\n");

    check("4:memory:/a\n0::/b\n", &[v1, beside_v1], &[300]);
    check("4:cpuset:/a\n1:name=systemd:/b\n0::/b\n", &[beside_v1], &[200]);
    check("0::/b\n1:name=systemd:/b\n", &[v2], &[100]);

    // Outside hybrid mode, `unified` is an ordinary cgroup name.
    check("0::/b\n", &[v2, beside_v1], &[100]);
}

#[test]
fn inaccessible_cgroups_fall_back_to_the_mount_root() {
    // In a container, the container's own cgroup is mounted at the root of the hierarchy.
    check("4:memory:/docker/0123\n", &[("sys/fs/cgroup/memory/memory.limit_in_bytes", "300\n")], &[300]);

    let mount = ("sys/fs/cgroup/memory.max", "300\n");
    let endless = format!("0::{}\n", "/a".repeat(3000));
    let others =
        ["sys/fs/cgroup/other", "sys/fs/other", "etc", "sys/fs/cgroup/a"].map(|path| format!("{path}/memory.max"));
    for groups in ["0::/docker/0123\n", "0::/../other\n", "0::/../../../../etc\n", &endless] {
        let files: Vec<_> = others.iter().map(|path| (path.as_str(), "1\n")).chain([mount]).collect();
        check(groups, &files, &[300]);
    }
}

#[test]
fn malformed_cgroup_files_are_ignored() {
    let file = "sys/fs/cgroup/memory.max";
    for text in ["-1\n", "", "\n", "1e9\n", "12 34\n", "0x10\n", "99999999999999999999999\n", "128M\n"] {
        check("0::/\n", &[(file, text)], &[]);
    }

    check("0::/\n", &[(file, &"1".repeat(1000))], &[]);
    check("0::/\n", &[("sys/fs/cgroup/memory.max/directory", "")], &[]);

    for groups in ["", "\n", "nonsense\n", "0:\n", "0:memory\n", "1:cpu:/\n", "\0\0\0"] {
        check(groups, &[(file, "300\n")], &[]);
    }
}

#[track_caller]
fn check_cores(groups: &str, files: &[(&str, &str)], expected: &[u32]) {
    assert_eq!(read(groups, files, Cgroups::core_limits), expected, "{groups:?} {files:?}");
}

#[test]
fn v2_cpu_quotas_round_up_to_whole_cores() {
    let file = "sys/fs/cgroup/a/cpu.max";
    for (text, cores) in [("200000 100000\n", 2), ("100001 100000\n", 2), ("1000 100000\n", 1), ("25000 50000\n", 1)] {
        check_cores("0::/a\n", &[(file, text)], &[cores]);
    }

    for text in ["max 100000\n", "0 100000\n", "100000 0\n", "-1 100000\n", "100000\n", ""] {
        check_cores("0::/a\n", &[(file, text)], &[]);
    }

    let parent = ("sys/fs/cgroup/cpu.max", "100000 100000\n");
    check_cores("0::/a\n", &[(file, "18446744073709551615 1\n"), parent], &[u32::MAX, 1]);
}

#[test]
fn v1_cpu_quotas_come_from_the_cpu_controller() {
    for (mount, quota, period, expected) in [
        ("cpu", "150000\n", "100000\n", &[2][..]),
        ("cpu,cpuacct", "150000\n", "100000\n", &[2]),
        ("cpuset", "150000\n", "100000\n", &[]),
        ("cpu", "-1\n", "100000\n", &[]),
        ("cpu", "100000\n", "0\n", &[]),
        ("cpu", "100000\n", "", &[]),
    ] {
        let quota_file = format!("sys/fs/cgroup/{mount}/a/cpu.cfs_quota_us");
        let period_file = format!("sys/fs/cgroup/{mount}/a/cpu.cfs_period_us");
        check_cores("4:cpu,cpuacct:/a\n", &[(&quota_file, quota), (&period_file, period)], expected);
    }

    check_cores("4:cpuacct:/a\n", &[("sys/fs/cgroup/cpu/a/cpu.cfs_quota_us", "1\n")], &[]);
}
