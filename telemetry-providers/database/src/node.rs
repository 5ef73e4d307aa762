//! Reads the section from a node. Each field comes from a different endpoint, and can fail independently.

use telemetry_core::CollectError;
use telemetry_core::value::Identifier;
use telemetry_node_reader::{FromNode, Members, NodeReader, Object, Options};

use crate::{DEFAULT_CHUNK_SIZE, Database, active_chunk, epoch};

/// Earlier versions list the `ChunkSize` option, but ignore it.
const FIRST_WITH_SIZED_CHUNKS: [u32; 2] = [24, 6];

const NO_ELECTION: CollectError = CollectError::NotThere("the node hasn't taken part in an election yet");
const NO_FIRST_EPOCH: CollectError = CollectError::NotThere("the database's first epoch wasn't recorded");
const NO_CHECKPOINT: CollectError = CollectError::Invalid("the node doesn't report its writer checkpoint");
const NO_CHUNK_SIZE: CollectError = CollectError::Invalid("the node doesn't report its chunk size");
const EMPTY_CHUNKS: CollectError = CollectError::Invalid("the node reports a chunk size of zero");

impl FromNode for Database {
    async fn read(node: NodeReader<'_>) -> Result<Self, CollectError> {
        Ok(Self {
            epoch_number: epoch_number(node).await.into(),
            first_epoch_id: first_epoch_id(node).await.into(),
            active_chunk_number: active_chunk_number(node).await.into(),
        })
    }
}

async fn epoch_number(node: NodeReader<'_>) -> Result<u64, CollectError> {
    let members: Members = node.get("/gossip").await?;
    let number = members.own().and_then(|own| own.epoch_number).ok_or(NO_ELECTION)?;

    epoch(number).map_err(|_| NO_ELECTION)
}

async fn first_epoch_id(node: NodeReader<'_>) -> Result<Identifier, CollectError> {
    let event: Object = node.get("/streams/%24epoch-information/0").await?;

    // If the database is older than this stream, the stream begins with a later epoch, whose position is not zero.
    let has_position = event.names().any(|name| name == "epochPosition");
    if has_position && event.get("epochPosition") != Some(0) {
        return Err(NO_FIRST_EPOCH);
    }

    event.identifier("epochId").and_then(Identifier::known).ok_or(NO_FIRST_EPOCH)
}

async fn active_chunk_number(node: NodeReader<'_>) -> Result<u64, CollectError> {
    let stats: Object = node.get("/stats?group=false").await?;

    // Despite its name, this is the writer's checkpoint: the number of bytes in the log.
    let checkpoint = stats.get("es-checksum").ok_or(NO_CHECKPOINT)?;
    let chunk_size = chunk_size(node).await?;

    active_chunk(checkpoint, chunk_size).map_err(|_| EMPTY_CHUNKS)
}

async fn chunk_size(node: NodeReader<'_>) -> Result<u64, CollectError> {
    let version = node.version().await;
    if version.is_some_and(|version| !version.is_at_least(&FIRST_WITH_SIZED_CHUNKS)) {
        return Ok(DEFAULT_CHUNK_SIZE);
    }

    let options: Options = node.get("/info/options").await?;
    let size = options.get("ChunkSize").ok_or(NO_CHUNK_SIZE)?;
    size.trim().parse().map_err(|_| NO_CHUNK_SIZE)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use telemetry_core::testing::{PRODUCT, collect_in};
    use telemetry_core::{Reading, Telemetry};
    use telemetry_node_reader::{NodeProvider, NodeSetting};

    use super::*;

    fn read(responses: &[(&'static str, &str)]) -> Database {
        let host = Telemetry::builder(PRODUCT).setting(NodeSetting::answering(responses));
        collect_in(host, &NodeProvider::default()).unwrap()
    }

    #[test]
    fn epoch_number_comes_from_the_nodes_own_gossip_entry() {
        let epoch = |number: i64| {
            let own = json!({"epochNumber": number, "httpEndPointIp": "10.0.0.1", "httpEndPointPort": 2113});
            let gossip = json!({"members": [{"epochNumber": 7}, own], "serverIp": "10.0.0.1", "serverPort": 2113});
            read(&[("/gossip", &gossip.to_string())]).epoch_number
        };

        assert_eq!(epoch(29), 29.into());
        assert_eq!(epoch(-1), Reading::Absent(NO_ELECTION));
    }

    #[test]
    fn first_epoch_id_rejects_later_epochs_and_invalid_ids() {
        const ID: &str = "b02f1ba6-98a3-473f-ade7-dcd1476b2149";
        let first = |event: Value| read(&[("/streams/%24epoch-information/0", &event.to_string())]).first_epoch_id;

        let known = Reading::Value(ID.parse().unwrap());
        assert_eq!(first(json!({"epochId": ID})), known);
        assert_eq!(first(json!({"epochId": ID, "epochPosition": 0})), known);

        let absent = Reading::Absent(NO_FIRST_EPOCH);
        for position in [json!(4096), json!(-1), json!(null), json!("0")] {
            assert_eq!(first(json!({"epochId": ID, "epochPosition": position})), absent, "{position}");
        }
        for id in ["00000000-0000-0000-0000-000000000000", "node-7.example.com"] {
            assert_eq!(first(json!({"epochId": id})), absent, "{id}");
        }
    }

    #[test]
    fn active_chunk_is_absent_without_a_checkpoint_or_a_chunk_size() {
        let active_chunk = |stats| read(&[("/stats?group=false", stats), ("/info/options", "[]")]).active_chunk_number;

        assert_eq!(active_chunk("{}"), Reading::Absent(NO_CHECKPOINT));
        assert_eq!(active_chunk(r#"{"es-checksum": -1}"#), Reading::Absent(NO_CHECKPOINT));
        assert_eq!(active_chunk(r#"{"es-checksum": 1}"#), Reading::Absent(NO_CHUNK_SIZE));
    }

    #[test]
    fn chunk_size_option_applies_from_version_24_6() {
        let active_chunk = |version: &str, size: &str| {
            let database = read(&[
                ("/info", &json!({"esVersion": version}).to_string()),
                ("/info/options", &json!([{"name": "ChunkSize", "value": size}]).to_string()),
                ("/stats?group=false", r#"{"es-checksum": 12000}"#),
            ]);
            database.active_chunk_number
        };

        for version in ["23.10.0.0", "24.2.0", "24.4.1"] {
            assert_eq!(active_chunk(version, "5000"), 0.into(), "{version}");
        }
        assert_eq!(active_chunk("24.6.0", "5000"), 2.into());
        assert_eq!(active_chunk("25.0.0", "5000"), 2.into());

        assert_eq!(active_chunk("25.0.0", "0"), Reading::Absent(EMPTY_CHUNKS));
        assert_eq!(active_chunk("25.0.0", "large"), Reading::Absent(NO_CHUNK_SIZE));
    }
}
