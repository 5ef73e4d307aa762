//! The field page's headline figures.

use super::details::Details;
use crate::catalogue::field::Kind;
use crate::dashboard::audience::{Audience, Share};
use crate::dashboard::format::{DASH, TOTAL_DIGITS, Unit, short_day};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::counters::rates::Rate;
use crate::dashboard::page::{Figure, counters};
use crate::dashboard::query::segment::Distribution;
use crate::dashboard::query::segment::comparison::Baseline;
use crate::dashboard::query::segment::row_filter::RowFilter;
use crate::store::sets::NODES;
use crate::values::day::Day;

/// Builds the headline figures above the chart.
pub(super) fn figures(context: &Context<'_>, details: &Details<'_>, distribution: &Distribution<'_>) -> Vec<Figure> {
    let field = details.field;
    let mut figures =
        Vec::from_iter(Rate::new(context, field).map(|rate| rate.figure(context, details.with_denominator)));
    figures.extend(total_figure(context, details));

    if details.shape.has_users()
        && let Some(users) = distribution.share(&RowFilter::users(field))
    {
        let name = if field.kind == Kind::Flag { "Enabled" } else { "Installations with any" };
        let mut figure = Figure::new(name, context.count(users.count));
        if field.is_counter() {
            figure = figure.with_line(counters::span_of_users(context, field));
        }

        if !counters::lacks_zeros(context, field) {
            figure.beside = context.audience().share_text(users);
        } else if context.audience() == Audience::Private {
            figure = figure.with_line("if your product omits zeros, add \"default\": 0 to get a share");
        }
        figures.push(figure);
    }

    // Counters get no percentiles, because one report may cover a day and another a week.
    if field.kind.scale().is_some() && !field.is_list() && !field.is_counter() {
        let [median, high] =
            context.percentiles(field, distribution).map(|text| text.unwrap_or_else(|| DASH.to_owned()));
        let beside = context.baseline_median(field).map(|compared| match context.comparison.baseline {
            Baseline::Start(start, _) => format!("was {compared} on {}", short_day(start)),
            Baseline::All | Baseline::Nothing => format!("vs. {compared} overall"),
        });
        figures.push(Figure { beside: beside.unwrap_or_default(), ..Figure::new("Median", median) });
        figures.push(Figure::new("90th percentile", high));
    }

    figures.extend(reported_by_figure(context, details, distribution));
    figures
}

pub(super) fn has_clusters(context: &Context<'_>) -> bool {
    context.comparison.selected.clusters() > Some(0)
}

/// Returns `None` if the field has no total, or the audience may not see it.
fn total_figure(context: &Context<'_>, details: &Details<'_>) -> Option<Figure> {
    let field = details.field;
    let total = context.counters.total(field).or(details.gauge_total.as_ref())?;
    let amount = Unit::of(field).amount(total.amount, TOTAL_DIGITS);

    let mut figure = if field.is_counter() {
        Figure::new(counters::DAILY_TOTAL, amount).with_line(counters::span_of_total(context, field))
    } else if has_clusters(context) && field.path != NODES {
        Figure::new("Total", amount).with_line("includes only each cluster's largest node")
    } else {
        Figure::new("Total", amount)
    };

    if let Some(compared) = context.compared_total(total) {
        figure.beside = match context.comparison.baseline {
            Baseline::Start(start, _) => {
                let day = short_day(total.baseline_day.unwrap_or(start));
                match total.baseline {
                    // Beside a rate, "+35%" would be read as the rate's change.
                    Some(baseline) if context.counters.rate(field).is_some() => {
                        let estimate = if total.is_baseline_estimated { "≈\u{a0}" } else { "" };
                        format!("from {estimate}{} on {day}", Unit::of(field).amount(baseline, TOTAL_DIGITS))
                    }
                    _ => format!("{compared} since {day}"),
                }
            }
            Baseline::All | Baseline::Nothing => format!("{compared} of the overall total"),
        };
    }
    if !total.outliers.is_empty() {
        figure.below.push(context.outliers_note("of which", field, total));
    }
    if let Some(note) = counters::note_on_change(context, field, total) {
        figure = figure.with_line(note);
    }
    Some(figure)
}

/// Builds the "Reported by" figure. Without it, upgrades to a release that adds the field would look like growing
/// usage. Returns `None` if all installations report the field, and did so at the start of the period.
fn reported_by_figure(context: &Context<'_>, details: &Details<'_>, distribution: &Distribution<'_>) -> Option<Figure> {
    let size = context.comparison.selected.size();
    let mut figure = Figure::new("Reported by", context.count(distribution.reporting));
    figure.beside = format!("of {}", context.count(size));

    if let Some((day, start)) = reporting_at_start(context, details)
        && start.count < start.of
    {
        let line = format!("{} of {} on {}", context.count(start.count), context.count(start.of), short_day(day));
        return Some(figure.with_line(line));
    }
    (distribution.reporting < size).then_some(figure)
}

/// Returns the chart's first day with the share that reported the field, if that is known and comparable with the last.
fn reporting_at_start(context: &Context<'_>, details: &Details<'_>) -> Option<(Day, Share)> {
    // An increase needs two reports, so its share depends on the number of newcomers.
    let has_overlap = context.comparison.other().is_some_and(|baseline| baseline.has_overlap(&details.path));
    if details.field.is_increase() || has_overlap {
        return None;
    }

    // The chart of a counter's total has single days, on which fewer installations send it than in a whole week.
    if context.counters.total(details.field).is_some() {
        let Baseline::Start(day, start) = &context.comparison.baseline else { return None };
        return Some((*day, Share { count: start.distribution(&details.path)?.reporting, of: start.size() }));
    }

    let [first, _, ..] = details.trend.as_slice() else { return None };
    Some((first.day, Share { count: first.reporting?, of: first.installations? }))
}
