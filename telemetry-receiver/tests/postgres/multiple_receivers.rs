//! Multiple receivers sharing one database.

use std::{fs, thread};

use telemetry_testkit::{Postgres, skip_unless};

use crate::fixtures::kills::{self, is_long_run};
use crate::support::{TestReceiver, fail, report};

#[test]
fn duplicate_reports_are_detected_across_receivers() {
    skip_unless!(Postgres);
    let first = TestReceiver::start();
    let second = TestReceiver::beside(&first, &[]);
    let post = |receiver: &TestReceiver, number, product| {
        let source = format!("ce-source: urn:telemetry-product:{product}");
        receiver.post(&[&format!("Idempotency-Key: {number}"), &source], &report(1, number, "26.1.0")).status
    };

    assert_eq!([post(&first, 1, "Acme"), post(&second, 1, "Acme")], [202, 200]);
    assert_eq!([post(&second, 2, "Acme"), post(&first, 2, "Acme"), post(&second, 3, "Other")], [202, 200, 422]);

    first.verify(2);
    assert_eq!(first.get("/api/v1/releases.csv").body, second.get("/api/v1/releases.csv").body);
}

#[test]
fn killing_receivers_and_postgres_neither_loses_nor_duplicates_reports() {
    skip_unless!(Postgres);
    let (receivers, servers) = if is_long_run() { (20, 5) } else { (2, 1) };
    let server = Postgres::start();
    let url = server.url("postgres");
    let mut running = [(); 2].map(|()| TestReceiver::with(&["--database", &url]));

    kills::check(&mut running, receivers, |round| {
        if round % (receivers / servers) == 0 {
            server.control("kill");
            server.control("start");
        }
    });
}

/// A database dump from commit bee869b, with four reports.
const DATABASE: &str = include_str!("../data/postgres-bee869b.sql");

#[test]
fn upgrade_from_the_first_release_keeps_all_reports() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = TestReceiver::start();
    server.sql("postgres", DATABASE);
    let verified = receiver.succeed(&["verify", "--database", &server.url("postgres")]);
    assert_eq!(
        verified,
        "Recounted 4 reports from 1 day: totals are correct up to yesterday (today's aren't checked)\n"
    );
}

#[test]
fn receivers_that_start_together_create_the_tables_once() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = TestReceiver::start();
    let verify = || receiver.succeed(&["verify", "--database", &server.url("postgres")]);
    thread::scope(|scope| {
        let threads = [(); 4].map(|()| scope.spawn(verify));
        for thread in threads {
            assert!(thread.join().unwrap().contains("totals are correct"));
        }
    });
}

#[test]
fn migration_error_identifies_a_conflicting_view() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = TestReceiver::start();
    server.sql("postgres", DATABASE);
    server.sql("postgres", "CREATE VIEW usage AS SELECT 1 AS one");
    let message = receiver.fail(&["verify", "--database", &server.url("postgres")]);
    assert!(message.contains("usage") && message.contains("rename it"), "{message}");
}

/// A sender mistakenly uses one key for two different reports, which reach different receivers at the same time.
#[test]
fn concurrent_reuse_of_an_idempotency_key_stores_only_one_report() {
    skip_unless!(Postgres);
    let first = TestReceiver::start();
    let second = TestReceiver::beside(&first, &[]);

    let mut stored = 0;
    for key in 0..150 {
        let post = |receiver: &TestReceiver, version| receiver.post_with_key(key, &report(key, key, version));
        let statuses = thread::scope(|scope| {
            let other = scope.spawn(|| post(&second, "26.1.0"));
            [post(&first, "25.1.0"), other.join().unwrap()]
        });
        assert!([[202, 422], [422, 202]].contains(&statuses), "{key}: {statuses:?}");
        stored += 1;
    }

    first.verify(stored);
}

#[test]
fn all_receivers_need_the_same_key_file() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    receiver.succeed(&["key", "other.key"]);
    assert_eq!(fs::read_to_string(receiver.path("other.key")).unwrap().len(), 65);

    let serve = ["serve", "--listen", "127.0.0.1:0", "--dashboard", "127.0.0.1:0"];
    let message = fail(receiver.command(&serve).args(["--key-file", "other.key"]));
    assert!(message.contains("key file doesn't match"), "{message}");
    let message = fail(receiver.command(&serve).env_remove("TELEMETRY_RECEIVER_KEY_FILE"));
    assert!(message.contains("telemetry-receiver key FILE"), "{message}");

    let message = receiver.fail(&["backup", "copy"]);
    assert!(message.contains("pg_dump"), "{message}");
}

/// Other encodings can't represent every character that a report may contain.
#[test]
fn a_new_database_needs_utf_8() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = TestReceiver::start();
    let create = |name, encoding| {
        let statement = format!("CREATE DATABASE {name} ENCODING '{encoding}' LOCALE 'C' TEMPLATE template0");
        server.sql("postgres", &statement);
        receiver.run(&["verify", "--database", &server.url(name)])
    };

    let rejected = create("latin", "LATIN1");
    assert!(
        String::from_utf8_lossy(&rejected.stderr).contains("LATIN1. Fix: recreate the database with ENCODING 'UTF8'")
    );
    assert!(create("unicode", "UTF8").status.success());
}
