//! Reads the section without a server.

use std::assert_matches;

use acme_load::AcmeLoad;
use telemetry_core::testing::{PRODUCT, collect_in};
use telemetry_core::{CollectError, Telemetry};
use telemetry_node_reader::{NodeProvider, NodeSetting};

/// Reads the section from a mock node that returns `stats`.
fn read(stats: &str) -> Result<AcmeLoad, CollectError> {
    let node = NodeSetting::answering(&[("/stats?group=false", stats)]);
    collect_in(Telemetry::builder(PRODUCT).setting(node), &NodeProvider::default())
}

#[test]
fn thread_count_is_read_from_node_stats() {
    assert_eq!(read(r#"{"proc-threadsCount": 42}"#), Ok(AcmeLoad { thread_count: 42 }));
}

#[test]
fn missing_thread_count_is_an_error() {
    assert_matches!(read("{}"), Err(CollectError::Invalid(_)));
}
