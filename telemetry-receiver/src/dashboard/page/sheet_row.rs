//! The numbers of a table row, for the table's download.
//!
//! Each method matches a kind of cell. A private dashboard gets the cell's numbers unrounded, and a public one gets
//! only those that the cell shows, rounded and hidden in the same way.

use super::context::{Context, TintedFigure};
use crate::catalogue::field::Field;
use crate::dashboard::audience::{Audience, Share};
use crate::dashboard::format::{PERCENTILE_DIGITS, Unit, imprecise_span, reported_amount, significant};
use crate::dashboard::sheet::{Sheet, SheetCell};

/// A row under construction. Each method appends one or two columns, and leaves unknown numbers empty.
pub(super) struct SheetRow<'a> {
    context: &'a Context<'a>,
    columns: Vec<String>,
    cells: Vec<SheetCell>,
}

impl<'a> SheetRow<'a> {
    /// Starts a row with its name, in the given column.
    pub(super) fn new(context: &'a Context<'a>, column: &str, name: &str) -> Self {
        Self { context, columns: vec![column.to_owned()], cells: vec![SheetCell::Text(name.to_owned())] }
    }

    pub(super) fn cell(mut self, column: &str, cell: SheetCell) -> Self {
        self.columns.push(column.to_owned());
        self.cells.push(cell);
        self
    }

    pub(super) fn count(self, column: &str, count: Option<u64>) -> Self {
        let audience = self.context.audience();
        self.cell(column, count.map_or(SheetCell::Unknown, |count| audience.count(count).into()))
    }

    /// Appends a total or an average, which only private pages have.
    pub(super) fn amount(self, column: &str, amount: Option<f64>) -> Self {
        self.cell(column, amount.map_or(SheetCell::Unknown, SheetCell::sum))
    }

    /// Appends the count and the percentage of a [share cell](Context::share_cell).
    pub(super) fn share(self, column: &str, share: Option<Share>) -> Self {
        self.count(column, share.map(|share| share.count)).percent(column, share)
    }

    /// Like [`Self::share`], for a cell whose share was [removed](super::Cell::remove_share).
    pub(super) fn count_without_share(self, column: &str, share: Option<Share>) -> Self {
        self.count(column, share.map(|share| share.count)).percent(column, None)
    }

    /// Appends the count and the percentage of a [tinted cell](Context::tinted_cell), which shows only one of them.
    pub(super) fn tinted(self, column: &str, share: Share) -> Self {
        match (self.context.tinted_figure(share), self.context.audience()) {
            (TintedFigure::Dash, _) => self.share(column, None),
            (_, Audience::Private) => self.share(column, Some(share)),
            (TintedFigure::Count, Audience::Public) => self.count(column, Some(share.count)).percent(column, None),
            (TintedFigure::Percent, Audience::Public) => self.count(column, None).percent(column, Some(share)),
        }
    }

    /// Appends a percentile. It is the page's text, such as `16 GiB` or `>1 year`, if a number would claim more.
    pub(super) fn percentile(self, column: &str, field: &Field, number: Option<f64>) -> Self {
        let Some(number) = number else { return self.amount(column, None) };

        let cell = if self.context.audience() == Audience::Private && imprecise_span(field, number).is_none() {
            SheetCell::sum(number)
        } else if Unit::of(field).shows_bare(number) {
            SheetCell::sum(significant(number, PERCENTILE_DIGITS))
        } else {
            SheetCell::Text(reported_amount(field, number, PERCENTILE_DIGITS))
        };
        self.cell(column, cell)
    }

    fn percent(self, column: &str, share: Option<Share>) -> Self {
        let audience = self.context.audience();
        let cell = match share {
            Some(share) if share.of == 0 || audience.hides_share(share) => SheetCell::Unknown,
            // A public page says "<10%", because 0 would mean that there are none.
            Some(share) if share.count > 0 && audience.percent(share) == 0.0 => {
                SheetCell::Text(audience.share_text(share))
            }
            Some(share) => SheetCell::sum(audience.percent(share)),
            None => SheetCell::Unknown,
        };
        self.cell(&format!("{column}_percent"), cell)
    }
}

/// Collects rows that all have the same columns.
impl<'a> FromIterator<SheetRow<'a>> for Sheet {
    fn from_iter<I: IntoIterator<Item = SheetRow<'a>>>(rows: I) -> Self {
        let mut sheet = Self::default();
        for row in rows {
            sheet.columns = row.columns;
            sheet.rows.push(row.cells);
        }
        sheet
    }
}
