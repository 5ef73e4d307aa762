//! A field's *stored kind*, which says how the rollup combines and groups its values.
//!
//! It is stored as up to two words, such as `sum integers`: first the combination, and then the buckets. Existing
//! databases contain that text, also as part of the rules' fingerprint.

use serde::{Deserialize, Serialize};

use crate::catalogue::field::{Field, Kind};
use crate::values::ranges::Scale;

/// How a field is counted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub(crate) struct StoredKind {
    pub(super) combination: Combination,
    pub(super) buckets: Buckets,
}

/// How the values from several reports or nodes become one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Combination {
    /// A node's last report wins.
    Plain,
    /// A cluster takes its newest version.
    Version,
    /// The values are summed across reports and nodes.
    Sum,
}

/// How values are grouped before they are counted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Buckets {
    /// The values are counted as they are.
    None,
    Of(Scale),
    /// An earlier release's less precise scale (`whole`, `fraction` or `span`), whose days are rolled up again.
    Outdated(String),
}

/// The kind of flags and labels.
pub(super) static PLAIN: StoredKind = StoredKind { combination: Combination::Plain, buckets: Buckets::None };

pub(super) static VERSION: StoredKind = StoredKind { combination: Combination::Version, buckets: Buckets::None };

/// The kind of the receiver's own numbers of reports and nodes. With a scale, the nodes would be totalled like a counter.
pub(super) static SUM: StoredKind = StoredKind { combination: Combination::Sum, buckets: Buckets::None };

/// The kind of a lifetime total's increase, and of a label counter.
pub(super) static DERIVED_COUNTER: StoredKind =
    StoredKind { combination: Combination::Sum, buckets: Buckets::Of(Scale::Whole) };

impl StoredKind {
    pub(super) fn of(field: &Field) -> Self {
        let combination = match field.kind {
            Kind::Version => Combination::Version,
            _ if field.accumulates => Combination::Sum,
            _ => Combination::Plain,
        };
        Self { combination, buckets: field.kind.scale().map_or(Buckets::None, Buckets::Of) }
    }
}

impl From<String> for StoredKind {
    fn from(text: String) -> Self {
        let (combination, rest) = match text.split_once(' ').unwrap_or((&text, "")) {
            ("version", rest) => (Combination::Version, rest),
            ("sum", rest) => (Combination::Sum, rest),
            _ => (Combination::Plain, text.as_str()),
        };
        let buckets = match rest {
            "" => Buckets::None,
            "integers" => Buckets::Of(Scale::Whole),
            "fractions" => Buckets::Of(Scale::Fractions),
            "spans" => Buckets::Of(Scale::Spans),
            word => Buckets::Outdated(word.to_owned()),
        };
        Self { combination, buckets }
    }
}

impl From<StoredKind> for String {
    fn from(kind: StoredKind) -> Self {
        let combination = match kind.combination {
            Combination::Plain => "",
            Combination::Version => "version",
            Combination::Sum => "sum",
        };
        let buckets = match &kind.buckets {
            Buckets::None => "",
            Buckets::Of(Scale::Whole) => "integers",
            Buckets::Of(Scale::Fractions) => "fractions",
            Buckets::Of(Scale::Spans) => "spans",
            Buckets::Outdated(word) => word,
        };
        format!("{combination} {buckets}").trim().to_owned()
    }
}
