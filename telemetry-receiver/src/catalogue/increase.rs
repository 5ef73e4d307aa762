//! Defines the *increase*: the counter that the receiver derives from a lifetime total.

use std::collections::BTreeMap;

use super::field::{Field, increase_of};

const RULES: &str = "A fall or a rise from 0 counts as nothing. An installation's first report has no increase, nor has \
    an installation without a persistent identifier.";

/// Returns the definition of a field's increase, or `None` if the field isn't a lifetime total.
pub(super) fn field(total: &Field) -> Option<Field> {
    total.total?;

    let (title, note) = match total.path.as_str() {
        "database.epochNumber" if total.is_standard => (
            Some("Restarts and elections".to_owned()),
            "Restarting a single node or a cluster's leader causes an election, so planned restarts count, too. \
             The server's built-in report includes re-elections of the same leader only after the next restart or \
             change of leader, so a spike can come with the release that fixes them. The agent's value is current. ",
        ),
        "database.activeChunkNumber" if total.is_standard => {
            (Some("Data written".to_owned()), "The log is measured in whole chunks, so it moves in steps of 256 MiB. ")
        }
        _ => (total.title.as_ref().map(|title| format!("{title} (increase)")), ""),
    };

    Some(Field {
        path: increase_of(&total.path),
        title,
        meaning: format!(
            "How far {} rose above its highest value of the previous seven days. {note}{RULES}",
            total.path
        ),
        names: BTreeMap::new(),
        is_feature: Some(false),
        is_size: false,
        accumulates: true,
        total: None,
        ..total.clone()
    })
}
