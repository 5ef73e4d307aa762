//! Runs the provider against a small server on this machine.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;
use std::{fs, thread};

use acme_store::{AcmeStore, Address, PasswordFile, StoreProvider};
use telemetry_core::testing::{self, PRODUCT};
use telemetry_core::{Builder, CollectError, Reading, Report, Telemetry};
use tempfile::NamedTempFile;

/// Only a failing test waits this long.
const TIMEOUT: Duration = Duration::from_secs(30);

#[test]
fn section_is_collected() {
    let store = Store::start();

    let section = testing::collect_in(store.host(), &StoreProvider);

    assert_eq!(section, Ok(AcmeStore { version: "15.18".parse().unwrap(), size: Reading::Value(4096) }));
}

#[test]
fn new_password_takes_effect_without_a_restart() {
    let store = Store::start();
    fs::write(&store.password_file, "outdated\n").unwrap();
    let telemetry = store.host().provider(StoreProvider).start();

    let wrong_password = CollectError::Unauthenticated("the store rejected the password");
    assert_eq!(*report(&telemetry).absent()[0].cause(), wrong_password.into());

    fs::write(&store.password_file, "secret\n").unwrap();
    assert!(report(&telemetry).text().contains("acmeStore"));
}

/// `?` would convert the I/O error to `NotThere`, which causes no warning.
#[test]
fn missing_password_file_is_a_failure() {
    let store = Store::start();
    fs::remove_file(&store.password_file).unwrap();

    let section = testing::collect_in(store.host(), &StoreProvider);

    assert_eq!(section, Err(CollectError::Denied("can't read the password file")));
}

#[test]
fn silent_server_leaves_no_connection_behind() {
    let store = Store::hanging_once_at(Some("VERSION"));
    let telemetry = store.host().provider(StoreProvider).start();

    assert_eq!(report(&telemetry).absent()[0].to_string(), "acmeStore (timed out after 10 s)");
    assert!(store.disconnects.recv_timeout(TIMEOUT).is_ok(), "the connection is still open");
    assert!(report(&telemetry).text().contains("acmeStore"));
}

#[test]
fn slow_optional_query_omits_only_its_field() {
    let store = Store::hanging_once_at(Some("SIZE"));
    let telemetry = store.host().provider(StoreProvider).start();

    assert_eq!(report(&telemetry).absent()[0].to_string(), "acmeStore.size (the query timed out)");
    assert!(store.disconnects.recv_timeout(TIMEOUT).is_ok(), "the connection is still open");
}

/// Collects a report while telemetry keeps running, because stopping it would close even a leaked connection.
fn report(telemetry: &Telemetry) -> Report {
    telemetry.preview().wait(TIMEOUT).unwrap().unwrap().into_report()
}

/// A server whose password is `secret`.
struct Store {
    address: String,
    password_file: NamedTempFile,
    /// Receives a message whenever a client closes its connection.
    disconnects: Receiver<()>,
}

impl Store {
    fn start() -> Self {
        Self::hanging_once_at(None)
    }

    /// Starts a server that never responds to `query` on its first connection.
    fn hanging_once_at(mut query: Option<&'static str>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();

        let (disconnected, disconnects) = mpsc::channel();
        thread::spawn(move || {
            for stream in listener.incoming() {
                serve(&stream.unwrap(), query.take());
                let _ = disconnected.send(());
            }
        });

        let password_file = NamedTempFile::new().unwrap();
        fs::write(&password_file, "secret\n").unwrap();
        Self { address, password_file, disconnects }
    }

    fn host(&self) -> Builder {
        let password_file = PasswordFile(self.password_file.path().to_owned());
        Telemetry::builder(PRODUCT).setting(Address(self.address.clone())).setting(password_file)
    }
}

/// Responds to requests until the client closes the connection.
fn serve(mut stream: &TcpStream, ignored_query: Option<&str>) {
    for request in BufReader::new(stream).lines().map_while(Result::ok) {
        let response = match request.as_str() {
            query if Some(query) == ignored_query => continue,
            "AUTH secret" => "OK\n",
            "VERSION" => "15.18 (Debian 15.18-0+deb12u1)\n",
            "SIZE" => "4096\n",
            _ => "DENIED\n",
        };
        stream.write_all(response.as_bytes()).unwrap();
    }
}
