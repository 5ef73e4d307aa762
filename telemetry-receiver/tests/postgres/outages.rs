//! Behaviour when the database server is down, unresponsive or read-only.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::symlink;
use std::process::{Child, Output};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use telemetry_testkit::{Postgres, ReservedPort, http, skip_unless, wait_until};

use crate::database;
use crate::support::{TestReceiver, exported, report};

#[test]
fn reports_get_503_until_the_database_recovers() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let url = server.url("postgres");
    server.control("kill");
    let mut receiver = TestReceiver::with(&["--database", &url]);

    let post = |node| receiver.post(&[&format!("Idempotency-Key: {node}")], &report(1, node, "26.1.0"));
    let expect_outage = |node| {
        let rejected = post(node);
        assert_eq!(rejected.status, 503);
        assert!(rejected.body.contains("is unavailable"), "{}", rejected.body);
        assert!(rejected.head.contains("retry-after: "), "{}", rejected.head);
        let ready = http::get(&receiver.reports, "/readyz");
        assert_eq!(ready.status, 503);
        assert_eq!(ready.body, "the database is unavailable; see the receiver's log for details\n");
        assert_eq!(http::get(&receiver.reports, "/livez").status, 200);
    };

    expect_outage(1);
    server.control("start");
    wait_until(|| post(1).is_stored());

    // A paused server accepts connections but never responds.
    server.control("pause");
    expect_outage(2);
    server.control("resume");
    wait_until(|| post(2).is_stored());

    server.control("kill");
    expect_outage(3);
    server.control("start");
    wait_until(|| post(3).is_stored());
    let Output { status, stdout, .. } = receiver.run(&["verify", "--database", &url]);
    assert!(status.success() && String::from_utf8(stdout).unwrap().contains("Recounted 3 reports"));

    server.control("pause");
    receiver.signal(Signal::TERM);
    assert!(receiver.wait());
}

/// Simulates the table lock that another receiver holds during a migration.
#[test]
fn startup_waits_for_locked_tables_and_handles_sigterm() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = TestReceiver::start();
    let url = server.url("postgres");
    receiver.succeed(&["verify", "--database", &url]);
    let mut lock = server.transaction("postgres", "LOCK TABLE setting");

    let log = || fs::read_to_string(receiver.path("second.log")).unwrap();
    let start = || {
        let mut command = receiver.command(&["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"]);
        command.args(["--database", &url]).stderr(File::create(receiver.path("second.log")).unwrap());
        let child = command.spawn().unwrap();
        wait_until(|| log().contains("Waiting for another program to release the database lock"));
        child
    };
    let stop = |mut child: Child| {
        kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
        assert!(child.wait().unwrap().success());
    };

    stop(start());

    let waiting = start();
    lock.kill().unwrap();
    lock.wait().unwrap();
    wait_until(|| log().contains("Accepting reports"));
    stop(waiting);
}

/// A new primary takes over the host name while the old one is still reachable.
#[test]
fn receiver_reconnects_when_the_server_becomes_read_only() {
    skip_unless!(Postgres);
    let old = Postgres::start();
    let new = Postgres::start();
    let directory = tempfile::tempdir().unwrap();
    let name = directory.path().join("name");
    symlink(&old.directory, &name).unwrap();
    let url = format!("postgres:///postgres?host={}&user=test", name.display());

    let receiver = TestReceiver::with(&["--database", &url]);
    let post = |node| receiver.post(&[], &report(1, node, "26.1.0"));
    assert_eq!(post(1).status, 202);
    // Create the tables on the new server, as replication would.
    receiver.succeed(&["verify", "--database", &new.url("postgres")]);

    old.set("default_transaction_read_only", "on");
    let rejected = post(2);
    assert_eq!(rejected.status, 503);
    assert!(rejected.body.contains("is unavailable"), "{}", rejected.body);

    fs::remove_file(&name).unwrap();
    symlink(&new.directory, &name).unwrap();
    wait_until(|| post(3).is_stored());
    assert_eq!(new.sql("postgres", "SELECT COUNT(*) FROM usage"), "1\n");
}

/// As in psql, a URL can list several servers, only one of which is writable.
#[test]
fn multi_host_url_fails_over_to_the_writable_server() {
    skip_unless!(Postgres);
    let first = Postgres::start();
    let second = Postgres::start();
    let url =
        format!("postgres:///postgres?host={},{}&user=test", first.directory.display(), second.directory.display());
    first.control("kill");

    let receiver = TestReceiver::with(&["--database", &url]);
    let post = |node| receiver.post(&[&format!("Idempotency-Key: {node}")], &report(1, node, "26.1.0"));
    assert_eq!(post(1).status, 202);

    second.control("kill");
    first.control("start");
    // Create the tables on the first server, as replication would.
    receiver.succeed(&["verify", "--database", &first.url("postgres")]);
    wait_until(|| post(2).is_stored());

    second.control("start");
    first.set("default_transaction_read_only", "on");
    wait_until(|| post(3).is_stored());

    let verified = receiver.succeed(&["verify", "--database", &url]);
    assert!(verified.starts_with("Recounted 2 reports"), "{verified}");
    assert_eq!(first.sql("postgres", "SELECT COUNT(*) FROM usage"), "1\n");
}

