//! Checks that the tests don't reach the agent's service on a machine where it is installed.

use telemetry_testkit::{Rerun, skip_unless};

use crate::agent;
use crate::session::Session;

/// A script that simulates a service with a credential, and re-executes the test beside it.
const INSTALL: &str = r#"mount -n --types tmpfs none /usr/local/sbin
printf '#!/bin/sh\necho LoadState=loaded\n' > /usr/local/sbin/systemctl
chmod +x /usr/local/sbin/systemctl
mount -n --types tmpfs none /run
install -D /dev/null /run/credentials/telemetry-agent.service/headers
PATH=/usr/local/sbin:$PATH exec "$0" "$@""#;

#[test]
fn commands_of_tests_do_not_reach_the_service() {
    if !Rerun::is_child() {
        skip_unless!(Namespaces);
        Rerun::wrapped(&["unshare", "--mount", "sh", "-euc", INSTALL]).run();
        return;
    }

    Session::new().check("installed-service");

    let status = agent().to_its_end(&["status"]).unwrap();
    let stderr = String::from_utf8(status.stderr).unwrap();
    assert!(!stderr.contains("using the configuration"), "{stderr}");
}
