//! Filters, which select installations by what they reported, such as `environment.isKubernetes=true&version=26.1`.
//!
//! Each URL parameter becomes a [`Condition`], and an installation must match all of them. A repeated parameter matches
//! any of its values. `_not=backends:sftp` negates `backends=sftp`. See [`parameters`] for the URL syntax,
//! [`paths`] for the special fields, and [`values`] for how a stored value is matched.

mod parameters;
mod paths;
#[cfg(test)]
mod tests;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

pub(crate) use self::parameters::{
    AGAINST, NOT, PERIOD, TABLE, UNKNOWN, VERSION, encoded, find_shortened_version, is_comparison, is_ignored,
    written_limits,
};
pub(crate) use self::paths::{
    DOWNGRADED, EVER, GONE, HISTORY_GROUPS, LARGEST, LEFT, MIXED, NEVER, NEWCOMERS, OLDEST, OMITTED, RELEASE,
    WeekFilter, counted_field, counter_of_week, field_of_sets, path_of_sets, shown_path, week_of,
};
pub(crate) use self::values::{ShortenedVersion, Values};
use crate::catalogue::Catalogue;
use crate::catalogue::field::{Kind, label_path_of};
use crate::values::version::release;

/// A filter that selects the installations matching all of its conditions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Selection(Vec<Condition>);

