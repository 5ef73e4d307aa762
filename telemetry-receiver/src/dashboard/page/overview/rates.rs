//! "Rates": one card with a row for each counter that is divided by another.
//!
//! Such a counter's total and its change are mostly traffic, so the row leads with the rate, and its line is the rate's.

use super::counter_rows::{self, FigureNotes, Notes};
use super::reported::Reported;
use crate::catalogue::field::Field;
use crate::dashboard::format::capitalized;
use crate::dashboard::page::context::Context;
use crate::dashboard::page::counters::rates::Rate;
use crate::dashboard::page::counters::{DAILY_TOTAL, amount_cell, in_the_last, users_cell, users_column};
use crate::dashboard::page::{Card, Cell, Column, Name, Note, Row, Sparkline, Table, TableKind};
use crate::dashboard::query::by_version::Tables;
use crate::dashboard::query::counters::Compared;
use crate::dashboard::query::counters::rates::RateSums;
use crate::dashboard::query::totals::Total;

/// What the rows of the card have in common.
struct Layout<'a> {
    notes: Notes<'a>,
    has_baseline: bool,
}

/// Builds the card, or returns `None` if there are no rates.
pub(super) async fn card(
    context: &Context<'_>,
    counters: &[Reported<'_>],
    by_version: &Tables,
) -> sqlx::Result<Option<Card>> {
    let rates: Vec<_> =
        counters.iter().filter_map(|counter| Some((counter, Rate::new(context, counter.field)?))).collect();
    let Some(days) = counters.iter().map(|counter| context.counters.days(counter.field)).max() else { return Ok(None) };

    let compared: Vec<_> = rates.iter().map(|(_, rate)| rate.sums).filter(|sums| sums.baseline.is_some()).collect();
    let baseline_day = compared.iter().filter_map(|sums| sums.baseline_day).min();
    let layout = Layout { notes: Notes { by_version, baseline_day, days }, has_baseline: !compared.is_empty() };

    let mut rows = Vec::new();
    let mut has_lines = false;
    for (counter, rate) in &rates {
        let line = sparkline(context, counter.field, rate).await?;
        has_lines |= line.is_some();
        rows.push(layout.row(context, counter, rate, line));
    }

    let mut note = capitalized(&in_the_last(context, days));
    if has_lines {
        note += ". Lines show the daily rate.";
    }
    Ok(Card::with_table("Rates", note, Table::new(TableKind::Rates, layout.columns(context), rows)))
}

impl Layout<'_> {
    fn columns(&self, context: &Context<'_>) -> Vec<Column> {
        let mut columns = vec![Column::Sparkline, Column::named("Rate")];
        if self.has_baseline {
            columns.extend(context.comparison_column("Rate on", self.notes.baseline_day, "Overall rate"));
        }
        columns.extend([users_column(context), Column::named(DAILY_TOTAL), Column::Note]);
        columns
    }

    fn row(&self, context: &Context<'_>, counter: &Reported<'_>, rate: &Rate<'_>, line: Option<Sparkline>) -> Row {
        let field = counter.field;
        let now = rate.sums.last_week.rate();
        let leading = |now| Cell::Pair { number: rate.format.amount(now).into(), beside: rate.format.relation() };

        let mut cells = vec![Cell::Sparkline(line), now.map_or(Cell::UnknownPair, leading)];
        if self.has_baseline {
            let baseline = rate.sums.baseline.as_ref().and_then(RateSums::rate);
            cells.push(Cell::number(baseline.map(|baseline| rate.format.amount(baseline))));
        }

        cells.push(users_cell(context, field, &counter.values));
        cells.push(context.counters.total(field).map_or(Cell::UnknownNumber, |total| amount_cell(field, total.amount)));

        let note = self.note(context, field, rate);
        let is_pinned = !note.highlights.is_empty();
        cells.push(Cell::Note(note));

        // The card has no headings for sections, and "Failed" alone would be ambiguous.
        let name = Name { section: context.field_name(field).section, ..counter.name(context) };
        Row::new(name, cells).pinned_if(is_pinned)
    }

    fn note(&self, context: &Context<'_>, field: &Field, rate: &Rate<'_>) -> Note {
        let Compared { last_week, baseline, baseline_day } = rate.sums;
        let ordinary = rate.without_outliers(last_week.rate(), last_week.rate_without_outliers());

        let outliers = ordinary.map(|ordinary| vec![ordinary.into()]);
        let figure = FigureNotes { outliers, baseline_day: baseline.as_ref().and(*baseline_day), change: None };
        self.notes.note(context, field, figure)
    }
}

/// Loads the rate on each day of its chart. Like a counter's line, it is left out of filtered pages, which it would slow.
async fn sparkline(context: &Context<'_>, field: &Field, rate: &Rate<'_>) -> sqlx::Result<Option<Sparkline>> {
    let query = context.query;
    let Some(measure) = context.counters.measure(field) else { return Ok(None) };
    if query.url.is_filtered() || query.start.is_none() {
        return Ok(None);
    }

    let trend = query.trend_of_counter(measure, field, &Total::default()).await?;
    let rates: Vec<_> = trend.iter().map(|day| (day.day, day.rate)).collect();
    Ok(counter_rows::sparkline(context, "rate", &rates, |highest| rate.format.amount(highest)))
}
