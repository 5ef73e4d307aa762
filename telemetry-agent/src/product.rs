//! The product that the agent reports on, and its opt-out variables.

use telemetry_core::Product;

/// The extra opt-outs are the legacy name and one that users may guess from the agent's name.
pub(crate) const PRODUCT: Product = Product {
    name: "KurrentDB",
    company: "Kurrent, Inc.",
    page: "https://kurrent.io/telemetry",
    opt_out: "KURRENTDB_TELEMETRY_OPTOUT",
    older_opt_outs: &["EVENTSTORE_TELEMETRY_OPTOUT", "TELEMETRY_AGENT_TELEMETRY_OPTOUT"],
};