impl Selection {
    /// Parses a filter from URL query parameters.
    pub(crate) fn read<'a>(
        parameters: impl IntoIterator<Item = (&'a str, &'a str)>,
        catalogue: &Catalogue,
    ) -> Result<Self, String> {
        let mut selection = Self::default();
        for (name, value) in parameters {
            let is_negated = name == NOT;
            let (name, value) =
                if is_negated { parameters::split_filter(NOT, value, catalogue)? } else { (name, value) };
            let value = parameters::read(name, value, catalogue)?;

            // `_week`, `_idle` and `_falling` get a separate condition for each field.
            let parameter =
                if WeekFilter::of(&value.0).is_some() { parameters::name(&value.0) } else { name.to_owned() };
            selection.merge(Condition { parameter, values: vec![value], is_negated });
        }

        Ok(selection)
    }

    pub(crate) fn of(conditions: &[Condition]) -> Self {
        Self(conditions.to_vec())
    }

    /// Returns what a link to this filter selects. That can be more, because `version=7` includes 7.1.
    pub(crate) fn as_read_from_url(&self, catalogue: &Catalogue) -> Result<Self, String> {
        Self::read(self.parameters().iter().map(|(name, value)| (name.as_str(), value.as_str())), catalogue)
    }

    /// Converts the filter to URL query parameters. This is the inverse of [`Self::read`].
    pub(crate) fn parameters(&self) -> Vec<(String, String)> {
        self.0.iter().flat_map(Condition::parameters).collect()
    }

    /// Returns the filter nested in one of the [`HISTORY_GROUPS`]. Repeated parameters form a single filter, as in
    /// `_left=os:Debian&_left=osVersion:12`.
    pub(crate) fn nested(&self, group: &'static str, catalogue: &Catalogue) -> Result<Self, String> {
        let name = parameters::name(group);
        let parameters: Result<Vec<_>, _> =
            self.texts(group).map(|text| parameters::split_filter(&name, text, catalogue)).collect();
        Self::read(parameters?, catalogue)
    }

    /// Returns the version filter nested in `_back`, which selects downgrades.
    pub(crate) fn downgraded(&self, catalogue: &Catalogue) -> Result<Self, String> {
        Self::read(self.texts(DOWNGRADED).map(|text| (VERSION, text)), catalogue)
    }

    /// Returns the conditions together with those nested in `_ever`, `_back` and the like.
    ///
    /// The result shows which fields and values the filter depends on. It doesn't select the same installations.
    pub(crate) fn flattened(&self, catalogue: &Catalogue) -> Self {
        let histories = HISTORY_GROUPS.map(|group| self.nested(group, catalogue));
        let nested = histories.into_iter().chain([self.downgraded(catalogue)]).flatten();
        Self(self.0.iter().cloned().chain(nested.flat_map(|nested| nested.0)).collect())
    }

    /// Returns the raw parameter values for a group's special field such as [`LEFT`].
    pub(crate) fn texts(&self, group: &'static str) -> impl Iterator<Item = &str> {
        let values = self.0.iter().flat_map(|condition| &condition.values);
        values.filter_map(move |(field, values)| match values {
            Values::Exactly(text) if field == group => Some(text.as_str()),
            _ => None,
        })
    }

    pub(crate) fn conditions(&self) -> &[Condition] {
        &self.0
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns `true` if this filters by release series only. Per-release totals are kept after reports expire.
    pub(crate) fn is_by_release(&self) -> bool {
        self.0.iter().all(Condition::is_by_release)
    }

    /// Returns `true` if `release` matches all of the release conditions.
    pub(crate) fn accepts_release(&self, release: &str) -> bool {
        let mut conditions = self.0.iter().filter(|condition| condition.is_by_release());
        conditions.all(|condition| condition.accepts(RELEASE, release))
    }

    /// Widens the filter's version ranges to whole release series. Returns `None` if there is no range to widen.
    pub(crate) fn widened_to_releases(&self) -> Option<Self> {
        let condition = self.0.iter().find(|condition| condition.parameter == VERSION && !condition.is_negated)?;
        if condition.is_by_release() {
            return None;
        }

        let mut releases = Vec::new();
        for (_, values) in &condition.values {
            let Values::Versions(from, to) = values else { return None };
            releases.push(Values::Versions(from.as_deref().map(release), to.as_deref().map(release)));
        }
        Some(Self(vec![Condition::any_of(RELEASE, releases)]))
    }

    /// Finds a version that the filter asks for, but that is stored in a shorter form and so can't be matched.
    ///
    /// The filter isn't shortened likewise, because it would then select other versions too, and `erase` would delete them.
    pub(crate) fn shortened_version(&self, catalogue: &Catalogue) -> Option<ShortenedVersion> {
        self.flattened(catalogue)
            .conditions()
            .iter()
            .filter(|condition| !condition.is_negated)
            .flat_map(|condition| &condition.values)
            .filter(|(path, _)| counted_field(catalogue, path).is_some_and(|field| field.kind == Kind::Version))
            .find_map(|(_, values)| values.shortened_version())
    }

    /// Returns `true` if the filter has a [`WeekFilter`].
    pub(crate) fn has_week(&self) -> bool {
        self.0.iter().flat_map(Condition::fields).any(|field| WeekFilter::of(field).is_some())
    }

    /// Returns `true` if the filter has `_back` or one of the [`HISTORY_GROUPS`], which select only active installations.
    pub(crate) fn is_by_history(&self) -> bool {
        self.0.iter().any(Condition::is_by_history)
    }

    /// Returns `true` if any condition refers to this field or special field.
    pub(crate) fn has(&self, field: &str) -> bool {
        self.0.iter().any(|condition| condition.fields().contains(field))
    }

    /// Returns `true` if a non-negated condition refers to this field.
    pub(crate) fn requires(&self, field: &str) -> bool {
        self.0.iter().any(|condition| !condition.is_negated && condition.fields().contains(field))
    }

    /// Adds conditions, replacing any existing ones on the same fields or on their version fields.
    pub(crate) fn set(&mut self, conditions: &[Condition]) {
        for condition in conditions {
            self.remove(condition);
        }
        self.0.extend_from_slice(conditions);
    }

    /// Removes a condition along with any on its version field: `osVersion=12` is meaningless without `os=Debian`.
    pub(crate) fn remove(&mut self, condition: &Condition) {
        let is_on_its_version =
            |known: &Condition| label_path_of(&known.parameter) == Some(condition.parameter.as_str());
        self.0.retain(|known| !known.has_parameter_of(condition) && !is_on_its_version(known));
    }

    /// Returns a copy of the filter with one condition inverted. Returns `None` if that would require a field to have
    /// two values at once, which a URL can't express.
    pub(crate) fn inverted(&self, condition: &Condition) -> Option<Self> {
        let opposite = condition.opposite();
        if !opposite.is_negated && self.0.iter().any(|known| known.has_parameter_of(&opposite)) {
            return None;
        }

        let mut others = self.clone();
        others.remove(condition);

        // Keep the order, so that a second click on the same chip undoes the first.
        let mut inverted = Self::default();
        for known in &self.0 {
            if known == condition {
                inverted.merge(opposite.clone());
            } else if others.0.contains(known) {
                inverted.merge(known.clone());
            }
        }
        Some(inverted)
    }

    /// Adds a condition, merging it into an existing one with the same parameter.
    fn merge(&mut self, condition: Condition) {
        match self.0.iter_mut().find(|known| known.has_parameter_of(&condition)) {
            Some(known) => known.values.extend(condition.values),
            None => self.0.push(condition),
        }
    }
}

