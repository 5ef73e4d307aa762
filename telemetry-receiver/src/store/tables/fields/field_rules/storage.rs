//! Loads and stores the field rules.
//!
//! A new catalogue takes effect in two steps. A receiver *stages* its rules as *pending*, without the lock, before it
//! stores any report under them. The next rollup holds the lock and *applies* them (see `rollup/rule_changes.rs`). From
//! then on, no day is rolled up or closed under the old rules, and none is converted twice.

use std::collections::{BTreeMap, BTreeSet};

use super::{DEFAULT_RELEASE_PATH, FORMER_COUNTER_DAYS, FieldRules};
use crate::catalogue::Catalogue;
use crate::store::database::driver::Transaction;
use crate::store::database::{Store, settings};
use crate::values::day::Day;

impl Store {
    /// Like [`FieldRules::with_counted_types`], by the applied rules. It loads only their types, because every page asks.
    pub(crate) async fn with_counted_types(&self, catalogue: &Catalogue) -> sqlx::Result<Option<Catalogue>> {
        let types = self.snapshot().await?.json_setting(settings::FIELD_TYPES).await?.unwrap_or_default();
        Ok(FieldRules { types, ..FieldRules::default() }.with_counted_types(catalogue))
    }

    pub(crate) async fn has_pending_rules(&self) -> sqlx::Result<bool> {
        Ok(self.setting(settings::PENDING_RULES).await?.is_some())
    }
}

impl Transaction {
    /// Stores rules as pending. Lock those before reading them.
    pub(in crate::store::tables) async fn stage_rules(&mut self, rules: &FieldRules) -> sqlx::Result<()> {
        self.set_json(settings::PENDING_RULES, rules).await?;
        self.set_json(settings::LIFETIME_TOTALS, &rules.lifetime_totals).await?;
        self.set_json(settings::WITH_LABEL_COUNTERS, &rules.with_label_counters).await?;
        self.set_json(settings::PLAIN_FIELDS, &rules.plain_fields).await?;
        self.set_json(settings::FORMER_COUNTERS, &rules.former_counters).await?;
        self.set_json(settings::ERASED_FIELDS, &rules.erased).await
    }

    /// Loads the newest rules, applied or not.
    pub(crate) async fn field_rules(&mut self) -> sqlx::Result<FieldRules> {
        let applied = self.applied_rules().await?;
        let Some(FieldRules { kinds, types, labels, release_path, marked_path, .. }) =
            self.json_setting(settings::PENDING_RULES).await?
        else {
            return Ok(applied);
        };
        Ok(FieldRules { kinds, types, labels, release_path, marked_path, ..applied })
    }

    /// Loads the rules under which the stored days were rolled up.
    pub(crate) async fn applied_rules(&mut self) -> sqlx::Result<FieldRules> {
        let mut former_counters: BTreeMap<String, Day> =
            self.json_setting(settings::FORMER_COUNTERS).await?.unwrap_or_default();
        former_counters.retain(|_, since| Day::today() - *since <= FORMER_COUNTER_DAYS);

        Ok(FieldRules {
            kinds: self.json_setting(settings::FIELD_KINDS).await?.unwrap_or_default(),
            types: self.json_setting(settings::FIELD_TYPES).await?.unwrap_or_default(),
            labels: self.json_setting(settings::LISTED_LABELS).await?.unwrap_or_default(),
            release_path: self
                .setting(settings::RELEASE_FIELD)
                .await?
                .unwrap_or_else(|| DEFAULT_RELEASE_PATH.to_owned()),
            marked_path: self.setting(settings::MARKED_FIELD).await?,
            lifetime_totals: self.lifetime_totals().await?,
            with_label_counters: self.with_label_counters().await?,
            plain_fields: self.json_setting(settings::PLAIN_FIELDS).await?.unwrap_or_default(),
            former_counters,
            erased: self.json_setting(settings::ERASED_FIELDS).await?.unwrap_or_default(),
        })
    }

    /// Stores `rules` as the applied ones, and clears the pending rules. Lock those before reading them.
    pub(in crate::store) async fn mark_rules_applied(&mut self, rules: &FieldRules) -> sqlx::Result<()> {
        self.set_json(settings::FIELD_KINDS, &BTreeMap::from_iter(&rules.kinds)).await?;
        self.set_json(settings::FIELD_TYPES, &BTreeMap::from_iter(&rules.types)).await?;
        self.set_json(settings::LISTED_LABELS, &rules.labels).await?;
        self.set(settings::RELEASE_FIELD, &rules.release_path).await?;
        match &rules.marked_path {
            Some(path) => self.set(settings::MARKED_FIELD, path).await?,
            None => self.delete_setting(settings::MARKED_FIELD).await?,
        }
        self.delete_setting(settings::PENDING_RULES).await
    }

    pub(in crate::store::tables) async fn lifetime_totals(&mut self) -> sqlx::Result<BTreeSet<String>> {
        Ok(self.json_setting(settings::LIFETIME_TOTALS).await?.unwrap_or_default())
    }

    pub(in crate::store::tables) async fn with_label_counters(&mut self) -> sqlx::Result<BTreeSet<String>> {
        Ok(self.json_setting(settings::WITH_LABEL_COUNTERS).await?.unwrap_or_default())
    }
}

/// Logs that another field is marked as the release, because a day that expires under a wrong mark stays wrong.
pub(in crate::store::tables) async fn warn_about_moved_mark(store: &Store, old: &FieldRules, new: &FieldRules) {
    let Some(to) = new.marked_release_path() else { return };
    let from = &old.release_path;
    let is_new_database = old.kinds.is_empty();
    if from == to || is_new_database {
        return;
    }

    // A damaged database must not keep the receiver from starting, so a failed query only leads to the warning.
    let first_day = async { store.snapshot().await?.first_day_with_reports(Day::EPOCH).await }.await;
    if !matches!(first_day, Ok(None)) {
        tracing::warn!(
            "The release field has changed from {from} to {to}, so stored reports will be recounted. \
            Fix: if this is a mistake, follow \"Change the release field\" in the manual"
        );
    }
}
