//! The overview's first card: "Largest changes" or, with a filter, "Compared with all installations".

use crate::catalogue::field::Field;
use crate::dashboard::audience::MIN_SAMPLE_SIZE;
use crate::dashboard::format::long_day;
use crate::dashboard::page::context::Context;
use crate::dashboard::page::{Card, Name, ONE_OR_MORE, Row, Table, TableKind};
use crate::dashboard::query::breakdown::differences::{self, Difference};
use crate::dashboard::query::overview_history::OverviewHistory;
use crate::dashboard::query::segment::comparison::Baseline;
use crate::filter::{Condition, RELEASE, field_of_sets};

/// Builds the "Largest changes" or "Compared with all installations" card, unless the baseline is too small.
pub(super) fn card(
    context: &Context<'_>,
    in_fields: Vec<(Difference, Row)>,
    history: &OverviewHistory,
) -> Option<Card> {
    let comparison = context.comparison;
    if !has_large_baseline(context) {
        return None;
    }

    let mut candidates = with_rows(context, differences::general(context.query, comparison, history.newcomers));
    candidates.extend(in_fields);
    let rows = differences::largest(context.query, candidates);
    let title = match comparison.baseline {
        Baseline::Start(start, _) => format!("Largest changes since {}", long_day(start)),
        Baseline::All | Baseline::Nothing => format!("Compared with all {}s", context.query.timeline.counted.noun()),
    };

    let mut card = Card { title: Name::new(title), ..Card::default() };
    if !rows.is_empty() {
        card.tables.push(Table::new(TableKind::Differences, context.compared_columns(), rows));
    } else if comparison.selected.size() < MIN_SAMPLE_SIZE {
        card.message = Some(format!("Too few {}s to compare.", context.query.timeline.counted.noun()).into());
    } else {
        card.message = Some("No significant differences.".into());
    }
    Some(card)
}

/// Returns a field's candidates for the card.
pub(super) fn in_field(context: &Context<'_>, field: &Field) -> Vec<(Difference, Row)> {
    if !has_large_baseline(context) {
        return Vec::new();
    }
    with_rows(context, differences::in_field(context.query, context.comparison, field))
}

fn has_large_baseline(context: &Context<'_>) -> bool {
    context.comparison.other().is_some_and(|baseline| baseline.size() >= MIN_SAMPLE_SIZE)
}

/// Builds a row for each difference. This can't wait until they are chosen, because links are checked against the sets.
fn with_rows(context: &Context<'_>, differences: Vec<Difference>) -> Vec<(Difference, Row)> {
    let rows: Vec<_> = differences.iter().map(|difference| difference_row(context, difference)).collect();
    differences.into_iter().zip(rows).collect()
}

fn difference_row(context: &Context<'_>, difference: &Difference) -> Row {
    let cells = context.compared_cells(&difference.filter, Some(difference.selected), Some(difference.baseline));
    Row::new(row_name(context, &difference.filter.conditions), cells)
}

/// Names the row of some conditions on one field, with a link to the field's page.
pub(super) fn row_name(context: &Context<'_>, conditions: &[Condition]) -> Name {
    let catalogue = context.query.catalogue;
    let mut name = context.filter_name(conditions);

    let path = conditions.iter().flat_map(Condition::fields).next().unwrap_or_default();
    if let Some(field) = field_of_sets(catalogue, if path == RELEASE { catalogue.release() } else { path }) {
        if field.kind.scale().is_some() && name.value.is_none() {
            name.title.words += ONE_OR_MORE;
        }
        name.title = context.field_link(field, &name.title.words);
    }
    name
}
