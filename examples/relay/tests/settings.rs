//! The manual's examples of settings and options, in a sink that requires a password file.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::fs;
use std::path::{Path, PathBuf};

use acme_relay::RelayAddress;
use telemetry_core::testing::{self, PRODUCT};
use telemetry_core::{
    Builder, DeliverError, Delivery, Destination, OpenError, Receipt, Remote, RemoteSink, Setting, Sink, SinkContext,
    Sinks, Telemetry, register_option,
};

pub struct Database(pub u8);

impl Setting for Database {
    type Reader = Sinks; // or `Providers`
}

register_option! {
    name: "acme-relay-database",
    value_name: "NUMBER",
    help: "The database for reports.",
    parse: |text| text.parse().map(Database).map_err(|_| "expected 0 to 255"),
}

pub struct PasswordFile(pub PathBuf);

impl Setting for PasswordFile {
    type Reader = Sinks;
}

register_option! {
    name: "acme-relay-password-file",
    value_name: "FILE",
    help: "The file with the server's password.",
    parse: |path| Ok(PasswordFile(path.into())),
}

// Don't derive `Debug`, which would print the password.
pub struct Relay {
    address: RelayAddress,
    password: String,
}

impl Sink for Relay {
    type Channel = Remote;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        // `None` skips the sink.
        let Some(address) = cx.setting::<RelayAddress>().cloned() else { return Ok(None) };
        let Some(PasswordFile(path)) = cx.setting() else { return Ok(None) };

        let text = fs::read_to_string(path);
        let text = text.map_err(|error| OpenError::new(format!("can't read the password file: {error}")))?;
        Ok(Some(Self { address, password: text.trim_end().to_owned() }))
    }
}

impl RemoteSink for Relay {
    fn check(cx: &SinkContext) -> Result<(), OpenError> {
        if cx.setting::<RelayAddress>().is_some() && cx.setting::<PasswordFile>().is_none() {
            return Err(OpenError::new("no password is set. Fix: set --acme-relay-password-file"));
        }
        Ok(())
    }

    fn destination(cx: &SinkContext) -> Option<Destination> {
        cx.setting().map(|RelayAddress { host, port }| Destination::new("tcp", host, *port))
    }

    /// Returns the credentials instead of connecting, so that the tests can see them.
    async fn deliver(&mut self, _delivery: Delivery<Remote>) -> Result<Receipt, DeliverError> {
        Ok(Receipt::new(&format!("{}@{}", self.password, self.address.host)))
    }
}

#[test]
fn password_is_read_from_the_file() {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("relay-password");
    fs::write(&file, "secret\n").unwrap();

    let result = testing::deliver::<Relay>(with_address().setting(PasswordFile(file)));

    assert_eq!(result, Ok(Receipt::new("secret@localhost")));
}

#[test]
fn password_is_required_only_with_an_address() {
    let errors = |host: Builder| host.sink::<Relay>().check().unwrap_err().to_string();

    assert!(errors(with_address()).contains("no password is set"));
    assert!(!errors(Telemetry::builder(PRODUCT)).contains("no password is set"));
}

fn with_address() -> Builder {
    Telemetry::builder(PRODUCT).setting(RelayAddress::parse("localhost:7000").unwrap())
}
