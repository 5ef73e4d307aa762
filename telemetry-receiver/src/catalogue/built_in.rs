//! What becomes of a built-in field that a catalogue's entry replaces.

use super::Catalogue;
use super::field::Field;

impl Catalogue {
    /// Returns the built-in fields that this catalogue lacks only because of its ignored entries.
    pub(crate) fn ignored_built_in_fields(&self) -> Result<Vec<Field>, String> {
        let mut fields = Self::built_in()?.fields;
        fields.retain(|built_in| !self.fields().iter().any(|field| field.overlaps(built_in)));
        Ok(fields)
    }

    /// Adds built-in fields in their usual places, which determine their order on the dashboard.
    pub(crate) fn restore_built_in_fields(&mut self, restored: Vec<Field>) -> Result<(), String> {
        for field in restored {
            self.set_field(field);
        }

        let built_in = Self::built_in()?;
        let place = |field: &Field| built_in.paths().position(|path| field.is_built_in && path == field.path);
        self.fields.sort_by_cached_key(|field| place(field).unwrap_or(usize::MAX));
        self.rebuild_tree();
        self.derive_counters();
        Ok(())
    }
}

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
