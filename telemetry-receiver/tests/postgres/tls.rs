//! TCP and TLS between the receiver and its database.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use telemetry_testkit::{Authority, Flaw, Postgres, ReservedPort, skip_unless, succeed, wait_until};

use crate::support::{TestReceiver, fail, report};

const PASSWORD: &str = "g3heim";

/// Runs `verify` with the given URL parameters and environment variables, and returns its output.
fn verify(receiver: &TestReceiver, port: &str, parameters: &str, variables: &[(&str, &Path)]) -> String {
    let url = format!("postgres://test:{PASSWORD}@127.0.0.1:{port}/postgres?{parameters}");
    let mut command = receiver.command(&["verify"]);
    command.env("TELEMETRY_RECEIVER_DATABASE", url).envs(variables.iter().copied());
    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(!text.contains(PASSWORD), "{text}");
    text
}

const VERIFIED: &str = "Recounted 0 reports from 0 days: totals are correct up to yesterday (today's aren't checked)\n";
const UNKNOWN_CA: &str = "unknown certificate authority). Fix: check sslmode, sslrootcert";

#[test]
fn server_certificate_is_verified() {
    skip_unless!(Postgres);
    let ca = Authority::new().unwrap();
    let other = Authority::new().unwrap();
    let reserved = ReservedPort::new().unwrap();
    let port = reserved.number().to_string();
    let server = Postgres::encrypted(&port, &ca.certificate(Flaw::None).unwrap());
    let receiver = TestReceiver::start();

    let [right, wrong, none, system] = [ca.file(), other.file(), Path::new("/none.pem"), Path::new("system")];
    let with = |mode: &str, file: &Path| format!("sslmode={mode}&sslrootcert={}", file.display());
    for (parameters, variables, expected) in [
        (&*with("verify-full", right), &[][..], VERIFIED),
        (&with("verify-full", none), &[], "can't read the sslrootcert file /none.pem"),
        // As in psql, `sslrootcert` replaces the system CAs, and makes even `require` verify the certificate.
        (&with("require", wrong), &[("SSL_CERT_FILE", right)], UNKNOWN_CA),
        (&with("verify-ca", wrong), &[("SSL_CERT_FILE", right)], UNKNOWN_CA),
        (&with("verify-full", wrong), &[("SSL_CERT_FILE", right)], UNKNOWN_CA),
        // `SSL_CERT_FILE` sets the system CAs.
        ("sslrootcert=system", &[("SSL_CERT_FILE", right)], VERIFIED),
        ("sslrootcert=system", &[("SSL_CERT_FILE", wrong)], UNKNOWN_CA),
        ("", &[("SSL_CERT_FILE", right), ("PGSSLROOTCERT", system)], VERIFIED),
        ("", &[("SSL_CERT_FILE", wrong), ("PGSSLROOTCERT", system)], UNKNOWN_CA),
        ("sslmode=verify-full", &[("SSL_CERT_FILE", wrong), ("PGSSLROOTCERT", right)], VERIFIED),
        ("sslmode=verify-full", &[("SSL_CERT_FILE", right), ("PGSSLROOTCERT", wrong)], UNKNOWN_CA),
        ("sslmode=verify-full", &[("PGSSLROOTCERT", none)], "can't read the sslrootcert file /none.pem"),
        // The URL takes precedence over `PGSSLROOTCERT`.
        ("sslrootcert=system", &[("SSL_CERT_FILE", right), ("PGSSLROOTCERT", wrong)], VERIFIED),
    ] {
        let text = verify(&receiver, &port, parameters, variables);
        assert!(text.contains(expected), "{parameters} {variables:?}: {text}");
    }

    server.set("ssl", "off");
    let text = verify(&receiver, &port, "sslmode=require", &[]);
    assert!(text.contains("does not support TLS"), "{text}");
}

#[test]
fn only_verify_full_rejects_a_hostname_mismatch() {
    skip_unless!(Postgres);
    let ca = Authority::new().unwrap();
    let reserved = ReservedPort::new().unwrap();
    let port = reserved.number().to_string();
    let _server = Postgres::encrypted(&port, &ca.certificate(Flaw::WrongName).unwrap());
    let receiver = TestReceiver::start();

    for (mode, expected) in [("verify-full", "not valid for name"), ("require", VERIFIED), ("verify-ca", VERIFIED)] {
        let parameters = format!("sslmode={mode}&sslrootcert={}", ca.file().display());
        let text = verify(&receiver, &port, &parameters, &[]);
        assert!(text.contains(expected), "{mode}: {text}");
    }
}

