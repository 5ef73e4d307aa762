//! A catalogue read from JSON, for comparison with another one.

use std::fmt;
use std::str::FromStr;

use serde_json::{Map, Value};

use super::{Catalogue, forms};
use crate::text::joined;

/// A catalogue that this or an older version wrote with [`Catalogue::json`].
///
/// ```
/// use telemetry_core::catalogue::PublishedCatalogue;
///
/// let older: PublishedCatalogue = r#"[{ "path": "sales.count", "type": "count" }]"#.parse()?;
/// let newer: PublishedCatalogue = r#"[{ "path": "sales.count", "type": "integer" }]"#.parse()?;
/// let changes: Vec<_> = newer.diff(&older).iter().map(ToString::to_string).collect();
/// assert_eq!(changes, ["widened: sales.count: a count became an integer"]);
/// # Ok::<(), telemetry_core::catalogue::ParseCatalogueError>(())
/// ```
#[derive(Clone, Debug)]
pub struct PublishedCatalogue {
    /// In the order of the report.
    fields: Vec<PublishedField>,
}

impl PublishedCatalogue {
    /// The changes since `older`: in the order of the report, then the removed fields.
    #[must_use]
    pub fn diff(&self, older: &Self) -> Vec<CatalogueChange> {
        changes(&self.fields, &older.fields)
    }
}

impl Catalogue {
    /// The changes since an older catalogue.
    #[must_use]
    pub fn diff(&self, older: &PublishedCatalogue) -> Vec<CatalogueChange> {
        PublishedCatalogue::from(self).diff(older)
    }
}

impl From<&Catalogue> for PublishedCatalogue {
    fn from(catalogue: &Catalogue) -> Self {
        Self {
            fields: catalogue.fields().filter_map(|field| PublishedField::read(forms::json_field(&field))).collect(),
        }
    }
}

impl FromStr for PublishedCatalogue {
    type Err = ParseCatalogueError;

    fn from_str(json: &str) -> Result<Self, ParseCatalogueError> {
        let fields: Vec<Value> = serde_json::from_str(json).map_err(|_| ParseCatalogueError)?;
        let fields: Option<_> = fields.into_iter().map(PublishedField::read).collect();
        Ok(Self { fields: fields.ok_or(ParseCatalogueError)? })
    }
}

/// The text is not a catalogue in JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "not a catalogue in JSON: an array of objects, each with a path and a type, as `fields --format json` prints it"
)]
pub struct ParseCatalogueError;

#[derive(Clone, Debug)]
pub(crate) struct PublishedField {
    pub(crate) path: String,
    pub(crate) kind: String,
    pub(crate) labels: Vec<String>,
    pub(crate) optional: bool,
    said: Map<String, Value>,
}

impl PublishedField {
    /// The description under this key. `None` if the writing version did not have the key yet.
    pub(crate) fn said(&self, name: &str) -> Option<Option<&str>> {
        self.said.get(name).map(Value::as_str)
    }

    pub(crate) fn read(field: Value) -> Option<Self> {
        let Value::Object(said) = field else { return None };
        let text = |name| said.get(name).and_then(Value::as_str).map(str::to_owned);
        Some(Self {
            path: text("path")?,
            kind: text("type")?,
            labels: labels(said.get("labels"))?,
            optional: said.get("optional").is_some_and(|optional| *optional == Value::Bool(true)),
            said,
        })
    }
}

fn labels(value: Option<&Value>) -> Option<Vec<String>> {
    match value {
        None | Some(Value::Null) => Some(Vec::new()),
        Some(labels) => labels.as_array()?.iter().map(|label| label.as_str().map(str::to_owned)).collect(),
    }
}

/// One difference between a catalogue and an older one. `Display` writes one line.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CatalogueChange {
    /// The older catalogue does not have this field.
    Added {
        /// The field.
        path: String,
    },
    /// Widened: the type of the field changed.
    OtherKind {
        /// The field.
        path: String,
        /// The old type.
        from: String,
        /// The new type.
        to: String,
    },
    /// Widened: the field has more labels.
    MoreLabels {
        /// The field.
        path: String,
        /// The new labels.
        labels: Vec<String>,
    },
    /// Widened: the field was required and is optional now.
    BecameOptional {
        /// The field.
        path: String,
    },
    /// Narrowed: the field has fewer labels.
    FewerLabels {
        /// The field.
        path: String,
        /// The removed labels.
        labels: Vec<String>,
    },
    /// Narrowed: the field was optional and is required now.
    BecameRequired {
        /// The field.
        path: String,
    },
    /// Same values, different description.
    Remeant {
        /// The field.
        path: String,
        /// What changed in the description.
        aspect: CatalogueAspect,
        /// The old text.
        from: Option<String>,
        /// The new text.
        to: Option<String>,
    },
    /// Only the older catalogue has this field.
    Removed {
        /// The field.
        path: String,
    },
}

