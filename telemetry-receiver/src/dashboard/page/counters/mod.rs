//! Captions and cells for counters, whose figures all cover the last seven days.

pub(super) mod label_events;
pub(super) mod rates;

use self::label_events::{LabelEvents, percent_cell};
use self::rates::Rate;
use super::context::Context;
use super::{Cell, Column, Name, Row, Table, TableKind, Text, largest};
use crate::catalogue::field::Field;
use crate::dashboard::audience::MIN_SAMPLE_SIZE;
use crate::dashboard::format::{TOTAL_DIGITS, Unit, long_day, short_day};
use crate::dashboard::query::segment::Distribution;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::dashboard::query::totals::Total;
use crate::filter::GONE;
use crate::values::ranges::Range;

pub(super) const DAILY_TOTAL: &str = "Daily total";

/// The totals of labels without counters come from the daily totals, so they can't exclude inactive installations.
pub(super) const LABEL_TOTALS_FOOTNOTE: &str = "These totals cover all reports, including those from test systems.";

/// The explanation of ≈, for a page that [shows one](shows_estimate).
pub(super) const ESTIMATE_FOOTNOTE: &str =
    "≈ marks an estimate: the earlier week's total lacks the first reports of new installations.";

/// Returns whether a counter's change is shown, and marked as an estimate.
pub(super) fn shows_estimate(context: &Context<'_>, field: &Field) -> bool {
    let total = context.counters.total(field);
    total.is_some_and(|total| total.is_baseline_estimated && context.compared_total(total).is_some())
}

/// Describes the days that a counter's total covers, such as `average of the last 7 days`.
pub(super) fn span_of_total(context: &Context<'_>, field: &Field) -> String {
    match (context.counters.days(field), earlier_last_day(context)) {
        (1, None) => "last day only".to_owned(),
        (1, Some(last)) => format!("{last} only"),
        (days, None) => format!("average of the last {days} days"),
        (days, Some(last)) => format!("average of the {days} days until {last}"),
    }
}

/// Explains a counter's change if an outage hides it, or if its coverage or earlier outliers contributed to it.
pub(super) fn note_on_change(context: &Context<'_>, field: &Field, total: &Total) -> Option<String> {
    if !field.is_counter() || !context.comparison.is_over_time() {
        return None;
    }

    let timeline = &context.query.timeline;
    if let Some(gap) = timeline.gap_at_edge_of_week(timeline.last) {
        // Small fleets have many days without reports, and aren't compared anyway.
        let is_large_enough = context.comparison.selected.size() >= MIN_SAMPLE_SIZE;
        return is_large_enough.then(|| format!("not compared: no reports on {}", short_day(gap)));
    }

    let mut clauses = Vec::new();
    if let Some(change) = total.coverage_change
        && context.compared_total(total).is_some()
    {
        let [before, now] = [change.before, change.now].map(|share| context.audience().share_text(share));
        clauses.push(format!("present in {before} of reports then, and {now} now"));
    }
    if let Some(outliers) = &total.earlier_outliers {
        let amount = Unit::of(field).amount(outliers.amount, TOTAL_DIGITS);
        let installations = context.installations(outliers.installations);
        clauses.push(format!("the earlier total included {amount} from {installations}"));
    } else if total.is_baseline_estimated && total.large_fall().is_some() {
        clauses.push("the earlier total may include outliers".to_owned());
    }
    (!clauses.is_empty()).then(|| clauses.join("; "))
}

/// Describes the days that "Installations with any" covers. Without persistent identifiers, that is only the last day.
pub(super) fn span_of_users(context: &Context<'_>, field: &Field) -> String {
    in_the_last(context, if context.comparison.has_persistent_identifiers() { context.counters.days(field) } else { 1 })
}

/// Builds a table of a counter's labels, each with its installation count and, if known, its total.
pub(super) fn label_table(
    context: &Context<'_>,
    field: &Field,
    mut name: Name,
    week: &Distribution<'_>,
    labels: &[RowFilter],
) -> Table {
    name.title.words += &format!(" {}", in_the_last(context, context.counters.days(field)));

    // Listed labels keep the catalogue's order, so the first rows need not be the largest.
    let size = |label: &RowFilter| match LabelEvents::new(context, field, label) {
        Some(events) => events.daily_total().unwrap_or_default().ceil() as u64,
        None => context.audience().rank(week.share(label).map_or(0, |share| share.count)),
    };
    let most_common = largest(labels, size);

    let row = |label: &RowFilter| {
        let mut cells = vec![context.share_cell(week.share(label), Some(label))];
        cells.extend(label_total_cell(context, field, label));
        Row::new(Name::new(context.value_name(label)), cells).pinned_if(most_common.contains(&label))
    };
    let mut table = Table::new(TableKind::LabelTotals, vec![users_column(context)], labels.iter().map(row).collect());
    table.heading = Some(name);

    if context.counters.has_label_totals(field) {
        table.columns.push(Column::named(DAILY_TOTAL));
        table.footnote = Some(LABEL_TOTALS_FOOTNOTE.to_owned());
    }
    table
}

