//! Derives the [label counters](crate::catalogue::label_counters) from a node's counters with labels.
//!
//! `{"fast": 9, "slow": 1, "stuck": 0}` becomes a counter of 9, one of 1, and a sum of 10. A label without events gets
//! no value. Otherwise, each label that a release adds would change the sets of all earlier days.

use serde_json::Value;

use super::node_reports::Node;
use crate::catalogue::field::OTHER;
use crate::catalogue::label_counters::{counter_of_label, sum_of_labels};
use crate::store::tables::fields::field_rules::FieldRules;
use crate::values::fields::MAX_INTEGER;

pub(super) fn add_label_counters(node: &mut Node, rules: &FieldRules) {
    let mut counters = Vec::new();
    for path in &rules.with_label_counters {
        let Some(Value::Object(counts)) = node.fields.get(path) else { continue };

        let mut sum: i64 = 0;
        for (label, count) in counts {
            let Some(count @ 1..) = count.as_i64() else { continue };
            sum = sum.saturating_add(count).min(MAX_INTEGER);

            // Reports from before the field had a list can have any text, which must not become a field's name.
            if label == OTHER || rules.is_listed(path, label) {
                counters.push((counter_of_label(path, label), count.into()));
            }
        }
        counters.push((sum_of_labels(path), sum.into()));
    }
    node.fields.extend(counters);
}
