//! The chart and the card of a counter with labels, which show its events rather than installations.

use super::details::value_rows::ValueRow;
use crate::catalogue::field::Field;
use crate::dashboard::format::{Unit, long_day, short_day};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::counters::label_events::{LabelEvents, percent_cell};
use crate::dashboard::page::counters::rates::{SHARE_OF_EVENTS, change_of_rate};
use crate::dashboard::page::counters::{DAILY_TOTAL, amount_cell, in_the_last};
use crate::dashboard::page::{
    Card, Cell, Chart, ChartKind, Colour, Column, Name, Point, Row, Series, Table, TableKind, largest,
};
use crate::dashboard::query::counters::labels::LabelSums;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::dashboard::query::trend::TrendDay;

const REMAINING: &str = "Remaining labels";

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
    let mut remaining = context.query.catalogue.label_counters_of(field);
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

    let mut note = format!("Each label's share of the events {}", in_the_last(weeks.last_week.days));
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

    let cells = |baseline: Option<f64>, share: Option<f64>, total: Cell| {
        let mark = baseline.filter(|share| *share > 0.0).map(|share| 100.0 * share);
        let mut cells = vec![Cell::Bar { length: share.map(|share| 100.0 * share), mark }];
        if has_baseline {
            let change = baseline.zip(share).and_then(|(before, now)| change_of_rate(before, now));
            let change = change.map_or(Cell::UnknownNumber, |text| Cell::Change { text, is_high: false });
            cells.extend([percent_cell(baseline), percent_cell(share), change]);
        } else {
            cells.push(percent_cell(share));
        }
        cells.push(total);
        cells
    };

    let row = |value: &ValueRow| {
        let events = LabelEvents::new(context, field, &value.filter)?;
        let cells = cells(events.baseline_share(), events.share(), events.total_cell(field));
        let name = Name { colour: value.colour, ..Name::new(events.link(context, &value.name)) };
        Some(Row { priority: value.priority, ..Row::new(name, cells) })
    };
    let mut rows: Vec<_> = values.iter().filter_map(row).collect();

    if let Some(total) = weeks.last_week.per_day(weeks.last_week.unlisted()).filter(|total| *total > 0.0) {
        let share = |sums: &LabelSums| sums.share(sums.unlisted());
        let cells = cells(weeks.baseline.as_ref().and_then(share), share(&weeks.last_week), amount_cell(field, total));
        rows.push(Row::new(Name::new(REMAINING), cells));
    }

    Card::with_table("Events by label", note, Table::new(TableKind::Events, columns, rows))
}
