//! The special fields that filters and pages use beside a report's own paths, and the lookup of a field by its path.

use crate::catalogue::Catalogue;
use crate::catalogue::field::{Field, Kind, derived_fields};

/// The special field for the release series, used in conditions and stored sets. It can't clash with a real path.
pub(crate) const RELEASE: &str = ".release";

/// The built-in field with the oldest version among the nodes of an installation.
pub(crate) const OLDEST: &str = "_oldest";

// Special fields for groups of installations that the dashboard computes per request.

/// The top 10% of installations by the catalogue's `size` field.
pub(crate) const LARGEST: &str = ".largest";
/// The installations that are new since the start of the period.
pub(crate) const NEWCOMERS: &str = ".newcomers";
/// The installations that were active at the start of the period but not on the last day.
pub(crate) const GONE: &str = ".goneSinceStart";
/// The clusters whose nodes have different releases.
pub(crate) const MIXED: &str = ".mixed";
/// The installations that had a value on any day of the period.
pub(crate) const EVER: &str = ".ever";
/// The installations that report a field, but had a value on no day of the period.
pub(crate) const NEVER: &str = ".never";
/// The installations that had a value during the period, and report the field without it on the last day.
pub(crate) const LEFT: &str = ".left";
/// The installations that had a value during the period, and omit the field on the last day.
pub(crate) const OMITTED: &str = ".omitted";
/// The installations that downgraded from a version during the period.
pub(crate) const DOWNGRADED: &str = ".wentBack";

/// The groups that select by the history of a value, which is given as a [nested filter](super::Selection::nested).
pub(crate) const HISTORY_GROUPS: [&str; 4] = [EVER, NEVER, LEFT, OMITTED];

/// The prefix of a counter's weekly special field, which holds its values from the last seven days.
const WEEK_PREFIX: &str = ".week.";

/// Looks up a non-identifier field for a page or filter. Catalogue fields take precedence over derived ones.
pub(crate) fn counted_field<'a>(catalogue: &'a Catalogue, path: &str) -> Option<&'a Field> {
    let derived = || derived_fields().iter().chain(&catalogue.increases).find(|field| field.path == path);
    let field = catalogue.field(path).or_else(derived).or_else(|| catalogue.label_counters.get(path));
    field.filter(|field| field.kind != Kind::Identifier)
}

/// Returns the path of the sets that pages show for a field. Counters use their [weekly special field](week_of).
pub(crate) fn shown_path(field: &Field) -> String {
    if field.is_counter() { week_of(&field.path) } else { field.path.clone() }
}

/// Returns the path of the special field that holds every value reported for a counter in the last seven days.
pub(crate) fn week_of(counter: &str) -> String {
    format!("{WEEK_PREFIX}{counter}")
}

/// Returns the counter's path if `field` is a weekly special field. This is the inverse of [`week_of`].
pub(crate) fn counter_of_week(field: &str) -> Option<&str> {
    field.strip_prefix(WEEK_PREFIX)
}

/// Returns the field definition for the sets at `path`. A weekly special field resolves to its counter.
pub(crate) fn field_of_sets<'a>(catalogue: &'a Catalogue, path: &str) -> Option<&'a Field> {
    counted_field(catalogue, counter_of_week(path).unwrap_or(path))
}
