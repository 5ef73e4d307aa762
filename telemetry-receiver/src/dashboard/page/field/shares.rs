//! The card with each label's share of the events for each version, which shows whether a release is slower.

use std::cmp::Reverse;
use std::sync::Arc;

use super::by_version::covered_days;
use super::details::value_rows::ValueRow;
use super::events::REMAINING;
use super::highlights;
use crate::catalogue::field::Field;
use crate::dashboard::page::context::Context;
use crate::dashboard::page::counters::label_events::{LabelEvents, percent_cell};
use crate::dashboard::page::sheet_row::SheetRow;
use crate::dashboard::page::{Card, Cell, Column, Name, Row, Table, TableKind, Text};
use crate::dashboard::query::by_version::{ByVersion, Version};
use crate::dashboard::query::counters::labels::LabelSums;
use crate::dashboard::query::counters::measure::Measure;
use crate::dashboard::rate_format::percent;
use crate::dashboard::sheet::SheetCell;

/// The most labels that get a column. The download has all.
const MAX_COLUMNS: usize = 12;

/// One label's column.
struct LabelColumn {
    heading: Text,
    /// The label's figure for each version.
    shares: Vec<VersionShare>,
}

#[derive(Clone, Copy)]
struct VersionShare {
    /// `None` if the version has no events.
    share: Option<f64>,
    is_highlighted: bool,
}

/// Builds the card, or returns `None` if it has no versions. `tables` are those of the measure's counter, and then of
/// each of its labels.
pub(super) fn card(
    context: &Context<'_>,
    field: &Field,
    measure: &Measure,
    tables: &[Arc<ByVersion>],
    values: &[ValueRow],
) -> Option<Card> {
    let (all, of_labels) = tables.split_first()?;
    let mut columns = columns(context, field, measure, all, of_labels, values);
    if columns.is_empty() {
        return None;
    }

    let mut sheet = Vec::new();
    for (index, version) in all.versions.iter().enumerate() {
        sheet.extend(columns.iter().map(|column| {
            SheetRow::new(context, "version", &context.value_name(&version.filter))
                .cell("value", SheetCell::Text(column.heading.words.clone()))
                .amount("events_percent", column.shares[index].share.map(|share| 100.0 * share))
        }));
    }

    let has_all_labels = columns.len() <= MAX_COLUMNS;
    keep_most_relevant(&mut columns);

    let row = |(index, version): (usize, &Version)| {
        let shares = || columns.iter().map(|column| column.shares[index]);
        let row = Row::new(Name::new(context.value_name(&version.filter)), shares().map(VersionShare::cell).collect());
        row.pinned_if(shares().any(|share| share.is_highlighted))
    };
    let headings = columns.iter().map(|column| Column::named(column.heading.clone())).collect();
    let mut table =
        Table::new(TableKind::SharesByVersion, headings, all.versions.iter().enumerate().map(row).collect());

    let mut footnote =
        "A marked label became more frequent after upgrading to that version, for everyone or for one group."
            .to_owned();
    if !has_all_labels {
        footnote += " To see all labels, use “Download” at the top of this page.";
    }
    table.footnote = Some(footnote);

    // A regression in a small group hardly moves its version's shares.
    let labels = measure.labels.iter().zip(of_labels);
    let listed = labels.filter(|(label, _)| context.query.catalogue.label_counters.contains_key(&label.path));
    let highlights = listed.flat_map(|(label, table)| highlights::of_table(context, label, table)).collect();

    let card = Card::with_table("Share of events by version", covered_days(all), table)?;
    Some(Card { highlights: highlights::leading(highlights), ..card.with_sheet(sheet.into_iter().collect()) })
}

impl VersionShare {
    fn cell(self) -> Cell {
        match self.share {
            Some(share) if self.is_highlighted => Cell::Change { text: percent(share), is_high: true },
            share => percent_cell(share),
        }
    }
}

/// Returns a column for each label that has events in any version.
fn columns(
    context: &Context<'_>,
    field: &Field,
    measure: &Measure,
    all: &ByVersion,
    of_labels: &[Arc<ByVersion>],
    values: &[ValueRow],
) -> Vec<LabelColumn> {
    let tables = || measure.labels.iter().zip(of_labels);
    let rows_of = |version| tables().filter_map(move |(label, table)| Some((label, table.row_like(version)?)));
    let versions = all.versions.iter().map(|version| {
        (version, LabelSums::new(rows_of(version).map(|(label, row)| (label, row.total)), version.total))
    });
    let versions: Vec<_> = versions.collect();

    let mut columns = Vec::new();
    for value in values {
        let Some(events) = LabelEvents::new(context, field, &value.filter) else { continue };
        let is_own = |label: &Field| events.counters.iter().any(|counter| counter.path == label.path);

        let shares = versions.iter().map(|(version, sums)| VersionShare {
            share: events.share_in(sums),
            is_highlighted: tables().any(|(label, table)| is_own(label) && table.highlight(version).is_some()),
        });
        columns.push(LabelColumn { heading: events.link(context, &value.name), shares: shares.collect() });
    }

    let remaining =
        versions.iter().map(|(_, sums)| VersionShare { share: sums.share(sums.unlisted()), is_highlighted: false });
    columns.push(LabelColumn { heading: REMAINING.into(), shares: remaining.collect() });

    columns.retain(|column| column.shares.iter().any(|version| version.share > Some(0.0)));
    columns
}

/// Keeps the columns that fit, in their order: those with a highlight, and then those with the largest shares.
fn keep_most_relevant(columns: &mut Vec<LabelColumn>) {
    let relevance = |column: &LabelColumn| {
        let largest = column.shares.iter().filter_map(|version| version.share).fold(0.0, f64::max);
        (column.shares.iter().any(|version| version.is_highlighted), largest.to_bits())
    };

    let mut indexes: Vec<_> = (0..columns.len()).collect();
    indexes.sort_by_cached_key(|index| Reverse(relevance(&columns[*index])));

    let mut dropped = indexes.split_off(indexes.len().min(MAX_COLUMNS));
    dropped.sort_unstable();
    for index in dropped.into_iter().rev() {
        columns.remove(index);
    }
}
