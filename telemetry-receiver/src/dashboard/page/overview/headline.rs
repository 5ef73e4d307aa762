//! The top of the overview: the number of installations, and how it changed.

use super::churn;
use crate::dashboard::audience::{MIN_SAMPLE_SIZE, Share};
use crate::dashboard::format::{Dates, TOTAL_DIGITS, Unit, long_day, short_day, signed};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::{Chart, ChartKind, Colour, Figure};
use crate::dashboard::query::overview_history::OverviewHistory;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::dashboard::query::timeline::Counted;
use crate::dashboard::query::totals::Total;
use crate::filter::counted_field;
use crate::store::sets::{NODES, REPORTS};
use crate::values::day::Day;

const NO_GROWTH: &str =
    "A filter on past values selects only installations that are still active, so there are no growth figures.";

#[derive(Clone, Debug)]
pub(crate) struct Headline {
    pub(crate) installations: Figure,
    /// The installation count at the start of the period, and the gains and losses since.
    pub(crate) churn: Vec<Figure>,
    /// The "Reports per day" and "Nodes" figures.
    pub(crate) volume: Vec<Figure>,
    pub(crate) chart: Chart,
    /// The explanation shown when the churn figures are unavailable.
    pub(crate) footnote: Option<&'static str>,
}

impl Headline {
    pub(super) fn new(context: &Context<'_>, history: &OverviewHistory) -> Self {
        let mut at_start = context.query.past().zip(history.trend.first().and_then(|first| first.installations));
        let mut footnote = None;

        // Those who have gone are missing from the start too, so the selection could only seem to grow.
        if context.query.url.selection.is_by_history() {
            at_start = None;
            if !context.query.url.selects_gone() {
                footnote = Some(NO_GROWTH);
            }
        }

        let mut figures = Vec::new();
        if let Some((start, count)) = at_start {
            figures.push(start_figure(context, start, count));

            match &history.churn {
                _ if !context.comparison.has_persistent_identifiers() => {}
                Some(known) => figures.extend(churn::figures(context, start, known)),
                None => footnote = Some(churn::footnote_if_unknown(context)),
            }
        }

        let counts = history.trend.iter().map(|day| day.installations);
        let series = context.series(context.count_heading(), Colour::Numbered(0), counts);
        let chart = context.chart(ChartKind::Area, &history.trend, vec![series]);

        let volume = [reports_figure(context), nodes_figure(context)].into_iter().flatten().collect();
        Self { installations: main_figure(context, at_start), churn: figures, volume, chart, footnote }
    }
}

/// Builds the figure for the last day. `at_start` is the start of the period and its installation count.
fn main_figure(context: &Context<'_>, at_start: Option<(Day, u64)>) -> Figure {
    let last = context.query.timeline.last;
    let count = context.comparison.selected.size();
    let dates = Dates::since(at_start.map_or(last, |(start, _)| start));
    let when = if last < Day::today() { format!("on {}", dates.with_weekday(last)) } else { "today so far".to_owned() };
    let what = if context.query.timeline.counted == Counted::Reports { "Reports" } else { "Active installations" };
    let mut figure = Figure::new(format!("{what} {when}"), context.count(count));

    if let Some((start, before)) = at_start
        && let Some(percent) = context.audience().growth(before, count)
    {
        figure.growth = Some(format!("{}%", signed(percent)));
        figure.beside = format!("since {}", short_day(start));
    }

    if context.query.url.is_filtered() {
        let all = context.comparison.all.size();
        let line = format!("{} of all {}", percent_of_all(context, count, all), context.count(all));
        figure = figure.with_line(line.trim_start());
    }
    figure
}

/// Builds the figure for the start of the period. With a filter, it includes the share of all installations.
fn start_figure(context: &Context<'_>, start: Day, count: u64) -> Figure {
    let when = if context.query.timeline.counted == Counted::Reports { "On" } else { "Active on" };
    let figure = Figure::new(format!("{when} {}", long_day(start)), context.count(count));
    let percent = percent_of_all(context, count, context.query.timeline.installations(start));

    if context.query.url.is_filtered() && !percent.is_empty() {
        figure.with_line(format!("{percent} of all"))
    } else {
        figure
    }
}

/// Formats `count` as a percentage of `all`, or returns an empty string if `all` is too small.
fn percent_of_all(context: &Context<'_>, count: u64, all: u64) -> String {
    if all < MIN_SAMPLE_SIZE { String::new() } else { context.audience().share_text(Share { count, of: all }) }
}

/// Builds "Reports per day", which reveals clones that share an identifier and so appear as one installation.
fn reports_figure(context: &Context<'_>) -> Option<Figure> {
    if context.query.timeline.counted == Counted::Reports {
        return None;
    }
    let field = counted_field(context.query.catalogue, REPORTS)?;
    let total = context.counters.total(field)?;

    let mut figure =
        Figure::new(context.field_link(field, "Reports per day"), Unit::NONE.amount(total.amount, TOTAL_DIGITS));
    if !total.outliers.is_empty() {
        figure.below.push(context.outliers_note("of which", field, total));
    }
    Some(figure)
}

/// Builds the "Nodes" figure. Returns `None` without clusters, because it would equal the installation count.
fn nodes_figure(context: &Context<'_>) -> Option<Figure> {
    let field = counted_field(context.query.catalogue, NODES)?;
    let clusters = context.comparison.selected.clusters().filter(|clusters| *clusters > 0)?;
    let total = Total::of_gauge(context.audience(), context.comparison, field)?;

    let mut figure = Figure::new(context.field_link(field, "Nodes"), Unit::NONE.amount(total.amount, TOTAL_DIGITS));
    let words = if clusters == 1 { " installation is a cluster" } else { " installations are clusters" };
    figure.below.push(vec![context.count_link(clusters, &RowFilter::clusters()), words.into()]);
    if !total.outliers.is_empty() {
        figure.below.push(context.outliers_note("of which", field, &total));
    }
    Some(figure)
}
