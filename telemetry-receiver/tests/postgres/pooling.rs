//! Connecting through a `PgBouncer` in transaction mode, whose pool is shared with other programs.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};
use std::thread;

use rustix::process::geteuid;
use telemetry_testkit::{Postgres, Running, skip_unless, wait_until};

use crate::support::{TestReceiver, report};

/// Debian's install path. It is absolute because `/usr/sbin` isn't on a regular user's `PATH`.
const PGBOUNCER: &str = "/usr/sbin/pgbouncer";

/// A running `PgBouncer` with a small connection pool and its own socket directory.
struct Pooler {
    _process: Running,
    directory: tempfile::TempDir,
}

impl Pooler {
    fn start(server: &Postgres) -> Self {
        let directory = tempfile::tempdir().unwrap();
        // PgBouncer refuses to run as root.
        fs::set_permissions(&directory, fs::Permissions::from_mode(0o777)).unwrap();

        let socket_dir = directory.path().display();
        let options = format!(
            "[databases]\n* = host={} port=5432 user=test\n[pgbouncer]\npool_mode = transaction\ndefault_pool_size = 3\n\
            auth_type = any\nunix_socket_dir = {socket_dir}\nlisten_port = 5432\n",
            server.directory.display()
        );
        let file = directory.path().join("pgbouncer.ini");
        fs::write(&file, options).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).unwrap();

        let as_nobody: &[_] =
            if geteuid().is_root() { &["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"] } else { &[] };
        let mut command = Command::new("env");
        let child =
            command.args(as_nobody).args([PGBOUNCER, "--quiet"]).arg(file).stderr(Stdio::null()).spawn().unwrap();
        wait_until(|| directory.path().join(".s.PGSQL.5432").exists());
        Self { _process: Running(child), directory }
    }
}

#[test]
fn pgbouncer_transaction_pooling_loses_no_reports() {
    skip_unless!(Postgres, PgBouncer);

    let server = Postgres::start();
    let pooler = Pooler::start(&server);
    let directory = pooler.directory.path().display();
    // The manual recommends `statement-cache-capacity=0` for PgBouncer before 1.21.
    let url = format!("postgres:///postgres?host={directory}&user=test&statement-cache-capacity=0");
    let receivers = [(); 2].map(|()| TestReceiver::with(&["--database", &url]));

    let script = pooler.directory.path().join("script");
    fs::write(&script, "SELECT 1 WHERE 1 = :client_id;\n").unwrap();
    let mut pgbench = server.command("pgbench", &["--no-vacuum", "--protocol=extended", "--client=4", "--time=600"]);
    pgbench.arg("--host").arg(pooler.directory.path()).arg("--file").arg(&script).arg("postgres");
    let mut pgbench = Running(pgbench.stdout(Stdio::null()).spawn().unwrap());

    // On a busy machine, a report can time out waiting for a pooled connection, so each sender retries.
    let send = |sender: usize| {
        for number in sender * 30..(sender + 1) * 30 {
            let report = report(1, number as u128, "26.1.0");
            let key = format!("Idempotency-Key: {number}");
            wait_until(|| receivers[sender % 2].post(&[&key], &report).is_stored());
        }
    };
    thread::scope(|scope| {
        for sender in 0..8 {
            scope.spawn(move || send(sender));
        }
    });

    assert!(pgbench.0.try_wait().unwrap().is_none(), "the other program has ended");
    drop(pgbench);

    let log = receivers.each_ref().map(TestReceiver::log).concat();
    let is_other_failure = |line: &&str| line.contains("Can't store reports") && !line.contains("timed out");
    assert_eq!(log.lines().find(is_other_failure), None);

    let verified = receivers[0].succeed(&["verify", "--database", &url]);
    assert!(verified.starts_with("Recounted 240 reports"), "{verified}");

    // The receivers must not leak session settings into the pooled connections.
    let mut psql = server.command("psql", &["--no-psqlrc", "--quiet", "--tuples-only", "--no-align"]);
    psql.arg("--host").arg(pooler.directory.path()).args(["--command", "SHOW client_min_messages", "postgres"]);
    for _ in 0..6 {
        assert_eq!(psql.output().unwrap().stdout, b"notice\n");
    }
}
