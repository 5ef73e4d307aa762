//! Defines the *label counters*, which the receiver derives from a counter with listed labels.
//!
//! | path | counts |
//! |---|---|
//! | `searches[slow]` | the events with the label `slow` |
//! | `searches[other]` | the events whose label wasn't listed |
//! | `searches[]~sum` | all events. No catalogue can declare this path, and no label results in it |
//!
//! Each path is [inside](crate::values::field_path::is_inside) the field's, so erasing or banning the field covers them all.

use std::collections::BTreeMap;

use super::Catalogue;
use super::field::{Field, Kind, OTHER};
use crate::values::field_path;

/// A field with more labels gets no counters, because each costs as much as a reported one.
const MAX_LABELS: usize = 64;

const SUM: &str = "[]~sum";

impl Catalogue {
    /// Returns the counter of one of a field's labels.
    pub(crate) fn label_counter(&self, field: &str, label: &str) -> Option<&Field> {
        self.label_counters.get(&counter_of_label(field, label))
    }

    /// Returns the counter of all of a field's labels together.
    pub(crate) fn label_sum(&self, field: &str) -> Option<&Field> {
        self.label_counters.get(&sum_of_labels(field))
    }

    /// Returns the counters of a field's labels, without their sum.
    pub(crate) fn label_counters_of(&self, field: &Field) -> Vec<&Field> {
        labels(field).filter_map(|label| self.label_counter(&field.path, label)).collect()
    }

    /// Returns whether a counter is that of a label which `names` merges with another label.
    pub(crate) fn shares_display_name(&self, counter: &Field) -> bool {
        let Some((field, label)) = self.field(counter.reported_path()).zip(counter.counted_label()) else {
            return false;
        };
        let name = |label| field.names.get(label).map_or(label, String::as_str);

        // The old label may no longer be listed.
        let mut known = labels(field).chain(field.names.keys().map(String::as_str));
        known.any(|other| other != label && name(other) == name(label))
    }
}

impl Field {
    /// Returns `true` for a counter whose labels are counters too.
    pub(crate) fn has_label_counters(&self) -> bool {
        self.kind == Kind::Counts && self.accumulates && (1..=MAX_LABELS).contains(&self.labels.len())
    }

    /// Returns the counter of a label that the catalogue no longer lists, whose events are still stored.
    pub(crate) fn counter_of_former_label(&self, label: &str) -> Option<Self> {
        let is_former = labels(self).all(|listed| listed != label);
        is_former.then(|| derived_counter(self, counter_of_label(&self.path, label)))
    }

    /// Returns the path of the field that reports contain. It differs from the field's own only for a label counter.
    pub(crate) fn reported_path(&self) -> &str {
        self.derived_from.as_deref().unwrap_or(&self.path)
    }

    /// Returns the label that this field counts, or `None` for a sum of labels and for any other field.
    pub(crate) fn counted_label(&self) -> Option<&str> {
        field_path::label(&self.path, self.derived_from.as_deref()?)
    }
}

pub(crate) fn counter_of_label(field: &str, label: &str) -> String {
    field_path::with_label(field, label)
}

pub(crate) fn sum_of_labels(field: &str) -> String {
    format!("{field}{SUM}")
}

/// Returns the definitions of a field's label counters, if it has any.
pub(super) fn fields(field: &Field) -> Vec<Field> {
    if !field.has_label_counters() {
        return Vec::new();
    }

    let paths = labels(field).map(|label| counter_of_label(&field.path, label));
    paths.chain([sum_of_labels(&field.path)]).map(|path| derived_counter(field, path)).collect()
}

fn derived_counter(field: &Field, path: String) -> Field {
    Field {
        path,
        kind: Kind::Count,
        labels: Vec::new(),
        names: BTreeMap::new(),
        default: None,
        is_feature: Some(false),
        derived_from: Some(field.path.clone()),
        ..field.clone()
    }
}

/// Returns the listed labels, followed by [`OTHER`].
fn labels(field: &Field) -> impl Iterator<Item = &str> {
    field.labels.iter().map(String::as_str).filter(|label| *label != OTHER).chain([OTHER])
}
