//! Applies [the rules](super) to a receiver's files and the database's current definitions.
//!
//! This module reads and stores nothing. The receiver finds the [type changes](Receiver::rules_to_compare) that don't fit
//! the stored values, gets a [`Plan`], and carries it out.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use super::{NO_CATALOGUE, banned, banned_but_listed, lost_identifier, refused_type};
use crate::catalogue::field::{Field, Kind};
use crate::catalogue::sources::CatalogueFiles;
use crate::catalogue::{COUNTRY, Catalogue};
use crate::store::tables::fields::definitions::{Author, Definitions};
use crate::store::tables::fields::field_rules::FieldRules;
use crate::store::tables::fields::field_rules::type_changes::TypeChange;

/// The receiver that a plan is for.
#[derive(Clone, Copy)]
pub(super) struct Receiver<'f> {
    pub(super) files: &'f CatalogueFiles,
    pub(super) author: Author,
    /// Whether `--country-header` adds a field.
    pub(super) has_country: bool,
}

/// Why a receiver makes a plan.
#[derive(Clone, Copy)]
pub(super) enum Trigger<'r> {
    /// It has just read its files.
    FilesRead,
    /// A ban has been lifted, so the stored catalogue may ignore a field that the files have.
    BanLifted,
    /// The definitions or the day have changed since its last plan, which `refused` the types of these paths.
    DatabaseChanged { refused: &'r BTreeSet<String> },
}

/// What a receiver will use and store.
pub(super) struct Plan {
    /// The catalogue with which it reads reports.
    pub(super) catalogue: Catalogue,
    pub(super) definitions: Definitions,
    /// The paths whose new types don't fit their stored values.
    pub(super) refused: BTreeSet<String>,
    /// The changes of type that apply although some stored values don't fit.
    pub(super) forced: Vec<TypeChange>,
    /// The database's catalogue before the plan.
    pub(super) stored: Catalogue,
    /// The built-in fields that it stores, although a public receiver's catalogue ignores them.
    pub(super) kept_built_in: Vec<String>,
}

impl Receiver<'_> {
    /// Returns the rules that bind this receiver, and those that its catalogue asks for.
    pub(super) fn rules_to_compare(self, known: &Definitions) -> Result<(FieldRules, FieldRules), String> {
        let binding = self.binding_rules(known);
        let wanted = binding.with_catalogue(&self.catalogue(known)?);
        Ok((binding, wanted))
    }

    pub(super) fn with_country(self, catalogue: Catalogue) -> Result<Catalogue, String> {
        if self.has_country { catalogue.with_country() } else { Ok(catalogue) }
    }

    pub(super) fn is_public_without_files(self) -> bool {
        self.author == Author::PublicReceiver && self.files.is_empty()
    }

    /// Returns whether a private receiver's files have ignored what this receiver ignores.
    ///
    /// Any other process may ignore a field that a private receiver stores, so erasing it could delete wanted values.
    pub(super) fn may_advise_erasure(self, known: &Definitions) -> bool {
        let follows_private_files = known.author() == Some(Author::PrivateReceiver);
        self.author == Author::PrivateReceiver && (!self.files.is_empty() || follows_private_files)
    }

    fn catalogue(self, known: &Definitions) -> Result<Catalogue, String> {
        let mut catalogue = known.catalogue_for(self.files)?;
        catalogue.restore_built_in_fields(self.kept_built_in(known)?)?;
        Ok(catalogue)
    }

    /// Returns the built-in fields that a private receiver without files stores, although a public one hides them.
    fn kept_built_in(self, known: &Definitions) -> Result<Vec<Field>, String> {
        if self.author != Author::PrivateReceiver || !self.files.is_empty() {
            return Ok(Vec::new());
        }
        known.hidden_built_in_fields()
    }

    fn binding_rules(self, known: &Definitions) -> FieldRules {
        let mut rules = known.rules.clone();
        if self.settles_types() {
            rules.forget_provisional_types();
        }
        rules
    }

    /// Returns whether this receiver decides the types of the fields that a release up to 0.1.21 defined.
    fn settles_types(self) -> bool {
        self.author == Author::PrivateReceiver && !self.files.is_empty()
    }
}

impl Plan {
    /// `changes` are those between the [two sets of rules](Receiver::rules_to_compare) that don't fit stored values.
    pub(super) fn new(
        receiver: Receiver<'_>,
        known: &Definitions,
        changes: Vec<TypeChange>,
        trigger: Trigger<'_>,
    ) -> Result<Self, String> {
        let Receiver { files, author, .. } = receiver;
        let mut plan = Self {
            catalogue: receiver.catalogue(known)?,
            definitions: Definitions { rules: receiver.binding_rules(known), ..known.clone() },
            refused: BTreeSet::new(),
            forced: Vec::new(),
            stored: known.build_catalogue()?,
            kept_built_in: receiver.kept_built_in(known)?.into_iter().map(|field| field.path).collect(),
        };
        plan.catalogue.warnings.extend(banned_but_listed(files, known));
        if receiver.has_country && known.bans.cover(COUNTRY) {
            plan.catalogue.warnings.push(banned(COUNTRY, "remove --country-header"));
        }

        if files.is_empty() && known.lacks_catalogue()? {
            plan.catalogue.warnings.push(NO_CATALOGUE.to_owned());
            plan.follow_stored_types();
            return plan.with_further_fields(receiver);
        }

        if let Some(identifier) = plan.catalogue.lost_identifier(&plan.stored).cloned() {
            plan.keep_identifier(identifier, author)?;
        } else if files.is_empty() || known.may_be_replaced_by(author) {
            plan.redefine_if_due(receiver, changes, trigger);
        }

        // Without files, a type can differ only because a receiver has refused it, and has said so.
        if files.is_empty() {
            plan.follow_stored_types();
        }
        plan.warn_about_differences(author);
        plan.follow_stored_types();
        plan.with_further_fields(receiver)
    }

