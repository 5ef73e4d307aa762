//! Tests [`Machine`] against fake root file systems.

use super::*;
use crate::file::fixture::tree;

const HOST: (&str, &str) = ("proc/self/cgroup", "0::/system.slice/server.service\n");
/// `/proc/self/cgroup` in a private cgroup namespace, which container runtimes create under cgroup v2.
const PRIVATE: (&str, &str) = ("proc/self/cgroup", "0::/\n");
const NO_VARIABLES: Variables = Variables { dotnet_running_in_container: false, kubernetes_service_host: false };
const DOTNET: Variables = Variables { dotnet_running_in_container: true, ..NO_VARIABLES };
const KUBERNETES: Variables = Variables { kubernetes_service_host: true, ..NO_VARIABLES };
const SERVICE_ACCOUNT: &str = "var/run/secrets/kubernetes.io/serviceaccount";
#[cfg(target_os = "linux")]
const UNREADABLE: CollectError = CollectError::Unavailable("can't read /proc/self/cgroup");

#[derive(Debug, PartialEq)]
struct Detection {
    is_container: Result<bool, CollectError>,
    is_kubernetes: Result<bool, CollectError>,
}

const ON_A_HOST: Detection = Detection { is_container: Ok(false), is_kubernetes: Ok(false) };
const IN_A_CONTAINER: Detection = Detection { is_container: Ok(true), is_kubernetes: Ok(false) };
const ON_KUBERNETES: Detection = Detection { is_container: Ok(true), is_kubernetes: Ok(true) };

#[track_caller]
fn check(variables: Variables, files: &[(&str, &str)], expected: &Detection) {
    let root = tree(files);
    let machine = Machine::new(root.path(), variables);

    let detection = Detection { is_container: machine.is_container(), is_kubernetes: machine.is_kubernetes() };
    assert_eq!(detection, *expected, "{files:?}");
}

#[test]
fn ordinary_hosts_are_not_detected_as_containers() {
    // These include a container runtime's own processes, which run on the host.
    for groups in [
        HOST.1,
        "4:memory:/user.slice\n1:name=systemd:/\n0::/\n",
        "0::/system.slice/docker.service\n",
        "0::/lxc.monitor/guest\n",
    ] {
        check(NO_VARIABLES, &[("proc/self/cgroup", groups)], &ON_A_HOST);
    }

    for file in [
        ("var/run/secrets/other", ""),
        (SERVICE_ACCOUNT, "not a directory"),
        ("run/systemd/container", " \n"),
        ("run/systemd/container/directory", ""),
        // systemd treats WSL as a container.
        ("run/systemd/container", "wsl\n"),
    ] {
        check(NO_VARIABLES, &[HOST, file], &ON_A_HOST);
    }
}

#[test]
fn each_container_marker_is_detected() {
    for file in [
        (".dockerenv", ""),
        ("run/.containerenv", "engine=podman"),
        ("run/systemd/container", "lxc\n"),
        ("run/host/container-manager", "systemd-nspawn\n"),
    ] {
        check(NO_VARIABLES, &[PRIVATE, file], &IN_A_CONTAINER);
    }

    check(DOTNET, &[PRIVATE], &IN_A_CONTAINER);
}

#[test]
#[cfg(unix)]
fn containers_are_detected_from_environment_variables() {
    let is_detected = |name: &str, value: &str| has_container_variable(|key| (key == name).then(|| value.to_owned()));

    assert!(is_detected("container", "lxc"));
    assert!(is_detected("AWS_EXECUTION_ENV", "AWS_ECS_FARGATE"));

    assert!(!is_detected("container", ""));
    assert!(!is_detected("container", "wsl"));
    assert!(!is_detected("AWS_EXECUTION_ENV", "EC2"));
}

/// Plain containerd leaves no marker file.
#[test]
#[cfg(target_os = "linux")]
fn separate_pid_namespace_without_a_marker_is_inconclusive() {
    let machine = |namespace: &str, files: &[(&str, &str)]| {
        let root = tree(&[files, &[PRIVATE, ("proc/self/ns/other", "")]].concat());
        std::os::unix::fs::symlink(namespace, root.path().join("proc/self/ns/pid")).unwrap();
        let machine = Machine::new(root.path(), NO_VARIABLES);
        (machine.is_container().ok(), machine.all_cores().is_ok())
    };
    let online = ("sys/devices/system/cpu/online", "0-7\n");

    assert_eq!(machine("pid:[4026531836]", &[online]), (Some(false), true));
    assert_eq!(machine("pid:[4026532201]", &[online]), (None, false));
    assert_eq!(machine("pid:[4026532201]", &[online, (".dockerenv", "")]), (Some(true), false));
    assert_eq!(machine("pid:[4026532201]", &[online, ("run/systemd/container", "wsl\n")]), (Some(false), true));
}

