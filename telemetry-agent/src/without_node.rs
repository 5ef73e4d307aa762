//! Stubs the `node` module in builds without the `kurrentdb` feature, which behave as if `--no-node` were set.

use std::sync::Arc;

use telemetry_core::Builder;

use crate::findings::NodeSummary;
use crate::options::node::NodeOptions;
use crate::options::{Options, Reports};
use crate::sending::SendSettings;
use crate::status::StatusFiles;

pub(crate) struct InspectedNode;

pub(crate) fn add(
    builder: Builder,
    _options: &Options,
    _sending: &SendSettings,
    _reports: Reports,
    _status: &Arc<StatusFiles>,
) -> Result<Builder, !> {
    Ok(builder)
}

pub(crate) fn inspect(builder: Builder, _options: &NodeOptions) -> Result<(Builder, InspectedNode), !> {
    Ok((builder, InspectedNode))
}

impl InspectedNode {
    pub(crate) fn unreadable(&self) -> Option<!> {
        None
    }

    pub(crate) fn summary(&self, _options: &NodeOptions, _sending: &SendSettings) -> Option<NodeSummary> {
        None
    }
}
