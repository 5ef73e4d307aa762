//! The manual's examples of settings and options, in a sink that requires a password file.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::{fs, io};

use acme_relay::RelayAddress;
use telemetry_core::testing::{self, PRODUCT};
use telemetry_core::{
    Builder, DeliverError, Delivery, Destination, OpenError, Receipt, Remote, RemoteSink, Setting, Sink, SinkContext,
    Sinks, Telemetry, register_option,
};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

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

    /// Only logs in, because the crate's own sink shows the rest. Receipts are logged, so this one omits the password.
    async fn deliver(&mut self, _delivery: Delivery<Remote>) -> Result<Receipt, DeliverError> {
        let mut stream = TcpStream::connect(format!("{}:{}", self.address.host, self.address.port)).await?;
        stream.write_all(format!("AUTH {}\n", self.password).as_bytes()).await?;
        Ok(Receipt::new("accepted"))
    }
}

#[test]
fn password_is_read_from_the_file() {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("relay-password");
    fs::write(&file, "secret\n").unwrap();
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = RelayAddress::parse(&server.local_addr().unwrap().to_string()).unwrap();

    let result = testing::deliver::<Relay>(Telemetry::builder(PRODUCT).setting(address).setting(PasswordFile(file)));

    assert_eq!(result, Ok(Receipt::new("accepted")));
    let (connection, _) = server.accept().unwrap();
    assert_eq!(io::read_to_string(connection).unwrap(), "AUTH secret\n");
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