/// Formats the filter as a query string, such as `environment.os=Debian&version=26.1`.
impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parameters = self.parameters();
        let parts: Vec<_> =
            parameters.iter().map(|(name, value)| format!("{}={}", encoded(name), encoded(value))).collect();
        f.write_str(&parts.join("&"))
    }
}

/// A condition that matches installations that reported any of the given values.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Condition {
    /// The URL parameter name. For `_week`, it includes the counter, as in `_week=exports`.
    pub(crate) parameter: String,
    /// Pairs of field path and accepted values. The paths are all the same, except that `version` can mix [`RELEASE`]
    /// with the full version field.
    pub(crate) values: Vec<(String, Values)>,
    /// Whether to match installations that reported the field with none of these values instead.
    pub(crate) is_negated: bool,
}

impl Condition {
    pub(crate) fn new(field: &str, value: Values) -> Self {
        Self::any_of(field, [value])
    }

    pub(crate) fn exactly(field: &str, value: &str) -> Self {
        Self::new(field, Values::Exactly(value.to_owned()))
    }

    /// Creates the condition of `_idle` or `_falling` for a field.
    pub(crate) fn flagged(filter: WeekFilter, path: &str) -> Self {
        Self::exactly(&filter.field(path), "true")
    }

    pub(crate) fn any_of(field: &str, values: impl IntoIterator<Item = Values>) -> Self {
        let values = values.into_iter().map(|value| (field.to_owned(), value)).collect();
        Self { parameter: parameters::name(field), values, is_negated: false }
    }

    /// Creates a condition for one of the [`HISTORY_GROUPS`], with `conditions` as its nested filter.
    pub(crate) fn nested(group: &str, conditions: &[Self]) -> Self {
        // A counter's row has the parameter `_week`, whose value already starts with the counter.
        let parameters = conditions.iter().flat_map(Self::parameters);
        let week = WeekFilter::Values.parameter();
        let texts = parameters.map(|(name, value)| if name == week { value } else { format!("{name}:{value}") });
        Self::any_of(group, texts.map(Values::Exactly))
    }

    /// Creates a condition for installations that downgraded from the release or version in `conditions`.
    pub(crate) fn downgraded(conditions: &[Self]) -> Self {
        let parameters = conditions.iter().flat_map(Self::parameters);
        Self::any_of(DOWNGRADED, parameters.map(|(_, version)| Values::Exactly(version)))
    }

    pub(crate) fn fields(&self) -> BTreeSet<&str> {
        self.values.iter().map(|(field, _)| field.as_str()).collect()
    }

    pub(crate) fn is_by_history(&self) -> bool {
        self.fields().into_iter().any(|field| field == DOWNGRADED || HISTORY_GROUPS.contains(&field))
    }

    /// Returns `true` if a field's stored value is one of the condition's values. Ignores negation.
    pub(crate) fn accepts(&self, field: &str, value: &str) -> bool {
        self.values.iter().any(|(known, values)| known == field && values.contains(value))
    }

    /// Returns the entries of a field's stored values that the condition [accepts](Self::accepts).
    pub(crate) fn find<'s, T>(&self, field: &str, stored: &'s BTreeMap<String, T>) -> BTreeMap<&'s String, &'s T> {
        let wanted = self.values.iter().filter(|(known, _)| known == field);
        wanted.flat_map(|(_, values)| values.find(stored)).collect()
    }

    fn parameters(&self) -> impl Iterator<Item = (String, String)> {
        self.values.iter().map(|(field, value)| {
            let (name, value) = parameters::write(&self.parameter, field, value);
            if self.is_negated { (NOT.to_owned(), format!("{name}:{value}")) } else { (name, value) }
        })
    }

    /// Returns the condition for the other installations that report the field.
    fn opposite(&self) -> Self {
        let values = self.values.iter().map(|(_, values)| values.clone());
        match self.fields().first().copied() {
            Some(EVER) => Self::any_of(NEVER, values),
            Some(NEVER) => Self::any_of(EVER, values),
            _ => Self { is_negated: !self.is_negated, ..self.clone() },
        }
    }

    fn has_parameter_of(&self, other: &Self) -> bool {
        self.parameter == other.parameter && self.is_negated == other.is_negated
    }

    /// Returns `true` if the condition selects whole release series.
    fn is_by_release(&self) -> bool {
        !self.is_negated && self.values.iter().all(|(field, _)| field == RELEASE)
    }
}
