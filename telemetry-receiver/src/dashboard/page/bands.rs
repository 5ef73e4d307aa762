//! The stacked chart of releases, and the colours that its tables repeat.

use super::context::Context;
use super::{COLOURS, Chart, ChartKind, Colour, largest};
use crate::catalogue::filter::{Condition, RELEASE, Values};
use crate::dashboard::query::patch_versions::{self, Band};
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::dashboard::query::trend::TrendDay;
use crate::dashboard::query::{Query, breakdown};

/// The releases of the period. They don't depend on the filter, so a series keeps its colour unless the chart is split.
pub(super) struct Bands {
    /// The release names, newest first. An empty name represents installations without a version.
    pub(super) releases: Vec<String>,
    /// The bands of the chart: one for each release with a colour, and one for all others.
    pub(super) row_filters: Vec<RowFilter>,
    /// Replaces `row_filters` if the chart is split into versions.
    split: Option<Split>,
}

struct Split {
    /// All bands, newest first.
    bands: Vec<Band>,
    /// The bands that have a colour. The others share one.
    coloured: Vec<RowFilter>,
}

impl Bands {
    pub(super) fn new(query: &Query<'_>) -> Self {
        let releases = breakdown::releases(query);
        let (coloured, others) = releases.split_at(releases.len().min(COLOURS));

        let mut row_filters: Vec<_> = coloured.iter().map(|name| RowFilter::release(name)).collect();
        if !others.is_empty() {
            row_filters.push(RowFilter::new(Condition::any_of(RELEASE, others.iter().cloned().map(Values::Exactly))));
        }
        Self { releases, row_filters, split: None }
    }

    /// Splits the chart into versions if the selected installations stay on one or two series.
    pub(super) async fn split(&mut self, context: &Context<'_>) -> sqlx::Result<()> {
        let Some(bands) = patch_versions::bands(context.query, &context.comparison.selected).await? else {
            return Ok(());
        };

        // The last day counts as much as the peak, so that a version that is still spreading isn't left out.
        let size = |band: &Band| band.counts.iter().copied().max().unwrap_or_default() + band.on_last_day();
        let coloured = largest(&bands, size).into_iter().map(|band| band.filter.clone()).collect();
        self.split = Some(Split { bands, coloured });
        Ok(())
    }

    /// Returns the colour of a series or a version, or `None` if the chart doesn't show it as a whole.
    pub(super) fn colour(&self, row: &RowFilter) -> Option<Colour> {
        let Some(split) = &self.split else {
            return self.releases.iter().position(|name| row.accepts(RELEASE, name)).map(colour);
        };

        // A row of development builds can list other builds than its band, which covers only the days of the chart.
        let is_row = |band: &RowFilter| band == row || (row.builds_of.is_some() && band.builds_of == row.builds_of);
        let is_band = split.bands.iter().any(|band| is_row(&band.filter));
        is_band.then(|| split.coloured.iter().position(is_row).map_or(Colour::Grey, Colour::Numbered))
    }

    /// Returns whether a series must stay visible in a long table: it explains a colour, or it is the most common one.
    pub(super) fn is_pinned(&self, context: &Context<'_>, series: &RowFilter) -> bool {
        let in_use = context.comparison.selected.distribution(RELEASE).map(|releases| releases.values());
        let most_common = in_use.into_iter().flatten().max_by_key(|(_, count)| *count);

        matches!(self.colour(series), Some(Colour::Numbered(_)))
            || self.versions_of(series).next().is_some()
            || most_common.is_some_and(|(name, _)| series.accepts(RELEASE, name))
    }

    /// Builds the stacked chart. `trend` must have been loaded for [`Self::row_filters`].
    pub(super) fn chart(&self, context: &Context<'_>, trend: &[TrendDay]) -> Chart {
        if let Some(split) = &self.split {
            return split.chart(context, trend);
        }

        let mut series = Vec::new();
        for (index, filter) in self.row_filters.iter().enumerate() {
            let counts = || trend.iter().map(|day| day.counts[index]);
            if counts().any(|count| count > Some(0)) {
                let name = if index < COLOURS { context.value_name(filter) } else { "Older".to_owned() };
                series.push(context.series(name, colour(index), counts()));
            }
        }

        context.chart(ChartKind::Bands, trend, series)
    }

    pub(super) fn is_split(&self) -> bool {
        self.split.is_some()
    }

    /// Returns the bands into which a series is split, newest first.
    pub(super) fn versions_of(&self, series: &RowFilter) -> impl Iterator<Item = &Band> {
        let bands = self.split.iter().flat_map(|split| &split.bands);
        bands.filter(|band| band.version.is_some() && series.accepts(RELEASE, &band.series))
    }
}

impl Split {
    fn chart(&self, context: &Context<'_>, trend: &[TrendDay]) -> Chart {
        let mut series = Vec::new();
        let mut others: Vec<_> = trend.iter().map(|day| day.installations).collect();

        for (index, band) in self.bands.iter().filter(|band| self.coloured.contains(&band.filter)).enumerate() {
            let counts = trend.iter().zip(&band.counts).map(|(day, count)| day.installations.and(Some(*count)));
            series.push(context.series(context.value_name(&band.filter), Colour::Numbered(index), counts));

            for (others, count) in others.iter_mut().zip(&band.counts) {
                *others = others.map(|others| others.saturating_sub(*count));
            }
        }

        if others.iter().any(|count| *count > Some(0)) {
            series.push(context.series("Other".to_owned(), Colour::Grey, others.into_iter()));
        }
        context.chart(ChartKind::Bands, trend, series)
    }
}

fn colour(index: usize) -> Colour {
    if index < COLOURS { Colour::Numbered(index) } else { Colour::Grey }
}
