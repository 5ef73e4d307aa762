//! Command-line and configuration errors. Each is reported in one line that says how to fix it.

use std::ffi::OsStr;
use std::fs;
use std::net::TcpListener;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use serde_json::json;
use telemetry_testkit::{Page, succeed};

use crate::support::{self, TestReceiver, assert_contains, command, write_database};

/// Runs a command that must fail, and returns its one-line error message.
#[track_caller]
fn fail(directory: &Path, arguments: &str) -> String {
    support::fail(command(directory, directory, &[]).args(arguments.split(' ')))
}

#[test]
fn without_a_command_the_receiver_lists_its_commands() {
    let directory = tempfile::tempdir().unwrap();
    let output = command(directory.path(), directory.path(), &[]).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8(output.stderr).unwrap().contains("  serve "));
}

#[test]
fn configuration_errors_are_reported_in_one_line() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let certified = rcgen::generate_simple_self_signed(["a.example".to_owned()]).unwrap();
    let other = rcgen::generate_simple_self_signed(["b.example".to_owned()]).unwrap();
    for (name, text) in [
        ("text", "Some text.\n".to_owned()),
        ("empty", "\r\n".to_owned()),
        ("cert.pem", certified.cert.pem()),
        ("other.pem", other.signing_key.serialize_pem()),
        ("field.json", r#"[{"path":"acme.users","type":"numbr","meaning":"Users."}]"#.to_owned()),
    ] {
        fs::write(directory.join(name), text).unwrap();
    }
    write_database(&directory.join("other.sqlite"), "CREATE TABLE song (title TEXT)");
    write_database(&directory.join("lost.sqlite"), "CREATE TABLE receipt (key TEXT)");
    for (options, expected) in [
        ("--lisen 127.0.0.1:0", "'--listen'"),
        ("--listen localhost", "an IP address and port"),
        ("--dashboard 0.0.0.0:0", "--password-file"),
        ("--database other.sqlite", "another program"),
        ("--database text", "another program"),
        ("--database none/telemetry.sqlite", "its directory exists"),
        ("--database /proc/telemetry.sqlite", "writable"),
        ("--database lost.sqlite", "set --key-file to this database's key file"),
        ("--key-file text", "invalid key file"),
        ("--token-file empty", "is empty"),
        ("--token-file none", "can't read none"),
        ("--catalogue text", "not valid JSON"),
        ("--answer none", "can't read none"),
        ("--country-header CF:Country", "invalid HTTP header name"),
        ("--catalogue field.json", "expected one of `flag`, `count`"),
        ("--tls-cert cert.pem", "--tls-key"),
        ("--tls-cert text --tls-key other.pem", "no valid certificate found in text"),
        ("--tls-cert cert.pem --tls-key text", "no valid private key found in text"),
        ("--tls-cert cert.pem --tls-key other.pem", "doesn't match the first certificate"),
        ("--retention 90", "90d"),
    ] {
        let arguments = format!("serve --listen 127.0.0.1:0 --dashboard 127.0.0.1:0 {options}");
        let arguments = match options.split_once(' ') {
            Some(("--listen", _)) => arguments.replace("--listen 127.0.0.1:0 ", ""),
            Some(("--dashboard", _)) => arguments.replace("--dashboard 127.0.0.1:0 ", ""),
            _ => arguments,
        };
        let message = fail(directory, &arguments);
        assert!(message.contains(expected), "{arguments}: {message}");
    }
    assert!(fail(directory, "verfiy").contains("'verify'"));

    let receiver = TestReceiver::start();
    receiver.succeed(&["key", "other.key"]);
    for (arguments, expected) in [
        (["verify", "--key-file", "other.key"], "key file doesn't match"),
        (["verify", "--key-file", "log"], "invalid key file"),
        (["verify", "--database", "none.sqlite"], "none.sqlite: the file doesn't exist"),
    ] {
        let message = receiver.fail(&arguments);
        assert!(message.contains(expected), "{message}");
    }
    assert!(!receiver.path("none.sqlite").exists());
}

#[test]
fn unknown_option_is_reported_beside_a_non_utf8_argument() {
    let directory = tempfile::tempdir().unwrap();
    let mut import = command(directory.path(), directory.path(), &[]);

    let message = support::fail(import.arg("import").arg(OsStr::from_bytes(b"caf\xe9.csv")).arg("--typo"));

    assert!(message.contains("'--typo'"), "{message}");
}

