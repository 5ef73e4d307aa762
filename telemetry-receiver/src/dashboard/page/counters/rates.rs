//! The figure, the chart and the remarks of a counter that is divided by another.

use super::in_the_last;
use crate::catalogue::field::{Field, Kind};
use crate::catalogue::rates::MissingCounter;
use crate::dashboard::audience::Share;
use crate::dashboard::format::{DASH, short_day};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::{Chart, ChartKind, Colour, Figure, Point, Series};
use crate::dashboard::query::counters::Compared;
use crate::dashboard::query::counters::rates::RateSums;
use crate::dashboard::query::counters::rollouts::NO_VERSION;
use crate::dashboard::query::trend::TrendDay;
use crate::dashboard::rate_format::RateFormat;
use crate::values::version::compare_versions;

/// Stands for a change that has no percentage.
pub(in crate::dashboard::page) const FROM_ZERO: &str = "from 0";

pub(in crate::dashboard::page) const SHARE_OF_EVENTS: &str = "Share of events";

/// The rate without outliers is shown too if it is this many times lower or higher.
const NOTICEABLE_FACTOR: f64 = 1.5;

/// How many of the versions that a rate leaves out its page names.
const MAX_NAMED_VERSIONS: usize = 3;

/// A field's rate on one page.
pub(in crate::dashboard::page) struct Rate<'a> {
    denominator: &'a Field,
    pub(in crate::dashboard::page) sums: &'a Compared<RateSums>,
    pub(in crate::dashboard::page) format: RateFormat,
}

impl<'a> Rate<'a> {
    /// Returns `None` if the field isn't a rate, or if the page shows no totals for it.
    pub(in crate::dashboard::page) fn new(context: &Context<'a>, field: &'a Field) -> Option<Self> {
        let sums = context.counters.rate(field)?;
        let denominator = context.counters.measure(field)?.denominator(field)?;

        let weeks = sums.baseline.iter().chain([&sums.last_week]);
        let highest = weeks.filter_map(RateSums::rate).fold(0.0, f64::max);
        let format = RateFormat::new(field, denominator, highest, context.query.catalogue);
        Some(Self { denominator, sums, format })
    }

    /// Returns the heading of a column or an axis, such as `Rate` or `Per upload`.
    pub(in crate::dashboard::page) fn heading(&self) -> String {
        self.format.heading(self.name())
    }

    /// Builds the figure that a page leads with. `with_denominator` is the share of installations that sent that counter.
    pub(in crate::dashboard::page) fn figure(&self, context: &Context<'_>, with_denominator: Option<Share>) -> Figure {
        let denominator = self.denominator;
        let last_week = &self.sums.last_week;
        let amount = last_week.rate().map(|rate| self.format.amount(rate));

        let mut figure = match (&self.format, amount) {
            (_, None) if last_week.days == 0 => Figure::new(self.name(), DASH),
            (_, None) => {
                let name = context.field_link(denominator, &context.field_name(denominator).plain());
                let mut figure = Figure::new(self.name(), DASH);
                figure.below.push(vec!["nothing to divide by: ".into(), name]);
                figure
            }
            (RateFormat::Percent { of }, Some(amount)) => {
                let span = format!(" {}", in_the_last(context, last_week.days));
                let mut figure = Figure::new(self.name(), amount);
                figure.below.push(vec!["of ".into(), context.field_link(denominator, of), span.into()]);
                figure
            }
            (RateFormat::Per { .. }, Some(amount)) => {
                let value = format!("{amount} {}", self.format.relation());
                Figure::new(self.name(), value).with_line(in_the_last(context, last_week.days))
            }
        };

        figure.beside = self.compared().unwrap_or_default();
        if let Some(line) = self.without_outliers(last_week.rate(), last_week.rate_without_outliers()) {
            figure = figure.with_line(line);
        }
        if last_week.lacks_versions {
            figure = figure.with_line("excludes versions that don't send both counters");
        }
        if let Some(Share { count, of }) = with_denominator.filter(|share| share.count < share.of) {
            let name = context.field_name(denominator).title.words;
            figure = figure.with_line(format!("{name}: reported by {} of {}", context.count(count), context.count(of)));
        }
        figure
    }

