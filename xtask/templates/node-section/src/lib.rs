//! The `FIELD` section.

use telemetry_core::{CollectError, Section, register_provider};
use telemetry_node_reader::{FromNode, NodeProvider, NodeReader, Object};

/// An example section.
#[derive(Clone, Debug, PartialEq, Eq, Section)]
#[section(reason = "Shows what a new section looks like")]
pub struct TYPE {
    /// Threads in the node's process.
    #[section(unit = "threads", example = 42)]
    pub thread_count: u64,
}

register_provider!(NodeProvider<TYPE>);

impl FromNode for TYPE {
    async fn read(node: NodeReader<'_>) -> Result<Self, CollectError> {
        let stats: Object = node.get("/stats?group=false").await?;
        // Unlike a failure, `NotThere` omits the section without a warning.
        let missing = CollectError::NotThere("the node doesn't report its thread count");
        let thread_count = stats.get("proc-threadsCount").ok_or(missing)?;

        Ok(Self { thread_count })
    }
}

/// Compiles the README's example.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

#[cfg(test)]
mod tests {
    use telemetry_core::Telemetry;
    use telemetry_core::testing::{PRODUCT, collect_in};
    use telemetry_node_reader::NodeSetting;

    use super::*;

    #[test]
    fn the_values_come_from_the_node() {
        let node = NodeSetting::answering(&[("/stats?group=false", r#"{"proc-threadsCount": 42}"#)]);

        let section = collect_in(Telemetry::builder(PRODUCT).setting(node), &NodeProvider::default());

        assert_eq!(section, Ok(TYPE { thread_count: 42 }));
    }
}
