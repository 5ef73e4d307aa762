//! The receiver shares its database with other schemas and programs.

use std::fs;

use telemetry_testkit::{Postgres, skip_unless, succeed};

use crate::database;
use crate::support::{TestReceiver, assert_contains, exported, fail, report, uuid};

#[test]
fn tables_are_found_later_in_the_search_path() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 1, 1)]);

    // The default search path begins with the role's name.
    receiver.query("CREATE SCHEMA test");

    receiver.verify(1);
    assert_eq!(receiver.export(&[]).len(), 1);
    let log = String::from_utf8(receiver.run(&["verify"]).stderr).unwrap();
    assert!(log.contains("Found the tables in schema public"), "{log}");
    assert!(!log.contains("Created"), "{log}");
    assert_contains(&receiver.log(), "Created the receiver's tables in schema public");
}

#[test]
fn inaccessible_tables_error_suggests_a_grant_or_a_separate_schema() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = TestReceiver::start();
    let url = |role| server.url("postgres").replace("user=test", &format!("user={role}"));
    receiver.import(&["--database", &url("test")], [exported(&report(1, 1, "26.1.0"), 1, 1)]);

    let alter_role = "ALTER ROLE staging IN DATABASE postgres SET search_path = staging";
    for (role, command, fix, reports) in [
        ("analyst", "export", "GRANT SELECT ON ALL TABLES IN SCHEMA public TO analyst", 1),
        ("second", "verify", "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO second", 1),
        ("staging", "verify", alter_role, 0),
    ] {
        server.sql("postgres", &format!("CREATE ROLE {role} LOGIN; CREATE SCHEMA AUTHORIZATION {role}"));
        let arguments = [command, "--database", &url(role)];

        let output = receiver.run(&arguments);
        let message = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(2), "{message}");
        assert!(message.contains(&format!("`{fix}`")), "{message}");

        server.sql("postgres", fix);
        receiver.succeed(&arguments);
        assert_eq!(receiver.export(&["--database", &url(role)]).len(), reports, "{role}");
    }
}

#[test]
fn foreign_sqlx_migrations_require_a_separate_schema() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    receiver.query(
        "CREATE SCHEMA shop; CREATE TABLE shop._sqlx_migrations (LIKE _sqlx_migrations);
        INSERT INTO shop._sqlx_migrations VALUES (20250301090000, 'customers', now(), TRUE, 'x', 1)",
    );
    let url = format!("{}&options=--search_path%3Down,shop", database::location(receiver.directory.path()));

    let message = receiver.fail(&["verify", "--database", &url]);
    assert!(message.contains("another program's migrations"), "{message}");

    receiver.query("UPDATE shop._sqlx_migrations SET version = 1");
    let message = receiver.fail(&["verify", "--database", &url]);
    assert!(message.contains("another program's migrations"), "{message}");

    receiver.query("CREATE SCHEMA own");
    receiver.succeed(&["verify", "--database", &url]);
}

#[test]
fn commands_that_need_reports_create_no_tables_in_another_schema() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    receiver.query("CREATE SCHEMA other");

    for command in [&["erase", "--installation", "a"][..], &["export"], &["hash", "a"], &["backup", "file"]] {
        let message = fail(receiver.command(command).env("PGOPTIONS", "--search_path=other"));

        assert_contains(&message, "can't find the receiver's tables");
        assert_eq!(receiver.query("SELECT count(*) FROM pg_tables WHERE schemaname = 'other'"), ["0"]);
    }
}

#[test]
fn commands_use_the_search_path_of_the_installed_service() {
    skip_unless!(Postgres);
    skip_unless!(Namespaces);
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 1, 1)]);
    receiver.query("ALTER SCHEMA public RENAME TO own; CREATE SCHEMA public");

    let mut variables = database::variables(receiver.directory.path());
    variables.push(("PGOPTIONS", "--search_path=own".to_owned()));
    let lines: Vec<_> = variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
    fs::create_dir_all(receiver.path("etc/telemetry-receiver")).unwrap();
    fs::write(receiver.path("etc/telemetry-receiver/telemetry-receiver.env"), lines.join("\n")).unwrap();

    let installed = ["unshare", "--mount", "/bin/sh", "-c", r#"/bin/mount --bind etc /etc && exec "$0" "$@""#];
    let mut erase = receiver.wrapped_command(&installed, &["erase", "--installation", &uuid(1)]);

    assert_eq!(succeed(erase.env_remove("TELEMETRY_RECEIVER_DATABASE")), "Erased 1 report\n");
}
