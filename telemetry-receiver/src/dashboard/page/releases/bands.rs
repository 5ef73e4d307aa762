//! The stacked chart of releases, and the colours that its tables repeat.
//!
//! Eight release series get a colour: the two newest that at least two installations run, and then the largest. A series
//! that was large earlier in the period can keep its colour. The others share the band "Other", or several grey bands.

use std::collections::BTreeMap;
use std::ptr;

use super::grey_bands::{self, GreyBand};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::{COLOURS, Chart, ChartKind, Colour, largest};
use crate::dashboard::query::Query;
use crate::dashboard::query::breakdown::{self, Adoption};
use crate::dashboard::query::patch_versions::{self, Band};
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::dashboard::query::trend::TrendDay;
use crate::filter::RELEASE;

/// The releases of the period. They don't depend on the filter, so a series keeps its colour unless the chart is split.
pub(in crate::dashboard::page) struct Bands {
    /// The release names, newest first. An empty name represents installations without a version.
    pub(in crate::dashboard::page) releases: Vec<String>,
    /// The bands that have a colour, newest first. The others share "Other".
    pub(in crate::dashboard::page) row_filters: Vec<RowFilter>,
    /// The colour of every band, by its [`key`].
    colours: BTreeMap<String, Colour>,
    /// Each series' bands, newest first, if the chart is split into versions.
    split: BTreeMap<String, Vec<Band>>,
    /// The labelled bands that are taken out of "Other", newest first.
    grey: Vec<GreyBand>,
}

impl Bands {
    pub(in crate::dashboard::page) fn new(query: &Query<'_>) -> Self {
        let releases = breakdown::releases(query);
        let adoption = breakdown::adoption(query);
        let coloured = most_relevant(&releases, |name| adoption[name.as_str()]);

        let row_filters: Vec<_> = coloured.into_iter().map(|name| RowFilter::release(name)).collect();
        let colours = colours(releases.iter().map(|name| key(&RowFilter::release(name))), &row_filters);
        Self { releases, row_filters, colours, split: BTreeMap::new(), grey: Vec::new() }
    }

    /// Adds detail where a few bands would hide most upgrades: it splits one or two dominant series into versions, and
    /// a large "Other" into grey bands. `trend` must have been loaded for [`Self::row_filters`].
    pub(in crate::dashboard::page) async fn split(
        &mut self,
        context: &Context<'_>,
        trend: &[TrendDay],
    ) -> sqlx::Result<()> {
        self.split_into_versions(context).await?;

        if !self.is_split() && trend.iter().any(is_mostly_other) {
            let series = patch_versions::series(context.query).await?;
            self.grey = grey_bands::group(context, &series, &self.row_filters);
        }
        Ok(())
    }

    /// Returns the colour of a series or a version, or `None` if the chart doesn't show it as a whole.
    pub(in crate::dashboard::page) fn colour(&self, row: &RowFilter) -> Option<Colour> {
        self.colours.get(&key(row)).copied()
    }

    /// Returns the rows that stay visible in a long table: they explain a colour, are new, or are the most common.
    pub(in crate::dashboard::page) fn pinned(&self, context: &Context<'_>) -> Vec<RowFilter> {
        let in_use = context.comparison.selected.distribution(RELEASE).map(|releases| releases.values());
        let most_common = in_use.into_iter().flatten().max_by_key(|(_, count)| *count).map(|(name, _)| name);
        let split = self.split.keys().filter(|series| self.versions_of(series).next().is_some());

        let series = self.releases.iter().take(COLOURS).chain(split).map(String::as_str).chain(most_common);
        // "Unknown" would take the place of a series that is in use.
        let coloured = self.row_filters.iter().filter(|band| !band.accepts(RELEASE, ""));
        series.map(RowFilter::release).chain(coloured.cloned()).collect()
    }

