//! Invalid labels.

use telemetry_core::{CounterBy, Label, Section};

// Unknown attributes on a label enum are rejected.
#[derive(Clone, Copy, Label)]
#[label("plan")]
enum Attribute {
    Free,
}

// Each label must be a unit variant with a unique name in printable ASCII.
#[derive(Clone, Copy, Label)]
enum Variants {
    Free,
    #[label("FREE")]
    SameName,
    #[label("ONE")]
    #[label("TWO")]
    TwoNames,
    WithData(&'static str),
    #[label("a\nb")]
    LineFeed,
    #[label("größe")]
    OtherLetters,
    #[label("")]
    Empty,
}

// `Label` can only be derived for enums.
#[derive(Clone, Copy, Label)]
struct Struct;

// A label enum can't be generic or empty.
#[derive(Clone, Copy, Label)]
enum WithoutVariants<const N: usize> {}

// Ranges have no gaps and do not overlap.
telemetry_core::ranges!(Seconds: 1, 60, 10);
telemetry_core::ranges!(Minutes: 0, 1);
telemetry_core::ranges!(Hours:);

enum WithoutDerive {}

/// Imports.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Imports {
    /// The number of imports per format.
    formats: CounterBy<WithoutDerive>,
}

fn main() {}
