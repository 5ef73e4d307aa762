//! The `FIELD` section.

use telemetry_core::{CollectError, Section, register_values};

/// An example section.
#[derive(Clone, Debug, PartialEq, Eq, Section)]
#[section(reason = "Shows what a new section looks like")]
pub struct TYPE {
    /// An example count.
    #[section(unit = "examples", example = 1)]
    pub example_count: u64,
}

register_values!(TYPE, read);

/// Reads the values from this machine. If only the server knows them, use `register_provider!(Supplied<TYPE>)` instead of
/// `register_values!`, and delete this function.
fn read() -> Result<TYPE, CollectError> {
    Ok(TYPE { example_count: 1 })
}

/// Compiles the README's example.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

#[cfg(test)]
mod tests {
    use telemetry_core::Telemetry;
    use telemetry_core::testing::PRODUCT;

    use super::*;

    #[test]
    fn the_section_is_reported() {
        let report = Telemetry::builder(PRODUCT).values(read).preview().unwrap().into_report();

        let expected = r#"{
  "FIELD": {
    "exampleCount": 1
  }
}"#;
        assert_eq!(report.text(), expected);
    }
}
