//! Applies [the rules](super) to a receiver's files and the database's current definitions.
//!
//! This module reads and stores nothing. The receiver finds the [type changes](Receiver::rules_to_compare) that don't fit
//! the stored values, gets a [`Plan`], and carries it out.

use std::collections::BTreeSet;

use super::{NO_CATALOGUE, lost_identifier};
use crate::catalogue::Catalogue;
use crate::catalogue::field::{Field, Kind};
use crate::catalogue::sources::CatalogueFiles;
use crate::store::tables::definitions::{Author, Definitions};
use crate::store::tables::field_rules::FieldRules;
use crate::store::tables::field_rules::type_changes::TypeChange;

/// Why a public receiver doesn't apply a built-in type. It advises no erasure, because the values may well be right.
const UNFIT_BUILT_IN: &str = "its stored values don't fit the built-in type. \
    Fix: start the private receiver with its catalogue, \
    or publish the field with the type that it had, by adding it to this receiver's catalogue";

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
}

impl Receiver<'_> {
    /// Returns the rules that bind this receiver, and those that its catalogue asks for.
    pub(super) fn rules_to_compare(self, known: &Definitions) -> Result<(FieldRules, FieldRules), String> {
        let binding = known.rules.clone();
        let wanted = binding.with_catalogue(&known.catalogue_for(self.files)?);
        Ok((binding, wanted))
    }

    pub(super) fn with_country(self, catalogue: Catalogue) -> Result<Catalogue, String> {
        if self.has_country { catalogue.with_country() } else { Ok(catalogue) }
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
            catalogue: known.catalogue_for(files)?,
            definitions: known.clone(),
            refused: BTreeSet::new(),
            forced: Vec::new(),
            stored: known.build_catalogue()?,
        };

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
            Trigger::FilesRead => {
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
            // A public receiver's files often leave fields out, to which the private receiver's give another type.
            let is_built_in = self.catalogue.field(&change.path).is_some_and(|field| field.is_built_in);
            let is_guess = is_built_in && receiver.author == Author::PublicReceiver;
            if change.yields_to_serve && !is_guess {
                self.forced.push(change);
                continue;
            }

            let effect =
                if self.earlier_definition(&change.path).is_some() { "stays as it was" } else { "is not stored" };
            self.fall_back(&change.path);
            let cause = if is_guess { UNFIT_BUILT_IN.to_owned() } else { format!("the receiver {}", change.refusal()) };
            self.catalogue.warnings.push(format!("{} {effect}, because {cause}", change.path));
            self.refused.insert(change.path);
        }
    }

    fn redefine(&mut self, Receiver { files, author, .. }: Receiver<'_>) {
        if files.is_empty() {
            // The rules can lag behind the stored catalogue after a restore, or if built-in fields have changed.
            let mut rules = self.definitions.rules.with_catalogue(&self.catalogue);

            // In an upgraded database, the private receiver's files may give a built-in field another type.
            if author == Author::PublicReceiver && self.definitions.catalogue.is_none() {
                rules.forget_types_unknown_to(&self.definitions.rules);
            }
            self.definitions.rules = rules;
        } else {
            self.definitions.replace_catalogue(&self.catalogue, author);
        }
    }

    fn warn_about_differences(&mut self, author: Author) {
        let differences = self.definitions.rules.differences(&self.catalogue);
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
            self.fall_back(&path);
        }
    }

    /// Gives a field its stored definition, or ignores it if that doesn't fit its values either.
    fn fall_back(&mut self, path: &str) {
        match self.earlier_definition(path) {
            Some(earlier) => self.catalogue.set_field(earlier),
            None => self.catalogue.set_kind(path, Kind::Ignored),
        }
    }

    /// Adds the country, which is never stored with the catalogue, and gives each new field its rules.
    fn with_further_fields(mut self, receiver: Receiver<'_>) -> Result<Self, String> {
        self.catalogue = receiver.with_country(self.catalogue)?;

        // Without a field's rules, another process could roll up this one's reports without knowing what to sum.
        self.definitions.rules = self.definitions.rules.with_further_fields(&self.catalogue);
        self.definitions.rules.keep_values_of_counters(&self.catalogue);
        Ok(self)
    }

    /// Returns a field's definition in the stored catalogue, if that fits its values.
    fn earlier_definition(&self, path: &str) -> Option<Field> {
        let earlier = self.stored.field(path).filter(|field| !self.definitions.rules.has_other_shape(field))?;

        // The files may have moved the release mark in the same edit.
        let is_release = earlier.is_release && self.catalogue.marked_release().is_none_or(|mark| mark == path);
        Some(Field { is_release, ..earlier.clone() })
    }
}
