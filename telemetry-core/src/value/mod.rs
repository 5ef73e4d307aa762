//! The types that a section's fields can have.
//!
//! None of them can hold free text, so names, paths and addresses can't end up in a report by accident. A field of any
//! other type, such as `String` or `f64`, is a compile error.
//!
//! | For | Use | In the report |
//! |---|---|---|
//! | yes or no | `bool` | `true` |
//! | an integer | `u8` to `u64`, `i8` to `i64`, `usize` or `isize` | `4096` |
//! | a duration of less than an hour | an integer with a unit, such as `#[section(unit = "ms")]` | `250` |
//! | a longer duration | [`TimeSpan`] | `"01:30:00"` |
//! | a UUID | [`Identifier`] | `"81e9ca2a-8acc-41ed-b9d0-65a652b36801"` |
//! | a version | [`Version`] | `"24.10.1-rc.2"` |
//! | a release tag | [`Tag`] | `"oss-v23.10.0"` |
//! | one value from a fixed list | an enum `L` that derives [`Label`] | `"Csv"` |
//! | several values from that list | `BTreeSet<L>` | `["Csv", "Parquet"]` |
//! | a number for each value in that list | `BTreeMap<L, u64>`, or with `usize` or `isize` | `{ "Csv": 3 }` |
//! | how often something is used | [`Counter`](crate::Counter) | `17` |
//! | how often each value in a list is used | [`CounterBy<L>`](crate::CounterBy) | `{ "Csv": 17 }` |
//! | a value that may be absent | [`Reading<T>`] instead of `Option<T>` | the value, or no field |

mod identifier;
mod kind;
pub(crate) mod label;
mod pair;
pub(crate) mod reading;
#[cfg(test)]
pub(crate) mod tests;
mod time_span;
pub(crate) mod version;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use self::label::Label;
use crate::CollectError;

pub use identifier::{Identifier, ParseIdentifierError};
pub use kind::{Kind, Sensitivity};
pub use label::distribution;
pub use pair::Pair;
pub use reading::Reading;
pub use time_span::TimeSpan;
pub use version::{ParseTagError, ParseVersionError, Tag, Version};

/// A type that a report can contain.
///
/// This trait is sealed. The [module documentation](self) lists the types that implement it.
#[doc(alias = "allowed type", alias = "field type")]
#[diagnostic::on_unimplemented(
    message = "a telemetry report can't contain `{Self}`",
    label = "this type could hold free text, or has no exact representation",
    note = "use a `bool`, an integer such as `u64`, an `Identifier`, a `Version` or a `Tag`; use `Reading<…>` instead of \
            `Option<…>` if the value can be absent",
    note = "for a `Duration` of less than an hour, use an integer with a unit, such as `#[section(unit = \"ms\")]`; for a longer \
            one, use a `TimeSpan`",
    note = "for one value from a fixed list, derive `Label` on an enum `L`; use `BTreeSet<L>` for several values, or \
            `BTreeMap<L, u64>` for a count per value",
    note = "sections can't be nested: move the struct's fields here, or make it a separate section with its own provider"
)]
pub trait Disclosable: sealed::Closed {
    /// The type's entry in the catalogue.
    #[doc(hidden)]
    const KIND: Kind;
    /// Whether the value may be absent.
    #[doc(hidden)]
    const OPTIONAL: bool = false;
    /// Whether the value counts events since the last report.
    #[doc(hidden)]
    const ACCUMULATES: bool = false;
    #[doc(hidden)]
    fn value(&self) -> Reading<Value>;
}

/// A map from identifiers to labels, which a section can wrap instead of having named fields.
#[diagnostic::on_unimplemented(
    message = "`{Self}` can't be a section of a telemetry report",
    label = "a newtype section must wrap a map from identifiers to labels",
    note = "use `BTreeMap<Identifier, L>` where `L` derives `Label`, or a struct with named fields"
)]
pub trait DisclosableMap: sealed::Closed {
    /// The possible labels.
    #[doc(hidden)]
    const LABELS: &'static [&'static str];
    #[doc(hidden)]
    fn entries(&self) -> Vec<(Identifier, Value)>;
}

/// A value for a report. Only a [`Disclosable`] creates one.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct Value {
    pub(crate) kind: Kind,
    pub(crate) form: Form,
}