#[test]
fn each_kubernetes_marker_is_detected_and_implies_a_container() {
    for groups in [
        "5:memory:/kubepods/burstable/pod1/a\n",
        "0::/kubepods.slice/kubepods-pod1.slice/cri-containerd-a.scope\n",
        "0::/kubelet.slice/kubelet-kubepods.slice/kubelet-kubepods-pod1.slice/a\n",
    ] {
        check(NO_VARIABLES, &[("proc/self/cgroup", groups)], &ON_KUBERNETES);
    }

    check(NO_VARIABLES, &[PRIVATE, (&format!("{SERVICE_ACCOUNT}/token"), "")], &ON_KUBERNETES);
    check(KUBERNETES, &[], &ON_KUBERNETES);
}

#[test]
#[cfg(target_os = "linux")]
fn unreadable_cgroups_make_container_detection_inconclusive() {
    for files in [&[][..], &[("proc/self/cgroup", "")], &[("proc/self/cgroup/directory", "")]] {
        check(NO_VARIABLES, files, &Detection { is_container: Err(UNREADABLE), is_kubernetes: Err(UNREADABLE) });
        check(DOTNET, files, &Detection { is_container: Ok(true), is_kubernetes: Err(UNREADABLE) });
    }
}

#[test]
#[cfg(target_os = "linux")]
fn oversized_system_files_are_treated_as_unreadable() {
    let files = [HOST, ("etc/os-release", "ID=debian\n")];
    let root = tree(&files);
    for (file, _) in files {
        file::fixture::grow(&root, file);
    }

    let machine = Machine::new(root.path(), NO_VARIABLES);
    assert_eq!(machine.is_container(), Err(UNREADABLE));
    assert_eq!(machine.operating_system(), Ok(OperatingSystem::Linux));
    assert!(machine.memory().unwrap() > 0);
    assert!(machine.cores().unwrap() > 0);
}

/// Asserts the memory and cores available under these cgroup files. `None` expects the unrestricted value.
#[track_caller]
fn check_limits(groups: &str, files: &[(&str, &str)], memory: Option<u64>, cores: Option<u32>) {
    let root = tree(&[files, &[("proc/self/cgroup", groups)]].concat());
    let machine = Machine::new(root.path(), NO_VARIABLES);
    let unlimited = Machine::new("/no/such/root", NO_VARIABLES);

    assert_eq!(machine.memory(), memory.map_or_else(|| unlimited.memory(), Ok), "{files:?}");
    assert_eq!(machine.cores(), cores.map_or_else(|| unlimited.cores(), Ok), "{files:?}");
}

#[test]
fn lowest_cgroup_limit_wins() {
    let own = [("sys/fs/cgroup/a/b/memory.max", "134217728\n"), ("sys/fs/cgroup/a/b/cpu.max", "50000 100000\n")];
    let parent = [("sys/fs/cgroup/a/memory.max", "268435456\n"), ("sys/fs/cgroup/a/cpu.max", "9900000 100000\n")];
    check_limits("0::/a/b\n", &[own, parent].concat(), Some(134_217_728), Some(1));
}

#[test]
fn missing_or_invalid_limits_fall_back_to_machine_totals() {
    check_limits("0::/a\n", &[], None, None);

    for (memory, cores) in [
        ("max\n", "max 100000\n"),
        ("0\n", "0 100000\n"),
        ("garbage\n", "garbage\n"),
        ("9223372036854771712\n", "100000000000 100000\n"),
        ("18446744073709551615\n", "18446744073709551615 1\n"),
    ] {
        let files = [("sys/fs/cgroup/a/memory.max", memory), ("sys/fs/cgroup/a/cpu.max", cores)];
        check_limits("0::/a\n", &files, None, None);
    }
}

