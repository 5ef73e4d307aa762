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

        match Gap::before(timeline, first_day) {
            // Without a report in the week before, the increase is unknown rather than 0.
            None => run[0] = (first_day, None),
            Some(gap) if gap.is_empty() || (is_weekly && !gap.fills_a_week()) => {
                usual = run.last().and_then(|(_, total)| *total);
            }
            Some(gap) => {
                let (catch_up, later) = run.split_at_mut(run.len().min(CATCH_UP_DAYS));
                usual = later.first().map_or(usual, |(_, total)| *total);
                is_averaged |= gap.average_false_peak(catch_up, usual);
            }
        }
    }
    is_averaged
}

/// The days without reports that precede a run of known totals.
struct Gap {
    days: i64,
    /// Whether the gap's last day was also silent a week earlier, which makes it a day off rather than an outage.
    is_day_off: bool,
}

impl Gap {
    /// Returns `None` if there was no report in the week before `day`.
    fn before(timeline: &Timeline, day: Day) -> Option<Self> {
        let days = (0..ACTIVE_DAYS).find(|days| timeline.has_reports(day - 1 - *days))?;
        Some(Self { days, is_day_off: !timeline.has_reports(day - 1 - WEEK) })
    }

    fn is_empty(&self) -> bool {
        self.days == 0
    }

    /// Returns whether the next day stands for its whole week. A weekly chart averages only such a day, because it
    /// lacks the days around a shorter gap.
    fn fills_a_week(&self) -> bool {
        self.days >= WEEK - 1
    }

    /// Replaces the totals of the `catch_up` days with the daily average across the gap, unless they are no false peak.
    /// Returns `true` if that lowered them.
    fn average_false_peak(&self, catch_up: &mut [(Day, Option<f64>)], usual: Option<f64>) -> bool {
        let sum: f64 = catch_up.iter().filter_map(|(_, total)| *total).sum();
        let peak = sum / catch_up.len() as f64;
        let average = sum / (self.days as f64 + catch_up.len() as f64);

        let is_false_peak = match usual {
            Some(usual) => !self.is_day_off && (average - usual).abs() < (peak - usual).abs(),
            // Every report so far follows a gap, so there is no usual day to dip below.
            None => true,
        };
        if !is_false_peak {
            return false;
        }

        for (_, total) in catch_up {
            *total = Some(average);
        }
        average < peak
    }
}
