//! One card for each report section, so that the page mirrors the providers.
//!
//! Many products send flat reports. Their fields are grouped by [`Shape`] instead, so that no card gets too tall.

use std::cmp::Reverse;

use super::reported::Reported;
use crate::catalogue::field::{Field, Kind};
use crate::catalogue::label_counters::counter_of_label;
use crate::dashboard::page::context::Context;
use crate::dashboard::page::field::highlights;
use crate::dashboard::page::{
    Card, Cell, Column, Name, ONE_OR_MORE, Priority, Row, Table, TableKind, counters, largest,
};
use crate::dashboard::query::breakdown::{self, Shape, unused};
use crate::dashboard::query::by_version::Tables;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::filter::shown_path;

/// The number of columns of cards on a wide screen.
const STACKS: usize = 3;

/// A field's part of a card. It needs no sets, so they can be dropped before the cards are put together.
pub(super) struct Entry<'f> {
    pub(super) field: &'f Field,
    card_title: String,
    has_section: bool,
    content: Content,
}

enum Content {
    Feature {
        users: Option<u64>,
        row: Row,
    },
    Labels(Box<Table>),
    /// A counter with label counters. `counters` has the paths of each row's.
    Events {
        table: Box<Table>,
        counters: Vec<Vec<String>>,
    },
    Gauge(Row),
}

impl<'f> Entry<'f> {
    /// Returns `None` if no selected installation reports the field, or if it belongs on the "Counters" card.
    pub(super) fn new(context: &Context<'_>, field: &'f Field) -> Option<Self> {
        let reported = Reported::new(context, field)?;
        let content = match reported.shape {
            Shape::Feature => feature(context, &reported),
            Shape::Labels => labels(context, &reported),
            Shape::Gauge => Content::Gauge(gauge(context, &reported)),
            Shape::Counter => return None,
        };
        let card_title = card_title(&reported).to_owned();
        Some(Self { field, card_title, has_section: reported.section.is_some(), content })
    }
}

