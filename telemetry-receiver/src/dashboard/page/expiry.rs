//! The note that explains why a page estimates or omits figures after `--retention` has deleted reports.

use crate::dashboard::format::long_day;
use crate::dashboard::query::Query;

/// Returns the note, or `None` if the deleted reports don't affect the page.
pub(super) fn note(query: &Query<'_>, has_estimates: bool) -> Option<String> {
    let consequence = if has_estimates {
        "Earlier totals are estimates, and figures that need those reports are left out."
    } else if !query.period_has_expired_days() {
        return None;
    } else if query.url.is_filtered() {
        "Filters need those reports, so this page covers less than the selected period."
    } else {
        "Figures that need those reports are left out."
    };

    let first_stored = long_day(query.first_stored_day()?);
    Some(format!("Reports before {first_stored} are no longer stored. {consequence}"))
}
