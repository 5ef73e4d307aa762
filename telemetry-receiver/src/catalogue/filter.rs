//! A choice of installations by what they reported, such as `environment.isKubernetes=true&version=26.1`.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::Catalogue;
use super::field::{Field, Kind, derived_fields, name_of};
use crate::store::snapshot::OLDEST;
use crate::values::ranges::Range;
use crate::values::version::{compare_versions, release, without_remarks};

/// Stands for the release in a condition, and is the field of its sets. No field can have this path.
pub(crate) const RELEASE: &str = ".release";

/// The same for groups that the dashboard works out for each request. This one is the largest tenth of all installations.
pub(crate) const LARGEST: &str = ".largest";
/// The installations that are new since the start of the period.
pub(crate) const NEWCOMERS: &str = ".newcomers";
/// The clusters whose nodes have different releases.
pub(crate) const MIXED: &str = ".mixed";
/// The installations that had a value during the period, and lack it on the last day.
pub(crate) const LEFT: &str = ".left";
/// The installations that had a version on one day of the period, and an older one on the next day.
pub(crate) const WENT_BACK: &str = ".wentBack";

/// Parameters of a URL that have no field. `version` always means the release.
pub(crate) const VERSION: &str = "version";
const GROUPS: [(&str, &str); 5] =
    [("_largest", LARGEST), ("_new", NEWCOMERS), ("_mixed", MIXED), ("_left", LEFT), ("_back", WENT_BACK)];

/// Parameters of an address that choose no installations: the days of a page, and what it compares with.
pub(crate) const PERIOD: &str = "period";
pub(crate) const AGAINST: &str = "vs";

/// The prefix of parameters for fields with reserved names, as in `field.period=monthly`.
const FIELD: &str = "field.";

/// The release of reports without a version.
pub(crate) const UNKNOWN: &str = "unknown";

/// Characters that need no percent sign in an address.
const PLAIN: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Installations that fulfil all conditions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Selection(Vec<Condition>);

/// An installation reported one of these values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Condition {
    /// Its name in an address.
    pub(crate) parameter: String,
    /// Each with the path of its field, or [`RELEASE`]. Only `version` can have both.
    pub(crate) values: Vec<(String, Values)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Values {
    Exactly(String),
    Range(Range),
    /// From one version to another. Each can be missing, and `26` has all that begin with 26.
    Versions(Option<String>, Option<String>),
}

impl Selection {
    /// Reads the parameters of an address. A field that is given twice can have either value.
    pub(crate) fn read<'a>(
        parameters: impl IntoIterator<Item = (&'a str, &'a str)>,
        catalogue: &Catalogue,
    ) -> Result<Self, String> {
        let mut conditions = Vec::<Condition>::new();
        for (name, value) in parameters {
            let value = condition(name, value, catalogue)?;
            match conditions.iter_mut().find(|condition| condition.parameter == name) {
                Some(condition) => condition.values.push(value),
                None => conditions.push(Condition { parameter: name.to_owned(), values: vec![value] }),
            }
        }
        Ok(Self(conditions))
    }

    /// The names and values of its parameters, as [`Self::read`] takes them.
    pub(crate) fn parameters(&self) -> Vec<(String, String)> {
        self.0.iter().flat_map(Condition::parameters).collect()
    }

    /// The filter that `_left` names: its installations matched it on some day, and no longer do. Several `_left` parameters are
    /// one filter, such as `_left=os:Debian&_left=osVersion:12`.
    pub(crate) fn left(&self, catalogue: &Catalogue) -> Result<Self, String> {
        let parameters: Result<Vec<_>, _> = self.texts(LEFT).map(|text| split_left(text, catalogue)).collect();
        Self::read(parameters?, catalogue)
    }

    /// The releases or versions that `_back` names.
    pub(crate) fn went_back(&self, catalogue: &Catalogue) -> Result<Self, String> {
        Self::read(self.texts(WENT_BACK).map(|text| (VERSION, text)), catalogue)
    }

    /// The values of the parameters that choose this group.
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

    /// Whether it chooses by release alone. These counts are known for all time.
    pub(crate) fn is_by_release(&self) -> bool {
        self.0.iter().all(|condition| condition.has_only(RELEASE))
    }

    /// Whether its conditions allow this release.
    pub(crate) fn accepts_release(&self, release: &str) -> bool {
        let mut conditions = self.0.iter().filter(|condition| condition.has_only(RELEASE));
        conditions.all(|condition| condition.accepts(RELEASE, release))
    }

    /// Whether a condition is on this field, or on this group of installations.
    pub(crate) fn has(&self, field: &str) -> bool {
        self.0.iter().any(|condition| condition.fields().contains(field))
    }

    /// Adds conditions instead of others on the same fields, or on their versions.
    pub(crate) fn set(&mut self, conditions: &[Condition]) {
        conditions.iter().for_each(|new| self.remove(&new.parameter));
        self.0.extend(conditions.iter().cloned());
    }

    /// Removes the condition on a field, and on its version.
    pub(crate) fn remove(&mut self, parameter: &str) {
        self.0.retain(|known| known.parameter != parameter && name_of(&known.parameter) != Some(parameter));
    }
}

