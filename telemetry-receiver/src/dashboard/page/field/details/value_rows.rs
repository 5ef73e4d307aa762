//! The figures for each value of a field: its shares, its history, its colour in the chart, and its sub-rows.

use std::collections::{BTreeMap, BTreeSet};

use super::{Details, Distributions, is_counted_feature, line_of};
use crate::catalogue::field::{Field, Kind};
use crate::dashboard::audience::Share;
use crate::dashboard::page::context::Context;
use crate::dashboard::page::counters::lacks_zeros;
use crate::dashboard::page::{Colour, Priority, largest};
use crate::dashboard::query::breakdown::{self, unused};
use crate::dashboard::query::lifecycle::value_history::Changes;
use crate::dashboard::query::segment::Distribution;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::values::version::{compare_versions, release};

/// The most series, and versions of a series, that stay visible for their downgrades. Senders can invent hundreds.
const MAX_PINNED_DOWNGRADES: usize = 12;

/// The figures for one value of a field.
pub(crate) struct ValueRow {
    pub(crate) name: String,
    pub(crate) selected: Option<Share>,
    pub(crate) baseline: Option<Share>,
    pub(in crate::dashboard::page::field) filter: RowFilter,
    pub(in crate::dashboard::page::field) colour: Option<Colour>,
    pub(in crate::dashboard::page::field) priority: Priority,
    pub(in crate::dashboard::page::field) changes: Option<Changes>,
    /// Sub-rows: the versions of a release series, or the ranges that make up "Any".
    pub(in crate::dashboard::page::field) parts: Vec<Self>,
}

/// A field's versions, keyed by the value that rows match: the series on the releases page, and otherwise the version.
type StoredVersions<'v> = BTreeMap<String, BTreeSet<&'v str>>;

impl Details<'_> {
    /// Computes the rows to display: mainly values that occur, or used to occur, in the selection or the baseline.
    pub(crate) fn value_rows(&self, context: &Context<'_>) -> Vec<ValueRow> {
        let compared = Distributions::new(context, &self.path);
        let options = unused::options(self.field);
        let pinned = self.bands.as_ref().map(|bands| bands.pinned(context));
        let versions = self.stored_versions(context);

        let mut values = Vec::new();
        for filter in &self.row_filters {
            let Some(mut value) = self.value(context, &compared, filter.clone()) else { continue };
            let is_option = filter.except.is_none() && options.iter().any(|label| filter.accepts(&self.path, label));

            if value.occurs() || (value.selected.is_some() && (is_option || self.shape.has_users())) {
                value.colour = self.colour(context, filter);
                value.parts = self.parts(context, filter, &versions);

                let has_own_line = value.colour.is_some() && line_of(context.query, filter) == *filter;
                if pinned.as_ref().map_or(has_own_line, |pinned| pinned.contains(filter)) {
                    value.priority = Priority::Pinned;
                }
                values.push(value);
            }
        }

        pin_downgrades(&mut values);
        values
    }

    /// Computes a row's figures, or returns `None` if the value is too rare to show publicly.
    fn value(&self, context: &Context<'_>, compared: &Distributions<'_>, filter: RowFilter) -> Option<ValueRow> {
        let (selected, baseline) = compared.shares(&filter);
        let changes = self.history.as_ref().and_then(|history| history.changes(&filter, &context.comparison.selected));

        // A row without a share has no history either, unless that is because the field's last user has gone.
        let is_unreported = compared.selected.is_none() && context.comparison.selected.may_show(compared.path);
        let changes = changes.filter(|changes| selected.is_some() || (is_unreported && changes.ever_used > 0));

        let row = ValueRow {
            name: context.value_name(&filter),
            selected,
            baseline,
            filter,
            colour: None,
            priority: Priority::Normal,
            changes,
            parts: Vec::new(),
        };
        row.filter.may_show(context.audience(), row.max_installations()).then_some(row)
    }

    /// Returns the colour of a row's series in the chart.
    fn colour(&self, context: &Context<'_>, filter: &RowFilter) -> Option<Colour> {
        if let Some(bands) = &self.bands {
            return bands.colour(filter);
        }
        if self.shape.has_users() {
            return None;
        }

        let name = context.value_name(&line_of(context.query, filter));
        self.lines.iter().position(|line| context.value_name(line) == name).map(Colour::Numbered)
    }

    /// Returns a row's sub-rows, unless they would only repeat it.
    fn parts(&self, context: &Context<'_>, filter: &RowFilter, stored: &StoredVersions<'_>) -> Vec<ValueRow> {
        let field = self.field;
        let compared = Distributions::new(context, &field.path);
        let occurring = |row_filters: Vec<RowFilter>| {
            let values = row_filters.into_iter().filter_map(|filter| self.value(context, &compared, filter));
            values.filter(ValueRow::occurs).collect::<Vec<_>>()
        };

        if is_counted_feature(field, self.shape) && *filter == RowFilter::users(field) {
            let mut ranges = breakdown::rows(field, context.query.catalogue, context.comparison, &[]);
            ranges.retain(|range| !range.accepts(&field.path, "0"));
            if ranges.len() < 2 {
                return Vec::new();
            }

            // The history tracks only whether a count was above 0, not its range.
            let parts = occurring(ranges).into_iter().map(|part| ValueRow { changes: None, ..part });
            return parts.filter(ValueRow::occurs).collect();
        }
        if field.kind != Kind::Version {
            return Vec::new();
        }

        let mut versions = occurring(self.versions(stored, filter));
        versions.retain(|version| !version.is_superseded_prerelease());
        versions.sort_by(|one, other| compare_versions(&other.name, &one.name));
        for version in &mut versions {
            version.colour = self.bands.as_ref().and_then(|bands| bands.colour(&version.filter));
        }
        collapse_small_versions(&mut versions);

        match versions.as_slice() {
            [only] if only.name == context.value_name(filter) => Vec::new(),
            _ => versions,
        }
    }

    /// Returns the versions that occur in the compared segments or occurred earlier.
    fn stored_versions<'v>(&'v self, context: &Context<'v>) -> StoredVersions<'v> {
        let compared = Distributions::new(context, &self.field.path);
        let current = compared.selected.iter().chain(&compared.baseline).flat_map(Distribution::values);
        let earlier = self.history.iter().flat_map(|history| history.values(&self.field.path));

        let mut stored = StoredVersions::new();
        for version in current.map(|(version, _)| version).chain(earlier) {
            let value = if self.is_release() { release(version) } else { version.to_owned() };
            stored.entry(value).or_default().insert(version);
        }
        stored
    }

    /// Returns a sub-row for each stored version that belongs to `row`.
    fn versions(&self, stored: &StoredVersions<'_>, row: &RowFilter) -> Vec<RowFilter> {
        let path = &self.field.path;
        let matching = row.conditions.iter().flat_map(|condition| condition.find(&self.path, stored).into_values());
        let versions = matching.flatten().copied();

        if self.is_release() {
            RowFilter::product_versions(path, versions)
        } else {
            RowFilter::versions(path, versions)
        }
    }
}

