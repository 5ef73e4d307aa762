//! The figures beside the headline, which account for the growth over the period.

use crate::dashboard::audience::DisplayCount;
use crate::dashboard::format::{short_day, signed};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::{Figure, Text};
use crate::dashboard::query::lifecycle::churn::Churn;
use crate::filter::{Condition, GONE, NEWCOMERS};
use crate::values::day::Day;

/// Returns "New", "Returned", "Gone" and any other figures needed to add up to the growth.
pub(super) fn figures(context: &Context<'_>, start: Day, churn: &Churn) -> Vec<Figure> {
    let gained = |count| with_sign(context, count, 1);
    let lost = |count| with_sign(context, count, -1);

    // `_new` and `_gone` are relative to `history_start`, but a filter on a recently added field starts later.
    let link = |words: String, segment: &str, count: u64| -> Text {
        if context.query.history_start == Some(start) {
            context.filter_link(words, &[Condition::exactly(segment, "true")], count)
        } else {
            words.into()
        }
    };

    let mut figures = vec![
        Figure::new("New", link(gained(churn.new), NEWCOMERS, churn.new))
            .with_line(format!("since {}, still active", short_day(start))),
        Figure::new("Returned", gained(churn.returned)).with_line("after being inactive"),
        Figure::new("Gone", link(lost(churn.gone), GONE, churn.gone)).with_line("no report for 7 days"),
    ];

    if churn.now_matching > 0 || churn.no_longer_matching > 0 {
        figures.push(Figure::new("Switched in", gained(churn.now_matching)).with_line("from other values"));
        figures.push(Figure::new("Switched out", lost(churn.no_longer_matching)).with_line("to other values"));
    }
    if churn.now_reporting > 0 {
        figures.push(
            Figure::new("Started reporting this field", gained(churn.now_reporting)).with_line("previously unknown"),
        );
    }

    let before = churn.unidentified_at_start;
    let now = context.comparison.selected.unidentified();
    if before > 0 || now > 0 {
        let difference = if now >= before { gained(now - before) } else { lost(before - now) };
        let line = format!("from {} to {}", context.count(before), context.count(now));
        figures.push(Figure::new("No persistent identifier", difference).with_line(line));
    }
    figures
}

/// Returns the sentence shown instead of the figures when they are unknown. The page's expiry note gives the reason.
pub(super) fn footnote_if_unknown(context: &Context<'_>) -> &'static str {
    if context.query.can_follow_shorter_period() {
        "Choose a shorter period to see new and gone installations."
    } else {
        "New and gone installations are unknown for this period."
    }
}

/// Formats a count as `+12` or `−3`. A count that is hidden from the audience gets no sign.
fn with_sign(context: &Context<'_>, count: u64, sign: i64) -> String {
    match context.audience().count(count) {
        DisplayCount::Number(count) => signed(sign * count.cast_signed()),
        hidden @ DisplayCount::BelowMinimum => hidden.to_string(),
    }
}
