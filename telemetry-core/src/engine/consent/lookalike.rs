//! Recognizes the variables with which other products are opted out, such as `ORBIT_TELEMETRY=false`.
//!
//! Whoever sets one probably wants no reports. But a server may use the same name for its OpenTelemetry, so the rule is
//! narrow: only five exact names, only with a value that turns telemetry off, and only while the product's own variable has
//! no value.

use crate::Product;
use crate::engine::product::intern;

/// What follows the product's prefix in each name, and the value that turns telemetry off.
const SUFFIXES: [(&str, bool); 5] = [
    ("TELEMETRY", false),
    ("TELEMETRY_ENABLED", false),
    ("TELEMETRY_DISABLED", true),
    ("DISABLE_TELEMETRY", true),
    ("NO_TELEMETRY", true),
];

/// A variable that users may take for the product's opt-out.
pub(super) struct Lookalike {
    pub(super) name: &'static str,
    /// The value that turns telemetry off.
    pub(super) off: bool,
}

/// Returns the lookalikes of a variable of the form `PREFIX_TELEMETRY_OPTOUT`. Other variables have none.
pub(super) fn lookalikes(opt_out: &str) -> Vec<Lookalike> {
    let prefix = opt_out.strip_suffix("_TELEMETRY_OPTOUT").unwrap_or_default();
    if prefix.is_empty() {
        return Vec::new();
    }

    SUFFIXES.map(|(suffix, off)| Lookalike { name: intern(format!("{prefix}_{suffix}")), off }).into()
}

impl Product {
    /// Returns `true` if users may take this variable for the opt-out. For the agent, which reads its service's variables.
    #[doc(hidden)]
    #[must_use]
    pub fn is_opt_out_lookalike(&self, name: &str) -> bool {
        lookalikes(self.opt_out).iter().any(|lookalike| lookalike.name == name)
    }
}
