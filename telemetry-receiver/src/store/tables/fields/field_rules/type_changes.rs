//! Finds the changes of type under which a database's stored values would be misread.

use std::collections::BTreeSet;
use std::fmt;

use serde_json::Value;

use super::FieldRules;
use super::types::Shape;
use crate::store::database::driver::Transaction;
use crate::store::database::error::{Problem, is_damage};
use crate::store::tables::days::day_states::Calendar;
use crate::values::day::Day;

/// A change of type that doesn't fit a field's stored values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TypeChange {
    pub(crate) path: String,
    pub(crate) from: String,
    pub(crate) to: String,
    /// The damage that made it impossible to check the stored values.
    pub(crate) damage: Option<Problem>,
    /// Whether the old type is only what a release up to 0.1.21 recorded, and no expired day depends on it. Any command
    /// could overwrite that type, so the catalogue of `serve` is more likely to be right.
    pub(crate) yields_to_serve: bool,
}

impl TypeChange {
    /// Describes why the change is refused, and the ways on.
    pub(crate) fn refusal(&self) -> String {
        if let Some(damage) = &self.damage {
            return format!("can't change the type of {self}: {damage}");
        }

        format!(
            "can't change the type of {self}: the stored values would show wrong numbers. \
            Fix: list it as {} in this catalogue, and send any new type under a new name. \
            To change the type anyway, delete the values with `telemetry-receiver erase --field \"{}\"`",
            self.from, self.path
        )
    }
}

impl fmt::Display for TypeChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} from {} to {}", self.path, self.from, self.to)
    }
}

impl Transaction {
    /// Returns the fields whose values were stored under the `old` rules, and don't fit the `new` ones. Sorted by path.
    pub(crate) async fn type_changes(&mut self, old: &FieldRules, new: &FieldRules) -> sqlx::Result<Vec<TypeChange>> {
        let mut changes = Vec::new();
        for (path, to) in &new.types {
            let Some(from) = old.type_other_than(path, to.shape) else { continue };

            let calendar = self.calendar().await?;
            let counted = self.days_with_counts_of(path).await?;
            let damage = match self.would_misread(path, to.shape, old, &calendar, &counted).await {
                Ok(false) => continue,
                Ok(true) => None,
                // Damage must hold back only this type, and not the other edits or new reports.
                Err(cause) if is_damage(&cause) => Some(Problem::new(&cause)),
                Err(cause) => return Err(cause),
            };

            let has_expired_values = counted.iter().any(|day| !calendar.is_open(*day));
            let yields_to_serve = !old.types.contains_key(path) && !has_expired_values;
            changes.push(TypeChange { path: path.clone(), from, to: to.to_string(), damage, yields_to_serve });
        }

        changes.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(changes)
    }

    /// Returns whether a field has values that another shape would misread. `counted` has the days with its counts.
    async fn would_misread(
        &mut self,
        path: &str,
        shape: Shape,
        old: &FieldRules,
        calendar: &Calendar,
        counted: &BTreeSet<Day>,
    ) -> sqlx::Result<bool> {
        // A running receiver goes on storing the old type until it gets the new one. A recount skips those few values.
        if let Some(erased) = old.erased_on(path) {
            let is_leftover = |day: &Day| (erased..=erased + 1).contains(day) && calendar.is_open(*day);
            return Ok(!counted.iter().all(is_leftover));
        }

        let recorded = old.types.get(path);
        if recorded.is_some() && !counted.is_empty() {
            return Ok(true);
        }

        let candidates = calendar.with_reports.keys().rev();
        for &day in candidates.filter(|day| counted.contains(day) || !calendar.is_up_to_date(**day, Day::today())) {
            if let Some(value) = self.last_value(day, path).await? {
                // A value that doesn't fit the recorded type was never counted, so that type may be the wrong one.
                let has_recorded_type = recorded.is_some_and(|stored| stored.shape.fits(&value));
                return Ok(has_recorded_type || !shape.fits(&value));
            }
        }
        Ok(!counted.is_empty())
    }

    /// Finds a field's value in the day's last report that has one.
    async fn last_value(&mut self, day: Day, path: &str) -> sqlx::Result<Option<Value>> {
        let mut last_value = None;
        let mut after = 0;
        while let Some(reports) = self.reports_mentioning(day, &mut after, &[path]).await? {
            last_value = reports.into_iter().rev().find_map(|(_, mut fields)| fields.remove(path)).or(last_value);
        }
        Ok(last_value)
    }
}
