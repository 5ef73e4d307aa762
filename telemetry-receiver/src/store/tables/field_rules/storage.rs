//! Loads and stores the field rules.
//!
//! A new catalogue takes effect in two steps. A receiver *stages* its rules as *pending*, without the lock, before it
//! stores any report under them. The next rollup holds the lock and *applies* them (see `rollup/rule_changes.rs`). From
//! then on, no day is rolled up or closed under the old rules, and none is converted twice.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{DEFAULT_RELEASE_PATH, FORMER_COUNTER_DAYS, FieldRules};
use crate::catalogue::Catalogue;
use crate::files::live::Live;
use crate::store::database::driver::Transaction;
use crate::store::database::{Store, settings};
use crate::store::tables::stored_kind::StoredKind;
use crate::values::day::Day;

/// Keeps the stored rules in sync with a running receiver's catalogue.
pub(crate) struct RuleSync {
    catalogue: Arc<Live<Catalogue>>,
    staged: Option<Arc<Catalogue>>,
}

impl RuleSync {
    pub(crate) fn new(catalogue: Arc<Live<Catalogue>>) -> Self {
        Self { catalogue, staged: None }
    }

    /// Stages the catalogue's rules if it has changed since the last call.
    pub(crate) async fn sync(&mut self, store: &Store) -> sqlx::Result<()> {
        let catalogue = self.catalogue.current();
        let is_staged = self.staged.as_ref().is_some_and(|staged| Arc::ptr_eq(staged, &catalogue));

        if !is_staged {
            store.stage_catalogue(&catalogue).await?;
            self.staged = Some(catalogue);
        }
        Ok(())
    }
}

impl Store {
    pub(crate) async fn stage_catalogue(&self, catalogue: &Catalogue) -> sqlx::Result<()> {
        self.stage_rules(|known| {
            let mut rules = known.with_catalogue(catalogue);
            rules.is_served = true;
            for field in catalogue.fields() {
                rules.counters_removed_by_command.remove(&field.path);
            }
            rules
        })
        .await
    }

    /// Protects the counters of a running receiver's catalogue from other processes. Returns those that it restored.
    ///
    /// A counter that a command has removed is restored. If another receiver did that, its type stays, because it may be
    /// taking over from this one. The counter then only remains a former counter, so that all its values are kept.
    pub(crate) async fn protect_counters(&self, catalogue: &Catalogue) -> sqlx::Result<Vec<String>> {
        let mut restored = Vec::new();
        if self.snapshot().await?.field_rules().await?.missing_counters(catalogue).is_empty() {
            return Ok(restored);
        }

        self.stage_rules(|known| {
            let mut rules = known.clone();
            for field in known.missing_counters(catalogue) {
                if rules.counters_removed_by_command.remove(&field.path) {
                    rules.set_kind(&field.path, &StoredKind::of(field));
                    restored.push(field.path.clone());
                } else {
                    rules.former_counters.insert(field.path.clone(), Day::today());
                }
            }
            rules
        })
        .await?;
        Ok(restored)
    }

    /// Stages a command's change of the rules. Returns the fields whose type it changes.
    pub(in crate::store) async fn stage_for_command(
        &self,
        change: impl FnOnce(&FieldRules) -> FieldRules,
    ) -> sqlx::Result<BTreeSet<String>> {
        let mut retyped = BTreeSet::new();
        self.stage_rules(|known| {
            let mut rules = change(known);
            if known.is_served {
                rules.marked_path.clone_from(&known.marked_path);
            }
            retyped = rules.retyped_since(known);

            for path in &retyped {
                if rules.is_counter(path) {
                    rules.counters_removed_by_command.remove(path);
                } else if known.is_counter(path) {
                    rules.counters_removed_by_command.insert(path.clone());
                }
            }
            rules
        })
        .await?;
        Ok(retyped)
    }

    /// Applies `change` to the newest rules, and stores the result as pending if it differs.
    async fn stage_rules(&self, change: impl FnOnce(&FieldRules) -> FieldRules) -> sqlx::Result<()> {
        let mut transaction = self.begin().await?;
        transaction.lock_setting(settings::PENDING_RULES).await?;

        let known = transaction.field_rules().await?;
        let rules = change(&known);
        if rules != known {
            transaction.set_json(settings::PENDING_RULES, &rules).await?;
            transaction.set_json(settings::LIFETIME_TOTALS, &rules.lifetime_totals).await?;
            transaction.set_json(settings::PLAIN_FIELDS, &rules.plain_fields).await?;
            transaction.set_json(settings::FORMER_COUNTERS, &rules.former_counters).await?;
            transaction.set_json(settings::COUNTERS_REMOVED_BY_COMMAND, &rules.counters_removed_by_command).await?;
            if rules.is_served {
                transaction.set(settings::SERVED, "true").await?;
            }
            transaction.commit().await?;
            warn_about_moved_mark(self, &known, &rules).await;
        }
        Ok(())
    }

    pub(crate) async fn has_pending_rules(&self) -> sqlx::Result<bool> {
        Ok(self.setting(settings::PENDING_RULES).await?.is_some())
    }
}

impl Transaction {
    /// Loads the newest rules, applied or not.
    pub(crate) async fn field_rules(&mut self) -> sqlx::Result<FieldRules> {
        let applied = self.applied_rules().await?;
        let Some(FieldRules { kinds, labels, release_path, marked_path, .. }) =
            self.json_setting(settings::PENDING_RULES).await?
        else {
            return Ok(applied);
        };
        Ok(FieldRules { kinds, labels, release_path, marked_path, ..applied })
    }

    /// Loads the rules under which the stored days were rolled up.
    pub(crate) async fn applied_rules(&mut self) -> sqlx::Result<FieldRules> {
        let mut former_counters: BTreeMap<String, Day> =
            self.json_setting(settings::FORMER_COUNTERS).await?.unwrap_or_default();
        former_counters.retain(|_, since| Day::today() - *since <= FORMER_COUNTER_DAYS);

        Ok(FieldRules {
            kinds: self.json_setting(settings::FIELD_KINDS).await?.unwrap_or_default(),
            labels: self.json_setting(settings::LISTED_LABELS).await?.unwrap_or_default(),
            release_path: self
                .setting(settings::RELEASE_FIELD)
                .await?
                .unwrap_or_else(|| DEFAULT_RELEASE_PATH.to_owned()),
            marked_path: self.setting(settings::MARKED_FIELD).await?,
            is_served: self.setting(settings::SERVED).await?.is_some(),
            lifetime_totals: self.lifetime_totals().await?,
            plain_fields: self.json_setting(settings::PLAIN_FIELDS).await?.unwrap_or_default(),
            former_counters,
            counters_removed_by_command: self
                .json_setting(settings::COUNTERS_REMOVED_BY_COMMAND)
                .await?
                .unwrap_or_default(),
        })
    }

    /// Stores `rules` as the applied ones, and clears the pending rules. Lock those before reading them.
    pub(in crate::store) async fn mark_rules_applied(&mut self, rules: &FieldRules) -> sqlx::Result<()> {
        self.set_json(settings::FIELD_KINDS, &BTreeMap::from_iter(&rules.kinds)).await?;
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
}

/// Logs that another field is marked as the release, because a day that expires under a wrong mark stays wrong.
async fn warn_about_moved_mark(store: &Store, old: &FieldRules, new: &FieldRules) {
    let Some(to) = new.marked_release_path() else { return };
    let from = old.served_release_path().unwrap_or(&old.release_path);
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
