//! Translates the values that KurrentDB's built-in telemetry writes differently from the agent.

use serde_json::{Map, Value};

use super::Catalogue;
use super::field::{Field, Kind};
use super::value;
use crate::values::json;

const EXTERNAL_TCP: &str = "configuration.enableExternalTcp";

/// The flag that newer servers send instead of [`EXTERNAL_TCP`].
const TCP_PLUGIN: &str = "tcpApi.enabled";

/// Returns the field [`EXTERNAL_TCP`] with the value of the report's [`TCP_PLUGIN`], so that one field covers all
/// releases. Returns `None` if the catalogue ignores either field.
pub(crate) fn external_tcp<'c>(report: &Map<String, Value>, catalogue: &'c Catalogue) -> Option<(&'c Field, bool)> {
    let is_enabled = value::flag(json::find(report, TCP_PLUGIN)?)?;
    if catalogue.matching_field(TCP_PLUGIN).is_some_and(|field| field.kind == Kind::Ignored) {
        return None;
    }

    let field = catalogue.field(EXTERNAL_TCP).filter(|field| field.kind == Kind::Flag)?;
    Some((field, is_enabled))
}