/// Calls `Machine::cores_of` on a fixture in which PID 77 started 5 s after boot and is pinned to cores 2 to 5.
#[cfg(target_os = "linux")]
fn cores_of(process: u32, group: &str, quota: &str) -> Result<u32, CollectError> {
    let root = tree(&[
        ("proc/self/cgroup", "0::/agent\n"),
        ("sys/fs/cgroup/agent/cpu.max", "100000 100000\n"),
        ("proc/77/stat", "77 (a (server)) S 1 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 500 23\n"),
        ("proc/77/status", "Name:\tserver\nCpus_allowed_list:\t2-5\n"),
        ("proc/77/cgroup", group),
        ("sys/fs/cgroup/server/cpu.max", quota),
    ]);

    let started = crate::process::linux::boot_time().unwrap() + std::time::Duration::from_secs(5);
    let machine = Machine::new(root.path(), NO_VARIABLES);

    let late = started + std::time::Duration::from_secs(1);
    assert_eq!(machine.cores_of(process, late), Err(PROCESS_NOT_VISIBLE), "another process with this number");

    machine.cores_of(process, started)
}

#[test]
#[cfg(target_os = "linux")]
fn cores_of_uses_the_limits_of_the_target_process() {
    assert_eq!(cores_of(77, "0::/server\n", "250000 100000\n"), Ok(3));
    assert_eq!(cores_of(77, "0::/server\n", "max 100000\n"), Ok(4));
    assert_eq!(cores_of(78, "0::/server\n", "max 100000\n"), Err(PROCESS_NOT_VISIBLE));

    // Other containers' cgroups aren't visible.
    for group in ["0::/../server\n", "0::/elsewhere\n", "4:cpu:/docker/b\n", ""] {
        assert_eq!(cores_of(77, group, "max 100000\n"), Err(PROCESS_NOT_VISIBLE), "{group:?}");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn cores_of_ignores_empty_cpu_hot_add_slots() {
    for (affinity, expected) in [("0-127", 2), ("1", 1)] {
        let root = tree(&[
            ("proc/77/stat", "77 (server) S 1 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 500 23\n"),
            ("proc/77/status", &format!("Cpus_allowed_list:\t{affinity}\n")),
            ("proc/77/cgroup", "0::/server\n"),
            ("sys/fs/cgroup/server/cpu.max", "max 100000\n"),
            ("sys/devices/system/cpu/online", "0-1\n"),
        ]);
        let started = crate::process::linux::boot_time().unwrap() + std::time::Duration::from_secs(5);

        assert_eq!(Machine::new(root.path(), NO_VARIABLES).cores_of(77, started), Ok(expected), "{affinity}");
    }
}

/// Returns `true` if a process with this `mountinfo` is detected as sharing our root file system.
#[cfg(target_os = "linux")]
fn shares_system(mounts: &str) -> bool {
    let own = "22 28 0:21 / /proc rw - proc proc rw\n28 1 0:52 / / rw - overlay overlay rw\n";
    let root = tree(&[
        ("proc/self/mountinfo", own),
        ("proc/77/mountinfo", mounts),
        ("proc/77/stat", "77 (server) S 1 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 500 23\n"),
    ]);

    let started = crate::process::linux::boot_time().unwrap() + std::time::Duration::from_secs(5);
    Machine::new(root.path(), NO_VARIABLES).shares_system_with(77, started)
}

#[test]
#[cfg(target_os = "linux")]
fn shares_system_with_requires_the_same_root_mount() {
    assert!(shares_system("99 98 0:52 / / ro - overlay overlay rw\n"));

    for mounts in [
        "99 98 0:53 / / rw - overlay overlay rw\n",
        "99 98 0:52 /images/b / rw - overlay overlay rw\n",
        "99 98 0:52 / / rw - overlay overlay rw\n100 99 0:53 / / rw - overlay overlay rw\n",
        "99 98 0:52 / /data rw - overlay overlay rw\n",
        "",
    ] {
        assert!(!shares_system(mounts), "{mounts}");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn total_core_count_is_unavailable_in_a_container() {
    let online = ("sys/devices/system/cpu/online", "0-7\n");
    let cores = |files: &[(&str, &str)]| Machine::new(tree(files).path(), NO_VARIABLES).all_cores();

    assert_eq!(cores(&[HOST, online]), Ok(8));
    assert_eq!(cores(&[HOST, online, (".dockerenv", "")]), Err(CORES_NOT_VISIBLE));
}
