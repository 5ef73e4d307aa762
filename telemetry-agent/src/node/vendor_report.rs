//! Tells the operator about the report that the node itself sends to its vendor, which the agent can't stop.

use std::sync::Arc;

use telemetry_core::{LogEvent, Version};
use telemetry_kurrentdb::{Node, OptionsProbe};

use super::hidden_opt_out;
use crate::sending::SendSettings;

/// Returns the note for `check`. If the node's setting is unknown or ignored, only an agent that is opted out gets one.
pub(super) fn note(node: &Node, sending: &SendSettings) -> Option<String> {
    let version = node.last_version();
    match node.last_optout() {
        optout if sending.is_opted_out => reminder(version.as_ref(), optout),
        optout @ Some(OptionsProbe::NotOptedOut) if sending.honours_node => {
            let text = describe("also sends", version.as_ref(), optout)?;
            Some(format!("{text}. That also stops the agent's reports, unless you set --node-optout=ignore"))
        }
        _ => None,
    }
}

/// Returns an observer for `send`, which logs the reminder once its report has read the node.
pub(super) fn observer(node: Arc<Node>) -> impl Fn(&LogEvent) {
    move |event| {
        if matches!(event, LogEvent::Outcome(_)) {
            log(node.last_version().as_ref(), node.last_optout());
        }
    }
}

/// Logs the reminder. The `kind` field shows it wherever the startup notice is shown.
pub(super) fn log(version: Option<&Version>, optout: Option<OptionsProbe>) {
    if let Some(text) = reminder(version, optout) {
        tracing::info!(target: "telemetry", kind = "notice", "{text}");
    }
}

/// Returns a reminder that the agent's opt-out doesn't apply to the node, unless the node is opted out too.
fn reminder(version: Option<&Version>, optout: Option<OptionsProbe>) -> Option<String> {
    let verb = match optout {
        Some(OptionsProbe::OptedOut) => return None,
        Some(OptionsProbe::NotOptedOut) if version.is_some() => "still sends",
        _ => "may still send",
    };
    describe(verb, version, optout)
}

/// Describes the report and how to stop it. Returns `None` for versions before 23.10, which have no such report.
fn describe(verb: &str, version: Option<&Version>, optout: Option<OptionsProbe>) -> Option<String> {
    if version.is_some_and(|version| !version.is_at_least(&[23, 10])) {
        return None;
    }

    let exception = if hidden_opt_out::is_possible(version, optout) {
        ", unless it was started with EVENTSTORE_TELEMETRY_OPT_OUT or EVENTSTORE_TELEMETRYOPTOUT (spellings that the \
         agent can't detect on 23.10 or 24.2)"
    } else {
        ""
    };

    // `Node::opt_out_variable` knows the version only after the first report.
    let is_renamed = version.is_some_and(|version| version.is_at_least(&[25]));
    let variable = if is_renamed { "KURRENTDB_TELEMETRY_OPTOUT" } else { "EVENTSTORE_TELEMETRY_OPTOUT" };
    Some(format!(
        "The node {verb} its own report to its vendor{exception}. \
         To stop that report, set {variable}=true in the node's environment and restart the node"
    ))
}