#[test]
fn renewed_ca_is_used_without_a_restart() {
    skip_unless!(Postgres);
    let old = Authority::new().unwrap();
    let new = Authority::new().unwrap();
    let reserved = ReservedPort::new().unwrap();
    let port = reserved.number().to_string();
    let server = Postgres::encrypted(&port, &old.certificate(Flaw::None).unwrap());
    let url =
        format!("postgres://test@127.0.0.1:{port}/postgres?sslmode=verify-full&sslrootcert={}", old.file().display());
    let receiver = TestReceiver::with(&["--database", &url]);
    wait_until(|| receiver.post(&[], &report(1, 1, "26.1.0")).is_stored());

    fs::copy(new.file(), old.file()).unwrap();
    replace_certificate(&server, new.certificate(Flaw::None).unwrap().pem());
    server.disconnect_clients();

    wait_until(|| receiver.post(&[], &report(2, 2, "26.1.0")).is_stored());
}

#[test]
fn certificate_errors_explain_the_cause() {
    skip_unless!(Postgres, OpenSsl);
    let ca = Authority::new().unwrap();
    let reserved = ReservedPort::new().unwrap();
    let port = reserved.number().to_string();
    let server = Postgres::encrypted(&port, &ca.certificate(Flaw::None).unwrap());
    let receiver = TestReceiver::start();

    // Before OpenSSL 3.2, which added `-x509v1`, any certificate without extensions had version 1.
    let request =
        "openssl req -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=db -config /dev/null -keyout -";
    let version_1 = Command::new("sh").args(["-c", &format!("{request} -x509v1 || {request} -x509")]).output().unwrap();

    let parameters = format!("sslmode=verify-ca&sslrootcert={}", ca.file().display());
    for (pem, expected) in [
        (str::from_utf8(&version_1.stdout).unwrap(), "X.509 v1"),
        (ca.certificate(Flaw::OfAuthority).unwrap().pem(), "CA:FALSE"),
        (ca.certificate(Flaw::Expired).unwrap().pem(), "has expired). Fix: renew it"),
        // The driver reports a short key like this wrong signature.
        (ca.again().unwrap().certificate(Flaw::None).unwrap().pem(), "an RSA key is shorter than 2,048 bits"),
    ] {
        replace_certificate(&server, pem);
        let text = verify(&receiver, &port, &parameters, &[]);
        assert!(text.contains(expected), "{expected}: {text}");
    }
}

#[test]
fn sslmode_allow_uses_tls_if_the_server_requires_it() {
    skip_unless!(Postgres);
    let ca = Authority::new().unwrap();
    let reserved = ReservedPort::new().unwrap();
    let port = reserved.number().to_string();
    let server = Postgres::encrypted(&port, &ca.certificate(Flaw::None).unwrap());
    let receiver = TestReceiver::start();

    for connection_type in ["hostnossl", "hostssl"] {
        let rules = format!("local all all trust\n{connection_type} all all 127.0.0.1/32 trust\n");
        fs::write(server.directory.join("data/pg_hba.conf"), rules).unwrap();
        // Changing any setting reloads the rules, and waits for that.
        server.set("log_line_prefix", connection_type);

        let text = verify(&receiver, &port, "sslmode=allow", &[]);
        assert!(text.contains(VERIFIED), "{connection_type}: {text}");
    }
}

#[test]
fn hostaddr_takes_precedence_over_a_socket() {
    skip_unless!(Postgres);
    let ca = Authority::new().unwrap();
    let reserved = ReservedPort::new().unwrap();
    let port = reserved.number().to_string();
    let _server = Postgres::encrypted(&port, &ca.certificate(Flaw::None).unwrap());
    let receiver = TestReceiver::start();

    // Nothing listens in this directory.
    let socket = receiver.directory.path().to_str().unwrap();
    let encoded = socket.replace('/', "%2F");
    for (url, address) in [
        (format!("postgres:///postgres?user=test&port={port}&hostaddr=127.0.0.1"), ""),
        (format!("postgres:///postgres?user=test&port={port}"), "127.0.0.1"),
        (format!("postgres://test@/postgres?hostaddr=127.0.0.1&host={socket}&port={port}"), ""),
        (format!("postgres://test@{encoded}:{port}/postgres"), "127.0.0.1"),
    ] {
        let mut command = receiver.command(&["verify", "--database", &url]);
        command.env("PGHOST", socket).env("PGHOSTADDR", address);
        assert_eq!(succeed(&mut command), VERIFIED, "{url}");
    }

    let url = format!("postgres://test@127.0.0.1:{port}/postgres");
    let error = fail(receiver.command(&["verify", "--database", &url]).env("PGHOSTADDR", "db1"));
    assert!(error.contains("invalid database URL or PGHOSTADDR"), "{error}");
}