    /// Describes the rate in one line, such as `0.60% of requests, from 0.20% on 16 Oct`. Returns `None` if the
    /// denominator is 0.
    pub(in crate::dashboard::page) fn summary(&self) -> Option<String> {
        let last_week = &self.sums.last_week;
        let rate = format!("{} {}", self.format.amount(last_week.rate()?), self.format.relation());
        let ordinary = self.without_outliers(last_week.rate(), last_week.rate_without_outliers());

        Some([Some(rate), self.compared(), ordinary].into_iter().flatten().collect::<Vec<_>>().join(", "))
    }

    /// Returns a remark such as `2.0% without outliers`, unless the two rates are about the same.
    pub(in crate::dashboard::page) fn without_outliers(
        &self,
        all: Option<f64>,
        ordinary: Option<f64>,
    ) -> Option<String> {
        let (all, ordinary) = all.zip(ordinary)?;
        let is_noticeable = all != ordinary && all.max(ordinary) >= NOTICEABLE_FACTOR * all.min(ordinary);
        is_noticeable.then(|| format!("{} without outliers", self.format.amount(ordinary)))
    }

    /// Explains the ≈ of a rate near 100%, if the page leads with one.
    pub(in crate::dashboard::page) fn estimate_footnote(&self) -> Option<String> {
        let footnote = "≈ marks a rate near 100%. Values are stored with a precision of about 1%, so a small remainder \
            is lost unless it has a counter of its own.";
        self.format.is_estimate(self.sums.last_week.rate()?).then(|| footnote.to_owned())
    }

    /// Builds the chart of the daily rate.
    pub(in crate::dashboard::page) fn chart(&self, context: &Context<'_>, trend: &[TrendDay]) -> Chart {
        let (unit, factor) = self.format.chart_unit();
        let points = trend.iter().map(|day| Some(Point::Amount(factor * day.rate?)));

        let series = Series { name: self.heading(), colour: Colour::Numbered(0), points: points.collect() };
        Chart { unit, axis_title: Some(self.heading()), ..context.chart(ChartKind::Area, trend, vec![series]) }
    }

    fn name(&self) -> &'static str {
        if self.denominator.derived_from.is_some() { SHARE_OF_EVENTS } else { "Rate" }
    }

    /// Formats the rate of the earlier week, or that of all installations. A change in percent would be mistaken for
    /// percentage points, or for another share of the denominator.
    fn compared(&self) -> Option<String> {
        self.sums.last_week.rate()?;
        let baseline = self.format.amount(self.sums.baseline.as_ref()?.rate()?);

        Some(match self.sums.baseline_day {
            Some(day) => format!("from {baseline} on {}", short_day(day)),
            None => format!("vs. {baseline} overall"),
        })
    }
}

/// Names the newest versions that a field's rate leaves out, or returns `None` if there are none.
pub(in crate::dashboard::page) fn left_out_footnote(context: &Context<'_>, field: &Field) -> Option<String> {
    let per = context.counters.measure(field)?.per.as_ref()?;
    let mut versions = Vec::from_iter(per.left_out.all());
    if versions.is_empty() {
        return None;
    }

    versions.sort_by(|one, other| compare_versions(other, one));
    let named = versions.iter().take(MAX_NAMED_VERSIONS);
    let mut names: Vec<_> = named.map(|&version| if version == NO_VERSION { "unknown" } else { version }).collect();
    let more = format!("{} more", versions.len() - names.len());
    if versions.len() > names.len() {
        names.push(&more);
    }
    let mut footnote =
        format!("The rate excludes the versions that never sent one of its counters: {}.", names.join(", "));

    if per.missing == MissingCounter::ZeroIfImplemented && !per.left_out.without_counter.is_empty() {
        let path = field.reported_path();
        let zero = if field.kind == Kind::Counts || field.derived_from.is_some() { "{}" } else { "0" };
        footnote += &format!(
            " If they have {path} and only omit zeros, add \"default\": {zero} to its catalogue entry to include them."
        );
    }
    Some(footnote)
}
