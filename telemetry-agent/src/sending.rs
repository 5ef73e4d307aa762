//! The settings that decide whether an agent sends reports, and where.
//!
//! They are fixed until a restart, so the agent stores them in its status file for `check` to compare with its own.

use serde::{Deserialize, Serialize};
use telemetry_core::{Consent, Destination};

use crate::findings::Effect;
use crate::options::Options;

#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SendSettings {
    /// The endpoint and the destinations of any third-party sinks.
    pub(crate) destinations: Vec<String>,
    /// Whether the environment and the host allow sending. This is also `false` if consent is unknown.
    has_consent: bool,
    has_user: bool,
    /// Whether the node's own opt-out stops reports.
    pub(crate) honours_node: bool,
    is_logged: bool,
    pub(crate) is_opted_out: bool,
}

impl SendSettings {
    /// Captures this process's settings. `consent` comes from the environment and the host, and excludes the node's.
    pub(crate) fn new(options: &Options, consent: Consent, destinations: &[Destination]) -> Self {
        Self {
            destinations: destinations.iter().map(ToString::to_string).collect(),
            honours_node: options.node.honours_optout(),
            is_opted_out: matches!(consent, Consent::OptedOut(_)),
            has_consent: consent.is_granted(),
            is_logged: options.log.level.logs_reports(),
            has_user: options.node.has_user(),
        }
    }

    /// Whether reports are sent, unless the node or a failure prevents it.
    pub(crate) fn is_on(&self) -> bool {
        self.disabled_reason().is_none()
    }

    /// Whether the operator wants reports to be sent, even if a mistaken setting prevents it.
    pub(crate) fn is_wanted(&self) -> bool {
        !self.is_opted_out && !self.destinations.is_empty()
    }

    /// Returns the setting that prevents sending, as a phrase that completes "the agent was started …".
    pub(crate) fn disabled_reason(&self) -> Option<(Effect, &'static str)> {
        if self.is_opted_out {
            Some((Effect::OptOut, "with an opt-out"))
        } else if self.destinations.is_empty() {
            Some((Effect::NoEndpoint, "without an endpoint"))
        } else if !self.has_consent {
            Some((Effect::ConsentUnknown, "with an ambiguous opt-out variable"))
        } else if !self.is_logged {
            Some((Effect::NotLogged, "with --log-level off"))
        } else {
            None
        }
    }

    /// Returns the names of the settings that differ.
    pub(crate) fn differences(&self, other: &Self) -> Vec<&'static str> {
        let settings = [
            ("opt-out", self.has_consent != other.has_consent),
            ("endpoint", self.destinations != other.destinations),
            ("--log-level", self.is_logged != other.is_logged),
            ("--node-optout", self.honours_node != other.honours_node),
            ("--user", self.has_user != other.has_user),
        ];
        settings.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name).collect()
    }
}
