//! One field of a catalogue.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use serde::de::{Deserializer, Error};
use serde_json::Value;

use crate::values::ranges::Scale;

/// One declared field, as people write it.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Field {
    /// Such as `cluster.nodeState`, `gossip.*` for any name, or `addons[].slug` for each object of a list.
    pub(crate) path: String,
    #[serde(rename = "type")]
    pub(crate) kind: Kind,
    /// The words of a type that has some. Empty for any word.
    #[serde(default)]
    pub(crate) labels: Vec<String>,
    /// The heading. Without one, the path says it.
    pub(crate) title: Option<String>,
    #[serde(default)]
    pub(crate) meaning: String,
    pub(crate) unit: Option<String>,
    /// A unit that only the page uses.
    #[serde(rename = "pageUnit")]
    pub(crate) page_unit: Option<String>,
    /// What to call its values.
    #[serde(default)]
    pub(crate) names: BTreeMap<String, String>,
    /// Whether users choose it. An unused feature could be removed. `None` if the catalogue does not say.
    #[serde(rename = "feature")]
    pub(crate) is_feature: Option<bool>,
    /// Whether the page shows it, which is the default.
    #[serde(rename = "card")]
    pub(crate) has_card: Option<bool>,
    /// Whether it tells how large an installation is.
    #[serde(default, rename = "size")]
    pub(crate) is_size: bool,
    /// 1 marks a lasting identifier of the installation. Higher ranks connect reports of one day.
    #[serde(default, deserialize_with = "read_rank")]
    pub(crate) installation: Option<u64>,
    /// Whether values of several reports are added up.
    #[serde(default)]
    pub(crate) accumulates: bool,
    /// The stored form of what a missing field means.
    pub(crate) default: Option<Value>,
    #[serde(default, rename = "release")]
    pub(crate) is_release: bool,
    /// The crate that declares it.
    #[serde(rename = "crate")]
    pub(crate) origin: Option<String>,
    /// Whether it belongs to KurrentDB.
    #[serde(skip)]
    pub(crate) is_built_in: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Kind {
    Flag,
    Count,
    Integer,
    /// A fraction.
    Number,
    /// One word.
    Label,
    /// Any number of words.
    Labels,
    /// A number for each word.
    Counts,
    Version,
    Identifier,
    Tag,
    #[serde(rename = "time span")]
    TimeSpan,
    /// Anything. It is not stored, and senders are not told.
    Ignored,
    /// A word for each name. Only the number of times that each word occurs is stored.
    #[serde(skip)]
    Map,
}

fn read_rank<'de, D: Deserializer<'de>>(json: D) -> Result<Option<u64>, D::Error> {
    match Value::deserialize(json)? {
        Value::Bool(is_first) => Ok(is_first.then_some(1)),
        rank => match rank.as_u64() {
            None | Some(0) => Err(D::Error::custom("expected true, or a rank such as 2")),
            rank => Ok(rank),
        },
    }
}

/// The fields that the receiver derives from the reports of an installation. No report has them, and no catalogue lists them.
pub(crate) fn derived_fields() -> &'static [Field] {
    static FIELDS: LazyLock<Vec<Field>> = LazyLock::new(|| {
        // A test shows that this file is valid.
        serde_json::from_str(include_str!("derived.json")).unwrap_or_default()
    });
    &FIELDS
}

/// The field whose version this one has: `os` for `osVersion`.
pub(crate) fn name_of(version: &str) -> Option<&str> {
    version.strip_suffix("Version")
}

impl Field {
    /// Whether senders make up its values.
    pub(crate) fn is_open(&self) -> bool {
        matches!(self.kind, Kind::Version | Kind::Tag) || (self.kind.has_labels() && self.labels.is_empty())
    }

    /// Whether a report can have several values.
    pub(crate) fn is_repeated(&self) -> bool {
        self.path.contains("[]") || self.path.contains('*') || matches!(self.kind, Kind::Labels)
    }

    /// Whether several values are stored as a list.
    pub(crate) fn is_list(&self) -> bool {
        let is_single = matches!(self.kind, Kind::Flag | Kind::Identifier | Kind::Counts | Kind::Map);
        self.is_repeated() && !self.accumulates && !is_single
    }

    /// Whether the paths are equal, or one contains the other.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        let is_inside = |inner: &str, outer: &str| {
            inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
        };
        is_inside(&self.path, &other.path) || is_inside(&other.path, &self.path)
    }

    /// Adds the labels that another release of the product has, and the words of the page. A built-in field can belong to another
    /// product, unless the same crate declares both.
    pub(super) fn inherit(&mut self, known: &Self) {
        if known.is_built_in && (self.origin.is_none() || self.origin != known.origin) {
            return;
        }
        self.title = self.title.take().or_else(|| known.title.clone());
        self.page_unit = self.page_unit.take().or_else(|| known.page_unit.clone());
        self.is_feature = self.is_feature.or(known.is_feature);
        self.has_card = self.has_card.or(known.has_card);
        self.is_size |= known.is_size;
        if self.names.is_empty() {
            self.names.clone_from(&known.names);
        }
        if !self.labels.is_empty() {
            let new: Vec<_> = known.labels.iter().filter(|label| !self.labels.contains(label)).cloned().collect();
            self.labels.extend(new);
        }
    }
}

impl Kind {
    /// How its numbers are counted.
    pub(crate) fn scale(self) -> Option<Scale> {
        match self {
            Self::Count | Self::Integer => Some(Scale::Whole),
            Self::Number => Some(Scale::Fractions),
            Self::TimeSpan => Some(Scale::Spans),
            _ => None,
        }
    }

    pub(crate) fn has_labels(self) -> bool {
        matches!(self, Self::Label | Self::Labels | Self::Counts | Self::Map)
    }
}