impl Condition {
    /// An installation has this value of a field.
    pub(crate) fn new(field: &str, value: Values) -> Self {
        let group = GROUPS.iter().find(|(_, group)| *group == field).map(|(name, _)| (*name).to_owned());
        let parameter = if field == RELEASE { VERSION.to_owned() } else { group.unwrap_or_else(|| parameter(field)) };
        Self { parameter, values: vec![(field.to_owned(), value)] }
    }

    /// An installation has exactly this stored value of a field.
    pub(crate) fn exactly(field: &str, value: &str) -> Self {
        Self::new(field, Values::Exactly(value.to_owned()))
    }

    /// An installation has one of these values of a field.
    pub(crate) fn any_of(field: &str, values: impl IntoIterator<Item = Values>) -> Self {
        let values = values.into_iter().map(|value| (field.to_owned(), value)).collect();
        Self { values, ..Self::exactly(field, "") }
    }

    /// An installation fulfilled these conditions on some day, and no longer does.
    pub(crate) fn left(conditions: &[Self]) -> Self {
        let parameters = conditions.iter().flat_map(Self::parameters);
        Self::any_of(LEFT, parameters.map(|(name, value)| Values::Exactly(format!("{name}:{value}"))))
    }

    /// An installation went back from the release or version that these conditions name.
    pub(crate) fn went_back(conditions: &[Self]) -> Self {
        let parameters = conditions.iter().flat_map(Self::parameters);
        Self::any_of(WENT_BACK, parameters.map(|(_, version)| Values::Exactly(version)))
    }

    fn parameters(&self) -> impl Iterator<Item = (String, String)> {
        self.values.iter().map(|(field, value)| (self.parameter.clone(), value.parameter(field)))
    }

    fn has_only(&self, field: &str) -> bool {
        self.values.iter().all(|(known, _)| known == field)
    }

    pub(crate) fn fields(&self) -> BTreeSet<&str> {
        self.values.iter().map(|(field, _)| field.as_str()).collect()
    }

    /// Whether it allows a stored value of one of its fields.
    pub(crate) fn accepts(&self, field: &str, value: &str) -> bool {
        self.values.iter().any(|(known, values)| known == field && values.contains(value))
    }
}

/// Such as `environment.os=Debian&version=26.1`.
impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parameters = self.parameters();
        let parts: Vec<_> =
            parameters.iter().map(|(name, value)| format!("{}={}", encoded(name), encoded(value))).collect();
        f.write_str(&parts.join("&"))
    }
}

/// A text as a part of an address.
pub(crate) fn encoded(text: &str) -> impl fmt::Display {
    utf8_percent_encode(text, PLAIN)
}

/// The parameter that chooses installations by a field.
fn parameter(path: &str) -> String {
    let is_reserved = [VERSION, PERIOD, AGAINST].contains(&path)
        || is_ignored(path)
        || GROUPS.iter().any(|(parameter, _)| *parameter == path);
    if is_reserved { format!("{FIELD}{path}") } else { path.to_owned() }
}

/// Whether others add a parameter to get around a cache, or to follow a visitor.
pub(crate) fn is_ignored(parameter: &str) -> bool {
    parameter == "_" || parameter.starts_with("utm_")
}

impl Values {
    /// Whether a stored value is one of these.
    pub(crate) fn contains(&self, value: &str) -> bool {
        match self {
            Self::Exactly(wanted) => wanted.trim_end() == value.trim_end(),
            Self::Range(range) => value.parse().is_ok_and(|index| range.contains(index)),
            Self::Versions(from, to) => {
                let is_from =
                    |from: &String| begins_with(value, from) || compare_versions(value, from) != Ordering::Less;
                let is_to = |to: &String| begins_with(value, to) || compare_versions(value, to) != Ordering::Greater;
                !value.is_empty() && from.as_ref().is_none_or(is_from) && to.as_ref().is_none_or(is_to)
            }
        }
    }

    /// What an address says to choose them.
    fn parameter(&self, field: &str) -> String {
        match self {
            Self::Exactly(value) if field == RELEASE && value.is_empty() => UNKNOWN.to_owned(),
            Self::Exactly(value) => value.clone(),
            Self::Range(range) => range.parameter(),
            Self::Versions(Some(from), Some(to)) if field == RELEASE && from == to => from.clone(),
            Self::Versions(from, to) => [from, to].map(|end| end.as_deref().unwrap_or_default()).join(".."),
        }
    }
}

