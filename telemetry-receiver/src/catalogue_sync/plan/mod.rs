//! Applies [the rules](super) to a receiver's files and the database's current definitions.
//!
//! This module reads and stores nothing. The receiver finds the [type changes](Receiver::rules_to_compare) that don't fit
//! the stored values, gets a [`Plan`], and carries it out.
//!
//! A plan is made in three steps. The [`Proposal`] holds what the receiver wants and what binds it. The [`Decision`] says how
//! much of that it gets. The plan adds what follows from any decision, such as ignoring the fields that can't be counted.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use super::warning::{Warning, banned_but_listed};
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
#[derive(Debug)]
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
    pub(super) warnings: Vec<Warning>,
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

    fn warnings_about_bans(self, known: &Definitions) -> Vec<Warning> {
        let mut warnings = banned_but_listed(self.files, known);
        if self.has_country && known.bans.cover(COUNTRY) {
            warnings.push(Warning::BannedCountry);
        }
        warnings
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
        let proposal = Proposal::new(receiver, known)?;

        let decision = if receiver.files.is_empty() && known.lacks_catalogue()? {
            Decision { warnings: vec![Warning::NoCatalogue], ..proposal.unchanged() }
        } else {
            let mut decision = proposal.decide(changes, trigger)?;
            decision.warnings.extend(proposal.disagreement(&decision));
            decision
        };
        let Decision { catalogue, mut definitions, refused, forced, warnings } = decision;

        // The country comes last, because it is never stored with the catalogue.
        let countable = with_stored_types(&catalogue, &proposal.stored, &definitions.rules);
        let catalogue = definitions.bans.apply_to(receiver.with_country(countable)?)?;

        // Without a field's rules, another process could roll up this one's reports without knowing what to sum.
        definitions.rules = definitions.rules.with_further_fields(&catalogue);
        definitions.rules.keep_values_of_counters(&catalogue);

        Ok(Self {
            catalogue,
            definitions,
            refused,
            forced,
            stored: proposal.stored,
            kept_built_in: receiver.kept_built_in(known)?.into_iter().map(|field| field.path).collect(),
            warnings: [receiver.warnings_about_bans(known), warnings].concat(),
        })
    }
}

/// What a receiver wants, and what the database has.
struct Proposal<'f> {
    receiver: Receiver<'f>,
    wanted: Catalogue,
    stored: Catalogue,
    /// The database's definitions, with only the rules that bind this receiver.
    binding: Definitions,
}

/// How much of a proposal applies.
struct Decision {
    /// The wanted catalogue, with the stored entries that the receiver must keep.
    catalogue: Catalogue,
    definitions: Definitions,
    refused: BTreeSet<String>,
    forced: Vec<TypeChange>,
    warnings: Vec<Warning>,
}

impl<'f> Proposal<'f> {
    fn new(receiver: Receiver<'f>, known: &Definitions) -> Result<Self, String> {
        Ok(Self {
            receiver,
            wanted: receiver.catalogue(known)?,
            stored: known.build_catalogue()?,
            binding: Definitions { rules: receiver.binding_rules(known), ..known.clone() },
        })
    }

    fn decide(&self, changes: Vec<TypeChange>, trigger: Trigger<'_>) -> Result<Decision, String> {
        if let Some(identifier) = self.wanted.lost_identifier(&self.stored) {
            return self.keep_identifier(identifier);
        }
        if !self.receiver.files.is_empty() && !self.binding.may_be_replaced_by(self.receiver.author) {
            return Ok(self.unchanged());
        }

        // After a change in the database, a receiver stores its catalogue only if more of it can apply than before. Doing
        // so at every chance would take turns with another receiver's.
        Ok(match trigger {
            Trigger::FilesRead | Trigger::BanLifted => self.redefine(self.check_types(changes)),
            Trigger::DatabaseChanged { refused } if refused.is_empty() => self.unchanged(),
            Trigger::DatabaseChanged { refused } => {
                let checked = self.check_types(changes);
                if refused.is_subset(&checked.refused) { checked } else { self.redefine(checked) }
            }
        })
    }

