//! The chart and the card of a counter with labels, which show its events rather than installations.

use super::details::value_rows::ValueRow;
use crate::catalogue::field::Field;
use crate::dashboard::format::{Unit, long_day, short_day};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::counters::label_events::{LabelEvents, percent_cell};
use crate::dashboard::page::counters::rates::{FROM_ZERO, SHARE_OF_EVENTS};
use crate::dashboard::page::counters::{DAILY_TOTAL, amount_cell, in_the_last};
use crate::dashboard::page::sheet_row::SheetRow;
use crate::dashboard::page::{
    Card, Cell, Chart, ChartKind, Colour, Column, Name, Point, Priority, Row, Series, Table, TableKind, largest,
};
use crate::dashboard::query::counters::Compared;
use crate::dashboard::query::counters::labels::LabelSums;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::dashboard::query::trend::TrendDay;
use crate::dashboard::rate_format::factor;

pub(super) const REMAINING: &str = "Remaining labels";

/// Chooses the rows that get their own band: those with the most events on these days.
pub(super) fn bands(context: &Context<'_>, field: &Field, rows: &[RowFilter], trend: &[TrendDay]) -> Vec<RowFilter> {
    let size = |row: &RowFilter| {
        let Some(events) = LabelEvents::new(context, field, row) else { return 0 };
        trend.iter().filter_map(|day| day.labels.as_ref()).map(|sums| sums.total(&events.counters)).sum::<f64>() as u64
    };
    largest(rows, size).into_iter().filter(|row| size(row) > 0).cloned().collect()
}

/// Builds the chart of the daily events, with the labels that have no band of their own in a grey one.
pub(super) fn chart(context: &Context<'_>, field: &Field, bands: &[RowFilter], trend: &[TrendDay]) -> Chart {
    let band = |name, colour, amount: &dyn Fn(&LabelSums) -> f64| {
        let points = trend.iter().map(|day| day.labels.as_ref().map(amount).map(Point::Amount));
        Series { name, colour, points: points.collect() }
    };

    let mut series = Vec::new();
    let mut remaining: Vec<_> =
        context.counters.measure(field).into_iter().flat_map(|measure| &measure.labels).collect();
    for (index, row) in bands.iter().enumerate() {
        let Some(events) = LabelEvents::new(context, field, row) else { continue };
        series.push(band(context.value_name(row), Colour::Numbered(index), &|sums| sums.total(&events.counters)));
        remaining.retain(|counter| events.counters.iter().all(|own| own.path != counter.path));
    }

    let rest = |sums: &LabelSums| sums.total(&remaining) + sums.unlisted();
    if trend.iter().filter_map(|day| day.labels.as_ref()).any(|sums| rest(sums) > 0.0) {
        series.push(band(REMAINING.to_owned(), Colour::Grey, &rest));
    }

    let chart = context.chart(ChartKind::Bands, trend, series);
    Chart { unit: Unit::of(field), axis_title: Some(DAILY_TOTAL.to_owned()), ..chart }
}

/// Builds the card with each label's share of the events, or returns `None` if the page shows no events.
pub(super) fn card(context: &Context<'_>, field: &Field, values: &[ValueRow]) -> Option<Card> {
    let weeks = context.counters.labels(field)?;
    let has_baseline = weeks.baseline.is_some();

    let mut note = format!("Each label's share of the events {}", in_the_last(context, weeks.last_week.days));
    let mut columns = vec![Column::Bar];
    match (context.group_names(), weeks.baseline_day) {
        ((Some(_), selected), Some(day)) if has_baseline => {
            note += &format!(", and in the week until {}", long_day(day));
            columns.extend([Column::Baseline(short_day(day)), Column::Selected(selected), Column::named("Change")]);
        }
        ((Some(all), selected), None) if has_baseline => {
            columns.extend([Column::Baseline(all), Column::Selected(selected), Column::named("Difference")]);
        }
        _ => columns.push(Column::named(SHARE_OF_EVENTS)),
    }
    columns.push(Column::named(DAILY_TOTAL));

    let labels = label_rows(context, field, values, weeks);
    let row = |label: &LabelRow| {
        let LabelRow { baseline, share, .. } = *label;
        let mark = baseline.filter(|share| *share > 0.0).map(|share| 100.0 * share);

        let mut cells = vec![Cell::Bar { length: share.map(|share| 100.0 * share), mark }];
        if has_baseline {
            cells.extend([percent_cell(baseline), percent_cell(share), factor_cell(baseline, share)]);
        } else {
            cells.push(percent_cell(share));
        }
        cells.push(label.daily_total.map_or(Cell::UnknownNumber, |total| amount_cell(field, total)));
        Row { priority: label.priority, ..Row::new(label.name.clone(), cells) }
    };
    let sheet_row = |label: &LabelRow| {
        SheetRow::new(context, "value", &label.name.title.words)
            .amount("daily_total", label.daily_total)
            .amount("events_percent", label.share.map(|share| 100.0 * share))
            .amount("baseline_percent", label.baseline.map(|share| 100.0 * share))
    };

    let table = Table::new(TableKind::Events, columns, labels.iter().map(row).collect());
    Some(Card::with_table("Events by label", note, table)?.with_sheet(labels.iter().map(sheet_row).collect()))
}

/// The figures of one row of the card.
struct LabelRow {
    name: Name,
    priority: Priority,
    daily_total: Option<f64>,
    share: Option<f64>,
    baseline: Option<f64>,
}

/// Returns a row for each label that has a counter, and one for the remaining events if there are any.
fn label_rows(context: &Context<'_>, field: &Field, values: &[ValueRow], weeks: &Compared<LabelSums>) -> Vec<LabelRow> {
    let row = |value: &ValueRow| {
        let events = LabelEvents::new(context, field, &value.filter)?;
        Some(LabelRow {
            name: Name { colour: value.colour, ..Name::new(events.link(context, &value.name)) },
            priority: value.priority,
            daily_total: events.daily_total(),
            share: events.share(),
            baseline: events.baseline_share(),
        })
    };
    let mut rows: Vec<_> = values.iter().filter_map(row).collect();

    let Compared { last_week, baseline, .. } = weeks;
    if last_week.unlisted() > 0.0 {
        let share = |sums: &LabelSums| sums.share(sums.unlisted());
        rows.push(LabelRow {
            name: Name::new(REMAINING),
            priority: Priority::Normal,
            daily_total: last_week.per_day(last_week.unlisted()),
            share: share(last_week),
            baseline: baseline.as_ref().and_then(share),
        });
    }
    rows
}

/// Builds the cell for the factor between two rates, such as `2.6×`. It is a dash if the rate has stayed at 0.
fn factor_cell(before: Option<f64>, now: Option<f64>) -> Cell {
    let text = match before.zip(now) {
        Some((before, now)) if before > 0.0 => factor(now / before),
        Some((0.0, now)) if now > 0.0 => FROM_ZERO.to_owned(),
        _ => return Cell::UnknownNumber,
    };
    Cell::Change { text, is_high: false }
}