/// Whether a version such as `26.1` or `v26.1.0` belongs to `26`.
fn begins_with(version: &str, start: &str) -> bool {
    let has_start = |text: &str| text.strip_prefix(start).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
    has_start(version)
        || has_start(&release(version))
        || without_remarks(version).is_some_and(|plain| has_start(&plain))
}

/// The field that pages and filters know by this path. A field of the product wins over a derived one.
pub(crate) fn counted_field<'a>(catalogue: &'a Catalogue, path: &str) -> Option<&'a Field> {
    let derived = || derived_fields().iter().find(|field| field.path == path);
    catalogue.field(path).or_else(derived).filter(|field| field.kind != Kind::Identifier)
}

/// The field that a parameter names.
fn field_of<'a>(parameter: &str, catalogue: &'a Catalogue) -> Option<&'a Field> {
    counted_field(catalogue, parameter).or_else(|| counted_field(catalogue, parameter.strip_prefix(FIELD)?))
}

/// Splits the `FIELD:VALUE` of `_left`. Both parts can contain colons.
fn split_left<'a>(text: &'a str, catalogue: &Catalogue) -> Result<(&'a str, &'a str), String> {
    let mut splits = text.match_indices(':').map(|(colon, _)| (&text[..colon], &text[colon + 1..]));
    splits
        .find(|(name, _)| *name == VERSION || field_of(name, catalogue).is_some())
        .ok_or_else(|| format!("_left has no value {text:?}. Use a field and its value, such as _left=version:26.1."))
}

/// The field and the values that a parameter means.
fn condition(name: &str, value: &str, catalogue: &Catalogue) -> Result<(String, Values), String> {
    if name == VERSION {
        return Ok(version(value, catalogue.release()));
    }
    let error = |known: String| format!("{name} has no value {value:?}. Use {known}.");
    let one_of = |labels: &[String]| {
        let is_known = labels.is_empty() || labels.iter().any(|label| label == value) || value == "other";
        is_known.then(|| Values::Exactly(value.to_owned())).ok_or_else(|| error(labels.join(", ")))
    };
    let flags = ["true".to_owned(), "false".to_owned()];
    if let Some((_, group)) = GROUPS.iter().find(|(parameter, _)| *parameter == name) {
        let values = match *group {
            LEFT => {
                let (inner_name, inner_value) = split_left(value, catalogue)?;
                condition(inner_name, inner_value, catalogue)?;
                Values::Exactly(value.to_owned())
            }
            WENT_BACK => Values::Exactly(value.to_owned()),
            _ => one_of(&flags)?,
        };
        return Ok(((*group).to_owned(), values));
    }

    let field = field_of(name, catalogue);
    let unknown =
        || format!("There is no field {name:?} in the catalogue. Use the path of a field, such as environment.os.");
    let field = field.ok_or_else(unknown)?;
    let values = match (field.kind, field.kind.scale(), value.split_once("..")) {
        (_, Some(scale), _) => {
            let range =
                Range::read(scale, value).ok_or_else(|| error("whole ranges, such as 0, 1..8 or 9..16".to_owned()))?;
            Values::Range(range)
        }
        (Kind::Version, _, Some((from, to))) => {
            let [from, to] = [from, to].map(|end| Some(end.to_owned()).filter(|end| !end.is_empty()));
            Values::Versions(from, to)
        }
        // As with `version`, two numbers mean a release.
        (Kind::Version, ..) if field.path == OLDEST && release(value) == value => {
            Values::Versions(Some(value.to_owned()), Some(value.to_owned()))
        }
        (Kind::Flag, ..) => one_of(&flags)?,
        _ => one_of(&field.labels)?,
    };
    Ok((field.path.clone(), values))
}

