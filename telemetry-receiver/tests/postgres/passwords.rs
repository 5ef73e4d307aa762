//! Supplying the database password, and keeping it out of all output.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use telemetry_testkit::{Postgres, skip_unless, wait_until};

use crate::database;
use crate::support::{TestReceiver, fail, report};

/// The password `g3+heim!`, URL-encoded. `psql` doesn't decode the plus as a space.
const PASSWORD: &str = "g3+heim%21";

/// Runs a command and returns its exit code and combined stdout and stderr.
fn run(command: &mut Command) -> (Option<i32>, String) {
    let output = command.output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8(text).unwrap())
}

#[test]
fn password_is_read_from_the_environment_or_a_passfile() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    let directory = receiver.directory.path();
    database::query(directory, "CREATE ROLE guarded LOGIN SUPERUSER PASSWORD 'g3+heim!'");

    let [(_, url), _] = database::variables(directory).try_into().unwrap();
    let url = url.replace("user=test", "user=guarded");
    let with_password = url.replace("postgres://", &format!("postgres://guarded:{PASSWORD}@localhost"));
    let verify = |database: &str| {
        let mut command = receiver.command(&["verify"]);
        command.env("TELEMETRY_RECEIVER_DATABASE", database);
        command
    };

    let file = receiver.path("passwords");
    fs::write(&file, "*:*:*:guarded:g3+heim!\n").unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();

    assert_eq!(run(&mut verify(&with_password)).0, Some(0));
    assert_eq!(run(&mut verify(&format!("{url}&password={PASSWORD}"))).0, Some(0));
    assert_eq!(run(verify(&url).env("PGPASSWORD", "g3+heim!")).0, Some(0));
    assert_eq!(run(verify(&url).env("PGPASSFILE", &file)).0, Some(0));

    let (code, text) = run(verify(&url).env("PGPASSWORD", "wr0ng"));
    assert!(code == Some(2) && text.contains("password authentication failed") && !text.contains("wr0ng"), "{text}");
}

#[test]
fn errors_and_help_never_reveal_the_password() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();

    for database in [
        format!("postgres://u:{PASSWORD}@localhost/db"),
        format!("postgres:///db?password={PASSWORD}"),
        format!("postgres//u:{PASSWORD}@localhost/db"),
    ] {
        let (code, text) = run(&mut receiver.command(&["verify", "--database", &database]));
        assert!(code == Some(2) && text.contains("PGPASSWORD") && !text.contains(PASSWORD), "{text}");
    }

    for database in [
        format!("postgres://u:{PASSWORD}@local host/db"),
        format!("postgres//u:{PASSWORD}@localhost/db"),
        // Without the `host` parameter, the receiver would try to resolve `u` as a host name.
        format!("postgres://u:1?{PASSWORD}@localhost/db&host={}", receiver.directory.path().display()),
    ] {
        let (code, text) = run(receiver.command(&["verify"]).env("TELEMETRY_RECEIVER_DATABASE", &database));
        assert!(code == Some(2) && !text.contains(PASSWORD), "{text}");
        let (_, text) = run(receiver.command(&["serve", "--help"]).env("TELEMETRY_RECEIVER_DATABASE", &database));
        assert!(!text.contains(PASSWORD), "{text}");
    }
}

#[test]
fn a_renewed_password_file_is_used_without_a_restart() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    server.sql("postgres", "CREATE ROLE guarded LOGIN SUPERUSER PASSWORD 'old'");
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "*:*:*:guarded:old\n").unwrap();
    let url = server.url("postgres").replace("user=test", "user=guarded");
    let variable = format!("PGPASSFILE={}", file.path().display());
    let receiver = TestReceiver::wrapped(&["/usr/bin/env", &variable], &["--database", &url]);

    fs::write(&file, "*:*:*:guarded:new\n").unwrap();
    server.sql("postgres", "ALTER ROLE guarded PASSWORD 'new'");
    server.disconnect_clients();

    wait_until(|| receiver.post(&[], &report(1, 1, "26.1.0")).is_stored());
    // On the first day, the dashboard triggers a rollup, so the connection used for locking must reconnect too.
    wait_until(|| receiver.get("/").status == 200);
    wait_until(|| receiver.days().len() == 1);
}

#[test]
fn a_keyword_connection_string_is_rejected_unless_it_is_a_file() {
    let receiver = TestReceiver::start();
    let keywords = "host=localhost password=g3heim";
    fs::write(receiver.path("empty"), "").unwrap();

    for arguments in [
        &["verify", "--database", keywords][..],
        &["import", "empty", "--database", "connect_timeout=5 password = g3heim"],
        &["copy", "--from", keywords, "--to", "other"],
    ] {
        let message = fail(&mut receiver.command(arguments));
        assert!(message.contains("postgres://USER@HOST/NAME"), "{message}");
        assert!(!message.contains("g3heim"), "{message}");
    }

    fs::write(receiver.path(keywords), "").unwrap();
    receiver.succeed(&["verify", "--database", keywords, "--key-file", "telemetry.key"]);
}

#[test]
fn malformed_passfile_line_is_not_logged() {
    skip_unless!(Postgres);
    let receiver = TestReceiver::start();
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "*:*:*:g3heim\"g3heim\n").unwrap();

    let (_, text) = run(receiver.command(&["verify"]).env("PGPASSFILE", file.path()));

    assert!(text.contains("Malformed line in pgpass file"), "{text}");
    assert!(!text.contains("g3heim"), "{text}");
}
