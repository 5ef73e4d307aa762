//! A provider that reports a KurrentDB node's load.

use serde::Deserialize;
use telemetry_core::{CollectError, Section, register_provider};
use telemetry_node_reader::{FromNode, NodeProvider, NodeReader};

/// The node's load.
#[derive(Debug, PartialEq, Section)]
#[section(reason = "Shows which machine sizes to recommend")]
pub struct AcmeLoad {
    /// Threads in the node's process.
    pub thread_count: u64,
}

register_provider!(NodeProvider<AcmeLoad>);

impl FromNode for AcmeLoad {
    async fn read(node: NodeReader<'_>) -> Result<Self, CollectError> {
        let stats: Stats = node.get("/stats?group=false").await?;
        Ok(Self { thread_count: stats.thread_count })
    }
}

/// The part of the node's statistics that this section needs.
#[derive(Deserialize)]
struct Stats {
    #[serde(rename = "proc-threadsCount")]
    thread_count: u64,
}
