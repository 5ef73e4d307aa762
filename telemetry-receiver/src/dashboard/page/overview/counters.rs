//! "Counters": one card with a row for each counter that is no rate, grouped by section.

use super::reported::Reported;
use crate::catalogue::field::Field;
use crate::dashboard::format::{DASH, TOTAL_DIGITS, Unit, capitalized, long_day, short_day};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::counters::{
    DAILY_TOTAL, ESTIMATE_FOOTNOTE, amount_cell, in_the_last, note_on_change, shows_estimate, span_of_total,
    users_cell, users_column,
};
use crate::dashboard::page::field::highlights;
use crate::dashboard::page::{Card, Cell, Column, Name, Note, Row, Sparkline, Table, TableKind, Text};
use crate::dashboard::query::by_version::Tables;
use crate::dashboard::query::counters::sparklines::Sparklines;
use crate::dashboard::query::totals::{Total, has_total};
use crate::values::day::Day;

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
            has_notes: fields.iter().any(|field| notes.note(context, field) != Note::default()),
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

        let note = self.notes.note(context, field);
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

/// Returns `None` if the counter's total is unknown on every day.
fn sparkline(context: &Context<'_>, counter: &Field, sparklines: &Sparklines) -> Option<Sparkline> {
    let totals = sparklines.of(counter)?;
    let known = totals.iter().filter_map(|(day, total)| Some((*day, (*total)?)));
    let (day, highest) = known.max_by(|(_, one), (_, other)| one.total_cmp(other))?;

    let highest = Unit::of(counter).amount(highest, TOTAL_DIGITS);
    let days: Vec<_> = totals.iter().map(|(day, _)| *day).collect();
    Some(Sparkline {
        days_without_reports: context.days_without_reports(&days),
        amounts: totals.iter().map(|(_, total)| *total).collect(),
        description: format!("Highest daily total: {highest} on {}", long_day(day)),
    })
}

/// Builds the notes beside the counters' figures. They mention a span of time only if it differs from the card's.
struct Notes<'a> {
    by_version: &'a Tables,
    /// The day in the comparison's heading, which is the earliest of the counters' baselines.
    baseline_day: Option<Day>,
    /// The number of days stated in the card's header.
    days: u64,
}

impl Notes<'_> {
    fn note(&self, context: &Context<'_>, field: &Field) -> Note {
        Note {
            highlights: highlights::of_field(context, field, self.by_version),
            texts: self.clauses_about_total(context, field).join(&Text::from("; ")),
        }
    }

    fn clauses_about_total(&self, context: &Context<'_>, field: &Field) -> Vec<Vec<Text>> {
        let mut clauses = Vec::new();
        let Some(total) = context.counters.total(field) else { return clauses };

        if !total.outliers.is_empty() {
            let lead = if total.outlier_amount() > total.amount / 2.0 { "mostly outliers:" } else { "includes" };
            clauses.push(context.outliers_note(lead, field, total));
        }
        if let Some(day) = total.baseline_day
            && Some(day) != self.baseline_day
            && context.compared_total(total).is_some()
        {
            clauses.push(vec![format!("compared with {}", short_day(day)).into()]);
        }
        if let Some(note) = note_on_change(context, field, total) {
            clauses.push(vec![note.into()]);
        }
        clauses.extend(clauses_about_days(context, field, total, self.days));
        clauses
    }
}

/// Says if a counter covers fewer than the `days` of its card, or leaves out an integer overflow.
pub(super) fn clauses_about_days(context: &Context<'_>, field: &Field, total: &Total, days: u64) -> Vec<Vec<Text>> {
    let mut clauses = Vec::new();
    if context.counters.days(field) < days {
        clauses.push(vec![span_of_total(context, field).into()]);
    }
    if !total.overflow_days.is_empty() {
        clauses.push(vec!["excludes integer overflows".into()]);
    }
    clauses
}