    /// Leaves the database's definitions as they are.
    fn unchanged(&self) -> Decision {
        Decision {
            catalogue: self.wanted.clone(),
            definitions: self.binding.clone(),
            refused: BTreeSet::new(),
            forced: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// Keeps using the identifier that the files have lost, because each report would count as an installation.
    fn keep_identifier(&self, identifier: &Field) -> Result<Decision, String> {
        let mut decision = self.unchanged();
        decision.catalogue.set_field(identifier.clone());
        decision.warnings.push(Warning::LostIdentifier(identifier.path.clone()));

        // The files aren't stored, but a receiver that follows the database must not go on storing what they ignore.
        if self.binding.may_be_replaced_by(self.receiver.author) {
            let below_ignored = self.stored.fields().iter().filter(|field| self.wanted.ignores(&field.path));
            let ignored = self.wanted.ignored_fields().iter().chain(below_ignored);
            decision
                .definitions
                .amend_catalogue(ignored.map(|field| Field { kind: Kind::Ignored, ..field.clone() }))?;
        }
        Ok(decision)
    }

    /// Forces or refuses each change of type. A refused field keeps its earlier definition, if it has one.
    fn check_types(&self, changes: Vec<TypeChange>) -> Decision {
        let mut decision = self.unchanged();
        for change in changes {
            if change.yields_to_serve && self.receiver.settles_types() {
                decision.forced.push(change);
                continue;
            }
            decision.refused.insert(change.path.clone());

            let earlier = earlier_definition(&change.path, &decision.catalogue, &self.stored, &self.binding.rules);
            let warning = if self.receiver.is_public_without_files() {
                Warning::RefusedElsewhere(change.path)
            } else if earlier.is_some() {
                Warning::KeptType(change)
            } else {
                Warning::UnstoredType(change)
            };
            decision.warnings.push(warning);

            if let Some(earlier) = earlier {
                decision.catalogue.set_field(earlier);
            }
        }
        decision
    }

    /// Makes a catalogue whose types have been checked the database's.
    fn redefine(&self, checked: Decision) -> Decision {
        let mut definitions = checked.definitions.clone();
        if !self.receiver.files.is_empty() {
            definitions.replace_catalogue(&checked.catalogue, self.receiver.author);
        }

        // Even without files, the rules can lag behind the stored catalogue after a restore or an upgrade.
        definitions.rules = checked.definitions.rules.with_catalogue(&checked.without_refused_types());
        Decision { definitions, ..checked }
    }

    /// Warns if the database counts any fields differently than the receiver's catalogue says.
    fn disagreement(&self, decision: &Decision) -> Option<Warning> {
        let rules = &decision.definitions.rules;

        // Without files, a type can differ only because a receiver has refused it, and has said so.
        let compared = if self.receiver.files.is_empty() {
            with_stored_types(&decision.catalogue, &self.stored, rules)
        } else {
            decision.without_refused_types()
        };

        let differences = rules.differences(&compared);
        if differences.is_empty() {
            None
        } else if decision.definitions.may_be_replaced_by(self.receiver.author) {
            Some(Warning::Disagreement(differences))
        } else {
            Some(Warning::DisagreementWithPrivate(differences))
        }
    }
}

impl Decision {
    /// Returns the catalogue without the refused fields that had no earlier definition to keep.
    fn without_refused_types(&self) -> Catalogue {
        let rules = &self.definitions.rules;
        self.catalogue.ignoring(|field| self.refused.contains(&field.path) && rules.has_other_shape(field))
    }
}

/// Returns a catalogue that reads no field under a type that the rollup would skip.
fn with_stored_types(catalogue: &Catalogue, stored: &Catalogue, rules: &FieldRules) -> Catalogue {
    let mut countable = catalogue.clone();
    for field in catalogue.fields().iter().filter(|field| rules.has_other_shape(field)) {
        match earlier_definition(&field.path, &countable, stored, rules) {
            Some(earlier) => countable.set_field(earlier),
            None => countable.set_kind(&field.path, Kind::Ignored),
        }
    }
    countable
}

/// Returns the `stored` definition of a field, for use in `catalogue`, if it fits the field's values.
fn earlier_definition(path: &str, catalogue: &Catalogue, stored: &Catalogue, rules: &FieldRules) -> Option<Field> {
    let earlier = stored.field(path).filter(|field| !rules.has_other_shape(field))?;

    // The files may have moved the release mark in the same edit.
    let is_release = earlier.is_release && catalogue.marked_release().is_none_or(|mark| mark == path);
    Some(Field { is_release, ..earlier.clone() })
}
