//! Turns the rows of "By version" into the overview's highlights, such as "+275% after upgrading to 3.2.0".

use std::collections::HashSet;

use super::by_version::{fixed_in, link, of_group, upgrade_text};
use crate::catalogue::field::Field;
use crate::dashboard::format::{PERCENTILE_DIGITS, Unit};
use crate::dashboard::page::Highlight;
use crate::dashboard::page::context::Context;
use crate::dashboard::query::by_version::{Averages, ByVersion, Tables, Version};
use crate::dashboard::rate_format::RateFormat;
use crate::values::version::compare_versions;

/// How many highlights a card leads with, or a row has.
const MAX_HIGHLIGHTS: usize = 3;

/// Returns the highlights of a field's row.
pub(in crate::dashboard::page) fn of_field(context: &Context<'_>, field: &Field, tables: &Tables) -> Vec<Highlight> {
    tables.of(field).map(|table| of_table(context, field, table)).unwrap_or_default()
}

/// Chooses the highlights that a card leads with.
pub(in crate::dashboard::page) fn leading(mut highlights: Vec<Highlight>) -> Vec<Highlight> {
    // One regression can move several labels of a field, and their sum. A rare label has the largest factor, but the one
    // that rose by the most points affects the most events. Any label says more than the sum.
    highlights.sort_by(|one, other| {
        let rank = |highlight: &Highlight| (highlight.is_secondary, !highlight.is_label);
        rank(one).cmp(&rank(other)).then(other.rise.total_cmp(&one.rise))
    });
    let mut places = HashSet::new();
    highlights.retain(|highlight| {
        highlight.derived_from.clone().is_none_or(|field| places.insert((field, highlight.version.clone())))
    });

    // Sorted by size alone, three old highlights could displace that of the current version.
    highlights.sort_by(|one, other| {
        let by_fix = one.fix.is_some().cmp(&other.fix.is_some());
        let by_version = by_fix.then_with(|| compare_versions(&other.version, &one.version));
        by_version.then(one.is_secondary.cmp(&other.is_secondary)).then(other.factor.total_cmp(&one.factor))
    });
    highlights.truncate(MAX_HIGHLIGHTS);
    highlights
}

/// Like [`of_field`], for the field's own table.
pub(super) fn of_table(context: &Context<'_>, field: &Field, table: &ByVersion) -> Vec<Highlight> {
    leading(table.versions.iter().filter_map(|version| highlight(context, field, table, version)).collect())
}

/// Returns the highlight of a version or of its group, if either has one.
fn highlight(context: &Context<'_>, field: &Field, table: &ByVersion, version: &Version) -> Option<Highlight> {
    let (row, group) = table.highlight(version)?;
    let upgrade = row.upgrade?;

    let mut cause = format!("after upgrading to {}", context.value_name(&version.filter));
    if let Some(group) = group {
        cause += &format!(" {}", of_group(context, group));
    }

    Some(Highlight {
        field: context.field_name(field),
        derived_from: field.derived_from.clone(),
        is_label: field.counted_label().is_some(),
        version: version.name.clone(),
        factor: upgrade.factor().unwrap_or_default(),
        rise: upgrade.after - upgrade.before,
        is_secondary: upgrade.before == 0.0 || is_traffic(context, field, table),
        figures: upgrade.has_figures.then(|| figures(context, field, table, upgrade)),
        fix: fixed_in(context, row),
        change: upgrade_text(row),
        cause: link(context, field, &cause, group),
    })
}

/// Returns whether a counter says how much the product is used: it is another's denominator, or the sum of its labels.
fn is_traffic(context: &Context<'_>, field: &Field, table: &ByVersion) -> bool {
    let catalogue = context.query.catalogue;
    let divides = |rate: &Field| catalogue.denominator(rate).is_some_and(|denominator| denominator.path == field.path);

    table.denominator.is_none() && (field.derived_from.is_some() || catalogue.fields().iter().any(divides))
}

/// Formats the two figures that a highlight's factor divides, such as `2.0% → 6.0% of backups`.
fn figures(context: &Context<'_>, field: &Field, table: &ByVersion, upgrade: Averages) -> String {
    let figures = [upgrade.before, upgrade.after];

    if let Some(denominator) = &table.denominator {
        let format = RateFormat::new(field, denominator, upgrade.after, context.query.catalogue);
        let [before, after] = figures.map(|rate| format.amount(rate));
        return format!("{before} → {after} {}", format.relation());
    }

    let [before, after] = figures.map(|average| Unit::of(field).amount(average, PERCENTILE_DIGITS));
    format!("{before} → {after}{}", if field.is_counter() { " a day per installation" } else { "" })
}
