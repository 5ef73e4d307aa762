//! Reports can contain only declared value types, and provider errors can't contain runtime text.

use std::collections::BTreeMap;
use std::net::IpAddr;

use telemetry_core::value::Value;
use telemetry_core::{CollectError, Disclosable, Kind, Label, Reading, Section};

/// The maker of a graphics processor.
struct Maker(String);

// Other crates can't add value types.
impl Disclosable for Maker {
    const KIND: Kind = Kind::Version;

    fn value(&self) -> Reading<Value> {
        // Only the core creates values.
        Reading::Value(Value::from(self.0.clone()))
    }
}

/// Another section.
#[derive(Section)]
#[section(reason = "Tells which drivers to test with")]
struct Memory {
    /// In bytes.
    total: u64,
}

// Strings, floats and integers wider than 64 bits are rejected.
/// Graphics processors.
#[derive(Section)]
#[section(reason = "Tells which drivers to test with")]
struct Cards {
    /// The location of the devices.
    address: IpAddr,
    /// The driver's path.
    driver: std::path::PathBuf,
    /// The devices' properties.
    memory: Memory,
    /// Text.
    name: String,
    /// Text that could be leaked.
    leaked: &'static str,
    /// Text that may be absent.
    vendor: Reading<String>,
    /// A value that is absent without a reason.
    count: Option<u64>,
    /// A float.
    load: f64,
    /// A number with 128 bits.
    serial: u128,
    /// A list.
    sizes: Vec<u64>,
    /// A map with string keys.
    named: BTreeMap<String, u64>,
}

/// A state.
#[derive(Clone, Copy, Label)]
enum State {
    Up,
}

// The keys of a map are identifiers.
/// Members.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Members(
    /// The members, keyed by host name.
    BTreeMap<String, State>,
);

// A provider's error message must be a constant.
fn count() -> Result<u64, CollectError> {
    let text = std::fs::read_to_string("/proc/driver/cards")?;
    let address: IpAddr = text.parse()?;
    if address.is_loopback() { Err(format!("{text} is no card").into()) } else { Ok(1) }
}

fn main() {}