    /// Builds the stacked chart. `trend` must have been loaded for [`Self::row_filters`], before any split.
    pub(in crate::dashboard::page) fn chart(&self, context: &Context<'_>, trend: &[TrendDay]) -> Chart {
        let on_known_days = |counts: &[u64]| -> Vec<_> {
            trend.iter().zip(counts).map(|(day, count)| day.installations.and(Some(*count))).collect()
        };

        let mut bands = Vec::new();
        for (index, filter) in self.row_filters.iter().enumerate() {
            let counts = match self.split.values().flatten().find(|band| band.filter == *filter) {
                Some(band) => on_known_days(&band.counts),
                None => trend.iter().map(|day| day.counts[index]).collect(),
            };
            bands.push((context.value_name(filter), Colour::Numbered(index), counts));
        }
        for band in &self.grey {
            bands.push((band.name.clone(), Colour::Grey, on_known_days(&band.counts)));
        }

        let mut others: Vec<_> = trend.iter().map(|day| day.installations).collect();
        for (_, _, counts) in &bands {
            for (others, count) in others.iter_mut().zip(counts) {
                *others = others.zip(*count).map(|(others, count)| others.saturating_sub(count));
            }
        }
        bands.push(("Other".to_owned(), Colour::Grey, others));

        bands.retain(|(_, _, counts)| counts.iter().any(|count| *count > Some(0)));
        let series = bands.into_iter().map(|(name, colour, counts)| context.series(name, colour, counts.into_iter()));
        context.chart(ChartKind::Bands, trend, series.collect())
    }

    pub(in crate::dashboard::page) fn is_split(&self) -> bool {
        !self.split.is_empty()
    }

    /// Returns the bands into which a series is split, newest first.
    pub(in crate::dashboard::page) fn versions_of(&self, series: &str) -> impl Iterator<Item = &Band> {
        self.split.get(series).into_iter().flatten().filter(|band| band.version.is_some())
    }

    /// Splits the chart into versions if the selected installations stay on one or two series.
    async fn split_into_versions(&mut self, context: &Context<'_>) -> sqlx::Result<()> {
        let Some(split) = patch_versions::split(context.query, &context.comparison.selected).await? else {
            return Ok(());
        };

        // With two series, "Other" mixes them, and would hide the move from one to the other.
        let coloured = most_relevant(&split.bands, Band::adoption);
        let has_large_other = !always_cover_half(&coloured, &split.bands);
        if split.dominant_series > 1 && has_large_other {
            return Ok(());
        }

        self.row_filters = coloured.into_iter().map(|band| band.filter.clone()).collect();
        self.colours = colours(split.bands.iter().map(|band| key(&band.filter)), &self.row_filters);
        if has_large_other {
            self.grey = grey_bands::group(context, &split.bands, &self.row_filters);
        }
        for band in split.bands {
            self.split.entry(band.series.clone()).or_default().push(band);
        }
        Ok(())
    }
}

/// Chooses a release for each colour: the two newest that several installations run, and then the largest. `releases`
/// and the result are sorted newest first.
pub(in crate::dashboard::page) fn most_relevant<T>(releases: &[T], adoption: impl Fn(&T) -> Adoption) -> Vec<&T> {
    // Take two, because the newest may be a nightly build.
    let newest: Vec<_> = releases.iter().filter(|release| adoption(release).last_day > 1).take(2).collect();

    // Large past releases tie, so the newest win. Skipping one would make "Other" grow as if installations downgraded.
    let max_peak = releases.iter().map(|release| adoption(release).last_day).sum::<u64>() / 5;
    largest(releases, |release| {
        let Adoption { peak, last_day } = adoption(release);
        if newest.iter().any(|new| ptr::eq(*new, release)) { u64::MAX } else { last_day.max(peak.min(max_peak)) }
    })
}

/// Returns whether the series with a colour hold less than half of a day's installations.
fn is_mostly_other(day: &TrendDay) -> bool {
    let with_colour: u64 = day.counts.iter().flatten().sum();
    day.installations.is_some_and(|all| 2 * with_colour < all)
}

/// Returns whether the coloured bands hold at least half of all installations on every day.
fn always_cover_half(coloured: &[&Band], all: &[Band]) -> bool {
    let days = all.first().map_or(0, |band| band.counts.len());
    (0..days).all(|day| {
        let with_colour: u64 = coloured.iter().map(|band| band.counts[day]).sum();
        2 * with_colour >= all.iter().map(|band| band.counts[day]).sum()
    })
}

fn colours(keys: impl Iterator<Item = String>, coloured: &[RowFilter]) -> BTreeMap<String, Colour> {
    let mut colours: BTreeMap<_, _> = keys.map(|key| (key, Colour::Grey)).collect();
    colours.extend(coloured.iter().map(key).zip((0..).map(Colour::Numbered)));
    colours
}

/// Identifies a row's band. A row of development builds can list other builds than its band, which covers fewer days.
fn key(row: &RowFilter) -> String {
    match &row.builds_of {
        Some(version) => format!("builds of {version}"),
        None => row.fields().chain(row.exact_values()).collect(),
    }
}
