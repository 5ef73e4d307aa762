//! The type under which a field's values were stored. Only numbers are ever converted to another.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::catalogue::field::{Field, Kind};
use crate::values::fields::seconds;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredType {
    pub(crate) kind: Kind,
    pub(crate) shape: Shape,
    /// Whether the field has changed to this shape since `erase --field` last deleted its values.
    #[serde(default)]
    pub(super) follows_erasure: bool,
    /// Whether a release up to 0.1.21 defined the field, and no private receiver has stored a catalogue since.
    #[serde(default)]
    pub(super) is_provisional: bool,
}

/// What stored values look like. A field that has values can change only between types of the same shape.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Shape {
    Flag,
    Number,
    /// Several numbers of one report, which `accumulates` would have stored as their sum.
    Numbers,
    Span,
    /// Labels or versions, alone or in a list.
    Text,
    Counts,
    /// The labels under a wildcard.
    Map,
}

impl StoredType {
    /// Returns `None` for the types that store no value.
    pub(super) fn of(field: &Field) -> Option<Self> {
        let shape = match field.kind {
            Kind::Flag => Shape::Flag,
            Kind::Count | Kind::Integer | Kind::Number if field.is_list() => Shape::Numbers,
            Kind::Count | Kind::Integer | Kind::Number => Shape::Number,
            Kind::TimeSpan => Shape::Span,
            Kind::Label | Kind::Labels | Kind::Version | Kind::Tag => Shape::Text,
            Kind::Counts => Shape::Counts,
            Kind::Map => Shape::Map,
            Kind::Identifier | Kind::Ignored => return None,
        };
        // A catalogue declares a map as a label.
        let kind = if shape == Shape::Map { Kind::Label } else { field.kind };
        Some(Self { kind, shape, follows_erasure: false, is_provisional: false })
    }

    /// Returns the shape that a value needs to be counted. A provisional type may be wrong, so it requires none.
    pub(crate) fn required_shape(&self) -> Option<Shape> {
        (!self.is_provisional).then_some(self.shape)
    }
}

impl fmt::Display for StoredType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let suffix = if self.shape == Shape::Numbers { " without \"accumulates\"" } else { "" };
        write!(f, "{}{suffix}", self.kind.name())
    }
}

impl Shape {
    pub(crate) fn is_number(self) -> bool {
        matches!(self, Self::Number | Self::Numbers)
    }

    /// Returns whether a stored value would be counted as what it is.
    pub(crate) fn fits(self, value: &Value) -> bool {
        match value {
            // Releases up to 0.1.21 let a flag become a label, which shows its stored values as `true` and `false`.
            Value::Bool(_) => matches!(self, Self::Flag | Self::Text),
            Value::Number(_) => self.is_number(),
            Value::String(text) if seconds(text).is_some() => self == Self::Span,
            Value::String(_) => self == Self::Text,
            Value::Array(items) => {
                let can_be_list = self.is_number() || matches!(self, Self::Text | Self::Span);
                can_be_list && items.iter().all(|item| self.fits(item))
            }
            Value::Object(_) => matches!(self, Self::Counts | Self::Map),
            Value::Null => false,
        }
    }
}