/// The parts of a field's description.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CatalogueAspect {
    /// The field's doc comment.
    Meaning,
    /// The section's doc comment.
    SectionMeaning,
    /// The unit of a number.
    Unit,
    /// The kind of information that the value can reveal.
    Sensitivity,
    /// Why the field is collected.
    Reason,
    /// What replaces the field.
    Deprecation,
}

/// Each aspect with its key in the catalogue's JSON, and its name.
const ASPECTS: [(CatalogueAspect, &str, &str); 6] = [
    (CatalogueAspect::Meaning, "meaning", "meaning"),
    (CatalogueAspect::SectionMeaning, "sectionMeaning", "meaning of its section"),
    (CatalogueAspect::Unit, "unit", "unit"),
    (CatalogueAspect::Sensitivity, "says", "what it says"),
    (CatalogueAspect::Reason, "reason", "reason"),
    (CatalogueAspect::Deprecation, "deprecated", "replacement"),
];

impl fmt::Display for CatalogueAspect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        ASPECTS.iter().filter(|(aspect, ..)| aspect == self).try_for_each(|(.., name)| f.pad(name))
    }
}

impl fmt::Display for CatalogueChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Added { path } => write!(f, "added: {path}"),
            Self::OtherKind { path, from, to } => write!(f, "widened: {path}: {} became {}", noun(from), noun(to)),
            Self::MoreLabels { path, labels } => write!(f, "widened: {path}: more labels: {}", joined(labels, ", ")),
            Self::BecameOptional { path } => write!(f, "widened: {path}: it may be absent"),
            Self::FewerLabels { path, labels } => {
                write!(f, "narrowed: {path}: fewer labels: {}", joined(labels, ", "))
            }
            Self::BecameRequired { path } => write!(f, "narrowed: {path}: it is never absent alone"),
            Self::Remeant { path, aspect, from, to } => {
                write!(f, "re-meant: {path}: {aspect}: {} became {}", quoted(from.as_ref()), quoted(to.as_ref()))
            }
            Self::Removed { path } => write!(f, "removed: {path}"),
        }
    }
}

/// A type with its article.
fn noun(kind: &str) -> String {
    let article = if kind.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
    format!("{article} {kind}")
}

fn quoted(text: Option<&String>) -> String {
    text.map_or_else(|| "nothing".to_owned(), |text| format!("{text:?}"))
}

/// Changes in the newer catalogue's order, then removed fields.
fn changes(newer: &[PublishedField], older: &[PublishedField]) -> Vec<CatalogueChange> {
    let changed = newer.iter().flat_map(|field| match find(older, field) {
        Some(earlier) => changes_of(field, earlier),
        None => vec![CatalogueChange::Added { path: field.path.clone() }],
    });
    let gone = older.iter().filter(|earlier| find(newer, earlier).is_none());
    changed.chain(gone.map(|earlier| CatalogueChange::Removed { path: earlier.path.clone() })).collect()
}

fn find<'a>(fields: &'a [PublishedField], wanted: &PublishedField) -> Option<&'a PublishedField> {
    fields.iter().find(|field| field.path == wanted.path)
}

fn changes_of(newer: &PublishedField, older: &PublishedField) -> Vec<CatalogueChange> {
    let said = ASPECTS.iter().filter_map(|(aspect, key, _)| remeant(newer, older, *aspect, key));
    let path = newer.path.clone();
    let presence = match (older.optional, newer.optional) {
        (false, true) => Some(CatalogueChange::BecameOptional { path }),
        (true, false) => Some(CatalogueChange::BecameRequired { path }),
        _ => None,
    };
    values(newer, older).into_iter().chain(presence).chain(said).collect()
}

/// Changes of type and labels.
fn values(newer: &PublishedField, older: &PublishedField) -> Vec<CatalogueChange> {
    let path = || newer.path.clone();
    if newer.kind != older.kind {
        return vec![CatalogueChange::OtherKind { path: path(), from: older.kind.clone(), to: newer.kind.clone() }];
    }
    let (more, fewer) = (without(&newer.labels, &older.labels), without(&older.labels, &newer.labels));
    let more = (!more.is_empty()).then(|| CatalogueChange::MoreLabels { path: path(), labels: more });
    let fewer = (!fewer.is_empty()).then(|| CatalogueChange::FewerLabels { path: path(), labels: fewer });
    more.into_iter().chain(fewer).collect()
}

fn without(labels: &[String], others: &[String]) -> Vec<String> {
    labels.iter().filter(|label| !others.contains(label)).cloned().collect()
}

/// Ignores keys that the older version did not write yet.
fn remeant(
    newer: &PublishedField,
    older: &PublishedField,
    aspect: CatalogueAspect,
    key: &str,
) -> Option<CatalogueChange> {
    let (from, to) = (older.said(key)?, newer.said(key)?);
    let owned = |text: Option<&str>| text.map(str::to_owned);
    let path = newer.path.clone();
    (from != to).then(|| CatalogueChange::Remeant { path, aspect, from: owned(from), to: owned(to) })
}