/// `26` and `26.1` mean releases, `26.1.0` that version.
fn version(value: &str, field: &str) -> (String, Values) {
    let end = |text: &str| (!text.is_empty()).then(|| release(text));
    match value.split_once("..") {
        Some((from, to)) => (RELEASE.to_owned(), Values::Versions(end(from), end(to))),
        None if value == UNKNOWN => (RELEASE.to_owned(), Values::Exactly(String::new())),
        None if release(value) == value => (RELEASE.to_owned(), Values::Versions(end(value), end(value))),
        None => (field.to_owned(), Values::Exactly(value.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(parameters: &[(&str, &str)]) -> Result<Selection, String> {
        Selection::read(parameters.iter().copied(), &Catalogue::built_in().unwrap())
    }

    #[test]
    fn a_version_means_its_release() {
        let releases = ["", "9.0", "24.10", "25.0", "25.1", "26.0", "26.1", "260.1"];
        for (value, expected) in [
            ("26.1", &["26.1"][..]),
            ("26", &["26.0", "26.1"]),
            ("..24.10", &["9.0", "24.10"]),
            ("..25", &["9.0", "24.10", "25.0", "25.1"]),
            ("25.1..26", &["25.1", "26.0", "26.1"]),
            ("26.1..", &["26.1", "260.1"]),
            ("99.9", &[]),
        ] {
            let selection = read(&[("version", value)]).unwrap();
            let found: Vec<_> = releases.into_iter().filter(|release| selection.accepts_release(release)).collect();
            assert_eq!((selection.is_by_release(), &*found), (true, expected), "{value}");
        }
        let exact = read(&[("version", "26.1.0")]).unwrap();
        assert!(!exact.is_by_release() && exact.conditions()[0].accepts(VERSION, "26.1.0"));
        // One or the other.
        let both = read(&[("version", "25.1"), ("version", "26.1.0")]).unwrap();
        let [condition] = both.conditions() else { panic!("{both:?}") };
        assert!(condition.accepts(RELEASE, "25.1") && condition.accepts(VERSION, "26.1.0") && !both.is_by_release());
        assert!(read(&[("version", "unknown")]).unwrap().accepts_release(""));
        // Of other versions, only a range has the patches. Rows link to single values, and `erase` must delete no others.
        for (value, expected) in [
            ("22.04..24.04", [false, true, true, false]),
            ("24..24", [false, false, true, true]),
            ("22.04", [false; 4]),
            ("20.04", [true, false, false, false]),
        ] {
            let system = read(&[("environment.osVersion", value)]).unwrap();
            let versions = ["20.04", "22.04.1", "24.04.2", "24.10"];
            let found = versions.map(|version| system.conditions()[0].accepts("environment.osVersion", version));
            assert_eq!(found, expected, "{value}");
        }
    }

    #[test]
    fn the_oldest_node_is_chosen_by_its_release_or_version() {
        let versions = ["24.10.4", "v25.0.1", "25.0.2", "25.1.0"];
        for (value, expected) in [
            ("..25.0", [true, true, true, false]),
            ("25.0", [false, true, true, false]),
            ("..25.0.1", [true, true, false, false]),
        ] {
            let selection = read(&[("_oldest", value)]).unwrap();
            assert_eq!(versions.map(|version| selection.conditions()[0].accepts(OLDEST, version)), expected, "{value}");
        }
    }

    #[test]
    fn left_names_another_filter() {
        let catalogue = Catalogue::built_in().unwrap();
        let system = read(&[("environment.os", "Debian"), ("environment.osVersion", "1:12")]).unwrap();
        let mut selection = Selection::default();
        selection.set(&[Condition::left(system.conditions())]);

        assert_eq!(selection.to_string(), "_left=environment.os%3ADebian&_left=environment.osVersion%3A1%3A12");
        assert_eq!(selection.left(&catalogue), Ok(system));
        assert!(read(&[("_left", "Debian")]).unwrap_err().contains("a field and its value"));
        assert!(read(&[("_left", "environment.isKubernetes:yes")]).unwrap_err().contains("Use true, false"));
    }

    #[test]
    fn derived_fields_are_filters() {
        for (name, value) in [("_reports", "3.."), ("_nodes", "2.."), ("_oldest", "..25.0"), ("_mixed", "true")] {
            assert_eq!(read(&[(name, value)]).unwrap().to_string(), format!("{name}={value}"));
        }
    }

    #[test]
    fn numbers_are_chosen_by_whole_ranges() {
        let field = "persistentSubscriptions.count";
        let selection = read(&[(field, "1..8")]).unwrap();
        let accepted = ["0", "1", "4", "5", ""].map(|index| selection.conditions()[0].accepts(field, index));
        assert_eq!(accepted, [false, true, true, false, false]);
        for value in ["7", "1..7", "many", "", "8..1"] {
            assert!(read(&[(field, value)]).unwrap_err().contains("such as 0, 1..8"), "{value}");
        }
    }

    #[test]
    fn a_field_that_is_given_twice_can_have_either_value() {
        let parameters = [("environment.os", "Debian"), ("version", "26.1"), ("environment.os", "Ubuntu")];
        let mut selection = read(&parameters).unwrap();
        assert_eq!(selection.to_string(), "environment.os=Debian&environment.os=Ubuntu&version=26.1");
        // A link sets one value, and a version belongs to its name.
        let other = read(&[("environment.os", "Red Hat Enterprise Linux"), ("environment.osVersion", "9.4")]).unwrap();
        selection.set(other.conditions());
        let expected = "version=26.1&environment.os=Red%20Hat%20Enterprise%20Linux&environment.osVersion=9.4";
        assert_eq!(selection.to_string(), expected);
        selection.remove("environment.os");
        assert_eq!(selection.to_string(), "version=26.1");
        assert!(selection.accepts_release("26.1") && !selection.accepts_release("25.1"));
    }
}
