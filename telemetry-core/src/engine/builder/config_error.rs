//! Configuration errors, found before anything runs.

use std::fmt;

use crate::text::joined;
use crate::{Destination, Line, Origin};

/// A configuration error. Its message includes the fix.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ConfigError {
    /// Two crates declare the same section, and their fields can't be merged because one of them is a map or is at the
    /// top level.
    #[error(
        "the telemetry section `{name}` is declared by both {first} and {second}. Fix: remove one of the crates or \
         rename its section"
    )]
    TwiceDeclared {
        /// The section's name.
        name: &'static str,
        /// The first of the two crates, in alphabetical order.
        first: Origin,
        /// The second of the two.
        second: Origin,
    },
    /// Two crates add a field with the same name to one section.
    #[error(
        "the telemetry field `{name}.{field}` is declared by both {first} and {second}. Fix: remove one of the crates \
         or rename its field"
    )]
    TwiceDeclaredField {
        /// The section's name.
        name: &'static str,
        /// The field's name.
        field: &'static str,
        /// The first of the two crates, in alphabetical order.
        first: Origin,
        /// The second of the two.
        second: Origin,
    },
    /// A crate adds a section twice, for example by registering it and also adding it manually.
    #[error(
        "the telemetry section `{name}` is added twice by {origin}. Fix: remove the call to `provider`, `counters` or \
         `discover`, or register the section only once"
    )]
    GivenTwice {
        /// The section's name.
        name: &'static str,
        /// The crate that adds the section.
        origin: Origin,
    },
    /// Two structs in one crate have the same section name and share a field.
    #[error(
        "the structs `{first}` and `{second}` both declare the field `{field}` of the telemetry section `{name}`. \
         Fix: rename or remove one of them"
    )]
    TwoStructs {
        /// The section's name.
        name: &'static str,
        /// The first field that they share.
        field: &'static str,
        /// The first of the two types, in alphabetical order of their paths.
        first: &'static str,
        /// The second of the two.
        second: &'static str,
    },
    /// A top-level field has the same name as a section. The section is still reported.
    #[error(
        "the top-level field `{name}` in {claimant} has the same name as a section in {section}. Fix: rename the \
         field"
    )]
    ClaimedName {
        /// The conflicting name.
        name: &'static str,
        /// The crate that declares the field.
        claimant: Origin,
        /// The crate that declares the section.
        section: Origin,
    },
    /// Two top-level fields have the same name.
    #[error(
        "the top-level field `{name}` is declared twice, by {first} and {second}. Fix: {}",
        taken_name_fix(.name, [.first, .second])
    )]
    TakenName {
        /// The conflicting name.
        name: &'static str,
        /// The first of the two crates, in alphabetical order.
        first: Origin,
        /// The second of the two.
        second: Origin,
    },
    /// The host supplies a section that no provider collects.
    #[error(
        "the telemetry section `{name}` is supplied, but no provider collects it. Fix: add \
         `register_provider!(Supplied<...>)` next to the section, and list its crate {} in `link!`", .origin.name()
    )]
    NotCollected {
        /// The section's name.
        name: &'static str,
        /// The crate that declares it.
        origin: Origin,
    },
    /// The host supplies a section twice. The first source is used.
    #[error("the telemetry section `{name}` is supplied twice. Fix: remove one of the sources")]
    SuppliedTwice {
        /// The section's name.
        name: &'static str,
    },
    /// The host adds two settings of the same type. The first is used.
    #[error("the telemetry setting {setting} is set twice. Fix: remove one of the values")]
    SetTwice {
        /// The type of the setting.
        setting: &'static str,
    },
    /// An excluded path doesn't exist. Nothing is sent, because the intended field might still be in the report.
    #[error(
        "can't exclude `{path}`: no such section or field, so no reports will be sent. Fix: use a path from the \
         catalogue, such as `cluster` or `cluster.nodeId`"
    )]
    UnknownPath {
        /// The path.
        path: Line,
    },
    /// Similar to `UnknownPath`, but the path closely resembles a path of this program.
    #[error("can't exclude `{path}`: no such section or field, so no reports will be sent. Did you mean `{meant}`?")]
    MistypedPath {
        /// The path.
        path: Line,
        /// The path that was probably meant.
        meant: Line,
    },
    /// The program has no sections.
    #[error(
        "no telemetry section is linked into this program. Fix: list a provider crate in `link!` and call \
         `discover()`"
    )]
    NothingLinked,
    /// The program has no local sink, so nothing can be sent.
    #[error(
        "reports must be logged before they are sent, but no local telemetry sink is linked into this program. Fix: \
         list a log sink crate in `link!` and call `discover()`, or add one with `sink`"
    )]
    NoLocalChannel,
    /// No local sink currently accepts reports, so nothing would be sent.
    #[error("telemetry reports must be logged before they are sent, but no log accepts them: {why}")]
    HiddenLog {
        /// Each sink's reason.
        why: Line,
    },
    /// A local sink can't be used, so nothing would be sent.
    #[error("telemetry reports must be logged before they are sent, but a log is unusable: {why}")]
    UnusableLog {
        /// The sink's name and crate, followed by its reason.
        why: Line,
    },
    /// A remote sink can't be used. The other sinks still receive reports.
    #[error("Telemetry sink {channel} can't be used: {why}")]
    UnusableChannel {
        /// The sink's name and crate.
        channel: Line,
        /// The sink's reason.
        why: Line,
    },
    /// The interval or the delay before the first report is under an hour, and a receiver is on another machine.
    #[error(
        "can't report to {destination} on this schedule: for a remote receiver, the interval and the delay before the \
         first report must be at least an hour. Fix: increase them"
    )]
    TooFrequent {
        /// The receiver.
        destination: Destination,
    },
}

/// A list of configuration errors. `Display` writes them on one line.
#[derive(Clone, PartialEq, Eq)]
pub struct ConfigErrors(pub(crate) Vec<ConfigError>);

impl ConfigErrors {
    /// Returns an iterator over the errors.
    pub fn iter(&self) -> impl Iterator<Item = &ConfigError> {
        self.0.iter()
    }
}

impl std::error::Error for ConfigErrors {}

impl fmt::Display for ConfigErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&joined(&self.0, "; "))
    }
}

/// Writes the message, because `main` and `unwrap` print errors with `Debug`.
impl fmt::Debug for ConfigErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The field that `Builder::version` adds is declared in this crate, so its caller can't rename it.
fn taken_name_fix(name: &str, origins: [&Origin; 2]) -> &'static str {
    let is_declared_here = origins.iter().any(|origin| origin.name() == env!("CARGO_PKG_NAME"));
    if name == "version" && is_declared_here {
        "don't call `Builder::version`, or remove the other field (in a custom agent, disable the `release` feature)"
    } else {
        "rename one of them"
    }
}
