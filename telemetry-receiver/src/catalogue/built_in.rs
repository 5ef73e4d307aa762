//! What becomes of a built-in field that a catalogue's entry replaces.

use super::field::Field;

/// Warns if an entry lacks keys of the built-in field at its path, as one that only adds a title does.
///
/// `field` has already [inherited](Field::inherit) what it can. Another crate's field only shares the path.
pub(super) fn warning_about_lost_keys(field: &Field, built_in: &Field) -> Option<String> {
    if field.origin.is_some() && field.origin != built_in.origin {
        return None;
    }

    let mut lost = field.dropped_keys(built_in);
    let mut effect = "";
    if field.can_be_total() && field.total.is_none() && built_in.total.is_some() {
        lost.push("total");
    }
    if field.kind.has_labels() && field.labels.is_empty() && !built_in.labels.is_empty() {
        lost.push("labels");
        effect = ", so any text is stored";
    }
    if lost.is_empty() {
        return None;
    }

    let lost: Vec<_> = lost.iter().map(|key| format!("{key:?}")).collect();
    Some(format!(
        "{} loses the built-in field's {}{effect}. \
        Fix: start from its entry in `telemetry-agent fields --format json`. If it is your own field, add \"crate\": \"YOUR_PRODUCT\"",
        field.path,
        lost.join(", ")
    ))
}
