//! Tells the operator about the report that the node itself sends to its vendor, which the agent can't stop.

use telemetry_core::Version;
use telemetry_kurrentdb::{Node, OptionsProbe};

use super::hidden_opt_out;

/// Returns the note for `check` about a node that isn't opted out.
pub(super) fn note(node: &Node) -> Option<String> {
    let text = describe("also sends", node.last_version().as_ref(), node.last_optout())?;
    Some(format!("{text}. That also stops the agent's reports, unless you set --node-optout=ignore"))
}

/// Logs that the agent's opt-out doesn't apply to the node. The `kind` field shows it wherever the startup notice is shown.
pub(super) fn log(version: Option<&Version>, optout: OptionsProbe) {
    let verb = match optout {
        OptionsProbe::OptedOut => return,
        OptionsProbe::NotOptedOut if version.is_some() => "still sends",
        _ => "may still send",
    };
    if let Some(text) = describe(verb, version, Some(optout)) {
        tracing::info!(target: "telemetry", kind = "notice", "{text}");
    }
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