/// systemd restarts the service after exit code 1. The port may still be held by a receiver that is shutting down.
#[test]
fn transient_failures_exit_with_code_1_so_systemd_restarts() {
    let directory = tempfile::tempdir().unwrap();
    let occupied = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = occupied.local_addr().unwrap().to_string();
    let mut serve = command(directory.path(), directory.path(), &[]);
    let output = serve.args(["serve", "--listen", &address, "--dashboard", "127.0.0.1:0"]).output().unwrap();
    let message = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.code() == Some(1) && message.contains("use a different address or port"), "{message}");
    let unit = Page::read("packaging/telemetry-receiver.service").unwrap().text;
    assert!(unit.contains("\nRestart=on-failure\n") && unit.contains("\nRestartPreventExitStatus=2\n"));
}

/// Windows editors often save files this way.
#[test]
fn configuration_files_may_use_a_bom_and_crlf() {
    let catalogue = "\u{feff}[\r\n{\"path\":\"acme.users\",\"type\":\"count\",\"meaning\":\"Users.\"}\r\n]\r\n";
    let tokens = "\u{feff}first\r\nsecond\r\n";
    let receiver = TestReceiver::with_files(&[("--catalogue", catalogue), ("--token-file", tokens)], &[]);
    for (header, status) in [("Bearer first", 202), ("bearer second", 202), ("Bearer other", 401)] {
        let response = receiver.post(&[&format!("Authorization: {header}")], &json!({ "acme": { "users": 5 } }));
        assert_eq!(response.status, status, "{header}: {}", response.body);
    }
}

/// Imports nothing into the default database, with one environment variable, and returns the warnings.
fn warnings_with(directory: &Path, name: &str, value: &str) -> String {
    let mut import = command(directory, directory, &[]);
    import.env_remove("TELEMETRY_RECEIVER_DATABASE");
    let output = import.args(["import", "-", "--database", "telemetry.sqlite"]).env(name, value).output().unwrap();

    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn empty_variable_is_not_called_unknown() {
    let directory = tempfile::tempdir().unwrap();

    assert_eq!(warnings_with(directory.path(), "TELEMETRY_RECEIVER_TOKEN_FILE", ""), "");
}

#[test]
fn key_variable_gets_the_key_file_as_a_suggestion() {
    let directory = tempfile::tempdir().unwrap();

    let warnings = warnings_with(directory.path(), "TELEMETRY_RECEIVER_KEY", "secret");

    assert_contains(&warnings, "did you mean TELEMETRY_RECEIVER_KEY_FILE?");
}

#[test]
fn quoted_path_is_used_with_one_warning() {
    let receiver = TestReceiver::start();

    for (name, warnings) in [("\"a.sqlite\"", 1), ("'b.sqlite'", 1), ("jo's.sqlite", 0)] {
        let notes = receiver.notes(&["import", "-", "--database", name]);

        assert_eq!(notes.matches("--database path starts with a quote").count(), warnings, "{notes}");
        assert!(receiver.path(name).exists());
    }
}

#[test]
fn serve_warns_about_a_quoted_path() {
    let receiver = TestReceiver::with(&["--key-file", "'key'"]);

    assert_contains(&receiver.log(), "--key-file path starts with a quote");
}

#[test]
fn directory_in_place_of_the_database_is_named() {
    let directory = tempfile::tempdir().unwrap();
    fs::create_dir(directory.path().join("data")).unwrap();

    assert_contains(&fail(directory.path(), "serve --database data"), "data: the path is a directory");
}

#[test]
fn unexpanded_variable_is_not_a_database_name_unless_the_file_exists() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();

    for name in ["$URL", "${URL}", "${{Postgres.URL}}", "$(URL)"] {
        assert_contains(&fail(directory, &format!("import - --database {name}")), "a variable wasn't expanded");
    }

    fs::write(directory.join("$URL"), "").unwrap();
    succeed(command(directory, directory, &[]).args(["import", "-", "--database", "$URL"]));
}

#[test]
fn empty_or_foreign_database_variable_causes_a_warning_for_a_new_file() {
    for (name, value) in [("TELEMETRY_RECEIVER_DATABASE", ""), ("DATABASE_URL", "postgres:///telemetry")] {
        let wrapper = ["/usr/bin/env", "--unset=TELEMETRY_RECEIVER_DATABASE", &format!("{name}={value}")];
        let receiver = TestReceiver::wrapped(&wrapper, &[]);
        assert_contains(&receiver.log(), "Creating the default SQLite database");

        let directory = tempfile::tempdir().unwrap();
        assert_contains(&warnings_with(directory.path(), name, value), "Creating the default SQLite database");
        assert_eq!(warnings_with(directory.path(), name, value), "");
    }
}
