//! A choice of installations by what they reported, such as `environment.isKubernetes=true&version=26.1`.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::Catalogue;
use super::field::{Kind, name_of};
use crate::values::ranges::Range;
use crate::values::version::{compare_versions, release};

/// Stands for the release in a condition, and is the field of its sets. No field can have this path.
pub(crate) const RELEASE: &str = ".release";

/// The same for the largest tenth of all installations, and for those that are new since the start of the period.
pub(crate) const LARGEST: &str = ".largest";
pub(crate) const NEWCOMERS: &str = ".newcomers";

/// Parameters of an address that have no field. `version` always means the release.
pub(crate) const VERSION: &str = "version";
const GROUPS: [(&str, &str); 2] = [("_largest", LARGEST), ("_new", NEWCOMERS)];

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
        let mut separator = "";
        for Condition { parameter, values } in &self.0 {
            for (field, value) in values {
                write!(f, "{separator}{}={}", encoded(parameter), encoded(&value.parameter(field)))?;
                separator = "&";
            }
        }
        Ok(())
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

/// Whether a version such as `26.1` belongs to `26`.
fn begins_with(version: &str, start: &str) -> bool {
    version.strip_prefix(start).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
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
        return Ok(((*group).to_owned(), one_of(&flags)?));
    }
    let known = |path| catalogue.field(path).filter(|field| field.kind != Kind::Identifier);
    let field = known(name).or_else(|| known(name.strip_prefix(FIELD)?));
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