#[test]
fn invalid_connection_settings_are_refused_unless_the_url_overrides_them() {
    skip_unless!(Postgres);
    let reserved = ReservedPort::new().unwrap();
    let port = reserved.number().to_string();
    let server = Postgres::encrypted(&port, &Authority::new().unwrap().certificate(Flaw::None).unwrap());
    let receiver = TestReceiver::start();

    let modes = "disable, allow, prefer, require, verify-ca or verify-full";
    let invalid_variable = format!("invalid PGSSLMODE: expected {modes}");
    let invalid_parameter = format!("invalid sslmode in the database URL: expected {modes}");
    let unknown_parameter = format!("unknown TLS parameter in the database URL: expected sslmode, with {modes}");
    let not_utf8 = Path::new(OsStr::from_bytes(b"\xff"));

    for (parameters, variables, expected) in [
        ("", &[("PGSSLMODE", Path::new("verify_full"))][..], invalid_variable.as_str()),
        ("", &[("PGSSLMODE", Path::new("required"))], &invalid_variable),
        ("", &[("PGSSLMODE", Path::new(""))], &invalid_variable),
        ("sslmode=verify_full", &[], &invalid_parameter),
        ("ssl-mode=verify-full", &[], &unknown_parameter),
        ("sslMode=verify-full", &[], &unknown_parameter),
        ("ssl=true", &[], &unknown_parameter),
        ("useSSL=true", &[], &unknown_parameter),
        ("tls=true", &[], &unknown_parameter),
        ("sslmode=require&ssl=true", &[], VERIFIED),
        ("sslsni=0", &[("PGSSLMODE", Path::new("require"))], VERIFIED),
        ("", &[("PGOPTIONS", not_utf8)], "invalid PGOPTIONS: expected UTF-8 text"),
        ("sslmode=require", &[("PGSSLMODE", Path::new("required")), ("PGPORT", Path::new("1,2"))], VERIFIED),
    ] {
        let text = verify(&receiver, &port, parameters, variables);
        assert!(text.contains(expected), "{parameters} {variables:?}: {text}");
    }

    let without_port = format!("postgres://test@/postgres?host={}", server.directory.display());
    let error = fail(receiver.command(&["verify", "--database", &without_port]).env("PGPORT", "54e2"));
    assert!(error.contains("invalid PGPORT: expected one port number"), "{error}");
}

#[test]
fn sslmode_is_ignored_on_a_socket() {
    skip_unless!(Postgres);
    let ca = Authority::new().unwrap();
    let reserved = ReservedPort::new().unwrap();
    let port = reserved.number().to_string();
    let server = Postgres::encrypted(&port, &ca.certificate(Flaw::None).unwrap());
    let receiver = TestReceiver::start();
    let verify = |url: &str, host: &str, mode: &str| {
        let mut command = receiver.command(&["verify", "--database", url]);
        command.env("PGHOST", host).env("PGPORT", &port).env("PGSSLMODE", mode);
        command
    };

    let socket = server.directory.to_str().unwrap();
    let encoded = socket.replace('/', "%2F");
    for (url, host, mode) in [
        ("postgres://test@/postgres?sslmode=require", socket, "prefer"),
        ("postgres://test@/postgres", socket, "require"),
        ("postgres:///postgres?user=test", socket, "verify-full"),
        (&format!("postgres://test@/postgres?host={socket}&sslmode=verify-full&sslrootcert=system"), "", "prefer"),
        (&format!("postgres://test@{encoded}/postgres"), "", "require"),
    ] {
        assert_eq!(succeed(&mut verify(url, host, mode)), VERIFIED, "{url} {host} {mode}");
    }

    // An address replaces the socket, so the certificate is verified.
    let error = fail(&mut verify("postgres://test@/postgres?hostaddr=127.0.0.1", socket, "verify-full"));
    assert!(error.contains(UNKNOWN_CA), "{error}");
}

