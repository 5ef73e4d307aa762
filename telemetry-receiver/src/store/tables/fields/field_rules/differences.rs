//! Compares a catalogue with the way in which a database counts its fields.

use super::FieldRules;
use super::types::{Shape, StoredType};
use crate::catalogue::Catalogue;
use crate::catalogue::field::{Field, Kind};
use crate::store::tables::fields::stored_kind::{Combination, StoredKind};
use crate::values::ranges::Scale;

impl FieldRules {
    /// Describes each known field that a catalogue would count differently. Ignoring a field is no difference, and
    /// neither is a lifetime total, which changes nothing that is stored.
    pub(crate) fn differences(&self, catalogue: &Catalogue) -> Vec<String> {
        let mut differences: Vec<_> = catalogue.fields().iter().filter_map(|field| self.difference(field)).collect();

        let (own, other) = (&self.release_path, catalogue.release());
        let ignores_release = catalogue.marked_release().is_none() && catalogue.ignores(own);
        if own != other && !ignores_release {
            differences.push(format!("the release field is {other} instead of {own}"));
        }
        differences
    }

    /// Returns whether the values that these rules expect wouldn't fit this definition of a field.
    pub(crate) fn has_other_shape(&self, field: &Field) -> bool {
        StoredType::of(field).is_some_and(|new| self.type_other_than(&field.path, new.shape).is_some())
    }

    /// Returns whether this definition of a field would put its values into other buckets than these rules do.
    pub(crate) fn has_other_buckets(&self, field: &Field) -> bool {
        let has_other_scale = self.is_current(&field.path) && self.bucket_scale(&field.path) != field.kind.scale();
        has_other_scale || self.has_other_shape(field)
    }

    /// Returns a copy of a catalogue with the types under which its fields are counted, or `None` if it has those.
    ///
    /// Totals hold only a label or the index of a bucket, so a page must read them by these types.
    pub(crate) fn with_counted_types(&self, catalogue: &Catalogue) -> Option<Catalogue> {
        let mut changed: Option<Catalogue> = None;
        for field in catalogue.fields() {
            let (Some(own), Some(other)) = (self.types.get(&field.path), StoredType::of(field)) else { continue };

            if own.shape != other.shape || own.kind.scale() != other.kind.scale() {
                let kind = if own.shape == Shape::Map { Kind::Map } else { own.kind };
                changed.get_or_insert_with(|| catalogue.clone()).set_kind(&field.path, kind);
            }
        }
        changed
    }

    /// Returns the name of a field's type, if that is known to have another shape.
    pub(super) fn type_other_than(&self, path: &str, shape: Shape) -> Option<String> {
        let is_same = match (self.types.get(path), self.bucket_scale(path)) {
            (Some(stored), _) => stored.shape == shape,
            // Releases up to 0.1.21 recorded only a field's scale, and the earliest ones not even that for a counter.
            (None, Some(Scale::Whole | Scale::Fractions)) => shape.is_number(),
            (None, Some(Scale::Spans)) => shape == Shape::Span,
            (None, None) if self.is_counter(path) || !self.is_current(path) => true,
            (None, None) => !shape.is_number() && shape != Shape::Span,
        };
        (!is_same).then(|| self.type_name(path))
    }

    fn difference(&self, field: &Field) -> Option<String> {
        let path = &field.path;
        let stored_type = StoredType::of(field)?;
        let other_type = || format!("{path} has the type {stored_type} instead of {}", self.type_name(path));
        if self.has_other_shape(field) {
            return Some(other_type());
        }

        // The user can't correct a built-in field, and the rollup converts its values.
        let (own, other) = (self.kind(path), StoredKind::of(field));
        if field.is_built_in || !self.is_current(path) || *own == other {
            return None;
        }

        Some(match (own.combination, other.combination) {
            (Combination::Sum, Combination::Plain) => format!("{path} lacks \"accumulates\""),
            (Combination::Plain, Combination::Sum) => format!("{path} adds \"accumulates\""),
            _ => other_type(),
        })
    }

    fn type_name(&self, path: &str) -> String {
        if let Some(stored) = self.types.get(path) {
            return stored.to_string();
        }

        let name = match self.bucket_scale(path) {
            Some(Scale::Whole) => "count",
            Some(Scale::Fractions) => "number",
            Some(Scale::Spans) => "time span",
            None if self.is_version(path) => "version",
            None => "label or flag",
        };
        name.to_owned()
    }
}
