//! Corrects the chart of an increase after a *gap*: one or more days without any reports.
//!
//! Each installation's first report after an outage covers all of it, which draws a false peak. Unless the outage ends at
//! midnight, these reports arrive on two days, so both days show the daily average across the gap. Weekly reporters have
//! no such peak, nor has a fleet that is idle at weekends, and averaging would give them a dip. If every report follows a gap,
//! as when a whole fleet reports on Mondays, there is no usual day to dip below, so all are averaged.
//!
//! ```text
//!                 stored                       drawn
//! outage          200 - 300 300 200            200 - 200 200 200
//! idle weekend    200 - - 200 200 200          200 - - 200 200 200
//! silent week     200 - - - - - - - 0 200      200 - - - - - - - - 200
//! ```

use crate::dashboard::query::timeline::Timeline;
use crate::policy::ACTIVE_DAYS;
use crate::values::day::{Day, WEEK};

/// The number of days on which the first reports after an outage arrive.
const CATCH_UP_DAYS: usize = 2;

/// Corrects an increase's daily totals, which are `None` where unknown. Returns `true` if any peak was averaged.
pub(crate) fn correct(timeline: &Timeline, totals: &mut [(Day, Option<f64>)]) -> bool {
    let is_weekly = matches!(totals, [(first, _), (second, _), ..] if *second - *first > 1);
    let runs = totals
        .chunk_by_mut(|(day, total), (next, next_total)| *next == *day + 1 && total.is_some() && next_total.is_some());

    // The total of a nearby day that no gap affects.
    let mut usual = None;
    let mut is_averaged = false;

    for run in runs {
        let (first_day, Some(_)) = run[0] else { continue };
        let Some(gap_days) = (0..ACTIVE_DAYS).find(|days| timeline.has_reports(first_day - 1 - *days)) else {
            // Without a report in the week before, the increase is unknown rather than 0.
            run[0] = (first_day, None);
            continue;
        };

        // A weekly chart lacks the days around a gap, so it averages only a day that stands for its whole week.
        if gap_days == 0 || (is_weekly && gap_days < WEEK - 1) {
            usual = run.last().and_then(|(_, total)| *total);
            continue;
        }

        let (catch_up, later) = run.split_at_mut(run.len().min(CATCH_UP_DAYS));
        usual = later.first().map_or(usual, |(_, total)| *total);

        let sum: f64 = catch_up.iter().filter_map(|(_, total)| *total).sum();
        let peak = sum / catch_up.len() as f64;
        let average = sum / (gap_days as f64 + catch_up.len() as f64);

        // A weekday that was also silent a week earlier is a day off, not an outage.
        let is_outage = timeline.has_reports(first_day - 1 - WEEK);
        if usual.is_none_or(|usual| is_outage && (average - usual).abs() < (peak - usual).abs()) {
            is_averaged |= average < peak;
            for (_, total) in catch_up {
                *total = Some(average);
            }
        }
    }
    is_averaged
}