#[test]
fn the_first_of_two_writable_servers_is_used_even_if_it_is_slower() {
    skip_unless!(Postgres);
    let first = Postgres::start();
    let second = Postgres::start();
    first.set("pre_auth_delay", "1s");
    let url =
        format!("postgres:///postgres?host={},{}&user=test", first.directory.display(), second.directory.display());

    let receiver = TestReceiver::with(&["--database", &url]);
    wait_until(|| receiver.post(&["Idempotency-Key: 1"], &report(1, 1, "26.1.0")).is_stored());

    assert_eq!(first.sql("postgres", "SELECT COUNT(*) FROM usage"), "1\n");
    wait_until(|| receiver.log().contains("Two database servers are writable"));
}

#[test]
fn a_connection_error_gives_the_cause_for_each_server() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    receiver.query("CREATE ROLE limited LOGIN CONNECTION LIMIT 0");
    let url = database::location_as(receiver.directory.path(), "limited");

    let message = receiver.fail(&["verify", "--database", &url]);
    assert!(message.contains("too many connections for role"), "{message}");

    let closed = ReservedPort::new().unwrap();
    let port = closed.number();
    let both = url.replace("host=", &format!("port={port},5432&host=127.0.0.1,"));
    let message = receiver.fail(&["verify", "--database", &both]);
    assert!(message.contains(&format!("127.0.0.1:{port}: Connection refused")), "{message}");
    assert!(message.contains(":5432: too many connections for role"), "{message}");
}

#[test]
fn persistent_failure_is_logged_again_when_its_cause_changes() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    let post = || assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 503);

    receiver.query("ALTER TABLE telemetry_report ADD CONSTRAINT first_cause CHECK (FALSE)");
    post();
    post();
    wait_until(|| receiver.log().contains("first_cause"));
    receiver.query("ALTER TABLE telemetry_report RENAME CONSTRAINT first_cause TO second_cause");
    post();

    wait_until(|| receiver.log().contains("second_cause"));
    assert_eq!(receiver.log().matches("first_cause").count(), 1);
}

#[test]
fn cancelled_dashboard_request_does_not_block_writes_at_the_connection_limit() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    server.sql("postgres", "CREATE ROLE service LOGIN; GRANT CREATE ON SCHEMA public TO service");
    let receiver = TestReceiver::with(&["--database", &server.url("postgres").replace("user=test", "user=service")]);
    let post = |node| receiver.post(&[&format!("Idempotency-Key: {node}")], &report(1, node, "26.1.0"));
    wait_until(|| post(1).is_stored());
    wait_until(|| receiver.get("/").status == 200);

    server.sql("postgres", "ALTER ROLE service CONNECTION LIMIT 0");
    let mut lock = server.transaction("postgres", "LOCK TABLE telemetry_count, telemetry_day");
    wait_until(|| {
        let mut visitor = TcpStream::connect(&receiver.dashboard).unwrap();
        visitor.write_all(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
        visitor.set_read_timeout(Some(Duration::from_secs(1))).unwrap();
        let _ = visitor.read(&mut [0]);
        receiver.log().contains("closing a connection that doesn't respond")
    });
    lock.kill().unwrap();
    lock.wait().unwrap();

    wait_until(|| post(2).is_stored());
}

#[test]
fn commands_try_an_unresponsive_server_only_once() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let url = server.url("postgres");
    let receiver = TestReceiver::start();
    receiver.import(&["--database", &url], [exported(&report(1, 1, "26.1.0"), 1, 1)]);

    // The kernel queues connections to this listener, but nothing responds to them.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    silent.set_nonblocking(true).unwrap();
    let both = url.replace("host=", &format!("port={},5432&host=127.0.0.1,", silent.local_addr().unwrap().port()));
    let attempts = |command| {
        receiver.succeed(&[command, "--database", &both]);
        silent.incoming().map_while(Result::ok).count()
    };

    let beside_primary = attempts("verify");
    server.control("kill");
    fs::write(server.directory.join("data/standby.signal"), "").unwrap();
    server.control("start");
    let beside_standby = attempts("export");

    assert_eq!([beside_primary, beside_standby], [1, 1]);
}