#[test]
fn pghost_applies_to_a_url_that_has_a_user_but_no_host() {
    skip_unless!(Postgres);
    let ca = Authority::new().unwrap();
    let reserved = ReservedPort::new().unwrap();
    let port = reserved.number().to_string();
    let server = Postgres::encrypted(&port, &ca.certificate(Flaw::WrongName).unwrap());
    let receiver = TestReceiver::start();
    let verify = |url: &str, host: &str| {
        let mut command = receiver.command(&["verify", "--database", url]);
        command.env("PGHOST", host).env("PGPORT", &port).env("PGPASSFILE", receiver.path("passwords"));
        command
    };

    // Nothing listens in the receiver's directory, whereas the server would accept a connection to localhost.
    let no_socket = receiver.directory.path().to_str().unwrap();
    let socket = server.directory.to_str().unwrap();
    fail(&mut verify("postgres://test@/postgres", no_socket));
    for (url, host) in [
        ("postgres://test@/postgres", socket),
        ("postgres://test@/postgres", &format!("{no_socket},{socket}")),
        ("postgres://test@127.0.0.1/postgres", no_socket),
        ("postgres://test@/postgres?host=127.0.0.1", no_socket),
    ] {
        assert_eq!(succeed(&mut verify(url, host)), VERIFIED, "{url} {host}");
    }

    // Both the password and the certificate are only for this name.
    server.sql("postgres", "CREATE ROLE guarded LOGIN SUPERUSER PASSWORD 'g3heim'");
    let rules = "local all all trust\nhost all all 127.0.0.1/32 scram-sha-256\n";
    fs::write(server.directory.join("data/pg_hba.conf"), rules).unwrap();
    server.set("log_line_prefix", "reloaded");
    fs::write(receiver.path("passwords"), "elsewhere.example:*:*:guarded:g3heim\n").unwrap();
    fs::set_permissions(receiver.path("passwords"), fs::Permissions::from_mode(0o600)).unwrap();

    let ca_file = ca.file().display();
    let url = format!("postgres://guarded@/postgres?hostaddr=127.0.0.1&sslmode=verify-full&sslrootcert={ca_file}");
    assert_eq!(succeed(&mut verify(&url, "elsewhere.example")), VERIFIED);
}

#[test]
fn socket_directory_in_pghost_selects_the_pgpass_line() {
    skip_unless!(Postgres);
    let ca = Authority::new().unwrap();
    let reserved = ReservedPort::new().unwrap();
    let port = reserved.number().to_string();
    let server = Postgres::encrypted(&port, &ca.certificate(Flaw::None).unwrap());
    server.sql("postgres", r#"CREATE ROLE "r&d+ops" LOGIN SUPERUSER PASSWORD 'g3heim'"#);
    let rules = "local all test trust\nlocal all all scram-sha-256\n";
    fs::write(server.directory.join("data/pg_hba.conf"), rules).unwrap();
    server.set("log_line_prefix", "reloaded");

    let receiver = TestReceiver::start();
    let socket = server.directory.to_str().unwrap();
    let passwords = receiver.path("passwords");
    fs::write(&passwords, format!("localhost:*:*:*:wrong\n{socket}:*:*:r&d+ops:g3heim\n")).unwrap();
    fs::set_permissions(&passwords, fs::Permissions::from_mode(0o600)).unwrap();

    let verify = |url: &str, host: &str| {
        let mut command = receiver.command(&["verify", "--database", url]);
        command.env("PGHOST", host).env("PGPORT", &port).env("PGPASSFILE", &passwords);
        command
    };

    let no_socket = receiver.directory.path().to_str().unwrap();
    let with_parameter = format!("postgres://r&d+ops@/postgres?host={socket}");
    for (url, host) in [
        ("postgres://r&d+ops@/postgres", socket),
        ("postgres://r%26d%2Bops@/postgres", socket),
        ("postgres://r&d+ops@/postgres", &format!("{no_socket},{socket}")),
        (&with_parameter, ""),
        (&format!("postgres:///postgres?user=r%26d%2Bops&host={socket}"), no_socket),
        (&format!("postgres://r&d+ops@{}/postgres", socket.replace('/', "%2F")), ""),
    ] {
        assert_eq!(succeed(&mut verify(url, host)), VERIFIED, "{url} {host}");
    }

    // As in `psql`, the variable takes precedence over the file, and a file that others can read is ignored.
    assert!(fail(verify(&with_parameter, "").env("PGPASSWORD", "wrong")).contains("password authentication failed"));
    fs::set_permissions(&passwords, fs::Permissions::from_mode(0o640)).unwrap();
    assert!(!verify(&with_parameter, "").output().unwrap().status.success());
}

fn replace_certificate(server: &Postgres, pem: &str) {
    server.set("ssl", "off");
    fs::write(server.directory.join("data/server.pem"), pem).unwrap();
    server.set("ssl", "on");
}
