//! An environment in which tests fail if they depend on a short temporary directory or obey proxy variables.

use anyhow::{Context, Result};
use telemetry_testkit::ReservedPort;
use tempfile::TempDir;

use crate::system;

/// The length of `TMPDIR` on macOS.
const TMPDIR_LENGTH: usize = 48;

const PROXY_VARIABLES: [&str; 6] = ["ALL_PROXY", "HTTP_PROXY", "HTTPS_PROXY", "all_proxy", "http_proxy", "https_proxy"];

/// A temporary directory with a long path, and a proxy that refuses connections.
pub(crate) struct AwkwardEnvironment {
    tmpdir: String,
    proxy_url: String,
    _directory: TempDir,
    _closed_port: ReservedPort,
}

impl AwkwardEnvironment {
    pub(crate) fn create() -> Result<Self> {
        let directory = system::shared_temporary_directory(TMPDIR_LENGTH)?;
        let tmpdir = directory.path().to_str().context("the temporary directory's path isn't UTF-8")?.to_owned();
        let closed_port = ReservedPort::new()?;

        Ok(Self { tmpdir, proxy_url: closed_port.url(), _directory: directory, _closed_port: closed_port })
    }

    /// Returns the environment variables. Cargo obeys them too, so it can't download anything.
    pub(crate) fn variables(&self) -> Vec<(&str, &str)> {
        let mut variables = vec![("TMPDIR", self.tmpdir.as_str()), ("NO_PROXY", ""), ("no_proxy", "")];
        variables.extend(PROXY_VARIABLES.map(|name| (name, self.proxy_url.as_str())));
        variables
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn temporary_directory_is_long_and_writable_for_other_users() {
        let environment = AwkwardEnvironment::create().unwrap();

        assert_eq!(environment.tmpdir.len(), 48);
        assert_eq!(fs::metadata(&environment.tmpdir).unwrap().permissions().mode() & 0o7777, 0o1777);
    }
}