/// Returns the cards of these fields. Those with the most features come first.
pub(super) fn cards(context: &Context<'_>, entries: Vec<Entry<'_>>, by_version: &Tables) -> Vec<Card> {
    let mut by_card = Vec::<(String, Vec<Entry<'_>>)>::new();
    for entry in entries {
        match by_card.iter_mut().find(|(title, _)| *title == entry.card_title) {
            Some((_, entries)) => entries.push(entry),
            None => by_card.push((entry.card_title.clone(), vec![entry])),
        }
    }

    let is_feature = |entry: &&Entry<'_>| matches!(entry.content, Content::Feature { .. });
    by_card.sort_by_key(|(_, entries)| Reverse(entries.iter().filter(is_feature).count()));
    by_card.into_iter().filter_map(|(title, entries)| card(context, &title, entries, by_version)).collect()
}

/// Divides cards into stacks of about equal height. Within a stack, they keep their order.
pub(super) fn stacks(cards: Vec<Card>) -> Vec<Vec<Card>> {
    let mut tallest_first: Vec<_> = cards.into_iter().enumerate().collect();
    tallest_first.sort_by_key(|(_, card)| Reverse(height(card)));

    let mut stacks: [Vec<(usize, Card)>; STACKS] = Default::default();
    for numbered in tallest_first {
        let shortest = stacks.iter_mut().min_by_key(|stack| stack.iter().map(|(_, card)| height(card)).sum::<usize>());
        if let Some(shortest) = shortest {
            shortest.push(numbered);
        }
    }

    let mut stacks: Vec<_> = stacks.into_iter().filter(|stack| !stack.is_empty()).collect();
    for stack in &mut stacks {
        stack.sort_by_key(|(place, _)| *place);
    }
    stacks.sort_by_key(|stack| stack.first().map(|(place, _)| *place));
    stacks.into_iter().map(|stack| stack.into_iter().map(|(_, card)| card).collect()).collect()
}

fn card_title<'r>(reported: &'r Reported<'_>) -> &'r str {
    match (&reported.section, reported.shape) {
        (Some(section), _) => section,
        (None, Shape::Feature) => "Features",
        (None, Shape::Gauge) => "Gauges",
        (None, _) => &reported.title,
    }
}

/// Estimates a card's height in lines.
fn height(card: &Card) -> usize {
    let of_table = |table: &Table| {
        let (visible, collapsed) = table.split_rows();
        let more = usize::from(!collapsed.is_empty());
        let above = match table.kind {
            // In these tables, the column heading is on the same line as the title.
            TableKind::Features | TableKind::Labels => usize::from(table.heading.is_some()),
            _ => usize::from(table.heading.is_some()) + 2,
        };
        above + visible.len() + more + usize::from(table.total.is_some()) + usize::from(table.footnote.is_some())
    };
    3 + card.tables.iter().map(of_table).sum::<usize>()
}

/// Builds a card of features, labels and gauges, or returns `None` if the filter leaves it empty.
fn card(context: &Context<'_>, title: &str, entries: Vec<Entry<'_>>, by_version: &Tables) -> Option<Card> {
    let is_named_after_field =
        matches!(entries[..], [Entry { has_section: false, content: Content::Labels(_) | Content::Events { .. }, .. }]);

    // "Gauges" would be an odd title for a single row.
    let title = match &entries[..] {
        [Entry { has_section: false, content: Content::Gauge(only), .. }] => only.name.title.words.clone(),
        _ => title.to_owned(),
    };

    let mut features = Vec::new();
    let mut tables = Vec::new();
    let mut gauges = Vec::new();
    for Entry { field, content, .. } in entries {
        match content {
            Content::Feature { .. } if context.query.url.selection.has(&field.path) => {}
            Content::Feature { users, row } => features.push((users, row)),
            Content::Labels(table) => tables.push(*table),
            Content::Events { mut table, counters } => {
                add_highlights(context, field, &mut table, &counters, by_version);
                tables.push(*table);
            }
            Content::Gauge(row) => {
                gauges.push(Row { highlights: highlights::of_field(context, field, by_version), ..row });
            }
        }
    }

    features.sort_by_key(|(users, _)| Reverse(users.map(|users| context.audience().rank(users))));
    let features = features.into_iter().map(|(_, row)| row).collect();
    tables.insert(0, Table::new(TableKind::Features, share_columns(context), features));
    tables.push(Table::new(TableKind::Gauges, gauge_columns(context), gauges).without_unknown_columns());
    tables.retain(|table| !table.rows.is_empty());

    // A card that is named after its only field needs no second heading.
    let heading = match tables.as_mut_slice() {
        [] => return None,
        [table] if is_named_after_field => table.heading.take(),
        _ => None,
    };
    Some(Card { title: heading.unwrap_or_else(|| Name::new(title)), tables, ..Card::default() })
}

/// Adds the highlights of a field's label counters below their rows, and those of their sum below the total.
fn add_highlights(context: &Context<'_>, field: &Field, table: &mut Table, counters: &[Vec<String>], tables: &Tables) {
    let catalogue = context.query.catalogue;
    for (row, paths) in table.rows.iter_mut().zip(counters) {
        for counter in paths.iter().filter_map(|path| catalogue.label_counters.get(path)) {
            row.highlights.extend(highlights::of_field(context, counter, tables));
        }
        if !row.highlights.is_empty() {
            row.priority = Priority::Pinned;
        }
    }

    if let Some((total, sum)) = table.total.as_mut().zip(catalogue.label_sum(&field.path)) {
        total.highlights = highlights::of_field(context, sum, tables);
    }
}

/// Builds the row of a flag or count that indicates feature use.
fn feature(context: &Context<'_>, reported: &Reported<'_>) -> Content {
    let users = RowFilter::users(reported.field);
    let share = reported.values.share(&users);

    let mut name = reported.name(context);
    if reported.field.kind != Kind::Flag {
        name.title.words += ONE_OR_MORE;
    }
    let row = Row::new(name, vec![context.bar(share, None), context.share_cell(share, Some(&users))]);
    Content::Feature { users: share.map(|share| share.count), row }
}

/// Builds a row for each reported value of a field, and for each unused option.
fn labels(context: &Context<'_>, reported: &Reported<'_>) -> Content {
    let field = reported.field;
    let path = shown_path(field);
    let is_in_filter = context.query.url.selection.requires(&path);
    let options = if is_in_filter { Vec::new() } else { unused::options(field) };

    let mut labels = breakdown::rows(field, context.query.catalogue, context.comparison, &[]);
    labels.retain(|label| {
        let Some(share) = reported.values.share(label) else { return false };
        let is_option = label.except.is_none() && options.iter().any(|option| label.accepts(&path, option));
        let repeats_the_filter = is_in_filter && share.count == share.of && label.conditions.len() == 1;

        (share.count > 0 || is_option) && !repeats_the_filter && label.may_show(context.audience(), share.count)
    });
    if field.is_counter() {
        return counter_labels(context, reported, &labels);
    }

    // Versions and numeric labels have a natural order, so the first rows need not be the most common.
    let size = |label: &RowFilter| reported.values.share(label).map_or(0, |share| share.count);
    let most_common = largest(&labels, |label| context.audience().rank(size(label)));
    let row = |label: &RowFilter| {
        let share = reported.values.share(label);
        let cells = vec![context.bar(share, None), context.share_cell(share, Some(label))];
        Row::new(Name::new(context.value_name(label)), cells).pinned_if(most_common.contains(&label))
    };
    let rows = labels.iter().map(row).collect();
    let table = Table::new(TableKind::Labels, share_columns(context), rows);
    Content::Labels(Box::new(Table { heading: Some(reported.name(context)), ..table }))
}

fn counter_labels(context: &Context<'_>, reported: &Reported<'_>, labels: &[RowFilter]) -> Content {
    let Reported { field, values, .. } = reported;
    let name = reported.name(context);
    let Some(table) = counters::label_counter_table(context, field, name.clone(), values, labels) else {
        return Content::Labels(Box::new(counters::label_table(context, field, name, values, labels)));
    };

    let paths = |row: &RowFilter| row.exact_values().map(|label| counter_of_label(&field.path, label)).collect();
    Content::Events { table: Box::new(table), counters: labels.iter().map(paths).collect() }
}

fn share_columns(context: &Context<'_>) -> Vec<Column> {
    vec![Column::Bar, Column::named(context.count_heading())]
}

/// Builds a gauge's row of percentiles.
fn gauge(context: &Context<'_>, reported: &Reported<'_>) -> Row {
    let [median, high] = context.percentiles(reported.field, &reported.values);
    let mut texts = vec![median];
    if context.comparison.other().is_some() {
        texts.push(context.baseline_median(reported.field));
    }
    texts.push(high);

    Row::new(reported.name(context), texts.into_iter().map(Cell::number).collect())
}

fn gauge_columns(context: &Context<'_>) -> Vec<Column> {
    let mut columns = vec![Column::named("Median")];
    columns.extend(context.comparison_column("Median on", None, "Overall median"));
    columns.push(Column::named("90th percentile"));
    columns
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cards_are_balanced_across_three_columns() {
        let card = |(title, rows): (&str, usize)| Card {
            title: Name::new(title),
            tables: vec![Table::new(TableKind::Features, Vec::new(), vec![Row::default(); rows])],
            ..Card::default()
        };
        let cards = [("a", 2), ("b", 20), ("c", 9), ("d", 8), ("e", 15)].map(card);

        let titles = |stack: Vec<Card>| stack.iter().map(|card| card.title.plain()).collect::<String>();
        assert_eq!(stacks(cards.into()).into_iter().map(titles).collect::<Vec<_>>(), ["ae", "b", "cd"]);
    }
}
