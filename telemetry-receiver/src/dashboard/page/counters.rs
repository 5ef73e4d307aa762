//! The tables of counters, whose figures are all about the last seven days.

use super::context::Context;
use super::{Cell, Column, Name, Row, Table, TableKind, Text};
use crate::catalogue::field::Field;
use crate::dashboard::format::{TOTAL_DIGITS, Unit};
use crate::dashboard::query::group::Distribution;
use crate::dashboard::query::row_filter::RowFilter;
use crate::dashboard::query::totals::has_total;

pub(super) const TOTAL_A_DAY: &str = "Total a day";

/// The stored counts can't leave anybody out, unlike all other figures.
pub(super) const ABOUT_LABEL_TOTALS: &str = "These totals cover all reports, also those of test systems.";

/// A counter on a card.
pub(super) struct CounterRow<'a> {
    pub(super) field: &'a Field,
    pub(super) name: Name,
    pub(super) week: &'a Distribution<'a>,
}

/// The days in which an installation can have counted something. Without identifiers, nothing connects two days.
pub(super) fn span_of_users(context: &Context<'_>) -> &'static str {
    if context.comparison.has_persistent_identifiers() { "in the last 7 days" } else { "on the last day" }
}

/// A row for each counter, with how many installations counted anything, and how much they counted.
pub(super) fn table(context: &Context<'_>, counters: Vec<CounterRow<'_>>) -> Table {
    let shows_totals = context.audience().sees_totals() && counters.iter().any(|counter| has_total(counter.field));

    let mut columns = vec![users_column(context)];
    if shows_totals {
        columns.push(Column::named(TOTAL_A_DAY));
        columns.extend(context.comparing_column("Total", "Part of overall total"));
    }

    let mut rows = Vec::new();
    for CounterRow { field, name, week } in counters {
        let users = RowFilter::users(field);
        let mut row = Row::new(name, vec![context.share_cell(week.share(&users), Some(&users))]);

        if let Some(total) = context.counters.total(field) {
            row.cells.push(amount_cell(field, total.amount));
            row.cells.push(Cell::Number(context.compared_total(total).unwrap_or_default().into()));
            row.remark = context.outliers_remark(field, total);
            if !total.implausible_days.is_empty() {
                let separator = if row.remark.is_empty() { "" } else { ", " };
                row.remark.push(format!("{separator}without implausible values").into());
            }
        }
        row.cells.resize(columns.len(), Cell::Number(Text::default()));
        rows.push(row);
    }

    Table { heading: Some(Name::new("In the last 7 days")), ..Table::new(TableKind::Numbers, columns, rows) }
}

/// The labels of one counter, with how many installations reported each, and its total if that is known.
pub(super) fn label_table(context: &Context<'_>, counter: CounterRow<'_>, labels: &[RowFilter]) -> Table {
    let CounterRow { field, mut name, week } = counter;
    name.title.words += " in the last 7 days";

    let row = |label: &RowFilter| {
        let mut cells = vec![context.share_cell(week.share(label), Some(label))];
        cells.extend(label_total_cell(context, field, label));
        Row::new(Name::new(context.value_name(label)), cells)
    };
    let mut table = Table::new(TableKind::LabelTotals, vec![users_column(context)], labels.iter().map(row).collect());
    table.heading = Some(name);

    if context.counters.has_label_totals(field) {
        table.columns.push(Column::named(TOTAL_A_DAY));
        table.footnote = Some(ABOUT_LABEL_TOTALS.to_owned());
    }
    table
}

/// `None` if the labels of the field have no totals on this page.
pub(super) fn label_total_cell(context: &Context<'_>, field: &Field, label: &RowFilter) -> Option<Cell> {
    context.counters.label_total(field, label).map(|total| amount_cell(field, total))
}

/// The column of the installations that counted anything.
fn users_column(context: &Context<'_>) -> Column {
    if context.comparison.has_persistent_identifiers() {
        Column::named("Installations with any")
    } else {
        Column::named("With any on the last day")
    }
}

fn amount_cell(field: &Field, amount: f64) -> Cell {
    Cell::Number(Unit::of(field).amount(amount, TOTAL_DIGITS).into())
}
