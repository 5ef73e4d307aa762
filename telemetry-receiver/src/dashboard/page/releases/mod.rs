//! The overview's "Releases" card.

pub(super) mod bands;
mod grey_bands;

use std::collections::BTreeSet;

use self::bands::Bands;
use super::context::Context;
use super::{Card, Cell, Colour, Column, Name, Priority, Row, Table, TableKind, Text};
use crate::catalogue::field::OTHER;
use crate::dashboard::audience::Share;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::dashboard::query::trend::TrendDay;
use crate::filter::{Condition, MIXED, RELEASE, Values};
use crate::store::sets::OLDEST;
use crate::values::version::{compare_versions, release};

/// Builds the card with a row for each release in use, or returns `None` if it would only repeat the headline.
pub(super) fn card(context: &Context<'_>, bands: &Bands, trend: &[TrendDay]) -> Option<Card> {
    let distribution = context.comparison.selected.distribution(RELEASE)?;
    let pinned = bands.pinned(context);
    let oldest = OldestNodes::new(context);

    // A cluster is listed by its newest node, but the release of its oldest is still in use too.
    let on_oldest_nodes = releases_of_oldest_nodes(context);
    let mut releases = Vec::from_iter(&bands.releases);
    releases.extend(on_oldest_nodes.iter().filter(|release| !bands.releases.contains(release)));
    releases.sort_by(|one, other| compare_versions(other, one));

    let mut rows = Vec::new();
    for release in releases {
        let filter = RowFilter::release(release);
        let is_in_use = |share: &Share| share.count > 0 || on_oldest_nodes.contains(release);
        let Some(share) = distribution.share(&filter).filter(is_in_use) else { continue };

        let series =
            row(context, bands, &filter, share, oldest.this_or_older(release)).pinned_if(pinned.contains(&filter));
        rows.push(Row { parts: version_rows(context, bands, &oldest, release, share.of), ..series });
    }

    let has_no_version = distribution.values().iter().all(|(release, _)| release.is_empty());
    let mixed = mixed_row(context);
    let repeats_the_headline =
        rows.len() == 1 && !bands.is_split() && context.is_filtered_by_release() && mixed.is_none();
    if has_no_version || repeats_the_headline {
        return None;
    }

    let note = if mixed.is_some() {
        "Clusters are listed by their newest node; “This or older” uses their oldest"
    } else {
        ""
    };
    let columns = vec![Column::named(context.count_heading()), Column::named("This or older")];
    let mut table = Table { total: mixed, ..Table::new(TableKind::Releases, columns, rows) };
    table.collapse_versions();

    let catalogue = context.query.catalogue;
    let title = match catalogue.field(catalogue.release()) {
        Some(field) => context.field_link(field, "Releases"),
        None => "Releases".into(),
    };
    Some(Card { chart: Some(bands.chart(context, trend)), ..Card::with_table(title, note, table)? })
}

/// Returns the releases of the installations' oldest nodes, except for versions that are too rare for the audience.
fn releases_of_oldest_nodes(context: &Context<'_>) -> BTreeSet<String> {
    let versions = context.comparison.selected.distribution(OLDEST).map(|oldest| oldest.values()).unwrap_or_default();
    let shown =
        versions.into_iter().filter(|(version, count)| *version != OTHER && context.audience().may_show(*count));
    shown.map(|(version, _)| release(version)).collect()
}

/// Builds the row of a series or a version.
fn row(context: &Context<'_>, bands: &Bands, filter: &RowFilter, share: Share, this_or_older: Cell) -> Row {
    let name = Name { colour: bands.colour(filter), ..Name::new(context.value_name(filter)) };
    let cells = vec![context.share_cell(Some(share), Some(filter)), this_or_older];
    Row { is_prerelease: filter.is_prerelease(), ..Row::new(name, cells) }
}

/// Builds a sub-row for each version in use. Those without a colour are collapsed.
fn version_rows(
    context: &Context<'_>,
    bands: &Bands,
    oldest: &OldestNodes<'_>,
    series: &str,
    installations: u64,
) -> Vec<Row> {
    let mut rows = Vec::new();
    for band in bands.versions_of(series).filter(|band| band.on_last_day() > 0) {
        // As a limit, a version such as 6.4 would mean its whole series.
        let newest = if band.name() == band.series { format!("{}.0", band.series) } else { band.name().to_owned() };
        let share = Share { count: band.on_last_day(), of: installations };

        let mut row = row(context, bands, &band.filter, share, oldest.this_or_older(&newest));
        if row.name.colour == Some(Colour::Grey) {
            row.priority = Priority::Low;
        }
        rows.push(row);
    }
    rows
}

/// The figures for "This or older". It uses a cluster's oldest node, because a bug remains until all nodes upgrade.
struct OldestNodes<'a> {
    context: &'a Context<'a>,
    /// Each version, oldest first, with the installations on it or an older one. `None` if they are unknown.
    cumulative: Option<Vec<(&'a str, u64)>>,
}

impl<'a> OldestNodes<'a> {
    fn new(context: &'a Context<'a>) -> Self {
        let mut cumulative = context.comparison.selected.distribution(OLDEST).map(|oldest| oldest.values());
        if let Some(versions) = &mut cumulative {
            versions.sort_by(|(one, _), (other, _)| compare_versions(one, other));
            for index in 1..versions.len() {
                versions[index].1 += versions[index - 1].1;
            }
        }
        Self { context, cumulative }
    }

    fn this_or_older(&self, release: &str) -> Cell {
        if release.is_empty() {
            return Cell::Number(Text::default());
        }

        let filter = RowFilter::new(Condition::new(OLDEST, Values::Versions(None, Some(release.to_owned()))));
        let share = self.cumulative.as_ref().map(|versions| {
            let end = versions.partition_point(|(version, _)| filter.accepts(OLDEST, version));
            let count = versions[..end].last().map_or(0, |(_, count)| *count);
            Share { count, of: self.context.comparison.selected.size() }
        });
        self.context.share_cell(share, Some(&filter))
    }
}

/// Builds the "Partly upgraded clusters" row, if there are any.
fn mixed_row(context: &Context<'_>) -> Option<Row> {
    let filter = RowFilter::new(Condition::exactly(MIXED, "true"));
    let share = context.comparison.selected.distribution(MIXED)?.share(&filter)?;
    if share.count == 0 {
        return None;
    }

    let cells = vec![context.share_cell(Some(share), Some(&filter)), Cell::Number(Text::default())];
    Some(Row::new(Name::new("Partly upgraded clusters"), cells))
}
