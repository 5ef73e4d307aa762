//! The fields shown on the overview's cards.

use crate::catalogue::field::Field;
use crate::dashboard::audience::{MIN_SAMPLE_SIZE, Share};
use crate::dashboard::names::FieldName;
use crate::dashboard::page::Name;
use crate::dashboard::page::context::Context;
use crate::dashboard::query::breakdown::Shape;
use crate::dashboard::query::segment::Distribution;

/// A field that some of the selected installations report.
pub(super) struct Reported<'a> {
    pub(super) field: &'a Field,
    pub(super) section: Option<String>,
    pub(super) title: String,
    pub(super) shape: Shape,
    pub(super) values: Distribution<'a>,
}

impl<'a> Reported<'a> {
    /// Returns `None` if none of the selected installations reports the field.
    pub(super) fn new(context: &Context<'a>, field: &'a Field) -> Option<Self> {
        let values = context.comparison.selected.distribution_of(field)?;
        let FieldName { section, title } = FieldName::new(field, context.query.catalogue);
        let shape = Shape::new(field, &context.comparison.all);
        Some(Self { field, section, title, shape, values })
    }

    /// Returns a field's name, annotated with how many installations report it if many don't.
    pub(super) fn name(&self, context: &Context<'_>) -> Name {
        let mut name = Name::new(context.field_link(self.field, &self.title));

        // In a small group, a share already reads "3 of 8". A gauge's median doesn't show its base.
        let reporting = Share { count: self.values.reporting, of: context.comparison.selected.size() };
        let cells_show_base = reporting.count < MIN_SAMPLE_SIZE && self.shape != Shape::Gauge;
        if reporting.is_noticeably_partial() && !cells_show_base {
            name.note = Some(format!("reported by {}", context.count(reporting.count)));
        }
        name
    }
}