/// A value as it is written in JSON.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    Flag(bool),
    Count(u64),
    Integer(i64),
    Text(Cow<'static, str>),
    Labels(Vec<&'static str>),
    Counts(Vec<(&'static str, u64)>),
}

impl Value {
    /// Looks the name up in [`Label::NAMES`], because a hand-written [`Label::name`] could return anything.
    fn label<L: Label>(label: L) -> Self {
        Self { kind: Kind::Label(L::NAMES), form: Form::Text(L::NAMES[label.index()].into()) }
    }

    /// Returns a counter's values: one per label, or a single count if it has no labels.
    pub(crate) fn counts(&self) -> Vec<u64> {
        match &self.form {
            Form::Count(count) => vec![*count],
            Form::Counts(counts) => {
                let count = |name| counts.iter().find(|(label, _)| label == name).map_or(0, |(_, count)| *count);
                self.kind.labels().unwrap_or_default().iter().map(count).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Replaces a counter's values. `counts` must be in the same order as [`Value::counts`].
    pub(crate) fn set_counts(&mut self, mut counts: impl Iterator<Item = u64>) {
        self.form = match self.kind.labels() {
            Some(labels) => Form::Counts(labels.iter().copied().zip(counts).filter(|(_, count)| *count > 0).collect()),
            None => Form::Count(counts.next().unwrap_or_default()),
        };
    }
}

impl Form {
    /// Converts label indices to names, skipping any out-of-range index from a hand-written [`Label::index`].
    pub(crate) fn counts<L: Label>(counts: impl Iterator<Item = (usize, u64)>) -> Self {
        let counts: BTreeMap<_, _> = counts.collect();
        Self::Counts(counts.into_iter().filter_map(|(index, count)| Some((*L::NAMES.get(index)?, count))).collect())
    }

    /// Wraps this form as the value of a field of type `D`.
    pub(crate) fn into_value<D: Disclosable>(self) -> Reading<Value> {
        Reading::Value(Value { kind: D::KIND, form: self })
    }
}

/// Implements [`Disclosable`] for types that are reported as a JSON number or boolean.
macro_rules! disclose_as_primitive {
    ($kind:ident as $form:ty: $($type:ty)*) => { $(
        impl sealed::Closed for $type {}

        impl Disclosable for $type {
            const KIND: Kind = Kind::$kind;

            fn value(&self) -> Reading<Value> {
                // The cast is lossless, because no target has a `usize` wider than 64 bits.
                Form::$kind(*self as $form).into_value::<Self>()
            }
        }
    )* };
}

disclose_as_primitive!(Flag as bool: bool);
disclose_as_primitive!(Count as u64: u8 u16 u32 u64 usize);
disclose_as_primitive!(Integer as i64: i8 i16 i32 i64 isize);

/// Implements [`Disclosable`] for types that are reported as their `Display` output.
macro_rules! disclose_as_text {
    ($($kind:ident)*) => { $(
        impl sealed::Closed for $kind {}

        impl Disclosable for $kind {
            const KIND: Kind = Kind::$kind;

            fn value(&self) -> Reading<Value> {
                Form::Text(self.to_string().into()).into_value::<Self>()
            }
        }
    )* };
}

disclose_as_text!(Identifier Version TimeSpan);

impl<P: Label> sealed::Closed for Tag<P> {}

impl<P: Label> Disclosable for Tag<P> {
    const KIND: Kind = Kind::Tag(Self::PREFIXES);

    fn value(&self) -> Reading<Value> {
        Form::Text(self.to_string().into()).into_value::<Self>()
    }
}

#[diagnostic::do_not_recommend]
impl<L: Label> Disclosable for L {
    const KIND: Kind = Kind::Label(L::NAMES);

    fn value(&self) -> Reading<Value> {
        Reading::Value(Value::label(*self))
    }
}

impl<L: Label> Disclosable for BTreeSet<L> {
    const KIND: Kind = Kind::Labels(L::NAMES);

    fn value(&self) -> Reading<Value> {
        let indices: BTreeSet<_> = self.iter().map(|label| label.index()).collect();
        Form::Labels(indices.into_iter().filter_map(|index| L::NAMES.get(index).copied()).collect())
            .into_value::<Self>()
    }
}

impl<L: Label> Disclosable for BTreeMap<L, u64> {
    const KIND: Kind = Kind::Counts(L::NAMES);

    fn value(&self) -> Reading<Value> {
        Form::counts::<L>(self.iter().map(|(label, count)| (label.index(), *count))).into_value::<Self>()
    }
}

impl<L: Label> Disclosable for BTreeMap<L, usize> {
    const KIND: Kind = Kind::Counts(L::NAMES);

    fn value(&self) -> Reading<Value> {
        Form::counts::<L>(self.iter().map(|(label, count)| (label.index(), *count as u64))).into_value::<Self>()
    }
}

/// The map's values are counts, so the field is omitted if any of them is negative.
impl<L: Label> Disclosable for BTreeMap<L, isize> {
    const KIND: Kind = Kind::Counts(L::NAMES);
    const OPTIONAL: bool = true;

    fn value(&self) -> Reading<Value> {
        if self.values().any(|count| *count < 0) {
            return Reading::Absent(CollectError::Invalid("one of its counts is negative"));
        }
        Form::counts::<L>(self.iter().map(|(label, count)| (label.index(), *count as u64))).into_value::<Self>()
    }
}

impl<D: Disclosable> Disclosable for Reading<D> {
    const KIND: Kind = D::KIND;
    const OPTIONAL: bool = true;
    const ACCUMULATES: bool = D::ACCUMULATES;

    fn value(&self) -> Reading<Value> {
        match self {
            Self::Value(value) => value.value(),
            Self::Absent(error) => Reading::Absent(*error),
            Self::NotApplicable => Reading::NotApplicable,
        }
    }
}

impl<L: Label> DisclosableMap for BTreeMap<Identifier, L> {
    const LABELS: &'static [&'static str] = L::NAMES;

    fn entries(&self) -> Vec<(Identifier, Value)> {
        self.iter().map(|(id, label)| (*id, Value::label(*label))).collect()
    }
}

pub(crate) mod sealed {
    use super::{BTreeMap, BTreeSet, Identifier, Label};

    #[diagnostic::on_unimplemented(
        message = "a telemetry report can't contain `{Self}`",
        label = "only the types listed in `telemetry_core::value` are allowed",
        note = "for one value from a fixed list, derive `Label` on an enum"
    )]
    pub trait Closed {}

    #[diagnostic::do_not_recommend]
    impl<L: Label> Closed for L {}
    impl<D: super::Disclosable> Closed for super::Reading<D> {}
    impl<L: Label> Closed for BTreeMap<Identifier, L> {}
    impl<L: Label> Closed for BTreeMap<L, u64> {}
    impl<L: Label> Closed for BTreeMap<L, usize> {}
    impl<L: Label> Closed for BTreeMap<L, isize> {}
    impl<L: Label> Closed for BTreeSet<L> {}
}