    /// Keeps using the identifier that the files have lost, because each report would count as an installation.
    fn keep_identifier(&mut self, identifier: Field, author: Author) -> Result<(), String> {
        // The files aren't stored, but a receiver that follows the database must not go on storing what they ignore.
        if self.definitions.may_be_replaced_by(author) {
            let below_ignored = self.stored.fields().iter().filter(|field| self.catalogue.ignores(&field.path));
            let ignored = self.catalogue.ignored_fields().iter().chain(below_ignored);
            self.definitions.amend_catalogue(ignored.map(|field| Field { kind: Kind::Ignored, ..field.clone() }))?;
        }

        let path = &identifier.path;
        self.catalogue.warnings.push(format!("Still using {path}, although {}", lost_identifier(path)));
        self.catalogue.set_field(identifier);
        Ok(())
    }

    /// Stores the catalogue only if more of it can apply than before. Doing so at every chance would take turns with
    /// another receiver's.
    fn redefine_if_due(&mut self, receiver: Receiver<'_>, changes: Vec<TypeChange>, trigger: Trigger<'_>) {
        match trigger {
            Trigger::FilesRead | Trigger::BanLifted => {
                self.refuse_types(receiver, changes);
                self.redefine(receiver);
            }
            Trigger::DatabaseChanged { refused } if refused.is_empty() => {}
            Trigger::DatabaseChanged { refused } => {
                self.refuse_types(receiver, changes);
                if !refused.is_subset(&self.refused) {
                    self.redefine(receiver);
                }
            }
        }
    }

    fn refuse_types(&mut self, receiver: Receiver<'_>, changes: Vec<TypeChange>) {
        for change in changes {
            if change.yields_to_serve && receiver.settles_types() {
                self.forced.push(change);
                continue;
            }

            let mut effect = "is not stored";
            if let Some(earlier) = self.earlier_definition(&change.path) {
                self.catalogue.set_field(earlier);
                effect = "stays as it was";
            }

            let warning = if receiver.is_public_without_files() {
                refused_type(&change.path)
            } else {
                format!("{} {effect}, because the receiver {}", change.path, change.refusal())
            };
            self.catalogue.warnings.push(warning);
            self.refused.insert(change.path);
        }
    }

    fn redefine(&mut self, receiver: Receiver<'_>) {
        // Even without files, the rules can lag behind the stored catalogue after a restore or an upgrade.
        let rules = self.definitions.rules.with_catalogue(&self.without_refused_types());
        if !receiver.files.is_empty() {
            self.definitions.replace_catalogue(&self.catalogue, receiver.author);
        }
        self.definitions.rules = rules;
    }

    fn warn_about_differences(&mut self, author: Author) {
        let differences = self.definitions.rules.differences(&self.without_refused_types());
        if differences.is_empty() {
            return;
        }

        let fix = if self.definitions.may_be_replaced_by(author) {
            "give every receiver the same catalogue"
        } else {
            "use the private receiver's catalogue, or start `serve` with this one once without --public"
        };
        self.catalogue.warnings.push(format!(
            "The catalogue disagrees with the database, whose types and keys apply: {}. Fix: {fix}",
            differences.join("; ")
        ));
    }

    /// Stops reading any field under a type that the rollup would skip.
    fn follow_stored_types(&mut self) {
        let fields = self.catalogue.fields().iter().filter(|field| self.definitions.rules.has_other_shape(field));
        let paths: Vec<_> = fields.map(|field| field.path.clone()).collect();

        for path in paths {
            match self.earlier_definition(&path) {
                Some(earlier) => self.catalogue.set_field(earlier),
                None => self.catalogue.set_kind(&path, Kind::Ignored),
            }
        }
    }

    /// Adds the country, which is never stored with the catalogue, and gives each new field its rules.
    fn with_further_fields(mut self, receiver: Receiver<'_>) -> Result<Self, String> {
        self.catalogue = self.definitions.bans.apply_to(receiver.with_country(self.catalogue)?)?;

        // Without a field's rules, another process could roll up this one's reports without knowing what to sum.
        self.definitions.rules = self.definitions.rules.with_further_fields(&self.catalogue);
        self.definitions.rules.keep_values_of_counters(&self.catalogue);
        Ok(self)
    }

    /// Returns the catalogue without the refused fields that had no earlier definition to keep.
    fn without_refused_types(&self) -> Catalogue {
        self.catalogue
            .ignoring(|field| self.refused.contains(&field.path) && self.definitions.rules.has_other_shape(field))
    }

    /// Returns a field's definition in the stored catalogue, if that fits its values.
    fn earlier_definition(&self, path: &str) -> Option<Field> {
        let earlier = self.stored.field(path).filter(|field| !self.definitions.rules.has_other_shape(field))?;

        // The files may have moved the release mark in the same edit.
        let is_release = earlier.is_release && self.catalogue.marked_release().is_none_or(|mark| mark == path);
        Some(Field { is_release, ..earlier.clone() })
    }
}
