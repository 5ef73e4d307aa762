//! Decides what a download may reveal of a count. Private downloads hide nothing.

use crate::catalogue::field::Field;
use crate::dashboard::audience::Audience;
use crate::dashboard::sheet::SheetCell;
use crate::store::tables::days::counts::Count;

/// A [`Count`] after it has been rounded and redacted for its audience.
pub(super) struct VisibleCount<'a> {
    /// The stored value, or `None` if it is hidden.
    pub(super) value: Option<&'a str>,
    /// The sum of the field's values, or `None` if it is unknown or hidden.
    pub(super) sum: Option<f64>,
    pub(super) nodes: SheetCell,
    pub(super) installations: SheetCell,
    pub(super) reports: SheetCell,
    pub(super) first_time: SheetCell,
    pub(super) active: SheetCell,
}

impl<'a> VisibleCount<'a> {
    /// Applies the audience's rules. `field` is `None` in the installation and release tables.
    pub(super) fn new(audience: Audience, count: &'a Count, field: Option<&Field>) -> Self {
        let rounded = |number| SheetCell::number(audience, number);
        let is_too_few = |number| rounded(number) == SheetCell::Hidden;

        // If too few installations reported on that day, hide the figures about them, such as their node count.
        let reporting = count.installations.or(count.nodes);
        let unless_rare = |number: Option<i64>| {
            if number.is_some() && is_too_few(reporting) { SheetCell::Hidden } else { rounded(number) }
        };

        // A rare label that isn't listed in the catalogue could identify its sender.
        let is_free_text = field.is_some_and(|field| field.is_free_text(&count.value));
        let is_identifying = is_free_text && is_too_few(reporting.max(count.active));

        // The sum is a number of reports only in the tables without a field.
        let reports = if field.is_none() { count.sum.map(|sum| sum as i64) } else { None };

        Self {
            value: if is_identifying { None } else { Some(&count.value) },
            sum: if audience.sees_totals() { count.sum } else { None },
            nodes: unless_rare(count.nodes),
            installations: rounded(count.installations),
            reports: rounded(reports),
            first_time: if field.is_some() { unless_rare(count.first_time) } else { rounded(count.first_time) },
            active: rounded(count.active),
        }
    }
}
