//! What a process can't apply of its catalogue. A receiver logs these, and shows them on its private dashboard.

use std::fmt;

use crate::catalogue::COUNTRY;
use crate::catalogue::sources::CatalogueFiles;
use crate::catalogue::stored::START_FROM_STORED;
use crate::store::tables::fields::definitions::Definitions;
use crate::store::tables::fields::field_rules::type_changes::TypeChange;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Warning {
    /// An upgraded database has custom fields, but neither it nor the process has a catalogue.
    NoCatalogue,
    /// The files lack this stored installation identifier.
    LostIdentifier(String),
    /// The files would store something at this banned path.
    BannedField(String),
    BannedCountry,
    /// A field keeps its earlier definition, because the new type doesn't fit its values.
    KeptType(TypeChange),
    /// The same, but the field has no earlier definition to keep.
    UnstoredType(TypeChange),
    /// The type of this path was refused, and the process has no say in types.
    RefusedElsewhere(String),
    /// A command without files drops these built-in fields, which a public receiver may ignore only to hide them.
    HiddenByPublic(Vec<String>),
    /// Another receiver has stored these differing types or keys.
    Disagreement(Vec<String>),
    /// The same, but that receiver is private, so this public one can't replace them.
    DisagreementWithPrivate(Vec<String>),
}

/// Returns a warning for each banned path at which the files would store something.
pub(super) fn banned_but_listed(files: &CatalogueFiles, known: &Definitions) -> Vec<Warning> {
    if files.is_empty() {
        return Vec::new();
    }

    let listed = known.bans.paths().filter(|path| files.catalogue.first_stored_at(path).is_some());
    listed.map(|path| Warning::BannedField(path.to_owned())).collect()
}

/// Returns a warning if a command drops built-in fields that a private receiver would store.
///
/// The command can't store them unasked, because the public receiver may be the only one.
pub(super) fn hidden_by_public(files: &CatalogueFiles, known: &Definitions) -> Result<Option<Warning>, String> {
    if !files.is_empty() {
        return Ok(None);
    }

    let paths: Vec<_> = known.hidden_built_in_fields()?.into_iter().map(|field| field.path).collect();
    Ok((!paths.is_empty()).then_some(Warning::HiddenByPublic(paths)))
}

/// Describes a catalogue that lacks the stored installation identifier.
pub(super) fn lost_identifier(path: &str) -> String {
    format!(
        "the catalogue lacks the installation identifier {path}. \
        Fix: {START_FROM_STORED}. To drop {path}, give it the type \"ignored\""
    )
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoCatalogue => f.write_str(
                "The database has custom fields but no catalogue, so they are dropped from new reports. \
                Fix: pass your catalogue to `serve` with --catalogue, or a file with only [] if you don't need them",
            ),
            Self::LostIdentifier(path) => write!(f, "Still using {path}, although {}", lost_identifier(path)),
            Self::BannedField(path) => write_ban(f, path, "give it the type \"ignored\""),
            Self::BannedCountry => write_ban(f, COUNTRY, "remove --country-header"),
            Self::KeptType(change) => {
                write!(f, "{} stays as it was, because the receiver {}", change.path, change.refusal())
            }
            Self::UnstoredType(change) => {
                write!(f, "{} is not stored, because the receiver {}", change.path, change.refusal())
            }
            Self::RefusedElsewhere(path) => write!(
                f,
                "{path} is dropped from new reports, because its stored values have another type than in the catalogue. \
                Fix: start `serve` without --public, which applies the type or says how to"
            ),
            Self::HiddenByPublic(paths) => write!(
                f,
                "Dropping these built-in fields, because a public receiver's catalogue ignores them: {}. \
                Fix: to store them, pass a catalogue that doesn't ignore them with --catalogue",
                paths.join(", ")
            ),
            Self::Disagreement(differences) => {
                write_disagreement(f, differences, "give every receiver the same catalogue")
            }
            Self::DisagreementWithPrivate(differences) => {
                let fix = "use the private receiver's catalogue, or start `serve` with this one once without --public";
                write_disagreement(f, differences, fix)
            }
        }
    }
}

fn write_ban(f: &mut fmt::Formatter<'_>, path: &str, fix: &str) -> fmt::Result {
    write!(
        f,
        "{path} is not stored, because it was ignored and erased. Fix: {fix}. \
        To store it again instead, run `telemetry-receiver erase --field \"{path}\" --store-again`"
    )
}

fn write_disagreement(f: &mut fmt::Formatter<'_>, differences: &[String], fix: &str) -> fmt::Result {
    let differences = differences.join("; ");
    write!(f, "The catalogue disagrees with the database, whose types and keys apply: {differences}. Fix: {fix}")
}
