//! Parses the response of `/projections/continuous`.
//!
//! The list can be up to 8 MiB, so it is counted one entry at a time, without copying it or retaining any names.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use telemetry_node_reader::Object;

use crate::{Projection, Projections};

/// The states in which a projection is still loading, and may or may not end up running.
const LOADING_STATES: [&str; 7] =
    ["Creating", "Loading", "Loaded", "Preparing", "Prepared", "Starting", "LoadingStopped"];

/// A summary of the leader's projection list.
#[derive(Default)]
pub(crate) struct List {
    pub(crate) counts: Projections,
    /// Whether any projection is still loading.
    pub(crate) is_loading: bool,
}

impl<'de> Deserialize<'de> for List {
    fn deserialize<D: Deserializer<'de>>(json: D) -> Result<Self, D::Error> {
        let response = BTreeMap::<String, &RawValue>::deserialize(json)?;
        let entries = response.get("projections").ok_or_else(|| D::Error::missing_field("projections"))?;

        serde_json::Deserializer::from_str(entries.get()).deserialize_seq(ListVisitor).map_err(D::Error::custom)
    }
}

struct ListVisitor;

impl<'de> Visitor<'de> for ListVisitor {
    type Value = List;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of projections")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut entries: A) -> Result<List, A::Error> {
        let mut list = List::default();

        while let Some(entry) = entries.next_element::<Object>()? {
            // Skipping an incomplete entry would give a wrong count, so it makes the whole list invalid.
            let text = |name| entry.text(name).ok_or_else(|| A::Error::missing_field(name));
            let projection = Projection { name: &text("name")?, mode: &text("mode")?, status: &text("status")? };

            list.counts.add(projection);
            list.is_loading |= is_loading(projection);
        }
        Ok(list)
    }
}

/// Checks the state in a projection's status, ignoring any details after a slash, as in `Prepared/Initial`.
fn is_loading(projection: Projection<'_>) -> bool {
    let state = projection.status.split('/').next().unwrap_or_default();
    LOADING_STATES.contains(&state) && !projection.is_running()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(entries: &str) -> Option<List> {
        serde_json::from_str(&format!(r#"{{"projections": [{entries}]}}"#)).ok()
    }

    #[test]
    fn an_incomplete_entry_makes_the_list_invalid() {
        let complete = r#"{"name": "a", "mode": "Continuous", "status": "Running"}"#;
        assert_eq!(parse(complete).unwrap().counts.total_count, 1);

        for incomplete in [
            r#"{"name": "a", "mode": "Continuous"}"#,
            r#"{"name": "a", "status": "Running"}"#,
            r#"{"mode": "Continuous", "status": "Running"}"#,
            r#"{"name": 7, "mode": "Continuous", "status": "Running"}"#,
            "7",
        ] {
            assert!(parse(&format!("{complete}, {incomplete}")).is_none(), "{incomplete}");
        }
    }

    #[test]
    fn loading_is_detected_from_the_status_prefix() {
        let is_loading = |status| {
            parse(&format!(r#"{{"name": "a", "mode": "Continuous", "status": "{status}"}}"#)).unwrap().is_loading
        };

        for status in ["Preparing", "Prepared/Initial", "LoadingStopped/Initial", "Starting/LoadStateRequested"] {
            assert!(is_loading(status), "{status}");
        }
        for status in ["Running", "Stopped", "Faulted (Enabled)", "Starting/Running"] {
            assert!(!is_loading(status), "{status}");
        }
    }
}
