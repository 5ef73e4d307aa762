//! Joins the releases that have no colour into labelled grey bands, such as `27.4–27.8`.
//!
//! A year of frequent releases needs more colours than the chart has, so most of it would be a featureless "Other".

use crate::dashboard::page::RANGE_SEPARATOR;
use crate::dashboard::page::context::Context;
use crate::dashboard::query::patch_versions::Band;
use crate::dashboard::query::segment::row_filter::RowFilter;

/// Releases join a band until it would exceed this percentage of the chart's area, which leaves room for its label.
const MAX_AREA_PERCENT: u64 = 12;

/// A smaller band stays in "Other", because it would only lengthen the legend.
const MIN_AREA_PERCENT: u64 = 2;

pub(super) struct GreyBand {
    pub(super) name: String,
    /// The selected installations on each day of the chart.
    pub(super) counts: Vec<u64>,
}

/// Groups the bands that aren't `coloured`. `all` and the result are sorted newest first.
pub(super) fn group(context: &Context<'_>, all: &[Band], coloured: &[RowFilter]) -> Vec<GreyBand> {
    let chart_area: u64 = all.iter().map(Band::area).sum();

    // A range must not span a coloured release, because its name would claim that release, too.
    let runs = all.split(|band| coloured.contains(&band.filter) || band.series.is_empty());
    let groups = runs.flat_map(|run| divide(run, chart_area));
    groups.filter_map(|group| join(context, group)).collect()
}

/// Divides consecutive releases into groups. Returns none if all of them together are too small for a band.
fn divide(mut run: &[Band], chart_area: u64) -> Vec<&[Band]> {
    let exceeds = |bands: &[Band], percent: u64| 100 * bands.iter().map(Band::area).sum::<u64>() > percent * chart_area;

    let mut groups = Vec::new();
    while exceeds(run, MIN_AREA_PERCENT) {
        // Neither side of a cut may be too small, or it would fall back into "Other".
        let can_cut_at = |index: &usize| {
            let is_full = exceeds(&run[..=*index], MAX_AREA_PERCENT);
            is_full && exceeds(&run[..*index], MIN_AREA_PERCENT) && exceeds(&run[*index..], MIN_AREA_PERCENT)
        };

        let (group, older) = run.split_at((1..run.len()).find(can_cut_at).unwrap_or(run.len()));
        groups.push(group);
        run = older;
    }
    groups
}

/// Adds up consecutive bands, which are sorted newest first.
fn join(context: &Context<'_>, bands: &[Band]) -> Option<GreyBand> {
    let newest = context.value_name(&bands.first()?.filter);
    let oldest = context.value_name(&bands.last()?.filter);
    let name = if bands.len() == 1 { newest } else { format!("{oldest}{RANGE_SEPARATOR}{newest}") };

    // A count that the audience may not see stays in "Other", or a public chart would lose these installations.
    let count_on = |day: usize| {
        let count = bands.iter().map(|band| band.counts[day]).sum();
        if context.audience().may_show(count) { count } else { 0 }
    };
    Some(GreyBand { name, counts: (0..bands[0].counts.len()).map(count_on).collect() })
}
