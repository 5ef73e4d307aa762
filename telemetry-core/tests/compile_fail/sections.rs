//! Invalid sections. A single compiler run must report every error.
use std::collections::BTreeMap;

use telemetry_core::{Counter, Disclosable, Identifier, Label, Section};

// Unknown section attributes are rejected.
/// Graphics processors.
#[derive(Section)]
#[section(place = "top")]
struct AttributeUnknown {
    /// The number of devices.
    count: u64,
}

// A duplicate `reason` is rejected.
/// Graphics processors.
#[derive(Section)]
#[section(reason = "Tells which drivers to test with")]
#[section(reason = "Tells which cards to test with")]
struct AttributeTwice {
    /// The number of devices.
    count: u64,
}

// `crate` must be a valid path.
/// Graphics processors.
#[derive(Section)]
#[section(reason = "Tells which drivers to test with", crate = "telemetry-core")]
struct CrateNoPath {
    /// The number of devices.
    count: u64,
}

// Doc comments and reasons are required, because operators read them before consenting. Names must be ASCII.
#[derive(Section)]
struct Größe {
    count: u64,
    größe: u64,
}

// Attribute values are validated.
/// Graphics processors.
#[derive(Section)]
#[section(reason = "Usage", since = "0.2.0 \n", deprecated = "", name = "Acme GPUs")]
struct InvalidTexts {
    /// The number of devices.
    #[section(reason = 7)]
    reason_no_text: u64,
    /// The number of devices.
    #[section(name = "device_count")]
    name_in_snake_case: u64,
    /// The number of devices.
    #[section(example = 1.5)]
    example_float: u64,
    /// The device.
    #[section(installation = "first")]
    rank_no_number: Identifier,
    /// The number of devices.
    #[section(top_level)]
    attribute_of_section: u64,
}

// A name begins with a letter, and is unique in its section.
/// Graphics processors.
#[derive(Section)]
#[section(reason = "Tells which drivers to test with")]
struct InvalidNames {
    /// The number of devices.
    __: u64,
    /// The number of devices of the first kind.
    _1st: u64,
    /// The number of devices.
    device_count: u64,
    /// Another device count.
    #[allow(non_snake_case)]
    deviceCount: u64,
    /// The total number of devices.
    #[section(name = "deviceCount")]
    total: u64,
}

// A section is a struct.
/// Graphics processors.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
enum Enum {
    /// None.
    None,
}

// A section needs named fields.
/// Graphics processors.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct OfTwoUnnamed(u64, u64);

// A section has at least one field.
/// Graphics processors.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct WithoutFields {}

// A section can't be generic.
/// Graphics processors.
#[derive(Section)]
#[section(reason = "Tells which drivers to test with")]
struct Generic<'a, T: Disclosable> {
    /// The number of devices.
    count: &'a T,
}

// Counters live in a static, so they can't share a section with values that are collected for each report.
/// How imports are used.
#[derive(Section)]
#[section(reason = "Shows which import formats to improve first")]
struct CountersBesideOthers {
    /// Files imported.
    files: Counter,
    /// Imports in progress.
    running: u64,
}

/// A state.
#[derive(Clone, Copy, Label)]
enum State {
    Up,
}

// A map can't be at the top level.
/// Members.
#[derive(Section)]
#[section(top_level, reason = "Tells a test what it needs")]
struct MapAtTopLevel(
    /// The state of each member.
    BTreeMap<Identifier, State>,
);

// A map's attributes belong on the struct.
/// Members.
#[derive(Section)]
#[section(reason = "Tells how large clusters are")]
struct MapWithAttribute(
    /// The state of each member.
    #[section(since = "0.2.0")]
    BTreeMap<Identifier, State>,
);

// A map needs a doc comment, because operators read it before consenting.
/// Members.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct MapWithoutDocComment(BTreeMap<Identifier, State>);

fn main() {}
