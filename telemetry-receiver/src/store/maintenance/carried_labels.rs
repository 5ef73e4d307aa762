//! Erases the labels that erased days have left in the week after them.
//!
//! An installation that doesn't report keeps its last values for a week. The rollup corrects that on open days, but the
//! totals of closed days are final, and don't say which installation had a value. So only a label that no remaining
//! report explains can be removed. That covers a name or an address, which few installations share.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::catalogue::field::OTHER;
use crate::policy::ACTIVE_DAYS;
use crate::store::database::lock::LockedStore;
use crate::store::tables::days::field_names::reported_path;
use crate::store::tables::fields::field_rules::FieldRules;
use crate::values::day::{Day, Days};
use crate::values::fields::ANY;

/// The unlisted labels of closed days that no remaining report of their week had.
#[derive(Debug, Default)]
pub(crate) struct CarriedLabels(BTreeMap<Day, BTreeSet<Label>>);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Label {
    field: String,
    value: String,
}

impl CarriedLabels {
    /// Searches the week after these days, whether or not they have been erased yet.
    pub(crate) async fn find(store: &LockedStore, erased: Days) -> sqlx::Result<Self> {
        let mut snapshot = store.snapshot().await?;
        let calendar = snapshot.calendar().await?;
        let rules = snapshot.field_rules().await?;

        let mut days: BTreeSet<_> = calendar.with_counts.keys().chain(calendar.with_sets.keys()).copied().collect();
        days.retain(|day| !erased.contains(*day) && day.0.abs_diff(erased.last.0) <= ACTIVE_DAYS.unsigned_abs());

        let mut last_reported = HashMap::new();
        let mut carried = BTreeMap::new();
        for day in days {
            let mut labels = BTreeSet::new();
            for count in snapshot.all_counts(day).await? {
                let label = Label { field: count.field, value: count.value };
                if count.installations != Some(0) || count.nodes > Some(0) {
                    last_reported.insert(label.clone(), day);
                }
                labels.insert(label);
            }
            if day < erased.first || calendar.is_open(day) {
                continue;
            }

            // The sets also have the labels of installations that aren't active yet, which no count includes.
            let query = "SELECT field, value FROM telemetry_set WHERE day = $1";
            let in_sets: Vec<(String, String)> = snapshot.fetch(query, [day.into()]).await?;
            labels.extend(in_sets.into_iter().map(|(field, value)| Label { field, value }));

            let is_reported = |label: &Label| last_reported.get(label).is_some_and(|last| day - *last <= ACTIVE_DAYS);
            labels.retain(|label| label.is_unlisted(&rules) && !is_reported(label));
            if !labels.is_empty() {
                carried.insert(day, labels);
            }
        }
        Ok(Self(carried))
    }

    /// Returns the number of distinct labels.
    pub(crate) fn count(&self) -> usize {
        self.0.values().flatten().collect::<BTreeSet<_>>().len()
    }

    pub(crate) async fn erase(&self, store: &LockedStore) -> sqlx::Result<()> {
        for (&day, labels) in &self.0 {
            let mut transaction = store.begin().await?;
            for Label { field, value } in labels {
                for delete in [
                    "DELETE FROM telemetry_set WHERE day = $1 AND field = $2 AND value = $3",
                    "DELETE FROM telemetry_count WHERE day = $1 AND field = $2 AND value = $3",
                ] {
                    transaction.execute(delete, [day.into(), field.into(), value.into()]).await?;
                }
            }
            transaction.delete_deltas(day).await?;
            transaction.change_sets_revision().await?;

            // Open days may have carried the labels further.
            transaction.mark_dirty([day]).await?;
            transaction.commit().await?;
        }
        Ok(())
    }
}

impl Label {
    /// Returns whether this is a sender's own text, rather than a listed label, a flag, a number or a version.
    fn is_unlisted(&self, rules: &FieldRules) -> bool {
        let Self { field, value } = self;
        let has_labels =
            reported_path(field, value) == Some(field) && !rules.is_number(field) && !rules.is_version(field);
        has_labels && ![ANY, OTHER, "true", "false"].contains(&value.as_str()) && !rules.is_listed(field, value)
    }
}
