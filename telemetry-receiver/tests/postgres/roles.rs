//! Roles with limited privileges or short timeouts, and read-only standbys.

use std::fs;

use telemetry_testkit::{Postgres, skip_unless, wait_until};

use crate::database::location_as;
use crate::support::{TestReceiver, exported, report};

#[test]
fn table_privileges_are_enough_if_no_migration_is_due() {
    skip_unless!(Postgres);
    let owner = TestReceiver::start();
    owner.query(
        "REVOKE CREATE ON SCHEMA public FROM PUBLIC; CREATE ROLE service LOGIN;
        GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO service",
    );
    let options = ["--database", &location_as(owner.directory.path(), "service")];

    owner.import(&options, [exported(&report(1, 1, "26.1.0"), 1, 1)]);
    let receiver = TestReceiver::beside(&owner, &options);
    wait_until(|| receiver.post(&["Idempotency-Key: 2"], &report(2, 2, "26.1.0")).is_stored());

    receiver.verify(2);
}

#[test]
fn migration_permission_error_suggests_the_missing_grant() {
    skip_unless!(Postgres);
    let owner = TestReceiver::start();
    owner.query(
        "CREATE ROLE newcomer LOGIN; CREATE SCHEMA empty; GRANT USAGE ON SCHEMA empty TO newcomer;
        ALTER ROLE newcomer SET search_path = empty",
    );
    let verify = ["verify", "--database", &location_as(owner.directory.path(), "newcomer")];

    let grant = "GRANT CREATE ON SCHEMA empty TO newcomer";
    let message = owner.fail(&verify);
    assert!(message.contains(grant), "{message}");
    owner.query(grant);
    owner.succeed(&verify);
}

#[test]
fn migration_by_a_non_owner_explains_how_to_run_it_as_the_owner() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let sql = |statement: &str| server.sql("postgres", statement);
    sql(include_str!("../data/postgres-bee869b.sql"));
    // Put the tables outside the owner's search path.
    sql(r#"ALTER SCHEMA public RENAME TO "Usage"; CREATE SCHEMA public;
        CREATE ROLE service LOGIN; ALTER ROLE service SET search_path = "Usage";
        GRANT ALL ON SCHEMA "Usage" TO service; GRANT ALL ON ALL TABLES IN SCHEMA "Usage" TO service"#);
    let receiver = TestReceiver::start();
    let owner_url = server.url("postgres");
    let verify = ["verify", "--database", &owner_url.replace("user=test", "user=service")];

    let message = receiver.fail(&verify);
    let command = r#"`PGOPTIONS='--search_path="Usage"' telemetry-receiver verify` once as their owner, test,"#;
    let grant = r#"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA "Usage" TO service"#;
    assert!(message.contains(command), "{message}");
    assert!(message.contains("--key-file"), "{message}");
    assert!(message.contains(grant), "{message}");

    sql(r#"CREATE ROLE reader LOGIN; ALTER ROLE reader SET search_path = "Usage";
        GRANT USAGE ON SCHEMA "Usage" TO reader; GRANT SELECT ON ALL TABLES IN SCHEMA "Usage" TO reader"#);
    let message = receiver.fail(&["export", "--database", &owner_url.replace("user=test", "user=reader")]);
    assert!(message.contains(r#"`GRANT SELECT ON ALL TABLES IN SCHEMA "Usage" TO reader`"#), "{message}");

    let mut as_owner = receiver.command(&["verify", "--database", &owner_url]);
    let output = as_owner.env("PGOPTIONS", r#"--search_path="Usage""#).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    sql(grant);
    receiver.succeed(&verify);
}

#[test]
fn a_read_only_role_can_export_hash_and_copy() {
    skip_unless!(Postgres);
    let owner = TestReceiver::start();
    owner.query("CREATE ROLE analyst LOGIN; GRANT SELECT ON ALL TABLES IN SCHEMA public TO analyst");
    let url = location_as(owner.directory.path(), "analyst");
    owner.import(&[], [exported(&report(1, 1, "26.1.0"), 1, 1)]);
    // These installations aren't assigned a number in `telemetry_installation` until today is rolled up.
    for (installation, node) in [(2, 2), (3, 3), (2, 4)] {
        let key = format!("Idempotency-Key: {node}");
        wait_until(|| owner.post(&[&key], &report(installation, node, "26.1.0")).is_stored());
    }

    assert_eq!(owner.export(&["--database", &url]).len(), 4);
    owner.succeed(&["hash", "some-installation", "--database", &url]);
    fs::write(owner.path("copy.sqlite"), "").unwrap();
    owner.succeed(&["copy", "--from", &url, "--to", "copy.sqlite"]);

    owner.succeed(&["key", "other.key"]);
    let message = owner.fail(&["export", "--database", &url, "--key-file", "other.key"]);
    assert!(message.contains("the key file doesn't match"), "{message}");
}

#[test]
fn export_works_on_a_standby() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let url = server.url("postgres");
    let receiver = TestReceiver::start();
    receiver.import(&["--database", &url], [exported(&report(1, 1, "26.1.0"), 1, 1)]);

    server.control("kill");
    fs::write(server.directory.join("data/standby.signal"), "").unwrap();
    server.control("start");

    assert_eq!(receiver.export(&["--database", &url]).len(), 1);
    let with_missing_primary = url.replace("host=", &format!("host={},", receiver.directory.path().display()));
    assert_eq!(receiver.export(&["--database", &with_missing_primary]).len(), 1);
}

#[test]
fn verify_survives_an_idle_in_transaction_timeout() {
    skip_unless!(Postgres);
    let owner = TestReceiver::start();
    owner.import(&[], [exported(&report(1, 1, "26.1.0"), 2, 1)]);
    owner.query("CREATE ROLE hasty LOGIN SUPERUSER; ALTER ROLE hasty SET idle_in_transaction_session_timeout = '1ms'");

    owner.succeed(&["verify", "--database", &location_as(owner.directory.path(), "hasty")]);
}
