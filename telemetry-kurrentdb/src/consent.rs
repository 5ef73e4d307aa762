//! Whether a host may send reports about a node.

use telemetry_core::{CollectError, Consent, Context};
use telemetry_node_reader::Info;

use crate::endpoint::{INFO, OPTIONS};
use crate::node::Node;
use crate::optout::OptionsProbe;

impl Node {
    /// Grants consent if the node can be read. A report without the node would describe only the machine of this process.
    ///
    /// Pass it to [`Builder::consent`](telemetry_core::Builder::consent) in a host that ignores the node's opt-out.
    pub async fn presence(&self, cx: &Context) -> Consent {
        match self.reader(cx).get::<Info>(INFO.path).await {
            Ok(_) => Consent::Granted,
            Err(CollectError::Unavailable(_)) => Consent::unknown_for_now(
                "since the node is not responding; the report will be collected as soon as it responds",
            ),
            Err(_) => Consent::unknown("since the node can't be queried"),
        }
    }

    /// Grants consent if the node is not opted out itself. If that is unknown, reports are not sent.
    ///
    /// Pass it to [`Builder::consent`](telemetry_core::Builder::consent).
    pub async fn consent(&self, cx: &Context) -> Consent {
        self.optout(cx).await.into()
    }

    /// Reads the node's own opt-out, for hosts with their own messages.
    pub async fn optout(&self, cx: &Context) -> OptionsProbe {
        let optout = match self.reader(cx).get(OPTIONS.path).await {
            Ok(options) => OptionsProbe::of_options(&options),
            Err(cause) => OptionsProbe::of_error(cause, self.read_error().as_ref()),
        };

        self.findings.record_optout(optout);
        optout
    }
}