impl ValueRow {
    /// Returns whether the row's counts are shown with their share. That of a counter's users can [say nothing](lacks_zeros).
    pub(crate) fn has_share(&self, context: &Context<'_>, field: &Field) -> bool {
        self.filter != RowFilter::users(field) || !lacks_zeros(context, field)
    }

    /// Returns whether any installation has or had this value.
    fn occurs(&self) -> bool {
        self.max_installations() > 0
    }

    /// Returns whether this is a prerelease from which every installation has upgraded.
    fn is_superseded_prerelease(&self) -> bool {
        let has_users = larger(self.selected, self.baseline).is_some_and(|share| share.count > 0);
        self.filter.is_prerelease() && !has_users && self.downgraded() == 0
    }

    /// Returns whether any installation downgraded from this version, or from one of this series' versions.
    fn has_downgrades(&self) -> bool {
        self.downgraded() > 0 || self.parts.iter().any(Self::has_downgrades)
    }

    fn downgraded(&self) -> u64 {
        self.changes.and_then(|changes| changes.downgraded).map_or(0, |share| share.count)
    }

    /// Returns the highest installation count in any of the row's columns.
    fn max_installations(&self) -> u64 {
        let ever_used = self.changes.map_or(0, |changes| changes.ever_used);
        larger(self.selected, self.baseline).map_or(0, |share| share.count).max(ever_used).max(self.downgraded())
    }
}

/// Collapses a series' versions, except the largest and those in the chart.
fn collapse_small_versions(versions: &mut [ValueRow]) {
    let largest: Vec<_> =
        largest(versions, ValueRow::max_installations).into_iter().map(|row| row.filter.clone()).collect();

    for version in versions {
        if !largest.contains(&version.filter) && !matches!(version.colour, Some(Colour::Numbered(_))) {
            version.priority = Priority::Low;
        }
    }
}

/// Keeps the newest rows with downgrades visible, because a version that was rolled back has few installations left.
fn pin_downgrades(rows: &mut [ValueRow]) {
    for row in rows.iter_mut().filter(|row| row.has_downgrades()).take(MAX_PINNED_DOWNGRADES) {
        row.priority = Priority::Pinned;
        pin_downgrades(&mut row.parts);
    }
}

fn larger(one: Option<Share>, other: Option<Share>) -> Option<Share> {
    one.into_iter().chain(other).max_by_key(|share| share.count)
}
