//! The figure, the chart and the overview's note of a counter that is divided by another.

use super::in_the_last;
use crate::catalogue::field::Field;
use crate::dashboard::format::{DASH, change, short_day};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::{Chart, ChartKind, Colour, Figure, Point, RateNote, Series};
use crate::dashboard::query::counters::sums::{Rates, Sums};
use crate::dashboard::query::trend::TrendDay;
use crate::dashboard::rate_format::RateFormat;

/// Stands for a change that has no percentage.
pub(in crate::dashboard::page) const FROM_ZERO: &str = "from 0";

pub(in crate::dashboard::page) const SHARE_OF_EVENTS: &str = "Share of events";

/// A field's rate on one page.
pub(in crate::dashboard::page) struct Rate<'a> {
    /// The divided counter. For a field with labels, it is their sum.
    counter: &'a Field,
    rates: &'a Rates,
    pub(in crate::dashboard::page) format: RateFormat,
}

impl<'a> Rate<'a> {
    /// Returns `None` if the field isn't a rate, or if the page shows no totals for it.
    pub(in crate::dashboard::page) fn new(context: &Context<'a>, field: &'a Field) -> Option<Self> {
        let rates = context.counters.rate(field)?;
        let counter = context.summed_counter(field);

        let weeks = rates.baseline.iter().chain([&rates.last_week]);
        let highest = weeks.filter_map(|sums| sums.rate(&[counter])).fold(0.0, f64::max);
        let format = RateFormat::new(counter, &rates.denominator, highest, context.query.catalogue);
        Some(Self { counter, rates, format })
    }

    /// Returns the heading of a column or an axis, such as `Rate` or `Per upload`.
    pub(in crate::dashboard::page) fn heading(&self) -> String {
        self.format.heading(self.name())
    }

    /// Builds the figure that a page leads with.
    pub(in crate::dashboard::page) fn figure(&self, context: &Context<'_>) -> Figure {
        let Rates { denominator, last_week, .. } = self.rates;
        let amount = self.value(last_week).map(|rate| self.format.amount(rate));

        let mut figure = match (&self.format, amount) {
            (_, None) if last_week.days == 0 => Figure::new(self.name(), DASH),
            (_, None) => {
                let name = context.field_link(denominator, &context.field_name(denominator).plain());
                let mut figure = Figure::new(self.name(), DASH);
                figure.below.push(vec!["nothing to divide by: ".into(), name]);
                figure
            }
            (RateFormat::Percent { of }, Some(amount)) => {
                let span = format!(" {}", in_the_last(last_week.days));
                let mut figure = Figure::new(self.name(), amount);
                figure.below.push(vec!["of ".into(), context.field_link(denominator, of), span.into()]);
                figure
            }
            (RateFormat::Per { .. }, Some(amount)) => {
                let value = format!("{amount} {}", self.format.relation());
                Figure::new(self.name(), value).with_line(in_the_last(last_week.days))
            }
        };

        figure.beside = match (self.compared(), self.rates.baseline_day) {
            (Some(change), Some(day)) => format!("{change} since {}", short_day(day)),
            (Some(overall), None) => format!("vs. {overall}"),
            (None, _) => String::new(),
        };
        if last_week.lacks_versions {
            figure = figure.with_line("excludes versions that don't send both counters");
        }
        figure
    }

    /// Builds the overview's note, such as `0.60% of requests (+200%)`. Returns `None` if the denominator is 0.
    pub(in crate::dashboard::page) fn note(&self) -> Option<RateNote> {
        let amount = self.format.amount(self.value(&self.rates.last_week)?);
        let compared = self.compared().map(|compared| format!(" ({compared})")).unwrap_or_default();
        Some(RateNote { amount, words: format!("{}{compared}", self.format.relation()) })
    }

    /// Loads the chart of the daily rate, over the days of `trend`.
    pub(in crate::dashboard::page) async fn chart(
        &self,
        context: &Context<'_>,
        trend: &[TrendDay],
    ) -> sqlx::Result<Chart> {
        let (unit, factor) = self.format.chart_unit();
        let days = self.rates.daily_sums(context.query).await?;
        let points = days.iter().map(|sums| Some(Point::Amount(factor * self.value(sums.as_ref()?)?)));

        let series = Series { name: self.heading(), colour: Colour::Numbered(0), points: points.collect() };
        Ok(Chart { unit, axis_title: Some(self.heading()), ..context.chart(ChartKind::Area, trend, vec![series]) })
    }

    fn name(&self) -> &'static str {
        if self.rates.denominator.derived_from.is_some() { SHARE_OF_EVENTS } else { "Rate" }
    }

    fn value(&self, sums: &Sums) -> Option<f64> {
        sums.rate(&[self.counter])
    }

    /// Formats the change since the earlier week, or the rate of all installations.
    fn compared(&self) -> Option<String> {
        let now = self.value(&self.rates.last_week)?;
        let baseline = self.value(self.rates.baseline.as_ref()?)?;

        match self.rates.baseline_day {
            Some(_) => change_of_rate(baseline, now),
            None => Some(format!("{} overall", self.format.amount(baseline))),
        }
    }
}

/// Formats a relative change. Returns `None` if the rate has stayed at 0.
pub(in crate::dashboard::page) fn change_of_rate(before: f64, now: f64) -> Option<String> {
    if before == 0.0 && now > 0.0 { Some(FROM_ZERO.to_owned()) } else { change(before, now) }
}
