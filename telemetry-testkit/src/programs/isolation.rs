//! Keeps the programs under test away from a receiver or an agent that is installed on this machine.
//!
//! Without options, the receiver's commands use the service's database, key, catalogues and environment file. The agent's
//! commands use the node, endpoint, credentials and state directory of the unit that `systemctl` shows.

use std::env;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::Command;

/// A directory with a `systemctl` that knows no units.
const NO_SERVICE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/programs/no-service");

/// The directories from which the programs read a service's settings, whatever `systemctl` says.
const SETTINGS_DIRECTORIES: [&str; 4] = [
    "/etc/systemd/system/telemetry-agent.service.d",
    "/etc/telemetry-agent",
    "/etc/telemetry-receiver",
    "/run/credentials/telemetry-agent.service",
];

/// The variables that a child process with a cleared environment still needs, including the [`isolating_variables`].
/// Without `SystemRoot`, a program can't open sockets on Windows.
pub fn required_variables() -> impl Iterator<Item = (&'static str, OsString)> {
    let inherited = ["SystemRoot", "TMP", "TMPDIR"].into_iter().filter_map(|name| Some((name, env::var_os(name)?)));
    inherited.chain(isolating_variables(&env::var_os("PATH").unwrap_or_default()))
}

/// Returns the variables with which commands ignore the installed services. Other programs are searched in `path`.
pub fn isolating_variables(path: &OsStr) -> [(&'static str, OsString); 2] {
    let directories = [PathBuf::from(NO_SERVICE)].into_iter().chain(env::split_paths(path));

    // Joining fails only if the workspace's path contains the separator, which Cargo doesn't support either.
    let path = env::join_paths(directories).unwrap_or_default();
    [("PATH", path), ("TELEMETRY_RECEIVER_DATABASE", "telemetry.sqlite".into())]
}

/// Returns a wrapper command that hides the installed services' settings, for tests that simulate a service of their own.
///
/// It is empty if there are no settings, or if this user can't mount file systems.
pub fn hiding_wrapper() -> Vec<String> {
    let installed = SETTINGS_DIRECTORIES.into_iter().filter(|directory| Path::new(directory).is_dir());
    let mounts: String =
        installed.map(|directory| ["mount -n --types tmpfs none ", directory, "\n"].concat()).collect();

    let can_mount = || Command::new("unshare").args(["--mount", "true"]).output().is_ok_and(|run| run.status.success());
    if mounts.is_empty() || !can_mount() {
        return Vec::new();
    }

    let script = format!(r#"{mounts}exec "$0" "$@""#);
    ["unshare", "--mount", "sh", "-euc", &script].map(str::to_owned).into()
}
