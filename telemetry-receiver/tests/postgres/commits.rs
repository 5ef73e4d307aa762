//! Commit durability: `synchronous_commit` and synchronous standbys.

use telemetry_testkit::{Postgres, skip_unless, wait_until};

use crate::database;
use crate::support::{TestReceiver, report};

const WAITING_COMMITS: &str = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'";

#[test]
fn synchronous_commit_is_raised_only_if_it_is_off() {
    skip_unless!(Postgres);

    for (configured, expected) in [("off", "local"), ("remote_apply", "remote_apply")] {
        let owner = TestReceiver::start();
        owner.query("ALTER TABLE telemetry_report ADD mode TEXT DEFAULT current_setting('synchronous_commit')");
        let url = format!("{}&options=--synchronous_commit%3D{configured}", database::location(owner.directory.path()));
        let receiver = TestReceiver::beside(&owner, &["--database", &url]);

        wait_until(|| receiver.post(&["Idempotency-Key: 1"], &report(1, 1, "26.1.0")).is_stored());
        assert_eq!(owner.query("SELECT mode FROM telemetry_report"), [expected]);
    }
}

#[test]
fn commits_do_not_pile_up_while_the_synchronous_standby_is_down() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = stalled_receiver(&server);

    server.sql("postgres", "ALTER SYSTEM RESET synchronous_standby_names");
    server.sql("postgres", "SELECT pg_reload_conf()");

    wait_until(|| receiver.post(&["Idempotency-Key: 2"], &report(2, 0, "26.1.0")).is_stored());
}

#[test]
fn switching_to_local_commits_resumes_ingest_despite_blocked_commits() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = stalled_receiver(&server);

    server.set("synchronous_commit", "local");

    wait_until(|| receiver.post(&["Idempotency-Key: 2"], &report(2, 0, "26.1.0")).is_stored());
    assert_ne!(server.sql("postgres", WAITING_COMMITS), "");
}

/// Kubernetes sends no reports to a receiver that isn't ready, so the probe has to recover on its own.
#[test]
fn switching_to_local_commits_restores_readiness_despite_a_blocked_probe() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = TestReceiver::with(&["--database", &server.url("postgres")]);
    let is_ready = || receiver.get("/readyz").status == 200;
    wait_until(is_ready);

    server.set("synchronous_standby_names", "absent");
    wait_until(|| !is_ready() && receiver.log().contains("commits are waiting for a synchronous standby"));
    server.set("synchronous_commit", "local");

    wait_until(is_ready);
    assert_ne!(server.sql("postgres", WAITING_COMMITS), "");
}

/// Starts a receiver and sends it reports until it notices that the synchronous standby is down.
fn stalled_receiver(server: &Postgres) -> TestReceiver {
    let receiver = TestReceiver::with(&["--database", &server.url("postgres")]);
    let mut node = 0;
    let mut post = || {
        node += 1;
        receiver.post(&[], &report(1, node, "26.1.0"))
    };
    wait_until(|| post().is_stored());

    server.set("synchronous_standby_names", "absent");
    wait_until(|| {
        post();
        let waiting = server.sql("postgres", WAITING_COMMITS);
        assert!(waiting.lines().count() <= 4, "{waiting}");
        receiver.log().contains("commits are waiting for a synchronous standby")
    });
    assert!(receiver.log().contains("timed out waiting for a query"), "{}", receiver.log());

    receiver
}
