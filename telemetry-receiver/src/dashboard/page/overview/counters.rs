//! "Counters": one card with a row for each counter that is no rate, grouped by section.

use super::counter_rows::{self, FigureNotes, Notes};
use super::reported::Reported;
use crate::catalogue::field::Field;
use crate::dashboard::format::{DASH, TOTAL_DIGITS, Unit, capitalized};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::counters::{
    DAILY_TOTAL, ESTIMATE_FOOTNOTE, amount_cell, in_the_last, note_on_change, shows_estimate, users_cell, users_column,
};
use crate::dashboard::page::{Card, Cell, Column, Name, Note, Row, Sparkline, Table, TableKind, Text};
use crate::dashboard::query::by_version::Tables;
use crate::dashboard::query::counters::sparklines::Sparklines;
use crate::dashboard::query::totals::has_total;

const TITLE: &str = "Counters";

/// Section names that only repeat the [`TITLE`].
const TITLE_SYNONYMS: [&str; 4] = ["Count", "Counts", "Counter", TITLE];

/// Builds the card, or returns `None` if there are no counters.
pub(super) fn card(
    context: &Context<'_>,
    counters: &[Reported<'_>],
    sparklines: &Sparklines,
    by_version: &Tables,
) -> Option<Card> {
    let fields: Vec<_> = counters.iter().map(|counter| counter.field).collect();
    let days = fields.iter().map(|field| context.counters.days(field)).max()?;
    let layout = Layout::new(context, &fields, sparklines, by_version, days);

    let mut note = capitalized(&in_the_last(context, days));
    if layout.has_sparklines {
        note += ". Lines show the daily total over the whole period.";
    }

    let mut tables = tables(context, counters, &layout);
    if fields.iter().any(|field| shows_estimate(context, field)) {
        tables.last_mut()?.footnote = Some(ESTIMATE_FOOTNOTE.to_owned());
    }
    Some(Card { title: Name::new(TITLE), note, tables, ..Card::default() })
}

/// Builds a table for each section.
fn tables(context: &Context<'_>, counters: &[Reported<'_>], layout: &Layout<'_>) -> Vec<Table> {
    let mut tables = Vec::<Table>::new();
    for counter in counters {
        let heading = counter.section.clone().map(Name::new);
        let row = layout.row(context, counter);
        match tables.iter_mut().find(|table| table.heading == heading) {
            Some(table) => table.rows.push(row),
            None => {
                tables.push(Table { heading, ..Table::new(TableKind::Counters, layout.columns(context), vec![row]) });
            }
        }
    }
    // Put counters without a section first, or they would appear to belong to the section above them.
    tables.sort_by_key(|table| table.heading.is_some());

    if let [only] = tables.as_mut_slice() {
        only.heading.take_if(|heading| TITLE_SYNONYMS.contains(&heading.title.words.as_str()));
    }
    tables
}

/// The optional columns. All sections have the same ones, so that their figures line up.
struct Layout<'a> {
    sparklines: &'a Sparklines,
    notes: Notes<'a>,
    has_sparklines: bool,
    has_totals: bool,
    /// The column that compares totals with the baseline.
    comparison: Option<Column>,
    has_notes: bool,
}

impl<'a> Layout<'a> {
    fn new(
        context: &Context<'_>,
        fields: &[&Field],
        sparklines: &'a Sparklines,
        by_version: &'a Tables,
        days: u64,
    ) -> Self {
        let has_totals = context.audience().sees_totals() && fields.iter().copied().any(has_total);
        let is_compared = fields.iter().any(|field| compared_total(context, field).is_some());
        let baseline_day = fields.iter().filter_map(|field| context.counters.total(field)?.baseline_day).min();
        let notes = Notes { by_version, baseline_day, days };

        Self {
            sparklines,
            has_sparklines: fields.iter().any(|field| sparkline(context, field, sparklines).is_some()),
            has_totals,
            comparison: if is_compared {
                context.comparison_column("Total vs.", baseline_day, "Share of overall total")
            } else {
                None
            },
            has_notes: fields.iter().any(|field| note(context, field, &notes) != Note::default()),
            notes,
        }
    }

    fn columns(&self, context: &Context<'_>) -> Vec<Column> {
        let mut columns = Vec::new();
        if self.has_sparklines {
            columns.push(Column::Sparkline);
        }
        columns.push(users_column(context));
        if self.has_totals {
            columns.push(Column::named(DAILY_TOTAL));
        }
        columns.extend(self.comparison.clone());
        if self.has_notes {
            columns.push(Column::Note);
        }
        columns
    }

    fn row(&self, context: &Context<'_>, counter: &Reported<'_>) -> Row {
        let field = counter.field;
        let total = context.counters.total(field);

        let mut cells = Vec::new();
        if self.has_sparklines {
            cells.push(Cell::Sparkline(sparkline(context, field, self.sparklines)));
        }
        cells.push(users_cell(context, field, &counter.values));
        if self.has_totals {
            cells.push(total.map_or(Cell::Number(Text::default()), |total| amount_cell(field, total.amount)));
        }
        if self.comparison.is_some() {
            let text = compared_total(context, field).unwrap_or_else(|| DASH.to_owned());
            cells.push(Cell::Change { text, is_high: false });
        }

        let note = note(context, field, &self.notes);
        let is_pinned = !note.highlights.is_empty();
        if self.has_notes {
            cells.push(Cell::Note(note));
        }
        Row::new(counter.name(context), cells).pinned_if(is_pinned)
    }
}

fn compared_total(context: &Context<'_>, counter: &Field) -> Option<String> {
    context.compared_total(context.counters.total(counter)?)
}

fn sparkline(context: &Context<'_>, counter: &Field, sparklines: &Sparklines) -> Option<Sparkline> {
    let format = |total| Unit::of(counter).amount(total, TOTAL_DIGITS);
    counter_rows::sparkline(context, "total", sparklines.of(counter)?, format)
}

fn note(context: &Context<'_>, counter: &Field, notes: &Notes<'_>) -> Note {
    let mut figure = FigureNotes::default();
    if let Some(total) = context.counters.total(counter) {
        if !total.outliers.is_empty() {
            let lead = if total.outlier_amount() > total.amount / 2.0 { "mostly outliers:" } else { "includes" };
            figure.outliers = Some(context.outliers_note(lead, counter, total));
        }
        figure.baseline_day = context.compared_total(total).and(total.baseline_day);
        figure.change = note_on_change(context, counter, total);
    }
    notes.note(context, counter, figure)
}
