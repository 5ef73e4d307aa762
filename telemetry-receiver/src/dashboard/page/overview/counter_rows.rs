//! The parts of a row that the cards "Counters" and "Rates" share: its line and its note.

use crate::catalogue::field::Field;
use crate::dashboard::format::{long_day, short_day};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::counters::span_of_total;
use crate::dashboard::page::field::highlights;
use crate::dashboard::page::{Note, Sparkline, Text};
use crate::dashboard::query::by_version::Tables;
use crate::values::day::Day;

/// Builds the notes beside a card's figures. They mention a span of time only if it differs from the card's.
pub(super) struct Notes<'a> {
    pub(super) by_version: &'a Tables,
    /// The day in the comparison's heading, which is the earliest of the rows' baselines.
    pub(super) baseline_day: Option<Day>,
    /// The number of days stated in the card's header.
    pub(super) days: u64,
}

/// What a note says about a row's leading figure, which is its total or its rate.
#[derive(Default)]
pub(super) struct FigureNotes {
    pub(super) outliers: Option<Vec<Text>>,
    /// The last day of the week with which the figure is compared.
    pub(super) baseline_day: Option<Day>,
    pub(super) change: Option<String>,
}

impl Notes<'_> {
    pub(super) fn note(&self, context: &Context<'_>, field: &Field, figure: FigureNotes) -> Note {
        let mut clauses = Vec::from_iter(figure.outliers);
        if let Some(day) = figure.baseline_day.filter(|day| Some(*day) != self.baseline_day) {
            clauses.push(vec![format!("compared with {}", short_day(day)).into()]);
        }
        clauses.extend(figure.change.map(|change| vec![change.into()]));

        if let Some(total) = context.counters.total(field) {
            if context.counters.days(field) < self.days {
                clauses.push(vec![span_of_total(context, field).into()]);
            }
            if !total.overflow_days.is_empty() {
                clauses.push(vec!["excludes integer overflows".into()]);
            }
        }

        Note {
            highlights: highlights::of_field(context, field, self.by_version),
            texts: clauses.join(&Text::from("; ")),
        }
    }
}

/// Builds the line of a daily `figure`, such as the total. Returns `None` if that is unknown on every day.
pub(super) fn sparkline(
    context: &Context<'_>,
    figure: &str,
    amounts: &[(Day, Option<f64>)],
    format: impl Fn(f64) -> String,
) -> Option<Sparkline> {
    let known = amounts.iter().filter_map(|(day, amount)| Some((*day, (*amount)?)));
    let (day, highest) = known.max_by(|(_, one), (_, other)| one.total_cmp(other))?;

    let (days, amounts): (Vec<_>, _) = amounts.iter().copied().unzip();
    Some(Sparkline {
        days_without_reports: context.days_without_reports(&days),
        amounts,
        description: format!("Highest daily {figure}: {} on {}", format(highest), long_day(day)),
    })
}
