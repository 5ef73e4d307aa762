//! The events in one row of a counter with labels, for the overview and the field's page.

use super::amount_cell;
use crate::catalogue::field::Field;
use crate::dashboard::page::context::Context;
use crate::dashboard::page::{Cell, Text};
use crate::dashboard::query::counters::Compared;
use crate::dashboard::query::counters::labels::LabelSums;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::dashboard::rate_format::percent;

pub(in crate::dashboard::page) struct LabelEvents<'a> {
    /// The row's label counters. It has several if the catalogue gives their labels the same name.
    pub(in crate::dashboard::page) counters: Vec<&'a Field>,
    sums: &'a Compared<LabelSums>,
}

impl<'a> LabelEvents<'a> {
    /// Returns `None` if the page shows no events for the field, or if the row has a label that was never listed.
    pub(in crate::dashboard::page) fn new(context: &Context<'a>, field: &Field, row: &RowFilter) -> Option<Self> {
        let sums = context.counters.labels(field)?;
        let measure = context.counters.measure(field)?;
        let counters = row.exact_values().map(|label| measure.label(label));
        Some(Self { counters: counters.collect::<Option<_>>()?, sums })
    }

    /// Links the row's name to its label's page, unless it has several labels, or one that is no longer listed.
    pub(in crate::dashboard::page) fn link(&self, context: &Context<'_>, name: &str) -> Text {
        match self.counters[..] {
            [counter] if context.query.catalogue.label_counters.contains_key(&counter.path) => {
                context.field_link(counter, name)
            }
            _ => name.into(),
        }
    }

    pub(in crate::dashboard::page) fn daily_total(&self) -> Option<f64> {
        let last_week = &self.sums.last_week;
        last_week.per_day(last_week.total(&self.counters))
    }

    /// Returns the row's fraction of the last week's events, or `None` if there were none.
    pub(in crate::dashboard::page) fn share(&self) -> Option<f64> {
        self.share_in(&self.sums.last_week)
    }

    pub(in crate::dashboard::page) fn baseline_share(&self) -> Option<f64> {
        self.share_in(self.sums.baseline.as_ref()?)
    }

    pub(in crate::dashboard::page) fn share_in(&self, sums: &LabelSums) -> Option<f64> {
        sums.share(sums.total(&self.counters))
    }

    pub(in crate::dashboard::page) fn total_cell(&self, field: &Field) -> Cell {
        self.daily_total().map_or(Cell::UnknownNumber, |total| amount_cell(field, total))
    }
}

/// Formats a [share](LabelEvents::share) of the events.
pub(in crate::dashboard::page) fn percent_cell(share: Option<f64>) -> Cell {
    Cell::number(share.map(percent))
}
