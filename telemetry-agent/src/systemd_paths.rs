//! The directories and credentials that systemd provides to a service.

use std::env;
use std::path::{Path, PathBuf};

use crate::system;

/// How to pass the password file as a credential. The variable has to go, because it takes precedence.
pub(crate) const PASSWORD_ADVICE: &str = "for the service, install the password.conf drop-in, put the file where the \
    drop-in reads it, and remove TELEMETRY_AGENT_PASSWORD_FILE, then run `systemctl daemon-reload` and \
    restart the service";

/// Like [`PASSWORD_ADVICE`], for the header file.
pub(crate) const HEADERS_ADVICE: &str = "for the service, install the headers.conf drop-in, put the file where the \
    drop-in reads it, and remove TELEMETRY_AGENT_ENDPOINT_HEADER_FILE, then run `systemctl daemon-reload` and \
    restart the service";

/// Returns the first directory listed in an environment variable such as `STATE_DIRECTORY`.
pub(crate) fn service_directory(variable: &str) -> Option<PathBuf> {
    env::split_paths(&env::var_os(variable)?).next().filter(|path| !path.as_os_str().is_empty())
}

/// Returns where systemd keeps a dynamic user's directory: /var/log/private/NAME for /var/log/NAME, which links to it.
pub(crate) fn private_twin(path: &Path) -> Option<PathBuf> {
    let twin_in = |parent: &str| Some(Path::new(parent).join("private").join(path.strip_prefix(parent).ok()?));
    ["/var/lib", "/var/log"].into_iter().find_map(twin_in)
}

/// Returns the [private twin](private_twin) if systemd's link to it has been deleted, and otherwise `path`.
///
/// systemd recreates a missing link, but it doesn't start the service if a directory has taken the link's place.
pub(crate) fn or_private_twin(path: PathBuf) -> PathBuf {
    let first_missing = path.ancestors().take_while(|part| !part.exists()).last();

    // Only root may decide that a command writes elsewhere.
    let is_from_systemd = |twin: PathBuf| twin.is_dir() && twin.parent().is_some_and(system::is_writable_only_by_root);
    if first_missing.and_then(private_twin).is_some_and(is_from_systemd) {
        private_twin(&path).unwrap_or(path)
    } else {
        path
    }
}

/// Returns the path of a systemd credential, if it exists.
pub(crate) fn service_credential(name: &str) -> Option<PathBuf> {
    service_directory("CREDENTIALS_DIRECTORY").map(|directory| directory.join(name)).filter(|file| file.exists())
}
