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
    /// The allowed values, if its type has labels. Empty allows any.
    #[serde(default)]
    pub(crate) labels: Vec<String>,
    /// Its heading on the dashboard. Without one, the path is split into words.
    pub(crate) title: Option<String>,
    #[serde(default)]
    pub(crate) meaning: String,
    pub(crate) unit: Option<String>,
    /// A unit that only the dashboard uses. Downloads name their ranges by `unit`, and these names are released.
    #[serde(rename = "pageUnit")]
    pub(crate) page_unit: Option<String>,
    /// What the dashboard calls its values, by their stored form.
    #[serde(default)]
    pub(crate) names: BTreeMap<String, String>,
    /// Whether users switch it on, so that it can be listed as unused. `None` if the catalogue does not say.
    #[serde(rename = "feature")]
    pub(crate) is_feature: Option<bool>,
    /// Whether the dashboard shows it, which is the default.
    #[serde(rename = "card")]
    pub(crate) has_card: Option<bool>,
    /// Whether it tells how large an installation is.
    #[serde(default, rename = "size")]
    pub(crate) is_size: bool,
    /// The rank of an identifier. 1 is the persistent identifier of the installation, and a higher rank connects its nodes
    /// on one day. An identifier without a rank is that of a node.
    #[serde(default, deserialize_with = "read_rank")]
    pub(crate) installation: Option<u64>,
    /// Whether the values of a day's reports are added up. Otherwise the last report counts.
    #[serde(default)]
    pub(crate) accumulates: bool,
    /// The value of a report that lacks the field, in its stored form.
    pub(crate) default: Option<Value>,
    /// Whether it has the product's release.
    #[serde(default, rename = "release")]
    pub(crate) is_release: bool,
    /// The crate that declares it.
    #[serde(rename = "crate")]
    pub(crate) origin: Option<String>,
    /// Whether it is compiled into the receiver, as the fields of KurrentDB are.
    #[serde(skip)]
    pub(crate) is_built_in: bool,
}

impl Field {
    /// Whether senders can make up its values, because no list limits them.
    pub(crate) fn is_open(&self) -> bool {
        matches!(self.kind, Kind::Version | Kind::Tag) || (self.kind.has_labels() && self.labels.is_empty())
    }

    /// Whether a report can have several values.
    pub(crate) fn is_repeated(&self) -> bool {
        self.path.contains("[]") || self.path.contains('*') || matches!(self.kind, Kind::Labels)
    }

    /// Whether the values that one report has for it are stored as a list. Flags, counts by label and counters are merged
    /// into one value instead.
    pub(crate) fn is_list(&self) -> bool {
        let is_merged = matches!(self.kind, Kind::Flag | Kind::Identifier | Kind::Counts | Kind::Map);
        self.is_repeated() && !self.accumulates && !is_merged
    }

    /// Whether it is a *counter*: a number, or a number for each label, that says how often something happened since the
    /// last report.
    pub(crate) fn is_counter(&self) -> bool {
        self.accumulates && (self.kind.scale().is_some() || self.kind == Kind::Counts)
    }

    /// Whether the paths are equal, or one contains the other.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        let is_inside = |inner: &str, outer: &str| {
            inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
        };
        is_inside(&self.path, &other.path) || is_inside(&other.path, &self.path)
    }

    /// Takes over what an earlier declaration of the same path has and this one lacks. Catalogues of several releases
    /// can be in use together, and each knows only its own labels.
    pub(super) fn inherit(&mut self, earlier: &Self) {
        // Another product can use the path of a built-in field for something else.
        let has_same_crate = self.origin.is_some() && self.origin == earlier.origin;
        if earlier.is_built_in && !has_same_crate {
            return;
        }

        self.title = self.title.take().or_else(|| earlier.title.clone());
        self.page_unit = self.page_unit.take().or_else(|| earlier.page_unit.clone());
        self.is_feature = self.is_feature.or(earlier.is_feature);
        self.has_card = self.has_card.or(earlier.has_card);
        self.is_size |= earlier.is_size;
        if self.names.is_empty() {
            self.names.clone_from(&earlier.names);
        }

        // An empty list allows any label, so it must stay empty.
        if !self.labels.is_empty() {
            for label in &earlier.labels {
                if !self.labels.contains(label) {
                    self.labels.push(label.clone());
                }
            }
        }
    }
}

/// The type of a field. docs/reference/catalogue.md says which values each takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Kind {
    Flag,
    Count,
    Integer,
    /// A fraction.
    Number,
    /// One value from a fixed list.
    Label,
    /// Any number of labels.
    Labels,
    /// A number for each label.
    Counts,
    Version,
    Identifier,
    /// A release tag, such as `oss-v23.10.0`.
    Tag,
    #[serde(rename = "time span")]
    TimeSpan,
    /// Anything. It is not stored, and senders are not told.
    Ignored,
    /// A label under any key, as in `gossip.*`. The keys are data, so only how often each label occurs is stored.
    #[serde(skip)]
    Map,
}

impl Kind {
    /// The ranges in which its values are counted, if they are numbers.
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

/// The fields that the receiver derives from the reports of an installation. No report has them, and no catalogue lists them.
pub(crate) fn derived_fields() -> &'static [Field] {
    static FIELDS: LazyLock<Vec<Field>> = LazyLock::new(|| {
        // A test shows that this file is valid.
        serde_json::from_str(include_str!("derived.json")).unwrap_or_default()
    });
    &FIELDS
}

/// The path of the label that a version belongs to: `os` for `osVersion`. The dashboard shows both together, as `Debian 12`.
pub(crate) fn name_of(version: &str) -> Option<&str> {
    version.strip_suffix("Version")
}

/// Reads the key `installation`, in which `true` is the rank 1.
fn read_rank<'de, D: Deserializer<'de>>(json: D) -> Result<Option<u64>, D::Error> {
    match Value::deserialize(json)? {
        Value::Bool(true) => Ok(Some(1)),
        Value::Bool(false) => Ok(None),
        other => match other.as_u64() {
            Some(rank @ 1..) => Ok(Some(rank)),
            _ => Err(D::Error::custom("expected true, or a rank such as 2")),
        },
    }
}
