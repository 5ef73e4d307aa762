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

/// A filter that goes by a field's last seven days. Each has a special field for every path, such as `.week.exports`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WeekFilter {
    /// Every value of a counter.
    Values,
    /// A flag for the installations without an event of a counter.
    Idle,
    /// A flag for the installations whose number is far lower than four weeks earlier.
    Falling,
}

impl WeekFilter {
    pub(super) const ALL: [Self; 3] = [Self::Values, Self::Idle, Self::Falling];

    /// Splits a special field into its filter and its path. This is the inverse of [`Self::field`].
    pub(crate) fn of(field: &str) -> Option<(Self, &str)> {
        Self::ALL.into_iter().find_map(|filter| Some((filter, field.strip_prefix(filter.prefix())?)))
    }

    /// Returns the special field for this path.
    pub(crate) fn field(self, path: &str) -> String {
        format!("{}{path}", self.prefix())
    }

    /// Returns whether a field can have this filter. Time spans fall with every restart, and lifetime totals never do.
    pub(crate) fn applies_to(self, field: &Field) -> bool {
        let is_number = matches!(field.kind, Kind::Count | Kind::Integer | Kind::Number) && !field.is_list();
        match self {
            Self::Values => field.is_counter(),
            Self::Idle => field.is_counter() && field.kind.scale().is_some(),
            Self::Falling => is_number && field.total.is_none(),
        }
    }

    /// Returns the name of its URL parameter.
    pub(super) fn parameter(self) -> &'static str {
        match self {
            Self::Values => "_week",
            Self::Idle => "_idle",
            Self::Falling => "_falling",
        }
    }

    fn prefix(self) -> &'static str {
        match self {
            Self::Values => ".week.",
            Self::Idle => ".idle.",
            Self::Falling => ".falling.",
        }
    }
}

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
    WeekFilter::Values.field(counter)
}

/// Returns the counter's path if `field` is a weekly special field. This is the inverse of [`week_of`].
pub(crate) fn counter_of_week(field: &str) -> Option<&str> {
    field.strip_prefix(WeekFilter::Values.prefix())
}

/// Returns the path from which a [week filter's](WeekFilter) special field is derived, or else `field` itself.
pub(crate) fn path_of_sets(field: &str) -> &str {
    WeekFilter::of(field).map_or(field, |(_, path)| path)
}

/// Returns the field definition for the sets at `path`. A weekly special field resolves to its source.
pub(crate) fn field_of_sets<'a>(catalogue: &'a Catalogue, path: &str) -> Option<&'a Field> {
    counted_field(catalogue, path_of_sets(path))
}