/// Like [`label_table`], for a field with label counters. The last row has their sum.
pub(super) fn label_counter_table<'a>(
    context: &Context<'a>,
    field: &'a Field,
    name: Name,
    week: &Distribution<'_>,
    labels: &[RowFilter],
) -> Option<Table> {
    context.counters.labels(field)?;
    let total = context.counters.total(field)?;

    let mut table = label_table(context, field, name, week, labels);
    table.columns.extend([DAILY_TOTAL, "Event share"].map(Column::named));
    for (row, label) in table.rows.iter_mut().zip(labels) {
        let Some(events) = LabelEvents::new(context, field, label) else {
            // Only the stored counts have the events of a label that was never listed.
            let stored = context.counters.label_total(field, label);
            row.cells
                .extend([stored.map_or(Cell::UnknownNumber, |total| amount_cell(field, total)), Cell::UnknownNumber]);
            continue;
        };
        row.name.title = events.link(context, &row.name.title.words);
        row.cells.extend([events.total_cell(field), percent_cell(events.share())]);
    }

    let name = Name { note: Rate::new(context, field).and_then(|rate| rate.summary()), ..Name::new("All labels") };
    let empty = || Cell::Number(Text::default());
    table.total = Some(Row::new(name, vec![empty(), amount_cell(field, total.amount), empty()]));
    Some(table)
}

/// Returns `None` if label totals are unavailable on this page.
pub(super) fn label_total_cell(context: &Context<'_>, field: &Field, label: &RowFilter) -> Option<Cell> {
    let total = context.counters.label_total(field, label).filter(|_| context.counters.has_label_totals(field));
    total.map(|total| amount_cell(field, total))
}

/// Describes the last `days` days of the page.
pub(super) fn in_the_last(context: &Context<'_>, days: u64) -> String {
    match (days, earlier_last_day(context)) {
        (1, None) => "on the last day".to_owned(),
        (1, Some(last)) => format!("on {last}"),
        (_, None) => format!("in the last {days} days"),
        (_, Some(last)) => format!("in the {days} days until {last}"),
    }
}

/// Returns the page's last day if `_gone` has moved it to the start of the period.
pub(super) fn earlier_last_day(context: &Context<'_>) -> Option<String> {
    context.query.url.selection.has(GONE).then(|| long_day(context.query.timeline.last))
}

/// Returns whether nobody sent 0 for a counter in the last week, but some omitted it. Its users are then always all that
/// report it, so their share says nothing.
pub(super) fn lacks_zeros(context: &Context<'_>, field: &Field) -> bool {
    let all = &context.comparison.all;
    let (Some(scale), Some(values)) = (field.kind.scale(), all.distribution_of(field)) else { return false };

    // An increase is missing if it is unknown, and no default can change that.
    let is_reported_counter = field.is_counter() && !field.is_increase();
    let is_omitted = context.audience().count(values.reporting) != context.audience().count(all.size());
    is_reported_counter
        && is_omitted
        && field.derived_from.is_none()
        && values.count(&RowFilter::range(field, Range::single(scale, 0))) == Some(0)
}

/// Builds the cell of the installations with a counter above 0, with their share unless that [says nothing](lacks_zeros).
pub(super) fn users_cell(context: &Context<'_>, field: &Field, values: &Distribution<'_>) -> Cell {
    let users = RowFilter::users(field);
    let mut cell = context.share_cell(values.share(&users), Some(&users));
    if lacks_zeros(context, field) {
        cell.remove_share();
    }
    cell
}

/// Returns the column for the number of installations with a counter value above 0.
pub(super) fn users_column(context: &Context<'_>) -> Column {
    if context.comparison.has_persistent_identifiers() {
        Column::named("Installations with any")
    } else {
        Column::named("With any on the last day")
    }
}

pub(super) fn amount_cell(field: &Field, amount: f64) -> Cell {
    Cell::Number(Unit::of(field).amount(amount, TOTAL_DIGITS).into())
}
